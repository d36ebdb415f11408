package multi

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins"
)

func TestSaveRemoveRestore(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, s *fixture) {
		want, err := os.ReadFile(s.path(105))
		s.must(err)
		s.must(os.Chmod(s.path(106), 0o640))
		w := s.gatedWriter()
		store := connect.Store{Kind: "directory"}
		content, err := w.Save(t.Context(), s.id(105), store)
		s.must(err)
		saved, err := io.ReadAll(content)
		s.must(errors.Join(err, content.Close()))
		if !bytes.Equal(saved, want) || content.Bytes != int64(len(want)) || content.Origin != s.path(105) || content.SaveFile {
			t.Errorf("%d bytes of %d, %+v", len(saved), len(want), content)
		}
		copied := recovery.Copy{Segment: s.id(105), Bytes: int64(len(want))}
		if _, err := w.Restore(t.Context(), copied, store, bytes.NewReader(saved)); !errors.Is(err, connect.ErrExists) {
			t.Errorf("restoring an existing extent: %v", err)
		}
		if _, state, err := w.Remove(t.Context(), s.removal(105)); state != plugins.Done {
			t.Fatal(err)
		}
		leftover := filepath.Join(s.log, connect.TempName("S0000105.LOG"))
		s.must(os.WriteFile(leftover, []byte("partial restore"), 0o600))
		s.change(func(m *fakemq.Manager) { m.Ended = true }) // restore must work while it is stopped
		if _, err := w.Restore(t.Context(), copied, store, bytes.NewReader(saved)); err != nil {
			t.Fatal(err)
		}
		got, err := os.ReadFile(s.path(105))
		s.must(err)
		info, err := os.Stat(s.path(105))
		s.must(err)
		if !bytes.Equal(got, want) || info.Mode().Perm() != 0o640 && info.Mode().Perm() != 0o660 {
			t.Errorf("%d bytes, mode %s", len(got), info.Mode())
		}
		if _, err := os.Stat(leftover); !errors.Is(err, os.ErrNotExist) {
			t.Error("the temporary file still exists")
		}
	})
}

func TestRestoreRefuses(t *testing.T) {
	s := newFixture(t, defaultManager())
	s.must(os.Remove(s.path(105)))
	before := s.names()
	w := s.gatedWriter()
	for name, test := range map[string]struct {
		id   recovery.SegmentID
		want string
	}{
		"current extent":      {s.id(130), "CURRLOG"},
		"not an extent":       {recovery.SegmentID{QueueManager: s.name, Name: "x"}, "not a log extent name"},
		"other queue manager": {recovery.SegmentID{QueueManager: "QM2", Name: "S0000105.LOG"}, "another target"},
		"kept for reuse":      {recovery.SegmentID{QueueManager: s.name, Name: "R0000105.LOG"}, "reuse"},
		"wrong size":          {s.id(105), "extent size"},
	} {
		_, err := w.Restore(t.Context(), recovery.Copy{Segment: test.id, Bytes: 100}, connect.Store{}, bytes.NewReader(make([]byte, 100)))
		if !errorContains(err, test.want) {
			t.Errorf("%s: %v", name, err)
		}
	}
	if after := s.names(); !slices.Equal(before, after) {
		t.Errorf("left: %q", after)
	}
}

// Discard deletes the temporary file and nothing else.
func TestDiscard(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, s *fixture) {
		before := s.names()
		w := s.gatedWriter()
		s.must(os.WriteFile(filepath.Join(s.log, connect.TempName("S0000100.LOG")), nil, 0o600))
		for range 2 {
			s.must(w.Discard(t.Context(), s.id(100), connect.Store{}))
		}
		if after := s.names(); !slices.Equal(before, after) {
			t.Errorf("left: %q", after)
		}
		if err := w.Discard(t.Context(), recovery.SegmentID{QueueManager: s.name, Name: "../x"}, connect.Store{}); err == nil {
			t.Error("a path was accepted as an extent name")
		}
	})
}

func TestSaveRefusesCurrentExtent(t *testing.T) {
	s := newFixture(t, defaultManager())
	if _, err := s.writer().Save(t.Context(), s.id(130), connect.Store{}); !errorContains(err, "CURRLOG") {
		t.Errorf("error %v, want one that names CURRLOG", err)
	}
}

// The writer checks again where the queue manager runs, since another host may have taken
// over.
func TestRestoreRefusesRemoteLog(t *testing.T) {
	forEachFSUnlessShort(t, defaultManager(), func(t *testing.T, s *fixture) {
		s.must(os.Remove(s.path(105)))
		before := s.names()
		w := s.writer()
		for _, status := range []string{"Running elsewhere", "Running as standby", "Running as secondary", "Replica", "Starting"} {
			s.change(func(m *fakemq.Manager) { m.Status, m.Ended = status, true })
			copied := recovery.Copy{Segment: s.id(105), Bytes: 65536}
			if _, err := w.Restore(t.Context(), copied, connect.Store{}, bytes.NewReader(make([]byte, 65536))); !errors.Is(err, connect.ErrNotLocal) {
				t.Errorf("%s: %v", status, err)
			}
		}
		if after := s.names(); !slices.Equal(before, after) {
			t.Errorf("directory has %q, want %q", after, before)
		}
	})
}
