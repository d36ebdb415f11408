package multidriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os/exec"
	"path"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const (
	mqsIniName     = "mqs.ini"
	qmIniName      = "qm.ini"
	logControlFile = "amqhlctl.lfh" // in or next to every log directory
)

// Dial returns a dialer that reaches a queue manager through t. It runs the MQ control
// commands and runmqsc on the queue manager's own host.
func Dial(t connect.HostTransport) connect.Dialer {
	return dialer{t, newHostCache()}
}

type dialer struct {
	transport connect.HostTransport
	cache     *hostCache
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
	s := &session{host: host, isLocal: d.transport.IsLocal(), cache: d.cache}
	// A prefix has no connection that could be opened, so this first command tests it. Its result
	// is cached until the connection is lost.
	ctx, cancel := context.WithTimeout(ctx, host.Timeout)
	defer cancel()
	if _, err := s.relocation(ctx); errors.Is(err, connect.ErrUnreachable) {
		return nil, errors.Join(errors.Unwrap(err), s.Close())
	}
	return s, nil
}

// session is the connection of one reader or writer to the queue manager's host.
type session struct {
	host    connect.Host
	isLocal bool
	cache   *hostCache // shared by all sessions of a dialer
	batch   batchState
	lost    atomic.Pointer[error] // why a query did not reach the host; no further one is sent
}

// Close closes the host.
func (s *session) Close() error { return s.host.Close() }

// hostCache holds what sessions have learned about a host. Its keys are queue manager names.
type hostCache struct {
	relocation atomic.Pointer[relocation]
	qmIni      atomic.Pointer[string] // the path of the qm.ini that was last read
	mqsIni     atomic.Pointer[[]byte] // its content when it was last read
	loginTurn  chan struct{}          // full while runmqsc runs with a password

	mu         sync.Mutex
	statuses   map[string]logStatus
	bins       map[string]string
	rejections map[string]rejection
}

func newHostCache() *hostCache {
	return &hostCache{
		loginTurn: make(chan struct{}, 1),
		statuses:  map[string]logStatus{}, bins: map[string]string{}, rejections: map[string]rejection{},
	}
}

// logStatus holds attributes of DISPLAY QMSTATUS. Attributes that were not reported are
// empty.
type logStatus struct {
	path       string // LOGPATH: the directory of the extents
	logType    string // LOGTYPE
	current    string // CURRLOG: the extent being written
	hasArchLog bool   // ARCHLOG, the oldest extent waiting to be archived, is known

	received time.Time // by the clock of this machine
	timedOut time.Time // when a later query for the status has timed out
}

// isBusy reports whether the queue manager is writing an extent, or is about to. On Windows,
// it could fail to open a file that mqhk has open at that moment.
func (s logStatus) isBusy(extent string) bool {
	_, err := closedExtentNumber(extent, s)
	return err != nil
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
		status := logStatus{path: attribute("LOGPATH"), logType: strings.ToUpper(attribute("LOGTYPE")), current: attribute("CURRLOG")}
		_, status.hasArchLog = multi.OldestUnarchived(object)
		status.received = time.Now()
		s.cache.mu.Lock()
		s.cache.statuses[queueManager] = status
		s.cache.mu.Unlock()
	}
}

func (s *session) noteStatusTimeout(queueManager string) {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	status := s.cache.statuses[queueManager]
	status.timedOut = time.Now()
	s.cache.statuses[queueManager] = status
}

// latestStatus returns the cached log status, or the zero value if there is none.
func (s *session) latestStatus(queueManager string) logStatus {
	s.cache.mu.Lock()
	defer s.cache.mu.Unlock()
	return s.cache.statuses[queueManager]
}

// reader answers queries by running runmqsc and MQ control commands, such as dspmq, and
// by reading files on the queue manager's host.
type reader struct{ *session }

// Close implements [connect.Reader].
func (r reader) Close() error {
	if lost := r.lost.Load(); lost != nil {
		return errors.Join(*lost, r.session.Close())
	}
	return r.session.Close()
}

var errUnsupportedQuery = errors.New("unsupported query")

