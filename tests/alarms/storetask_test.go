package alarms

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const storeTaskPolicy = `policy "nightly" {
  extends = "fast-startup"
  mode    = "apply"

  recovery_window = "0s"
` + harness.NoImages + `
  store_task "verify" {
    schedule {
      cron     = "@weekly"
      timezone = "UTC"
    }
  }
}
policy "preview" {
  extends = "conservative"

  recovery_window = "0s"
  store_task "prune" {}
}
store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
  grace_period    = "0s"
}
`

// storeTaskSite is a simulated queue manager whose store has copies that no recovery needs.
type storeTaskSite struct {
	*testing.T
	dir    string
	daemon *daemon.Daemon
}

func (s *storeTaskSite) mqhk(command string) string {
	s.Helper()
	args := []string{"--config", filepath.Join(s.dir, "config"), "--state", filepath.Join(s.dir, "state")}
	words := strings.Fields(command)
	if args = append(args, words[0]); words[0] == "sim" {
		args = append(args, "--estate", filepath.Join(s.dir, "estate"))
	}
	return harness.Run(s.T, append(args, words[1:]...)...)
}

func (s *storeTaskSite) copies() []string {
	files, _ := filepath.Glob(filepath.Join(s.dir, "vault", "*", "*.zst")) // the pattern is valid
	return files
}

// run performs a scheduled run and checks its outcome.
func (s *storeTaskSite) run(name, key string, wantOutcome record.Outcome) record.Record {
	s.Helper()
	tasks := s.daemon.Tasks()
	task := tasks[slices.IndexFunc(tasks, func(task daemon.Task) bool { return strings.HasSuffix(task.Name, "/"+name) })]
	rec, err := s.daemon.Run(s.Context(), daemon.ScheduledRun{Task: &task, Target: task.Targets[0], Key: key})
	if err != nil || rec.Run.Outcome != wantOutcome {
		s.Fatalf("%s, run %s: outcome %s, want %s; error %v; %+v", name, key, rec.Run.Outcome, wantOutcome, err, rec.Targets)
	}
	return rec
}

// checkFailure checks that mqhk status shows a failure of the task, or that it does not.
func (s *storeTaskSite) checkFailure(command, task string, want bool) {
	s.Helper()
	status := s.mqhk("status --fail-on never")
	if strings.Contains(status, "task-failed QM1 nightly/"+task) != want || !want && strings.Contains(status, command+" failed") {
		s.Errorf("want a failure of %s: %v; the status is:\n%s", task, want, status)
	}
}

func (s *storeTaskSite) testVerify() {
	rec := s.run("store-verify", "1", record.Done)
	if report, want := s.mqhk("history "+rec.Run.ID), fmt.Sprintf("has %d intact copies", len(s.copies())); !strings.Contains(report, want) {
		s.Errorf("the report lacks %q:\n%s", want, report)
	}
	s.run("store-verify", "1", record.NotRun)

	file := s.copies()[0]
	intact, err := os.ReadFile(file)
	if err != nil {
		s.Fatal(err)
	}
	harness.WriteFile(s.T, file, string(intact[:len(intact)/2]))
	s.run("store-verify", "2", record.Failed)
	s.checkFailure("archive verify", "store-verify", true)
	harness.WriteFile(s.T, file, string(intact))
	s.run("store-verify", "3", record.Done)
	s.checkFailure("archive verify", "store-verify", false)
}

