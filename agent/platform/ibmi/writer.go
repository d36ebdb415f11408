package ibmi

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// Dial returns a dialer that reaches an IBM i queue manager through t.
func Dial(t connect.CLTransport) connect.Dialer { return dialer{t} }

type dialer struct{ transport connect.CLTransport }

func (d dialer) Reader(ctx context.Context) (connect.Reader, error) { return d.transport.Reader(ctx) }

func (d dialer) Writer(ctx context.Context) (connect.Writer, error) {
	job, err := d.transport.OpenCLJob(ctx)
	if err != nil {
		return nil, err
	}
	return newWriter(job, d.transport.LocalDir()), nil
}

// WithUser supports [connect.WithUser].
func (d dialer) WithUser(profile string) connect.Dialer { return Dial(d.transport.WithUser(profile)) }

// LocalLogPath supports [connect.Gate.LocalLogPath].
func (d dialer) LocalLogPath(string) string { return d.transport.LocalDir() }

// writer implements [connect.Writer] with CL commands.
type writer struct {
	job    connect.CLJob
	sem    *semaphore.Weighted // serializes use of job
	logDir string              // for [connect.Content.Log]
}

func newWriter(job connect.CLJob, logDir string) *writer {
	return &writer{job, semaphore.NewWeighted(1), logDir}
}

// Close ends the job.
func (w *writer) Close() error { return w.job.Close() }

// Do sends one command, which the gate has seen. Changes of MQ are CL commands
// too: another language is *mq.Refused.
func (w *writer) Do(ctx context.Context, c plugins.Command) (mq.Answer, plugins.State, error) {
	if c.Language != mq.CL {
		return connect.Refuse(c, "IBM i is changed by CL commands")
	}
	return w.once(ctx, c, w.job.Run)
}

// Remove sends DLTJRNRCV. A receiver that was never saved, and may not go so,
// has the job wait for a reply (CPA7025) until it is ended (case 6).
func (w *writer) Remove(ctx context.Context, r connect.Removal) (mq.Answer, plugins.State, error) {
	c, err := deleteReceiver(r.Segment, r.Unsaved)
	if err != nil {
		return mq.Answer{}, plugins.Failed, err
	}
	return w.once(ctx, c, w.job.RunUnforced)
}

// Migrate fails: only z/OS migrates segments.
func (w *writer) Migrate(_ context.Context, id recovery.SegmentID) (mq.Answer, plugins.State, error) {
	return mq.Answer{}, plugins.Failed, fmt.Errorf("migrating %s: %w", id, errors.ErrUnsupported)
}

// MarkArchived fails: a queue manager on IBM i waits for no such word
// (SET LOG is not valid there).
func (w *writer) MarkArchived(_ context.Context, id recovery.SegmentID) (mq.Answer, plugins.State, error) {
	return mq.Answer{}, plugins.Failed, fmt.Errorf("reporting %s as archived: a queue manager on IBM i does not wait for that", id)
}

// Force waits until the system has made durable what it deleted.
func (w *writer) Force(ctx context.Context) error {
	if err := w.begin(ctx); err != nil {
		return err
	}
	defer w.sem.Release(1)
	return w.job.Force(ctx)
}

// once sends one command when it is its turn.
func (w *writer) once(ctx context.Context, c plugins.Command, send func(context.Context, plugins.Command) (mq.Answer, error)) (mq.Answer, plugins.State, error) {
	if err := w.begin(ctx); err != nil {
		return mq.Answer{}, plugins.Failed, fmt.Errorf("%s: %w", c.Text, err)
	}
	defer w.sem.Release(1)
	answer, err := send(ctx, c)
	return answer, connect.Outcome(err), err
}

// begin waits until nothing else is under way.
func (w *writer) begin(ctx context.Context) error {
	if err := w.sem.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("%w: %w", connect.ErrNotSent, err)
	}
	return nil
}

// isRejectedWith reports whether the system rejected a command with one of the
// given message IDs.
func isRejectedWith(err error, ids ...string) bool {
	var message *connect.MessageError
	return errors.As(err, &message) && connect.Outcome(err) == plugins.Failed && slices.Contains(ids, message.ID)
}
