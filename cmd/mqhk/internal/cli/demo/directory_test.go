package demo

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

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
		// wantReplaced is expected in the description of the earlier demo. It is empty if
		// there was no earlier demo.
		wantReplaced string
		wantStatus   int
	}{
		{"directory does not exist", nil, "", 0},
		{"directory is empty", map[string]string{}, "", 0},
		{"earlier demo was killed before writing the marker", map[string]string{demoLockFile: "", markerFile + ".new": "{"}, "", 0},
		{"earlier demo finished", map[string]string{markerFile: markerJSON(stateFinished), "estate/estate.json": "x"}, "seed 3, 2 nights", 0},
		{"earlier demo was stopped", map[string]string{markerFile: markerJSON(stateStopped)}, "stopped", 0},
		{"earlier demo failed", map[string]string{markerFile: markerJSON(stateFailed)}, "failed", 0},
		{"earlier demo was killed", map[string]string{markerFile: markerJSON(stateRunning)}, "killed", 0},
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
			if status := cliutil.ExitCode(err); status != test.wantStatus || !strings.Contains(replaced, test.wantReplaced) || (replaced == "") != (test.wantReplaced == "") {
				t.Fatalf("exit status %d, error %v, replaced %q; want status %d, replaced %q", status, err, replaced, test.wantStatus, test.wantReplaced)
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
				t.Errorf("acquiring a locked directory: got %v, want a failure", err)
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