func (s *storeTaskSite) testPrune() {
	before := len(s.copies())
	eligible := len(s.run("store-prune", "1", record.Planned).Targets[0].Actions)
	if eligible == 0 || len(s.copies()) != before {
		s.Fatalf("the dry run found %d eligible copies and left %d of %d", eligible, len(s.copies()), before)
	}

	invalid := filepath.Join(s.dir, "config", "invalid.hcl")
	harness.WriteFile(s.T, invalid, "policy {")
	s.daemon.Reload(s.Context())
	rec := s.run("store-prune-vault", "1", record.Failed)
	if len(s.copies()) != before || !strings.Contains(rec.Targets[0].Error, "deletions are suspended") {
		s.Fatalf("with an invalid configuration, %d of %d copies are left; error %q", len(s.copies()), before, rec.Targets[0].Error)
	}
	s.run("store-verify", "4", record.Done)
	if err := os.Remove(invalid); err != nil {
		s.Fatal(err)
	}
	s.daemon.Reload(s.Context())
	s.run("store-prune", "2", record.Planned) // does not clear the failure of the other task
	s.checkFailure("archive prune", "store-prune-vault", true)

	s.run("store-prune-vault", "2", record.Done)
	if got := len(s.copies()); got != before-eligible {
		s.Errorf("%d copies are left, want %d", got, before-eligible)
	}
	s.checkFailure("archive prune", "store-prune-vault", false)
	s.mqhk("history verify")
}

func TestStoreTasks(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	s := &storeTaskSite{T: t, dir: t.TempDir()}
	s.mqhk("sim init QM1 --platform multiplatforms --pages 64 --start 2026-01-05T09:00:00 --no-sync --configure")
	harness.WriteFile(t, filepath.Join(s.dir, "config", "policy.hcl"), storeTaskPolicy)
	for _, command := range []string{
		"sim workload QM1 office", "sim advance 30m", "run", "run --policy nightly --apply", "sim control -- rcdmqimg -m QM1 -t all *",
	} {
		s.mqhk(command)
	}
	a := mqhktest.NewApp()
	a.ConfigPath, a.StateDir = filepath.Join(s.dir, "config"), filepath.Join(s.dir, "state")
	if err := daemon.With(t.Context(), a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		s.daemon = d
		s.testVerify()
		s.testPrune()
		// The agent would repeat a run that returns an error of the ledger.
		harness.WriteFile(t, filepath.Join(d.Ledger().Location(), "ledger.head"), "damaged")
		s.run("store-verify", "5", record.Done)
		s.run("store-prune-vault", "3", record.Failed)
		return nil
	}); err != nil {
		t.Fatal(err)
	}
}

// The agent's tasks and its disk check succeed on a passive node, which has no log.
func TestAgentOnPassiveNode(t *testing.T) {
	testrun.Unix(t)
	t.Parallel()
	s := &storeTaskSite{T: t, dir: t.TempDir()}
	host, err := fakemq.New(filepath.Join(s.dir, "machine"))
	if err != nil {
		t.Fatal(err)
	}
	a := mqhktest.NewApp()
	a.ConfigPath, a.StateDir = filepath.Join(s.dir, "config"), filepath.Join(s.dir, "state")
	m, err := host.Create(fakemq.Manager{Name: "QM1", Ended: true, Status: "Status not available"})
	if err := errors.Join(err, os.RemoveAll(m.Data), os.RemoveAll(filepath.Join(host.Root, "log")), os.Mkdir(a.ConfigPath, 0o700)); err != nil {
		t.Fatal(err)
	}
	block := strings.Replace(harness.LocalConnectionHCL(host, "QM1"), "{", "{\n  ha_cluster = true", 1)
	harness.WriteFile(t, filepath.Join(a.ConfigPath, "site.hcl"), storeTaskPolicy+block)
	harness.WriteFile(t, filepath.Join(host.Root, "mqs.ini"), "QueueManager:\n Name=QM1\n DataPath="+m.Data+"\n")
	s.mqhk("run")
	if err := daemon.With(t.Context(), a.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		s.daemon = d
		for _, task := range []string{"extents", "store-verify", "store-prune-vault"} {
			s.run(task, "1", record.Done)
		}
		watch, err := d.Watch(t.Context(), mq.Target{Name: "QM1", Platform: mq.Multiplatforms, HACluster: true}, time.Minute)
		if err != nil || !watch.Standby || watch.Disks.Of(disk.Log).Name != "" {
			t.Errorf("the watch is %+v (error %v), want a standby without a disk", watch, err)
		}
		return nil
	}); err != nil {
		t.Fatal(err)
	}
	s.mqhk("status --fail-on warning")
}
