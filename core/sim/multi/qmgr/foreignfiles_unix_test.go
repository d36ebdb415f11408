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

// A foreign file is one that the queue manager did not create. If one has the name of the
// next extent, the queue manager does not write to it, follow it (a symbolic link) or
// block on it (a FIFO). It can still end and start, and work resumes when the file is
// removed.
func TestForeignFileAtNextExtent(t *testing.T) {
	// Each function creates a foreign file at name. outside is a file outside the log.
	for scenario, create := range map[string]func(fx *fixture, name, outside string) error{
		"pipe":          func(_ *fixture, name, _ string) error { return syscall.Mkfifo(name, 0o600) },
		"directory":     func(_ *fixture, name, _ string) error { return os.Mkdir(name, 0o700) },
		"link":          func(_ *fixture, name, outside string) error { return os.Symlink(outside, name) },
		"dangling link": func(_ *fixture, name, outside string) error { return os.Symlink(outside+".none", name) },
		"link to an empty file of the right length": func(_ *fixture, name, outside string) error { // an extent here has 64 pages plus two of overhead
			if err := os.Truncate(outside, 66*4096); err != nil {
				return err
			}
			if err := os.WriteFile(outside, make([]byte, 66*4096), 0o600); err != nil {
				return err
			}
			return os.Symlink(outside, name)
		},
		"extent of another log": func(_ *fixture, name, _ string) error {
			other := newDiskFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
			other.start()
			content, err := os.ReadFile(other.extentPath("S0000000.LOG"))
			other.must(err)
			return os.WriteFile(name, content, 0o600)
		},
	} {
		t.Run(scenario, func(t *testing.T) {
			fx := newDiskFixture(t, Spec{Log: extents.Settings{Kind: extents.Linear, Primary: 3, Secondary: 20, FilePages: 64}})
			fx.start()
			fx.define("Q")
			outside := filepath.Join(t.TempDir(), "p")
			fx.must(os.WriteFile(outside, []byte("somebody's"), 0o600))
			foreign := fx.extentPath("S0000004.LOG")
			fx.must(create(fx, foreign, outside))
			before, err := os.ReadFile(outside)
			fx.must(err)
			info, err := os.Lstat(foreign)
			fx.must(err)
			// Write until the log needs the extent whose name is taken.
			for range 40 {
				if _, err = fx.manager.Put(fx.ctx, "Q", persistent(payload(60_000))); err != nil {
					break
				}
			}
			fx.wantReason(err, ResourceProblem)
			fx.clock.advance(time.Hour)
			fx.must(fx.manager.Tick(fx.ctx))
			fx.end()
			fx.reopen()
			fx.start()
			if after, err := os.ReadFile(outside); err != nil || string(after) != string(before) {
				t.Errorf("the link target was modified: %d bytes, %v", len(after), err)
			}
			if after, err := os.Lstat(foreign); err != nil || !os.SameFile(after, info) || after.ModTime() != info.ModTime() {
				t.Errorf("the foreign file was replaced or modified: %v", err)
			}
			fx.must(os.RemoveAll(foreign))
			fx.must(fx.manager.Checkpoint(fx.ctx))
			for range 10 {
				fx.put("Q", payload(60_000))
			}
		})
	}
}

// Foreign files in the log and data directories do not prevent a start.
func TestForeignFilesInLogDirectories(t *testing.T) {
	fx := newDiskFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	for _, dir := range []string{fx.extentPath(""), filepath.Dir(fx.extentPath(""))} {
		dir = strings.TrimSuffix(dir, "/")
		fx.must(os.Symlink("/nowhere/at/all", filepath.Join(dir, "link")))
		fx.must(os.WriteFile(filepath.Join(dir, "notes"), nil, 0))
		fx.must(syscall.Mkfifo(filepath.Join(dir, "pipe"), 0))
	}
	fx.must(os.Symlink("/nowhere/at/all", fx.extentPath("S0000500.LOG")))
	fx.must(os.Symlink("/nowhere/at/all", fx.dataPath("link")))
	fx.start()
	fx.define("Q")
	fx.put("Q", "kept")
	fx.end()
	fx.start()
	fx.wantQueue("Q", "kept")
}
