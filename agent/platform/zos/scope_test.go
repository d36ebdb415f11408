package zos

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// Without CMDSCOPE, a BACKUP fills the log of whichever member receives it. With the
// wrong CMDSCOPE, it runs on a different member than the plan shows.
func TestCheckScope(t *testing.T) {
	group := mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QMA1", "QMBK"}}
	standAlone := mq.Target{Name: "QM01", Platform: mq.ZOS}
	tests := []struct {
		name    string
		target  mq.Target
		to      string
		text    string
		wantErr string
	}{
		{"matching member", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30)", ""},
		{"quoted", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE('QMBK')", ""},
		{"no scope, to the member itself", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1)", ""},
		{"blank scope", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(' ')", ""},
		{"no scope, to the group", group, "QSG1", "BACKUP CFSTRUCT(APPSTR1)", "must name the member"},
		{"archive of anybody's log", group, "QSG1", "ARC LOG", "must name the member"},
		{"group-wide definition", group, "QSG1", "ALTER SMDS(QMA1) CFSTRUCT(APPSTR1) DSBUFS(112)", ""},
		{"another member", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMA1)", "does not match"},
		{"not a member", group, "QMBK", "ARCHIVE LOG CMDSCOPE(QMX1)", "outside QSG1"},
		{"all members", group, "QMBK", "START SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(*)", "every member"},
		{"stand-alone", standAlone, "QM01", "ARCHIVE LOG", ""},
		{"stand-alone, other scope", standAlone, "QM01", "ARCHIVE LOG CMDSCOPE(QM02)", "outside QM01"},
		{"unreadable", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1", ":"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			err := Driver{}.CheckScope(test.target, "", plugins.Command{Language: mq.MQSC, QueueManager: test.to, Text: test.text})
			switch {
			case test.wantErr == "" && err != nil:
				t.Error(err)
			case test.wantErr != "" && (err == nil || !strings.Contains(err.Error(), test.wantErr)):
				t.Errorf("got %v, want %q", err, test.wantErr)
			}
		})
	}
}
