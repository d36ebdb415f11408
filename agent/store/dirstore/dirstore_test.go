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

// Values for the allowSameFilesystem parameter of newStore.
const (
	sameFilesystemAllowed  = true
	sameFilesystemRejected = false
)

func newStore(t *testing.T, allowSameFilesystem bool) *Store {
	t.Helper()
	s, err := New(Config{Name: "vault", Path: filepath.Join(t.TempDir(), "vault"), SameFilesystem: allowSameFilesystem})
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

// Put rejects a log on the store's own file system, because one disk failure would
// destroy both, unless Config.SameFilesystem allows it. Remote logs and logs on other
// file systems are accepted.
func TestSameFilesystem(t *testing.T) {
	s := newStore(t, sameFilesystemRejected)
	logPath := filepath.Dir(s.Path())
	if err := put(t, s, logPath); !errors.Is(err, store.ErrSameFilesystem) {
		t.Errorf("got %v, want %v", err, store.ErrSameFilesystem)
	}
	if same, err := s.SharesFilesystem(logPath); !same || err != nil {
		t.Errorf("SharesFilesystem = %t, %v; want true, nil", same, err)
	}
	assertNotCreated(t, s)

	if err := put(t, newStore(t, sameFilesystemAllowed), logPath); err != nil {
		t.Errorf("with SameFilesystem: %v", err)
	}
	if err := put(t, newStore(t, sameFilesystemRejected), ""); err != nil {
		t.Errorf("remote log: %v", err)
	}
	if runtime.GOOS == "linux" { // /proc is always a separate file system
		if err := put(t, newStore(t, sameFilesystemRejected), "/proc"); err != nil {
			t.Errorf("log on another file system: %v", err)
		}
	}
}

// Put fails if the log path does not exist, because the file systems cannot be compared.
func TestPutWithMissingLog(t *testing.T) {
	s := newStore(t, sameFilesystemRejected)
	if err := put(t, s, filepath.Join("no", "such", "log")); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v, want %v", err, os.ErrNotExist)
	}
	assertNotCreated(t, s)
}
