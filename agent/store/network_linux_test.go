package store

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// mountSSHFS mounts an empty directory through SFTP, without a network.
func mountSSHFS(t *testing.T) (dir string, server *os.Process) {
	t.Helper()
	sshfs := program.Require(t, "sshfs")
	sftp := program.Require(t, "sftp-server", "/usr/lib/openssh", "/usr/libexec/openssh")
	dir = t.TempDir()
	if _, err := os.Stat("/dev/fuse"); err != nil || syscall.Mount("tmpfs", dir, "tmpfs", 0, "") != nil {
		t.Skip("cannot mount file systems here")
	}
	must(t, syscall.Unmount(dir, syscall.MNT_DETACH))
	before, err := fsys.Device(dir)
	must(t, err)
	script := filepath.Join(t.TempDir(), "ssh")
	must(t, os.WriteFile(script, []byte("exec "+sftp), 0o600))
	cmd := exec.CommandContext(t.Context(), sshfs, "-f", "-o", "dir_cache=no,ssh_command=sh "+script, "host:"+t.TempDir(), dir)
	testrun.Start(t, cmd)
	t.Cleanup(func() {
		_ = cmd.Wait()
		must(t, syscall.Unmount(dir, syscall.MNT_DETACH))
	})
	testrun.Until(t, "sshfs is mounted", func() bool {
		device, err := fsys.Device(dir)
		return err == nil && device != before
	})
	return dir, cmd.Process
}

func TestProgramsStartWhileNetworkStoreHangs(t *testing.T) {
	dir, server := mountSSHFS(t)
	repo := newStore(t, func(c *Config) { c.Path = filepath.Join(dir, "vault") })
	content := bytes.Repeat([]byte("log "), blockSize)
	must(t, lifeOfCopy(t.Context(), repo, 1, content))
	killChild := func() {
		must(t, exec.CommandContext(t.Context(), "pkill", "-KILL", "-f", "^mqhk-store-files "+repo.Path()).Run())
	}
	defer killChild()
	killChild()
	testrun.Until(t, "a new child serves the files", func() bool { return lifeOfCopy(t.Context(), repo, 1, content) == nil })

	source, feed := io.Pipe()
	copied := make(chan error, 1)
	go func() {
		defer source.Close()
		_, err := repo.Put(t.Context(), receiver("AMQA000002"), testMetadata(), source)
		copied <- err
	}()
	_, err := feed.Write(content) // the lock and the content are now open
	must(t, err)
	_, err = tryLock(repo.Path(), filepath.Join(repo.Path(), "ORDERS.qm", lockFileName))
	assertErrorIs(t, err, ErrBusy)

	must(t, server.Signal(syscall.SIGSTOP))
	ended := make(chan error, 1)
	go func() { ended <- exec.CommandContext(t.Context(), "true").Run() }()
	must(t, testrun.Receive(t, ended))

	must(t, server.Signal(syscall.SIGCONT))
	must(t, feed.Close())
	must(t, testrun.Receive(t, copied))
}
