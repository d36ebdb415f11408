package planfile

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/logtest"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var journalPluginRecord = record.Plugin{Name: "journal", Version: "1.0.0", SHA256: "5f1e"}

// taskFor returns a task that deletes the receivers that no recovery requires.
func taskFor(inv recovery.Inventory) Task {
	task := Task{
		Target: "ORDERS", Platform: string(mq.IBMi), Policy: "conservative", PolicyDigest: "d1", Task: "receivers",
		Plugin: journalPluginRecord, Managers: []QueueManager{NewQueueManager(inv)},
	}
	for _, a := range logtest.DeletePlan(inv).Actions {
		task.Actions = append(task.Actions, NewAction(a, false))
		task.Totals.Delete++
	}
	return task
}

// planFor returns a saved plan that deletes the journal's unneeded receivers.
func planFor(tb interface {
	Helper()
	Fatal(args ...any)
}, l logtest.Journal) Plan {
	tb.Helper()
	saved, err := New(logtest.ObservedAt, "host1", []Task{taskFor(l.Inventory())})
	if err != nil {
		tb.Fatal(err)
	}
	return saved
}

// stateFor returns a current state with the plan's own policy and plugin, and the given
// inventories.
func stateFor(saved Plan, inventories ...recovery.Inventory) State {
	return State{PolicyDigest: saved.Tasks[0].PolicyDigest, Plugin: journalPluginRecord, Inventories: inventories, Identity: platform.OpaqueIdentity{}}
}

func planText(t *testing.T, saved Plan) []byte {
	t.Helper()
	text, err := saved.Text()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// An action is unchanged after conversion to its saved form and back. The test sets the
// fields by reflection, so that it covers fields that are added later.
func TestActionRoundTrip(t *testing.T) {
	var a sdk.Action
	setAllFields(t, reflect.ValueOf(&a).Elem())
	a.Kind = sdk.KindDelete
	if diff := cmp.Diff(a, NewAction(a, true).Planned()); diff != "" {
		t.Error(diff)
	}
}

// setAllFields sets every field to a non-zero value.
func setAllFields(t *testing.T, v reflect.Value) {
	t.Helper()
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			setAllFields(t, v.Field(i))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		setAllFields(t, v.Index(0))
	case reflect.String:
		v.SetString("x")
	case reflect.Int64:
		v.SetInt(7)
	default:
		t.Fatalf("setAllFields does not support type %s", v.Type())
	}
}

// In both tables, the key is a part of the expected error message.
func TestNewRejectsInvalidTasks(t *testing.T) {
	validTask := func() Task { return planFor(t, logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5}).Tasks[0] }
	for want, change := range map[string]func(*Task){
		"plugin's SHA-256 is missing":                            func(task *Task) { task.Plugin.SHA256 = "" },
		"target is missing":                                      func(task *Task) { task.Target = "" },
		"action ID \"delete-AMQA000001\" is empty or duplicated": func(task *Task) { task.Actions[1].ID = task.Actions[0].ID },
		`depends on "none", which is not in`:                     func(task *Task) { task.Actions[0].DependsOn = []string{"none"} },
		`unknown kind "sweep"`:                                   func(task *Task) { task.Actions[0].Kind = "sweep" },
		"the segment name is missing":                            func(task *Task) { task.Actions[0].Segment.Name = "" },
		"has no fingerprint":                                     func(task *Task) { task.Actions[0].Fingerprint = "" },
		"no state for PAYROLL":                                   func(task *Task) { task.Actions[0].Segment.QueueManager = "PAYROLL" },
		"name \"ORDERS\" is empty or duplicated":                 func(task *Task) { task.Managers = append(task.Managers, task.Managers[0]) },
		"is beyond the newest segment":                           func(task *Task) { task.Managers[0].Points[0].Position = 5 },
		"AMQA000005 is listed twice":                             func(task *Task) { task.Managers[0].Segments[1] = task.Managers[0].Segments[0] },
		"not valid UTF-8":                                        func(task *Task) { task.Actions[0].Segment.Name = "AMQA\xff" },
	} {
		task := validTask()
		change(&task)
		if _, err := New(logtest.ObservedAt, "host1", []Task{task}); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("New() = %v, want ErrInvalid with %q", err, want)
		}
	}
	for want, err := range map[string]error{
		"on ORDERS is listed twice": errorOf(New(logtest.ObservedAt, "host1", []Task{validTask(), validTask()})),
		"it has no tasks":           errorOf(New(logtest.ObservedAt, "host1", nil)),
		"creation time is missing":  errorOf(New(time.Time{}, "host1", []Task{validTask()})),
	} {
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("New() = %v, want ErrInvalid with %q", err, want)
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }
