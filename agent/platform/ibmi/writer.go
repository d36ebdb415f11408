package ibmi

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Dial returns a dialer that reaches an IBM i queue manager through t.
func Dial(t connect.CLTransport) connect.Dialer { return dialer{t, new(sidecar)} }

type dialer struct {
	transport connect.CLTransport
	sidecar   *sidecar
}

func (d dialer) Reader(ctx context.Context) (connect.Reader, error) {
	r, err := d.transport.Reader(ctx)
	if err != nil {
		return nil, err
	}
	files, ok := r.(connect.StreamFiles)
	if !ok {
		return nil, errors.Join(errors.New("the connection cannot read files"), r.Close())
	}
	return reader{r, files, d.sidecar}, nil
}

func (d dialer) Writer(ctx context.Context) (connect.Writer, error) {
	job, err := d.transport.OpenCLJob(ctx)
	if err != nil {
		return nil, err
	}
	w := newWriter(job, d.transport.LocalDir())
	w.sidecar = d.sidecar
	return w, nil
}

// WithUser supports [connect.WithUser].
func (d dialer) WithUser(profile string) connect.Dialer { return Dial(d.transport.WithUser(profile)) }

// LocalLogPath supports [connect.Gate.LocalLogPath].
func (d dialer) LocalLogPath(string) string { return d.transport.LocalDir() }

// writer implements [connect.Writer] with CL commands.
type writer struct {
	job     connect.CLJob
	sidecar *sidecar
	sem     *semaphore.Weighted // serializes use of job
	logDir  string              // for [connect.Content.LocalPath]
}

func newWriter(job connect.CLJob, logDir string) *writer {
	return &writer{job: job, sem: semaphore.NewWeighted(1), logDir: logDir}
}

// Close ends the job.
func (w *writer) Close() error { return w.job.Close() }

// Do sends a CL command that the gate has checked.
func (w *writer) Do(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	if c.Language != mq.CL {
		return connect.Refuse(c, "only CL commands can be sent to IBM i")
	}
	return w.send(ctx, c)
}

// Remove deletes a receiver with DLTJRNRCV. If the receiver was never saved and r.Unsaved
// is not set, IBM i asks for confirmation (inquiry message CPA7025), and the job waits
// for a reply until it times out.
func (w *writer) Remove(ctx context.Context, r connect.Removal) (mq.Response, sdk.State, error) {
	c, err := deleteReceiverCommand(r.Segment, r.Unsaved)
	if err != nil {
		return mq.Response{}, sdk.Failed, err
	}
	return w.send(ctx, c)
}

// Migrate fails: only z/OS migrates segments.
func (w *writer) Migrate(_ context.Context, id recovery.SegmentID) (mq.Response, sdk.State, error) {
	return mq.Response{}, sdk.Failed, fmt.Errorf("migrating %s: %w", id, errors.ErrUnsupported)
}

// MarkArchived fails: SET LOG is not valid on IBM i.
func (w *writer) MarkArchived(_ context.Context, id recovery.SegmentID) (mq.Response, sdk.State, error) {
	return mq.Response{}, sdk.Failed, fmt.Errorf("marking %s as archived: not supported on IBM i", id)
}

// Sync does nothing: IBM i has no separate step that makes a deletion durable.
func (w *writer) Sync(context.Context) error { return nil }

func (w *writer) send(ctx context.Context, c sdk.Command) (mq.Response, sdk.State, error) {
	if err := w.lock(ctx); err != nil {
		return mq.Response{}, sdk.Failed, fmt.Errorf("%s: %w", c.Text, err)
	}
	defer w.sem.Release(1)
	response, err := w.job.Run(ctx, c)
	return response, connect.Outcome(err), err
}

// lock waits for exclusive use of the job.
func (w *writer) lock(ctx context.Context) error {
	if err := w.sem.Acquire(ctx, 1); err != nil {
		return fmt.Errorf("%w: %w", connect.ErrNotSent, err)
	}
	return nil
}

// isRejectedWith reports whether the system rejected a command with one of the
// given message IDs.
func isRejectedWith(err error, ids ...string) bool {
	var message *connect.MessageError
	return errors.As(err, &message) && connect.Outcome(err) == sdk.Failed && slices.Contains(ids, message.ID)
}

// deleteReceiverCommand returns a DLTJRNRCV command that keeps all the system's checks. If
// unsaved is set, the command suppresses the confirmation for an unsaved receiver
// (CPA7025), for which the job would otherwise wait indefinitely.
func deleteReceiverCommand(id recovery.SegmentID, unsaved bool) (sdk.Command, error) {
	var options []cl.DeleteOption
	if unsaved {
		options = append(options, cl.IgnoreInquiry)
	}
	command, err := cl.DeleteReceiver(id.Library, id.Name, options...)
	return newCommand(id, command), err
}

func newCommand(id recovery.SegmentID, command cl.Command) sdk.Command {
	return sdk.Command{Language: mq.CL, QueueManager: id.QueueManager, Text: command.String()}
}
