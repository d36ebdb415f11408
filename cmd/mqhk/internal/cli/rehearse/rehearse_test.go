package rehearse

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/plugincmd"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/simcmd"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/browser"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// checkSameWorkload checks that all policies ran one workload, at about the announced rate.
func checkSameWorkload(t *testing.T, r *result) {
	t.Helper()
	for _, p := range r.Policies {
		if p.Messages != r.Policies[0].Messages {
			t.Errorf("%s had %d messages, %s had %d", p.Policy, p.Messages, r.Policies[0].Policy, r.Policies[0].Messages)
		}
		if ratio := float64(p.LogWrittenBytes) / float64(r.LogBytesPerDay*int64(r.Nights)); ratio < 0.7 || ratio > 1.4 {
			t.Errorf("%s wrote %.2f times the announced log", p.Policy, ratio)
		}
	}
}

func TestBundledPoliciesOnIBMi(t *testing.T) {
	testrun.Integration(t)
	// With nightly media images, the strategies would hardly differ.
	s, args := newSmallSite(t, ""), []string{"--platform", "ibmi", "--nights", "6"}
	for _, name := range []string{"conservative", "fast-startup", "aggressive"} {
		source, _ := policies.BundledSource(name)
		s.write(name+".hcl", strings.NewReplacer("record_images = true", "", `store_task "prune" {}`, "").Replace(source), 0o600)
		args = append(args, "--policy", name)
	}
	r := s.rehearse(0, args...)
	checkSameWorkload(t, r)
	restoredFor := map[string][]string{}
	for _, p := range r.Policies {
		for _, recovery := range p.Recoveries {
			if recovery.SegmentsRestored > 0 {
				restoredFor[p.Policy] = append(restoredFor[p.Policy], recovery.Failure)
			}
			if recovery.LogReadBytes < r.SegmentBytes {
				t.Errorf("%s: %+v read less than a receiver", p.Policy, recovery)
			}
		}
	}
	want := map[string][]string{"fast-startup": {"damaged queue"}, "aggressive": {"damaged queue", "crash"}}
	if diff := cmp.Diff(want, restoredFor); diff != "" {
		t.Errorf("recoveries that needed a restore (-want +got):\n%s", diff)
	}
	conservative, fast, aggressive := r.Policies[0], r.Policies[1], r.Policies[2]
	if conservative.PeakDiskBytes <= fast.PeakDiskBytes || fast.TypicalDiskBytes < aggressive.TypicalDiskBytes ||
		conservative.ArchiveBytes != 0 || fast.ArchiveBytes == 0 || aggressive.ArchiveBytes <= fast.ArchiveBytes {
		t.Errorf("disk use must fall and the archive must grow from row to row: %v", r.Table())
	}
}

func TestSeed(t *testing.T) {
	testrun.NightlyOnly(t, "three rehearsals")
	s := newSmallSite(t, "")
	run := func(seed string) []policyResult {
		return s.rehearse(0, "--nights", "4", "--policy", "fast-startup", "--seed", seed).Policies
	}
	allFields := cmp.Exporter(func(reflect.Type) bool { return true })
	first := run("7")
	if diff := cmp.Diff(first, run("7"), allFields); diff != "" {
		t.Errorf("two rehearsals with one seed differ:\n%s", diff)
	}
	if cmp.Equal(first, run("8"), allFields) {
		t.Error("another seed gives the same result")
	}
}

// A recovery window releases log only if the backup points follow the simulated clock.
func TestRecoveryWindowOnLinux(t *testing.T) {
	testrun.Integration(t)
	s := newSmallSite(t, `policy "aged" {
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    recovery_window = "12h"
    unsaved  = "delete"
  }
}
`)
	if p := s.rehearse(0, "--nights", "4", "--policy", "aged").Policies[0]; p.SegmentsDeleted == 0 {
		t.Errorf("no extent was deleted: %+v", p)
	}
}

