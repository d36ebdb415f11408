//go:build unix

package simulator

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestSimServe(t *testing.T) {
	t.Parallel()
	estate, password := servetest.NewEstate(t), filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(password, []byte("secret\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	serve := func(listen string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "sim", "serve", "--estate", estate, "--listen", listen, "--user", "admin", "--password-file", password)
		cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
		return cmd
	}
	server := serve("127.0.0.1:0")
	stdout, _ := server.StdoutPipe()
	testrun.Start(t, server)
	line, _ := bufio.NewReader(stdout).ReadString('\n')
	_, address, _ := strings.Cut(line, "https://")
	address, _, _ = strings.Cut(address, ". ")
	if out, err := serve(address).CombinedOutput(); err == nil || !strings.Contains(string(out), "--listen: listen tcp 127.0.0.1:") {
		t.Errorf("second server on %q: %v: %s", address, err, out)
	}
	server.Process.Signal(syscall.SIGTERM)
	if err := server.Wait(); err != nil {
		t.Errorf("after SIGTERM: %v", err)
	}
}
