package zos_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/transcript"
)

// connections are rows of DISPLAY CONN on z/OS: the queue manager itself, its
// channel initiator, and those that are applications.
const connections = `CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 417
CONN(C3E2D8D4C2D24040)
EXTCONN(E3C2D8D4C2D24040)
TYPE(CONN)
APPLTYPE(SYSTEM)
APPLTAG(QMBKMSTR)
CHANNEL( )
END CONN DETAILS
CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 418
CONN(C3E2D8D4C2D24041) TYPE(CONN) APPLTYPE(CHINIT) APPLTAG(QMBKCHIN) CHANNEL( )
END CONN DETAILS
CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 419
CONN(C3E2D8D4C2D24042) TYPE(CONN) APPLTYPE(CHINIT) APPLTAG(QMBKCHIN) CHANNEL(APP.SVRCONN)
END CONN DETAILS
CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 420
CONN(C3E2D8D4C2D24043) TYPE(CONN) APPLTYPE(BATCH) APPLTAG(PAYROLL) CHANNEL( )
END CONN DETAILS
CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 421
CONN(C3E2D8D4C2D24044) TYPE(CONN) APPLTYPE(BATCH) APPLTAG(PAYROLL) CHANNEL( )
END CONN DETAILS
CSQ9022I !QMBK CSQMDRTC ' DIS CONN' NORMAL COMPLETION
`

const nobody = "CSQM297I !QMBK CSQMDRTC NO CONN FOUND MATCHING REQUEST CRITERIA\nCSQ9022I !QMBK CSQMDRTC ' DIS CONN' NORMAL COMPLETION\n"

// withBackup reads a group of which QMBK takes the backups, and gives the questions
// too.
func withBackup(t *testing.T, text, backup string) (zos.Group, []string) {
	t.Helper()
	script, err := transcript.Parse("group.mqt", strings.NewReader(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	target := script.Targets()[0]
	target.Backup = backup
	asker := &listening{Asker: script.Player()}
	g, err := zos.Read(t.Context(), asker, target, zos.Applications)
	if err != nil {
		t.Fatal(err)
	}
	return g, asker.asked
}

type listening struct {
	mq.Asker
	asked []string
}

func (l *listening) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	if strings.Contains(q.Text, "CONN") {
		l.asked = append(l.asked, q.QueueManager+": "+q.Text)
	}
	return l.Asker.Ask(ctx, q)
}

// The member that takes the backups is asked who uses it; connections of the queue
// manager itself are no applications. Not answered is not known, and never nobody.
func TestApplications(t *testing.T) {
	users := []zos.Application{{Type: "BATCH", Name: "PAYROLL", Count: 2}, {Type: "CHINIT", Name: "QMBKCHIN", Channel: "APP.SVRCONN", Count: 1}}
	const asked = ">>> MQSC QSG1: DISPLAY CONN\n"
	to := func(body string) string {
		return "CSQN137I !QMA1 CSQNDISP 'DISPLAY CONN' accepted for CMDSCOPE(QMBK), sent to 1\nCSQN121I !QMA1 CSQNRQST 'DISPLAY CONN' command responses from QMBK\n" + body +
			"CSQN122I !QMA1 CSQNRQST 'DISPLAY CONN' command for CMDSCOPE(QMBK) normal completion\n"
	}
	tests := map[string]struct {
		text  string
		known bool
		want  []zos.Application
	}{
		"users":                   {asked + to(connections), true, users},
		"asked of itself":         {">>> MQSC QMBK: DISPLAY CONN\n" + connections, true, users},
		"nobody":                  {asked + to(nobody), true, nil},
		"only the system":         {asked + to(connections[:strings.Index(connections, "CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS 419")]), true, nil},
		"not answered":            {"", false, nil},
		"it did not go there":     {asked + "CSQN132E !QMA1 CSQNDISP CMDSCOPE ERROR, QUEUE MANAGER QMBK INACTIVE\nCSQ9023E !QMA1 CSQNDISP ' DISPLAY CONN' ABNORMAL COMPLETION\n", false, nil},
		"it failed":               {asked + to("CSQM090E !QMBK CSQMDRTC FAILURE REASON CODE X'00D44001'\nCSQ9023E !QMBK CSQMDRTC ' DIS CONN' ABNORMAL COMPLETION\n"), false, nil},
		"another member's":        {asked + strings.ReplaceAll(connections, "!QMBK", "!QMA1"), false, nil},
		"no type, an old release": {asked + to("CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS\nCONN(C3E2D8D4C2D24042)\nAPPLTAG(CICSP01)\nEND CONN DETAILS\n"), true, []zos.Application{{Name: "CICSP01", Count: 1}}},
		"a display that was cut":  {asked + to("CSQM201I !QMBK CSQMDRTC DIS CONN DETAILS\nCONN(C3E2D8D4C2D24040)\nAPPLTYPE(SYSTEM)\nEND CONN DETAILS\nCSQM298I !QMBK CSQMDRTC TOTAL MESSAGE LENGTH ALLOWED FOR CONSOLE EXCEEDED\n"), false, nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g, questions := withBackup(t, string(of(test.text)), "QMBK")
			m, _ := g.Member("QMBK")
			if m.HasApplications != test.known {
				t.Errorf("known %v, want %v", m.HasApplications, test.known)
			}
			if diff := cmp.Diff(test.want, m.Applications); diff != "" {
				t.Error(diff)
			}
			const question = "DISPLAY CONN(*) WHERE(APPLTYPE NE SYSTEM) TYPE(CONN) APPLTYPE APPLTAG CHANNEL"
			if len(questions) == 0 || questions[0] != "QSG1: "+question+" CMDSCOPE(QMBK)" || slices.Contains(questions, "QMA1: "+question) {
				t.Errorf("asked %q", questions)
			}
			for _, f := range g.Open {
				if strings.Contains(f.Text, "DISPLAY CONN") {
					t.Errorf("it is optional, and there is a finding: %+v", f)
				}
			}
		})
	}
	for _, backup := range []string{"", "QMX9"} {
		if _, questions := withBackup(t, string(of(asked+connections)), backup); len(questions) > 0 {
			t.Errorf("%q: asked %q", backup, questions)
		}
	}
}
