package cli

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// fixtureConfig has one policy for each way to delete an IBM i journal receiver:
//   - "images" records media images, so that older receivers are no longer needed, and
//     deletes them without a copy.
//   - "saves" also records images, but copies each receiver to a save file (IBM i's
//     archive format) before deleting it.
//   - "least" keeps the least on the system: it copies and deletes even the receivers
//     that a restart needs.
const fixtureConfig = `queue_manager "ORDERS" {
  platform = "ibmi"
  zone     = "Europe/Berlin"
  connection "sim" {
    estate = "../estate"
  }
}
store "vault" {
  kind            = "directory"
  path            = "../vault"
  library         = "QGPL"
  same_filesystem = true
}
store "files" {
  kind            = "directory"
  compress        = false
  path            = "../files"
  library         = "MQVAULT"
  same_filesystem = true
}
policy "images" {
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    unsaved  = "delete"
    config {
      record_images = true
    }
  }
}
policy "saves" {
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    store    = "files"
    unsaved  = "save"
    config {
      record_images = true
    }
  }
}
policy "least" {
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "aggressive"
    store    = "vault"
    unsaved  = "save"
  }
}
`

// inModeApply returns the configuration with one policy in mode apply. The others stay in
// mode plan, so that they keep nothing.
func inModeApply(config, policy string) string {
	header := "policy \"" + policy + "\" {"
	return strings.Replace(config, header, header+"\n  mode = \"apply\"", 1)
}

// fixture is a complete mqhk installation in one temporary directory: an estate (the
// files of the simulated systems) with the IBM i queue manager ORDERS, a configuration, a
// ledger and stores.
type fixture struct {
	t      *testing.T
	home   string  // the temporary directory
	policy string  // the policy of fixtureConfig that applyArgs applies
	db     *sql.DB // direct connection to the ledger's database
}

// newFixture creates a fixture whose queue manager has run for the given number of hours
// with small receivers. The first run on the target, which is always a dry run, is
// already recorded, so the next apply can delete.
func newFixture(t *testing.T, policy string, hours int) *fixture {
	t.Helper()
	f := &fixture{t: t, home: t.TempDir(), policy: policy}
	f.populate(hours)
	return f
}

// populate creates the configuration and the estate in the fixture's directory; see
// newFixture.
func (f *fixture) populate(hours int) {
	f.t.Helper()
	t := f.t
	for _, dir := range []string{"mqhk.d", "tmp"} {
		f.must(os.Mkdir(f.path(dir), 0o700))
	}
	f.must(os.WriteFile(f.path("mqhk.d", "site.hcl"), []byte(inModeApply(fixtureConfig, f.policy)), 0o600))
	start := time.Date(2026, 6, 1, 6, 0, 0, 0, time.UTC)
	e, err := sim.Create(t.Context(), f.path("estate"), sim.Settings{Zone: "Europe/Berlin", Start: start})
	f.must(err)
	f.must(e.Add(t.Context(), sim.IBMi{Spec: ibmi.Spec{Name: "ORDERS", Threshold: 64}}))
	profile, err := workload.BundledProfile("office")
	f.must(err)
	profile.Messages.Persistent, profile.Messages.NonPersistent = 2000, 100
	profile.Long.PerDay = 0 // long units of work would block deletion
	for i := range profile.Queues {
		profile.Queues[i].MinDepth = min(profile.Queues[i].MinDepth, 50)
	}
	f.must(e.SetWorkload("ORDERS", profile, 7)) // 7 is the random seed
	_, err = e.CL(t.Context(), "ORDERS", e.NewJob(), "CRTLIB LIB(MQVAULT)")
	f.must(err)
	_, err = e.Advance(t.Context(), time.Duration(hours)*time.Hour, nil)
	f.must(err)
	f.must(e.Close(t.Context()))
	f.mqhk("run", "--policy", f.policy)
}

