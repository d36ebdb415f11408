package journal

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

const (
	minute = time.Minute
	day    = 24 * time.Hour
)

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
	return plan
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

// Describe must document every setting, and its schema must reject unknown settings and
// values out of range.
func TestDescribe(t *testing.T) {
	d := Plugin{Version: "1.2.3"}.Describe()
	if d.Name != Name || d.Version != "1.2.3" || !strings.HasSuffix(d.Doc, ".") || !slices.Equal(d.Platforms, []mq.Platform{mq.IBMi}) {
		t.Errorf("description: %+v", d)
	}
	for _, language := range d.Languages {
		if !language.Known() {
			t.Errorf("language %s", language)
		}
	}
	for _, f := range d.Schema.Fields {
		if f.Name == "" || !strings.HasSuffix(f.Doc, ".") || f.Default == nil || f.Kind != schema.Bool && f.Min >= f.Max {
			t.Errorf("setting lacks a name, documentation, default or range: %+v", f)
		}
	}
	config, err := schema.New(d.Schema, nil)
	if err != nil || config.Int("lag_warning_segments") != 20 || config.Duration("lag_warning_age") != 7*day || config.Int("disk_warning_percent") != 90 ||
		config.Bool("record_images") || config.Int("images_when_behind") != 2 {
		t.Errorf("defaults %+v, %v", config.Settings(), err)
	}
	for _, invalid := range []map[string]any{{"lag_warning_segments": int64(0)}, {"lag_warning_age": minute - 1}, {"keep": int64(3)}, {"lag_warning_segments": "20"},
		{"images_when_behind": int64(1)}} {
		if _, err := schema.New(d.Schema, invalid); err == nil {
			t.Errorf("the invalid settings %v were accepted", invalid)
		}
	}
}

// recordingHost records the languages of the queries it receives.
type recordingHost struct {
	plantest.Host
	languages map[mq.Language]bool
}

func (h recordingHost) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	h.languages[q.Language] = true
	return h.Host.Query(ctx, q)
}

// The plugin must send queries only in languages that Describe lists, because the agent
// rejects any others.
func TestLanguagesAreDescribed(t *testing.T) {
	for _, text := range []string{ordersTranscript, readTestdata(t, "images.mqt")} {
		tr, err := transcript.Parse("orders.mqt", strings.NewReader(text), nil)
		if err != nil {
			t.Fatal(err)
		}
		config, err := schema.New(Plugin{}.Describe().Schema, map[string]any{"lag_warning_segments": int64(1), "record_images": true})
		if err != nil {
			t.Fatal(err)
		}
		host := recordingHost{plantest.NewHost(tr.Player()), map[mq.Language]bool{}}
		_, err = Plugin{}.Plan(t.Context(), sdk.Request{Target: tr.Targets()[0], Retention: recovery.RetentionRule{Strategy: recovery.Conservative}, Config: config}, host)
		if err != nil {
			t.Fatal(err)
		}
		for language := range host.languages {
			if !slices.Contains(Plugin{}.Describe().Languages, language) {
				t.Errorf("query language %s is not listed by Describe", language)
			}
		}
	}
}

// A missing SQL service or column gives a critical finding that names the query, and no
// actions.
func TestMissingSQLServiceBlocksDeletion(t *testing.T) {
	for name, text := range map[string]string{
		"no JOURNAL_INFO":          edit(t, ordersTranscript, ">>> SQL QM1: QSYS2.JOURNAL_INFO\n", ">>> ERROR SQL QM1: QSYS2.JOURNAL_INFO\nSQL0204 JOURNAL_INFO in QSYS2 type *FILE not found.\n"),
		"no JOURNAL_RECEIVER_INFO": edit(t, ordersTranscript, ">>> SQL QM1: QSYS2.JOURNAL_RECEIVER_INFO\n", ">>> ERROR SQL QM1: QSYS2.JOURNAL_RECEIVER_INFO\n[SQL0204] JOURNAL_RECEIVER_INFO in QSYS2 type *FILE not found.\n"),
		"a column is refused":      edit(t, ordersTranscript, ">>> SQL QM1: QSYS2.JOURNAL_RECEIVER_INFO\n", ">>> ERROR SQL QM1: QSYS2.JOURNAL_RECEIVER_INFO\nSQL0206 Column or global variable ATTACH_TIMESTAMP not found.\n"),
		"a column is missing":      edit(t, ordersTranscript, "ATTACH_TIMESTAMP,", "ATTACHED,"),
	} {
		for _, strategy := range []recovery.Strategy{recovery.Conservative, recovery.FastStartup, recovery.Aggressive} {
			plan := planText(t, text, recovery.RetentionRule{Strategy: strategy}, nil)
			missing := slices.IndexFunc(plan.Findings, func(f finding.Finding) bool {
				return f.Code == finding.ResponseInvalid && f.Severity == finding.Critical && strings.Contains(f.Message, "QSYS2.JOURNAL_")
			})
			if missing < 0 || len(plan.Actions) > 0 {
				t.Errorf("%s, %s: %d actions, %v", name, strategy, len(plan.Actions), plan.Findings)
			}
		}
	}
}

// A receiver that was saved while still attached, in the second in which it was detached,
// or at an unknown time does not count as saved, because the copy may be incomplete. It
// is therefore not deleted.
func TestSavedWhileAttached(t *testing.T) {
	text := readTestdata(t, "images.mqt")
	// In images.mqt, receiver 043 was detached at 2026-05-19-18.00.00. Each case replaces
	// its save time, which is the next column.
	for _, saved := range []string{"2026-05-19-17.00.00", "2026-05-19-18.00.00", ""} {
		plan := planText(t, edit(t, text, "2026-05-19-18.00.00,2026-05-20-01.00.00", "2026-05-19-18.00.00,"+saved), recovery.RetentionRule{Strategy: recovery.Conservative}, nil)
		if got := plantest.Verdicts(plan); got != "043 defer, 044-050 keep" || !strings.Contains(plantest.Codes(plan), "not-saved not-saved") || len(plan.Actions) > 0 {
			t.Errorf("saved at %q: verdicts %s, findings %s; want the receiver held as not saved", saved, got, plantest.Codes(plan))
		}
	}
}

func TestUnreadableDataReportedOnce(t *testing.T) {
	plan := planText(t, edit(t, ordersTranscript, "AMQA000003QMQM1     2026", "AMQA000003QMQM1     20x6"), recovery.RetentionRule{Strategy: recovery.Conservative}, nil)
	count := 0
	for _, f := range append(plan.Findings, plan.Decision.Findings...) {
		if f.Code == finding.RecoveryPointInvalid {
			count++
		}
	}
	if count != 1 || len(plan.Actions) > 0 {
		t.Errorf("the finding was reported %d times, with %d actions; want once and none", count, len(plan.Actions))
	}
}

func TestLongChainIsDeletedInOrder(t *testing.T) {
	manager := recovery.ManagerDecision{}
	for i := range 300 {
		manager.Inventory.Segments = append(manager.Inventory.Segments, recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Library: "L", Name: fmt.Sprintf("AMQA%06d", i)}, Fingerprint: "f"})
		manager.Verdicts = append(manager.Verdicts, recovery.Verdict{Kind: recovery.Delete})
	}
	actions := deleteActions(manager, sdk.Request{})
	for i, action := range actions {
		if i > 0 && (len(action.DependsOn) != 1 || action.DependsOn[0] != actions[i-1].ID) {
			t.Fatalf("action does not wait for the previous delete: %+v", action)
		}
	}
}
