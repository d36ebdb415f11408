// Package netproxy is a TCP proxy on the loopback interface for tests. It adds latency,
// counts traffic and cuts connections.
package netproxy

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Direction is the direction in which bytes travel.
type Direction int

// The two directions.
const (
	ToServer Direction = iota
	ToClient
)

// Stats holds the counters of a proxy since its start.
type Stats struct {
	Connections int
	// RoundTrips counts how often the server sent bytes after the client had. If both
	// send at the same time, as SSH does, the count depends on scheduling.
	RoundTrips int
	Bytes      [2]int64 // forwarded, by [Direction]
	Cuts       int      // calls of Cut, and limits of CutAfter that were reached
}

// Proxy forwards connections to one server. It is safe for concurrent use.
type Proxy struct {
	listener net.Listener
	delay    time.Duration // in each direction
	wg       sync.WaitGroup

	mu     sync.Mutex // guards the fields below
	stats  Stats
	limits [2]int64 // the value of stats.Bytes at which to cut; negative for none
	links  map[*link]bool
	// New connections are refused once stats.Cuts has reached refuseFrom, unless that is 0.
	refuseFrom int
}

// link is one proxied connection.
type link struct {
	close          context.CancelFunc
	awaitsResponse bool // the client was the last to send
}

// Start starts a proxy to the server at address ("host:port"), and stops it when the test
// ends. The proxy adds rtt to each round trip, except the TCP handshake.
func Start(tb testing.TB, address string, rtt time.Duration) *Proxy {
	tb.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	listener, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:0")
	p := &Proxy{listener: listener, delay: rtt / 2, limits: [2]int64{-1, -1}, links: map[*link]bool{}}
	tb.Cleanup(func() {
		cancel()
		testrun.Wait(tb, &p.wg)
	})
	if err != nil {
		tb.Fatal(err)
	}
	context.AfterFunc(ctx, func() { _ = listener.Close() })
	p.wg.Go(func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			p.wg.Go(func() { p.serve(ctx, client, address) })
		}
	})
	return p
}

// Addr returns the address of the proxy, as "127.0.0.1:port".
func (p *Proxy) Addr() string { return p.listener.Addr().String() }

// Port returns the port of the proxy.
func (p *Proxy) Port() int { return p.listener.Addr().(*net.TCPAddr).Port }

// Stats returns the counters.
func (p *Proxy) Stats() Stats {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.stats
}

// Cut closes all open connections and discards the bytes in transit. It also cancels
// CutAfter. New connections are still accepted.
func (p *Proxy) Cut() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.stats.Cuts++
	p.limits = [2]int64{-1, -1}
	for l := range p.links {
		l.close()
		delete(p.links, l)
	}
}

// CutAfter lets n more bytes pass in the direction, on all connections together, and
// calls Cut when another byte follows. A negative n cancels the limit.
func (p *Proxy) CutAfter(direction Direction, n int64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if n >= 0 {
		n += p.stats.Bytes[direction]
	}
	p.limits[direction] = n
}

// RefuseAfterCut sets whether new connections are closed at once after the next cut.
func (p *Proxy) RefuseAfterCut(refuse bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.refuseFrom = 0
	if refuse {
		p.refuseFrom = p.stats.Cuts + 1
	}
}

func (p *Proxy) serve(ctx context.Context, client net.Conn, address string) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	context.AfterFunc(ctx, func() { _ = client.Close() })
	l := &link{close: cancel}
	p.mu.Lock()
	if p.refuseFrom > 0 && p.stats.Cuts >= p.refuseFrom {
		p.mu.Unlock()
		return
	}
	p.stats.Connections++
	p.links[l] = true
	p.mu.Unlock()
	server, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return
	}
	context.AfterFunc(ctx, func() { _ = server.Close() })
	var wg sync.WaitGroup
	wg.Go(func() { p.forward(ctx, l, ToServer, client, server) })
	p.forward(ctx, l, ToClient, server, client)
	wg.Wait()
}

// chunk is the result of one read. It has no data at the end of the stream.
type chunk struct {
	data []byte
	due  time.Time
}

// forward copies one direction. It reads ahead while earlier chunks wait for their time,
// so that the delay does not limit throughput.
func (p *Proxy) forward(ctx context.Context, l *link, direction Direction, from, to net.Conn) {
	chunks := make(chan chunk, 4096)
	p.wg.Go(func() {
		defer close(chunks)
		buffer := make([]byte, 128<<10)
		for {
			n, err := from.Read(buffer)
			select {
			case chunks <- chunk{bytes.Clone(buffer[:n]), time.Now().Add(p.delay)}:
			case <-ctx.Done():
				return
			}
			if err != nil {
				return
			}
		}
	})
	for c := range chunks {
		time.Sleep(time.Until(c.due))
		if len(c.data) == 0 {
			_ = to.(*net.TCPConn).CloseWrite()
			return
		}
		n, isOpen := p.admit(l, direction, len(c.data))
		_, err := to.Write(c.data[:n])
		if isOpen && n < len(c.data) {
			p.Cut()
		}
		if err != nil || n < len(c.data) {
			l.close()
			return
		}
	}
}

// admit counts up to n bytes as forwarded, and returns how many may pass.
func (p *Proxy) admit(l *link, direction Direction, n int) (admitted int, isOpen bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.links[l] {
		return 0, false
	}
	if limit := p.limits[direction]; limit >= 0 {
		n = int(min(int64(n), limit-p.stats.Bytes[direction]))
	}
	p.stats.Bytes[direction] += int64(n)
	if direction == ToClient && l.awaitsResponse {
		p.stats.RoundTrips++
	}
	l.awaitsResponse = direction == ToServer
	return n, true
}
