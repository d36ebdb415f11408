package qmgr

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// otherUserFile makes a file appear to belong to another user.
type otherUserFile struct{ fs.FileInfo }

func (otherUserFile) Sys() any { return otherUserStat }

// A file or directory with the wrong mode or owner prevents a start, even when the test
// runs as root. A restore from a backup must therefore preserve both.
func TestStartChecksPermissions(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.end()
	for _, name := range []string{
		fx.dataPath("qm.ini"), fx.dataPath("amqalchk.fil"), fx.dataPath("queues/Q/q"), fx.dataPath("queues/Q"), fx.dataPath("ssl"), fx.dataPath("."),
		fx.extentPath("S0000000.LOG"), filepath.Join(fx.root, fx.manager.LogDir(), extents.ControlName), filepath.Join(fx.root, fx.manager.LogDir(), "active"),
	} {
		info, err := os.Stat(name)
		fx.must(err)
		fx.must(os.Chmod(name, 0o400))
		_, err = fx.manager.Start(fx.ctx)
		fx.must(os.Chmod(name, info.Mode().Perm()))
		if !errors.Is(err, ErrAccess) && !errors.Is(err, fs.ErrPermission) {
			t.Errorf("Start with read-only %s returned %v, want an access error", name, err)
		}
	}
	fx.start()
	fx.wantQueue("Q", "kept")
	fx.end()

	// A restore by root leaves files with another owner.
	stat := fx.manager.site.Stat
	fx.manager.site.Stat = func(name string) (fs.FileInfo, error) {
		info, err := stat(name)
		if err == nil && filepath.Base(name) == "S0000000.LOG" {
			return otherUserFile{info}, nil
		}
		return info, err
	}
	_, err := fx.manager.Start(fx.ctx)
	if otherUserStat != nil { // nil on platforms without Unix user IDs
		fx.wantError(err, ErrAccess)
	}
	fx.manager.site.Stat = stat
	fx.start()
	fx.wantQueue("Q", "kept")
}
