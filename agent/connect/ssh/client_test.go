package ssh_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/internal/testutil/netproxy"
	"github.com/mqhk/mqhk/internal/testutil/program"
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

// wantError checks that err wraps target, is one line and contains the texts.
func wantError(t *testing.T, err, target error, texts ...string) {
	t.Helper()
	if !errors.Is(err, target) || strings.Contains(err.Error(), "\n") {
		t.Fatalf("got error %v, want one line that wraps %q", err, target)
	}
	t.Log(err)
	for _, text := range texts {
		if !strings.Contains(err.Error(), text) {
			t.Errorf("the error lacks %q", text)
		}
	}
}

// untilTestEnds is a script that keeps running as long as the directory $1 exists.
const untilTestEnds = `while test -d "$1"; do sleep 0.1; done`

// A program's input, output and exit code are passed unchanged, and the output of a login
// script is not part of them.
func TestRun(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{LoginScript: `seq 20000; printf Welcome; echo 'stty: no terminal' >&2`})
	client := newClient(server.Endpoint)
	input := bytes.Repeat([]byte("\x00\xff--mqhk-output--\n"), 200_000)
	result, err := client.Run(connect.ExpectList(t.Context()), sh(`cat; printf %s "$1" >&2; exit 3`, "it's\n$HOME"), bytes.NewReader(input))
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

func TestFailedInputOrKilledProgramIsAnError(t *testing.T) {
	client := newClient(sshtest.Start(t, sshtest.Options{}).Endpoint)
	broken := &connect.ExitError{Code: 1} // as from a store of kind "command"
	_, err := client.Run(t.Context(), []string{"cat"}, iotest.ErrReader(broken))
	wantError(t, err, broken)
	if _, err := client.Run(t.Context(), sh(`echo part; kill -TERM $$`), nil); err == nil || errors.Is(err, connect.ErrNotSent) {
		t.Errorf("killed program: got %v", err)
	}
	_, err = client.Run(t.Context(), []string{"head", "-c", "70000000", "/dev/zero"}, nil)
	wantError(t, err, connect.ErrOutputTooLong)
}

// Output is incomplete after a lost connection, even if the exit status has arrived. The
// command is not repeated, and the next one gets a new connection.
func TestLostConnection(t *testing.T) {
	for name, script := range map[string]string{
		"before the exit status": `echo $PPID; ` + untilTestEnds,
		"after the exit status":  `echo $$; (` + untilTestEnds + `) &`,
	} {
		t.Run(name, func(t *testing.T) {
			server := sshtest.Start(t, sshtest.Options{})
			proxy := netproxy.Start(t, server.Addr(), 0)
			client := newClient(server.Via(proxy.Port()))
			stream, err := client.Start(t.Context(), sh(script, server.Dir))
			must(t, err)
			defer stream.Close()
			pid := make([]byte, 32)
			n, err := stream.Read(pid)
			must(t, err)
			if strings.HasSuffix(script, "&") { // sshd sends the status when it reaps the process
				run(t, client, sh(`while kill -0 $1; do sleep 0.01; done`, string(pid[:n]))...)
			}
			proxy.Cut()
			_, err = io.ReadAll(stream)
			wantError(t, err, connect.ErrStillRunning)
			if errors.Is(err, connect.ErrNotSent) {
				t.Error("the command is reported as not sent")
			}
			run(t, client, "true")
			if got := strings.Count(strings.Join(server.Commands(), ""), untilTestEnds); got != 1 {
				t.Errorf("the command was sent %d times", got)
			}
		})
	}
}

func TestCanceledCommandIsNotSent(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{})
	client := newClient(server.Endpoint)
	run(t, client, "true")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for range 20 { // more than there are sessions
		_, err := client.Run(ctx, []string{"false"}, nil)
		if !errors.Is(err, connect.ErrNotSent) {
			t.Fatalf("got %v", err)
		}
	}
	run(t, client, "true")
	if got := server.Commands(); len(got) != 2 {
		t.Errorf("the server received %q", got)
	}
}

func TestSudo(t *testing.T) {
	client := func(server *sshtest.Server, user string) *ssh.Client {
		return new(ssh.Pool).Client(ssh.Settings{Endpoint: server.Endpoint, SudoUser: user})
	}
	t.Run("fake", func(t *testing.T) {
		bin := t.TempDir()
		must(t, os.WriteFile(filepath.Join(bin, "sudo"), []byte(`#!/bin/sh
test "$1 $2 $3 $4 $5" = "-n -u mqm -- /bin/sh" || { echo 'sudo: a password is required' >&2; exit 1; }
shift 4; AS=mqm exec "$@"`), 0o700))
		server := sshtest.Start(t, sshtest.Options{Path: bin})
		if got := run(t, client(server, "mqm"), "printenv", "AS"); got != "mqm\n" {
			t.Errorf("got %q", got)
		}
		_, err := client(server, "other").Run(t.Context(), []string{"true"}, nil)
		wantError(t, err, connect.ErrNotSent, "a password is required", server.User+" ALL=(other) NOPASSWD: /bin/sh")
	})
	t.Run("real", func(t *testing.T) {
		if os.Geteuid() != 0 {
			t.Skip("only root may use sudo without an entry in sudoers")
		}
		program.Require(t, "sudo")
		host := openHost(t, client(sshtest.Start(t, sshtest.Options{}), "nobody"))
		result, err := host.Exec.Run(t.Context(), sh("id -un; cat"), strings.NewReader("input"))
		if string(result.Stdout) != "nobody\ninput" || err != nil {
			t.Errorf("got %q, %v", result.Stdout, err)
		}
	})
}

func TestEndlessOutput(t *testing.T) {
	for _, test := range []struct{ login, script string }{{"", "yes"}, {"", "yes >&2"}, {"yes", "true"}} {
		client := newClient(sshtest.Start(t, sshtest.Options{LoginScript: test.login}).Endpoint)
		_, err := client.Run(t.Context(), sh(test.script), nil)
		wantError(t, err, connect.ErrOutputTooLong, "may still be running")
	}
}
