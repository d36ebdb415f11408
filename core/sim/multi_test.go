package sim_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/internal/fsys"
)

// linearLog configures a linear log with small extents, so that a simulated day fills
// many of them.
var linearLog = multisim.LogSettings{Type: mqini.Linear, Primary: 10, Secondary: 10, FilePages: 64}

// newMultiEstate creates an estate in the Berlin time zone with the Multiplatforms queue
// manager QM1. It closes the estate and returns its directory; withEstate opens it again.
func newMultiEstate(tb testing.TB, log multisim.LogSettings) string {
	tb.Helper()
	dir := filepath.Join(tb.TempDir(), "estate")
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		tb.Fatal(err)
	}
	e, err := sim.Create(tb.Context(), dir, sim.Settings{Zone: zone.String(), Start: time.Date(2026, 3, 10, 6, 0, 0, 0, zone), NoSync: true})
	if err != nil {
		tb.Fatal(err)
	}
	if err := e.Add(tb.Context(), sim.Multi{Name: "QM1", Log: log}); err != nil {
		tb.Fatal(err)
	}
	if err := e.Close(tb.Context()); err != nil {
		tb.Fatal(err)
	}
	return dir
}

// multiFixture wraps an estate with the queue manager QM1.
type multiFixture struct {
	*testing.T
	estate *sim.Estate
}

// run runs an MQ control command, such as strmqm, and returns its output. If the command
// fails, "exit code N" is appended.
func (m multiFixture) run(argv ...string) string {
	m.Helper()
	return m.runWithInput("", argv...)
}

func (m multiFixture) runWithInput(stdin string, argv ...string) string {
	m.Helper()
	result, err := m.estate.Control(m.Context(), "QM1", argv, []byte(stdin))
	if err != nil {
		m.Fatalf("%q: %v", argv, err)
	}
	text := string(result.Stdout) + string(result.Stderr)
	if result.ExitCode != 0 {
		text += fmt.Sprintf("exit code %d", result.ExitCode)
	}
	return text
}

func (m multiFixture) mustRun(argv ...string) {
	m.Helper()
	if out := m.run(argv...); strings.Contains(out, "exit code") {
		m.Fatalf("%q: %s", argv, out)
	}
}

// expectFailure checks that a control command fails and prints message.
func (m multiFixture) expectFailure(message string, argv ...string) {
	m.Helper()
	if out := m.run(argv...); !strings.Contains(out, "exit code") || !strings.Contains(out, message) {
		m.Errorf("%q: %q is not in %s", argv, message, out)
	}
}

func (m multiFixture) injectFault(name string, args ...string) {
	m.Helper()
	if _, err := m.estate.InjectFault(m.Context(), "QM1", name, args...); err != nil {
		m.Fatalf("%s %q: %v", name, args, err)
	}
}

// put puts a persistent message on the queue A.
func (m multiFixture) put(size int) error {
	return m.estate.MultiManager("QM1").Engine().Put(nil, "A", engine.Message{Persistent: true, Body: make([]byte, size)})
}

// depth returns the number of messages on the queue A.
func (m multiFixture) depth() int {
	m.Helper()
	messages, err := m.estate.MultiManager("QM1").Engine().Committed("A")
	if err != nil {
		m.Error(err)
	}
	return len(messages)
}

