package multidriver

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// writer implements [connect.Writer] for the queue managers of one host. It deletes,
// copies and restores log extents as files. Before each operation it checks the extent
// against the queue manager's last known status (see [logStatus]):
//
//   - CURRLOG is the extent being written. Older extents are called closed.
//   - ARCHLOG is the oldest extent that has yet to be marked as archived.
type writer struct {
	platform.Unsupported
	*session
	sem     *semaphore.Weighted // serializes operations and guards the fields below
	logDirs map[string]*logDir  // by queue manager
	closed  bool
}

var _ connect.Writer = (*writer)(nil)

func newWriter(s *session) *writer {
	return &writer{session: s, sem: semaphore.NewWeighted(1), logDirs: map[string]*logDir{}}
}

// lock waits for exclusive use of the writer.
func (w *writer) lock(ctx context.Context) error {
	if err := w.sem.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("%w: %w", connect.ErrNotSent, err)
	}
	if w.closed {
		w.unlock()
		return fmt.Errorf("%w: connection: %w", connect.ErrNotSent, fs.ErrClosed)
	}
	return nil
}

// Clock returns the clock of a simulated target, or nil for a real one. [connect.ClockOf] calls it.
func (w *writer) Clock() connect.Clock { return w.host.Clock }

func (w *writer) unlock() { w.sem.Release(1) }

// Close waits for the current operation, then closes the directories and the host.
func (w *writer) Close() error {
	_ = w.sem.Acquire(context.Background(), 1) // fails only if the context ends
	defer w.unlock()
	if w.closed {
		return nil
	}
	w.closed = true
	return errors.Join(w.closeLogDirs(), w.session.Close())
}

// closeLogDirs closes the log directories. They are located again when needed.
func (w *writer) closeLogDirs() error {
	var errs []error
	for name, dir := range w.logDirs {
		errs = append(errs, dir.Close())
		delete(w.logDirs, name)
	}
	return errors.Join(errs...)
}

// Do runs an MQSC command or rcdmqimg, which records media images.
func (w *writer) Do(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	class, _, err := classify.Classify(c.Language, c.Text)
	switch {
	case err != nil:
		return connect.Refuse(c, err.Error())
	case class != classify.Change:
		return connect.Refuse(c, "it is not a change command (class: "+class.String()+")")
	case !validQueueManagerName.MatchString(c.QueueManager):
		return connect.Refuse(c, fmt.Sprintf("%q is not a valid queue manager name", c.QueueManager))
	}
	argv, err := classify.ControlArgs(c.Text)
	switch {
	case c.Language == mq.MQSC: // sent to runmqsc on standard input
	case c.Language != mq.CTL || err != nil || !strings.EqualFold(argv[0], "rcdmqimg"):
		return connect.Refuse(c, "only MQSC commands and rcdmqimg can be sent to Multiplatforms")
	default:
		if err := checkControlScope(c.QueueManager, c.Text); err != nil {
			return connect.Refuse(c, err.Error())
		}
		argv[0] = "rcdmqimg"
	}
	if err := w.lock(ctx); err != nil {
		return mq.Response{}, sdk.Failed, fmt.Errorf("%s: %w", c.Text, err)
	}
	defer w.unlock()
	if c.Language == mq.MQSC {
		return w.sendMQSC(ctx, c)
	}
	start := time.Now()
	ctx, cancel := withDefaultTimeout(ctx, imageTimeout)
	defer cancel()
	result, err := w.recordImages(connect.ExpectList(ctx), c.QueueManager, argv)
	return commandOutcome(ctx, c, start, mq.Response{Body: result.CombinedOutput(), At: w.host.Now()}, err)
}

func (w *writer) sendMQSC(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	start := time.Now()
	ctx, cancel := withDefaultTimeout(ctx, w.host.Timeout)
	defer cancel()
	response, _, err := w.runmqsc(ctx, c.QueueManager, c.Text)
	return commandOutcome(ctx, c, start, response, err)
}

