package cfbackup

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

func TestConformance(t *testing.T) {
	plugintest.Conform(t, Plugin{Version: "1"}, plugintest.Options{
		Rounds:     testrun.Pick(1, 5),
		Transcript: plantest.Parse(t, exampleText(t)), Tree: t.TempDir(), Settings: withBackupMember(map[string]any{"recovery_set": true}),
	})
}

// Describe must document every setting, and its schema must reject unknown settings and
// values out of range.
func TestDescribe(t *testing.T) {
	d := Plugin{Version: "1.2.3"}.Describe()
	if d.Name != Name || d.Version != "1.2.3" || !slices.Equal(d.Platforms, []mq.Platform{mq.ZOS}) || !slices.Equal(d.Actions, []sdk.Kind{sdk.KindCommand}) {
		t.Errorf("description: %+v", d)
	}
	for _, f := range d.Schema.Fields {
		if f.Name == "" || !strings.HasSuffix(f.Doc, ".") || f.Default == nil {
			t.Errorf("setting lacks a name, documentation or default: %+v", f)
		}
	}
	for _, invalid := range []map[string]any{{"interval": 25 * time.Hour}, {"exclint": 29 * time.Second}, {"exclint": 601 * time.Second}, {"nearly_empty": int64(0)}, {"recover": true}} {
		if _, err := schema.New(d.Schema, invalid); err == nil {
			t.Errorf("the invalid settings %v were accepted", invalid)
		}
	}
}

// A backup window includes its start, excludes its end and may span midnight. Check must
// reject a malformed window.
func TestWindow(t *testing.T) {
	for text, want := range map[string][3]bool{ // whether the window contains 21:59, 22:00 and 04:59
		"22:00-05:00": {false, true, true}, "21:00-22:00": {true, false, false}, " 4:00 - 5:00 ": {false, false, true},
	} {
		w, err := parseWindow(text)
		got := [3]bool{w.contains(21*time.Hour + 59*time.Minute), w.contains(22 * time.Hour), w.contains(4*time.Hour + 59*time.Minute)}
		if err != nil || got != want {
			t.Errorf("window %q: contains = %v, error %v; want %v", text, got, err, want)
		}
	}
	for _, text := range []string{"22:00", "22-05", "22:00-22:00", "24:00-05:00", "night", "-"} {
		config, err := schema.New(Plugin{}.Describe().Schema, map[string]any{"backup_window": text})
		if err != nil {
			t.Fatal(err)
		}
		diagnostics := Plugin{}.Check(t.Context(), sdk.Request{Config: config})
		if len(diagnostics) != 1 || diagnostics[0].Path != "backup_window" {
			t.Errorf("window %q: diagnostics %v, want one for the window setting", text, diagnostics)
		}
	}
}

// countingHost counts queries and checks that each command is read-only.
type countingHost struct {
	plantest.Host
	t     *testing.T
	count map[mq.Query]int
}

func (h countingHost) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	h.count[q]++
	if class, _, err := classify.Classify(q.Language, q.Text); q.Language == mq.MQSC && (class != classify.Display || err != nil) {
		h.t.Errorf("query %s is classified as %s, %v", q, class, err)
	}
	return h.Host.Query(ctx, q)
}

// Each query is sent once, is read-only and uses a language that Describe lists.
func TestQueriesAreReadOnlyAndSentOnce(t *testing.T) {
	tr := plantest.Parse(t, exampleText(t))
	host := countingHost{plantest.NewHost(tr.Player()), t, map[mq.Query]int{}}
	plan, err := Plugin{}.Plan(t.Context(), newRequest(t, tr, withBackupMember(nil)), host)
	if err != nil || len(plan.Actions) != 2 {
		t.Fatalf("actions %+v, error %v; want 2 actions", plan.Actions, err)
	}
	d := Plugin{}.Describe()
	for q, n := range host.count {
		if n != 1 || !slices.Contains(d.Languages, q.Language) {
			t.Errorf("query was sent %d times or uses an undeclared language: %s", n, q)
		}
	}
}

