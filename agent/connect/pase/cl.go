package pase

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// commandScript runs the CL command in its first argument. It prints the process ID of
// "system", and then the command's output and messages.
//
// "system" runs the command in a child job. With -i it would use its own job, in which
// commands that are not threadsafe, such as SAVOBJ, may be refused.
const commandScript = `echo $$; exec system "$1" 2>&1 </dev/null`

const (
	// maxCommandTime limits a command whose context has no earlier deadline.
	maxCommandTime = 12 * time.Hour
	// A running command is checked for an inquiry message at intervals that double from
	// minCheckInterval to maxCheckInterval.
	minCheckInterval = time.Second
	maxCheckInterval = 32 * time.Second
)

// process is a running commandScript.
type process struct {
	pid    atomic.Int64 // of "system"; 0 until it is known
	done   chan struct{}
	result connect.ExecResult // valid, with err, once done is closed
	err    error
}

// read reads the output of commandScript.
func (p *process) read(ctx context.Context, stdout io.Reader) {
	defer close(p.done)
	lines := bufio.NewReader(stdout)
	first, err := lines.ReadSlice('\n')
	if err == nil {
		pid, _ := strconv.ParseInt(strings.TrimSpace(string(first)), 10, 64) // needed only to end the job
		p.pid.Store(pid)
		p.result.Stdout, err = connect.ReadAll(connect.ExpectList(ctx), lines)
	}
	var exit *connect.ExitError
	switch {
	case errors.Is(err, bufio.ErrBufferFull):
		p.err = connect.ErrOutputTooLong
	case errors.As(err, &exit):
		p.result.ExitCode = exit.Code
	default:
		p.err = err
	}
}

// runCL runs a CL command. If its job waits for the reply to an inquiry message, or ctx
// ends, it ends the job. It never replies: a reply could delete a receiver that was not
// saved.
func (s *session) runCL(ctx context.Context, c sdk.Command) (mq.Response, error) {
	if err := ctx.Err(); err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w: %w", c.Text, connect.ErrNotSent, err)
	}
	if !commandPattern.MatchString(c.Text) {
		return mq.Response{}, fmt.Errorf("%q: %w: it is not one line of CL", c.Text, connect.ErrNotSent)
	}
	ctx, cancel := context.WithTimeout(ctx, maxCommandTime)
	defer cancel()
	// Once the command has started, its session must outlive ctx. Closing the session does
	// not end the job, and would make it impossible to find.
	sessionCtx, closeSession := context.WithCancel(context.WithoutCancel(ctx))
	defer closeSession()
	started := time.Now()
	stop := context.AfterFunc(ctx, closeSession)
	stdout, err := s.shell.Start(sessionCtx, []string{"sh", "-c", commandScript, "sh", c.Text})
	stop()
	if err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w", c.Text, err)
	}
	defer stdout.Close()
	p := &process{done: make(chan struct{})}
	go p.read(ctx, stdout)
	if cause := s.wait(ctx, p); cause != nil {
		after := time.Since(started).Round(time.Second)
		endErr := s.endJob(context.WithoutCancel(ctx), p)
		if !p.succeeded() { // the command can complete before its job is ended
			if endErr != nil {
				cause = fmt.Errorf("%w; its job could not be ended, so check WRKACTJOB: %w", cause, endErr)
			}
			return mq.Response{}, &connect.TimeoutError{Command: c, After: after, JobEnded: endErr == nil, Err: cause}
		}
	}
	if p.err != nil {
		return mq.Response{}, fmt.Errorf("%s: %w", c.Text, p.err)
	}
	return mq.Response{Body: p.result.Stdout, At: s.now()}, exitError(c.Text, p.result)
}

// commandPattern matches text that "system" cannot take for an option.
var commandPattern = lazyregexp.New(`^[A-Za-z*][[:print:]]*$`)

func (p *process) succeeded() bool {
	select {
	case <-p.done:
		return p.err == nil && p.result.ExitCode == 0
	default:
		return false
	}
}

// wait returns nil when the process is done, or the reason to end its job.
func (s *session) wait(ctx context.Context, p *process) error {
	for interval := minCheckInterval; ; interval = min(2*interval, maxCheckInterval) {
		select {
		case <-p.done:
			return nil
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(interval):
		}
		if inquiry := s.findInquiry(ctx, p); inquiry != nil {
			return inquiry
		}
	}
}

