package daemon

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // fixes the random seed of property tests
	"github.com/mqhk/mqhk/policies"
)

// orders is the default target of the tests: a queue manager on IBM i.
var orders = mq.Target{Name: "ORDERS", Platform: mq.IBMi}

// logPlugins makes the plugins that the tests name manage a log, except for "watcher".
var logPlugins = policies.Checks{Allow: map[string]policies.Capabilities{
	"journal": policies.Actions(policies.AllowDelete),
	"archive": policies.Actions(policies.AllowDelete),
}, Traits: map[string]policies.PluginTraits{"watcher": {IsThirdParty: true}}}

// nightlyTasks returns the single task "nightly/receivers". schedule is the HCL body of
// its schedule block. If no targets are given, the task runs on orders.
func nightlyTasks(t *testing.T, schedule string, targets ...mq.Target) []Task {
	t.Helper()
	return nightlyTasksOf(t, "journal", schedule, targets...)
}

var modeArgument = regexp.MustCompile(`mode = "\w+"`)

// nightlyTasksOf returns the task of a policy. settings are those of its schedule, and may include its mode.
func nightlyTasksOf(t *testing.T, plugin, settings string, targets ...mq.Target) []Task {
	t.Helper()
	mode := modeArgument.FindString(settings)
	schedule := strings.Replace(settings, mode, "", 1)
	file := filepath.Join(t.TempDir(), "nightly.hcl")
	text := `policy "nightly" {
  ` + mode + `
  task "` + plugin + `" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
  schedule {
` + schedule + `
  }
}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	configuration, err := policies.Load(logPlugins, file)
	if err != nil {
		t.Fatal(err)
	}
	if len(targets) == 0 {
		targets = []mq.Target{orders}
	}
	found, err := configuration.Find("nightly")
	if err != nil {
		t.Fatal(err)
	}
	tasks, err := Tasks(found, targets)
	if err != nil {
		t.Fatal(err)
	}
	return tasks
}

// openLedger opens the ledger in dir. The caller must close it.
func openLedger(t *testing.T, dir string) *ledger.Ledger {
	t.Helper()
	db, err := ledger.Open(context.Background(), dir, ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	return db
}

// fakeRunner is a fake whose method run serves as the agent's [Runner]. Like a real
// Runner, it claims each target in the ledger, which gives it a lease. It then only
// waits.
type fakeRunner struct {
	db            *ledger.Ledger
	name          string        // recorded as the holder of the leases
	duration      time.Duration // of each run
	ignoresCancel bool          // a cancelled run still takes the full duration
	keepsLeases   bool          // the leases are never released, as after a crash

	mu   sync.Mutex
	runs []string // one line per run; see recordStart
}

func (r *fakeRunner) run(ctx context.Context, scheduled ScheduledRun) (record.Record, error) {
	rec := record.Record{Schema: record.Schema}
	rec.Run.ID, rec.Run.Key, rec.Run.Outcome = r.name+scheduled.Key, scheduled.Key, record.NotRun
	var leases []*ledger.Lease
	for _, target := range []mq.Target{scheduled.Target} {
		name := scheduled.Task.Name
		if scheduled.Trigger != "" {
			name = ledger.TriggeredName(name)
		}
		lease, err := r.db.Claim(context.WithoutCancel(ctx), ledger.ScheduledRun{
			Target: target.Name, Task: name, Policy: scheduled.Task.Policy.Name, Key: scheduled.Key, Holder: cmp.Or(r.name, "test"), TTL: max(LeaseTTL, 2*r.duration),
		})
		var held *ledger.LeaseHeldError
		switch {
		case errors.As(err, &held):
			rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: target.Name, Task: scheduled.Task.Name, Reason: held.Error()})
		case errors.Is(err, ledger.ErrAlreadyRun):
			rec.Run.Skipped = append(rec.Run.Skipped, record.Skipped{Target: target.Name, Task: scheduled.Task.Name, Reason: err.Error(), AlreadyRun: true})
		case err != nil:
			return rec, err
		default:
			leases = append(leases, lease)
			rec.Targets = append(rec.Targets, record.Target{Name: target.Name})
		}
	}
	if len(leases) == 0 {
		return rec, nil
	}
	rec.Run.Outcome = record.Planned
	r.recordStart(scheduled)
	err := r.work(ctx)
	if err != nil {
		rec.Targets[0].End(record.Ending{CutShortBy: operation.CutShortBy(ctx), Error: err.Error()})
		rec.Conclude()
	}
	for _, lease := range leases {
		if r.keepsLeases {
			break
		}
		if err := lease.Release(context.WithoutCancel(ctx), rec.Run.Outcome); err != nil {
			return rec, err
		}
	}
	return rec, err
}

// work waits for the run's duration or until it is cancelled.
func (r *fakeRunner) work(ctx context.Context) error {
	if r.ignoresCancel {
		time.Sleep(r.duration)
		return nil
	}
	select {
	case <-time.After(r.duration):
		return nil
	case <-ctx.Done():
		time.Sleep(time.Second) // let the agent see the cancellation first, so the log is deterministic
		return ctx.Err()
	}
}

// recordStart adds a line to runs: the day of the month and time of the start, the run's
// key and, if applicable, its delay. For example:
// "02T05:30:00 2000-01-02T01:30 late 4h0m0s".
func (r *fakeRunner) recordStart(scheduled ScheduledRun) {
	line := time.Now().UTC().Format("02T15:04:05 ") + scheduled.Key
	if scheduled.Late > 0 {
		line += " late " + scheduled.Late.String()
	}
	if scheduled.Task.IsBlackoutDryRun() {
		line += " in mode " + string(scheduled.Task.Settings.Mode)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.runs = append(r.runs, line)
}

// logBuffer collects log output.
type logBuffer struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logBuffer) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// lines returns the log lines that contain all of parts.
func (l *logBuffer) lines(parts ...string) []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	var found []string
	for line := range strings.Lines(l.text.String()) {
		if !slices.ContainsFunc(parts, func(part string) bool { return !strings.Contains(line, part) }) {
			found = append(found, strings.TrimSpace(line))
		}
	}
	return found
}

// logger returns a logger that writes to l without timestamps.
func (l *logBuffer) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(l, &slog.HandlerOptions{ReplaceAttr: func(_ []string, a slog.Attr) slog.Attr {
		if a.Key == slog.TimeKey {
			return slog.Attr{}
		}
		return a
	}}))
}

// testAgent is the input of serve. Log, OnOutcome and UsedPercent are optional.
type testAgent struct {
	Tasks       []Task
	Ledger      Ledger
	Run         Runner
	Log         *slog.Logger
	OnOutcome   func(string) // receives the logged outcome of each run
	UsedPercent func(context.Context, mq.Target) (int, error)
}

// serve runs a scheduler for the given duration.
func serve(t *testing.T, duration time.Duration, a *testAgent) error {
	t.Helper()
	ctx, cancel := context.WithCancelCause(t.Context())
	defer cancel(nil)
	defer time.AfterFunc(duration, func() { cancel(errors.New("terminated")) }).Stop()
	outcomes := slog.NewTextHandler(new(logBuffer), &slog.HandlerOptions{ReplaceAttr: func(_ []string, attr slog.Attr) slog.Attr {
		if attr.Key == "outcome" && a.OnOutcome != nil {
			a.OnOutcome(attr.Value.String())
		}
		return attr
	}})
	s := newScheduler(a.Ledger, a.Run, cmp.Or(a.Log, slog.New(outcomes)))
	s.Watch = func(ctx context.Context, target mq.Target, _ time.Duration) (record.Watch, error) {
		percent, err := a.UsedPercent(ctx, target)
		if err != nil {
			return record.Watch{Failures: 1, Error: err.Error()}, nil //nolint:nilerr // as a real watch reports it
		}
		return record.Watch{Disks: disk.List{usedDisk(disk.Log, percent)}}, nil
	}
	if a.UsedPercent == nil {
		return s.serve(ctx, a.Tasks, nil)
	}
	return s.serve(ctx, a.Tasks, a.Tasks[0].Targets)
}

// withLedger calls test with a new ledger, which the runner also uses. It runs under
// synctest, so the clock is fake and starts at 2000-01-01 00:00 UTC.
func withLedger(t *testing.T, runner *fakeRunner, test func(*testing.T, *ledger.Ledger)) {
	t.Helper()
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		runner.db = openLedger(t, dir)
		test(t, runner.db)
		if err := runner.db.Close(); err != nil {
			t.Error(err)
		}
	})
}

// ledgerRows returns the scheduled runs recorded for a target, oldest first, each as "KEY
// STATE OUTCOME".
func ledgerRows(t *testing.T, db *ledger.Ledger, target string) []string {
	t.Helper()
	rows, err := db.ScheduledRuns(context.Background(), target, "nightly/receivers", 0)
	if err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, r := range slices.Backward(rows) {
		lines = append(lines, r.Key+" "+r.State+" "+r.Outcome)
	}
	return lines
}

// fakeLedger is a Ledger with fixed rows by target name. Reading an unknown target fails.
type fakeLedger map[string][]ledger.ScheduledRunStatus

func (l fakeLedger) ScheduledRuns(_ context.Context, target, _ string, _ int) ([]ledger.ScheduledRunStatus, error) {
	rows, ok := l[target]
	if !ok {
		return nil, errors.New("the disk is gone")
	}
	return rows, nil
}
func (fakeLedger) ScheduledRunState(context.Context, ledger.ScheduledRun) (string, error) {
	return "", nil
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// usedDisk returns a disk that is so many percent full.
func usedDisk(role disk.Role, percent int) disk.Disk {
	return disk.Disk{Size: 100, Free: int64(100 - percent)}.As(role)
}
