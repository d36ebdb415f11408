package demo

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// differences must detect each kind of change between two snapshots of a queue manager: a
// lost, added, changed or reordered message, a missing queue, and a change to the open or
// in-doubt units of work. Each kind is tried on 12 random snapshots.
func TestDifferences(t *testing.T) {
	random := testrun.Rand(0)
	for _, change := range slices.Repeat([]string{"lost", "added", "body", "time", "order", "queue", "open", "doubt"}, 12) {
		snap := snapshot{queues: map[string][]message{}, inDoubt: []string{"7"}}
		for _, name := range []string{"A", "B"} {
			list := make([]message, 2+random.IntN(8))
			for i := range list {
				list[i].sequence = uint64(i + 1)
				list[i].put, list[i].body[0] = time.Unix(random.Int64N(3), 0), byte(random.IntN(3))
			}
			snap.queues[name] = list
		}
		if found := differences(snap, cloneSnapshot(snap)); len(found) > 0 {
			t.Fatalf("identical snapshots differ: %v", found)
		}
		changed := cloneSnapshot(snap)
		queueA := changed.queues["A"]
		i := random.IntN(len(queueA) - 1)
		switch change {
		case "lost":
			changed.queues["A"] = append(queueA[:i:i], queueA[i+1:]...)
		case "added":
			changed.queues["A"] = append(queueA, message{sequence: 99})
		case "body":
			queueA[i].body[31] ^= 1
		case "time":
			queueA[i].put = queueA[i].put.Add(time.Nanosecond)
		case "order":
			queueA[i], queueA[i+1] = queueA[i+1], queueA[i]
		case "queue":
			delete(changed.queues, "B")
		case "open":
			changed.open = []string{"8"}
		case "doubt":
			changed.inDoubt = nil
		}
		if found := differences(snap, changed); len(found) == 0 {
			t.Fatalf("change %q is not detected", change)
		}
	}
}

func cloneSnapshot(snap snapshot) snapshot {
	c := snapshot{queues: map[string][]message{}, open: snap.open, inDoubt: snap.inDoubt}
	for name, list := range snap.queues {
		c.queues[name] = append([]message{}, list...)
	}
	return c
}

// The demo uses only a directory that is new, is empty or holds an earlier demo, which it
// recognizes by a marker file. It refuses any other directory and leaves it unchanged.
func TestAcquireDirectory(t *testing.T) {
	markerJSON := func(state string) string {
		content, err := json.Marshal(marker{Schema: demoSchema, State: state, Seed: 3, Nights: 2})
		if err != nil {
			t.Fatal(err)
		}
		return string(content)
	}
	for _, test := range []struct {
		name  string
		files map[string]string // nil if the directory does not exist
		// expected in the description of the earlier demo; empty if there is none
		replaced string
		// the expected exit status
		status int
	}{
		{"new", nil, "", 0},
		{"empty", map[string]string{}, "", 0},
		{"killed before the marker", map[string]string{demoLockFile: "", markerFile + ".new": "{"}, "", 0},
		{"finished", map[string]string{markerFile: markerJSON(stateFinished), "estate/estate.json": "x"}, "seed 3, 2 nights", 0},
		{"stopped", map[string]string{markerFile: markerJSON(stateStopped)}, "stopped", 0},
		{"failed", map[string]string{markerFile: markerJSON(stateFailed)}, "failed", 0},
		{"killed", map[string]string{markerFile: markerJSON(stateRunning)}, "killed", 0},
		{"unrelated files", map[string]string{"letter.txt": "x"}, "", cliutil.ExitUsage},
		{"demo subdirectory without a marker", map[string]string{"estate/estate.json": "x"}, "", cliutil.ExitUsage},
		{"unknown marker schema", map[string]string{markerFile: `{"schema":"mqhk.demo/v2"}`}, "", cliutil.ExitUsage},
		{"invalid marker", map[string]string{markerFile: "hello"}, "", cliutil.ExitUsage},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "d")
			for name, content := range test.files {
				writeFile(t, filepath.Join(dir, name), content)
			}
			if test.files != nil {
				writeFile(t, filepath.Join(dir, demoLockFile), "")
			}
			before := listDir(t, dir)
			workDir, replaced, err := acquireDirectory(options{dir: dir})
			if status := cliutil.ExitCode(err); status != test.status || !strings.Contains(replaced, test.replaced) || (replaced == "") != (test.replaced == "") {
				t.Fatalf("exit status %d, error %v, replaced %q", status, err, replaced)
			}
			if err != nil {
				if diff := cmp.Diff(before, listDir(t, dir)); diff != "" {
					t.Errorf("a refused directory was modified: %s", diff)
				}
				return
			}
			writeFile(t, filepath.Join(dir, "mine.txt"), "x")
			if err := workDir.clear(); err != nil {
				t.Fatal(err)
			}
			if _, err := os.Stat(filepath.Join(dir, "mine.txt")); err != nil {
				t.Errorf("an unrelated file was removed: %v", err)
			}
			if _, _, err := acquireDirectory(options{dir: dir}); cliutil.ExitCode(err) != cliutil.ExitFailed {
				t.Errorf("acquiring a locked directory: %v", err)
			}
			workDir.release()
			reacquired, _, err := acquireDirectory(options{dir: dir})
			if err != nil {
				t.Fatal(err)
			}
			reacquired.release()
		})
	}
}

// A shell must parse the displayed command line into the same arguments.
func TestCommandLine(t *testing.T) {
	for want, args := range map[string][]string{
		"mqhk plan --config d/mqhk.d":                           {"plan", "--config", "d/mqhk.d"},
		"mqhk sim cl A 'CRTLIB LIB(X)'":                         {"sim", "cl", "A", "CRTLIB LIB(X)"},
		`mqhk sim cl A "TRANNUM('0,1')"`:                        {"sim", "cl", "A", "TRANNUM('0,1')"},
		`mqhk --dir 'it'\''s $HOME' ''`:                         {"--dir", "it's $HOME", ""},
		"mqhk a \\\n      '" + strings.Repeat("x ", 60) + "' b": {"a", strings.Repeat("x ", 60), "b"},
	} {
		if got := commandLine(args); got != want {
			t.Errorf("%q is shown as %s", args, got)
		}
	}
}

// Output of up to seven lines is shown in full. Longer output is cut to its first four
// and last two lines.
func TestAbridged(t *testing.T) {
	if got := abridged("1\n2\n3\n4\n5\n6\n7\n"); got != "1\n2\n3\n4\n5\n6\n7\n" {
		t.Error(got)
	}
	if got := abridged("1\n2\n3\n4\n5\n6\n7\n8\n"); got != "1\n2\n3\n4\n... 2 more lines ...\n7\n8\n" {
		t.Error(got)
	}
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

func listDir(t *testing.T, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}
