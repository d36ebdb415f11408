package sim_test

import (
	"errors"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
)

// multiFaultCase holds a fault's arguments and a check of its effect.
type multiFaultCase struct {
	args  []string
	check func(multiFixture)
}

// Every Multiplatforms fault has an externally visible effect. The cases are keyed by
// fault name. Each holds the fault's arguments and a check that runs after the fault was
// injected. Before the fault, queue manager QM1 has one persistent message on queue A.
// See multi_test.go for multiFixture.
func TestMultiFaults(t *testing.T) {
	// recoverQueue is the command for media recovery of queue A.
	recoverQueue := []string{"rcrmqobj", "-m", "QM1", "-t", "qlocal", "A"}
	cases := map[string][]multiFaultCase{
		"crash": {{nil, func(m multiFixture) {
			if got := m.estate.Status().QueueManagers[0]; got.State != "Ended unexpectedly" || got.Work != nil {
				m.Errorf("status after the crash: %+v", got)
			}
			m.mustRun("strmqm", "QM1")
			if m.depth() != 1 {
				m.Errorf("%d messages after the restart, want 1", m.depth())
			}
		}}},
		"fdc-burst":       {{[]string{"3"}, func(m multiFixture) { wantFiles(m.T, m.estate, "errors", 3, 0) }}},
		"trace":           {{[]string{"on"}, func(m multiFixture) { wantRunningTrace(m.T, m.estate) }}},
		"old-diagnostics": {{nil, func(m multiFixture) { wantFiles(m.T, m.estate, "trace", 3, 30) }}},
		"damage": {
			{[]string{"A"}, func(m multiFixture) {
				if got := m.estate.Status().QueueManagers[0].Work.Damaged; got != 1 {
					m.Errorf("%d damaged queues, want 1", got)
				}
				if err := m.put(1); !errors.Is(err, engine.ErrDamaged) {
					m.Errorf("put to the damaged queue: %v, want ErrDamaged", err)
				}
				m.mustRun(recoverQueue...)
				if m.depth() != 1 {
					m.Errorf("%d messages after media recovery, want 1", m.depth())
				}
			}},
			// If the queue manager object is damaged, the queue manager ends
			// pre-emptively and recovers the object at restart.
			{[]string{"*qmgr"}, func(m multiFixture) {
				if got := m.estate.Status().QueueManagers[0].State; got != "Ended preemptively" {
					m.Errorf("state = %s, want Ended preemptively", got)
				}
				m.mustRun("strmqm", "QM1")
			}},
		},
		// A deleted object file is detected on first use after a restart.
		"lose-file": {{[]string{"var/mqm/qmgrs/QM1/queues/A/q"}, func(m multiFixture) {
			m.mustRun("endmqm", "-i", "QM1")
			m.mustRun("strmqm", "QM1")
			m.run(recoverQueue...)
			if m.depth() != 1 {
				m.Errorf("%d messages after media recovery, want 1", m.depth())
			}
		}}},
		// Without a required extent, media recovery and restart both fail.
		"lose-extent": {{[]string{"S0000000.LOG"}, func(m multiFixture) {
			m.injectFault("damage", "A")
			m.expectFailure("AMQ6767", recoverQueue...)
			m.injectFault("crash")
			m.expectFailure("AMQ7017", "strmqm", "QM1")
		}}},
		// The arguments are the file and the offset of the byte to corrupt.
		"flip-byte": {{[]string{"S0000000.LOG", "9000"}, func(m multiFixture) {
			for offset := 120_000; offset < 260_000; offset += 1000 { // some of these bytes are read by media recovery
				m.injectFault("flip-byte", "S0000000.LOG", strconv.Itoa(offset))
			}
			m.injectFault("damage", "A")
			if out := m.run(recoverQueue...); !strings.Contains(out, "exit code") {
				m.Errorf("media recovery from a corrupted extent succeeded: %s", out)
			}
		}}},
		// The argument is the free space in KiB. Puts fail once it is used up.
		"file-system": {{[]string{"64"}, func(m multiFixture) {
			var putErr error
			for n := 0; n < 40 && putErr == nil; n++ {
				putErr = m.put(100 << 10)
			}
			if putErr == nil {
				m.Error("the file system never fills")
			}
			if got := m.estate.Status().QueueManagers[0].Free; got == nil || *got > 64<<10 {
				m.Error("free space is missing or above the limit")
			}
			if _, err := m.estate.InjectFault(m.Context(), "QM1", "file-system", "none"); err != nil {
				m.Error(err)
			}
			if got := m.estate.Status().QueueManagers[0].Free; got != nil {
				m.Errorf("%d bytes are free, want no limit", *got)
			}
		}}},
		"data-disk": {{[]string{"97"}, func(m multiFixture) { m.wantStatus("DATFSUSE(97)") }}},
		"quorum":    {{[]string{"1"}, func(m multiFixture) { m.wantStatus("QUORUM(1/3)") }}},
		// TestBackupAndRestore tests these two. A nil check skips the case.
		"backup":  {{check: nil}},
		"restore": {{check: nil}},
		"clock-back": {{[]string{"1h"}, func(m multiFixture) {
			if st := m.estate.Status(); st.QueueManagers[0].Clock.Sub(st.Time) != -time.Hour {
				m.Errorf("system clock = %s, estate time = %s", st.QueueManagers[0].Clock, st.Time)
			}
		}}},
		"incomplete-dump": {{[]string{"on"}, func(m multiFixture) {
			if out := m.runWithInput("", "dmpmqcfg", "-m", "QM1"); strings.Contains(out, "DEFINE PROCESS") || !strings.Contains(out, "commands completed: 3") {
				m.Errorf("the dump is complete: %s", out)
			}
		}}},
		"clock-forward": {{[]string{"90m"}, func(m multiFixture) {
			if st := m.estate.Status(); st.QueueManagers[0].Clock.Sub(st.Time) != 90*time.Minute {
				m.Errorf("system clock = %s, estate time = %s", st.QueueManagers[0].Clock, st.Time)
			}
		}}},
		// An application puts a message on A and leaves its unit of work open, or in doubt
		// if it is "prepared". APPHAND is the name of that application.
		"open-unit": {
			{[]string{"A"}, func(m multiFixture) {
				if out := m.runWithInput("DISPLAY CONN(*) UOWLOG APPLTAG\n", "runmqsc", "QM1"); !strings.Contains(out, "UOWLOG(S0000000.LOG)") || !strings.Contains(out, "APPLTAG(APPHAND)") {
					m.Errorf("DISPLAY CONN does not show the open unit of work: %s", out)
				}
			}},
			{[]string{"A", "prepared"}, func(m multiFixture) {
				m.mustRun("endmqm", "-i", "QM1")
				m.mustRun("strmqm", "QM1")
				if got := m.estate.Status().QueueManagers[0].Work.UnitsOfWork; got != 1 {
					m.Errorf("%d units of work in doubt, want 1", got)
				}
			}},
		},
		// prepareFault opens a unit of work with a second message, and replaces "1" with
		// the number of that unit.
		"end-unit": {{[]string{"1", "commit"}, func(m multiFixture) {
			if got := m.estate.Status().QueueManagers[0].Work; got.UnitsOfWork != 0 || got.Messages != 2 {
				m.Errorf("work status after the commit: %+v", got)
			}
		}}},
	}
	for _, kind := range sim.Faults(mq.Multiplatforms) {
		if len(cases[kind.Name]) == 0 {
			t.Errorf("fault %s has no test", kind.Name)
		}
		for _, c := range cases[kind.Name] {
			if c.check == nil {
				continue
			}
			t.Run(kind.Name, func(t *testing.T) {
				dir := newMultiEstate(t, linearLog)
				withEstate(t, dir, func(e *sim.Estate) {
					m := multiFixture{t, e}
					m.runWithInput("DEFINE QLOCAL(A) MAXMSGL(4194304)\n", "runmqsc", "QM1")
					if err := m.put(10); err != nil {
						t.Fatal(err)
					}
					m.prepareFault(kind.Name, c.args)
					if result, err := e.InjectFault(t.Context(), "QM1", kind.Name, c.args...); err != nil || result == "" {
						t.Errorf("fault with arguments %v: result %q, error %v; want a description and no error", c.args, result, err)
					}
					if _, err := e.InjectFault(t.Context(), "QM1", kind.Name, "a", "b", "c"); !errors.Is(err, sim.ErrUsage) {
						t.Errorf("three arguments: %v, want ErrUsage", err)
					}
				})
				withEstate(t, dir, func(e *sim.Estate) { c.check(multiFixture{t, e}) }) // the effect survives reopening
			})
		}
	}
}

