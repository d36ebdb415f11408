package multi

import (
	"cmp"
	"context"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqsc"
)

const defaultRoot = "/var/mqm"

// Dial returns a dialer that reaches a queue manager through t. It uses the MQ
// control commands and runmqsc in bindings mode.
func Dial(t connect.HostTransport) connect.Dialer {
	return dialer{t, &readings{newest: map[string]reading{}}}
}

type dialer struct {
	transport connect.HostTransport
	statuses  *readings
}

func (d dialer) Reader(ctx context.Context) (connect.Reader, error) {
	m, err := d.open(ctx, connect.Plan)
	if err != nil {
		return nil, err
	}
	return reader{m}, nil
}

func (d dialer) Writer(ctx context.Context) (connect.Writer, error) {
	m, err := d.open(ctx, connect.Apply)
	if err != nil {
		return nil, err
	}
	return newWriter(m), nil
}

// LocalLogPath supports [connect.Gate.LocalLogPath].
func (d dialer) LocalLogPath(path string) string {
	if !d.transport.IsLocal() {
		return ""
	}
	return path
}

func (d dialer) open(ctx context.Context, mode connect.Mode) (*machine, error) {
	host, err := d.transport.OpenHost(ctx, mode)
	if err != nil {
		return nil, err
	}
	host.Timeout = cmp.Or(host.Timeout, connect.DefaultTimeout)
	host.DataRoot = cmp.Or(host.DataRoot, defaultRoot)
	return &machine{host: host, isLocal: d.transport.IsLocal(), said: d.statuses}, nil
}

// session is the open host of one reader or writer.
type machine struct {
	host    connect.Host
	isLocal bool
	said    *readings // shared by all sessions of a dialer
}

// Close closes the host.
func (m *machine) Close() error { return m.host.Close() }

// readings are the newest of each queue manager.
type readings struct {
	mu     sync.Mutex
	newest map[string]reading
}

// reading is what a queue manager last said of its log. Empty: not told.
type reading struct {
	path                    string // LOGPATH
	logType                 string
	current, restart, media string // names of extents
	// ARCHLOG: the oldest that waits to be reported, and whether it was shown.
	waiting  string
	archives bool
}

// notice remembers what an answer says of the log, whoever asked: a writer goes
// by the newest that anybody got.
func (m *machine) notice(queueManager string, said mqsc.Answer) {
	for _, object := range said.Objects {
		if !aboutManager(object) {
			continue
		}
		if _, ok := object.Get("CURRLOG"); !ok {
			continue
		}
		text := func(name string) string { value, _ := object.Get(name); return value }
		r := reading{
			path: text("LOGPATH"), logType: strings.ToUpper(text("LOGTYPE")),
			current: text("CURRLOG"), restart: text("RECLOG"), media: text("MEDIALOG"),
		}
		r.waiting, r.archives = object.Get("ARCHLOG")
		m.said.mu.Lock()
		m.said.newest[queueManager] = r
		m.said.mu.Unlock()
	}
}

// newest gives the newest reading of a queue manager's log; that of one that was
// never read tells nothing.
func (m *machine) newest(queueManager string) reading {
	m.said.mu.Lock()
	defer m.said.mu.Unlock()
	return m.said.newest[queueManager]
}
