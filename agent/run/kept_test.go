package run

import (
	"bytes"
	"errors"
	"flag"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

var updateGolden = flag.Bool("update", false, "update the golden files")

// Operators review this file, so any change to its format should be deliberate.
func TestSavedPlanGolden(t *testing.T) {
	inv := Journal{From: 5, To: 9, Restart: 8, Media: 7}.Inventory()
	inv.Segments[0].State = recovery.Online
	plan := DeletePlan(inv)
	plan.Actions = append([]plugins.Action{{
		ID: "change", QueueManager: "ORDERS", Kind: plugins.KindCommand, Object: "QMORDERS/AMQAJRN", Reason: "a new receiver <first>",
		Command: plugins.Command{Language: "CL", QueueManager: "ORDERS", Text: "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"},
	}}, plan.Actions...)
	plan.Actions[1].After = []string{"change"}
	k, err := KeepPlan(ObservedAt, "host1", []KeptTask{savedTask(testJob(), journalPluginRecord, plan)})
	if err != nil {
		t.Fatal(err)
	}
	got := planText(t, k)
	golden := filepath.Join("testdata", "kept.golden")
	if *updateGolden {
		if err := os.WriteFile(golden, got, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Error(diff)
	}
}

func TestWriteAndRead(t *testing.T) {
	k := planFor(t, Journal{From: 1, To: 9, Restart: 8, Media: 5})
	path := filepath.Join(t.TempDir(), "friday.plan")
	if err := WriteKept(path, k); err != nil {
		t.Fatal(err)
	}
	read, err := ReadKept(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(k, read); diff != "" {
		t.Error(diff)
	}
	info, err := os.Stat(path)
	if err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("mode %v, %v", info.Mode(), err)
	}
	if task, ok := read.Find("conservative", "receivers", "ORDERS"); !ok || len(task.Actions) != 4 || task.Totals.Delete != 4 || read.Totals.Delete != 4 {
		t.Errorf("%v, %+v", ok, task)
	}
	if _, ok := read.Find("conservative", "receivers", "PAYROLL"); ok {
		t.Error("found a task that is not in the plan")
	}
}

// The test uses reflection so that it covers fields that are added later.
func TestActionRoundTrip(t *testing.T) {
	var a plugins.Action
	fill(t, reflect.ValueOf(&a).Elem())
	a.Kind = plugins.KindDelete
	if diff := cmp.Diff(a, newAction(a, true).Planned()); diff != "" {
		t.Error(diff)
	}
}

// fill sets every field to a non-zero value.
func fill(t *testing.T, v reflect.Value) {
	t.Helper()
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			fill(t, v.Field(i))
		}
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		fill(t, v.Index(0))
	case reflect.String:
		v.SetString("x")
	case reflect.Int64:
		v.SetInt(7)
	default:
		t.Fatalf("a %s can't be filled", v.Type())
	}
}

func TestNewRejectsInvalidTasks(t *testing.T) {
	good := func() KeptTask { return planFor(t, Journal{From: 1, To: 9, Restart: 8, Media: 5}).Tasks[0] }
	for want, change := range map[string]func(*KeptTask){
		"plugin's SHA-256 is missing":                            func(k *KeptTask) { k.Plugin.SHA256 = "" },
		"target is missing":                                      func(k *KeptTask) { k.Target = "" },
		"action ID \"delete-AMQA000001\" is empty or duplicated": func(k *KeptTask) { k.Actions[1].ID = k.Actions[0].ID },
		`depends on "none", which is not in`:                     func(k *KeptTask) { k.Actions[0].After = []string{"none"} },
		`unknown kind "sweep"`:                                   func(k *KeptTask) { k.Actions[0].Kind = "sweep" },
		"the segment name is missing":                            func(k *KeptTask) { k.Actions[0].Segment.Name = "" },
		"has no fingerprint":                                     func(k *KeptTask) { k.Actions[0].Fingerprint = "" },
		"no state for PAYROLL":                                   func(k *KeptTask) { k.Actions[0].Segment.QueueManager = "PAYROLL" },
		"name \"ORDERS\" is empty or duplicated":                 func(k *KeptTask) { k.Managers = append(k.Managers, k.Managers[0]) },
		"is beyond the newest segment":                           func(k *KeptTask) { k.Managers[0].Points[0].Position = 5 },
		"AMQA000005 is listed twice":                             func(k *KeptTask) { k.Managers[0].Segments[1] = k.Managers[0].Segments[0] },
		"not valid UTF-8":                                        func(k *KeptTask) { k.Actions[0].Segment.Name = "AMQA\xff" },
	} {
		task := good()
		change(&task)
		if _, err := KeepPlan(ObservedAt, "host1", []KeptTask{task}); !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
	for want, err := range map[string]error{
		"on ORDERS is listed twice": errorOf(KeepPlan(ObservedAt, "host1", []KeptTask{good(), good()})),
		"it has no tasks":           errorOf(KeepPlan(ObservedAt, "host1", nil)),
		"creation time is missing":  errorOf(KeepPlan(time.Time{}, "host1", []KeptTask{good()})),
	} {
		if !errors.Is(err, ErrInvalid) || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %q", err, want)
		}
	}
}

func errorOf[T any](_ T, err error) error { return err }

// Any edit other than white space is detected.
func TestParseRejectsModifiedPlan(t *testing.T) {
	text := planText(t, planFor(t, Journal{From: 1, To: 9, Restart: 8, Media: 5}))
	edit := func(old, replacement string) []byte {
		edited := bytes.Replace(text, []byte(old), []byte(replacement), 1)
		if bytes.Equal(edited, text) {
			t.Fatalf("%q is not in the plan", old)
		}
		return edited
	}
	for name, test := range map[string]struct {
		text []byte
		want error
	}{
		"as it is":          {text, nil},
		"other white space": {bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n\t")), nil},
		"another segment":   {edit(`"name": "AMQA000001"`, `"name": "AMQA000008"`), ErrModified},
		"another digest":    {edit(`"id": "`, `"id": "0`), ErrModified},
		"another action ID": {edit(`"delete-AMQA000001"`, `"delete-AMQA000009"`), ErrModified},
		"duplicate key":     {edit(`"host": "host1"`, `"host": "host2", "host": "host1"`), ErrModified},
		"upper-case key":    {edit(`"host"`, `"HOST"`), ErrModified},
		"extra field":       {edit(`"host": "host1"`, `"host": "host1", "force": true`), ErrNotAPlan},
		"trailing data":     {append(bytes.Clone(text), "{}"...), ErrNotAPlan},
		"cut":               {text[:len(text)-3], ErrNotAPlan},
		"empty":             {nil, ErrNotAPlan},
		"no plan":           {[]byte(`{"schema": ""}`), ErrNotAPlan},
		"a list":            {[]byte(`[]`), ErrNotAPlan},
		"a later version":   {edit("mqhk.plan/v1", "mqhk.plan/v2"), ErrVersion},
		"a report":          {[]byte(`{"schema": "mqhk.report/v1"}`), ErrVersion},
	} {
		if _, err := parse(test.text); !errors.Is(err, test.want) {
			t.Errorf("%s: %v, want %v", name, err, test.want)
		}
	}
}
