package harness

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"database/sql"
	"fmt"
	"net/url"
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
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// SiteConfig has one policy for each way to delete an IBM i journal receiver:
//   - "images" records media images, so that older receivers are no longer needed, and
//     deletes them without a copy.
//   - "saves" also records images, but copies each receiver to a save file (IBM i's
//     archive format) before deleting it.
//   - "least" keeps the least on the system: it copies and deletes even the receivers
//     that a restart needs.
const SiteConfig = `queue_manager "ORDERS" {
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
  recovery_window = "0s"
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
  recovery_window = "0s"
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
  recovery_window = "0s"
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "aggressive"
    store    = "vault"
    unsaved  = "save"
  }
}
`

// InModeApply returns the configuration with one policy in mode apply. The others stay in
// mode plan, so that they keep nothing.
func InModeApply(config, policy string) string {
	header := "policy \"" + policy + "\" {"
	return strings.Replace(config, header, header+"\n  mode = \"apply\"", 1)
}

// Site is a complete mqhk installation in one temporary directory: an estate (the
// files of the simulated systems) with the IBM i queue manager ORDERS, a configuration, a
// ledger and stores.
type Site struct {
	T      *testing.T
	Home   string  // the temporary directory
	Policy string  // the policy of SiteConfig that ApplyArgs applies
	db     *sql.DB // direct connection to the ledger's database
}

// NewSite creates a site whose queue manager has run for the given number of hours
// with small receivers. The first run on the target, which is always a dry run, is
// already recorded, so the next apply can delete.
func NewSite(t *testing.T, policy string, hours int) *Site {
	t.Helper()
	s := &Site{T: t, Home: t.TempDir(), Policy: policy}
	s.Populate(hours)
	return s
}

// Populate creates the configuration and the estate in the site's directory; see
// NewSite.
func (s *Site) Populate(hours int) {
	s.T.Helper()
	t := s.T
	for _, dir := range []string{"mqhk.d", "tmp"} {
		s.Must(os.Mkdir(s.Path(dir), 0o700))
	}
	s.Must(os.WriteFile(s.Path("mqhk.d", "site.hcl"), []byte(InModeApply(SiteConfig, s.Policy)), 0o600))
	start := time.Date(2026, 6, 1, 6, 0, 0, 0, time.UTC)
	e, err := sim.Create(t.Context(), s.Path("estate"), sim.Settings{Zone: "Europe/Berlin", Start: start})
	s.Must(err)
	s.Must(e.Add(t.Context(), sim.IBMi{Name: "ORDERS", Threshold: 64}))
	profile, err := workload.BundledProfile("office")
	s.Must(err)
	profile.Messages.Persistent = 2000
	profile.Messages.NonPersistent = 100
	profile.Long.PerDay = 0 // long units of work would block deletion
	for i := range profile.Queues {
		profile.Queues[i].MinDepth = min(profile.Queues[i].MinDepth, 50)
	}
	s.Must(e.SetWorkload("ORDERS", profile, 7)) // 7 is the random seed
	_, err = e.CL(t.Context(), "ORDERS", e.NewJob(), "CRTLIB LIB(MQVAULT)")
	s.Must(err)
	_, err = e.Advance(t.Context(), time.Duration(hours)*time.Hour, nil)
	s.Must(err)
	s.Must(e.Close(t.Context()))
	s.Run("run", "--policy", s.Policy)
}

func (s *Site) Path(parts ...string) string {
	return filepath.Join(append([]string{s.Home}, parts...)...)
}

func (s *Site) Must(err error) {
	s.T.Helper()
	if err != nil {
		s.T.Fatal(err)
	}
}

// withDirs adds the flags for the site's directories to a command line.
func (s *Site) withDirs(args []string) []string {
	if args[0] == "sim" {
		return append(slices.Clone(args), "--estate", s.Path("estate"))
	}
	return append(slices.Clone(args), "--config", s.Path("mqhk.d"), "--state", s.Path("state"))
}

// Run runs a command line in this process and fails the test if it fails.
func (s *Site) Run(args ...string) string {
	s.T.Helper()
	return Run(s.T, s.withDirs(args)...)
}

