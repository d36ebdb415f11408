//go:build unix

package pgtest

import (
	"os"
	"os/exec"
	"os/user"
	"strconv"
	"syscall"
	"testing"
)

// serverAccount gives dir to the user "nobody" and returns that account, if the test runs
// as root.
func serverAccount(tb testing.TB, dir string) *account {
	tb.Helper()
	if os.Geteuid() != 0 {
		return nil
	}
	nobody, err := user.Lookup("nobody")
	must(tb, err)
	uid, err := strconv.ParseInt(nobody.Uid, 10, 64)
	must(tb, err)
	gid, err := strconv.ParseInt(nobody.Gid, 10, 64)
	must(tb, err)
	must(tb, os.Chown(dir, int(uid), int(gid)))
	return &account{uint32(uid), uint32(gid)}
}

func runAs(cmd *exec.Cmd, a *account) {
	if a != nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{Credential: &syscall.Credential{Uid: a.uid, Gid: a.gid}}
	}
}
