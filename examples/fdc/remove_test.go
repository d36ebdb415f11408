package main

import (
	"context"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// createFile creates a file that has the given age at planTime, and returns it as an
// item.
func createFile(t *testing.T, dir, name string, age time.Duration) item {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte("+---+\n"), 0o660); err != nil {
		t.Fatal(err)
	}
	modified := planTime.Add(-age)
	if err := os.Chtimes(path, modified, modified); err != nil {
		t.Fatal(err)
	}
	info, err := os.Lstat(path)
	if err != nil {
		t.Fatal(err)
	}
	return newItem(dir, observe.ListedFile{Name: name, Bytes: info.Size(), Modified: info.ModTime()})
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func namesIn(t *testing.T, dir string) []string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	must(t, err)
	var names []string
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names
}

func skipOnWindows(t *testing.T) {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("the plugin removes nothing on Windows; see README.md")
	}
}

func TestRemoveOnlyNamedFiles(t *testing.T) {
	skipOnWindows(t)
	dir := t.TempDir()
	planned := []item{createFile(t, dir, "AMQ1.0.FDC", 40*day), createFile(t, dir, "AMQ2.0.FDC", 41*day)}
	createFile(t, dir, "AMQ3.0.FDC", 42*day)
	createFile(t, dir, "AMQERR01.LOG", 43*day)
	absent := createFile(t, dir, "AMQ4.0.FDC", 44*day)
	must(t, os.Remove(filepath.Join(dir, absent.name)))

	result := remove(t.Context(), dir, append(planned, absent))
	if want := "2 removed: AMQ1.0.FDC, AMQ2.0.FDC; 1 already absent: AMQ4.0.FDC"; result.State != sdk.Done || result.Evidence != want {
		t.Errorf("got %+v, want state done and evidence %s", result, want)
	}
	if remaining := namesIn(t, dir); !slices.Equal(remaining, []string{"AMQ3.0.FDC", "AMQERR01.LOG"}) {
		t.Errorf("remaining: %q", remaining)
	}
}

// remove skips a file that changed after the plan, reports why, and still removes the
// other file of the action.
func TestRemoveSkipsChangedFiles(t *testing.T) {
	skipOnWindows(t)
	for _, test := range []struct {
		name   string
		change func(t *testing.T, path string)
		want   string // part of the reported reason
	}{
		{"size changed", func(t *testing.T, path string) {
			must(t, os.WriteFile(path, []byte("+---+\n+---+\n"), 0o660))
			must(t, os.Chtimes(path, planTime.Add(-40*day), planTime.Add(-40*day)))
		}, "bytes=12"},
		{"modification time changed", func(t *testing.T, path string) {
			must(t, os.Chtimes(path, planTime, planTime))
		}, "modified=2026-05-28T02:00:00Z"},
		{"modified by a nanosecond", func(t *testing.T, path string) {
			must(t, os.Chtimes(path, planTime, planTime.Add(-40*day+1)))
		}, "00.000000001Z"},
		{"hard link added", func(t *testing.T, path string) {
			must(t, os.Link(path, filepath.Join(filepath.Dir(path), "kept-for-ibm")))
		}, "2 hard links"},
		{"replaced by a symbolic link", func(t *testing.T, path string) {
			must(t, os.Rename(path, path+".moved"))
			must(t, os.Symlink(path+".moved", path))
		}, "not a regular file"},
		{"replaced by a directory", func(t *testing.T, path string) {
			must(t, os.Remove(path))
			must(t, os.Mkdir(path, 0o770))
		}, "not a regular file"},
	} {
		t.Run(test.name, func(t *testing.T) {
			dir := t.TempDir()
			changed, other := createFile(t, dir, "AMQ1.0.FDC", 40*day), createFile(t, dir, "AMQ2.0.FDC", 40*day)
			test.change(t, filepath.Join(dir, changed.name))
			before := namesIn(t, dir)

			result := remove(t.Context(), dir, []item{changed, other})
			if result.State != sdk.Failed || !strings.HasPrefix(result.Evidence, "1 skipped: AMQ1.0.FDC (") ||
				!strings.Contains(result.Evidence, test.want) || !strings.HasSuffix(result.Evidence, "1 removed: AMQ2.0.FDC") {
				t.Errorf("got %+v, want a failure that skips the first file because of %q and removes the second", result, test.want)
			}
			want := slices.DeleteFunc(before, func(name string) bool { return name == other.name })
			if remaining := namesIn(t, dir); !slices.Equal(remaining, want) {
				t.Errorf("remaining: %q, want %q", remaining, want)
			}
		})
	}
}

