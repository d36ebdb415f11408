package run

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/internal/logtest"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/policies"
)

// disallowedPlans each end with one action that the task does not allow. The whole plan
// must be blocked, with a finding that shows the line that would allow it.
var disallowedPlans = []badPlan{
	appendAction("an alert", `plan alert (action x); to allow it, add this line to the task: allow = ["command:CHGJRN", "command:RCDMQMIMG", "archive", "delete", "alert"]`,
		plugins.Action{ID: "x", Kind: plugins.KindAlert, Object: "ORDERS"}),
	appendAction("a change that is not allowed", `plan command:CRTSAVF (action x); to allow it, add this line to the task: allow = ["command:CHGJRN", "command:CRTSAVF", "command:RCDMQMIMG", "archive", "delete"]`,
		plugins.Action{ID: "x", Kind: plugins.KindCommand, QueueManager: "ORDERS", Command: plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: "/* chgjrn */ crtsavf +\n file(mqvault/x)"}}),
	appendAction("a custom action", `plan custom (action x); to allow it, add this line to the task: allow = ["command:CHGJRN", "command:RCDMQMIMG", "archive", "delete", "custom"]`,
		plugins.Action{ID: "x", Kind: plugins.KindCustom, QueueManager: "ORDERS", Command: harmlessCommand}),
	appendAction("a custom action with a change that is not allowed", `plan custom (action x), command:CRTSAVF (action x); to allow it, add this line to the task: allow = ["command:CHGJRN", "command:CRTSAVF", "command:RCDMQMIMG", "archive", "delete", "custom"]`,
		plugins.Action{ID: "x", Kind: plugins.KindCustom, QueueManager: "ORDERS", Command: plugins.Command{Language: mq.CL, QueueManager: "ORDERS", Text: "CRTSAVF FILE(MQVAULT/X)"}}),
}

// appendAction returns a bad plan that has one extra action at the end.
func appendAction(name, want string, a plugins.Action) badPlan {
	return badPlan{name, finding.ActionRefused, want, func(_ context.Context, p *plugins.Plan, _ mq.Querier) {
		p.Actions = append(p.Actions, a)
	}}
}

// A command on the allow list is accepted in any spelling or abbreviation. No allow list
// permits a second command, a wrapper such as SBMJOB, or a parameter that deletes
// receivers.
func TestAllowListUsesParsedCommand(t *testing.T) {
	everything := policies.Actions("command", "archive", "mark-archived", "delete", "alert", "custom")
	for _, test := range []struct {
		language mq.Language
		text     string
		allow    string // the required capability; empty if it cannot be allowed
	}{
		{mq.MQSC, "BACKUP CFSTRUCT(A)", "command:BACKUP CFSTRUCT"},
		{mq.MQSC, "* a note\nbac +\n  cfstruct(a) -\nexclint(30)", "command:BACKUP CFSTRUCT"},
		{mq.MQSC, "BACKUP CFSTRUCT(A)\nRECOVER CFSTRUCT(A)", ""},
		{mq.MQSC, "BACKUP CFSTRUCT(A); RECOVER CFSTRUCT(A)", ""},
		{mq.MQSC, "BACKUP +\n* a note\nCFSTRUCT(A)", ""},
		{mq.MQSC, "RECOVER CFSTRUCT(A)", ""},
		{mq.MQSC, "SET LOG ARCHIVED(S0000001.LOG)", ""},
		{mq.MQSC, "alter ql(A) DESCR('BACKUP CFSTRUCT')", "command:ALTER QLOCAL"},
		{mq.CL, "chgjrn jrn(a/b) /* rcdmqmimg */ jrnrcv(*gen)", "command:CHGJRN"},
		{mq.CL, "CHGJRN JRN(A/B) JRNRCV(*GEN) DLTRCV(*YES)", ""},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) SAVF(C/D)", "command:SAVOBJ"},
		{mq.CL, "SAVOBJ OBJ(A) LIB(B) DEV(*SAVF) SAVF(C/D) STG(*FREE)", ""},
		{mq.CL, "CHGJRN JRN(A/B) JRNRCV(*GEN)\nDLTJRNRCV A/C", ""},
		{mq.CL, "SBMJOB CMD(CHGJRN JRN(A/B) JRNRCV(*GEN))", ""},
		{mq.CL, "MYLIB/CHGJRN JRN(A/B) JRNRCV(*GEN)", ""},
		{mq.CTL, "rcdmqimg -m QM1 -t all '*'", "command:RCDMQIMG"},
		{mq.CTL, "/opt/mqm/bin/rcdmqimg -m QM1 -t all '*'", ""},
		{mq.CTL, "rcdmqimg -m QM1 -t all '*' ; rm x", ""},
	} {
		a := plugins.Action{ID: "x", Kind: plugins.KindCommand, QueueManager: "Q", Command: plugins.Command{Language: test.language, QueueManager: "Q", Text: test.text}}
		description := plugins.Description{Actions: []plugins.Kind{plugins.KindCommand}}
		validate := func(allow policies.Capabilities) []finding.Finding {
			j := testJob()
			j.target.Name, j.task.Allow = "Q", allow
			return validatePlan(j, description, plugins.Plan{Actions: []plugins.Action{a}}, nil)
		}
		if test.allow == "" {
			findings := validate(everything)
			if len(findings) == 0 || strings.Contains(findings[0].Text, "to allow it, add this line") {
				t.Errorf("%q: %v; no list may allow it", test.text, findings)
			}
			continue
		}
		c, err := policies.ParseCapability(test.allow)
		if err != nil {
			t.Fatal(err)
		}
		if findings := validate(policies.Capabilities{c}); len(findings) > 0 {
			t.Errorf("%q with %s: %v", test.text, c, findings)
		}
		allOthers := slices.DeleteFunc(append(policies.Commands(classify.ChangeVerbs()...), policies.Actions("delete", "custom")...),
			func(other policies.Capability) bool { return other == c })
		if findings := validate(allOthers); len(findings) != 1 || !strings.Contains(findings[0].Text, allOthers.With(c).String()) {
			t.Errorf("%q without %s: %v", test.text, c, findings)
		}
	}
}

