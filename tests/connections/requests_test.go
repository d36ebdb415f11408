package connections

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// countedSite has the queue manager QM1, whose programs log their arguments and input.
type countedSite struct {
	t       *testing.T
	dir     string
	columns []string // what each column of the manual's table counts in the log
}

const queueListings = `(QLOCAL|QUEUE|QSTATUS)\(\*\)`

func (s countedSite) path(name string) string { return filepath.Join(s.dir, name) }

func (s countedSite) sim(args ...string) {
	harness.Run(s.t, append([]string{"sim", "--estate", s.path("estate")}, args...)...)
}

func (s countedSite) configure(policy, queueManager string) {
	store := ""
	if policy != "conservative" {
		store = "store \"vault\" {\nkind = \"directory\"\npath = \"vault\"\nsame_filesystem = true\n}\n"
	}
	const site = "%spolicy \"nightly\" {\nrecovery_window = \"0s\"\nextends = %q\nmode = \"apply\"\n}\nqueue_manager \"QM1\" {\n%s}\n"
	harness.WriteFile(s.t, s.path("site.hcl"), fmt.Sprintf(site, store, policy, queueManager))
}

// logCalls makes each program in bin write to the log.
func (s countedSite) logCalls(bin string, programs ...string) {
	for _, name := range programs {
		program := filepath.Join(bin, name)
		if err := os.Rename(program, program+".sim"); err != nil {
			s.t.Fatal(err)
		}
		script := fmt.Sprintf("#!/bin/sh\necho %s \"$*\" >>'%s'\ntee -a '%[2]s' | \"$0.sim\" \"$@\"\n", name, s.path("calls"))
		if err := os.WriteFile(program, []byte(script), 0o700); err != nil {
			s.t.Fatal(err)
		}
	}
}

// expectRow runs a command whose output must match work, and looks for its counts in the manual.
func (s countedSite) expectRow(label, command, work string) {
	s.t.Helper()
	harness.WriteFile(s.t, s.path("calls"), "")
	output := harness.Run(s.t, append(strings.Fields(command), "--fail-on", "never", "--config", s.path("site.hcl"), "--state", s.path("state"))...)
	if !regexp.MustCompile(work).MatchString(output) {
		s.t.Errorf("the output of %s does not match %q:\n%s", command, work, output)
	}
	calls, err := os.ReadFile(s.path("calls"))
	if err != nil {
		s.t.Fatal(err)
	}
	row := "| " + label + " |"
	for _, column := range s.columns {
		row += fmt.Sprintf(" %d |", len(regexp.MustCompile("(?m)"+column).FindAll(calls, -1)))
	}
	page, err := os.ReadFile("../../docs/guides/load.md")
	if err != nil {
		s.t.Fatal(err)
	}
	if !strings.Contains(string(page), row) {
		s.t.Errorf("docs/guides/load.md lacks the row %s\nThe calls were:\n%s", row, calls)
	}
}

func newCountedLinux(t *testing.T, policy string, initFlags ...string) countedSite {
	harness.RequireShell(t)
	s := countedSite{t, t.TempDir(), []string{`^(runmqsc|dspmq) `, queueListings, `^dmpmqcfg `, `^rcdmqimg `}}
	s.sim(append([]string{"init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--no-sync"}, initFlags...)...)
	s.sim("workload", "QM1", "office")
	s.sim("advance", "3h")
	s.sim("commands", s.path("bin"), "--program", harness.Program(t))
	s.logCalls(s.path("bin"), "runmqsc", "dspmq", "dmpmqcfg", "rcdmqimg")
	const local = "platform = \"multiplatforms\"\nconnection \"local\" {\nbin = %q\ndata = %q\n}\n"
	s.configure(policy, fmt.Sprintf(local, s.path("bin"), s.path("estate/systems/SYS1/var/mqm")))
	return s
}

func TestRequestsOnMultiplatforms(t *testing.T) {
	t.Run("conservative", func(t *testing.T) {
		s := newCountedLinux(t, "conservative")
		s.expectRow("Dry run", "run", "would record")
		s.expectRow("`conservative`: images and deletes", "run --apply", "recorded media images and deleted")
		s.expectRow("Apply with nothing to do", "run --apply", "nothing")
	})
	t.Run("fast-startup", func(t *testing.T) {
		testrun.Integration(t)
		s := newCountedLinux(t, "fast-startup")
		s.expectRow("Dry run", "run", "would")
		s.expectRow("`fast-startup`: images, copies, deletes and a prune", "run --apply", "images.*archived.*deleted")
	})
}

// The reads of mqhk.json are left out, because an apply repeats them for as long as it lasts.
func TestRequestsThroughPrefix(t *testing.T) {
	testrun.Integration(t)
	testrun.Linux(t)
	s := newCountedLinux(t, "conservative")
	s.columns = []string{`^prefix$`}
	script := fmt.Sprintf(`case "$*" in *mqhk.json) ;; *) echo prefix >>'%s';; esac; exec "$@"`, s.path("calls"))
	const local = "platform = \"multiplatforms\"\nconnection \"local\" {\nprefix = [\"sh\", \"-c\", %q, \"sh\"]\nbin = %q\ndata = %q\n}\n"
	s.configure("conservative", fmt.Sprintf(local, script, s.path("bin"), s.path("estate/systems/SYS1/var/mqm")))
	s.expectRow("Dry run, through a prefix", "run", "would record")
	s.expectRow("Images and deletes, through a prefix", "run --apply", "recorded media images and deleted")
	s.expectRow("Nothing to do, through a prefix", "run --apply", "nothing")
}

func TestRequestsOnIBMi(t *testing.T) {
	testrun.Integration(t)
	s := countedSite{t, t.TempDir(), []string{`^system .*QZDFMDB2`, `^system .*RUNMQSC`, queueListings, `^system (CHGJRN|RCDMQMIMG) `}}
	s.sim("init", "QM1", "--threshold", "512KiB", "--no-sync")
	s.sim("workload", "QM1", "office")
	s.sim("advance", "6h")
	server, bin := harness.ServeIBMi(t, s.path("estate"), "QMQM")
	s.logCalls(bin, "system")
	s.configure("conservative", "platform = \"ibmi\"\n"+sshtest.Block(server.Endpoint))
	s.expectRow("Dry run", "run", "would record")
	s.expectRow("`conservative`: images and deletes", "run --apply", "recorded media images and deleted")
	s.expectRow("Apply with nothing to do", "run --apply", "nothing")
}