func TestGroup(t *testing.T) {
	testrun.Integration(t)
	const policy = `policy %q {
  task "cfbackup" "structures" {
    targets  = ["zos/*"]
    strategy = "conservative"
    config { interval = "12h" }
    schedule {
      cron     = %q
      timezone = "UTC"
    }
  }
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "conservative"
    unsaved  = "delete"
    allow    = ["delete", "alert", %q]
  }
}
`
	s := newSmallSite(t, fmt.Sprintf(policy, "delete", "0 1,13 * * *", "delete-archive-logs")+fmt.Sprintf(policy, "keep", "0 1 * * 2", "command"))
	r := s.rehearse(0, "--platform", "zos", "--nights", "8", "--policy", "delete", "--policy", "keep")
	checkSameWorkload(t, r)
	often, rarely := r.Policies[0], r.Policies[1]
	if often.SegmentsDeleted == 0 || rarely.SegmentsDeleted > 0 || often.DiskBytes[7] >= rarely.DiskBytes[7] {
		t.Errorf("only the first policy must delete archive logs: %+v", r.Policies)
	}
	if a, b := often.Recoveries[0], rarely.Recoveries[0]; a.Failure != "failed structure" || a.LogReadBytes == 0 || a.LogReadBytes >= b.LogReadBytes {
		t.Errorf("frequent backups must shorten the recovery: %+v, %+v", a, b)
	}
	if restart := often.Recoveries[1]; restart.Failure != "crash" || restart.LogReadBytes == 0 {
		t.Errorf("restart: %+v", restart)
	}
}

// rmlogPlugin removes all extents but the newest, without copies, as a careless script would.
// It bypasses the agent, which deletes no required segment that has no copy.
type rmlogPlugin struct{}

func (rmlogPlugin) Describe() sdk.Description {
	return sdk.Description{Name: "rmlog", Version: "1.0.0", Doc: "Removes extents.", Actions: []sdk.Kind{sdk.KindAlert},
		Schema: schema.Schema{Doc: "Settings.", Fields: []schema.Field{{Name: "files", Doc: "Pattern.", Kind: schema.String}}}}
}

func (rmlogPlugin) Plan(_ context.Context, r sdk.Request, _ sdk.Host) (sdk.Plan, error) {
	files, err := filepath.Glob(r.Config.String("files"))
	for _, file := range files[:max(len(files)-1, 0)] {
		err = errors.Join(err, os.Remove(file))
	}
	return sdk.Plan{}, err
}

func TestDeletingWithoutCopiesLosesMessages(t *testing.T) {
	testrun.Integration(t)
	if runtime.GOOS == "windows" {
		t.Skip("the plugin is a shell script")
	}
	s := newSmallSite(t, "")
	s.write("site.hcl", fmt.Sprintf(`plugins {
  directory = "."
  sandbox   = "off" # the plugin deletes the log by itself
}
policy "careless" {
  task "rmlog" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "aggressive"
    config { files = %q }
  }
}
`, s.temporary+"/*/0/estate/systems/*/var/mqm/log/*/active/S*.LOG"), 0o600)
	self, err := os.Executable()
	link := filepath.Join(t.TempDir(), "mqhk-plugin-rmlog")
	if err := errors.Join(err, os.Symlink(self, link)); err != nil {
		t.Fatal(err)
	}
	s.write("mqhk-plugin-rmlog", "#!/bin/sh\nexec '"+link+"'\n", 0o700)
	args := []string{"--nights", "4", "--policy", "careless", "--policy", "conservative"}
	if _, err := s.execute(t.Context(), NewCommand, "text", args...); cliutil.ExitCode(err) != cliutil.ExitUsage {
		t.Errorf("a plugin that is not in the lock file: %v", err)
	}
	if _, err := s.execute(t.Context(), plugincmd.NewCommand, "text", "lock", "rmlog"); err != nil {
		t.Fatal(err)
	}

	r := s.rehearse(cliutil.ExitCritical, args...)
	careless, conservative := r.Policies[0], r.Policies[1]
	if !careless.Stopped || careless.MessagesLost == 0 || !conservative.succeeded() {
		t.Fatalf("only careless must lose messages: %+v", r.Policies)
	}
	var text cliutil.Text
	r.writeText(&text)
	for _, want := range []string{fmt.Sprintf(" 0 of 1 %d ", careless.MessagesLost), "FAILED careless did not recover from the damaged queue in night 3", "AMQ6767", "Recommendation: conservative. It recovered"} {
		if !strings.Contains(strings.Join(strings.Fields(text.String()), " "), want) {
			t.Errorf("%q is missing in:\n%s", want, &text)
		}
	}
}