// imageTimeout limits rcdmqimg if the context has no deadline. Recording the media image
// of a queue with many messages takes a long time.
const imageTimeout = time.Hour

// withDefaultTimeout adds a timeout to a context that has no deadline.
func withDefaultTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return context.WithCancel(ctx)
	}
	return context.WithTimeout(ctx, timeout)
}

// commandOutcome converts the error from running a command to the results of Do. A
// command that was rejected or not started changed nothing; after any other error the
// outcome is unknown. After a timeout the command is no longer running (JobEnded),
// because the transport kills it, unless the transport reports otherwise.
func commandOutcome(ctx context.Context, c sdk.Command, start time.Time, response mq.Response, err error) (mq.Response, sdk.State, error) {
	var exitErr *connect.ExitError
	switch {
	case err == nil:
		return response, sdk.Done, nil
	case errors.As(err, &exitErr):
		response.Body = exitErr.Output
		return response, sdk.Failed, &connect.MessageError{ID: exitErr.MessageID, Text: exitErr.Error(), Request: c.Text, ExitCode: exitErr.Code}
	case errors.Is(err, connect.ErrNotSent):
		return response, sdk.Failed, fmt.Errorf("%s: %w: %w", c.Text, connect.ErrNotSent, err)
	case ctx.Err() != nil, errors.Is(err, context.DeadlineExceeded):
		return response, sdk.Unknown, &connect.TimeoutError{Command: c, After: time.Since(start), JobEnded: !errors.Is(err, connect.ErrStillRunning), Err: err}
	default:
		return response, sdk.Unknown, fmt.Errorf("%s: %w", c.Text, err)
	}
}

// MarkArchived tells the queue manager that an extent has been archived, so that it may
// reuse or delete the extent. It sends SET LOG ARCHIVED, which requires
// LogManagement=Archive in qm.ini.
//
// The IDs of the response messages are undocumented. Success therefore requires exit code
// 0 and no error message. In addition, the status
// attribute ARCHLOG must no longer name the extent afterwards. If ARCHLOG cannot be read,
// the outcome is unknown.
func (w *writer) MarkArchived(ctx context.Context, id recovery.SegmentID) (mq.Response, sdk.State, error) {
	c, err := markArchivedCommand(id)
	if err == nil {
		err = w.lock(ctx)
	}
	if err != nil {
		return mq.Response{}, sdk.Failed, fmt.Errorf("marking %s as archived: %w", id, err)
	}
	defer w.unlock()
	number, err := w.extentToMark(ctx, id)
	if err != nil {
		return mq.Response{}, sdk.Failed, fmt.Errorf("marking %s as archived: %w: %w", id, connect.ErrNotSent, err)
	}
	response, state, err := w.sendMQSC(ctx, c)
	if state != sdk.Done && !errors.Is(err, errNoMessage) {
		return response, state, err
	}
	archLog, err := w.readArchLog(ctx, id.QueueManager)
	if err != nil {
		return response, sdk.Unknown, fmt.Errorf("%s: the command was accepted, but ARCHLOG could not be read to confirm it: %w", c.Text, err)
	}
	if _, oldest, err := mq.ParseExtent(archLog); err == nil && oldest == number {
		return response, sdk.Failed, fmt.Errorf("%s: the command was accepted, but the queue manager still waits for the extent: ARCHLOG(%s)", c.Text, archLog)
	}
	return response, sdk.Done, nil
}

// readArchLog returns the oldest extent that has yet to be marked as archived, or "" if
// there is none.
func (w *writer) readArchLog(ctx context.Context, queueManager string) (string, error) {
	parsed, err := w.refreshStatus(ctx, queueManager)
	if err != nil {
		return "", err
	}
	for _, object := range parsed.Objects {
		if name, ok := multi.OldestUnarchived(object); ok && isQueueManagerObject(object) {
			return name, nil
		}
	}
	return "", errNoArchLog
}

