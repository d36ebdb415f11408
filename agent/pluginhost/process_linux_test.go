package pluginhost

import (
	"crypto/tls"
	"log/slog"
	"os"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// openPidfd returns a descriptor that becomes readable when the process exits. Unlike a
// PID, it is not confused by reuse or zombies.
func openPidfd(t *testing.T, pid int) int {
	t.Helper()
	fd, err := unix.PidfdOpen(pid, 0)
	if err != nil {
		t.Skipf("pidfd_open(%d): %v", pid, err)
	}
	t.Cleanup(func() { _ = unix.Close(fd) })
	return fd
}

// exitsWithin reports whether the process of a pidfd exits within timeout.
func exitsWithin(t *testing.T, fd int, timeout time.Duration) bool {
	t.Helper()
	for {
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}, int(timeout.Milliseconds()))
		if err == unix.EINTR {
			continue
		}
		if err != nil {
			t.Fatal(err)
		}
		return n == 1
	}
}

// Stop kills a plugin that has been suspended by SIGSTOP. startPlugin (see
// process_test.go) checks that the process is gone; its string argument selects a
// behaviour of fakePlugin. With "nothing", the plugin has no special behaviour.
func TestStopKillsSuspendedPlugin(t *testing.T) {
	t.Parallel()
	const timeout = 200 * time.Millisecond
	p := startPlugin(t, "nothing", Settings{StopTimeout: timeout})
	if err := unix.Kill(p.PID(), unix.SIGSTOP); err != nil {
		t.Fatal(err)
	}
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
}

func TestStopKillsPluginChild(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "leave a child", Settings{})
	plan, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
	if err != nil {
		t.Fatal(err)
	}
	pid, err := strconv.Atoi(plan.Objects[0].Name) // the plugin returns its child's PID as the name of an object
	if err != nil {
		t.Fatal(err)
	}
	child := openPidfd(t, pid)
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
	if !exitsWithin(t, child, time.Minute) {
		t.Error("the plugin's child is still running")
	}
}

// If a plugin's file is replaced after it was hashed, the hashed content still runs: the
// fake plugin exits with status 3, whereas the replacement would exit with status 9.
func TestHashedFileRunsAfterReplacement(t *testing.T) {
	t.Parallel()
	path := t.TempDir() + "/plugin"
	copyFile(t, os.Args[0], path)
	opened, err := openBinary(path, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	// Replace the file between hashing and starting.
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte("#!/bin/sh\nexit 9\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	defer opened.close()
	// Start the process by hand, without the handshake that Start would wait for.
	env := []string{envPlugin + "=exit before handshake"} // makes the fake plugin exit with status 3
	c := newChild(Source{Name: "fake"}, opened, env, t.TempDir(), newOutputLog(slog.DiscardHandler, "fake", 200))
	if err := c.start(); err != nil {
		t.Fatal(err)
	}
	defer c.closeLifeline()
	if exit, exited := c.waitExit(time.Minute); !exited || exit != "exit status 3" {
		t.Errorf("waitExit = %q, %t; want exit status 3", exit, exited)
	}
}

func copyFile(t *testing.T, from, to string) {
	t.Helper()
	data, err := os.ReadFile(from)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(to, data, 0o700); err != nil {
		t.Fatal(err)
	}
}

// Another local process that reaches the socket must not be able to call the plugin.
func TestPluginRequiresClientCertificate(t *testing.T) {
	t.Parallel()
	p := startPlugin(t, "nothing", Settings{})
	addr := p.client.ReattachConfig().Addr
	conn, err := tls.Dial(addr.Network(), addr.String(), &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"h2"}}) //nolint:gosec // the server is not under test
	if err == nil {
		defer conn.Close()
		_, err = conn.Read(make([]byte, 1)) // in TLS 1.3 the alert follows the handshake
	}
	if err == nil || !strings.Contains(err.Error(), "certificate required") {
		t.Errorf("connecting without a certificate: got %v, want \"certificate required\"", err)
	}
}
