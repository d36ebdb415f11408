package run

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Actions on a member belong to its group. Those on other queue managers do not, and
// neither does a command that is routed to another member than it names.
func TestValidateGroupActions(t *testing.T) {
	group := mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QMA1", "QMBK"}}
	command := func(to, text string) plugins.Command {
		return plugins.Command{Language: mq.MQSC, QueueManager: to, Text: text}
	}
	for _, test := range []struct {
		command plugins.Command
		want    string
	}{
		{command("QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30)"), ""},
		{command("QSG1", "ALTER SMDS(QMA1) CFSTRUCT(APPSTR1) DSBUFS(112)"), ""},
		{command("QMX1", "BACKUP CFSTRUCT(APPSTR1)"), "not the target"},
		{command("QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMA1)"), "sends it on"},
		{command("QMBK", "RECOVER CFSTRUCT(APPSTR1) CMDSCOPE(QMBK)"), "RECOVER"},
	} {
		if got := validateCommand(group, test.command); (got == "") != (test.want == "") || !strings.Contains(got, test.want) {
			t.Errorf("%v: %q, want %q", test.command, got, test.want)
		}
	}
	for label, want := range map[string]string{"QMA1": "", "QSG1": "", "QMX1": `labelled "QMX1"`} {
		a := plugins.Action{ID: "1", Kind: plugins.KindAlert, QueueManager: label}
		described := plugins.Description{Actions: []plugins.Kind{plugins.KindAlert}}
		if got := validateAction(job{target: group}, described, a, nil, nil); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("labelled %s: %q", label, got)
		}
	}
	for member, isValid := range map[string]bool{"QMA1": true, "QSG1": true, "QMX1": false, "": false} {
		a := plugins.Action{Kind: plugins.KindDelete, Segment: recovery.SegmentID{QueueManager: member, Name: "MQP.QMA1.ARC1.A0000001"}}
		if got := validateSegmentAction(group, a); (got == "") != isValid {
			t.Errorf("a data set of %q: %q", member, got)
		}
	}
}