// prepareFault sets up the state that the named fault needs.
func (m multiFixture) prepareFault(name string, args []string) {
	m.Helper()
	switch name {
	case "lose-file": // the queue has a file only after it has been written to disk
		m.mustRun("rcdmqimg", "-m", "QM1", "-t", "qlocal", "A")
	case "lose-extent", "flip-byte": // switch to the next extent, so that S0000000.LOG is no longer being written
		m.mustRun("rcdmqimg", "-m", "QM1", "-t", "qlocal", "A") // otherwise the damage takes a checkpoint, to give the queue a file
		m.runWithInput("RESET QMGR TYPE(ADVANCELOG)\n", "runmqsc", "QM1")
	case "end-unit": // replace the first argument with the new unit's number
		result, err := m.estate.InjectFault(m.Context(), "QM1", "open-unit", "A")
		if err != nil {
			m.Fatal(err)
		}
		// result reads "unit of work NUMBER on A is ...".
		args[0] = strings.Fields(strings.TrimPrefix(result, "unit of work "))[0]
	}
}

// File faults reject paths outside the system's directory and invalid arguments.
func TestMultiFaultsRejectInvalidArguments(t *testing.T) {
	dir := newMultiEstate(t, linearLog)
	withEstate(t, dir, func(e *sim.Estate) {
		for _, c := range [][]string{
			{"lose-file", t.TempDir()}, {"lose-file", filepath.Join(dir, "estate.json")}, {"lose-extent", "qm.ini"},
			{"flip-byte", filepath.Join(dir, "estate.json"), "1"}, {"flip-byte", "S0000000.LOG", "-1"}, {"file-system", "much"},
		} {
			if _, err := e.InjectFault(t.Context(), "QM1", c[0], c[1:]...); !errors.Is(err, sim.ErrUsage) {
				t.Errorf("fault %q: %v, want ErrUsage", c, err)
			}
		}
		if _, err := e.InjectFault(t.Context(), "QM1", "lose-file", "../../../estate.json"); err == nil {
			t.Error("a file outside the system's directory was deleted")
		}
		multiFixture{t, e}.mustRun("dspmq")
	})
}