// The user's connection, store, ledger and channel would each fail or leave a file.
func TestSiteIsNotTouched(t *testing.T) {
	testrun.Integration(t)
	if runtime.GOOS == "windows" {
		t.Skip("the hook is a shell script")
	}
	s := newSmallSite(t, "")
	s.write("hook", "#!/bin/sh\ntouch \"$0.called\"\n", 0o700)
	s.write("ledger.url", "postgres://127.0.0.1:1/mqhk", 0o600)
	s.write("site.hcl", fmt.Sprintf(`ledger { url = file("ledger.url") }
queue_manager "SIM" {
  platform = "multiplatforms"
  connection "sim" { estate = "missing" }
}
store "hooks" {
  kind    = "command"
  path    = "manifests"
  archive = [%[1]q, "{key}"]
  verify  = [%[1]q, "{key}"]
  restore = [%[1]q, "{key}"]
}
notify "pager" {
  kind    = "command"
  command = [%[1]q]
}
policy "own" {
  extends = "fast-startup"
  store   = "hooks"
  mode    = "apply"
  task "archive" "extents" {
    config { record_images = false }
  }
  store_task "verify" {
    schedule {
      cron     = "0 4 * * *"
      timezone = "UTC"
    }
  }
}
`, filepath.Join(s.config, "hook")), 0o600)
	p := s.rehearse(0, "--nights", "4", "--policy", "own").Policies[0]
	if p.ArchiveBytes == 0 || p.Restores != 1 || p.Runs != 12 {
		t.Errorf("the policy did not use its temporary store: %+v", p)
	}
	if files, _ := filepath.Glob(filepath.Join(s.config, "*")); len(files) != 3 {
		t.Errorf("the rehearsal created files in the user's directory: %v", files)
	}
}

func TestInterrupt(t *testing.T) {
	testrun.Integration(t)
	s := newSmallSite(t, "")
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		defer cancel()
		for ctx.Err() == nil {
			if copies, _ := filepath.Glob(s.temporary + "/*/*/store0/*"); len(copies) > 0 {
				return
			}
			time.Sleep(10 * time.Millisecond) // no deadline: the test does not wait for this goroutine
		}
	}()
	if out, err := s.execute(ctx, NewCommand, "text", "--nights", "730"); err == nil || out != "" || ctx.Err() == nil {
		t.Errorf("error %v, output %q", err, out)
	}
	s.checkCleanedUp()
}

func TestTasksOfOneTarget(t *testing.T) {
	testrun.Integration(t)
	const task = "task \"archive\" %q {\ntargets = [%q]\nstrategy = \"conservative\"\n}\n"
	s := newSite(t, "queue_manager \"PAY1\" {\nplatform = \"multiplatforms\"\nconnection \"local\" {}\n}\n"+
		"policy \"mixed\" {\n"+fmt.Sprintf(task, "orders", "multiplatforms/ORD*")+fmt.Sprintf(task, "payments", "multiplatforms/PAY*")+"}\n")
	user := cliutil.NewApp(testBuild, io.Discard, io.Discard).Service()
	user.ConfigPath = s.config
	for _, c := range []struct {
		scenario   scenario
		task, note string
	}{
		{scenario{Platform: mq.Multiplatforms}, "payments", "ran only its tasks for PAY1"},
		{scenario{Platform: mq.Multiplatforms, Like: &scale{Target: "ORD1"}}, "orders", "ran only its tasks for ORD1"},
		{scenario{Platform: mq.IBMi}, "", "skipped: it has no task for platform ibmi"},
	} {
		r := result{scenario: &c.scenario}
		selected, err := r.selectPolicies(user, nil)
		if err != nil {
			t.Fatal(err)
		}
		var tasks []string
		for _, own := range selected[3:] {
			for _, task := range own.Policy.Tasks {
				tasks = append(tasks, task.Name)
				if task.Schedule.Mode != policies.Apply {
					t.Errorf("task %s has mode %s", task.Name, task.Schedule.Mode)
				}
			}
		}
		if !slices.Equal(tasks, strings.Fields(c.task)) || !strings.Contains(fmt.Sprint(r.Notes), c.note) {
			t.Errorf("tasks %v, notes %q; want %q, %q", tasks, r.Notes, c.task, c.note)
		}
	}
}

