package guard

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/logtest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// A command on the allow list is accepted in any spelling or abbreviation. No allow list
// permits a second command in the same text, a wrapper such as SBMJOB (submit job), or a
// parameter that deletes receivers.
func TestAllowListUsesParsedCommand(t *testing.T) {
	everything := policies.Actions("command", "archive", "mark-archived", "delete", "alert", "delete-file")
	for _, test := range []struct {
		language mq.Language
		text     string
		allow    string // the capability that permits the command; empty if no allow list can permit it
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
		a := sdk.Action{ID: "x", Kind: sdk.KindCommand, QueueManager: "Q", Command: sdk.Command{Language: test.language, QueueManager: "Q", Text: test.text}}
		validate := func(allow policies.Capabilities) []finding.Finding {
			task := testTask()
			task.Target.Name = "Q"
			task.Allow = allow
			return Validate(task, Proposal{Plan: sdk.Plan{Actions: []sdk.Action{a}}})
		}
		if test.allow == "" {
			findings := validate(everything)
			if len(findings) == 0 || strings.Contains(findings[0].Message, "to allow it, add this line") {
				t.Errorf("%q: findings %v, want a refusal that suggests no allow line", test.text, findings)
			}
			continue
		}
		c, err := policies.ParseCapability(test.allow)
		if err != nil {
			t.Fatal(err)
		}
		if findings := validate(policies.Capabilities{c}); len(findings) > 0 {
			t.Errorf("%q with %s allowed: findings %v, want none", test.text, c, findings)
		}
		allOthers := slices.DeleteFunc(append(policies.Commands(classify.ChangeVerbs()...), policies.Actions("delete", "delete-file")...),
			func(other policies.Capability) bool { return other == c })
		if findings := validate(allOthers); len(findings) != 1 || findings[0].Edit != finding.Set("allow", []string{c.String()}) {
			t.Errorf("%q without %s: findings %v, want one that offers to allow it", test.text, c, findings)
		}
	}
}

// An action on a queue-sharing group may address the group or any of its members. The
// action is invalid if it addresses another queue manager, or if its CMDSCOPE parameter,
// which selects the member that runs the command, names a different member.
func TestValidateGroupActions(t *testing.T) {
	group := mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QMA1", "QMBK"}}
	v := validator{task: Task{Target: group, Driver: drivers.For(group), Declared: []sdk.Kind{sdk.KindAlert}}}
	command := func(queueManager, text string) sdk.Command {
		return sdk.Command{Language: mq.MQSC, QueueManager: queueManager, Text: text}
	}
	for _, test := range []struct {
		command sdk.Command
		want    string // text expected in the reason; empty if the command is valid
	}{
		{command("QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30)"), ""},
		{command("QSG1", "ALTER SMDS(QMA1) CFSTRUCT(APPSTR1) DSBUFS(112)"), ""},
		{command("QMX1", "BACKUP CFSTRUCT(APPSTR1)"), "not the target"},
		{command("QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMA1)"), "does not match the command's queue manager"},
		{command("QMBK", "RECOVER CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)"), "RECOVER"},
	} {
		if got := v.validateCommand(test.command); (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("validateCommand(%v) = %q, want %q", test.command, got, test.want)
		}
	}
	for queueManager, want := range map[string]string{"QMA1": "", "QSG1": "", "QMX1": `labelled "QMX1"`} {
		a := sdk.Action{ID: "1", Kind: sdk.KindAlert, QueueManager: queueManager}
		if got := v.validate(a); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("validateAction for queue manager %s = %q, want %q", queueManager, got, want)
		}
	}
	for member, isValid := range map[string]bool{"QMA1": true, "QSG1": true, "QMX1": false, "": false} {
		a := sdk.Action{Kind: sdk.KindDelete, Segment: recovery.SegmentID{QueueManager: member, Name: "MQP.QMA1.ARC1.A0000001"}}
		if got := v.validateSegmentAction(a); (got == "") != isValid {
			t.Errorf("validateSegmentAction for a data set of %q = %q, want valid = %v", member, got, isValid)
		}
	}
}

func TestProtectedFiles(t *testing.T) {
	const names = `AMQ1.0.FDC S0000001.LOG R0000001.LOG amqhlctl.lfh amqalchk.fil q QMQMOBJCAT QMANAGER AMQERR01.LOG AMQERR01.json
		a.ini a.env a.mqsc a.tab a.kdb a.sth a.rdb a.p12 a.jks a.pem a.key a.crt mqhk.json ledger.db ledger.head a.hcl`
	v := validator{task: testTask(), directories: map[string]string{"/errors": "1"}}
	now := time.Now()
	isValid := func(dir string, f sdk.File) bool {
		files := []sdk.File{{Name: "AMQ2.0.FDC", Modified: now}, f}
		return v.validateFileAction(sdk.Action{Kind: sdk.KindDeleteFile, Directory: dir, Files: files}) == ""
	}
	for i, name := range strings.Fields(names) {
		if got := isValid("/errors", sdk.File{Name: name, Modified: now}); got != (i == 0) {
			t.Errorf("%s may be deleted: %t", name, got)
		}
	}
	if isValid("/errors", sdk.File{Name: "qm.ini", Query: mq.Query{Language: mq.MQSC, QueueManager: "ORDERS", Text: "DISPLAY QMGR"}}) {
		t.Error("a query lets a protected file be deleted")
	}
	if isValid("/errors", sdk.File{Name: "a"}) || isValid("", sdk.File{Name: "a", Modified: now}) {
		t.Error("a file without a time or a directory may be deleted")
	}
}

// The task allows only the command CHGJRN, so each of these actions blocks the whole plan.
func TestNothingIsApprovedBesideDisallowedAction(t *testing.T) {
	command := func(text string) sdk.Action {
		return sdk.Action{Kind: sdk.KindCommand, Command: sdk.Command{Language: mq.CL, QueueManager: "ORDERS", Text: text}}
	}
	task := testTask()
	task.Allow = policies.Commands("CHGJRN")
	allowed := command("CHGJRN JRN(A/B) JRNRCV(*GEN)")
	allowed.ID = "allowed"
	if checked := Check(task, Proposal{Plan: sdk.Plan{Actions: []sdk.Action{allowed}}}, Tally{}); checked.IsBlocked() {
		t.Fatal(checked.Refusals)
	}
	segment := logtest.ReceiverID(1)
	for _, a := range []sdk.Action{
		{Kind: sdk.KindDelete, Segment: segment},
		{Kind: sdk.KindArchive, Segment: segment},
		{Kind: sdk.KindMarkArchived, Segment: segment},
		{Kind: sdk.KindDeleteFile},
		{Kind: "frobnicate"},
		{Kind: sdk.KindCommand},
		command("RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL)"),
		command("CHGJRN JRN(A/B)\nDLTJRNRCV A/C"),
		command("DLTJRNRCV A/C"),
	} {
		a.ID = "x"
		checked := Check(task, Proposal{Plan: sdk.Plan{Actions: []sdk.Action{allowed, a}}}, Tally{})
		if len(checked.Approved.Actions()) > 0 || !finding.Has(checked.Refusals, finding.ActionRefused) {
			t.Errorf("%s %s: refusals %v", a.Kind, a.Command.Text, checked.Refusals)
		}
	}
}
