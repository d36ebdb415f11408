package multi

import (
	"cmp"
	"context"
	"errors"
	"io"
	"os/exec"
	"path"
	"path/filepath"
	"runtime"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqsc"
)

const defaultDataRoot = "/var/mqm"

// Dial returns a dialer that reaches a queue manager through t. It runs the MQ control
// commands and runmqsc on the queue manager's own host.
func Dial(t connect.HostTransport) connect.Dialer {
	return dialer{t, &statusCache{latest: map[string]logStatus{}}}
}

type dialer struct {
	transport connect.HostTransport
	statuses  *statusCache
}

func (d dialer) Reader(ctx context.Context) (connect.Reader, error) {
	s, err := d.open(ctx, connect.Plan)
	if err != nil {
		return nil, err
	}
	return reader{s}, nil
}

func (d dialer) Writer(ctx context.Context) (connect.Writer, error) {
	s, err := d.open(ctx, connect.Apply)
	if err != nil {
		return nil, err
	}
	if !s.isLocal {
		return remoteWriter{newWriter(s)}, nil
	}
	return newWriter(s), nil
}

// LocalLogPath returns path if the queue manager runs on this machine, and "" otherwise.
// See [connect.Gate.LocalLogPath].
func (d dialer) LocalLogPath(path string) string {
	if !d.transport.IsLocal() {
		return ""
	}
	return path
}

func (d dialer) open(ctx context.Context, mode connect.Mode) (*session, error) {
	host, err := d.transport.OpenHost(ctx, mode)
	if err != nil {
		return nil, err
	}
	host.Timeout = cmp.Or(host.Timeout, connect.DefaultTimeout)
	host.DataRoot = cmp.Or(host.DataRoot, defaultDataRoot)
	return &session{host: host, isLocal: d.transport.IsLocal(), statuses: d.statuses}, nil
}

// session is the connection of one reader or writer to the queue manager's host.
type session struct {
	host     connect.Host
	isLocal  bool
	statuses *statusCache // shared by all sessions of a dialer
}

// Close closes the host.
func (s *session) Close() error { return s.host.Close() }

// defaultBinByOS holds the directory of the MQ commands for each operating system on
// which it is not /opt/mqm/bin.
var defaultBinByOS = map[string]string{"aix": "/usr/mqm/bin", "windows": `C:\Program Files\IBM\MQ\bin64`}

// runMQCommand runs a program of the MQ installation from the host's Bin directory. If
// Bin is empty, the program is searched for in PATH. If it is not found there and the
// host is this machine, the default installation directory is tried.
func (s *session) runMQCommand(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	runFrom := func(dir string) (connect.ExecResult, error) {
		program := path.Join(filepath.ToSlash(dir), argv[0])
		return s.host.Exec.Run(ctx, append([]string{program}, argv[1:]...), stdin)
	}
	result, err := runFrom(s.host.Bin)
	if s.host.Bin == "" && s.isLocal && errors.Is(err, exec.ErrNotFound) {
		dir := cmp.Or(defaultBinByOS[runtime.GOOS], "/opt/mqm/bin")
		// ErrNotSent means that the program could not be started from there either. The
		// first error is then returned.
		if fallback, fallbackErr := runFrom(dir); !errors.Is(fallbackErr, connect.ErrNotSent) {
			return fallback, fallbackErr
		}
	}
	return result, err
}

// statusCache holds the latest log status of each queue manager.
type statusCache struct {
	mu     sync.Mutex
	latest map[string]logStatus
}

// logStatus holds attributes of DISPLAY QMSTATUS. Attributes that were not reported are
// empty.
type logStatus struct {
	path       string // LOGPATH: the directory of the extents
	logType    string // LOGTYPE
	current    string // CURRLOG: the extent being written
	restart    string // RECLOG: the oldest extent that a restart needs
	hasArchLog bool   // ARCHLOG, the oldest extent waiting to be archived, was reported
}

// cacheStatus records the log status if the response contains one. Readers and the writer
// share the cache, so the writer sees the latest status that any reader received.
func (s *session) cacheStatus(queueManager string, parsed mqsc.Response) {
	for _, object := range parsed.Objects {
		if !isQueueManagerObject(object) {
			continue
		}
		if _, ok := object.Get("CURRLOG"); !ok {
			continue
		}
		attribute := func(name string) string { value, _ := object.Get(name); return value }
		status := logStatus{
			path: attribute("LOGPATH"), logType: strings.ToUpper(attribute("LOGTYPE")),
			current: attribute("CURRLOG"), restart: attribute("RECLOG"),
		}
		_, status.hasArchLog = object.Get("ARCHLOG")
		s.statuses.mu.Lock()
		s.statuses.latest[queueManager] = status
		s.statuses.mu.Unlock()
	}
}

// latestStatus returns the cached log status, or the zero value if there is none.
func (s *session) latestStatus(queueManager string) logStatus {
	s.statuses.mu.Lock()
	defer s.statuses.mu.Unlock()
	return s.statuses.latest[queueManager]
}
