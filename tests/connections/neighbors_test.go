package connections

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

// prefixTarget returns a target on a simulated system. Each command through its connection adds a
// line to the file "calls". alias makes a second address for the same system.
func (s remoteSite) prefixTarget(estate, name, alias string) string {
	script := fmt.Sprintf(`echo >>'%s'; exec "$@"`, s.path("calls"))
	const block = "queue_manager %q {\nplatform = \"multiplatforms\"\nconnection \"local\" {\nprefix = [\"sh\", \"-c\", %q, %q]\nbin = %q\ndata = %q\n}\n}\n"
	return fmt.Sprintf(block, name, script, alias, s.path(estate+"-bin"), s.path(estate+"/systems/HOST/var/mqm"))
}

func (s remoteSite) addManagers(estate string, names ...string) {
	for _, name := range names {
		harness.Run(s.t, "sim", "--estate", s.path(estate), "init", name, "--platform", "multiplatforms", "--system", "HOST", "--pages", "64")
	}
	if _, err := os.Stat(s.path(estate + "-bin")); err != nil {
		harness.Run(s.t, "sim", "--estate", s.path(estate), "commands", s.path(estate+"-bin"), "--program", harness.Program(s.t))
	}
}

const onlyTheLog = "policy \"p\" {\ntask \"archive\" \"extents\" {\ntargets = [\"multiplatforms/*\"]\nstrategy = \"conservative\"\n}\n}\n"

// A target at another address may or may not be the queue manager that has its name.
func TestNeighborWithTheNameOfATarget(t *testing.T) {
	s := newRemoteSite(t)
	s.addManagers("a", "QM1", "QM2")
	s.addManagers("b", "QM3", "QM2")
	s.configure(onlyTheLog + s.prefixTarget("a", "QM1", "a") + s.prefixTarget("a", "QM2", "alias") + s.prefixTarget("b", "QM3", "b"))
	s.run(0, "run")
	status := s.run(3, "status")
	s.match(status, `(?m)^QM1 +ok`, `(?m)^QM2 +ok`, `not-configured QM3: .*QM2`, `Add a block for it, like that of QM3`, `needs a label`)
}

// Names alone do not make two hosts one, and an exclusion is about one target.
func TestHostsWithEachOthersNames(t *testing.T) {
	s := newRemoteSite(t)
	s.addManagers("a", "QM1", "QM2")
	s.addManagers("b", "QM2", "QM1")
	targets := s.prefixTarget("a", "QM1", "a") + s.prefixTarget("b", "QM2", "b")
	s.configure(strings.Replace(onlyTheLog, "{\n", "{\nexclude = [\"QM1\"]\n", 1) + targets)
	s.run(0, "run")
	s.match(s.run(3, "status"), `not-configured QM2: .*QM1`)

	s.configure(onlyTheLog + targets)
	s.run(0, "run")
	s.match(s.run(3, "status"), `not-configured QM1: .*QM2`, `not-configured QM2: .*QM1`)
}

// addSharedManager creates a queue manager whose data is outside MQ's directory, as that of a multi-instance one is.
func (s remoteSite) addSharedManager(estate, name string) {
	data := s.path(estate + "/systems/HOST/var/mqm/shared")
	if out, err := exec.CommandContext(s.t.Context(), s.path(estate+"-bin/crtmqm"), "-ll", "-lf", "64", "-md", data, name).CombinedOutput(); err != nil {
		s.t.Fatalf("%v: %s", err, out)
	}
}

// Only MQ's word makes a neighbor another instance of a target.
func TestNeighborWithADataPath(t *testing.T) {
	s := newRemoteSite(t)
	s.addManagers("a", "QM2")
	s.addManagers("b", "QM3")
	s.addSharedManager("b", "QM2")
	s.configure(onlyTheLog + s.prefixTarget("a", "QM2", "a") + s.prefixTarget("b", "QM3", "b"))
	s.run(0, "run")
	s.match(s.run(3, "status"), `not-configured QM3: .*QM2`)

	dspmq := s.path("b-bin/dspmq")
	original := s.path("real/dspmq")
	if err := errors.Join(os.Mkdir(s.path("real"), 0o700), os.Rename(dspmq, original)); err != nil {
		t.Fatal(err)
	}
	for _, state := range []string{"Running as standby", "Running", "Running elsewhere"} {
		script := fmt.Sprintf("#!/bin/sh\n'%s' \"$@\" | sed '/QMNAME(QM2)/s/STATUS([^)]*)/STATUS(%s)/'\n", original, state)
		if err := os.WriteFile(dspmq, []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
		s.run(0, "run")
		if status := s.run(0, "status", "--fail-on", "never"); strings.Contains(status, "not-configured") != (state == "Running") {
			t.Errorf("with a neighbor that is %q:\n%s", state, status)
		}
	}
}

// TestRequestsThroughPrefix counts the one command that lists the queue managers of a host.
func TestNeighborsNeedNoCommandsOfTheirOwn(t *testing.T) {
	s := newRemoteSite(t)
	s.addManagers("a", "QM1", "QM2")
	s.configure(onlyTheLog + s.prefixTarget("a", "QM1", "a") + s.prefixTarget("a", "QM2", "a"))
	countCalls := func() int {
		harness.WriteFile(t, s.path("calls"), "")
		s.run(0, "run")
		calls, err := os.ReadFile(s.path("calls"))
		if err != nil {
			t.Fatal(err)
		}
		return len(calls)
	}
	countCalls() // the first run has more to find out
	before := countCalls()
	s.addManagers("a", "NEW1", "NEW2")
	s.addSharedManager("a", "NEW3")
	if after := countCalls(); after != before {
		t.Errorf("a run sent %d commands, and %d before the host had other queue managers", after, before)
	}
	if status := s.run(3, "status", "--format", "json"); strings.Count(status, `"code": "not-configured"`) != 3 {
		t.Errorf("want one warning for each new queue manager")
	}
}