func TestRemoveRefusesLinkedDirectory(t *testing.T) {
	skipOnWindows(t)
	target := filepath.Join(t.TempDir(), "errors")
	must(t, os.Mkdir(target, 0o770))
	createFile(t, target, "AMQ1.0.FDC", 40*day)
	link := filepath.Join(t.TempDir(), "errors")
	must(t, os.Symlink(target, link))
	planned := createFile(t, link, "AMQ1.0.FDC", 40*day)

	if result := remove(t.Context(), link, []item{planned}); result.State != sdk.Failed || !strings.Contains(result.Evidence, "is a link") {
		t.Errorf("got %+v, want a failure because the directory is a link", result)
	}
	if remaining := namesIn(t, target); len(remaining) != 1 {
		t.Errorf("remaining: %q", remaining)
	}
}

func TestRemoveStopsWhenCancelled(t *testing.T) {
	dir := t.TempDir()
	planned := createFile(t, dir, "AMQ1.0.FDC", 40*day)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if result := remove(ctx, dir, []item{planned}); result.State != sdk.Failed || len(namesIn(t, dir)) != 1 {
		t.Errorf("got %+v and remaining files %q, want a failure that removes nothing", result, namesIn(t, dir))
	}
}

// parseItems rejects the whole action if one item is invalid, because a saved plan could
// have been edited.
func TestParseItemsRejectsInvalidItems(t *testing.T) {
	const dir, validItem = "/var/mqm/errors", "/var/mqm/errors/AMQ1.0.FDC bytes=6 modified=2026-04-18T02:00:00Z"
	for _, test := range []struct{ name, object, text, wantErr string }{
		{"valid", dir, validItem, ""},
		{"another directory", "/var/mqm/log/QM1/active", validItem, "not a report directory"},
		{"sibling directory", dir, "/var/mqm/trace/AMQ1.0.FDC bytes=6 modified=2026-04-18T02:00:00Z", "is not in"},
		{"dot-dot in the path", dir, "/var/mqm/errors/../AMQ1.0.FDC bytes=6 modified=2026-04-18T02:00:00Z", "canonical form"},
		{"subdirectory", dir, "/var/mqm/errors/x/AMQ1.0.FDC bytes=6 modified=2026-04-18T02:00:00Z", "is not in"},
		{"the queue manager's own log", dir, "/var/mqm/errors/AMQERR01.LOG bytes=6 modified=2026-04-18T02:00:00Z", "not a removable kind"},
		{"an extent", dir, "/var/mqm/errors/S0000000.LOG bytes=6 modified=2026-04-18T02:00:00Z", "not a removable kind"},
		{"no size", dir, "/var/mqm/errors/AMQ1.0.FDC", "size and time"},
		{"size with a leading zero", dir, "/var/mqm/errors/AMQ1.0.FDC bytes=06 modified=2026-04-18T02:00:00Z", "canonical form"},
		{"too large a size", dir, "/var/mqm/errors/AMQ1.0.FDC bytes=99999999999999999999 modified=2026-04-18T02:00:00Z", "size and time"},
		{"no time", dir, "/var/mqm/errors/AMQ1.0.FDC bytes=6 modified=yesterday", "size and time"},
		{"empty", dir, "", "size and time"},
	} {
		action := sdk.Action{QueueManager: "QM1", Object: test.object, Items: []string{validItem, test.text}}
		items, err := parseItems(action, []string{dir, "/var/mqm/trace"})
		switch {
		case test.wantErr == "" && (err != nil || len(items) != 2 || items[1].String() != validItem):
			t.Errorf("%s: got %v, %v; want two items", test.name, items, err)
		case test.wantErr != "" && (err == nil || items != nil || !strings.Contains(err.Error(), test.wantErr)):
			t.Errorf("%s: %v, %v, want %q", test.name, items, err, test.wantErr)
		}
	}
}

// Any text that parseItem accepts has an absolute directory and a plain file name, and
// formats back to the same text.
func FuzzItem(f *testing.F) {
	for _, text := range []string{"/var/mqm/errors/AMQ1.0.FDC bytes=6 modified=2026-04-18T02:00:00.000000001Z", "/ bytes=0 modified=2026-04-18T02:00:00Z", "/a b/c bytes=1 bytes=2 modified=x", ""} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		i, err := parseItem(text)
		if err != nil {
			return
		}
		if i.String() != text || !filepath.IsAbs(i.dir) || strings.Contains(i.name, "/") && i.name != "/" {
			t.Errorf("%q is read as %+v", text, i)
		}
	})
}
