package multiagent

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const rulesConfig = `
ledger { url = env("MQHK_LEDGER_URL") }

store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
}

queue_manager "QM1" {
  platform = "multiplatforms"
  connection "sim" { estate = "../estate" }
}

policy "nightly" {
  mode = "apply"
  schedule {
    cron     = "0 2 1 7 *"
    timezone = "UTC"
  }
  task "archive" "extents" {
    targets         = ["multiplatforms/*"]
    strategy        = "conservative"
    store           = "vault"
    unsaved         = "delete"
    recovery_window = "1d"
  }
}
`

// hostPair is a simulated queue manager, and the hosts "a" and "b" with their own configurations.
type hostPair struct {
	t   *testing.T
	dir string
}

func newHostPair(t *testing.T, server *pgtest.Server) hostPair {
	t.Setenv("MQHK_LEDGER_URL", server.NewSchema(t))
	p := hostPair{t, t.TempDir()}
	must(t, os.Mkdir(filepath.Join(p.dir, "vault"), 0o700))
	p.configure("a")
	p.configure("b")
	p.sim("init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--no-sync")
	return p
}

// configure gives a host the usual configuration, with pairs of old and new text replaced.
func (p hostPair) configure(host string, changes ...string) {
	harness.WriteFile(p.t, filepath.Join(p.dir, host+".d", "site.hcl"), strings.NewReplacer(changes...).Replace(rulesConfig))
}

func (p hostPair) expect(host string, wantStatus int, wantText string, args ...string) {
	p.t.Helper()
	var output bytes.Buffer
	global := []string{"--config", filepath.Join(p.dir, host+".d"), "--state", filepath.Join(p.dir, host)}
	status := harness.Execute(append(global, args...), &output, &output)
	if status != wantStatus || !strings.Contains(output.String(), wantText) {
		p.t.Fatalf("mqhk %s on %s: want exit status %d and %q, got %d and\n%s", args, host, wantStatus, wantText, status, &output)
	}
}

func (p hostPair) sim(args ...string) {
	p.t.Helper()
	p.expect("a", 0, "", append([]string{"sim", "--estate", filepath.Join(p.dir, "estate")}, args...)...)
}

// fillWindow leaves two hours of log that only the window of a day needs.
func (p hostPair) fillWindow() {
	p.expect("a", 0, "", "run")
	p.sim("mqsc", "QM1", "RESET QMGR TYPE(ADVANCELOG)", "RESET QMGR TYPE(ADVANCELOG)")
	p.sim("control", "--", "rcdmqimg", "-m", "QM1", "-t", "all", "*")
	p.sim("advance", "2h")
	p.expect("a", 0, "", "run", "--apply")
	p.sim("advance", "2h")
}

// withAgent calls use with an agent that has a heartbeat, but runs no task. A reload records another.
func (p hostPair) withAgent(host string, now *time.Time, use func(*daemon.Daemon)) {
	s := &service.Service{
		ConfigPath: filepath.Join(p.dir, host+".d"), StateDir: filepath.Join(p.dir, host),
		Builtins: mqhktest.ProcessBuiltins(), Log: slog.New(slog.DiscardHandler),
	}
	must(p.t, daemon.With(p.t.Context(), s, service.Selection{}, func(d *daemon.Daemon) error {
		d.Clock.Now = func() time.Time { return *now }
		d.Reload(p.t.Context())
		use(d)
		return d.ConfigError()
	}))
}

// recheck runs the agent of host "a" on a fast clock, until a run of it has made the promise wanted.
func (p hostPair) recheck(isWanted func(ledger.WindowPromise) bool) {
	const speed = 1000
	start, err := simconn.ReadTime(filepath.Join(p.dir, "estate"))
	must(p.t, err)
	began := time.Now()
	p.withAgent("a", &start, func(d *daemon.Daemon) {
		d.Clock.Now = func() time.Time { return start.Add(speed * time.Since(began)) }
		ctx, stop := context.WithCancel(p.t.Context())
		defer stop()
		d.Clock.After = func(wait time.Duration) <-chan time.Time {
			if ctx.Err() != nil { // the run in progress needs real time to end
				return time.After(wait)
			}
			return time.After(wait / speed)
		}
		done := make(chan error, 1)
		go func() { done <- d.Serve(ctx) }()
		isDone := func(promise ledger.WindowPromise) bool {
			return promise.Includes(d.Ledger().HostID()) && isWanted(promise)
		}
		testrun.Until(p.t, "the recheck", func() bool {
			promises, err := d.Ledger().WindowPromises(ctx, "QM1")
			must(p.t, err)
			return slices.ContainsFunc(promises, isDone)
		})
		stop()
		must(p.t, testrun.Receive(p.t, done))
	})
}