// errNoArchLog is returned for MQ versions before 9.0.2, which introduced
// LogManagement=Archive.
var errNoArchLog = errors.New("DISPLAY QMSTATUS does not show ARCHLOG")

// extentToMark returns the number of an extent, or an error if the extent cannot be
// marked as archived.
func (w *writer) extentToMark(ctx context.Context, id recovery.SegmentID) (int, error) {
	dir, err := w.logDirOf(ctx, id.QueueManager)
	if err != nil {
		return 0, err
	}
	if management := dir.settings.Management; !management.Known() || management.Value != mqini.Archive {
		return 0, fmt.Errorf("SET LOG ARCHIVED requires LogManagement=Archive, but LogManagement is %s (%q)", management.State, management.Value)
	}
	status := w.latestStatus(id.QueueManager)
	if !status.hasArchLog {
		return 0, errNoArchLog
	}
	return closedExtentNumber(id.Name, status)
}

// logDirOf returns the queue manager's log directory. The directory is opened on first
// use, and again if the log path in the queue manager's status has changed.
func (w *writer) logDirOf(ctx context.Context, queueManager string) (*logDir, error) {
	if dir, ok := w.logDirs[queueManager]; ok {
		status := w.latestStatus(queueManager)
		if status.path == "" || w.sameLog(status.path, dir.path) {
			return dir, nil
		}
		if err := w.closeLogDirs(); err != nil {
			return nil, err
		}
	}
	if !validQueueManagerName.MatchString(queueManager) {
		return nil, fmt.Errorf("%q is not a valid queue manager name", queueManager)
	}
	dir, err := w.openLogDir(ctx, queueManager)
	if err == nil {
		w.logDirs[queueManager] = dir
	}
	return dir, err
}

// Remove deletes one extent. The extent must be a log extent (Snnnnnnn.LOG) in the queue
// manager's log directory and be older than CURRLOG. The file must also still have the
// fingerprint (size, modification time and so on) that the plan recorded.
// Only a linear log with LogManagement=Manual allows this; in other modes MQ deletes
// extents itself.
func (w *writer) Remove(ctx context.Context, r connect.Removal) (mq.Response, sdk.State, error) {
	_, state, err := w.remove(ctx, r)
	return mq.Response{}, state, err
}

// RemoveBatch implements [connect.BatchRemover]. It checks each extent as Remove does.
func (w *writer) RemoveBatch(ctx context.Context, removals []connect.Removal) ([]mq.Response, sdk.State, error) {
	deleted, state, err := w.remove(ctx, removals...)
	return make([]mq.Response, deleted), state, err
}

// remove checks and deletes extents, with the results of [connect.BatchRemover].
func (w *writer) remove(ctx context.Context, removals ...connect.Removal) (int, sdk.State, error) {
	first := removals[0].Segment
	if err := w.lock(ctx); err != nil {
		return 0, sdk.Failed, fmt.Errorf("deleting %s: %w", first, err)
	}
	defer w.unlock()
	dir, err := w.logDirOf(ctx, first.QueueManager)
	if err != nil {
		return 0, sdk.Failed, fmt.Errorf("deleting %s: %w", first, err)
	}
	status := w.latestStatus(first.QueueManager)
	if err := dir.checkRemoval(removals[0], status); err != nil {
		return 0, sdk.Failed, fmt.Errorf("deleting %s: %w", first, err)
	}
	// The batch ends before a later extent that fails the checks. The caller gets that
	// error when it continues.
	n := 1
	for n < len(removals) && removals[n].Segment.QueueManager == first.QueueManager && dir.checkRemoval(removals[n], status) == nil {
		n++
	}
	deleted, err := dir.Remove(ctx, removals[:n]...)
	if err == nil {
		return deleted, sdk.Done, nil
	}
	// These errors show that the remaining files were not deleted. After any other, such
	// as a timeout, the outcome is unknown.
	state := sdk.Unknown
	if errors.As(err, new(*connect.ExitError)) || errors.As(err, new(*fs.PathError)) ||
		errors.Is(err, connect.ErrNotSent) || errors.Is(err, connect.ErrFileChanged) || errors.Is(err, connect.ErrFileInUse) {
		state = sdk.Failed
	}
	if state == sdk.Unknown && n > 1 {
		return deleted, state, fmt.Errorf("deleting %s to %s: %w", first, removals[n-1].Segment.Name, err)
	}
	return deleted, state, fmt.Errorf("deleting %s: %w", removals[deleted].Segment, err)
}