func (f *fixture) path(parts ...string) string {
	return filepath.Join(append([]string{f.home}, parts...)...)
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// withDirs adds the flags for the fixture's directories to a command line.
func (f *fixture) withDirs(args []string) []string {
	if args[0] == "sim" {
		return append(slices.Clone(args), "--estate", f.path("estate"))
	}
	return append(slices.Clone(args), "--config", f.path("mqhk.d"), "--state", f.path("state"))
}

// mqhk runs a command line in this process and fails the test if it fails.
func (f *fixture) mqhk(args ...string) string {
	f.t.Helper()
	return mqhk(f.t, f.withDirs(args)...)
}

// tryMqhk runs a command line in this process and returns its exit status and output,
// whether or not it fails.
func (f *fixture) tryMqhk(args ...string) (status int, out string) {
	var both bytes.Buffer
	return execute(f.withDirs(args), &both, &both), both.String()
}

// applyArgs returns the command line that applies the fixture's policy.
func (f *fixture) applyArgs(extra ...string) []string {
	return append([]string{"run", "--policy", f.policy, "--apply", "--log-level", "debug"}, extra...)
}

// withEstate opens the estate, calls fn and closes it.
func (f *fixture) withEstate(fn func(*sim.Estate)) {
	f.t.Helper()
	e, err := sim.Open(f.t.Context(), f.path("estate"))
	f.must(err)
	fn(e)
	f.must(e.Close(f.t.Context()))
}

// persistentMessages returns the set of persistent messages on all queues.
func persistentMessages(t *testing.T, e *sim.Estate) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	m := ibmiManager(e, "ORDERS")
	for _, q := range m.Queues() {
		messages, err := m.Engine().Browse(q.Name)
		for _, msg := range messages {
			if msg.Persistent {
				all[fmt.Sprintf("%s/%d/%x", q.Name, msg.Sequence, sha256.Sum256(msg.Body))] = true
			}
		}
		if err != nil {
			t.Fatalf("browsing %s: %v", q.Name, err)
		}
	}
	return all
}

// receivers returns the names of the receivers on the system.
func (f *fixture) receivers() []string {
	f.t.Helper()
	return f.listObjects("QMORDERS", ".JRNRCV")
}

// saveFiles returns the save files in the stores' libraries.
func (f *fixture) saveFiles() []string {
	f.t.Helper()
	return append(f.listObjects("QGPL", ".SAVF"), f.listObjects("MQVAULT", ".SAVF")...)
}

// listObjects returns the names of the objects in a simulated IBM i library whose files
// have the given suffix.
func (f *fixture) listObjects(library, suffix string) []string {
	f.t.Helper()
	entries, err := os.ReadDir(f.path("estate", "systems", "SYS1", "QSYS.LIB", library+".LIB"))
	f.must(err)
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), suffix); ok {
			names = append(names, name)
		}
	}
	return names
}

// takeoverRun is the run ID under which expireLeases takes over leases.
const takeoverRun = "an hour later"

// expireLeases frees the leases (the ledger's locks on a target) of killed processes
// without waiting two minutes for them to expire. It acquires and releases them with a
// clock set one hour ahead.
func (f *fixture) expireLeases() {
	f.t.Helper()
	f.expireLeasesOf("ORDERS", f.policy+"/receivers")
}

// expireLeasesOf is like expireLeases for the given target and task.
func (f *fixture) expireLeasesOf(target, task string) {
	f.t.Helper()
	clock := func() time.Time { return time.Now().Add(time.Hour) }
	l, err := ledger.Open(f.t.Context(), f.path("state", service.LedgerDirName), ledger.Options{Clock: clock})
	f.must(err)
	// An apply holds two leases: one for its task, and one for the whole target
	// (ApplyTask).
	for _, task := range []string{task, operation.ApplyTask} {
		lease, err := l.Claim(f.t.Context(), ledger.ScheduledRun{Target: target, Task: task, Run: takeoverRun, Holder: "a test", TTL: time.Second})
		f.must(err)
		f.must(lease.Release(f.t.Context(), "nothing done"))
	}
	f.must(l.Close())
}

// process is mqhk running in a child process.
type process struct {
	*exec.Cmd
	out bytes.Buffer // standard output and standard error
}

