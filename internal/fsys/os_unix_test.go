//go:build unix && !aix

package fsys_test

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Open and OpenWrite reject pipes, directories and sockets without blocking. They follow
// symbolic links only for reading.
func TestOnlyRegularFilesAreOpened(t *testing.T) {
	root := t.TempDir()
	d := fsys.Dir(root)
	t.Chdir(root) // socket paths have a short length limit
	socket, err := (&net.ListenConfig{}).Listen(t.Context(), "unix", "socket")
	err = errors.Join(err,
		os.WriteFile("file", []byte("content"), 0o600),
		syscall.Mkfifo("pipe", 0o600),
		os.Mkdir("folder", 0o700),
		os.Symlink("file", "link"),
		os.Symlink("none", "dangling"))
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	for name, c := range map[string]struct{ read, write error }{
		"file": {}, "pipe": {fsys.ErrNotRegular, fsys.ErrNotRegular}, "folder": {fsys.ErrNotRegular, fsys.ErrNotRegular},
		"socket": {fsys.ErrNotRegular, fsys.ErrNotRegular},
		"link":   {nil, fsys.ErrNotRegular}, "dangling": {fs.ErrNotExist, fsys.ErrNotRegular},
	} {
		done := make(chan struct{})
		go func() {
			defer close(done)
			for _, try := range []struct {
				open func(string) (fsys.File, error)
				want error
			}{{d.Open, c.read}, {d.OpenWrite, c.write}} {
				f, err := try.open(name)
				if !errors.Is(err, try.want) {
					t.Errorf("%s: %v, want %v", name, err, try.want)
				}
				if err == nil {
					_ = f.Close()
				}
			}
		}()
		testrun.Receive(t, done)
	}
	if _, err := d.Create("dangling"); !errors.Is(err, fs.ErrExist) {
		t.Errorf("Create through a dangling link: got %v, want fs.ErrExist", err)
	}
}