// checkRemoval returns an error unless the log's settings and status permit a delete.
func (dir *logDir) checkRemoval(r connect.Removal, status logStatus) error {
	if err := dir.requireManual(status); err != nil {
		return err
	}
	if _, err := closedExtentNumber(r.Segment.Name, status); err != nil {
		return err
	}
	if r.Fingerprint == "" {
		return fmt.Errorf("%w: no fingerprint was given", connect.ErrFileChanged)
	}
	return nil
}

// Sync makes deletions durable, and verifies that each open directory is still the queue
// manager's log directory.
func (w *writer) Sync(ctx context.Context) error {
	if err := w.lock(ctx); err != nil {
		return err
	}
	defer w.unlock()
	for _, dir := range w.logDirs {
		if err := dir.Sync(ctx); err != nil {
			return fmt.Errorf("syncing %s: %w", dir.path, err)
		}
		if err := dir.Verify(ctx, logControlFile); err != nil {
			return errors.Join(err, w.closeLogDirs())
		}
	}
	return nil
}

// WaitUntilFreed implements [connect.BackgroundFreer].
func (w *writer) WaitUntilFreed(ctx context.Context) error {
	if err := w.lock(ctx); err != nil {
		return err
	}
	defer w.unlock()
	for _, dir := range w.logDirs {
		freer, ok := dir.Dir.(connect.BackgroundFreer)
		if !ok {
			continue
		}
		if err := freer.WaitUntilFreed(ctx); err != nil {
			return fmt.Errorf("freeing the deleted extents of %s: %w", dir.path, err)
		}
	}
	return nil
}

// inLogDir calls do with exclusive use of the writer, for the log directory and the latest
// status of a queue manager. An error gets the prefix doing.
func (w *writer) inLogDir(ctx context.Context, queueManager, doing string, do func(*logDir, logStatus) error) error {
	if err := w.lock(ctx); err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	defer w.unlock()
	dir, err := w.logDirOf(ctx, queueManager)
	if err == nil {
		err = do(dir, w.latestStatus(queueManager))
	}
	if err != nil {
		return fmt.Errorf("%s: %w", doing, err)
	}
	return nil
}

// Save opens a closed extent for reading, so that the caller can copy it to a store. It
// changes nothing.
func (w *writer) Save(ctx context.Context, id recovery.SegmentID, _ connect.Store) (content connect.Content, err error) {
	err = w.inLogDir(ctx, id.QueueManager, "saving extent "+id.String(), func(dir *logDir, status logStatus) (err error) {
		if _, err := closedExtentNumber(id.Name, status); err != nil {
			return err
		}
		content, err = dir.Open(ctx, id.Name)
		return err
	})
	return content, err
}

// Discard deletes the temporary file of an interrupted Restore.
func (w *writer) Discard(ctx context.Context, id recovery.SegmentID, _ connect.Store) error {
	return w.inLogDir(ctx, id.QueueManager, "deleting the temporary file of "+id.String(), func(dir *logDir, _ logStatus) error {
		if _, err := closedExtentNumber(id.Name, logStatus{}); err != nil { // validates only the name
			return err
		}
		return dir.Discard(ctx, id.Name)
	})
}