// Try runs a command line in this process and returns its exit status and output,
// whether or not it fails.
func (s *Site) Try(args ...string) (status int, out string) {
	var both bytes.Buffer
	return Execute(s.withDirs(args), &both, &both), both.String()
}

// ApplyArgs returns the command line that applies the site's policy.
func (s *Site) ApplyArgs(extra ...string) []string {
	return append([]string{"run", "--policy", s.Policy, "--apply", "--log-level", "debug"}, extra...)
}

// WithEstate opens the estate, calls fn and closes it.
func (s *Site) WithEstate(fn func(*sim.Estate)) {
	s.T.Helper()
	e, err := sim.Open(s.T.Context(), s.Path("estate"))
	s.Must(err)
	fn(e)
	s.Must(e.Close(s.T.Context()))
}

// PersistentMessages returns the set of persistent messages on all queues.
func PersistentMessages(t *testing.T, e *sim.Estate) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	m := IBMiManager(e, "ORDERS")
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

// Receivers returns the names of the receivers on the system.
func (s *Site) Receivers() []string {
	s.T.Helper()
	return s.listObjects("QMORDERS", ".JRNRCV")
}

// SaveFiles returns the save files in the stores' libraries.
func (s *Site) SaveFiles() []string {
	s.T.Helper()
	return append(s.listObjects("QGPL", ".SAVF"), s.listObjects("MQVAULT", ".SAVF")...)
}

// listObjects returns the names of the objects in a simulated IBM i library whose files
// have the given suffix.
func (s *Site) listObjects(library, suffix string) []string {
	s.T.Helper()
	entries, err := os.ReadDir(s.Path("estate", "systems", "SYS1", "QSYS.LIB", library+".LIB"))
	s.Must(err)
	var names []string
	for _, e := range entries {
		if name, ok := strings.CutSuffix(e.Name(), suffix); ok {
			names = append(names, name)
		}
	}
	return names
}

// TakeoverRun is the run ID under which ExpireLeases takes over leases.
const TakeoverRun = "an hour later"

// ExpireLeases frees the leases (the ledger's locks on a target) of killed processes
// without waiting two minutes for them to expire. It acquires and releases them with a
// clock set one hour ahead.
func (s *Site) ExpireLeases() {
	s.T.Helper()
	s.ExpireLeasesOf("ORDERS", s.Policy+"/receivers")
}

// ExpireLeasesOf is like ExpireLeases for the given target and task.
func (s *Site) ExpireLeasesOf(target, task string) {
	s.T.Helper()
	clock := func() time.Time { return time.Now().Add(time.Hour) }
	l, err := ledger.Open(s.T.Context(), s.Path("state", service.LedgerDirName), ledger.Options{Clock: clock})
	s.Must(err)
	// An apply holds two leases: one for its task, and one for the whole target
	// (ApplyTask).
	for _, task := range []string{task, operation.ApplyTask} {
		lease, err := l.Claim(s.T.Context(), ledger.ScheduledRun{Target: target, Task: task, Run: TakeoverRun, Holder: "a test", TTL: time.Second})
		s.Must(err)
		s.Must(lease.Release(s.T.Context(), "nothing done"))
	}
	s.Must(l.Close())
}

// Process is mqhk running in a child process.
type Process struct {
	*exec.Cmd
	Out bytes.Buffer // standard output and standard error
}

// Command returns a process that has not been started.
func (s *Site) Command(args ...string) *Process {
	p := &Process{Cmd: exec.Command(os.Args[0], s.withDirs(args)...)}
	p.Dir = s.Home
	p.Env = append(os.Environ(), EnvRunAsMqhk+"=1", "TMPDIR="+s.Path("tmp"))
	p.Stdout = &p.Out
	p.Stderr = &p.Out
	p.WaitDelay = 10 * time.Second // an orphaned plugin may keep standard error open
	return p
}