// If any query fails, the plan has a finding, and its verdict on whether the group's
// structures can be recovered (Objects[0]) is never "yes".
func TestFailedQuery(t *testing.T) {
	example := exampleText(t)
	for _, header := range []string{
		"MQSC QSG1: DISPLAY CFSTRUCT(*) ALL", "MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(BACKUP)", "JOB QMA1: CSQJU004", "JOB QMBK: CSQJU004",
		"DB2 QSG1: CSQ.ADMIN_B_STRBACKUP", "MQSC QSG1: DISPLAY GROUP",
	} {
		plan := planText(t, strings.Replace(example, ">>> "+header, ">>> ERROR "+header, 1), withBackupMember(nil))
		if plan.Objects[0].Verdict == "yes" || len(plan.Findings) == 0 {
			t.Errorf("with %s failing: verdict %s, want another verdict and a finding\n%s", header, plan.Objects[0].Verdict, dumpPlan(plan))
		}
	}
	plan := planText(t, ">>> CLOCK 2026-05-28T02:00:00+02:00\n>>> QSG QSG1 zos\n>>> MEMBER QMA1 QSG1 active\n", withBackupMember(nil))
	if len(plan.Actions) > 0 || plan.Objects[0].Verdict != "unknown" {
		t.Errorf("plan without any responses:\n%s", dumpPlan(plan))
	}
}

// The plan must be the same for every layout in which the simulated z/OS commands and
// utilities can print their output.
func TestPlanIsIndependentOfOutputLayout(t *testing.T) {
	g := zostest.Group(zostest.Size{Members: 3, Structures: 4, Archives: 8})
	want := ""
	for _, layout := range zostest.Layouts() {
		plan := planText(t, string(zostest.Transcript(g, layout)), withBackupMember(nil))
		got := plan.Objects[0].Verdict + " " + formatCommands(plan)
		if want == "" {
			want = got
		}
		if got != want || !strings.HasPrefix(got, "yes QMBK: BACKUP") {
			t.Errorf("%s\n got %s\nwant %s\n%s", layout, got, want, plantest.Codes(plan))
		}
	}
}

// With the default interval of one hour, a backup is reported as late from an age of two
// hours, and with a separate finding from an age of one day.
func TestOverdueBackup(t *testing.T) {
	for age, want := range map[time.Duration]finding.Code{
		time.Hour: "", 119 * time.Minute: "", 2 * time.Hour: finding.BackupLate, 23*time.Hour + 59*time.Minute: finding.BackupLate, day: finding.BackupDayOld,
	} {
		g := newGroup()
		setBackupAge(&g, 0, age) // structure 0 is APP1
		pl := plannerFor(t, &g, withBackupMember(nil))
		var got finding.Code
		for _, f := range pl.findings(pl.buildSchedule()) {
			if (f.Code == finding.BackupLate || f.Code == finding.BackupDayOld) && strings.Contains(f.Message, "APP1") {
				got = f.Code
			}
		}
		if got != want {
			t.Errorf("backup age %s: finding %q, want %q", age, got, want)
		}
	}
}

// Cancellation gives an error, never a partial plan. The plan for a stand-alone queue
// manager is empty, because it has no structures to back up.
func TestCancelledOrStandalone(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	tr := plantest.Parse(t, exampleText(t))
	request := newRequest(t, tr, withBackupMember(nil))
	if plan, err := (Plugin{}).Plan(ctx, request, plantest.NewHost(tr.Player())); err == nil {
		t.Errorf("cancelled Plan returned no error: %+v", plan)
	}
	request.Target = mq.Target{Name: "QM01", Platform: mq.ZOS}
	plan, err := Plugin{}.Plan(t.Context(), request, plantest.NewHost(tr.Player()))
	if err != nil || len(plan.Actions)+len(plan.Findings)+len(plan.Objects) > 0 {
		t.Errorf("plan for a stand-alone queue manager: %+v, %v", plan, err)
	}
}

// The task's setting backup_queue_manager takes precedence over the backup member that is
// configured for the target.
func TestTaskOverridesBackupMember(t *testing.T) {
	g := newGroup()
	pl := plannerFor(t, &g, nil)
	if pl.request.Target.Backup = "QMA1"; pl.dedicatedMember() != "QMA1" {
		t.Errorf("backup member is %s, want the target's QMA1", pl.dedicatedMember())
	}
	pl = plannerFor(t, &g, withBackupMember(nil))
	if pl.request.Target.Backup = "QMA1"; pl.dedicatedMember() != "QMBK" {
		t.Errorf("backup member is %s, want the task's QMBK", pl.dedicatedMember())
	}
}

// BenchmarkPlan plans the largest supported group.
func BenchmarkPlan(b *testing.B) {
	text := string(zostest.Transcript(zostest.Group(zostest.Size{Members: 32, Structures: 63, Archives: 500}), zostest.CommandServer))
	tr := plantest.Parse(b, text)
	request := newRequest(b, tr, map[string]any{"backup_queue_manager": "QMBK"})
	b.ReportAllocs()
	for b.Loop() {
		if _, err := (Plugin{}).Plan(b.Context(), request, plantest.NewHost(tr.Player())); err != nil {
			b.Fatal(err)
		}
	}
}
