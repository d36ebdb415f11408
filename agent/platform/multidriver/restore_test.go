package multidriver

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// An extent that was saved and deleted is restored with its original content, even if the
// queue manager is stopped and an earlier restore left a temporary file.
//
// Numbers such as 105 are extent numbers (S0000105.LOG). defaultManager has
// the extents 100 to 130, of which 130 is the current one; see fixture_test.go.
func TestSaveRemoveRestore(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		want, err := os.ReadFile(fx.path(105))
		fx.must(err)
		// The restored file takes its permissions and size from an extent that MQ has written and completed.
		fx.must(os.Chmod(fx.path(129), 0o640))
		for _, unfit := range []int{104, 106, 130} {
			fx.must(os.Chmod(fx.path(unfit), 0o600))
			fx.must(os.Truncate(fx.path(unfit), 100))
		}
		w := fx.gatedWriter()
		store := connect.Store{Kind: "directory"}
		content, err := w.Save(t.Context(), fx.extentID(105), store)
		fx.must(err)
		saved, err := io.ReadAll(content)
		fx.must(errors.Join(err, content.Close()))
		if !bytes.Equal(saved, want) || content.Bytes != int64(len(want)) || content.Origin != fx.path(105) || content.SaveFile {
			t.Errorf("saved %d bytes of %d, %+v", len(saved), len(want), content)
		}
		copied := recovery.Copy{Segment: fx.extentID(105), Bytes: int64(len(want))}
		if _, err := w.Restore(t.Context(), copied, store, bytes.NewReader(saved)); !errors.Is(err, connect.ErrExists) {
			t.Errorf("restoring an existing extent: got %v, want ErrExists", err)
		}
		if _, state, err := w.Remove(t.Context(), fx.removal(105)); state != sdk.Done {
			t.Fatal(err)
		}
		leftover := filepath.Join(fx.logDir, connect.TempName("S0000105.LOG"))
		fx.must(os.WriteFile(leftover, []byte("partial restore"), 0o600))
		fx.changeManager(func(m *fakemq.Manager) { m.Ended = true }) // restore must work while it is stopped
		if _, err := w.Restore(t.Context(), copied, store, bytes.NewReader(saved)); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(fx.path(105))
		fx.must(err)
		info, err := os.Stat(fx.path(105))
		fx.must(err)
		if !bytes.Equal(got, want) || info.Mode().Perm() != 0o640 && runtime.GOOS != "windows" {
			t.Errorf("restored extent has %d bytes and mode %s; want the original content and the mode of another extent", len(got), info.Mode())
		}
		if _, err := os.Stat(leftover); !errors.Is(err, os.ErrNotExist) {
			t.Error("the temporary file still exists")
		}
	})
}

// Restore rejects a copy that cannot be an old extent of this log, and creates no file.
func TestRestoreRefuses(t *testing.T) {
	fx := newFixture(t, defaultManager())
	fx.must(os.Remove(fx.path(105)))
	before := fx.listLogDir()
	w := fx.gatedWriter()
	for name, test := range map[string]struct {
		id   recovery.SegmentID
		want string
	}{
		"current extent":              {fx.extentID(130), "CURRLOG"},
		"not an extent":               {recovery.SegmentID{QueueManager: fx.name, Name: "x"}, "not a log extent name"},
		"other queue manager":         {recovery.SegmentID{QueueManager: "QM2", Name: "S0000105.LOG"}, "another target"},
		"empty extent awaiting reuse": {recovery.SegmentID{QueueManager: fx.name, Name: "R0000105.LOG"}, "reuse"},
		"wrong size":                  {fx.extentID(105), "extent size"},
	} {
		_, err := w.Restore(t.Context(), recovery.Copy{Segment: test.id, Bytes: 100}, connect.Store{}, bytes.NewReader(make([]byte, 100)))
		if !errorContains(err, test.want) {
			t.Errorf("%s: got %v, want an error containing %q", name, err, test.want)
		}
	}
	if after := fx.listLogDir(); !slices.Equal(before, after) {
		t.Errorf("files afterwards: %q, want %q", after, before)
	}
}

// Discard deletes the temporary file of an interrupted restore and nothing else. It
// succeeds again when the file is gone.
func TestDiscard(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		before := fx.listLogDir()
		w := fx.gatedWriter()
		fx.must(os.WriteFile(filepath.Join(fx.logDir, connect.TempName("S0000100.LOG")), nil, 0o600))
		for range 2 {
			fx.must(w.Discard(t.Context(), fx.extentID(100), connect.Store{}))
		}
		if after := fx.listLogDir(); !slices.Equal(before, after) {
			t.Errorf("files afterwards: %q, want %q", after, before)
		}
		if err := w.Discard(t.Context(), recovery.SegmentID{QueueManager: fx.name, Name: "../x"}, connect.Store{}); err == nil {
			t.Error("a path was accepted as an extent name")
		}
	})
}

func TestSaveRefusesCurrentExtent(t *testing.T) {
	fx := newFixture(t, defaultManager())
	if _, err := fx.writer().Save(t.Context(), fx.extentID(130), connect.Store{}); !errorContains(err, "CURRLOG") {
		t.Errorf("error %v, want one that names CURRLOG", err)
	}
}

// Restore refuses unless the queue manager is running or stopped on this host. The writer
// checks this itself, because another host may have taken over since the plan was made.
func TestRestoreRefusesRemoteLog(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		fx.must(os.Remove(fx.path(105)))
		before := fx.listLogDir()
		w := fx.writer()
		for _, status := range []string{"Running elsewhere", "Running as standby", "Running as secondary", "Replica", "Starting"} {
			fx.changeManager(func(m *fakemq.Manager) { m.Status, m.Ended = status, true })
			copied := recovery.Copy{Segment: fx.extentID(105), Bytes: 65536}
			if _, err := w.Restore(t.Context(), copied, connect.Store{}, bytes.NewReader(make([]byte, 65536))); !errors.Is(err, connect.ErrNotLocal) {
				t.Errorf("status %q: got %v, want ErrNotLocal", status, err)
			}
		}
		if after := fx.listLogDir(); !slices.Equal(before, after) {
			t.Errorf("directory has %q, want %q", after, before)
		}
	})
}