// validQueueManagerName matches the names that MQ allows. No other name is put on a
// command line.
var validQueueManagerName = lazyregexp.New(`^[A-Za-z0-9._/%]{1,48}$`)

// Query runs one query. Queries about the agent's own state, such as holds and notes, get
// an empty response; see [connect.WithAgentState].
func (r reader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case q.Language == connect.Writable:
		return mq.Response{}, connect.QueryAccess(ctx, r.host.Exec, q, q.Text)
	case q.Language == connect.Executable:
		bin := r.bin(q.QueueManager)
		program := path.Join(bin, q.Text)
		if runtime.GOOS == "windows" && r.isLocal && bin != "" { // there is no sh
			if _, err := exec.LookPath(program); err != nil {
				return mq.Response{}, r.queryError(ctx, q, err)
			}
		}
		return mq.Response{}, connect.QueryAccess(ctx, r.host.Exec, q, program)
	case q.Language == mq.Sidecar && validQueueManagerName.MatchString(q.QueueManager): // only the agent can send it
	case err != nil:
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: err.Error()}
	case class != classify.Display:
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: "it is not a display command (class: " + class.String() + ")"}
	case !validQueueManagerName.MatchString(q.QueueManager):
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: fmt.Sprintf("%q is not a valid queue manager name", q.QueueManager)}
	case ctx.Err() != nil:
		return mq.Response{}, ctx.Err()
	}
	if lost := r.lost.Load(); lost != nil {
		return mq.Response{}, r.queryError(ctx, q, *lost)
	}
	if response, ok := r.queryInBatch(ctx, q); ok {
		return response, nil
	}
	r.readAheadOf(ctx, q)
	body, err := r.queryAlone(ctx, q)
	if errors.Is(err, connect.ErrUnreachable) {
		r.lost.Store(&err)
		r.cache.relocation.Store(nil)
	}
	if err != nil {
		return mq.Response{}, r.queryError(ctx, q, err)
	}
	return mq.Response{Body: body, At: r.host.Now()}, nil
}

// queryAlone sends q again if the connection breaks, because a query changes nothing.
func (s *session) queryAlone(ctx context.Context, q mq.Query) ([]byte, error) {
	ctx, cancel := context.WithTimeout(connect.ExpectResponse(ctx, q), s.timeout(q))
	defer cancel()
	body, err := s.dispatch(ctx, q)
	if !errors.Is(err, connect.ErrUnreachable) || ctx.Err() != nil {
		return body, err
	}
	body, secondErr := s.dispatch(ctx, q)
	if secondErr != nil && ctx.Err() != nil { // the first attempt may have left it too little time
		return nil, err
	}
	return body, secondErr
}

// disksTimeout leaves a watch, which has one minute, the time to measure again without a hung mount.
const disksTimeout = 20 * time.Second

func (s *session) timeout(q mq.Query) time.Duration {
	if isDump(q) {
		return max(s.host.Timeout, dumpTimeout)
	}
	if q.Language == mq.Space && strings.Contains(q.Text, mq.SpaceSeparator) {
		return min(s.host.Timeout, disksTimeout)
	}
	return s.host.Timeout
}

func (s *session) dispatch(ctx context.Context, q mq.Query) ([]byte, error) {
	switch q.Language {
	case mq.MQSC:
		response, _, err := s.runmqsc(ctx, q.QueueManager, q.Text)
		return response.Body, err
	case mq.CTL:
		if isDump(q) {
			return s.dump(ctx, q)
		}
		return s.runControl(ctx, q.QueueManager, q.Text)
	case mq.File:
		if _, name := mq.SplitPath(q.Text); name == mqsIniName { // only the connection knows where it is
			return s.readMQSIni(ctx)
		}
		return s.readFile(ctx, q.Text)
	case mq.Sidecar:
		return s.readSidecar(ctx, q.QueueManager)
	case mq.LogDir, mq.DirID, mq.Heads:
		if q.Language == mq.DirID && q.Text == observe.DataDirectory {
			r, err := s.relocation(ctx)
			if err != nil {
				return nil, err
			}
			q.Text = s.dataRoot(r)
		}
		return connect.QueryDirectory(ctx, s.host.Files.Directories(), q)
	case mq.Zeroed:
		return s.host.Files.Zeroed(ctx, q.Text, s.latestStatus(q.QueueManager).isBusy)
	case mq.Space:
		return s.space(ctx, strings.Split(q.Text, mq.SpaceSeparator))
	case mq.Store, mq.Note, mq.Hold, mq.History:
		return nil, nil
	default:
		return nil, errUnsupportedQuery
	}
}

