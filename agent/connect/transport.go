package connect

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Transport carries commands to a system. It implements one or more of
// [CLTransport], [SubmitTransport] and [HostTransport].
//
// A transport never retries a command that changes something. Its errors distinguish
// three cases: the command was not sent ([ErrNotSent]), it was rejected ([*MessageError]
// or a nonzero exit code), or its outcome is unknown (any other error).
type Transport any

// QueryTransport is a transport that answers queries itself.
type QueryTransport interface {
	Reader(context.Context) (Reader, error)
}

// CLTransport runs commands in CL, the control language of IBM i.
type CLTransport interface {
	QueryTransport // its Reader is also a StreamFiles
	OpenCLJob(context.Context) (CLJob, error)
	// WithUser returns a transport that acts as the given user profile. A
	// transport that cannot switch profiles returns itself.
	WithUser(profile string) CLTransport
}

// StreamFiles reads the integrated file system of an IBM i system.
type StreamFiles interface {
	// ReadFile returns the bytes of a file on the system of a queue manager. The error
	// wraps fs.ErrNotExist if the file does not exist.
	ReadFile(ctx context.Context, queueManager, path string) ([]byte, error)
}

// CLJob is one job (the IBM i equivalent of a process) on a system, which several queue
// managers may share. Its methods must not be called concurrently.
type CLJob interface {
	// Run runs one command and returns its messages. If the job waits for an operator's
	// reply to a message, or is still running when ctx ends, Run ends the job and returns
	// a [*TimeoutError]. The next command then starts a new job. For MQSC, it returns the
	// output of RUNMQSC, in which the caller finds the outcome.
	Run(ctx context.Context, c sdk.Command) (mq.Response, error)
	// ReadSaveFile returns the content of a save file (an IBM i archive file) and its
	// exact length.
	ReadSaveFile(ctx context.Context, queueManager string, file cl.Qualified) (io.ReadCloser, int64, error)
	// WriteSaveFile replaces the content of an existing save file.
	WriteSaveFile(ctx context.Context, queueManager string, file cl.Qualified, content io.Reader) error
	StreamFiles
	// WriteFile atomically replaces a file in the integrated file system.
	WriteFile(ctx context.Context, queueManager, path string, content []byte) error
	// Directories accesses the integrated file system.
	Directories(queueManager string) Directories
	// AssociateReceiver adds a restored receiver to the receiver chain of the queue
	// manager's journal, as option 9 of WRKJRN and QSYS2.ASSOCIATE_JOURNAL_RECEIVER do.
	AssociateReceiver(ctx context.Context, queueManager string, receiver cl.Qualified) error
	io.Closer
}

// SubmitTransport submits commands to z/OS: MQSC to a queue manager, and IDCAMS and TSO
// commands that act on data sets.
type SubmitTransport interface {
	QueryTransport
	OpenSubmitter(context.Context) (Submitter, error)
}

// Submitter sends commands one at a time. The Submitter of a simulated system is also a
// [Clock].
type Submitter interface {
	// Submit returns the reply without interpreting it, even if the command was
	// rejected.
	Submit(context.Context, sdk.Command) (mq.Response, error)
	io.Closer
}

// MaxJobCommands limits the commands of a job that modifies, which a new hold cannot stop.
const MaxJobCommands = 50

// JobSubmitter is a [Submitter] for which each command would cost a batch job. Obtain it from
// [JobSubmitterOf].
type JobSubmitter interface {
	// SubmitJob runs up to [MaxJobCommands] deletes or migrations in one job, in order. Deletes
	// stop at the first failure. The error is about the job as a whole. There is always a reply
	// for each command, which is empty if it did not run or its output is lost.
	SubmitJob(context.Context, []sdk.Command) ([]mq.Response, error)
}

// JobSubmitterOf returns nil unless s can run several commands in one job.
func JobSubmitterOf(s Submitter) JobSubmitter {
	if combined, ok := s.(combinedSubmitter); ok {
		s = combined.system
	}
	jobs, _ := s.(JobSubmitter)
	return jobs
}

// JobCanceler is a [Submitter] whose commands can wait in a queue after mqhk has ended.
type JobCanceler interface {
	// CancelJobs cancels the target's queued deletes and migrations. It fails if one may
	// still run. The caller must hold the target's lease.
	CancelJobs(context.Context) error
}