// Restore recreates an extent with the size, owner and mode of the other extents. It also
// works while the queue manager is stopped, because a missing extent may be what prevents
// a restart. It returns [connect.ErrExists] if the extent exists, and
// [connect.ErrNotLocal] if another host may be writing the log.
func (w *writer) Restore(ctx context.Context, archived recovery.Copy, _ connect.Store, content io.Reader) (mq.Response, error) {
	err := w.inLogDir(ctx, archived.Segment.QueueManager, "restoring extent "+archived.Segment.String(), func(dir *logDir, status logStatus) error {
		return w.restore(ctx, dir, status, archived, content)
	})
	return mq.Response{At: w.host.Now()}, err
}

func (w *writer) restore(ctx context.Context, dir *logDir, status logStatus, archived recovery.Copy, content io.Reader) error {
	if kind := cmp.Or(status.logType, string(dir.settings.Type.Value)); kind == string(mqini.Circular) {
		return fmt.Errorf("%w: the log is circular", errSelfManaged)
	}
	number, err := closedExtentNumber(archived.Segment.Name, status)
	if err != nil {
		return err
	}
	var template string
	err = w.repeat(ctx, func(ctx context.Context) (err error) {
		if err := w.requireLocal(ctx, archived.Segment.QueueManager); err != nil {
			return err
		}
		template, err = templateExtent(ctx, dir, number)
		return err
	})
	if err != nil {
		return err
	}
	return dir.Restore(ctx, archived.Segment.Name, template, archived.Bytes, content)
}

// requireLocal returns [connect.ErrNotLocal] unless the queue manager is running or ended
// on this host. Another host may have taken over since the plan was made.
func (w *writer) requireLocal(ctx context.Context, queueManager string) error {
	target := mq.Target{Name: queueManager, Platform: mq.Multiplatforms}
	own := &session{host: w.host, isLocal: w.isLocal, cache: w.cache} // a lost connection does not end the writer
	state, reason := multi.ReadHost(ctx, reader{own}, target)
	if lost := own.lost.Load(); lost != nil {
		return *lost
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if state != multi.HostRunning && state != multi.HostEnded {
		return fmt.Errorf("%w: %s", connect.ErrNotLocal, reason)
	}
	return nil
}

// templateExtent returns the extent from which the restored extent number takes its size, owner and mode.
// That is the newest but one: MQ may still be formatting the newest, and an operator may have put old ones back as root.
func templateExtent(ctx context.Context, dir *logDir, number int) (string, error) {
	names, err := dir.Names(ctx)
	if err != nil {
		return "", err
	}
	distances := map[string]int{}
	for _, name := range names {
		kind, other, err := mq.ParseExtent(name)
		if err == nil && kind == mq.LogExtent && other != number {
			distances[name] = mq.ExtentDistance(number, other)
		}
	}
	if len(distances) == 0 {
		return "", fmt.Errorf("%s contains no other extent to take the size and owner from; "+
			"check that its file system is mounted, and see docs/will-not-start.md#if-the-log-directory-is-missing-or-empty", dir.path)
	}
	others := slices.SortedFunc(maps.Keys(distances), func(a, b string) int { return distances[a] - distances[b] })
	return others[max(len(others)-2, 0)], nil
}

// RemoveFiles implements [connect.Writer].
func (w *writer) RemoveFiles(ctx context.Context, _ string, dir observe.DirectoryID, files []sdk.File) (connect.FileErrors, error) {
	if err := w.lock(ctx); err != nil {
		return nil, err
	}
	defer w.unlock()
	return w.host.Files.Directories().RemoveFiles(ctx, dir, files)
}

// ReadFiles implements [connect.Writer].
func (w *writer) ReadFiles(ctx context.Context, _ string, dir observe.DirectoryID, files []sdk.File, read func(sdk.File, io.Reader) error) (connect.FileErrors, error) {
	if err := w.lock(ctx); err != nil {
		return nil, err
	}
	defer w.unlock()
	return w.host.Files.Directories().ReadFiles(ctx, dir, files, read)
}