func (s *session) space(ctx context.Context, paths []string) ([]byte, error) {
	for i, name := range paths {
		if name != string(disk.Errors) && name != string(disk.Trace) {
			continue
		}
		r, err := s.relocation(ctx)
		if err != nil {
			return nil, err
		}
		paths[i] = mq.JoinPath(s.dataRoot(r), name)
	}
	disks, err := s.host.Files.Disks(ctx, paths...)
	switch {
	case err != nil:
		return nil, err
	case len(paths) > 1:
		for i, name := range paths {
			disks[i].Name = name
		}
		return observe.FormatDisks(disks), nil
	case disks[0].Error != "":
		return nil, errors.New(disks[0].Error)
	}
	return fmt.Appendf(nil, "size %d\nfree %d\n", disks[0].Size, disks[0].Free), nil
}

// queryError converts err to one of the errors of [mq.Querier].
func (s *session) queryError(ctx context.Context, q mq.Query, err error) error {
	var exitErr *connect.ExitError
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, errDumpOptions):
		return &mq.RefusedError{Query: q, Reason: err.Error()}
	case errors.Is(err, errUnsupportedQuery), q.Language == mq.File && errors.Is(err, fs.ErrNotExist):
		return &mq.NoResponseError{Query: q}
	case errors.Is(err, context.DeadlineExceeded):
		if q.Language == mq.MQSC && q.Text == queries.Status {
			s.noteStatusTimeout(q.QueueManager)
		}
		return &mq.TimeoutError{Query: q, After: s.timeout(q)}
	case errors.As(err, &exitErr):
		body := append([]byte(exitErr.Error()+"\n"), exitErr.Output...)
		return &mq.QueryError{Query: q, Body: body}
	default:
		return &mq.QueryError{Query: q, Body: []byte(err.Error() + "\n")}
	}
}

// allowedQueryCommands lists the programs that a query may run. None of them changes
// anything, whatever its arguments, or prints message bodies.
var allowedQueryCommands = []string{"dspmq", "dspmqaut", "dspmqver", "dspmqinf", "dspmqinst", "dspmqtrn", "dspmqfls", "id"}

var qmnamePattern = lazyregexp.New(`\bQMNAME\(([^)]*)\)`)

// runControl runs a read-only control command. A nonzero exit code is a
// [*connect.ExitError].
func (s *session) runControl(ctx context.Context, queueManager, text string) ([]byte, error) {
	args, err := classify.ControlArgs(text)
	if err != nil {
		return nil, err
	}
	name := strings.ToLower(args[0])
	if !slices.Contains(allowedQueryCommands, name) {
		return nil, errUnsupportedQuery
	}
	args[0] = name
	var result connect.ExecResult
	if name == "id" { // id is not an MQ command, so it is not in the MQ directory
		result, err = s.host.Exec.Run(ctx, args, nil)
	} else {
		result, err = s.runMQCommand(ctx, queueManager, args, nil)
	}
	switch {
	case err != nil:
		return nil, err
	case result.ExitCode != 0:
		return nil, connect.NewExitError(result)
	case name == "dspmq" && slices.Contains(args, queueManager):
		return result.Stdout, checkQMNames(result.Stdout, queueManager)
	}
	return result.Stdout, nil
}

// checkQMNames returns an error if the output of dspmq names another queue manager.
func checkQMNames(output []byte, queueManager string) error {
	for _, match := range qmnamePattern.FindAllSubmatch(output, -1) {
		if string(match[1]) != queueManager {
			return fmt.Errorf("the response is about queue manager %q, not %s", match[1], queueManager)
		}
	}
	return nil
}
