package ibmi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/shell"
)

// checker runs the preflight checks of one queue manager. The checks of authorities to
// objects are in check_authority.go.
type checker struct {
	platform.Checklist
	ctx     context.Context
	name    string
	querier mq.Querier
	user    profile
}

// Preflight checks that the connection's user profile can run the queries that planning
// needs and has the required authorities to objects.
func (Driver) Preflight(ctx context.Context, querier mq.Querier, target mq.Target, needs platform.Needs) []platform.CheckResult {
	c := &checker{Checklist: platform.Checklist{Needs: needs}, ctx: ctx, name: target.Name, querier: querier}
	c.Results = append(c.Results, c.checkProfile())
	state, err := ibmi.ReadJournal(ctx, querier, target)
	if err != nil {
		return nil // the context has ended
	}
	m := newManagerObjects(target, state)

	// The queries have the same text as in core/observe/ibmi, so that a transcript can answer them.
	const plan, images = platform.ForPlan, platform.ForImages
	const mandatory, optional = false, true
	joinAdmins := c.user.joinAdminsCommand()
	c.Add("mqs.ini", optional, c.queryCheck(mq.File, mqsIni, nil, "CHGAUT OBJ('"+mqsIni+"') USER("+c.user.name+") DTAAUT(*R)"), plan)
	c.Add("JOURNAL_INFO shows the journal", mandatory, c.queryCheck(mq.SQL, "QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='"+m.library+"'",
		requireTable(1, "JOURNAL_NAME", "JOURNAL_LIBRARY", "NUMBER_JOURNAL_RECEIVERS"), ""), plan)
	c.Add("JOURNAL_RECEIVER_INFO lists the receivers", mandatory,
		c.queryCheck(mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='"+m.library+"' JOURNAL_NAME='"+m.journal+"'", m.validateReceiverList, ""), plan)
	c.Add("AMQJRNINF can be read", mandatory, c.queryCheck(mq.UsrSpc, m.library+"/AMQJRNINF", validateJournalInfo, ""), plan)
	c.Add("MESSAGE_QUEUE_INFO can be read", optional,
		c.queryCheck(mq.SQL, "QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='"+m.library+"' MESSAGE_QUEUE_NAME='QMQMMSG'",
			requireTable(0, "MESSAGE_ID", "MESSAGE_TEXT", "MESSAGE_TIMESTAMP"), ""), plan)
	c.Add("queue manager status", optional, c.queryCheck(mq.MQSC, "DISPLAY QMSTATUS ALL", nil, joinAdmins), plan)
	c.Add("queue depths", mandatory, c.queryCheck(mq.MQSC, "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", nil, joinAdmins), images)
	c.Add("free space in the ASP", mandatory, c.queryCheck(mq.Space, "*SYSTEM", nil, ""), images)

	for _, req := range m.requirements(needs.Stores, c.user) {
		authorities, uses := req.authoritiesFor(needs)
		c.Add(fmt.Sprintf("%s %s %s %s", req.description, req.object, req.object.kind, strings.Join(authorities, " ")), req.optional,
			func() platform.CheckResult { return c.checkRequirement(req, authorities, m) }, uses...)
	}
	return c.Results
}

func (c *checker) query(language mq.Language, text string) ([]byte, error) {
	response, err := c.querier.Query(c.ctx, mq.Query{Language: language, QueueManager: c.name, Text: text})
	return response.Body, err
}

// queryCheck returns a check that a query succeeds. validate, if not nil, returns the
// problem with a response, or "". grant, if not empty, is the command that authorizes the query.
func (c *checker) queryCheck(language mq.Language, text string, validate func([]byte) string, grant string) func() platform.CheckResult {
	return func() platform.CheckResult {
		body, err := c.query(language, text)
		if err == nil && validate != nil && validate(body) != "" {
			return platform.No.Result(validate(body))
		} else if err == nil {
			return platform.Yes.Result("")
		}
		switch cause, message := classifyFailure(err); {
		case cause == causeUnknown:
			return platform.Unknown.Result(message)
		case cause == causeDenied && grant != "":
			return platform.No.Result(message, grant)
		default:
			return platform.No.Result(message)
		}
	}
}

// checkProfile looks up the user profile and sets c.user. The user in c.Needs takes
// precedence over the name that the system reports.
func (c *checker) checkProfile() platform.CheckResult {
	result := platform.CheckResult{Description: "user profile", Uses: []platform.Use{platform.ForPlan}, Optional: true, Verdict: platform.Unknown}
	body, err := c.query(mq.CL, "DSPUSRPRF USRPRF(*CURRENT) TYPE(*BASIC) OUTPUT(*PRINT)")
	if err == nil {
		c.user = parseProfile(string(body))
	}
	c.user.groupsKnown = c.user.groupsKnown && (c.User == "" || strings.EqualFold(c.user.name, c.User))
	name := cmp.Or(c.User, c.user.name)
	c.user.name = cmp.Or(name, userPlaceholder)
	switch {
	case err != nil && strings.HasPrefix(platform.FailureText(err), "CPF2204"): // user profile not found
		result.Optional, result.Verdict, result.Detail = false, platform.No, platform.FailureText(err)
	case name == "":
		result.Detail = "the user profile is unknown; replace " + userPlaceholder + " in the grants with its name"
	default:
		result.Description, result.Verdict, result.Detail = "user profile "+name, platform.Yes, strings.Join(c.user.specialAuthorities, " ")
	}
	return result
}

// mqsIni is the path of the file that lists the library of each queue manager.
const mqsIni = "/QIBM/UserData/mqm/mqs.ini"

// requireTable returns a validator for a table with the given columns and at least
// minRows rows.
func requireTable(minRows int, columns ...string) func([]byte) string {
	return func(body []byte) string {
		table, err := mq.ReadTable(body)
		switch {
		case err != nil:
			return err.Error()
		case len(table.Missing(columns...)) > 0:
			return "missing columns: " + strings.Join(table.Missing(columns...), ", ")
		case len(table.Rows()) < minRows:
			return "no rows: the object does not exist, or the user is not authorized to it"
		}
		return ""
	}
}

// validateReceiverList checks that the list of receivers has the needed columns and is as
// long as the journal says. IBM i omits the receivers to which the user is not
// authorized.
func (m managerObjects) validateReceiverList(body []byte) string {
	if problem := requireTable(1, "JOURNAL_RECEIVER_LIBRARY", "JOURNAL_RECEIVER_NAME", "STATUS", "ATTACH_TIMESTAMP")(body); problem != "" {
		return problem
	}
	if m.journalReceivers > m.listedReceivers {
		return fmt.Sprintf("%d of %d are listed: the user is not authorized to the others", m.listedReceivers, m.journalReceivers)
	}
	return ""
}

// validateJournalInfo checks only the documented length, 37 characters, of AMQJRNINF, the
// user space in which MQ records the oldest journal entries that it needs. The content is
// parsed later, by each plan.
func validateJournalInfo(body []byte) string {
	if len(body) < 37 {
		return fmt.Sprintf("it has %d characters, expected 37", len(body))
	}
	return ""
}

// mqAdministrators is the group profile whose members administer IBM MQ.
const mqAdministrators = "QMQMADM"

// userPlaceholder replaces the user in a grant if the user is unknown.
const userPlaceholder = "PROFILE"

// profile is the user profile of the connection.
type profile struct {
	name               string
	specialAuthorities []string // such as *ALLOBJ
	// groups lists the group profile and then the supplemental groups, if groupsKnown.
	groups      []string
	groupsKnown bool
}

// hasSpecial reports whether the profile has the given special authority.
func (p profile) hasSpecial(name string) bool { return slices.Contains(p.specialAuthorities, name) }

// maxGroups is the number of groups that a profile can have: a group profile and 15
// supplemental groups.
const maxGroups = 16

// joinAdminsCommand returns the command that adds the profile to QMQMADM, or "" if it is a
// member. CHGUSRPRF replaces groups, so the command repeats those that the profile has. If
// it cannot, it only prompts, which shows the current values.
func (p profile) joinAdminsCommand() string {
	command := "CHGUSRPRF USRPRF(" + p.name + ")"
	switch {
	case !p.groupsKnown:
		return "? " + command + " /* add the group " + mqAdministrators + ", and keep the other groups */"
	case slices.Contains(p.groups, mqAdministrators):
		return ""
	case len(p.groups) == 0:
		return command + " GRPPRF(" + mqAdministrators + ")"
	case len(p.groups) >= maxGroups:
		return "? " + command + " /* no room for another group: choose one that " + mqAdministrators + " can replace */"
	}
	return command + " SUPGRPPRF(" + strings.Join(append(slices.Clone(p.groups[1:]), mqAdministrators), " ") + ")"
}

var (
	// fieldValue matches the value of a printed field, such as "Name . . . : VALUE".
	fieldValue = lazyregexp.New(`\. *:\s+(\S+)\s*$`)
	// specialAuthority matches special authorities, which are never translated.
	specialAuthority = lazyregexp.New(`\*(ALLOBJ|AUDIT|IOSYSCFG|JOBCTL|SAVSYS|SECADM|SERVICE|SPLCTL)\b`)
	// fieldLine matches the first line of a printed field, and captures its label and values.
	fieldLine = lazyregexp.New(`^\s*(\S.*?)[. ]* :(\s.*)?$`)
	// groupName matches a name in upper case, unlike the words of a page heading.
	groupName = lazyregexp.New(`^[A-Z$#@][A-Z0-9$#@_]{0,9}$`)
)

// parseProfile parses the output of DSPUSRPRF (Display User Profile). The profile's name
// is the first value, whatever the system's language. The groups are recognized only in
// English output.
func parseProfile(output string) profile {
	var p profile
	for line := range strings.Lines(output) {
		line = strings.TrimRight(line, "\r\n")
		if value := fieldValue.FindStringSubmatch(line); value != nil && p.name == "" && shell.Printable(value[1]) {
			p.name = value[1]
		}
		p.specialAuthorities = append(p.specialAuthorities, specialAuthority.FindAllString(line, -1)...)
	}
	group, groupKnown := parseGroups(output, "Group profile")
	supplemental, supplementalKnown := parseGroups(output, "Supplemental groups")
	// Only a profile with a group profile can have supplemental groups.
	p.groups, p.groupsKnown = slices.Concat(group, supplemental), groupKnown && (len(group) == 0 || supplementalKnown)
	return p
}

// parseGroups returns the names in the field with the given label, which continues until
// the next field. It returns false if the field is missing or contains anything else, such
// as a page heading.
func parseGroups(output, label string) ([]string, bool) {
	var names []string
	inField := false
	for line := range strings.Lines(output) {
		values := strings.TrimRight(line, "\r\n")
		if field := fieldLine.FindStringSubmatch(values); field != nil {
			inField, values = strings.EqualFold(field[1], label), field[2]
		}
		if inField {
			names = append(names, strings.Fields(values)...)
		}
	}
	if slices.Equal(names, []string{"*NONE"}) {
		return nil, true
	}
	return names, len(names) > 0 && !slices.ContainsFunc(names, func(name string) bool { return !groupName.MatchString(name) })
}

// Message IDs that explain why a query failed.
var (
	notAuthorizedIDs        = []string{"CPF9802", "CPF2189", "CPF2217", "CPF222E", "CPFA09C", "AMQ8135"}
	libraryNotAuthorizedIDs = []string{"CPF9820", "CPF2182"}
	notFoundIDs             = []string{"CPF9801", "CPF9810", "CPF2105", "CPF2110", "CPFA0A9", "SQL0204"}
)

// messageID matches the ID at the start of a message, such as CPF9802.
var messageID = lazyregexp.New(`^\s*((?:CPF|AMQ|SQL|CPD)[0-9A-F]{4})`)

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
	if !errors.As(err, new(*mq.QueryError)) {
		return causeUnknown, line
	}
	match := messageID.FindStringSubmatch(line)
	switch {
	case match == nil:
		return causeUnknown, line
	case slices.Contains(notAuthorizedIDs, match[1]), strings.HasSuffix(line, "(SQLSTATE 42501)"):
		return causeDenied, line
	case slices.Contains(libraryNotAuthorizedIDs, match[1]):
		return causeLibraryDenied, line
	case slices.Contains(notFoundIDs, match[1]):
		return causeNotFound, line
	default:
		return causeUnknown, line
	}
}