// findInquiry returns the message for which the job of p waits, or nil. It ignores
// failures of its queries: the job is ended at the command's deadline in any case.
func (s *session) findInquiry(ctx context.Context, p *process) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	jobs, _ := s.jobs(ctx, p)
	for _, job := range jobs {
		if _, isWaiting, _ := s.firstRow(ctx, "QSYS2.ACTIVE_JOB_INFO JOB_STATUS='MSGW' JOB_NAME='"+job+"'"); !isWaiting {
			continue
		}
		request := "job " + job + " was waiting for a reply"
		message, found, _ := s.firstRow(ctx, "QSYS2.MESSAGE_QUEUE_INFO MESSAGE_QUEUE_LIBRARY='QSYS' MESSAGE_QUEUE_NAME='QSYSOPR' MESSAGE_TYPE='INQUIRY' FROM_JOB='"+job+"'")
		if !found {
			return errors.New(request + "; see DSPMSG QSYSOPR")
		}
		return &connect.MessageError{ID: message.Text("MESSAGE_ID"), Text: message.Text("MESSAGE_TEXT"), Request: request}
	}
	return nil
}

// jobLine matches a line of getjobid in any language, such as
// "Process identifier 872 is 679199/QUSER/QP0ZSPWT".
var jobLine = lazyregexp.New(`([0-9]+)[^0-9\n]+([0-9]{6}/[A-Z$#@][A-Z0-9$#@_]*/[A-Z$#@][A-Z0-9$#@_]*)`)

// jobs returns the child jobs of "system", which run the command.
func (s *session) jobs(ctx context.Context, p *process) ([]string, error) {
	pid := strconv.FormatInt(p.pid.Load(), 10)
	if pid == "0" {
		return nil, errors.New("its process ID is unknown")
	}
	result, err := s.shell.Run(ctx, []string{"getjobid", "-c", pid}, nil)
	if err != nil {
		return nil, err
	}
	var jobs []string
	for _, match := range jobLine.FindAllStringSubmatch(string(result.Stdout), -1) {
		if match[1] != pid {
			jobs = append(jobs, match[2])
		}
	}
	if len(jobs) == 0 {
		return nil, fmt.Errorf("getjobid found no job: %w", connect.NewExitError(result))
	}
	return jobs, nil
}

// endJob ends the job of p. It returns nil only once the job is gone.
func (s *session) endJob(ctx context.Context, p *process) error {
	ctx, cancel := context.WithTimeout(ctx, s.timeout)
	defer cancel()
	jobs, err := s.jobs(ctx, p)
	if err != nil {
		return err
	}
	for _, job := range jobs {
		command := "ENDJOB JOB(" + job + ") OPTION(*IMMED)"
		result, err := s.system(ctx, command, "")
		if err != nil {
			return err
		}
		if err := exitError(command, result); err != nil {
			return err
		}
	}
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return fmt.Errorf("job %s is still active", jobs[0])
	}
}

// Exit codes of "system" and the shell.
const (
	exitEscape   = 255 // the command sent an escape message
	exitNotFound = 127
)

var messageLine = lazyregexp.New(`(?m)^([A-Z][A-Z0-9]{2}[0-9A-F]{4}): *(.*?)\s*$`)

// abnormalEnds are messages that do not show how far a command got: the job ended, and a
// function check.
var abnormalEnds = []string{"CPF1164", "CPF9999"}

// exitError returns the error for a result of "system", or nil if the command succeeded.
// The last message of a failed command is its escape message.
func exitError(command string, result connect.ExecResult) error {
	messages := messageLine.FindAllStringSubmatch(string(result.CombinedOutput()), -1)
	switch {
	case result.ExitCode == 0:
		return nil
	case result.ExitCode == exitNotFound:
		return fmt.Errorf(`%w: the program "system" was not found; check that the host is an IBM i system and that PATH has /QOpenSys/usr/bin`, connect.ErrNotSent)
	case len(messages) == 0:
		return fmt.Errorf("%s: %w", command, connect.NewExitError(result))
	}
	last := messages[len(messages)-1]
	isEscape := strings.HasPrefix(last[1], "CPF") || strings.HasPrefix(last[1], "AMQ")
	if result.ExitCode != exitEscape || !isEscape || slices.Contains(abnormalEnds, last[1]) {
		return fmt.Errorf("%s ended abnormally: %s (exit code %d)", command, strings.TrimSpace(last[0]), result.ExitCode)
	}
	text := last[2]
	for _, diagnostic := range messages[:len(messages)-1] {
		text += " (" + diagnostic[1] + ": " + diagnostic[2] + ")"
	}
	return &connect.MessageError{ID: last[1], Text: text, Request: command}
}
