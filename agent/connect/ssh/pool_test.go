package ssh_test

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect/ssh"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

func TestConnectionIsClosedAfterLastUse(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{})
	pool := ssh.NewPool(time.Nanosecond)
	first, second := pool.Client(ssh.Settings{Endpoint: server.Endpoint}), pool.Client(ssh.Settings{Endpoint: server.Endpoint})
	release, err := first.Connect(t.Context())
	must(t, err)
	for range 3 {
		run(t, second, "true")
	}
	if total, _ := server.Connections(); total != 1 {
		t.Errorf("%d connections, want 1", total)
	}
	release()
	testrun.Until(t, "the connection is closed", func() bool { _, open := server.Connections(); return open == 0 })
	run(t, first, "true")
}

// More targets than the server has sessions each run a command while they have a stream open.
func TestManyTargetsShareOneConnection(t *testing.T) {
	for _, config := range []string{"MaxSessions 10", "MaxSessions 6"} {
		server := sshtest.Start(t, sshtest.Options{Config: config})
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		var pool ssh.Pool
		var targets sync.WaitGroup
		for range 25 {
			targets.Go(func() {
				client := pool.Client(ssh.Settings{Endpoint: server.Endpoint})
				stream, err := client.Start(ctx, []string{"head", "-c", "2500000", "/dev/zero"}) // more than the SSH window
				if err != nil {
					t.Error(err)
					return
				}
				defer stream.Close()
				if _, err := client.Run(ctx, []string{"true"}, nil); err != nil {
					t.Error(err)
				}
				if n, err := io.Copy(io.Discard, stream); n != 2500000 || err != nil {
					t.Errorf("read %d bytes, %v", n, err)
				}
			})
		}
		testrun.Wait(t, &targets)
		if total, _ := server.Connections(); total != 1 || len(server.Commands()) != 50 {
			t.Errorf("%s: %d connections and %d commands, want 1 and 50", config, total, len(server.Commands()))
		}
	}
}

// mutedConn discards what is written to it while it is muted.
type mutedConn struct {
	net.Conn
	isMuted *atomic.Bool
}

func (c mutedConn) Write(b []byte) (int, error) {
	if c.isMuted.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// A peer that stops responding fails a command long before the command's deadline, and
// then the next attempt to connect.
func TestDeadPeer(t *testing.T) {
	server := sshtest.Start(t, sshtest.Options{})
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer listener.Close()
	var isMuted atomic.Bool
	go func() {
		for {
			front, err := listener.Accept()
			if err != nil {
				return
			}
			if back, err := net.Dial("tcp", server.Addr()); err == nil {
				go func() { io.Copy(back, front); back.Close() }()
				go func() { io.Copy(mutedConn{front, &isMuted}, back); front.Close() }()
			}
		}
	}()
	settings := ssh.Settings{Endpoint: server.Via(listener.Addr().(*net.TCPAddr).Port), Timeout: 250 * time.Millisecond}
	var client *ssh.Client
	testrun.Until(t, "the timeout suffices to connect", func() bool {
		settings.Timeout *= 2
		client = new(ssh.Pool).Client(settings)
		_, err := client.Run(t.Context(), []string{"true"}, nil)
		return err == nil
	})
	isMuted.Store(true)
	ctx, cancel := context.WithTimeout(t.Context(), 100*time.Second)
	defer cancel()
	for range 2 {
		_, err := client.Run(ctx, []string{"true"}, nil)
		if t.Log(err); err == nil || ctx.Err() != nil {
			t.Fatalf("got %v", err)
		}
	}
}
