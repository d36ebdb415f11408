//go:build unix && !aix

package qmgr

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// A foreign file of any type with the name of the next extent is never written to,
// followed or blocked on. The queue manager can end and start, and work resumes when the
// file is removed.
func TestForeignFileAtNextExtent(t *testing.T) {
	for name, put := range map[string]func(s *fixture, at, outside string) error{
		"pipe":          func(_ *fixture, at, _ string) error { return syscall.Mkfifo(at, 0o600) },
		"directory":     func(_ *fixture, at, _ string) error { return os.Mkdir(at, 0o700) },
		"link":          func(_ *fixture, at, outside string) error { return os.Symlink(outside, at) },
		"dangling link": func(_ *fixture, at, outside string) error { return os.Symlink(outside+".none", at) },
		"link to an empty file of the right length": func(_ *fixture, at, outside string) error {
			if err := os.Truncate(outside, 66*4096); err != nil {
				return err
			}
			if err := os.WriteFile(outside, make([]byte, 66*4096), 0o600); err != nil {
				return err
			}
			return os.Symlink(outside, at)
		},
		"extent of another log": func(_ *fixture, at, _ string) error {
			other := newDiskFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
			other.start()
			content, err := os.ReadFile(other.extentPath("S0000000.LOG"))
			other.must(err)
			return os.WriteFile(at, content, 0o600)
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := newDiskFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 3, Secondary: 20, FilePages: 64}})
			s.start()
			s.define("Q")
			outside := filepath.Join(t.TempDir(), "p")
			s.must(os.WriteFile(outside, []byte("somebody's"), 0o600))
			at := s.extentPath("S0000004.LOG")
			s.must(put(s, at, outside))
			before, err := os.ReadFile(outside)
			s.must(err)
			info, err := os.Lstat(at)
			s.must(err)
			for range 40 {
				if _, err = s.m.Put(s.ctx, "Q", persistent(payload(60_000))); err != nil {
					break
				}
			}
			s.wantReason(err, ResourceProblem)
			s.clock.advance(time.Hour)
			s.must(s.m.Tick(s.ctx))
			s.end()
			s.reopen()
			s.start()
			if after, err := os.ReadFile(outside); err != nil || string(after) != string(before) {
				t.Errorf("the link target was modified: %d bytes, %v", len(after), err)
			}
			if after, err := os.Lstat(at); err != nil || !os.SameFile(after, info) || after.ModTime() != info.ModTime() {
				t.Errorf("the foreign file was replaced or modified: %v", err)
			}
			s.must(os.RemoveAll(at))
			s.must(s.m.Checkpoint(s.ctx))
			for range 10 {
				s.put("Q", payload(60_000))
			}
		})
	}
}

// A start ignores foreign files in the log directories.
func TestForeignFilesInLogDirectories(t *testing.T) {
	s := newDiskFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	for _, dir := range []string{s.extentPath(""), filepath.Dir(s.extentPath(""))} {
		dir = strings.TrimSuffix(dir, "/")
		s.must(os.Symlink("/nowhere/at/all", filepath.Join(dir, "link")))
		s.must(os.WriteFile(filepath.Join(dir, "notes"), nil, 0))
		s.must(syscall.Mkfifo(filepath.Join(dir, "pipe"), 0))
	}
	s.must(os.Symlink("/nowhere/at/all", s.extentPath("S0000500.LOG")))
	s.must(os.Symlink("/nowhere/at/all", s.dataPath("link")))
	s.start()
	s.define("Q")
	s.put("Q", "kept")
	s.end()
	s.start()
	s.wantQueue("Q", "kept")
}