// Closing and reopening the estate every hour must give the same result as advancing six
// hours at once. Display commands take no simulated time.
func TestMultiAdvanceIsIndependentOfStepCount(t *testing.T) {
	queries := []string{"DISPLAY QMSTATUS ALL", "DISPLAY QSTATUS(*) TYPE(QUEUE) MEDIALOG CURDEPTH", "DISPLAY CONN(*) ALL", "DISPLAY QLOCAL(*) CURDEPTH"}
	var outputs [2]map[string]string
	for i, steps := range []int{1, 6} {
		dir := newMultiEstate(t, linearLog)
		withEstate(t, dir, func(e *sim.Estate) {
			if err := e.SetWorkload("QM1", officeProfile(t), 11 /* seed */); err != nil {
				t.Fatal(err)
			}
		})
		for range steps {
			withEstate(t, dir, func(e *sim.Estate) { advance(t, e, 6*time.Hour/time.Duration(steps)) })
		}
		outputs[i] = map[string]string{}
		e, err := sim.OpenReadOnly(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		host, err := e.HostOf("QM1")
		if err != nil {
			t.Fatal(err)
		}
		for _, q := range queries {
			result, err := host.Run(t.Context(), []string{"runmqsc", "QM1"}, []byte(q+"\n"))
			if err != nil || result.ExitCode != 0 {
				t.Errorf("%s: exit code %d, stderr %s, error %v", q, result.ExitCode, result.Stderr, err)
			}
			outputs[i][q] = strings.ReplaceAll(string(result.Stdout), dir, "ESTATE")
		}
		// The estate started at 06:00:00, and adding QM1 took two seconds.
		if got := e.Now().Format(time.DateTime); got != "2026-03-10 12:00:02" {
			t.Errorf("clock = %s, want 2026-03-10 12:00:02", got)
		}
		if err := e.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(outputs[0], outputs[1]); diff != "" {
		t.Errorf("one step (-) and many (+) differ:\n%s", diff)
	}
}

// In a read-only estate, display commands work, all other commands and faults fail, and
// no file changes.
func TestOpenReadOnlyOnMultiplatforms(t *testing.T) {
	dir := newMultiEstate(t, linearLog)
	before := snapshotFiles(t, dir)
	e, err := sim.OpenReadOnly(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	host, err := e.HostOf("QM1")
	if err != nil {
		t.Fatal(err)
	}
	// Commands that would change something. The keys are their standard input, which only
	// runmqsc reads; the other two keys are arbitrary. Host.Display must reject each
	// command as not read-only, and Host.Control, which runs any command, must fail.
	modifyingCommands := map[string][]string{
		"": {"rcdmqimg", "-m", "QM1", "-t", "all", "*"}, "ended": {"endmqm", "-i", "QM1"}, "DEFINE QLOCAL(A)\n": {"runmqsc", "QM1"},
	}
	for stdin, argv := range modifyingCommands {
		if _, err := host.Display(t.Context(), argv, []byte(stdin)); !errors.Is(err, sim.ErrUsage) {
			t.Errorf("Display accepted %q: %v", argv, err)
		}
		if result, err := host.Control(t.Context(), argv, []byte(stdin)); err == nil && result.ExitCode == 0 {
			t.Errorf("%q succeeded in a read-only estate: %s", argv, result.Stdout)
		}
	}
	for _, argv := range [][]string{{"dspmq"}, {"dspmq", "-m", "QM1", "-o", "status", "-x"}, {"dspmqinf", "QM1"}, {"dspmqver"}} {
		if result, err := host.Display(t.Context(), argv, nil); err != nil || result.ExitCode != 0 || len(result.Stdout) == 0 {
			t.Errorf("%q: exit code %d, stderr %s, error %v; want success and output", argv, result.ExitCode, result.Stderr, err)
		}
	}
	if _, err := e.InjectFault(t.Context(), "QM1", "lose-extent", "S0000000.LOG"); !errors.Is(err, fsys.ErrReadOnly) {
		t.Errorf("fault: %v, want ErrReadOnly", err)
	}
	if err := e.Close(t.Context()); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff(before, snapshotFiles(t, dir)); diff != "" {
		t.Errorf("files changed in a read-only estate:\n%s", diff)
	}
}

// snapshotFiles returns the modification time and content of every file in an estate
// except the lock.
func snapshotFiles(t *testing.T, dir string) map[string]string {
	t.Helper()
	all := map[string]string{}
	err := filepath.WalkDir(dir, func(name string, entry os.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "lock" {
			return err
		}
		content, err := os.ReadFile(name)
		if err != nil {
			return err
		}
		info, err := entry.Info()
		all[name] = info.ModTime().String() + string(content)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// A power failure is simulated by abandoning the estate without closing it. Afterwards,
// the queue manager has ended unexpectedly. It can be restarted, and its workload
// continues.
func TestPowerFailureOnMultiplatforms(t *testing.T) {
	dir := newMultiEstate(t, linearLog)
	withEstate(t, dir, func(e *sim.Estate) {
		if err := e.SetWorkload("QM1", officeProfile(t), 3 /* seed */); err != nil {
			t.Fatal(err)
		}
		advance(t, e, 3*time.Hour)
	})
	interrupted, err := sim.Open(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	// The context is canceled at its 1,501st check, which is partway through the ten
	// hours.
	if _, err := interrupted.Advance(&countdownContext{t.Context(), 1500}, 10*time.Hour, nil); !errors.Is(err, context.Canceled) {
		t.Fatalf("Advance was not interrupted: %v", err)
	}
	interrupted.Abandon()
	withEstate(t, dir, func(e *sim.Estate) {
		m := multiFixture{t, e}
		if out := m.run("dspmq", "-m", "QM1"); !strings.Contains(out, "STATUS(Ended unexpectedly)") {
			t.Errorf("dspmq printed %q, want STATUS(Ended unexpectedly)", out)
		}
		m.mustRun("strmqm", "QM1")
		if results := advance(t, e, 5*time.Hour); len(results) != 1 || results[0].Stopped != "" || results[0].Report.Puts == 0 {
			t.Errorf("workload results after the restart: %+v", results)
		}
	})
}

// An estate can mix platforms, but a system has only one, and queue manager names are
// unique across all of them.
func TestTwoPlatformsInOneEstate(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	withEstate(t, dir, func(e *sim.Estate) {
		for _, spec := range []sim.Multi{{Name: "QM1", Log: linearLog}, {Name: "QM2", Log: linearLog, System: "SYS2"}} {
			if err := e.Add(t.Context(), spec); err != nil {
				t.Fatal(err)
			}
		}
		// Invalid: ORDERS exists on IBM i, SYS1 is an IBM i system, and the last name has blanks.
		for _, spec := range []sim.Multi{{Name: "ORDERS", Log: linearLog}, {Name: "QM3", Log: linearLog, System: "SYS1"}, {Name: "not a name", Log: linearLog}} {
			if err := e.Add(t.Context(), spec); err == nil {
				t.Errorf("%s was created on %q", spec.Name, spec.System)
			}
		}
		if _, err := e.CL(t.Context(), "QM1", e.NewJob(), "DSPMQM"); !errors.Is(err, sim.ErrUsage) {
			t.Errorf("CL command on Multiplatforms: %v, want ErrUsage", err)
		}
		if _, err := e.Control(t.Context(), "ORDERS", []string{"dspmq"}, nil); !errors.Is(err, sim.ErrUsage) {
			t.Errorf("control command on IBM i: %v, want ErrUsage", err)
		}
		if _, err := e.InjectFault(t.Context(), "QM1", "ipl"); !errors.Is(err, sim.ErrUsage) || !strings.Contains(err.Error(), "lose-extent") {
			t.Errorf("IBM i fault on Multiplatforms: %v, want ErrUsage and the list of faults", err)
		}
	})
	withEstate(t, dir, func(e *sim.Estate) {
		want := []mq.Target{
			{Name: "ORDERS", Platform: mq.IBMi, Library: "QMORDERS", Zone: "Europe/Berlin"},
			{Name: "QM1", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"},
			{Name: "QM2", Platform: mq.Multiplatforms, Zone: "Europe/Berlin"},
		}
		if diff := cmp.Diff(want, e.Targets()); diff != "" {
			t.Error(diff)
		}
		var placements []string
		for _, m := range e.Status().QueueManagers {
			placements = append(placements, m.Name+" on "+m.System)
		}
		if diff := cmp.Diff([]string{"ORDERS on SYS1", "QM1 on SYS2", "QM2 on SYS2"}, placements); diff != "" {
			t.Error(diff)
		}
		advance(t, e, time.Hour)
	})
}

// After an estate is moved, the paths in its files refer to the new location.
func TestMoveMultiEstate(t *testing.T) {
	dir := newMultiEstate(t, linearLog)
	moved := filepath.Join(t.TempDir(), "elsewhere")
	if err := os.Rename(dir, moved); err != nil {
		t.Fatal(err)
	}
	withEstate(t, moved, func(e *sim.Estate) {
		m := multiFixture{t, e}
		if out := m.runWithInput("DISPLAY QMSTATUS LOG\n", "runmqsc", "QM1"); !strings.Contains(out, moved) || strings.Contains(out, dir) {
			t.Errorf("DISPLAY QMSTATUS must show only the new location: %s", out)
		}
		host, err := e.HostOf("QM1")
		if err != nil {
			t.Fatal(err)
		}
		content, err := os.ReadFile(filepath.Join(host.DataRoot(), "mqs.ini"))
		if err != nil || !strings.Contains(string(content), moved) || strings.Contains(string(content), dir) {
			t.Errorf("mqs.ini must contain only the new location: %s, error %v", content, err)
		}
		m.mustRun("endmqm", "-i", "QM1")
		m.mustRun("strmqm", "QM1")
	})
}

// newTwoHostEstate creates an estate with QM1 and QM2 on one system and QM3 on another.
func newTwoHostEstate(t *testing.T) string {
	t.Helper()
	dir := newMultiEstate(t, linearLog)
	withEstate(t, dir, func(e *sim.Estate) {
		for name, system := range map[string]string{"QM2": "SYS1", "QM3": "SYS2"} {
			if err := e.Add(t.Context(), sim.Multi{Name: name, Log: linearLog, System: system}); err != nil {
				t.Fatal(err)
			}
		}
	})
	return dir
}

// A queue manager with unreadable files is still returned by Status, Targets and
// Problems, and operations on it report the reason. The other queue managers keep
// running.
func TestUnreadableManagerStaysListed(t *testing.T) {
	dir := newTwoHostEstate(t)
	withEstate(t, dir, func(e *sim.Estate) {
		if err := e.SetWorkload("QM2", officeProfile(t), 1 /* seed */); err != nil {
			t.Fatal(err)
		}
	})
	ini := filepath.Join(dir, "systems/SYS1/var/mqm/qmgrs/QM2/qm.ini")
	content, err := os.ReadFile(ini)
	if err == nil {
		err = os.Truncate(ini, 0)
	}
	if err != nil {
		t.Fatal(err)
	}
	e, err := sim.Open(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = e.Close(context.WithoutCancel(t.Context())) }()
	statuses := e.Status().QueueManagers
	i := slices.IndexFunc(statuses, func(m sim.ManagerStatus) bool { return m.Name == "QM2" })
	if len(statuses) != 3 || i < 0 || statuses[i].State != "not readable" || !strings.Contains(statuses[i].Problem, "qm.ini") || statuses[i].System != "SYS1" || statuses[i].Work != nil {
		t.Errorf("queue manager statuses: %+v", statuses)
	}
	if targets := e.Targets(); len(targets) != 3 || targets[2].String() != "multiplatforms/QM2" || targets[2].Zone != "Europe/Berlin" {
		t.Errorf("targets: %v", targets)
	}
	if problems := e.Problems(); len(problems) != 1 || !errors.Is(problems[0], sim.ErrUnreadable) || !strings.Contains(problems[0].Error(), "QM2") {
		t.Errorf("problems: %v", problems)
	}
	if err := e.Add(t.Context(), sim.Multi{Name: "QM2", Log: linearLog}); err == nil {
		t.Error("a second QM2 was created")
	}
	if _, err := e.InjectFault(t.Context(), "QM2", "crash"); !errors.Is(err, sim.ErrUnreadable) {
		t.Errorf("fault on an unreadable queue manager: %v", err)
	}
	results := advance(t, e, time.Hour)
	if len(results) != 1 || !strings.Contains(results[0].Stopped, "QM2") {
		t.Errorf("workload results: %+v", results)
	}
	if result, err := e.Control(t.Context(), "QM2", []string{"strmqm", "QM2"}, nil); err != nil || result.ExitCode == 0 {
		t.Errorf("strmqm of an unreadable queue manager: %+v, %v", result, err)
	}
	if err := os.WriteFile(ini, content, 0o600); err != nil {
		t.Fatal(err)
	}
	if err := e.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	withEstate(t, dir, func(e *sim.Estate) {
		if m := e.MultiManager("QM2"); m == nil || len(e.Problems()) != 0 {
			t.Errorf("QM2 is still unavailable after restoring qm.ini: %v", e.Problems())
		}
	})
}

// The queue manager named in a control command selects the system that runs it. If the
// command names no queue manager, or an unknown one, the choice is ambiguous.
func TestHostForCommand(t *testing.T) {
	dir := newTwoHostEstate(t)
	e, err := sim.OpenReadOnly(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = e.Close(context.WithoutCancel(t.Context())) }()
	// Each command maps to the system it must select. An empty string means that the
	// choice is ambiguous, which is a usage error.
	for command, want := range map[string]string{
		"rcdmqimg -m QM1 -t all *": "SYS1", "rcrmqobj -m QM3 -t qlocal QM1": "SYS2", "strmqm QM3": "SYS2", "endmqm -i QM2": "SYS1",
		"runmqsc -e QM3": "SYS2", "dspmq -m QM3 -o status": "SYS2", "dspmqinf QM3": "SYS2", "dmpmqlog -b -mQM3": "SYS2", "bin/strmqm QM3": "SYS2",
		"dspmq": "", "strmqm": "", "crtmqm QM3": "", "endmqm -w": "", "dspmqfls -t all QM3": "", "rcdmqimg -m": "", "strmqm QM9": "",
	} {
		host, err := e.HostForCommand(strings.Fields(command))
		switch {
		case want == "" && !errors.Is(err, sim.ErrUsage):
			t.Errorf("%s: %v, want ErrUsage", command, err)
		case want != "" && (err != nil || host.Name() != want):
			t.Errorf("%s: did not select system %s: error %v", command, want, err)
		}
	}
}

func TestIsDisplayCommand(t *testing.T) {
	cases := []struct {
		argv  []string
		stdin string
		want  bool
	}{
		{[]string{"dspmq", "-m", "QM1", "-o", "status"}, "", true},
		{[]string{"/opt/mqm/bin/dspmqver"}, "", true},
		{[]string{"dmpmqlog", "-m", "QM1", "-b"}, "", true},
		{[]string{"runmqsc", "QM1"}, "DISPLAY QMSTATUS ALL\nend\n", true},
		{[]string{"runmqsc", "QM1"}, "", true},
		{[]string{"runmqsc", "QM1"}, "DIS QL(*) +\n  CURDEPTH\n* a note\nDIS CONN(*) ALL\n", true},
		{[]string{"runmqsc", "QM1"}, "DIS QL(*)\nDEFINE QLOCAL(A)\n", false},
		{[]string{"runmqsc", "QM1"}, "SET LOG ARCHIVED(S0000001.LOG)\n", false},
		{[]string{"runmqsc", "QM1"}, "DIS QL('unclosed\n", false},
		{[]string{"rcdmqimg", "-m", "QM1", "-t", "all", "*"}, "", false},
		{[]string{"rcrmqobj", "-m", "QM1", "-t", "queue", "A"}, "", false},
		{[]string{"strmqm", "QM1"}, "", false},
		{[]string{"dspmqwhat"}, "", false},
		{nil, "", false},
	}
	for _, c := range cases {
		if got := sim.IsDisplayCommand(c.argv, []byte(c.stdin)); got != c.want {
			t.Errorf("IsDisplayCommand(%q, %q) = %v, want %v", c.argv, c.stdin, got, c.want)
		}
	}
}
