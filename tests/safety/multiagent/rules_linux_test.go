package multiagent

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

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

func TestDifferentRules(t *testing.T) {
	testrun.Integration(t)
	server := pgtest.Start(t)
	t.Run("warning", func(t *testing.T) { testWarning(newHostPair(t, server)) })
	t.Run("shorter", func(t *testing.T) { testShorter(newHostPair(t, server)) })
	t.Run("other store", func(t *testing.T) { testOtherStore(newHostPair(t, server)) })
	t.Run("given up", func(t *testing.T) { testGivenUp(newHostPair(t, server)) })
	t.Run("invalid at the start", func(t *testing.T) { testInvalidAtStart(newHostPair(t, server)) })
	t.Run("unknown store", func(t *testing.T) { testUnknownStore(newHostPair(t, server)) })
	t.Run("own instance", func(t *testing.T) { testOwnInstance(newHostPair(t, server)) })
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
			p.expect("a", 0, "WARNING config-differs", "status", "--fail-on", "critical")

			p.configure("b", "../vault", "../mounted")
			pass(11 * time.Minute)
			p.expect("a", 3, "has store = vault ("+filepath.Join(p.dir, "mounted"), strictStatus...)

			p.configure("b")
			pass(0)
			p.expect("a", 0, "", strictStatus...)
		})
	})
}

// A host with a shorter window keeps the log that the other has promised, until an operator gives it up.
func testShorter(p hostPair) {
	p.fillWindow()
	p.configure("b", `"1d"`, `"0s"`)
	p.expect("b", 0, "now state 0s", "run", "--apply", "--fail-on", "warning")
	p.expect("a", 0, "", "archive", "restore", "QM1", "--needed", "--dry-run")
	p.expect("b", 1, "last 1d", "eligible", "QM1", "S0000000.LOG")

	p.expect("a", 0, "stay usable", "note", "give-up", "QM1", "--before", "now")
	p.expect("b", 0, "deleted", "run", "--apply", "--fail-on", "warning")
	p.expect("a", 0, "", strictStatus...)
	p.expect("a", 0, "will be fully covered from", "run", "--fail-on", "warning")
}

// A host notices that the other has moved log to a store that it does not have, even before it makes a run.
func testOtherStore(p hostPair) {
	p.fillWindow()
	must(p.t, os.Mkdir(filepath.Join(p.dir, "other"), 0o700))
	p.configure("b", `"delete"`, `"save"`, "vault", "other")
	p.expect("b", 0, "deleted", "run", "--apply")
	p.expect("a", 3, filepath.Join(p.dir, "other"), strictStatus...)
	p.expect("a", 3, "CRITICAL segment-missing", "run")
	p.expect("b", 0, "", "run", "--apply")
	p.expect("a", 3, filepath.Join(p.dir, "other"), strictStatus...)
}

// An agent that cannot read its policy tells the other hosts. One that cannot read its ledger block
// creates no other ledger, and opens the shared one after the correction.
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
			if l := d.Ledger(); l == nil || !l.IsShared() {
				p.t.Errorf("%s: the ledger is %v after the correction", mistake[1], l)
			}
		})
	}
	if _, err := os.Stat(filepath.Join(p.dir, "a", service.LedgerDirName, ledger.FileName)); err == nil {
		p.t.Error("the agent has created an SQLite ledger")
	}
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

// One give-up ends the alarm of a loss on both hosts.
func testGivenUp(p hostPair) {
	p.fillWindow()
	p.sim("fault", "QM1", "lose-extent", "S0000001.LOG")
	p.expect("a", 3, "mqhk note give-up", "run")
	p.expect("b", 3, "segment-missing", "run")
	p.expect("a", 0, "", "note", "give-up", "QM1", "--before", "now")
	p.expect("b", 0, "", "run")
	p.expect("a", 0, "WARNING log-gap", "status", "--fail-on", "critical")
	p.expect("a", 0, "", "run", "--apply")
	p.expect("b", 0, "", "status", "--fail-on", "critical")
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
	p.expect("a", 0, "", "status", "--fail-on", "critical", "--target", "QM1-a") // its last watch still says that it is active
}
