package safety

import (
	"context"
	"encoding/csv"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const powerFailureConfig = `queue_manager "QM1" {
  platform = "multiplatforms"
  connection "local" {
    bin  = %q
    data = %q
    %s
  }
}
store "vault" {
  kind            = "directory"
  path            = "../vault"
  same_filesystem = true
  grace_period    = "0s"
}
policy "all" {
  mode = "apply"

  recovery_window = "0s"
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "fast-startup"
    store    = "vault"
    config { record_images = false }
  }
  task "diagnostics" "files" {
    targets = ["multiplatforms/*"]
    store   = "vault"
  }
}
`

// A killed process keeps the page cache, so only the order of the system calls shows whether
// a power failure could lose data. [diskModel] has the rules.
func TestPowerFailure(t *testing.T) {
	testrun.Integration(t)
	// With a prefix, files are changed by the same shell scripts as over SSH.
	for name, setting := range map[string]string{"direct": "", "shell": `prefix = ["/usr/bin/env"]`} {
		t.Run(name, func(t *testing.T) {
			s := newTracedSite(t, setting)
			s.trace("run")
			s.wantInOrder("create ledger.db", "create ledger.head")

			s.trace("run", "--apply")
			for _, name := range []string{"S0000001", "S0000002", "S0000003"} {
				stem := "*" + name + "*"
				s.wantInOrder("sync "+stem, "read "+stem, "create "+stem+".zst", "create "+stem+".json", "delete "+name+".LOG")
			}
			s.wantInOrder("create *DIAGNOSTICS*.zst", "create *DIAGNOSTICS*.json", "delete AMQ1.0.TRC")

			s.trace("archive", "restore", "QM1", "S0000003.LOG")
			s.wantInOrder("create mqhk.json", "create S0000003.LOG")

			s.trace("archive", "restore", "QM1", "--document", "diagnostics", "--to", "support")
			s.wantInOrder("create support", "create AMQ1.0.TRC")

			s.must(s.host.Change("QM1", func(m *fakemq.Manager) { m.Media = m.Restart }))
			s.interruptReplacement("S0000002")
			s.trace("archive", "prune", "QM1", "--apply")
			s.wantInOrder("delete *S0000002*"+staleSuffix, "delete *S0000001*.json", "delete *S0000001*.zst")

			s.trace("hold", "QM1", "--reason", "audit")
			s.wantInOrder("sync ledger.db-wal", "create mqhk.json")

			s.trace("note", "data-backup", "QM1", "weekly")
			s.wantInOrder("sync ledger.db-wal", "create mqhk.json")
		})
	}
}

// tracedSite has a queue manager with three extents and one trace file to archive.
type tracedSite struct {
	t    *testing.T
	home string
	host *fakemq.Host
	disk *diskModel
}

func newTracedSite(t *testing.T, connectionSetting string) *tracedSite {
	s := &tracedSite{t: t}
	home, err := filepath.EvalSymlinks(t.TempDir())
	s.must(err)
	s.home = home
	s.host, err = fakemq.New(home)
	s.must(err)
	s.disk = newDiskModel(t, home, s.host.Bin)
	_, err = s.host.Create(fakemq.Manager{Name: "QM1", First: 1, Media: 1, Restart: 4, Current: 5})
	s.must(err)

	traceFile := filepath.Join(s.host.Root, "trace", "AMQ1.0.TRC")
	harness.WriteFile(t, traceFile, "an old trace")
	s.must(os.Chtimes(traceFile, time.Time{}, time.Now().AddDate(0, -2, 0)))
	config := fmt.Sprintf(powerFailureConfig, s.host.Bin, s.host.Root, connectionSetting)
	harness.WriteFile(t, filepath.Join(home, "mqhk.d", "site.hcl"), config)
	return s
}

func (s *tracedSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// trace runs mqhk under strace, and checks its system calls and those of its children.
func (s *tracedSite) trace(args ...string) {
	s.t.Helper()
	s.t.Log("mqhk", args)
	self, err := os.Executable()
	s.must(err)
	report, err := os.Create(filepath.Join(s.home, reportFile))
	s.must(err)
	defer report.Close()
	traceFile := filepath.Join(s.t.TempDir(), "trace")

	ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Minute)
	defer cancel()
	argv := slices.Concat(straceFlags, []string{"-o", traceFile, self, "--config", "mqhk.d", "--state", "state"}, args)
	cmd := exec.CommandContext(ctx, program.Require(s.t, "strace"), argv...)
	cmd.Dir = s.home
	cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
	cmd.Stdout = report
	var stderr strings.Builder
	cmd.Stderr = &stderr
	cmd.WaitDelay = time.Minute
	if err := cmd.Run(); err != nil {
		stdout, _ := os.ReadFile(report.Name())
		s.t.Fatalf("%v\n%s%s", err, stdout, &stderr)
	}

	calls, err := os.ReadFile(traceFile)
	s.must(err)
	s.disk.replay(string(calls))
}

// wantInOrder checks that the last command did these things before its report. Without it,
// an empty trace would pass.
func (s *tracedSite) wantInOrder(patterns ...string) {
	s.t.Helper()
	end := slices.Index(s.disk.events, "report")
	if end < 0 {
		s.t.Fatal("the trace has no report")
	}
	rest := s.disk.events[:end]
	for _, pattern := range patterns {
		i := slices.IndexFunc(rest, func(event string) bool {
			matches, _ := filepath.Match(pattern, event)
			return matches
		})
		if i < 0 {
			s.t.Fatalf("%q is missing or out of order in:\n%s", pattern, strings.Join(s.disk.events, "\n"))
		}
		rest = rest[i+1:]
	}
}

// staleSuffix ends the name of content that no manifest describes.
const staleSuffix = ".STALE.zst"

// interruptReplacement leaves the store as if mqhk had replaced the copy of an extent, and had
// been killed just after it renamed the manifest.
func (s *tracedSite) interruptReplacement(extent string) {
	s.t.Helper()
	dir := filepath.Join(s.home, "vault", "QM1.qm")
	manifests, _ := filepath.Glob(filepath.Join(dir, "*"+extent+"*.json"))
	if len(manifests) != 1 {
		s.t.Fatalf("%s has the manifests %q", extent, manifests)
	}
	stem := strings.TrimSuffix(filepath.Base(manifests[0]), ".json")
	harness.WriteFile(s.t, filepath.Join(dir, stem+staleSuffix), "the replaced copy")
	harness.WriteFile(s.t, filepath.Join(dir, "pending", stem), "")
	s.disk.unsyncedNames[manifests[0]] = true
}

// recordedOutcome returns what a ledger with the given files says about the deletion of an
// object, or "" if it has no such deletion.
func recordedOutcome(t *testing.T, ledgerFiles map[string][]byte, kind, object string) string {
	t.Helper()
	state := t.TempDir()
	for path, content := range ledgerFiles {
		harness.WriteFile(t, filepath.Join(state, "ledger", filepath.Base(path)), string(content))
	}
	out := harness.Run(t, "history", "deletions", "--state", state, "--format", "csv")
	rows, err := csv.NewReader(strings.NewReader(out)).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	for _, row := range rows {
		field := func(name string) string { return row[slices.Index(rows[0], name)] }
		if field("kind") == kind && strings.Contains(field("object"), object) {
			return field("outcome")
		}
	}
	return ""
}
