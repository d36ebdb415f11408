package multi

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/mqini"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// logDirOf returns the queue manager's log directory. It opens it on first use, and again
// if LOGPATH has changed.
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

// Remove deletes one extent. It must be an S file in the queue manager's log directory,
// be older than the latest CURRLOG and RECLOG, and match the fingerprint.
func (w *writer) Remove(ctx context.Context, r connect.Removal) (mq.Answer, plugins.State, error) {
	if err := w.lock(ctx); err != nil {
		return mq.Answer{}, plugins.Failed, fmt.Errorf("deleting %s: %w", r.Segment, err)
	}
	defer w.unlock()
	isUncertain, err := w.remove(ctx, r)
	switch {
	case err == nil:
		return mq.Answer{}, plugins.Done, nil
	case isUncertain:
		return mq.Answer{}, plugins.Unknown, fmt.Errorf("deleting %s: %w", r.Segment, err)
	}
	return mq.Answer{}, plugins.Failed, fmt.Errorf("deleting %s: %w", r.Segment, err)
}

// remove also reports whether the file may have been deleted despite an error.
func (w *writer) remove(ctx context.Context, r connect.Removal) (isUncertain bool, err error) {
	dir, err := w.logDirOf(ctx, r.Segment.QueueManager)
	if err != nil {
		return false, err
	}
	status := w.latestStatus(r.Segment.QueueManager)
	if err := dir.requireManual(status); err != nil {
		return false, err
	}
	number, err := requireComplete(r.Segment.Name, status)
	if err == nil {
		err = requireBeforeRestart(number, status)
	}
	if err == nil && r.Fingerprint == "" {
		err = fmt.Errorf("%w: no fingerprint was given", connect.ErrFileChanged)
	}
	if err != nil {
		return false, err
	}
	err = dir.Remove(ctx, r.Segment.Name, r.Fingerprint)
	var failed *connect.ExitError
	isCertain := errors.As(err, &failed) || errors.Is(err, connect.ErrNotSent) || errors.As(err, new(*fs.PathError)) || errors.Is(err, connect.ErrFileChanged) || errors.Is(err, connect.ErrUnsupportedOS)
	return err != nil && !isCertain, err
}

// Force makes deletions durable, and verifies that each directory is still the log's.
func (w *writer) Force(ctx context.Context) error {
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

// Save opens a complete extent for reading. It writes nothing.
func (w *writer) Save(ctx context.Context, id recovery.SegmentID, _ connect.Store) (connect.Content, error) {
	if err := w.lock(ctx); err != nil {
		return connect.Content{}, fmt.Errorf("saving extent %s: %w", id, err)
	}
	defer w.unlock()
	content, err := w.save(ctx, id)
	if err != nil {
		return connect.Content{}, fmt.Errorf("saving extent %s: %w", id, err)
	}
	return content, nil
}

func (w *writer) save(ctx context.Context, id recovery.SegmentID) (connect.Content, error) {
	dir, err := w.logDirOf(ctx, id.QueueManager)
	if err != nil {
		return connect.Content{}, err
	}
	status := w.latestStatus(id.QueueManager)
	if _, err := requireComplete(id.Name, status); err != nil {
		return connect.Content{}, err
	}
	return dir.Open(ctx, id.Name)
}

// Discard deletes the temporary file of an interrupted Restore.
func (w *writer) Discard(ctx context.Context, id recovery.SegmentID, _ connect.Store) error {
	err := w.lock(ctx)
	if err == nil {
		defer w.unlock()
		err = w.discard(ctx, id)
	}
	if err != nil {
		return fmt.Errorf("deleting the temporary file of %s: %w", id, err)
	}
	return nil
}

func (w *writer) discard(ctx context.Context, id recovery.SegmentID) error {
	if _, err := requireComplete(id.Name, logStatus{}); err != nil {
		return err
	}
	dir, err := w.logDirOf(ctx, id.QueueManager)
	if err != nil {
		return err
	}
	return dir.Discard(ctx, id.Name)
}

// Restore recreates an extent with the size, owner and mode of the others. It also works
// while the queue manager is stopped, which is when a restart needs it. It returns
// [connect.ErrExists] if the extent exists, and [connect.ErrNotLocal] if another host may
// be writing the log.
func (w *writer) Restore(ctx context.Context, copied recovery.Copy, _ connect.Store, content io.Reader) (mq.Answer, error) {
	id := copied.Segment
	err := w.lock(ctx)
	if err == nil {
		defer w.unlock()
		err = w.restore(ctx, copied, content)
	}
	if err != nil {
		return mq.Answer{}, fmt.Errorf("restoring extent %s: %w", id, err)
	}
	return mq.Answer{At: w.host.Now()}, nil
}

func (w *writer) restore(ctx context.Context, copied recovery.Copy, content io.Reader) error {
	dir, err := w.logDirOf(ctx, copied.Segment.QueueManager)
	if err != nil {
		return err
	}
	status := w.latestStatus(copied.Segment.QueueManager)
	if kind := cmp.Or(status.logType, string(dir.settings.Type.Value)); kind == string(mqini.Circular) {
		return fmt.Errorf("%w: the log is circular", errSelfManaged)
	}
	number, err := requireComplete(copied.Segment.Name, status)
	if err == nil {
		err = w.requireLocal(ctx, copied.Segment.QueueManager)
	}
	if err != nil {
		return err
	}
	sibling, err := w.nearestExtent(ctx, dir, number)
	if err != nil {
		return err
	}
	return dir.Restore(ctx, copied.Segment.Name, sibling, copied.Bytes, content)
}

// requireLocal returns [connect.ErrNotLocal] unless the queue manager is running or ended
// on this host. Another host may have taken over since the plan was made.
func (w *writer) requireLocal(ctx context.Context, queueManager string) error {
	target := mq.Target{Name: queueManager, Platform: mq.Multiplatforms}
	state, reason := multi.ReadHost(ctx, reader{w.session}, target)
	if err := ctx.Err(); err != nil {
		return err
	}
	if state != multi.HostRunning && state != multi.HostEnded {
		return fmt.Errorf("%w: %s", connect.ErrNotHere, reason)
	}
	return nil
}

// nearestExtent returns the name of the other extent that is closest to number.
func (*writer) nearestExtent(ctx context.Context, dir *logDir, number int) (string, error) {
	names, err := dir.Names(ctx)
	if err != nil {
		return "", err
	}
	nearest, distance := "", 0
	for _, name := range names {
		kind, other, err := mq.ParseExtent(name)
		if err != nil || kind != mq.LogExtent || other == number {
			continue
		}
		if d := max(mq.ExtentDistance(number, other), mq.ExtentDistance(other, number)); nearest == "" || d < distance {
			nearest, distance = name, d
		}
	}
	if nearest == "" {
		return "", fmt.Errorf("%s contains no other extent to take the size and owner from", dir.path)
	}
	return nearest, nil
}