func TestDifferentRules(t *testing.T) {
	testrun.Integration(t)
	server := pgtest.Start(t)
	t.Run("warning", func(t *testing.T) { testWarning(newHostPair(t, server)) })
	t.Run("loss", func(t *testing.T) { testLoss(newHostPair(t, server)) })
	t.Run("given up", func(t *testing.T) { testGivenUp(newHostPair(t, server)) })
	t.Run("shortened", func(t *testing.T) { testShortened(newHostPair(t, server)) })
	t.Run("invalid at the start", func(t *testing.T) { testInvalidAtStart(newHostPair(t, server)) })
	t.Run("retired", func(t *testing.T) { testRetired(newHostPair(t, server)) })
	t.Run("unknown store", func(t *testing.T) { testUnknownStore(newHostPair(t, server)) })
	t.Run("own instance", func(t *testing.T) { testOwnInstance(newHostPair(t, server)) })
	t.Run("removed", func(t *testing.T) { testRemoved(newHostPair(t, server)) })
}

var strictStatus = []string{"status", "--fail-on", "warning"}

// Agents warn of different retention rules after ten minutes, and of no other difference.
func testWarning(p hostPair) {
	p.expect("a", 0, "", "run")
	now := time.Now()
	p.withAgent("a", &now, func(a *daemon.Daemon) {
		p.withAgent("b", &now, func(b *daemon.Daemon) {
			pass := func(d time.Duration) {
				b.Reload(p.t.Context())
				now = now.Add(d)
				a.Reload(p.t.Context())
				b.Reload(p.t.Context())
			}
			p.configure("b", `"1d"`, `"24h" # a day`, "../estate", filepath.Join(p.dir, "estate"), "0 2 1 7", "0 3 1 7", "nightly", "yearly")
			pass(time.Hour)
			p.expect("a", 0, "", strictStatus...)

			p.configure("b", `recovery_window = "1d"`, "margin = 3")
			pass(9 * time.Minute)
			p.expect("a", 0, "", strictStatus...)
			pass(2 * time.Minute)
			p.expect("a", 3, "has margin = 0, recovery_window = 1d", strictStatus...)
			p.expect("b", 3, "has margin = 3, no recovery_window", strictStatus...)
			p.expect("a", 0, "WARNING config-differs", "status")

			p.configure("b", "../vault", "../mounted")
			pass(11 * time.Minute)
			p.expect("a", 3, "has store = vault ("+filepath.Join(p.dir, "mounted"), strictStatus...)

			p.configure("b")
			pass(0)
			p.expect("a", 0, "", strictStatus...)
		})
	})
}

// The alarm needs no run of the promising host, and outlasts its rechecks and the runs of the other.
func testLoss(p hostPair) {
	p.fillWindow()
	p.configure("b", `recovery_window = "1d"`, "")
	p.expect("b", 0, "", "run", "--apply")
	p.expect("a", 3, "has deleted it under another configuration", "status")
	otherStore := "store \"docs\" {\nkind = \"directory\"\npath = \"../docs\"\n}\nqueue_manager"
	for _, change := range [][]string{{`"1d"`, `"2d"`}, {`"1d"`, `"20h"`}, {"queue_manager", otherStore}, nil} {
		p.configure("a", change...)
		p.expect("a", 3, "has deleted it under another configuration", "status")
	}
	p.recheck(func(promise ledger.WindowPromise) bool {
		losses, _ := promise.Losses()
		return len(losses) == 0 || !strings.Contains(losses[0].Message, "another configuration")
	})
	p.expect("b", 0, "", "run", "--apply")
	p.expect("a", 3, "CRITICAL segment-missing", "status")
	p.expect("a", 3, "inside the recovery window", "archive", "restore", "QM1", "--needed", "--dry-run")
	p.expect("a", 3, "Backups started after", "status", "--verbose")

	now := time.Now()
	p.withAgent("a", &now, func(a *daemon.Daemon) {
		p.withAgent("b", &now, func(b *daemon.Daemon) {
			if !a.Status(p.t.Context()).Covers("QM1", "nightly/extents") || b.Status(p.t.Context()).Covers("QM1", "nightly/extents") {
				p.t.Error("only the host that sees the loss may notify of it, and of its end")
			}
		})
	})
	p.sim("advance", "24h")
	p.expect("a", 0, "", "run")
	p.expect("a", 0, "", "status")
}

// An agent shortens its promise without a run, so the window can be set back at once.
func testShortened(p hostPair) {
	p.shorten()
	p.withAgent("a", new(time.Now()), func(*daemon.Daemon) {})
	p.setBack()

	p.configure("a", `"1d"`, `"2d"`) // a longer window needs a run, which the agent makes
	p.sim("advance", "1h")
	p.recheck(func(promise ledger.WindowPromise) bool { return promise.Window == 48*time.Hour })
}

// An agent that cannot read its policy keeps the promise of its window. One that cannot read its
// ledger block creates no other ledger, and opens the shared one after the correction.
func testInvalidAtStart(p hostPair) {
	p.expect("a", 0, "", "run")
	for mistake, hasLedger := range map[[2]string]bool{{"unsaved", "unsavd"}: true, {"MQHK_LEDGER_URL", "MQHK_UNSET"}: false} {
		p.configure("a", mistake[:]...)
		p.withAgent("a", new(time.Now()), func(d *daemon.Daemon) {
			if (d.Ledger() != nil) != hasLedger {
				p.t.Errorf("%s: the ledger is %v", mistake[1], d.Ledger())
			}
			if hasLedger {
				p.expect("b", 3, "config-invalid", "status")
			}
			p.configure("a")
			d.Reload(p.t.Context())
			promises, err := d.Ledger().WindowPromises(p.t.Context(), "QM1")
			if len(promises) != 1 || !promises[0].Includes(d.Ledger().HostID()) {
				p.t.Errorf("%s: the promises are %v (error %v)", mistake[1], promises, err)
			}
		})
	}
	if _, err := os.Stat(filepath.Join(p.dir, "a", service.LedgerDirName, ledger.FileName)); err == nil {
		p.t.Error("the agent has created an SQLite ledger")
	}
}

