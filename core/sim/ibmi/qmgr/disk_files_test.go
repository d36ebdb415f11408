package qmgr

import (
	"bytes"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/fsys"
)

// bodyMarker is part of every message body, so that tests can search files for bodies.
const bodyMarker = "no other file has this"

// createOnDisk creates a queue manager in the directory root, puts 20 committed messages
// and one in-doubt message on queue A, and then suspends the queue manager if suspend is
// set, or otherwise ends it.
func createOnDisk(t *testing.T, root string, suspend bool) {
	t.Helper()
	ctx := t.Context()
	c := &fakeClock{now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
	sys, err := os400.Create(os400.Options{Disk: fsys.Dir(root), Now: c.tick}, os400.Settings{Name: "PAY1"})
	if err != nil {
		t.Fatal(err)
	}
	m, err := Create(ctx, sys, Spec{Name: "TEST", Threshold: 64})
	if err == nil {
		_, err = m.Start(ctx)
	}
	if err == nil {
		err = m.DefineQueue(ctx, "A", nil)
	}
	for range 20 {
		if err == nil {
			_, err = m.Put(ctx, "A", textMessage(strings.Repeat(bodyMarker+" ", 250)))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	u, err := m.Begin("LONG")
	if err != nil {
		t.Fatal(err)
	}
	if _, err = u.Put(ctx, "A", textMessage(bodyMarker)); err == nil {
		err = u.Prepare(ctx, nil)
	}
	if err == nil && suspend {
		err = m.Suspend(ctx)
	} else if err == nil {
		err = m.End(ctx, EndOptions{})
	}
	if err != nil {
		t.Fatal(err)
	}
}

func listFiles(t *testing.T, root string) []string {
	t.Helper()
	var all []string
	err := filepath.WalkDir(root, func(name string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			all = append(all, name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

// isDataFile reports whether name is a journal receiver or a queue file.
func isDataFile(name string) bool {
	return strings.HasSuffix(name, ".JRNRCV") || strings.HasPrefix(filepath.Base(name), "queue-")
}

// Only receivers and queue files may contain message bodies.
func TestBodiesOnlyInDataFiles(t *testing.T) {
	for _, suspend := range []bool{false, true} {
		root := t.TempDir()
		createOnDisk(t, root, suspend)
		found := 0
		for _, name := range listFiles(t, root) {
			content, err := os.ReadFile(name)
			if err != nil {
				t.Fatal(err)
			}
			switch {
			case !bytes.Contains(content, []byte(bodyMarker)):
			case isDataFile(name):
				found++
			default:
				t.Errorf("%s contains message bodies", name)
			}
		}
		if found < 3 {
			t.Errorf("only %d files contain message bodies", found)
		}
	}
}

// After a clean end, each file other than receivers and queue files is deleted in turn.
// The restart must either find all 20 committed messages or fail with an error that names
// the missing file.
func TestRestartWithMissingFile(t *testing.T) {
	root := t.TempDir()
	const suspend = false
	createOnDisk(t, root, suspend)
	all := slices.DeleteFunc(listFiles(t, root), isDataFile)
	if len(all) < 6 {
		t.Fatalf("too few files to test: %q", all)
	}
	restarted := 0
	for _, name := range all {
		content, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(name); err != nil {
			t.Fatal(err)
		}
		copied := t.TempDir()
		if err := os.CopyFS(copied, os.DirFS(root)); err != nil {
			t.Fatal(err)
		}
		n, err := restartIn(t, copied)
		switch {
		case err == nil && n == 20:
			restarted++
		case err == nil:
			t.Errorf("without %s: started with %d messages, want 20", name, n)
		case !strings.Contains(err.Error(), filepath.Base(name)):
			t.Errorf("without %s: the error does not name the file: %v", name, err)
		}
		if err := os.WriteFile(name, content, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	t.Logf("of %d files, %d are not needed for a restart", len(all), restarted)
}

// restartIn starts the queue manager in root and counts its messages.
func restartIn(t *testing.T, root string) (int, error) {
	c := &fakeClock{now: time.Date(2026, 5, 29, 2, 0, 0, 0, time.UTC)}
	sys, err := os400.Open(os400.Options{Disk: fsys.Dir(root), Now: c.tick})
	if err != nil {
		return 0, err
	}
	m, err := Open(sys, "TEST")
	if err != nil {
		return 0, err
	}
	if _, err := m.Start(t.Context()); err != nil {
		return 0, err
	}
	depth := 0
	for _, q := range m.Queues() {
		depth += q.Depth
	}
	return depth, m.End(t.Context(), EndOptions{})
}