// Start starts mqhk. After two minutes, SIGQUIT makes a hung process dump its goroutines
// and exit.
func (s *Site) Start(args ...string) *Process {
	s.T.Helper()
	p := s.Command(args...)
	s.Must(p.Start())
	watchdog := time.AfterFunc(2*time.Minute, func() { _ = p.Process.Signal(syscall.SIGQUIT) })
	s.T.Cleanup(func() {
		watchdog.Stop()
		_ = p.Process.Kill() // normally it has already exited
	})
	return p
}

// Wait waits for the process and returns its exit status, or -1 if a signal ended it.
func (p *Process) Wait() int {
	_ = p.Cmd.Wait() // the result is in p.ProcessState
	return p.ProcessState.ExitCode()
}

// orphans returns the IDs of the processes that were started for the site and are
// still running. It recognizes them by the site's directory in their environment; see
// proc_pid_environ(5).
func (s *Site) orphans() []string {
	s.T.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/environ")
	s.Must(err)
	var left []string
	for _, name := range all {
		environ, err := os.ReadFile(name) // fails for other users' processes and those that have exited
		if err == nil && bytes.Contains(environ, []byte(s.Home)) {
			// the PID in /proc/PID/environ
			left = append(left, strings.Split(name, "/")[2])
		}
	}
	return left
}

// CheckNoOrphans waits until all processes started for the site have exited.
func (s *Site) CheckNoOrphans() {
	s.T.Helper()
	testrun.Eventually(s.T, func() string {
		if left := s.orphans(); len(left) > 0 {
			return fmt.Sprintf("processes %v are still running", left)
		}
		return ""
	})
}

// StartAgent starts "mqhk agent" in a child process and captures its log.
func (s *Site) StartAgent(args ...string) *agentProcess {
	s.T.Helper()
	p := s.Command(append([]string{"agent", "--log-format", "json"}, args...)...)
	p.Stderr = nil
	stderr, err := p.StderrPipe()
	s.Must(err)
	testrun.Start(s.T, p.Cmd)
	return &agentProcess{p.Cmd, bufio.NewScanner(stderr)}
}

// Expect runs mqhk, checks its exit status and that its output contains wantText, and
// returns the output.
func (s *Site) Expect(wantStatus int, wantText string, args ...string) string {
	s.T.Helper()
	got, out := s.Try(args...)
	out = strings.Join(strings.Fields(out), " ") // reports wrap lines
	if got != wantStatus || !strings.Contains(out, wantText) {
		s.T.Fatalf("mqhk %v: exit status %d, want %d and %q in:\n%s", args, got, wantStatus, wantText, out)
	}
	return out
}

// IBMiManager returns an IBM i queue manager that is known to exist.
func IBMiManager(e *sim.Estate, name string) *ibmisim.Manager {
	m, _ := e.IBMiManager(name)
	return m
}

// Database opens the ledger's database read-only, bypassing package ledger, so that
// whatever a killed process left there stays unchanged.
func (s *Site) Database() *sql.DB {
	s.T.Helper()
	if s.db == nil {
		file := url.URL{Scheme: "file", Path: s.Path("state", service.LedgerDirName, ledger.FileName), RawQuery: "mode=ro"}
		db, err := sql.Open("sqlite", file.String())
		s.Must(err)
		db.SetMaxOpenConns(1)
		s.T.Cleanup(s.CloseDatabase)
		s.db = db
	}
	return s.db
}

// CloseDatabase closes the test's connection, so that it does not affect mqhk.
func (s *Site) CloseDatabase() {
	if s.db != nil {
		_ = s.db.Close() // read-only
		s.db = nil
	}
}

// IsRunning reports whether the process has neither stopped (state T in /proc) nor exited
// (state Z).
func (p *Process) IsRunning() bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid))
	return err == nil && !bytes.Contains(stat, []byte(") T ")) && !bytes.Contains(stat, []byte(") Z "))
}

const ScheduledPolicy = `policy "scheduled" {
  mode = "apply"

  recovery_window = "0s"
  schedule {
    cron     = "0 2 29 2 *"
    timezone = "UTC"
  }
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "aggressive"
    store    = "vault"
  }
}
`