func (p hostPair) shorten() {
	p.fillWindow()
	p.configure("a", `"1d"`, `"1h"`)
	p.configure("b", `"1d"`, `"1h"`)
	p.expect("b", 0, "deleted", "run", "--apply", "--fail-on", "warning")
	p.expect("a", 0, "", strictStatus...)
}

func testRetired(p hostPair) {
	p.shorten()
	p.configure("b")
	p.expect("b", 3, "segment-missing", "status")
	host, err := os.Hostname()
	must(p.t, err)
	p.expect("b", 0, "is retired", "agent", "retire", host)
	p.expect("b", 0, "will be fully covered from", "run", "--fail-on", "warning")
}

// The dry run of a host without the store neither raises nor ends an alarm on the other.
func testUnknownStore(p hostPair) {
	p.configure("a", `"delete"`, `"save"`, `"conservative"`, `"fast-startup"`)
	p.configure("b", `store "vault"`, `store "old"`, `"vault"`, `"old"`, "../vault", "../old")
	must(p.t, os.Mkdir(filepath.Join(p.dir, "old"), 0o700))
	p.fillWindow()
	p.expect("b", 3, "segment-missing", "run")
	p.expect("a", 0, "", "status")
	must(p.t, os.Rename(filepath.Join(p.dir, "vault"), filepath.Join(p.dir, "unmounted")))
	p.expect("a", 3, "store-unreadable", "run")
	p.expect("b", 3, "segment-missing", "run")
	p.expect("a", 3, "CRITICAL store-unreadable", "status")
}

// The alarm of a loss ends for good if both hosts make the edit of its remedy, and then undo it.
func testGivenUp(p hostPair) {
	p.fillWindow()
	p.sim("fault", "QM1", "lose-extent", "S0000001.LOG")
	p.expect("a", 3, `recovery_window = "2h"`, "run")
	p.expect("b", 3, "segment-missing", "run")
	p.expect("b", 3, "each run on all hosts of QM1", "status")
	p.expect("a", 0, "", "hold", "QM1", "--reason", "lost-log")
	for _, window := range []string{`"2h"`, `"1d"`} {
		for _, host := range []string{"a", "b"} {
			p.configure(host, `"1d"`, window)
			p.expect(host, 0, "", "run")
		}
	}
	p.expect("a", 0, "", "run", "--apply")
	p.expect("b", 0, "", "status")
}

func testRemoved(p hostPair) {
	p.fillWindow()
	p.configure("a", `recovery_window = "1d"`, "")
	p.configure("b", `recovery_window = "1d"`, "")
	p.expect("b", 0, "deleted", "run", "--apply", "--fail-on", "warning")
	p.expect("a", 0, "", strictStatus...)
	p.withAgent("a", new(time.Now()), func(*daemon.Daemon) {})
	p.setBack()
}

func (p hostPair) setBack() {
	p.t.Helper()
	p.configure("a")
	p.configure("b")
	p.expect("a", 0, "", "status")
	p.expect("a", 0, "will be fully covered from", "run", "--fail-on", "warning")
}

// Each host has only the target of its own instance in its configuration. A failover still ends no alarm.
func testOwnInstance(p hostPair) {
	harness.WriteFile(p.t, filepath.Join(p.dir, "standby.mqt"), ">>> QMGR QM1 multiplatforms\n"+
		">>> ERROR MQSC QM1: DISPLAY QMSTATUS ALL\nAMQ8478E: Standby queue manager.\n"+
		">>> CTL QM1: dspmq -m QM1 -o status -x\nQMNAME(QM1) STATUS(Running as standby)\n")
	const active = `"sim" { estate = "../estate" }`
	const standby = `"transcript" { path = "../standby.mqt" }`
	connect := func(host, connection string) {
		p.configure(host, `"QM1" {`, `"QM1-`+host+"\" {\nname = \"QM1\"", active, connection)
	}
	connect("a", active)
	connect("b", standby)
	p.fillWindow()
	p.expect("b", 0, "", "run")
	p.sim("fault", "QM1", "lose-extent", "S0000001.LOG")
	p.expect("a", 3, "segment-missing", "run")

	p.sim("fault", "QM1", "crash")
	p.sim("advance", "1m")
	p.sim("control", "--", "strmqm", "QM1")
	connect("b", active)
	p.expect("b", 3, "segment-missing", "run")
	p.expect("b", 3, "segment-missing", "status")
	p.expect("a", 0, "", "status", "--target", "QM1-a") // its last watch still says that it is active
}
