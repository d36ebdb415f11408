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
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/core/sim/workload"
)

// siteConfiguration has one policy for each way to delete a receiver:
//   - "images": after recording media images, without a copy
//   - "saves": with a copy in a save file
//   - "least": with a copy, even if a restart needs the receiver
const siteConfiguration = `queue_manager "ORDERS" {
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
  kind            = "savf"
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

// site is a complete mqhk installation in one directory: an estate with one queue
// manager, a configuration, a ledger and stores.
type site struct {
	t      *testing.T
	home   string
	policy string
	db     *sql.DB // direct connection to the ledger's database
}

// newSite creates a site whose queue manager has run for the given hours with small
// receivers. The first run on the target is already recorded.
func newSite(t *testing.T, policy string, hours int) *site {
	t.Helper()
	s := &site{t: t, home: t.TempDir(), policy: policy}
	s.populate(hours)
	return s
}

func (s *site) populate(hours int) {
	s.t.Helper()
	t := s.t
	for _, dir := range []string{"mqhk.d", "tmp"} {
		s.must(os.Mkdir(s.path(dir), 0o700))
	}
	s.must(os.WriteFile(s.path("mqhk.d", "site.hcl"), []byte(siteConfiguration), 0o600))
	start := time.Date(2026, 6, 1, 6, 0, 0, 0, time.UTC)
	e, err := sim.Create(t.Context(), s.path("estate"), sim.Settings{Zone: "Europe/Berlin", Start: start})
	s.must(err)
	s.must(e.Add(t.Context(), sim.IBMi{Spec: qmgr.Spec{Name: "ORDERS", Threshold: 64}}))
	profile, err := workload.BundledProfile("office")
	s.must(err)
	profile.Messages.Persistent, profile.Messages.NonPersistent = 2000, 100
	profile.Long.PerDay = 0 // long units of work would block deletion
	for i := range profile.Queues {
		profile.Queues[i].MinDepth = min(profile.Queues[i].MinDepth, 50)
	}
	s.must(e.SetWorkload("ORDERS", profile, 7))
	_, err = e.CL(t.Context(), "ORDERS", e.NewJob(), "CRTLIB LIB(MQVAULT)")
	s.must(err)
	_, err = e.Advance(t.Context(), time.Duration(hours)*time.Hour, nil)
	s.must(err)
	s.must(e.Close(t.Context()))
	s.mqhk("run", "--policy", s.policy)
}

func (s *site) path(parts ...string) string {
	return filepath.Join(append([]string{s.home}, parts...)...)
}

func (s *site) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// args adds the site's directories to a command line.
func (s *site) args(args []string) []string {
	if args[0] == "sim" {
		return append(slices.Clone(args), "--estate", s.path("estate"))
	}
	return append(slices.Clone(args), "--config", s.path("mqhk.d"), "--state", s.path("state"))
}

// mqhk runs a command line in this process and fails the test if it fails.
func (s *site) mqhk(args ...string) string {
	s.t.Helper()
	return mqhk(s.t, s.args(args)...)
}

// try runs a command line in this process and returns its exit status and output.
func (s *site) try(args ...string) (status int, out string) {
	var both bytes.Buffer
	return execute(s.args(args), &both, &both), both.String()
}

// applyArgs returns the command line that applies the site's policy.
func (s *site) applyArgs(extra ...string) []string {
	return append([]string{"run", "--policy", s.policy, "--apply", "--log-level", "debug"}, extra...)
}

// withEstate opens the estate, calls fn and closes it.
func (s *site) withEstate(fn func(*sim.Estate)) {
	s.t.Helper()
	e, err := sim.Open(s.t.Context(), s.path("estate"))
	s.must(err)
	fn(e)
	s.must(e.Close(s.t.Context()))
}

// persistentMessages returns the set of persistent messages on all queues.
func persistentMessages(t *testing.T, e *sim.Estate) map[string]bool {
	t.Helper()
	all := map[string]bool{}
	m := e.IBMiManager("ORDERS")
	for _, q := range m.Queues() {
		err := m.Browse(q.Name, func(msg engine.Message) bool {
			if msg.Persistent {
				all[fmt.Sprintf("%s/%d/%x", q.Name, msg.Sequence, sha256.Sum256(msg.Body))] = true
			}
			return true
		})
		if err != nil {
			t.Fatalf("browsing %s: %v", q.Name, err)
		}
	}
	return all
}

// receivers returns the names of the receivers on the system.
func (s *site) receivers() []string {
	s.t.Helper()
	return s.objects("QMORDERS", ".JRNRCV")
}

// saveFiles returns the save files in the stores' libraries.
func (s *site) saveFiles() []string {
	s.t.Helper()
	return append(s.objects("QGPL", ".SAVF"), s.objects("MQVAULT", ".SAVF")...)
}

func (s *site) objects(library, suffix string) []string {
	s.t.Helper()
	entries, err := os.ReadDir(s.path("estate", "systems", "SYS1", "QSYS.LIB", library+".LIB"))
	s.must(err)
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

// expireLeases frees the leases of killed processes without waiting two minutes for them
// to expire: it acquires and releases them with a clock set one hour ahead.
func (s *site) expireLeases() {
	s.t.Helper()
	s.expireLeasesOf("ORDERS", s.policy+"/receivers")
}

// expireLeasesOf is like expireLeases for the given target and task.
func (s *site) expireLeasesOf(target, task string) {
	s.t.Helper()
	clock := func() time.Time { return time.Now().Add(time.Hour) }
	l, err := ledger.Open(s.t.Context(), s.path("state", service.LedgerDirName), ledger.Options{Clock: clock})
	s.must(err)
	for _, task := range []string{task, operation.ApplyTask} {
		lease, err := l.Claim(s.t.Context(), ledger.ScheduledRun{Target: target, Task: task, Run: takeoverRun, Holder: "a test", TTL: time.Second})
		s.must(err)
		s.must(lease.Release(s.t.Context(), "nothing done"))
	}
	s.must(l.Close())
}

// process is mqhk running in a child process.
type process struct {
	*exec.Cmd
	out bytes.Buffer // standard output and standard error
}

// command returns a process that has not been started.
func (s *site) command(args ...string) *process {
	p := &process{Cmd: exec.Command(os.Args[0], s.args(args)...)}
	p.Dir = s.home
	p.Env = append(os.Environ(), envRunAsMqhk+"=1", "TMPDIR="+s.path("tmp"))
	p.Stdout, p.Stderr = &p.out, &p.out
	p.WaitDelay = 10 * time.Second // an orphaned plugin may keep standard error open
	return p
}

// start starts mqhk. After two minutes, SIGQUIT makes a hung process dump its goroutines
// and exit.
func (s *site) start(args ...string) *process {
	s.t.Helper()
	p := s.command(args...)
	s.must(p.Start())
	watchdog := time.AfterFunc(2*time.Minute, func() { _ = p.Process.Signal(syscall.SIGQUIT) })
	s.t.Cleanup(func() {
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

// orphans returns the IDs of the processes that have the site's directory in their
// environment. See proc_pid_environ(5).
func (s *site) orphans() []string {
	s.t.Helper()
	all, err := filepath.Glob("/proc/[0-9]*/environ")
	s.must(err)
	var left []string
	for _, name := range all {
		environ, err := os.ReadFile(name) // fails for other users' processes and those that have exited
		if err == nil && bytes.Contains(environ, []byte(s.home)) {
			left = append(left, strings.Split(name, "/")[2])
		}
	}
	return left
}

// checkNoOrphans waits until all processes of the site have exited.
func (s *site) checkNoOrphans() {
	s.t.Helper()
	eventually(s.t, time.Minute, func() string {
		if left := s.orphans(); len(left) > 0 {
			return fmt.Sprintf("processes %v are still running", left)
		}
		return ""
	})
}

// eventually polls check until it returns "", and fails the test with its last result
// after timeout.
func eventually(t *testing.T, timeout time.Duration, check func() string) {
	t.Helper()
	ticker := time.NewTicker(5 * time.Millisecond)
	defer ticker.Stop()
	for end := time.Now().Add(timeout); ; {
		problem := check()
		if problem == "" {
			return
		}
		if time.Now().After(end) {
			t.Fatalf("after %s: %s", timeout, problem)
		}
		<-ticker.C
	}
}

func (s *site) startAgent(args ...string) *agentProcess {
	s.t.Helper()
	p := s.command(append([]string{"agent", "--log-format", "json"}, args...)...)
	p.Stderr = nil
	stderr, err := p.StderrPipe()
	s.must(err)
	s.must(p.Start())
	watchdog := time.AfterFunc(2*time.Minute, func() { _ = p.Process.Kill() })
	s.t.Cleanup(func() {
		watchdog.Stop()
		_ = p.Process.Kill() // normally it has already exited
	})
	return &agentProcess{p.Cmd, bufio.NewScanner(stderr)}
}