// CancelJobs calls [JobCanceler.CancelJobs] if s has that method.
func CancelJobs(ctx context.Context, s Submitter) error {
	if canceler, ok := s.(JobCanceler); ok {
		return canceler.CancelJobs(ctx)
	}
	return nil
}

// HostTransport runs programs and accesses files on a queue manager's host.
type HostTransport interface {
	// OpenHost opens the host. Unless mode is Apply, the transport may refuse
	// commands that change anything.
	OpenHost(ctx context.Context, mode Mode) (Host, error)
	// IsLocal reports whether the host's paths are valid on this machine.
	IsLocal() bool
}

// Host is an open session with a queue manager's host.
type Host struct {
	Exec     Executor
	Files    FileSystem
	Bin      string // the directory of the MQ commands; empty to search for them
	DataRoot string // MQ's data directory; empty for the default
	MQSIni   string // the location of mqs.ini; empty for the default
	Login    Login
	Timeout  time.Duration // limits one query; zero means [DefaultTimeout]
	Now      func() time.Time
	Clock    Clock // nil unless the host is simulated
	Close    func() error
	// ReadAhead is nil unless each call of Files is slow. It joins the calls that its argument makes,
	// which must only read, into one. They return errors there. The same calls on Files and Exec
	// then get their results, if they follow at once.
	ReadAhead func(ctx context.Context, calls func(FileSystem, Executor))
	// Repeat is nil unless each call is slow. It runs calls, which must only read, and must use the context
	// that it is given. The commands that calls ran the last time are first run again in one joined call, within
	// timeout and in the same order, and calls gets these new results. Any other command is sent alone.
	Repeat func(ctx context.Context, timeout time.Duration, calls func(context.Context) error) error
}

// DefaultTimeout limits a query on a [Host] that sets no timeout.
const DefaultTimeout = time.Minute

// Executor runs programs. It is safe for concurrent use.
type Executor interface {
	// Run runs a program, without a shell, and waits for it. stdin may be nil. A
	// nonzero exit code is not an error; incomplete output is. The error wraps
	// [ErrNotSent] if the program was not started, and also [exec.ErrNotFound] if it is
	// not in this machine's PATH.
	Run(ctx context.Context, argv []string, stdin io.Reader) (ExecResult, error)
}

// ExecResult is the result of a program that exited normally.
type ExecResult struct {
	Stdout   []byte
	Stderr   []byte
	ExitCode int
}

// CombinedOutput returns standard output followed by standard error.
func (r ExecResult) CombinedOutput() []byte { return slices.Concat(r.Stdout, r.Stderr) }

// ExitError describes a program that reported a failure.
type ExitError struct {
	Code      int
	Message   string // the line of output that gives the reason, if any
	MessageID string // the ID of that message, if any
	Output    []byte
	// Rejected is set if the queue manager received the command and rejected it,
	// as opposed to a program that could not do its work at all.
	Rejected bool
}

var leadingMessageID = lazyregexp.New(`^AMQ[0-9]{4}`)

// NewExitError returns the error for a failed program. Its message is the first
// MQ message in the output, or else the first line other than IBM's copyright
// notice.
func NewExitError(result ExecResult) *ExitError {
	result.Stdout = result.Stdout[:min(len(result.Stdout), MaxStderr)]
	e := &ExitError{Code: result.ExitCode, Output: result.CombinedOutput()}
	for line := range strings.Lines(string(e.Output)) {
		line = strings.TrimSpace(line)
		id := leadingMessageID.FindString(line)
		isError := id != "" && !strings.HasPrefix(line, id+"I") // rcdmqimg reports its progress first
		if isError || id != "" && e.MessageID == "" {
			e.MessageID = id
			e.Message = line
		}
		if isError {
			return e
		}
		// 5724- begins the product number in the copyright notice.
		if e.Message == "" && !strings.HasPrefix(line, "5724-") {
			e.Message = line
		}
	}
	return e
}

func (e *ExitError) Error() string {
	if e.Message == "" {
		return fmt.Sprintf("exit code %d", e.Code)
	}
	return fmt.Sprintf("%s (exit code %d)", mq.Shorten(e.Message), e.Code)
}
