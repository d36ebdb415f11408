package local

import (
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/testutil/hosttools"
)

func TestInodesAndAccess(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, fx *fixture) {
		dir := t.TempDir()
		if err := syscall.Mount("tmpfs", dir, "tmpfs", 0, "size=1m,nr_inodes=50"); err != nil {
			t.Skip("cannot mount a file system: ", err)
		}
		defer func() { must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) }()
		inodes := disk.Inodes{Total: 50, Free: 49}
		if strings.HasSuffix(t.Name(), hosttools.AIX) || strings.HasSuffix(t.Name(), hosttools.POSIX) {
			inodes = disk.Inodes{}
		}
		for _, step := range []struct {
			flags uintptr
			want  disk.Access
		}{
			{0, disk.ReadWrite},
			{syscall.MS_RDONLY | syscall.MS_BIND, disk.ReadWrite}, // only this view of it is read-only
			{syscall.MS_RDONLY, disk.ReadOnly},
		} {
			must(t, syscall.Mount("", dir, "", syscall.MS_REMOUNT|step.flags, ""))
			measured, err := fx.files.Disks(t.Context(), dir)
			must(t, err)
			got := observe.ParseDisks(observe.FormatDisks(measured))
			if len(got) != 1 || got[0].Access != step.want || got[0].Inodes != inodes {
				t.Errorf("got %+v, want %s and %+v", got, step.want, inodes)
			}
		}
	})
}