// Restoring data and log returns the queue manager to the time of the backup. If only the
// data is restored, the current log brings it up to date. If only the log is restored,
// the queue manager does not start, because its data is newer.
func TestBackupAndRestore(t *testing.T) {
	dir := newMultiEstate(t, linearLog)
	backup := filepath.Join(t.TempDir(), "backup")
	withEstate(t, dir, func(e *sim.Estate) {
		m := multiFixture{t, e}
		m.runWithInput("DEFINE QLOCAL(A) MAXMSGL(4194304)\n", "runmqsc", "QM1")
		putMessages := func(n int) {
			t.Helper()
			for range n {
				if err := m.put(50_000); err != nil {
					t.Fatal(err)
				}
			}
		}
		checkDepthAfterStart := func(want int) {
			t.Helper()
			m.mustRun("strmqm", "QM1")
			if got := m.depth(); got != want {
				t.Errorf("got %d messages, want %d", got, want)
			}
			m.mustRun("endmqm", "-i", "QM1")
		}
		putMessages(3)
		if _, err := e.InjectFault(t.Context(), "QM1", "backup", backup); err == nil {
			t.Error("backup of a running queue manager succeeded")
		}
		m.mustRun("endmqm", "-i", "QM1")
		m.injectFault("backup", backup)
		if _, err := e.InjectFault(t.Context(), "QM1", "backup", backup); err == nil {
			t.Error("backup overwrote an existing one")
		}
		m.mustRun("strmqm", "QM1")
		putMessages(20) // over several extents
		m.mustRun("endmqm", "-i", "QM1")
		m.injectFault("restore", backup, "data")
		checkDepthAfterStart(23)
		m.injectFault("restore", backup, "log")
		if out := m.run("strmqm", "QM1"); !strings.Contains(out, "exit code") {
			t.Errorf("started with data newer than the log: %s", out)
		}
		m.injectFault("restore", backup)
		checkDepthAfterStart(3)
	})
	withEstate(t, dir, func(e *sim.Estate) { multiFixture{t, e}.mustRun("strmqm", "QM1") })
}

func (m multiFixture) wantStatus(attribute string) {
	if out := m.runWithInput("DISPLAY QMSTATUS ALL\n", "runmqsc", "QM1"); !strings.Contains(out, attribute) {
		m.Errorf("DISPLAY QMSTATUS does not show %s: %s", attribute, out)
	}
}
