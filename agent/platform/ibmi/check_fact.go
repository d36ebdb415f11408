package ibmi

import (
	"context"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
)

// checker runs the preflight checks of one target.
type checker struct {
	ctx     context.Context
	target  mq.Target
	querier mq.Asker
	needs   platform.Needs
	user    profile
}

// run checks the user profile, the queries and the object authorities.
func (c *checker) run() []platform.Checked {
	results := []platform.Checked{c.checkProfile()}
	facts, err := ibmi.ReadJournal(c.ctx, c.querier, c.target)
	if err != nil {
		return nil // the context has ended
	}
	s := newLayout(c.target, facts)
	for _, f := range s.queryChecks(c.user) {
		if result, ok := c.checkQuery(f); ok {
			results = append(results, result)
		}
	}
	for _, a := range s.objectChecks(c.needs.Stores, c.user) {
		if result, ok := c.checkObjects(a, s); ok {
			results = append(results, result)
		}
	}
	return results
}

// query sends a query and records it in result.
func (c *checker) query(result *platform.Checked, language mq.Language, text string) ([]byte, error) {
	q := mq.Question{Language: language, QueueManager: c.target.Name, Text: text}
	result.Questions = append(result.Questions, q.String())
	response, err := c.querier.Ask(c.ctx, q)
	return response.Body, err
}

// mqsIni lists the library of each queue manager.
const mqsIni = "/QIBM/UserData/mqm/mqs.ini"

// queryCheck is a query that must succeed.
type queryCheck struct {
	description string
	uses        []platform.Use
	optional    bool
	language    mq.Language
	text        string
	// validate, if not nil, returns the problem with a response, or "" if there is none.
	validate func([]byte) string
	// grant is the command that authorizes the query, if no objectCheck covers it.
	grant string
}

// queryChecks returns the queries that docs/ibmi.md lists. Their text must equal that in
// core/observe/ibmi, so that a transcript can answer them.
func (s layout) queryChecks(user profile) []queryCheck {
	plan := []platform.Use{platform.ForPlan}
	return []queryCheck{
		{description: "mqs.ini", uses: plan, optional: true, language: mq.File, text: mqsIni,
			grant: "CHGAUT OBJ('" + mqsIni + "') USER(" + user.name + ") DTAAUT(*R)"},
		{description: "JOURNAL_INFO shows the journal", uses: plan, language: mq.SQL,
			text:     "QSYS2.JOURNAL_INFO JOURNAL_LIBRARY='" + s.library + "'",
			validate: requireTable(1, "JOURNAL_NAME", "JOURNAL_LIBRARY", "NUMBER_JOURNAL_RECEIVERS")},
		{description: "JOURNAL_RECEIVER_INFO lists the receivers", uses: plan, language: mq.SQL,
			text:     "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_LIBRARY='" + s.library + "' JOURNAL_NAME='" + s.journal + "'",
			validate: s.validateReceiverList},
		{description: "AMQJRNINF can be read", uses: plan, language: mq.UsrSpc, text: s.library + "/AMQJRNINF", validate: validateJournalInfo},
		{description: "MESSAGE_QUEUE_INFO can be read", uses: plan, optional: true, language: mq.SQL,
			text:     "QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='" + s.library + "' MESSAGE_QUEUE_NAME='QMQMMSG'",
			validate: requireTable(0, "MESSAGE_ID", "MESSAGE_TEXT", "MESSAGE_TIMESTAMP")},
		{description: "queue manager status", uses: plan, optional: true, language: mq.MQSC, text: "DISPLAY QMSTATUS ALL", grant: user.joinAdminsCommand()},
		{description: "queue depths", uses: []platform.Use{platform.ForImages}, language: mq.MQSC,
			text: "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", grant: user.joinAdminsCommand()},
		{description: "free space in the ASP", uses: []platform.Use{platform.ForImages}, language: mq.Space, text: "*SYSTEM"},
	}
}

// requireTable returns a validator for a table with the given columns and at least
// minRows rows.
func requireTable(minRows int, columns ...string) func([]byte) string {
	return func(body []byte) string {
		t, err := mq.ReadTable(body)
		switch {
		case err != nil:
			return err.Error()
		case len(t.Missing(columns...)) > 0:
			return "missing columns: " + strings.Join(t.Missing(columns...), ", ")
		case len(t.Rows()) < minRows:
			return "no rows: the object does not exist, or the user is not authorized to it"
		}
		return ""
	}
}

func (s layout) validateReceiverList(body []byte) string {
	if problem := requireTable(1, "JOURNAL_RECEIVER_LIBRARY", "JOURNAL_RECEIVER_NAME", "STATUS", "ATTACH_TIMESTAMP")(body); problem != "" {
		return problem
	}
	if s.counted > s.listed {
		return fmt.Sprintf("%d of %d are listed: the user is not authorized to the others", s.listed, s.counted)
	}
	return ""
}

// validateJournalInfo checks only the length of AMQJRNINF. A plan parses its content.
func validateJournalInfo(body []byte) string {
	if len(body) < 37 {
		return fmt.Sprintf("it has %d characters, expected 37", len(body))
	}
	return ""
}

// checkQuery runs one check. It returns false if no selected use needs it.
func (c *checker) checkQuery(f queryCheck) (platform.Checked, bool) {
	result := platform.Checked{What: f.description, For: c.needs.Filter(f.uses...), Wanted: f.optional, Verdict: platform.Yes}
	if len(result.For) == 0 {
		return result, false
	}
	body, err := c.query(&result, f.language, f.text)
	if err == nil {
		if f.validate != nil {
			result.Detail = f.validate(body)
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
	if cause == causeDenied && f.grant != "" {
		result.Grant = []string{f.grant}
	}
	return result, true
}
