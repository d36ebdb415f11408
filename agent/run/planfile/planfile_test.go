package planfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/logtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var journalPluginRecord = record.Plugin{Name: "journal", Version: "1.0.0", SHA256: "5f1e"}

// taskFor returns a task that deletes the receivers that no recovery requires.
func taskFor(inv recovery.Inventory) Task {
	task := Task{
		Target: "ORDERS", Platform: mq.IBMi, Policy: "conservative", PolicyDigest: "d1", Task: "receivers",
		Plugin: journalPluginRecord, Logs: []Log{NewLog(inv)},
	}
	for _, a := range logtest.DeletePlan(inv).Actions {
		task.Actions = append(task.Actions, a)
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
	saved, err := New(logtest.ObservedAt, MaxAge, "host1", []Task{taskFor(l.Inventory())})
	if err != nil {
		tb.Fatal(err)
	}
	return saved
}

// stateFor returns a current state with the plan's own policy and plugin, and the given
// inventories.
func stateFor(saved Plan, inventories ...recovery.Inventory) State {
	return State{PolicyDigest: saved.Tasks[0].PolicyDigest, Plugin: journalPluginRecord, Inventories: inventories, Incarnations: platform.OpaqueComparer{}}
}

func planText(t *testing.T, saved Plan) []byte {
	t.Helper()
	text, err := saved.Text()
	if err != nil {
		t.Fatal(err)
	}
	return text
}

// A plan is read back as it was written. The journal has the receivers 1 to 9, and
// recovery needs those from 5 onwards, so the plan deletes 4.
func TestWriteAndRead(t *testing.T) {
	saved := planFor(t, logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5})
	path := filepath.Join(t.TempDir(), "friday.plan")
	if err := Write(path, saved); err != nil {
		t.Fatal(err)
	}
	read, err := Read(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(saved, read); diff != "" {
		t.Error(diff)
	}
	info, err := os.Stat(path)
	if err != nil || runtime.GOOS != "windows" && info.Mode().Perm() != 0o600 {
		t.Errorf("file mode = %v, %v; want 0600", info.Mode(), err)
	}
}

// Any edit other than white space is detected.
func TestParseRejectsModifiedPlan(t *testing.T) {
	text := planText(t, planFor(t, logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5}))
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
		"unchanged":           {text, nil},
		"other white space":   {bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n\t")), nil},
		"segment name edited": {edit(`"name": "AMQA000001"`, `"name": "AMQA000008"`), ErrModified},
		"plan ID edited":      {edit(`"id": "`, `"id": "0`), ErrModified},
		"action ID edited":    {edit(`"delete-AMQA000001"`, `"delete-AMQA000009"`), ErrModified},
		"duplicate key":       {edit(`"host": "host1"`, `"host": "host2", "host": "host1"`), ErrModified},
		"upper-case key":      {edit(`"host"`, `"HOST"`), ErrModified},
		"extra field":         {edit(`"host": "host1"`, `"host": "host1", "force": true`), ErrModified},
		"trailing data":       {append(bytes.Clone(text), "{}"...), ErrNotAPlan},
		"truncated":           {text[:len(text)-3], ErrNotAPlan},
		"empty":               {nil, ErrNotAPlan},
		"empty schema":        {[]byte(`{"schema": ""}`), ErrNotAPlan},
		"a JSON array":        {[]byte(`[]`), ErrNotAPlan},
		"another version":     {edit(Schema, "mqhk.plan/v1"), ErrVersion},
		"a report":            {[]byte(`{"schema": "mqhk.report/v1"}`), ErrVersion},
	} {
		if _, err := parse(test.text); !errors.Is(err, test.want) {
			t.Errorf("%s: parse() = %v, want %v", name, err, test.want)
		}
	}
}

func TestConcurrentWritesDoNotOverwrite(t *testing.T) {
	saved := planFor(t, logtest.Journal{From: 1, To: 9, Restart: 8, Media: 5})
	dir := t.TempDir()
	path := filepath.Join(dir, "friday.plan")
	var wrote atomic.Int32
	var group sync.WaitGroup
	for range 8 {
		group.Go(func() {
			switch err := Write(path, saved); {
			case err == nil:
				wrote.Add(1)
			case !strings.Contains(err.Error(), "already exists"):
				t.Error(err)
			}
		})
	}
	testrun.Wait(t, &group)
	entries, err := os.ReadDir(dir)
	if err != nil || wrote.Load() != 1 || len(entries) != 1 {
		t.Errorf("%d writes succeeded, the directory contains %v, %v; want one write and one file", wrote.Load(), entries, err)
	}
	if _, err := Read(path); err != nil {
		t.Error(err)
	}
}

// Any text that parse accepts is written back unchanged, apart from white space.
func FuzzParse(f *testing.F) {
	saved, err := New(logtest.ObservedAt, MaxAge, "host1", []Task{taskFor(logtest.Journal{From: 1, To: 5, Restart: 4, Media: 3}.Inventory())})
	if err != nil {
		f.Fatal(err)
	}
	text, err := saved.Text()
	if err != nil {
		f.Fatal(err)
	}
	f.Add(text)
	f.Add(bytes.ReplaceAll(text, []byte("  "), nil))
	f.Add(bytes.Replace(text, []byte("AMQA000001"), []byte("AMQA000004"), 1))
	f.Add(text[:len(text)/2])
	f.Add([]byte(`{"schema":"mqhk.plan/v2","id":"","created":"2026-05-28T02:00:00Z","tasks":null}`))
	f.Add([]byte(`{"schema":"mqhk.plan/v2","tasks":[` + strings.Repeat("{},", 3000) + `{}]}`))
	f.Fuzz(func(t *testing.T, text []byte) {
		var read Plan
		var err error
		testrun.LimitAllocation(t, 1<<20+500*len(text), func() { read, err = parse(text) })
		if err != nil {
			return
		}
		again, err := read.Text()
		if err != nil {
			t.Fatal(err)
		}
		var input, output bytes.Buffer
		if err := errors.Join(json.Compact(&input, text), json.Compact(&output, again)); err != nil || !bytes.Equal(input.Bytes(), output.Bytes()) {
			t.Errorf("parse accepted %q, but Text() returns %q: %v", text, again, err)
		}
		for _, task := range read.Tasks {
			_ = read.Check(read.Created, task, State{Incarnations: platform.OpaqueComparer{}}) // must not panic
		}
	})
}
