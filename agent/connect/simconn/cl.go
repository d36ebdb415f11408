package simconn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/internal/directfs"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/plugins/sdk"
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
	job  *ibmisim.Job // nil until the next command starts one; guarded by session.lock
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
func (j *clJob) Run(ctx context.Context, c sdk.Command) (mq.Response, error) {
	if err := intercept(ctx, c.Text); err != nil {
		return mq.Response{}, err
	}
	if err := j.lockAndStartJob(ctx); err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w", c.Text, err)
	}
	defer j.unlock()
	if c.Language == mq.MQSC {
		output, err := j.estate.RunMQSC(ctx, c.QueueManager, j.job.User, c.Text)
		return mq.Response{Body: []byte(output), At: j.estate.Now()}, transportError(c.Text, err)
	}
	result, err := j.estate.CL(ctx, c.QueueManager, j.job, c.Text)
	response := mq.Response{Body: []byte(result), At: j.estate.Now()}
	var waiting *ibmisim.WaitError // the job is waiting for an operator's reply
	var escape *ibmisim.Error      // an escape message, which is IBM i's form of an error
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
	var escape *ibmisim.Error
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
func (j *clJob) timeOut(ctx context.Context, c sdk.Command, waiting *ibmisim.WaitError) error {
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

// onSystem calls do with the system of a queue manager, while the estate is locked.
func (s *session) onSystem(ctx context.Context, queueManager string, do func(*ibmisim.System) error) error {
	if err := s.lock(ctx); err != nil {
		return err
	}
	defer s.unlock()
	m, err := s.estate.IBMiManager(queueManager)
	if err != nil {
		return err
	}
	return do(m.System())
}

func (j *clJob) ReadSaveFile(ctx context.Context, queueManager string, file cl.Qualified) (io.ReadCloser, int64, error) {
	var content ibmisim.SaveFile
	err := j.onSystem(ctx, queueManager, func(s *ibmisim.System) (err error) {
		content, err = s.OpenSaveFile(file.Library, file.Name)
		return err
	})
	if err != nil {
		return nil, 0, transportError("reading "+file.String(), err)
	}
	return content, content.Size(), nil
}

func (j *clJob) WriteSaveFile(ctx context.Context, queueManager string, file cl.Qualified, content io.Reader) error {
	err := j.onSystem(ctx, queueManager, func(s *ibmisim.System) error { return s.WriteSaveFile(file.Library, file.Name, content) })
	return transportError("writing "+file.String(), err)
}

// AssociateReceiver makes all restored receivers known to the queue manager's journal. It
// uses CHGJRN JRNRCV(*ASSOC). That value exists only in the simulator, and stands in for
// option 9 of the interactive WRKJRN screen.
func (j *clJob) AssociateReceiver(ctx context.Context, queueManager string, receiver cl.Qualified) error {
	text := "CHGJRN JRN(" + receiver.Library + "/" + ibmisim.Journal + ") JRNRCV(*ASSOC)"
	_, err := j.Run(ctx, sdk.Command{Language: mq.CL, QueueManager: queueManager, Text: text})
	return err
}

// ReadFile implements [connect.StreamFiles]. Authorities are not checked.
func (s *session) ReadFile(ctx context.Context, queueManager, path string) (content []byte, err error) {
	err = s.onSystem(ctx, queueManager, func(system *ibmisim.System) (err error) {
		content, err = system.ReadFile(path)
		return err
	})
	return content, err
}

func (j *clJob) WriteFile(ctx context.Context, queueManager, path string, content []byte) error {
	return j.onSystem(ctx, queueManager, func(s *ibmisim.System) error { return s.WriteFile(path, content) })
}

// Directories implements [connect.CLJob]. Authorities are not checked.
func (s *session) Directories(queueManager string) connect.Directories {
	return directfs.Opener(func(ctx context.Context, path string) (dir directfs.Dir, err error) {
		err = s.onSystem(ctx, queueManager, func(system *ibmisim.System) (err error) {
			dir, err = opener(system)(ctx, path)
			return err
		})
		return dir, err
	})
}

func opener(system *ibmisim.System) directfs.Opener {
	return func(ctx context.Context, path string) (directfs.Dir, error) {
		dir, err := local.OpenDirectory(ctx, system.LocalPath(path))
		return ifsDirectory{dir, system}, err
	}
}

// ifsDirectory is a local directory that reports its path in the integrated file system.
type ifsDirectory struct {
	directfs.Dir
	system *ibmisim.System
}

func (d ifsDirectory) Identify() (observe.DirectoryID, error) {
	id, err := d.Dir.Identify()
	if err == nil {
		id.Path, err = d.system.IFSPath(id.Path)
	}
	return id, err
}