// The allow list is checked again just before an action is announced in the ledger and
// executed.
func TestAllowListCheckedBeforeIntent(t *testing.T) {
	segment := logtest.ReceiverID(1)
	for _, a := range []plugins.Action{
		{ID: "x", Kind: plugins.KindDelete, Segment: segment},
		{ID: "x", Kind: plugins.KindArchive, Segment: segment},
		{ID: "x", Kind: plugins.KindMarkArchived, Segment: segment},
		{ID: "x", Kind: plugins.KindCustom},
		{ID: "x", Kind: "frobnicate"},
		{ID: "x", Kind: plugins.KindCommand, Command: plugins.Command{Language: mq.CL, Text: "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL)"}},
		{ID: "x", Kind: plugins.KindCommand, Command: plugins.Command{Language: mq.CL, Text: "CHGJRN JRN(A/B)\nDLTJRNRCV A/C"}},
		{ID: "x", Kind: plugins.KindCommand, Command: plugins.Command{Language: mq.CL, Text: "DLTJRNRCV A/C"}},
		{ID: "x", Kind: plugins.KindCommand},
	} {
		j := testJob()
		j.task.Allow = policies.Commands("CHGJRN")
		allowed := plugins.Action{ID: "ok", Kind: plugins.KindCommand, Command: plugins.Command{Language: mq.CL, Text: "chgjrn jrn(a/b)"}}
		applier := (&runner{}).newApplier(j) // it has no ledger, so recording an intent would panic
		var stop *StopError
		if err := applier.recordIntent(t.Context(), []plugins.Action{allowed, a}); !errors.As(err, &stop) || stop.Code != finding.ActionRefused {
			t.Errorf("%s %s: error %v", a.Kind, a.Command.Text, err)
		}
	}
}

// A saved plan is checked against the allow list that is current when it is applied.
func TestSavedPlanCheckedAgainstAllowList(t *testing.T) {
	s := newJournalFixture(t, 30)
	s.runCommands(changeReceiver, recordImages)
	s.run(connect.Plan, "conservative")
	_, saved, err := PlanToSave(t.Context(), s.options(connect.Plan, "conservative"))
	s.must(err)
	before := s.receivers()

	s.allow = map[string]policies.Capabilities{"journal": policies.Actions(policies.AllowArchive, policies.AllowAlert)}
	opts := s.options(connect.Apply, "conservative")
	opts.SavedPlan = &saved
	rec, err := Run(t.Context(), opts)
	s.must(err)
	if f := rec.Targets[0].Findings[0]; f.Code != finding.ActionRefused || !strings.Contains(f.Text, `allow = ["archive", "delete", "alert"]`) {
		t.Errorf("findings %v", rec.Targets[0].Findings)
	}

	s.allow = nil
	text := s.policyText
	s.policyText = strings.Replace(text, `strategy = "conservative"`, "strategy = \"conservative\"\n    allow = [\"delete\"]", 1)
	opts = s.options(connect.Apply, "conservative")
	opts.SavedPlan = &saved
	rec, err = Run(t.Context(), opts)
	s.must(err)
	if got := rec.Targets[0]; got.Failure != FailedSavedPlan || !strings.Contains(got.Error, string(planfile.PolicyDiffers)) {
		t.Errorf("failure %s, error %s", got.Failure, got.Error)
	}
	if after := s.receivers(); !slices.Equal(before, after) {
		t.Errorf("receivers %v, before %v", after, before)
	}

	s.policyText = text // the rejected attempts did not consume the plan
	opts = s.options(connect.Apply, "conservative")
	opts.SavedPlan = &saved
	rec, err = Run(t.Context(), opts)
	s.must(err)
	if rec.Run.Outcome != Applied {
		t.Errorf("outcome %s, findings %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

func TestRecordHasNonDefaultAllowList(t *testing.T) {
	s := newJournalFixture(t, 2)
	if got := s.run(connect.Plan, "conservative").Targets[0].Allow; got != nil {
		t.Errorf("default allow list: %v", got)
	}
	if got := s.run(connect.Plan, "unsaved").Targets[0].Allow; !slices.Contains(got, "custom") {
		t.Errorf("explicit allow list: %v", got)
	}
}
