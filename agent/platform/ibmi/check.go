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

// checker runs the preflight checks of one target ("mqhk target check"). This file checks
// the user profile and the queries; check_authority.go checks the authorities to objects.
// A failed check suggests a grant: a CL command that gives the missing authority.
type checker struct {
	ctx     context.Context
	target  mq.Target
	querier mq.Querier
	needs   platform.Needs // selects the operations to check, such as planning or deleting
	user    profile
}

// run checks the user profile, the queries and the object authorities.
func (c *checker) run() []platform.CheckResult {
	results := []platform.CheckResult{c.checkProfile()}
	state, err := ibmi.ReadJournal(c.ctx, c.querier, c.target)
	if err != nil {
		return nil // the context has ended
	}
	objects := newManagerObjects(c.target, state)
	for _, check := range objects.queryChecks(c.user) {
		if result, ok := c.checkQuery(check); ok {
			results = append(results, result)
		}
	}
	for _, req := range objects.requirements(c.needs.Stores, c.user) {
		if result, ok := c.checkRequirement(req, objects); ok {
			results = append(results, result)
		}
	}
	return results
}

// query sends a query and records it in result.
func (c *checker) query(result *platform.CheckResult, language mq.Language, text string) ([]byte, error) {
	q := mq.Query{Language: language, QueueManager: c.target.Name, Text: text}
	result.Queries = append(result.Queries, q.String())
	response, err := c.querier.Query(c.ctx, q)
	return response.Body, err
}

// mqsIni is the path of the file that lists the library of each queue manager.
const mqsIni = "/QIBM/UserData/mqm/mqs.ini"

// queryCheck is a query that must succeed.
type queryCheck struct {
	description string
	operations  []platform.Use // the operations that need the query, such as planning
	optional    bool           // mqhk can work without the query
	language    mq.Language
	text        string
	// validate, if not nil, returns the problem with a response, or "" if there is none.
	validate func([]byte) string
	// grant is the command that authorizes the query. It is empty if the check of an
	// object in check_authority.go already suggests that command.
	grant string
}

// queryChecks returns the queries that a plan sends, for the library and journal of
// this queue manager. Each must have the same text as in core/observe/ibmi, so that a
// recorded transcript can answer it. An ASP (auxiliary storage pool) is a set of disks.
func (m managerObjects) queryChecks(user profile) []queryCheck {
	plan := []platform.Use{platform.ForPlan}
	return []queryCheck{
		{description: "mqs.ini", operations: plan, optional: true, language: mq.File, text: mqsIni,
			grant: "CHGAUT OBJ('" + mqsIni + "') USER(" + user.name + ") DTAAUT(*R)"},
		{description: "JOURNAL_INFO shows the journal", operations: plan, language: mq.SQL,
			text:     "QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='" + m.library + "'",
			validate: requireTable(1, "JOURNAL_NAME", "JOURNAL_LIBRARY", "NUMBER_JOURNAL_RECEIVERS")},
		{description: "JOURNAL_RECEIVER_INFO lists the receivers", operations: plan, language: mq.SQL,
			text:     "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='" + m.library + "' JOURNAL_NAME='" + m.journal + "'",
			validate: m.validateReceiverList},
		{description: "AMQJRNINF can be read", operations: plan, language: mq.UsrSpc, text: m.library + "/AMQJRNINF", validate: validateJournalInfo},
		{description: "MESSAGE_QUEUE_INFO can be read", operations: plan, optional: true, language: mq.SQL,
			text:     "QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='" + m.library + "' MESSAGE_QUEUE_NAME='QMQMMSG'",
			validate: requireTable(0, "MESSAGE_ID", "MESSAGE_TEXT", "MESSAGE_TIMESTAMP")},
		{description: "queue manager status", operations: plan, optional: true, language: mq.MQSC, text: "DISPLAY QMSTATUS ALL", grant: user.joinAdminsCommand()},
		{description: "queue depths", operations: []platform.Use{platform.ForImages}, language: mq.MQSC,
			text: "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", grant: user.joinAdminsCommand()},
		{description: "free space in the ASP", operations: []platform.Use{platform.ForImages}, language: mq.Space, text: "*SYSTEM"},
	}
}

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

// checkQuery runs one check. It returns false if the check is skipped, because it
// concerns none of the operations that c.needs selects.
func (c *checker) checkQuery(check queryCheck) (platform.CheckResult, bool) {
	result := platform.CheckResult{Description: check.description, Uses: c.needs.Filter(check.operations...), Optional: check.optional, Verdict: platform.Yes}
	if len(result.Uses) == 0 {
		return result, false
	}
	body, err := c.query(&result, check.language, check.text)
	if err == nil {
		if check.validate != nil {
			result.Detail = check.validate(body)
		}
		if result.Detail != "" {
			result.Verdict = platform.No
		}
		return result, true
	}
	cause, message := classifyFailure(err)
	result.Detail, result.Verdict = message, platform.Unknown
	if cause != causeUnknown {
		result.Verdict = platform.No
	}
	if cause == causeDenied && check.grant != "" {
		result.Grant = []string{check.grant}
	}
	return result, true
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

// checkProfile looks up the user profile and sets c.user. A user name in c.needs takes
// precedence over the name that the system reports.
func (c *checker) checkProfile() platform.CheckResult {
	result := platform.CheckResult{Description: "user profile", Uses: []platform.Use{platform.ForPlan}, Optional: true, Verdict: platform.Unknown}
	body, err := c.query(&result, mq.CL, "DSPUSRPRF USRPRF(*CURRENT) TYPE(*BASIC) OUTPUT(*PRINT)")
	if err == nil {
		c.user = parseProfile(string(body))
	} else if _, message := classifyFailure(err); strings.HasPrefix(message, "CPF2204") { // user profile not found
		result.Optional, result.Verdict, result.Detail = false, platform.No, message
		c.user.name = cmp.Or(c.needs.User, userPlaceholder)
		return result
	}
	if c.needs.User != "" {
		c.user.groupsKnown = c.user.groupsKnown && strings.EqualFold(c.user.name, c.needs.User)
		c.user.name = c.needs.User
	}
	switch {
	case c.user.name == "":
		c.user.name = userPlaceholder
		result.Detail = "the user profile is unknown; replace " + userPlaceholder + " in the grants with its name"
	default:
		result.Verdict, result.Detail = platform.Yes, strings.Join(c.user.specialAuthorities, " ")
		result.Description += " " + c.user.name
	}
	return result
}

// Message IDs that explain why a query failed.
var (
	notAuthorizedIDs        = []string{"CPF9802", "CPF2189", "CPF2217", "CPF222E", "CPFA09C", "AMQ8135"}
	libraryNotAuthorizedIDs = []string{"CPF9820", "CPF2182"}
	notFoundIDs             = []string{"CPF9801", "CPF9810", "CPF2105", "CPF2110", "CPFA0A9", "SQL0204"}
)

// messageID matches the ID at the start of a message, such as CPF9802.
var messageID = lazyregexp.New(`^\s*((?:CPF|AMQ|SQL|CPD)[0-9A-F]{4})`)

// detailLibraryDenied is the text that a check reports for causeLibraryDenied.
const detailLibraryDenied = "the user is not authorized to its library"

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
