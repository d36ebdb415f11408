package netproxy

import (
	"io"
	"net"
	"testing"
	"time"
)

// startEcho returns a proxy to a server that sends back what it receives.
func startEcho(t *testing.T) *Proxy {
	t.Helper()
	listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = listener.Close() })
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go func() {
				_, _ = io.Copy(conn, conn)
				_ = conn.Close()
			}()
		}
	}()
	return Start(t, listener.Addr().String(), 2*time.Millisecond)
}

func dial(t *testing.T, p *Proxy) net.Conn {
	t.Helper()
	conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", p.Addr())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	return conn
}

// echo sends text and returns as much of the response as arrives.
func echo(conn net.Conn, text string) string {
	_, _ = io.WriteString(conn, text)
	response := make([]byte, len(text))
	n, _ := io.ReadFull(conn, response)
	return string(response[:n])
}

func TestCountsAndCuts(t *testing.T) {
	p := startEcho(t)
	first, second := dial(t, p), dial(t, p)
	if got := echo(first, "a") + echo(first, "b") + echo(second, "c"); got != "abc" {
		t.Fatalf("got %q", got)
	}
	if got, want := p.Stats(), (Stats{Connections: 2, RoundTrips: 3, Bytes: [2]int64{3, 3}}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	p.CutAfter(ToClient, 4)
	if got := echo(first, "truncated") + echo(second, "lost"); got != "trun" {
		t.Errorf("with a limit of 4 bytes: got %q", got)
	}
	third := dial(t, p)
	if got := echo(third, "complete"); got != "complete" {
		t.Errorf("on a new connection: got %q", got)
	}
	p.Cut()
	if got := echo(third, "lost"); got != "" || p.Stats().Cuts != 2 {
		t.Errorf("after Cut: got %q, %+v", got, p.Stats())
	}
}

func TestForwardsEndOfStream(t *testing.T) {
	conn := dial(t, startEcho(t))
	_, _ = io.WriteString(conn, "last")
	_ = conn.(*net.TCPConn).CloseWrite()
	if got, err := io.ReadAll(conn); string(got) != "last" || err != nil {
		t.Errorf("got %q, %v", got, err)
	}
}