// command returns a process that has not been started.
func (f *fixture) command(args ...string) *process {
	p := &process{Cmd: exec.Command(os.Args[0], f.withDirs(args)...)}
	p.Dir = f.home
	p.Env = append(os.Environ(), envRunAsMqhk+"=1", "TMPDIR="+f.path("tmp"))
	p.Stdout, p.Stderr = &p.out, &p.out
	p.WaitDelay = 10 * time.Second // an orphaned plugin may keep standard error open
	return p
}

// start starts mqhk. After two minutes, SIGQUIT makes a hung process dump its goroutines
// and exit.
func (f *fixture) start(args ...string) *process {
	f.t.Helper()
	p := f.command(args...)
	f.must(p.Start())
	watchdog := time.AfterFunc(2*time.Minute, func() { _ = p.Process.Signal(syscall.SIGQUIT) })
	f.t.Cleanup(func() {
		watchdog.Stop()
		_ = p.Process.Kill() // normally it has already exited
	})
	return p
}

// wait waits for the process and returns its exit status, or -1 if a signal ended it.
func (p *process) wait() int {
	_ = p.Wait() // the result is in p.ProcessState
	return p.ProcessState.ExitCode()
}

// orphans returns the IDs of the processes that were started for the fixture and are
// still running. It recognizes them by the fixture's directory in their environment; see
// proc_pid_environ(5).
func (f *fixture) orphans() []string {
	f.t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/environ")
	f.must(err)
	var left []string
	for _, name := range all {
		environ, err := os.ReadFile(name) // fails for other users' processes and those that have exited
		if err == nil && bytes.Contains(environ, []byte(f.home)) {
			// the PID in /proc/PID/environ
			left = append(left, strings.Split(name, "/")[2])
		}
	}
	return left
}

// checkNoOrphans waits until all processes started for the fixture have exited.
func (f *fixture) checkNoOrphans() {
	f.t.Helper()
	eventually(f.t, time.Minute, func() string {
		if left := f.orphans(); len(left) > 0 {
			return fmt.Sprintf("processes %v are still running", left)
		}
		return ""
	})
}

// eventually polls check, which describes what is still missing, until it returns "".
// After timeout it fails the test with the last description.
func eventually(t *testing.T, timeout time.Duration, check func() string) {
	t.Helper()
	for start := time.Now(); ; {
		problem := check()
		if problem == "" {
			return
		}
		if time.Since(start) > timeout {
			t.Fatalf("after %s: %s", timeout, problem)
		}
		time.Sleep(5*time.Millisecond + time.Since(start)/10)
	}
}

// startAgent starts "mqhk agent" in a child process and captures its log.
func (f *fixture) startAgent(args ...string) *agentProcess {
	f.t.Helper()
	p := f.command(append([]string{"agent", "--log-format", "json"}, args...)...)
	p.Stderr = nil
	stderr, err := p.StderrPipe()
	f.must(err)
	f.must(p.Start())
	watchdog := time.AfterFunc(2*time.Minute, func() { _ = p.Process.Kill() })
	f.t.Cleanup(func() {
		watchdog.Stop()
		_ = p.Process.Kill() // normally it has already exited
	})
	return &agentProcess{p.Cmd, bufio.NewScanner(stderr)}
}

// expect runs mqhk, checks its exit status and that its output contains wantText, and
// returns the output.
func (f *fixture) expect(wantStatus int, wantText string, args ...string) string {
	f.t.Helper()
	got, out := f.tryMqhk(args...)
	out = strings.Join(strings.Fields(out), " ") // reports wrap lines
	if got != wantStatus || !strings.Contains(out, wantText) {
		f.t.Fatalf("mqhk %v: exit status %d, want %d and %q in:\n%s", args, got, wantStatus, wantText, out)
	}
	return out
}

// ibmiManager returns an IBM i queue manager that is known to exist.
func ibmiManager(e *sim.Estate, name string) *ibmi.Manager {
	m, _ := e.IBMiManager(name)
	return m
}
