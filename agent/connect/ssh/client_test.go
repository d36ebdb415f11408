package ssh_test

import (
	"bytes"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newClient(e ssh.Endpoint) *ssh.Client { return new(ssh.Pool).Client(ssh.Settings{Endpoint: e}) }

func sh(script string, args ...string) []string {
	return append([]string{"sh", "-c", script, "sh"}, args...)
}

// run returns the output of a command that must succeed.
func run(t *testing.T, e connect.Executor, argv ...string) string {
	t.Helper()
	result, err := e.Run(t.Context(), argv, nil)
	if err != nil || result.ExitCode != 0 {
		t.Fatalf("%q: exit code %d, %v: %s", argv, result.ExitCode, err, result.Stderr)
	}
	return string(result.Stdout)
}

// A program's input, output and exit code are passed unchanged, and the output of a login
// script is not part of them.
func TestRun(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{LoginScript: `seq 20000; printf Welcome; echo 'stty: no terminal' >&2`})
	client := newClient(server.Endpoint)
	input := bytes.Repeat([]byte("\x00\xff--mqhk-output--\n"), 200_000)
	result, err := client.Run(t.Context(), sh(`cat; printf %s "$1" >&2; exit 3`, "it's\n$HOME"), bytes.NewReader(input))
	if err != nil || !bytes.Equal(result.Stdout, input) || string(result.Stderr) != "it's\n$HOME" || result.ExitCode != 3 {
		t.Errorf("got %d of %d bytes, stderr %q, exit code %d, %v", len(result.Stdout), len(input), result.Stderr, result.ExitCode, err)
	}
	if _, err := client.Run(t.Context(), []string{"true"}, bytes.NewReader(input)); err != nil {
		t.Errorf("unread input: %v", err)
	}
	stream, err := client.Start(t.Context(), sh(`echo part; echo failed >&2; exit 1`))
	must(t, err)
	defer stream.Close()
	if got, err := io.ReadAll(stream); string(got) != "part\n" || err == nil || !strings.Contains(err.Error(), "failed (exit code 1)") {
		t.Errorf("stream: got %q, %v", got, err)
	}
}

func TestSFTP(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{})
	client := newClient(server.Endpoint)
	path := filepath.Join(t.TempDir(), "file")
	must(t, os.WriteFile(path, []byte("content"), 0o600))
	for range 12 { // more than there are sessions
		files, release, err := client.SFTP(t.Context())
		must(t, err)
		file, err := files.Open(path)
		must(t, err)
		if got, err := io.ReadAll(file); string(got) != "content" || err != nil {
			t.Errorf("got %q, %v", got, err)
		}
		release()
	}
}
