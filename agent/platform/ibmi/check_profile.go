package ibmi

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/shell"
)

// mqAdministrators is the group profile whose members administer IBM MQ.
const mqAdministrators = "QMQMADM"

// userPlaceholder replaces the user in a grant if the user is unknown.
const userPlaceholder = "PROFILE"

// profile is the user profile of the connection.
type profile struct {
	name          string
	special       []string // special authorities
	hasOtherGroup bool     // it has a group profile other than QMQMADM
}

// hasSpecial reports whether the profile has the given special authority.
func (p profile) hasSpecial(name string) bool { return slices.Contains(p.special, name) }

// joinAdminsCommand returns the command that adds the profile to QMQMADM without
// replacing its group profile.
func (p profile) joinAdminsCommand() string {
	if p.hasOtherGroup {
		return "CHGUSRPRF USRPRF(" + p.name + ") SUPGRPPRF(" + mqAdministrators + ")"
	}
	return "CHGUSRPRF USRPRF(" + p.name + ") GRPPRF(" + mqAdministrators + ")"
}

var (
	// fieldValue matches the value after the dots and the colon of a printed field.
	fieldValue = regexp.MustCompile(`\. *:\s+(\S+)\s*$`)
	// specialAuthority matches special authorities, which are never translated.
	specialAuthority = regexp.MustCompile(`\*(ALLOBJ|AUDIT|IOSYSCFG|JOBCTL|SAVSYS|SECADM|SERVICE|SPLCTL)\b`)
	groupLine        = regexp.MustCompile(`(?i)^\s*group profile.*:\s+(\S+)\s*$`)
)

// parseProfile parses the output of DSPUSRPRF. The name is the first value in every
// language; the group is recognized only in English.
func parseProfile(output string) profile {
	var p profile
	for line := range strings.Lines(output) {
		line = strings.TrimRight(line, "\r\n")
		if value := fieldValue.FindStringSubmatch(line); value != nil && p.name == "" && shell.Printable(value[1]) {
			p.name = value[1]
		}
		p.special = append(p.special, specialAuthority.FindAllString(line, -1)...)
		if group := groupLine.FindStringSubmatch(line); len(group) > 1 && group[1] != "*NONE" && group[1] != mqAdministrators {
			p.hasOtherGroup = true
		}
	}
	return p
}

// checkProfile looks up the user profile and sets c.user.
func (c *checker) checkProfile() platform.Checked {
	result := platform.Checked{What: "user profile", For: []platform.Use{platform.ForPlan}, Wanted: true, Verdict: platform.Unknown}
	body, err := c.query(&result, mq.CL, "DSPUSRPRF USRPRF(*CURRENT) TYPE(*BASIC) OUTPUT(*PRINT)")
	if err == nil {
		c.user = parseProfile(string(body))
	} else if _, message := classifyFailure(err); strings.HasPrefix(message, "CPF2204") { // user profile not found
		result.Wanted, result.Verdict, result.Detail = false, platform.No, message
		c.user.name = cmp.Or(c.needs.User, userPlaceholder)
		return result
	}
	if c.needs.User != "" {
		c.user.name = c.needs.User
	}
	switch {
	case c.user.name == "":
		c.user.name = userPlaceholder
		result.Detail = "the user profile is unknown; replace " + userPlaceholder + " in the grants with its name"
	default:
		result.Verdict, result.Detail = platform.Yes, strings.Join(c.user.special, " ")
		result.What += " " + c.user.name
	}
	return result
}

// Message IDs that explain why a query failed.
var (
	notAuthorizedIDs        = []string{"CPF9802", "CPF2189", "CPF2217", "CPF222E", "CPFA09C", "AMQ8135"}
	libraryNotAuthorizedIDs = []string{"CPF9820", "CPF2182"}
	notFoundIDs             = []string{"CPF9801", "CPF9810", "CPF2105", "CPF2110", "CPFA0A9", "SQL0204"}
	messageID               = regexp.MustCompile(`^\s*((?:CPF|AMQ|SQL|CPD)[0-9A-F]{4})`)
	detailLibraryDenied     = "the user is not authorized to its library"
)

// failureCause is the reason why a query failed.
type failureCause int

const (
	causeUnknown failureCause = iota
	causeDenied
	causeLibraryDenied
	causeNotFound
)

// classifyFailure returns the cause of a failed query and the system's message.
func classifyFailure(err error) (failureCause, string) {
	line := platform.FailureText(err)
	if !errors.As(err, new(*mq.Failed)) {
		return causeUnknown, line
	}
	match := messageID.FindStringSubmatch(line)
	switch {
	case match == nil:
		return causeUnknown, line
	case slices.Contains(notAuthorizedIDs, match[1]):
		return causeDenied, line
	case slices.Contains(libraryNotAuthorizedIDs, match[1]):
		return causeLibraryDenied, line
	case slices.Contains(notFoundIDs, match[1]):
		return causeNotFound, line
	default:
		return causeUnknown, line
	}
}
