package journal

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const day = 24 * time.Hour

// ordersTranscript describes a queue manager with six receivers. The media recovery point
// is in the third, the restart recovery point in the fifth.
const ordersTranscript = `>>> CLOCK 2026-05-28T02:00:00+02:00
>>> QMGR QM1 ibmi
>>> SQL QM1: QSYS2.JOURNAL_INFO
JOURNAL_NAME,JOURNAL_LIBRARY,JOURNAL_TYPE,ATTACHED_JOURNAL_RECEIVER_NAME,MESSAGE_QUEUE,MESSAGE_QUEUE_LIBRARY,DELETE_RECEIVER_OPTION,RECEIVER_MAXIMUM_SIZE,NUMBER_JOURNAL_RECEIVERS,NUMBER_REMOTE_JOURNALS
AMQAJRN,QMQM1,LOCAL,AMQA000006,QSYSOPR,QSYS,NO,MAXOPT2,6,0
>>> USRSPC QM1: QMQM1/AMQJRNINF
AMQA000003QMQM1     20260527123000000
>>> MQSC QM1: DISPLAY QMSTATUS
QMNAME(QM1) STATUS(RUNNING) RECLOG(AMQA000005) MEDIALOG(AMQA000003)
>>> MQSC QM1: DISPLAY CONN
CONN(A1B2) APPLTAG(order.exe) UOWLOG(AMQA000005) UOWLOGDA(2026-05-27) UOWLOGTI(14.30.00)
>>> MQSC QM1: DISPLAY QSTATUS
QUEUE(DEEP.Q) CURDEPTH(500) MEDIALOG(AMQA000003)
>>> SQL QM1: QSYS2.JOURNAL_RECEIVER_INFO
JOURNAL_RECEIVER_LIBRARY,JOURNAL_RECEIVER_NAME,STATUS,SIZE,ATTACH_TIMESTAMP,DETACH_TIMESTAMP,FIRST_SEQUENCE_NUMBER,LAST_SEQUENCE_NUMBER
QMQM1,AMQA000001,SAVED,100,2026-05-27-10.00.00,2026-05-27-11.00.00,1,100
QMQM1,AMQA000002,ONLINE,100,2026-05-27-11.00.00,2026-05-27-12.00.00,101,200
QMQM1,AMQA000003,ONLINE,100,2026-05-27-12.00.00,2026-05-27-13.00.00,201,300
QMQM1,AMQA000004,SAVED,100,2026-05-27-13.00.00,2026-05-27-14.00.00,301,400
QMQM1,AMQA000005,SAVED,100,2026-05-27-14.00.00,2026-05-27-15.00.00,401,500
QMQM1,AMQA000006,ATTACHED,100,2026-05-27-15.00.00,,501,600
`

// edit replaces the first occurrence of old, which must exist.
func edit(t *testing.T, text, old, replacement string) string {
	t.Helper()
	if !strings.Contains(text, old) {
		t.Fatalf("transcript does not contain %q", old)
	}
	return strings.Replace(text, old, replacement, 1)
}

// planText plans the first target of the transcript in text.
func planText(t *testing.T, text string, rule recovery.RetentionRule, settings map[string]any) sdk.Plan {
	t.Helper()
	tr, err := transcript.Parse("orders.mqt", strings.NewReader(text), func(name string) ([]byte, error) {
		return nil, errors.New("unexpected include: " + name)
	})
	if err != nil {
		t.Fatal(err)
	}
	config, err := schema.New(Plugin{}.Describe().Schema, settings)
	if err != nil {
		t.Fatal(err)
	}
	plan, err := Plugin{}.Plan(t.Context(), sdk.Request{
		Target: tr.Targets()[0], Retention: rule, Config: config, Store: "vault",
	}, plantest.NewHost(tr.Player()))
	if err != nil {
		t.Fatal(err)
	}
	return plantest.Expand(plan)
}

// A receiver is deleted only after it is archived and the previous receiver is deleted.
// In want, "archive-2 002 to vault" is the action with the ID archive-2, which copies
// receiver AMQA000002 to the store "vault". "after" lists the actions that an action
// waits for.
func TestActions(t *testing.T) {
	tests := []struct {
		name string
		rule recovery.RetentionRule
		want string
	}{
		{"conservative, unsaved receivers are kept", recovery.RetentionRule{Strategy: recovery.Conservative}, "delete-1 001"},
		{"conservative, unsaved receivers are deleted", recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved},
			"delete-1 001; delete-2 002 after delete-1"},
		{"fast-startup", recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.SaveUnsaved},
			"delete-1 001; archive-2 002 to vault; delete-3 002 after archive-2 delete-1; archive-4 003 to vault; delete-5 003 after archive-4 delete-3; " +
				"archive-6 004 to vault; delete-7 004 after archive-6 delete-5"},
		{"no strategy", recovery.RetentionRule{}, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			plan := planText(t, ordersTranscript, test.rule, nil)
			var got []string
			seen := map[string]bool{}
			for _, a := range plan.Actions {
				text := a.ID + " " + a.Segment.Name[len("AMQA000"):]
				if a.Store != "" {
					text += " to " + a.Store
				}
				if len(a.DependsOn) > 0 {
					text += " after " + strings.Join(a.DependsOn, " ")
				}
				got = append(got, text)
				checkAction(t, a, plan, seen)
				seen[a.ID] = true
			}
			if s := strings.Join(got, "; "); s != test.want {
				t.Errorf("\n got %s\nwant %s", s, test.want)
			}
		})
	}
}

// checkAction checks that the action matches a receiver whose verdict allows deletion,
// has a kind that Describe lists, and depends only on the earlier actions in seen.
func checkAction(t *testing.T, a sdk.Action, plan sdk.Plan, seen map[string]bool) {
	t.Helper()
	manager := plan.Decision.Managers[0]
	i := slices.IndexFunc(manager.Inventory.Segments, func(s recovery.Segment) bool { return s.ID == a.Segment })
	if i < 0 || !manager.Verdicts[i].Kind.Deletes() {
		t.Fatalf("%s acts on %s", a.ID, a.Segment)
	}
	if a.Fingerprint == "" || a.Fingerprint != manager.Inventory.Segments[i].Fingerprint || a.Reason != manager.Verdicts[i].Explanation ||
		a.Object != a.Segment.String() || a.QueueManager != "QM1" || seen[a.ID] || a.Command != (sdk.Command{}) {
		t.Errorf("action does not match its receiver: %+v", a)
	}
	for _, id := range a.DependsOn {
		if !seen[id] {
			t.Errorf("%s waits for %s, which is not before it", a.ID, id)
		}
	}
	if !slices.Contains(Plugin{}.Describe().Actions, a.Kind) {
		t.Errorf("%s is of kind %s, which Describe does not name", a.ID, a.Kind)
	}
}
