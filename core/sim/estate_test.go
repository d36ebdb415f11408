package sim_test

import (
	"context"
	"encoding/json"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Closing and reopening the estate every hour must give the same result as advancing a
// whole day at once.
func TestAdvanceIsIndependentOfStepCount(t *testing.T) {
	testrun.Integration(t)
	queries := []mq.Query{
		{Language: mq.SQL, QueueManager: "ORDERS", Text: "QSYS2.JOURNAL_RECEIVER_INFO"},
		{Language: mq.SQL, QueueManager: "ORDERS", Text: "QSYS2.JOURNAL_INFO"},
		{Language: mq.SQL, QueueManager: "ORDERS", Text: "QSYS2.MESSAGE_QUEUE_INFO"},
		{Language: mq.UsrSpc, QueueManager: "ORDERS", Text: "QMORDERS/AMQJRNINF"},
		{Language: mq.MQSC, QueueManager: "ORDERS", Text: "DISPLAY QMSTATUS ALL"},
		{Language: mq.MQSC, QueueManager: "ORDERS", Text: "DISPLAY QSTATUS(*) TYPE(QUEUE) MEDIALOG CURDEPTH"},
		{Language: mq.MQSC, QueueManager: "ORDERS", Text: "DISPLAY CONN(*) ALL"},
	}
	var outputs [2]map[string]string
	for i, steps := range []int{1, 24} {
		dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
		withEstate(t, dir, func(e *sim.Estate) {
			if err := e.SetWorkload("ORDERS", officeProfile(t), 11); err != nil {
				t.Fatal(err)
			}
		})
		for range steps {
			withEstate(t, dir, func(e *sim.Estate) { advance(t, e, 24*time.Hour/time.Duration(steps)) })
		}
		outputs[i] = map[string]string{}
		e, err := sim.OpenReadOnly(t.Context(), dir)
		if err != nil {
			t.Fatal(err)
		}
		for _, q := range queries {
			resp, err := e.Query(t.Context(), q)
			if err != nil {
				t.Fatal(err)
			}
			outputs[i][q.String()] = string(resp.Body)
		}
		if err := e.Close(t.Context()); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(outputs[0], outputs[1]); diff != "" {
		t.Errorf("one step (-) and many (+) differ:\n%s", diff)
	}
}

// Readers share the estate, exclude writers and cannot change anything.
func TestOpenReadOnly(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	first, err := sim.OpenReadOnly(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	second, err := sim.OpenReadOnly(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	shortCtx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if _, err := sim.Open(shortCtx, dir); err == nil {
		t.Error("Open succeeded while readers had the estate open")
	}
	if !sim.InUse(dir) {
		t.Error("InUse = false while readers have the estate open")
	}
	if err := second.Close(t.Context()); err != nil {
		t.Error(err)
	}
	_, faultErr := first.InjectFault(t.Context(), "ORDERS", "damage-receiver", "AMQA000000")
	_, advanceErr := first.Advance(t.Context(), time.Hour, nil)
	_, commandErr := first.CL(t.Context(), "ORDERS", first.NewJob(), "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
	for name, err := range map[string]error{"InjectFault": faultErr, "Advance": advanceErr, "CL": commandErr, "SetWorkload": first.SetWorkload("ORDERS", officeProfile(t), 1)} {
		if !errors.Is(err, fsys.ErrReadOnly) {
			t.Errorf("%s on a read-only estate: %v, want ErrReadOnly", name, err)
		}
	}
	if err := first.Close(t.Context()); err != nil {
		t.Error(err)
	}
}

// When daylight saving time ends on 25 October, the hour from 02:00 to 03:00 repeats. A
// receiver can then have an earlier local attach time than its predecessor.
func TestDaylightSavingTimeEnds(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-10-25 01:29:50")
	withEstate(t, dir, func(e *sim.Estate) {
		// Each CHGJRN attaches a new receiver and takes two simulated seconds. The extra
		// eight seconds make the first attach happen at exactly 02:20:00. The second is
		// 50 minutes later, at 02:10:02 in the repeated hour.
		advance(t, e, 8*time.Second)
		for range 3 {
			advance(t, e, 50*time.Minute)
			if _, err := e.CL(t.Context(), "ORDERS", e.NewJob(), "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"); err != nil {
				t.Fatal(err)
			}
		}
		fixture := &ibmiFixture{t, e}
		fixture.expectResponse(mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_RECEIVER_NAME='AMQA000001'", "2026-10-25-02.20.00.000000")
		fixture.expectResponse(mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_RECEIVER_NAME='AMQA000002'", "2026-10-25-02.10.02.000000")
		fixture.expectResponse(mq.SQL, "QSYS2.JOURNAL_RECEIVER_INFO JOURNAL_RECEIVER_NAME='AMQA000003'", "2026-10-25-03.00.04.000000")
	})
	dir = newIBMiEstate(t, ibmisim.Spec{}, "2026-10-25 01:30:00")
	withEstate(t, dir, func(e *sim.Estate) {
		advance(t, e, time.Hour)
		if got := e.Now().Format("15:04 MST"); got != "02:30 CEST" {
			t.Errorf("after an hour it is %s, want 02:30 CEST", got)
		}
		advance(t, e, time.Hour)
		if got := e.Now().Format("15:04 MST"); got != "02:30 CET" {
			t.Errorf("after two hours it is %s, want 02:30 CET", got)
		}
	})
}

// A power failure is simulated by abandoning the estate in the middle of Advance. When
// the estate is opened again, the clock is not earlier than any written data, and the
// queue manager has crashed and can be restarted.
func TestPowerFailureOnIBMi(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	withEstate(t, dir, func(e *sim.Estate) {
		if err := e.SetWorkload("ORDERS", officeProfile(t), 3); err != nil {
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
	if _, err := interrupted.Advance(&countdownContext{Context: t.Context(), remaining: 1500}, 10*time.Hour, nil); !errors.Is(err, context.Canceled) {
		t.Fatalf("Advance was not interrupted: %v", err)
	}
	interrupted.Abandon()
	// While Advance runs, estate.json holds the start (Now) and the end (Until) of the
	// current time step.
	var saved struct{ Now, Until time.Time }
	content, err := fsys.ReadAll(fsys.Dir(dir), "estate.json")
	if err == nil {
		err = json.Unmarshal(content, &saved)
	}
	if err != nil || !saved.Until.After(saved.Now) {
		t.Fatalf("not interrupted within a step: %s, %v", content, err)
	}
	withEstate(t, dir, func(e *sim.Estate) {
		if !e.Now().Equal(saved.Until) { // data may have been written up to that time
			t.Errorf("clock = %s, want the end of the step, %s", e.Now(), saved.Until)
		}
		if got := e.Status().QueueManagers[0].State; got != ibmisim.Crashed {
			t.Errorf("state after the power failure = %s, want crashed", got)
		}
		if _, err := e.CL(t.Context(), "ORDERS", e.NewJob(), "STRMQM MQMNAME(ORDERS)"); err != nil {
			t.Fatal(err)
		}
		results := advance(t, e, 5*time.Hour)
		if len(results) != 1 || results[0].Stopped != "" || results[0].Report.Puts == 0 {
			t.Errorf("workload results after the restart: %+v", results)
		}
	})
}

// Open fails if estate.json is missing or corrupt, and Create fails in a directory that
// is not empty.
func TestDirectoryWithoutValidEstate(t *testing.T) {
	dir := t.TempDir()
	if _, err := sim.Open(t.Context(), dir); !errors.Is(err, sim.ErrNoEstate) {
		t.Errorf("opening an empty directory: %v, want ErrNoEstate", err)
	}
	d := fsys.Dir(dir)
	if err := fsys.Replace(d, "something", []byte("else")); err != nil {
		t.Fatal(err)
	}
	if _, err := sim.Create(t.Context(), dir, sim.Settings{Zone: "UTC", Start: time.Unix(0, 0)}); err == nil {
		t.Error("Create succeeded in a non-empty directory")
	}
	if err := fsys.Replace(d, "estate.json", []byte("{")); err != nil {
		t.Fatal(err)
	}
	if _, err := sim.Open(t.Context(), dir); err == nil {
		t.Error("Open accepted a corrupt estate.json")
	}
}

// Closing an estate suspends its queue managers, each of which saves its state in a
// memory file. Opening the estate resumes them. If that file is corrupt, the queue
// manager is marked as crashed; the others keep running.
func TestFailedResumeCrashesOneManager(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	withEstate(t, dir, func(e *sim.Estate) {
		if err := e.Add(t.Context(), sim.IBMi{Name: "PAY"}); err != nil {
			t.Fatal(err)
		}
	})
	if err := fsys.Replace(fsys.Dir(dir), "systems/SYS1/QMORDERS.memory", []byte("broken")); err != nil {
		t.Fatal(err)
	}
	withEstate(t, dir, func(e *sim.Estate) {
		if len(e.Problems()) != 1 || !strings.Contains(e.Problems()[0].Error(), "ORDERS") {
			t.Errorf("problems = %v, want one about ORDERS", e.Problems())
		}
		states := e.Status().QueueManagers
		if states[0].State != ibmisim.Crashed || states[1].State != ibmisim.Running {
			t.Errorf("states = %s and %s, want crashed and running", states[0].State, states[1].State)
		}
		if _, err := e.CL(t.Context(), "ORDERS", e.NewJob(), "STRMQM MQMNAME(ORDERS)"); err != nil {
			t.Error(err)
		}
	})
}

func TestFailedAddLeavesNothingBehind(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	withEstate(t, dir, func(e *sim.Estate) {
		// Each spec is rejected: for a duplicate name, an invalid name, a threshold that
		// is too small and an invalid first receiver.
		for _, spec := range []ibmisim.Spec{{Name: "ORDERS"}, {Name: "not a name"}, {Name: "PAY", Threshold: 1}, {Name: "PAY", FirstReceiver: "AMQB000000"}} {
			if err := e.Add(t.Context(), sim.IBMi{Spec: spec}); err == nil {
				t.Errorf("Add(%+v) succeeded", spec)
			}
		}
		names, err := fsys.Dir(dir).List("systems")
		if err != nil || len(names) != 1 {
			t.Errorf("system directories %v, error %v; want only the first system", names, err)
		}
		if err := e.Add(t.Context(), sim.IBMi{Name: "PAY"}); err != nil {
			t.Error(err)
		}
	})
}

func TestOpenRejectsInvalidState(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	d := fsys.Dir(dir)
	valid, err := fsys.ReadAll(d, "estate.json")
	if err != nil {
		t.Fatal(err)
	}
	// Each edit replaces the first string with the second in estate.json.
	edits := map[string][2]string{
		"no zone": {`"Europe/Berlin"`, `""`}, "local zone": {`"Europe/Berlin"`, `"Local"`}, "wrong platform": {`"ibmi"`, `"zos"`},
		"path traversal": {`"SYS1"`, `"../x"`}, "negative job count": {`"jobs": 0`, `"jobs": -7`}, "year out of range": {`"now": "2026`, `"now": "2326`},
	}
	for name, edit := range edits {
		if err := fsys.Replace(d, "estate.json", []byte(strings.Replace(string(valid), edit[0], edit[1], 1))); err != nil {
			t.Fatal(err)
		}
		if e, err := sim.OpenReadOnly(t.Context(), dir); err == nil {
			t.Errorf("%s: the estate was opened", name)
			_ = e.Close(t.Context())
		}
	}
	if err := fsys.Replace(d, "estate.json", valid); err != nil {
		t.Fatal(err)
	}
	for _, content := range []string{"null", `{"ORDERS":null}`, "{", `{"ORDERS":{"x":1}}`} {
		if err := fsys.Replace(d, "workloads.json", []byte(content)); err != nil {
			t.Fatal(err)
		}
		if e, err := sim.OpenReadOnly(t.Context(), dir); err == nil {
			t.Errorf("workloads %s: the estate was opened", content)
			_ = e.Close(t.Context())
		}
	}
}

// The "asp" fault limits the capacity of the auxiliary storage pool (ASP), the disk space
// of an IBM i system. The simulator must never remove that limit from its saved state,
// even temporarily to write its own files, because the process can be killed at any time.
func TestASPLimitSurvivesCrash(t *testing.T) {
	dir := newIBMiEstate(t, ibmisim.Spec{}, "2026-03-10 06:00:00")
	withEstate(t, dir, func(e *sim.Estate) {
		if _, err := e.InjectFault(t.Context(), "ORDERS", "asp", "4096"); err != nil {
			t.Fatal(err)
		}
	})
	before, err := fsys.ReadAll(fsys.Dir(dir), "systems/SYS1/system.json")
	if err != nil {
		t.Fatal(err)
	}
	e, err := sim.Open(t.Context(), dir)
	if err != nil {
		t.Fatal(err)
	}
	e.Abandon()
	after, err := fsys.ReadAll(fsys.Dir(dir), "systems/SYS1/system.json")
	limit := regexp.MustCompile(`"Capacity": ?\d+`)
	if limitBefore, limitAfter := limit.Find(before), limit.Find(after); err != nil || limitBefore == nil || string(limitBefore) != string(limitAfter) {
		t.Errorf("limit before the crash %s, after it %s, %v", limitBefore, limitAfter, err)
	}
}
