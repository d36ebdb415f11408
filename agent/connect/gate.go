package connect

import (
	"context"
	"errors"
	"fmt"
	"io"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Mode determines whether a run may change its targets.
type Mode uint8

// The zero Mode permits no changes, so a mode that was never set is safe.
const (
	// not set; behaves like Plan
	NoMode Mode = iota
	Plan        // dry run: observe only
	Apply       // observe, then change
)

// Scope checks that a command acts only on objects of its target. Each platform driver
// implements it.
type Scope interface {
	// CheckScope returns an error unless c acts only on the target. library is the IBM i
	// library (a kind of directory) that holds the queue manager's objects, or "" on
	// other platforms.
	CheckScope(target mq.Target, library string, c sdk.Command) error
}

// LibraryFinder is implemented by a [Scope] that needs the queue manager library.
// The gate calls it once per writer if the target has no library configured.
type LibraryFinder interface {
	FindLibrary(context.Context, mq.Querier, mq.Target) (string, error)
}

// Gate opens the readers and writers of a run, and enforces dry runs. The zero
// Gate has no targets and refuses to open a writer.
type Gate struct {
	mode    Mode
	dialers map[string]Dialer
	cache   Cache
}

// NewGate returns a gate for the given dialers, which are keyed by target name.
func NewGate(mode Mode, dialers map[string]Dialer) Gate {
	return Gate{mode: mode, dialers: dialers}
}

// WithCache returns a gate whose readers use the cache.
func (g Gate) WithCache(cache Cache) Gate { return Gate{g.mode, g.dialers, cache} }

// Mode returns the mode of the run.
func (g Gate) Mode() Mode { return g.mode }

// ReadOnly returns a gate for the same targets that opens no writer.
func (g Gate) ReadOnly() Gate { return Gate{Plan, g.dialers, g.cache} }

// LocalLogPath maps the log path that a target reports to a path on this machine.
// It returns "" if the log is not local, as with a container or a transcript.
func (g Gate) LocalLogPath(target mq.Target, path string) string {
	if d, ok := g.unwrappedDialer(target).(interface{ LocalLogPath(string) string }); ok {
		return d.LocalLogPath(path)
	}
	return ""
}

// unwrappedDialer returns the dialer of a target without the wrappers, which hide its optional methods.
func (g Gate) unwrappedDialer(target mq.Target) Dialer {
	dialer := g.dialers[target.Name]
	if d, ok := dialer.(agentStateDialer); ok {
		dialer = d.Dialer
	}
	if d, ok := dialer.(limitedDialer); ok {
		dialer = d.Dialer
	}
	return dialer
}

func (g Gate) dialer(target mq.Target) (Dialer, error) {
	dialer, ok := g.dialers[target.Name]
	if !ok {
		return nil, fmt.Errorf("target %s: no connection is configured", target)
	}
	return dialer, nil
}

// Reader opens a target for queries.
func (g Gate) Reader(ctx context.Context, target mq.Target) (Reader, error) {
	dialer, err := g.dialer(target)
	if err != nil {
		return nil, err
	}
	reader, err := dialer.Reader(ctx)
	if err != nil {
		return nil, fmt.Errorf("target %s: connecting: %w", target, err)
	}
	return g.cache.wrap(reader, target.Name), nil
}

// Writer opens a target for changes. Outside apply mode it returns [ErrDryRun]
// without using the connection. The writer rejects commands and segments of
// other targets before they reach the connection.
func (g Gate) Writer(ctx context.Context, target mq.Target, scope Scope) (Writer, error) {
	if g.mode != Apply {
		return nil, fmt.Errorf("target %s: %w", target, ErrDryRun)
	}
	dialer, err := g.dialer(target)
	if err != nil {
		return nil, err
	}
	writer, err := dialer.Writer(ctx)
	if err != nil {
		return nil, fmt.Errorf("target %s: connecting to make changes: %w", target, err)
	}
	return &scopedWriter{Writer: writer, gate: g, target: target, scope: scope, libraryLock: semaphore.NewWeighted(1)}, nil
}

// ClockOf returns the writer's own clock, such as the simulator's, which a caller must
// use to wait for its commands to complete. It returns nil if they run in real time.
func ClockOf(w Writer) Clock {
	if scoped, ok := w.(*scopedWriter); ok {
		w = scoped.Writer
	}
	if owner, ok := w.(interface{ Clock() Clock }); ok {
		return owner.Clock()
	}
	return nil
}

// BatchRemoverOf returns nil unless w, a result of [Gate.Writer], can delete in batches.
func BatchRemoverOf(w Writer) BatchRemover {
	if scoped, ok := w.(*scopedWriter); ok {
		if remover, ok := scoped.Writer.(BatchRemover); ok {
			return scopedRemover{scoped, remover}
		}
	}
	return nil
}

// WaitUntilFreed returns when the space of the segments that w has deleted is free. w is a result
// of [Gate.Writer].
func WaitUntilFreed(ctx context.Context, w Writer) error {
	if scoped, ok := w.(*scopedWriter); ok {
		if freer, ok := scoped.Writer.(BackgroundFreer); ok {
			return freer.WaitUntilFreed(ctx)
		}
	}
	return nil
}

// scopedRemover restricts a BatchRemover to the target of its writer.
type scopedRemover struct {
	writer  *scopedWriter
	remover BatchRemover
}

func (s scopedRemover) RemoveBatch(ctx context.Context, removals []Removal) (deleted []mq.Response, state sdk.State, err error) {
	for _, r := range removals {
		if err := s.writer.checkOwner(r.Segment); err != nil {
			return nil, sdk.Failed, err
		}
	}
	trackDelete(ctx, func(ctx context.Context) { deleted, state, err = s.remover.RemoveBatch(ctx, removals) })
	return deleted, state, err
}

// scopedWriter restricts a writer to one target, and prevents Do from deleting or freeing
// segments.
type scopedWriter struct {
	Writer
	gate   Gate
	target mq.Target
	scope  Scope

	libraryLock *semaphore.Weighted // guards foundLibrary
	// the cached result of [LibraryFinder.FindLibrary]
	foundLibrary string
}

// Do sends c if it is a change within the target's scope. Commands such as
// DLTJRNRCV are refused because they would bypass the deletion guard.
func (w *scopedWriter) Do(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	class, _, err := classify.Classify(c.Language, c.Text)
	switch {
	case err != nil:
		return Refuse(c, err.Error())
	case class == classify.Release:
		return Refuse(c, "it deletes or frees a log segment, which only an action on a named segment may do")
	case class != classify.Change:
		return Refuse(c, "it is not a change command (class: "+class.String()+")")
	case !w.owns(c.QueueManager):
		return Refuse(c, fmt.Sprintf("queue manager %q is not part of target %s", c.QueueManager, w.target))
	}
	library, err := w.library(ctx)
	switch {
	case ctx.Err() != nil:
		return mq.Response{}, sdk.Failed, fmt.Errorf("%s: %w: %w", c.Text, ErrNotSent, ctx.Err())
	case err != nil:
		return Refuse(c, err.Error())
	}
	if err := w.scope.CheckScope(w.target, library, c); err != nil {
		return Refuse(c, err.Error())
	}
	name := fmt.Sprintf("sending %s commands to %s", c.Language, c.QueueManager)
	return send(ctx, name, func(ctx context.Context) (mq.Response, sdk.State, error) {
		if c.Language != mq.MQSC { // recording media images shows no progress
			stall.Pause(ctx)
		}
		return w.Writer.Do(ctx, c)
	})
}

// trackDelete hides a timeout from package stall. The caller finds out whether the delete has
// succeeded nevertheless, and otherwise attempts no more.
func trackDelete(ctx context.Context, do func(context.Context)) {
	_ = stall.Do(ctx, "deleting from the log", func(ctx context.Context) error {
		do(ctx)
		return nil
	})
}

// send makes a command a call of package stall. One that is not attempted has failed.
func send(ctx context.Context, name string, do func(context.Context) (mq.Response, sdk.State, error)) (mq.Response, sdk.State, error) {
	var response mq.Response
	state := sdk.Failed
	err := stall.Do(ctx, name, func(ctx context.Context) (err error) {
		response, state, err = do(ctx)
		return err
	})
	return response, state, err
}

// library returns the queue manager library, or "" if the platform has none.
func (w *scopedWriter) library(ctx context.Context) (string, error) {
	finder, ok := w.scope.(LibraryFinder)
	if !ok || w.target.Library != "" {
		return w.target.Library, nil
	}
	if err := w.libraryLock.Acquire(ctx, 1); err != nil {
		return "", err
	}
	defer w.libraryLock.Release(1)
	if w.foundLibrary != "" {
		return w.foundLibrary, nil
	}
	var library string
	reader, err := w.gate.Reader(ctx, w.target)
	if err == nil {
		library, err = finder.FindLibrary(ctx, reader, w.target)
		err = errors.Join(err, reader.Close())
	}
	if err != nil {
		return "", fmt.Errorf("the library of queue manager %s is not known: %w", w.target.Name, err)
	}
	w.foundLibrary = library
	return library, nil
}

func (w *scopedWriter) owns(queueManager string) bool { return w.target.Owns(queueManager) }

func (w *scopedWriter) checkOwner(id recovery.SegmentID) error {
	if !w.owns(id.QueueManager) {
		return fmt.Errorf("segment %s on target %s: %w", id, w.target, ErrOtherTarget)
	}
	return nil
}

func (w *scopedWriter) Remove(ctx context.Context, r Removal) (response mq.Response, state sdk.State, err error) {
	if err := w.checkOwner(r.Segment); err != nil {
		return mq.Response{}, sdk.Failed, err
	}
	trackDelete(ctx, func(ctx context.Context) { response, state, err = w.Writer.Remove(ctx, r) })
	return response, state, err
}

func (w *scopedWriter) Migrate(ctx context.Context, ids []recovery.SegmentID) []Reply {
	for _, id := range ids {
		if err := w.checkOwner(id); err != nil {
			return FailAll(len(ids), NotSent(err))
		}
	}
	var replies []Reply
	err := stall.DoLong(ctx, "migrating archive logs", func(ctx context.Context) error { // its job shows no progress
		replies = w.Writer.Migrate(ctx, ids)
		return replies[len(ids)-1].Err
	})
	if replies == nil { // err wraps the timeout of an earlier job, whose outcome was unknown
		return FailAll(len(ids), NotSent(errors.New(err.Error())))
	}
	return replies
}

func (w *scopedWriter) MarkArchived(ctx context.Context, id recovery.SegmentID) (mq.Response, sdk.State, error) {
	if err := w.checkOwner(id); err != nil {
		return mq.Response{}, sdk.Failed, err
	}
	return send(ctx, "marking extents as archived", func(ctx context.Context) (mq.Response, sdk.State, error) {
		return w.Writer.MarkArchived(ctx, id)
	})
}

func (w *scopedWriter) Save(ctx context.Context, id recovery.SegmentID, store Store) (Content, error) {
	if err := w.checkOwner(id); err != nil {
		return Content{}, err
	}
	const name = "reading the log on the host"
	var content Content
	err := stall.DoLong(ctx, name, func(ctx context.Context) (err error) { // SAVOBJ shows no progress
		content, err = w.Writer.Save(ctx, id, store)
		return err
	})
	if err != nil {
		return Content{}, err
	}
	content.ReadCloser = stall.Reader(ctx, name, content.ReadCloser)
	return content, nil
}

func (w *scopedWriter) Sync(ctx context.Context) error {
	return stall.Do(ctx, "syncing the log directory", w.Writer.Sync)
}

func (w *scopedWriter) WriteSidecar(ctx context.Context, queueManager string, content []byte) error {
	return stall.Do(ctx, "writing "+SidecarName+" on the host", func(ctx context.Context) error {
		return w.Writer.WriteSidecar(ctx, queueManager, content)
	})
}

func (w *scopedWriter) Discard(ctx context.Context, id recovery.SegmentID, store Store) error {
	if err := w.checkOwner(id); err != nil {
		return err
	}
	return stall.Do(ctx, "cleaning up on the host", func(ctx context.Context) error {
		return w.Writer.Discard(ctx, id, store)
	})
}

func (w *scopedWriter) Restore(ctx context.Context, copied recovery.Copy, store Store, content io.Reader) (mq.Response, error) {
	if err := w.checkOwner(copied.Segment); err != nil {
		return mq.Response{}, err
	}
	return w.Writer.Restore(ctx, copied, store, content)
}

func (w *scopedWriter) RemoveFiles(ctx context.Context, queueManager string, dir observe.DirectoryID, files []sdk.File) (FileErrors, error) {
	if !w.owns(queueManager) {
		return nil, fmt.Errorf("queue manager %s on target %s: %w", queueManager, w.target, ErrOtherTarget)
	}
	var left FileErrors
	err := stall.Do(ctx, "deleting files in "+dir.Path, func(ctx context.Context) (err error) {
		left, err = w.Writer.RemoveFiles(ctx, queueManager, dir, files)
		return err
	})
	return left, err
}

func (w *scopedWriter) ReadFiles(ctx context.Context, queueManager string, dir observe.DirectoryID, files []sdk.File, read func(sdk.File, io.Reader) error) (FileErrors, error) {
	if !w.owns(queueManager) {
		return nil, fmt.Errorf("queue manager %s on target %s: %w", queueManager, w.target, ErrOtherTarget)
	}
	var left FileErrors
	err := stall.Do(ctx, "reading files in "+dir.Path, func(ctx context.Context) (err error) {
		left, err = w.Writer.ReadFiles(ctx, queueManager, dir, files, func(file sdk.File, content io.Reader) error {
			defer stall.Pause(ctx)() // the store has its own call
			return read(file, content)
		})
		return err
	})
	return left, err
}