func TestLike(t *testing.T) {
	testrun.Integration(t)
	s := newSite(t, "")
	user := cliutil.NewApp(testBuild, io.Discard, io.Discard).Service()
	user.ConfigPath = s.config
	for file, want := range map[string]struct {
		platform  mq.Platform
		mibPerDay float64
		text      string
	}{
		"orders.mqt": {mq.IBMi, 81, "segment size 1:98, log rate 1:98."},
		"qm1.mqt":    {mq.Multiplatforms, 62, "segment size 1:16, log rate 1:16."},
		"qsg1.mqt":   {mq.ZOS, 21264, "segment size 1:1,024, log rate 1:3,544."}, // limited by maxSegmentsPerDay
	} {
		got, err := newScenario(t.Context(), user, options{nights: 4, transcript: "../../../../../examples/" + file})
		if err != nil {
			t.Fatal(err)
		}
		text := strings.Join((&result{scenario: got}).Setup(), "\n")
		if got.Platform != want.platform || math.Abs(float64(got.Like.LogBytesPerDay>>20)/want.mibPerDay-1) > 0.02 || !strings.Contains(text, want.text) {
			t.Errorf("%s: platform %s\n%s", file, got.Platform, text)
		}
	}
	recorded, err := os.ReadFile("../../../../../examples/qm1.mqt")
	if err != nil {
		t.Fatal(err)
	}
	header, _, _ := strings.Cut(string(recorded), " multiplatforms\n")
	s.write("empty.mqt", header+" multiplatforms\n", 0o600)
	_, err = user.LogRate(t.Context(), service.Source{Transcript: filepath.Join(s.config, "empty.mqt")}, "")
	if err == nil || !strings.Contains(err.Error(), "cannot determine the log rate of QM1") {
		t.Errorf("a transcript without extents: %v", err)
	}
}

func TestLikeUsesImageSettings(t *testing.T) {
	testrun.Integration(t)
	s := newSmallSite(t, `policy "own" {
  extends = "conservative"
  task "archive" "extents" {
    config { record_images = false }
  }
}
`)
	simulate := func(args ...string) {
		if out, err := s.execute(t.Context(), simcmd.NewCommand, "text", append(args, "--estate", filepath.Join(s.config, "estate"))...); err != nil {
			t.Fatalf("%v: %v\n%s", args, err, out)
		}
	}
	simulate("init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--no-sync", "--configure")
	simulate("workload", "QM1", "quiet")
	simulate("advance", "48h")
	lastNight := func(attributes string) int64 {
		simulate("mqsc", "QM1", "ALTER QMGR "+attributes)
		return s.rehearse(0, "--like", "QM1", "--nights", "6", "--policy", "conservative").Policies[0].DiskBytes[5]
	}
	// The log grows only if neither the task nor the queue manager records images.
	manual := lastNight("IMGSCHED(MANUAL)")
	for _, attributes := range []string{"IMGSCHED(AUTO) IMGINTVL(720)", "IMGINTVL(OFF) IMGLOGLN(1)"} {
		if got := lastNight(attributes); 3*got > 2*manual {
			t.Errorf("%s: %d bytes of log, and %d without automatic images", attributes, got, manual)
		}
	}
}

func TestRecommendation(t *testing.T) {
	simple := policyResult{Policy: "simple", PeakDiskBytes: 100, TypicalDiskBytes: 100, LogReadBytes: 10}
	for _, test := range []struct {
		other policyResult
		want  string
	}{
		{policyResult{PeakDiskBytes: 90, TypicalDiskBytes: 10, Restores: 1}, "simple"},
		{policyResult{PeakDiskBytes: 90, ArchiveBytes: 1}, "simple"},
		{policyResult{PeakDiskBytes: 40, Restores: 1}, "other"},
		{policyResult{PeakDiskBytes: 40, Restores: 1, LogReadBytes: 16}, "simple"},
		{policyResult{PeakDiskBytes: 90, Restores: 1, SegmentsDeleted: 1}, "other"},
		{policyResult{PeakDiskBytes: 40, MessagesLost: 1}, "simple"},
		{policyResult{PeakDiskBytes: 40, Findings: []finding.Code{finding.DiskFilling}}, "simple"},
	} {
		test.other.Policy = "other"
		if got := (&result{Policies: []policyResult{test.other, simple}}).recommend(); got.Policy != test.want {
			t.Errorf("%+v: %s", test.other, got)
		}
	}
	if got := (&result{Policies: []policyResult{{Policy: "failed", Stopped: true}}}).recommend(); got.Policy != "" {
		t.Error(got)
	}
}

