package multi

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/plugins"
)

func TestSavedRemovedRestored(t *testing.T) {
	both(t, case18(), func(t *testing.T, s *station) {
		want, err := os.ReadFile(s.path(105))
		s.must(err)
		s.must(os.Chmod(s.path(106), 0o640))
		w := s.gated()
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
			t.Errorf("over one that is there: %v", err)
		}
		if _, state, err := w.Remove(t.Context(), s.removal(105)); state != plugins.Done {
			t.Fatal(err)
		}
		leftover := filepath.Join(s.log, connect.TempName("S0000105.LOG"))
		s.must(os.WriteFile(leftover, []byte("of a restore that was cut short"), 0o600))
		s.change(func(m *fakemq.Manager) { m.Ended = true }) // a restart needs it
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
			t.Error("a part was left")
		}
	})
}

// What is none of the log's complete extents is not restored, and a failure of
// the folder is one of the writer.
func TestRestoreRefuses(t *testing.T) {
	s := newStation(t, case18())
	s.must(os.Remove(s.path(105)))
	before := s.names()
	w := s.gated()
	for what, test := range map[string]struct {
		id   recovery.SegmentID
		want string
	}{
		"the current one":     {s.id(130), "CURRLOG"},
		"no extent":           {recovery.SegmentID{QueueManager: s.name, Name: "x"}, "no name of a log extent"},
		"of another manager":  {recovery.SegmentID{QueueManager: "QM2", Name: "S0000105.LOG"}, "another target"},
		"for reuse, not ours": {recovery.SegmentID{QueueManager: s.name, Name: "R0000105.LOG"}, "reuse"},
		"of another size":     {s.id(105), "neighbour"},
	} {
		_, err := w.Restore(t.Context(), recovery.Copy{Segment: test.id, Bytes: 100}, connect.Store{}, bytes.NewReader(make([]byte, 100)))
		if !contains(err, test.want) {
			t.Errorf("%s: %v", what, err)
		}
	}
	if after := s.names(); !slices.Equal(before, after) {
		t.Errorf("left: %q", after)
	}
}

// Discard takes away what a restore left, and nothing else.
func TestDiscard(t *testing.T) {
	both(t, case18(), func(t *testing.T, s *station) {
		before := s.names()
		w := s.gated()
		s.must(os.WriteFile(filepath.Join(s.log, connect.TempName("S0000100.LOG")), nil, 0o600))
		for range 2 {
			s.must(w.Discard(t.Context(), s.id(100), connect.Store{}))
		}
		if after := s.names(); !slices.Equal(before, after) {
			t.Errorf("left: %q", after)
		}
		if err := w.Discard(t.Context(), recovery.SegmentID{QueueManager: s.name, Name: "../x"}, connect.Store{}); err == nil {
			t.Error("a path")
		}
	})
}

func TestSaveRefusesCurrentExtent(t *testing.T) {
	s := newStation(t, case18())
	if _, err := s.writer().Save(t.Context(), s.id(130), connect.Store{}); !contains(err, "CURRLOG") {
		t.Errorf("the current one: %v", err)
	}
}

// Listing and deleting many extents costs no more than looking and unlinking.
func BenchmarkRemove(b *testing.B) {
	const many = 20_000
	for b.Loop() {
		b.StopTimer()
		folder := b.TempDir()
		names := make([]string, many)
		for i := range names {
			names[i] = mq.ExtentName(i)
			if err := os.WriteFile(filepath.Join(folder, names[i]), nil, 0o600); err != nil {
				b.Fatal(err)
			}
		}
		m := openSession(b, local.Settings{})
		open, err := m.host.Files.OpenDir(b.Context(), folder)
		if err != nil {
			b.Fatal(err)
		}
		w := newWriter(m)
		w.places["QM1"] = &place{Dir: open, path: folder}
		m.said.newest["QM1"] = reading{path: folder, logType: "LINEAR", current: mq.ExtentName(many), restart: mq.ExtentName(many)}
		removals := make([]connect.Removal, many)
		for i, name := range names {
			info, err := os.Lstat(filepath.Join(folder, name))
			if err != nil {
				b.Fatal(err)
			}
			removals[i] = connect.Removal{Segment: recovery.SegmentID{QueueManager: "QM1", Name: name}, Fingerprint: fingerprintOf(info)}
		}
		b.StartTimer()
		began := time.Now()
		if _, err := m.host.Files.List(b.Context(), folder); err != nil {
			b.Fatal(err)
		}
		listed := time.Since(began)
		for _, r := range removals {
			if _, state, err := w.Remove(b.Context(), r); state != plugins.Done {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(listed.Microseconds())/many, "µs/listed")
		b.ReportMetric(float64((time.Since(began)-listed).Microseconds())/many, "µs/removed")
	}
}
