package dirstore

import (
	"errors"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/recovery"
)

func newStore(t *testing.T, sameFilesystem bool) *Store {
	t.Helper()
	s, err := New(Config{Name: "vault", Path: filepath.Join(t.TempDir(), "vault"), SameFilesystem: sameFilesystem})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// put archives an extent of the log at logPath.
func put(t *testing.T, s *Store, logPath string) error {
	t.Helper()
	segment := recovery.Segment{ID: recovery.SegmentID{QueueManager: "ORDERS", Name: "S0000007.LOG"}, State: recovery.Online}
	_, err := s.Put(t.Context(), segment, store.Metadata{LogPath: logPath}, strings.NewReader("x"))
	return err
}

func assertNotCreated(t *testing.T, s *Store) {
	t.Helper()
	if _, err := os.Stat(s.Path()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the store directory was created: %v", err)
	}
}

func TestSameFilesystem(t *testing.T) {
	s := newStore(t, false)
	logPath := filepath.Dir(s.Path())
	if err := put(t, s, logPath); !errors.Is(err, store.ErrSameFilesystem) {
		t.Errorf("got %v, want %v", err, store.ErrSameFilesystem)
	}
	if same, err := s.SharesFilesystem(logPath); !same || err != nil {
		t.Errorf("SharesFilesystem = %t, %v", same, err)
	}
	assertNotCreated(t, s)

	if err := put(t, newStore(t, true), logPath); err != nil {
		t.Errorf("with SameFilesystem: %v", err)
	}
	if err := put(t, newStore(t, false), ""); err != nil {
		t.Errorf("remote log: %v", err)
	}
	if runtime.GOOS == "linux" { // /proc is always a separate file system
		if err := put(t, newStore(t, false), "/proc"); err != nil {
			t.Errorf("log on another file system: %v", err)
		}
	}
}

func TestPutWithMissingLog(t *testing.T) {
	s := newStore(t, false)
	if err := put(t, s, filepath.Join("no", "such", "log")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want %v", err, os.ErrNotExist)
	}
	assertNotCreated(t, s)
}

func TestSupportsPruning(t *testing.T) {
	if _, ok := newStore(t, false).Pruner(); !ok {
		t.Error("a directory store has no Pruner")
	}
}