func TestBrowser(t *testing.T) {
	testrun.Integration(t)
	r := result{scenario: &scenario{Platform: mq.IBMi, Nights: 4}, Policies: []policyResult{
		{Policy: "<img>", PeakDiskBytes: 4 << 20, DiskBytes: []int64{1 << 20, 4 << 20, 2 << 20, 0}, Recoveries: []recoveryResult{{SegmentsRestored: 2}, {}}},
		{Policy: "stopped", PeakDiskBytes: 1 << 20, DiskBytes: []int64{0, 0, 1 << 20}, Stopped: true, MessagesLost: 5, Recoveries: []recoveryResult{{MessagesLost: 5, Error: "AMQ7432"}}},
	}}
	file := filepath.Join(t.TempDir(), "rehearsal.html")
	tab := browser.Start(t, "file://"+file)
	var page strings.Builder
	tab.Check(r.writeHTML(cliutil.NewApp(testBuild, &page, io.Discard)))
	tab.Check(os.WriteFile(file, []byte(page.String()), 0o600))
	tab.Do(chromedp.Navigate("file://" + file))
	tab.Expect(`all("polyline").map((e) => e.textContent + " " + e.getAttribute("points"))`, "<img> 0,778 333,111 667,556 1000,1000,stopped 0,1000 333,1000 667,778")
	tab.Expect(`all("td.bad, td.dim").map((e) => e.textContent.trim())`, "recovery failed; lost 5 messages,not reached")
}

const windowPolicy = `policy "own" {
  extends         = "conservative"
  recovery_window = "3d"
  task "archive" "archives" {
    allow = ["delete-archive-logs"]
  }
}`

func TestCompareWindows(t *testing.T) {
	testrun.Integration(t)
	for _, platform := range []string{"ibmi", "multiplatforms", "zos"} {
		t.Run(platform, func(t *testing.T) {
			if platform == "zos" {
				testrun.NightlyOnly(t, "hourly runs")
			}
			r := newSmallSite(t, windowPolicy).rehearse(0, "--platform", platform, "--nights", "8", "--policy", "own", "--recovery-window", "5d,1d")
			table := r.Table()
			short, long := r.Policies[0], r.Policies[1]
			if table[1][1] != "last 1d" || table[2][1] != "last 5d" || short.TypicalDiskBytes >= long.TypicalDiskBytes {
				t.Errorf("the longer window must keep more backups and use more disk: %q", table)
			}
			if len(short.Findings)+len(long.Findings) > 0 || r.Recommendation.Label() != "own (5d)" {
				t.Errorf("want no findings and the longer window: %q\n%s", r.Comparison(), r.Recommendation)
			}
		})
	}
}

func TestOwnWindowThatHasNotFilled(t *testing.T) {
	testrun.Integration(t)
	s := newSmallSite(t, strings.Replace(windowPolicy, "3d", "14d", 1))
	out, err := s.execute(t.Context(), NewCommand, "text", "--nights", "4", "--policy", "conservative", "--policy", "own")
	for _, want := range []string{"only noted", "last 3d", "own (14d) was still growing", "Recommendation: own (14d)."} {
		if err != nil || !strings.Contains(out, want) {
			t.Errorf("error %v, want %q in:\n%s", err, want, out)
		}
	}
	_, err = s.execute(t.Context(), NewCommand, "text", "--recovery-window", "week")
	if err == nil || !strings.Contains(err.Error(), `invalid --recovery-window "week"`) {
		t.Errorf("error %v, want an invalid window", err)
	}
}

// A policy without a window runs with the one that it inherits at the site. A bundled policy runs
// with "0s", and so deletes.
func TestPolicyWithoutWindow(t *testing.T) {
	testrun.Integration(t)
	s := newSmallSite(t, windowPolicy+`
policy "heir" { extends = "conservative" }
queue_manager "QM1" {
  platform = "multiplatforms"
  connection "local" {}
}`)
	r := s.rehearse(0, "--nights", "6", "--policy", "conservative", "--policy", "heir")
	bundled, heir := r.Policies[0], r.Policies[1]
	if bundled.Label() != "conservative" || heir.Label() != "heir (3d)" || bundled.TypicalDiskBytes >= heir.TypicalDiskBytes {
		t.Errorf("the inherited window must use more disk than none: %q", r.Table())
	}
}
