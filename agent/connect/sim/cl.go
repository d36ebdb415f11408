package sim

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	machine "github.com/mqhk/mqhk/core/sim/ibmi"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/plugins"
)

// MaxReplyWait limits the simulated time that an IBM i job waits for an operator's reply
// to an inquiry message. No operator ever replies in the simulator.
const MaxReplyWait = 10 * time.Minute

// OpenCLJob opens the estate for writing and returns a job that runs CL (IBM i control
// language) commands.
func (t Transport) OpenCLJob(ctx context.Context) (connect.CLJob, error) {
	s, err := t.shared.openWrite(ctx)
	if err != nil {
		return nil, err
	}
	return &clJob{session: s, user: t.user}, nil
}

// clJob is a job on the IBM i systems of an estate.
type clJob struct {
	*session
	user string
	job  *os400.Job // nil until the next command starts one; guarded by session.lock
}

// lockAndStartJob locks the estate and starts a job if there is none.
func (j *clJob) lockAndStartJob(ctx context.Context) error {
	if err := j.lock(ctx); err != nil {
		return err
	}
	if j.job == nil {
		j.job = j.estate.NewJobAs(j.user)
	}
	return nil
}

// Run implements [connect.CLJob].
func (j *clJob) Run(ctx context.Context, c plugins.Command) (mq.Response, error) {
	return j.run(ctx, c, j.estate.CL)
}

// RunUnsynced is like Run, but the command's changes may be lost in a crash until Sync
// returns.
func (j *clJob) RunUnsynced(ctx context.Context, c plugins.Command) (mq.Response, error) {
	return j.run(ctx, c, j.estate.CLDeferred)
}

func (j *clJob) Sync(ctx context.Context) error {
	if err := j.lockAndStartJob(ctx); err != nil {
		return err
	}
	defer j.unlock()
	return j.estate.Force()
}

func (j *clJob) run(ctx context.Context, c plugins.Command, execute func(context.Context, string, *os400.Job, string) (machine.Result, error)) (mq.Response, error) {
	if err := j.lockAndStartJob(ctx); err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w", c.Text, err)
	}
	defer j.unlock()
	result, err := execute(ctx, c.QueueManager, j.job, c.Text)
	response := mq.Response{Body: []byte(result.String()), At: j.estate.Now()}
	var waiting *os400.WaitError // the job is waiting for an operator's reply
	var escape *os400.Error      // an escape message, which is IBM i's form of an error
	switch {
	case err == nil:
		return response, nil
	case errors.As(err, &waiting):
		return response, j.timeOut(ctx, c, waiting)
	case errors.As(err, &escape):
		response.Body = fmt.Appendf(response.Body, "%s: %s\n", escape.ID, escape.Text)
	}
	return response, transportError(c.Text, err)
}

// transportError converts a simulator error so that, as [connect.Transport] requires, the
// caller can tell whether the request was not sent, was rejected with a message, or has
// an unknown outcome.
func transportError(request string, err error) error {
	var escape *os400.Error
	switch {
	case err == nil:
		return nil
	case errors.Is(err, sim.ErrNoManager):
		return fmt.Errorf("%s: %w: %w", request, connect.ErrNotSent, err)
	case errors.As(err, &escape):
		return &connect.MessageError{ID: escape.ID, Text: escape.Text, Request: request}
	default:
		return fmt.Errorf("%s: %w", request, err)
	}
}

// timeOut handles a job that is waiting for a reply (status MSGW). It advances the
// simulated clock to the deadline, ends the job as an operator would, and returns a
// [connect.TimeoutError].
func (j *clJob) timeOut(ctx context.Context, c plugins.Command, waiting *os400.WaitError) error {
	wait := MaxReplyWait
	if deadline, ok := ctx.Deadline(); ok {
		wait = min(wait, max(0, time.Until(deadline)))
	}
	ctx = context.WithoutCancel(ctx)
	_, advanceErr := j.estate.Advance(ctx, wait, nil)
	_, endErr := j.estate.CL(ctx, c.QueueManager, j.estate.NewJob(), "ENDJOB JOB("+waiting.Job.Name+") OPTION(*IMMED)")
	if endErr != nil {
		endErr = fmt.Errorf("ending job %s: %w", waiting.Job.Name, endErr)
	}
	j.job = nil
	inquiry := &connect.MessageError{ID: waiting.Message, Text: waiting.Error(), Request: c.Text}
	return &connect.TimeoutError{Command: c, After: wait, JobEnded: endErr == nil, Err: errors.Join(inquiry, advanceErr, endErr)}
}

func (j *clJob) ReadSaveFile(ctx context.Context, queueManager string, file cl.Qualified) (io.ReadCloser, int64, error) {
	if err := j.lockAndStartJob(ctx); err != nil {
		return nil, 0, err
	}
	defer j.unlock()
	content, size, err := j.estate.ReadSaveFile(queueManager, file.Library, file.Name)
	return content, size, transportError("reading "+file.String(), err)
}

func (j *clJob) WriteSaveFile(ctx context.Context, queueManager string, file cl.Qualified, content io.Reader) error {
	if err := j.lockAndStartJob(ctx); err != nil {
		return err
	}
	defer j.unlock()
	return transportError("writing "+file.String(), j.estate.WriteSaveFile(ctx, queueManager, file.Library, file.Name, content))
}

// AssociateReceiver makes all restored receivers known to the queue manager's journal. It
// uses CHGJRN JRNRCV(*ASSOC). That value exists only in the simulator, and stands in for
// option 9 of the interactive WRKJRN screen.
func (j *clJob) AssociateReceiver(ctx context.Context, queueManager string, _ cl.Qualified) error {
	if err := j.lockAndStartJob(ctx); err != nil {
		return err
	}
	manager := j.estate.IBMiManager(queueManager)
	j.unlock()
	if manager == nil {
		return fmt.Errorf("associating receivers: %w: %q", sim.ErrNoManager, queueManager)
	}
	text := "CHGJRN JRN(" + manager.Journal().String() + ") JRNRCV(*ASSOC)"
	_, err := j.Run(ctx, plugins.Command{Language: mq.CL, QueueManager: queueManager, Text: text})
	return err
}

// ReadFile implements [connect.StreamFiles]. Authorities are not checked.
func (s *session) ReadFile(ctx context.Context, queueManager, path string) ([]byte, error) {
	if err := s.lock(ctx); err != nil {
		return nil, err
	}
	defer s.unlock()
	return s.estate.ReadStreamFile(queueManager, path)
}

func (j *clJob) WriteFile(ctx context.Context, queueManager, path string, content []byte) error {
	if err := j.lock(ctx); err != nil {
		return err
	}
	defer j.unlock()
	return j.estate.WriteStreamFile(queueManager, path, content)
}
