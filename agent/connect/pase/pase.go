// Package pase is the transport to IBM i through PASE, the AIX-like environment in which
// its SSH server runs.
//
// It needs only programs that come with IBM i: "system" runs CL commands, among them the
// db2 utility for SQL and RUNMQSC for MQSC, and "getjobid" finds the job of a command.
// Save files, diagnostic files and mqhk's sidecar file are accessed with SFTP.
package pase

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pkg/sftp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/shellfs"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/collector"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Shell runs programs in PASE. The client of package ssh implements it.
type Shell interface {
	shellfs.Shell
	// Connect logs in, and stays connected until release is called.
	Connect(context.Context) (release func(), err error)
	// SFTP opens a session, which ends when release is called or the context ends.
	SFTP(context.Context, ...sftp.ClientOption) (client *sftp.Client, release func(), err error)
}

// Transport implements [connect.CLTransport].
type Transport struct {
	shell   Shell
	timeout time.Duration

	mu      sync.Mutex
	missing map[string][]string // the columns that the system lacks, by service
}

// New returns a transport. timeout limits one query.
func New(shell Shell, timeout time.Duration) *Transport {
	return &Transport{shell: shell, timeout: cmp.Or(timeout, connect.DefaultTimeout), missing: map[string][]string{}}
}

// WithUser returns t, which always acts as the user who signed on.
func (t *Transport) WithUser(string) connect.CLTransport { return t }

// Reader connects to the system.
func (t *Transport) Reader(ctx context.Context) (connect.Reader, error) {
	release, err := t.shell.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return reader{&session{Transport: t, release: release}}, nil
}

// OpenCLJob connects to the system. Each command runs in a job of its own.
func (t *Transport) OpenCLJob(ctx context.Context) (connect.CLJob, error) {
	release, err := t.shell.Connect(ctx)
	if err != nil {
		return nil, err
	}
	return writer{&session{Transport: t, release: release}}, nil
}

// session holds what a reader and a writer share.
type session struct {
	*Transport
	release func()
	clock   atomic.Pointer[clock] // the latest reading
}

func (s *session) Close() error {
	s.release()
	return nil
}

// now estimates the system's time from the latest reading of its clock. It returns the
// zero time if there is none.
func (s *session) now() time.Time {
	if c := s.clock.Load(); c != nil {
		return c.now.Add(time.Since(c.readAt).Truncate(time.Second))
	}
	return time.Time{}
}

type reader struct{ *session }

// Query runs a query that package classify lists as read-only.
func (r reader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() {
		return mq.Response{At: r.now()}, nil
	}
	if q.Language == connect.Writable {
		return mq.Response{}, connect.QueryAccess(ctx, r.shell, q, q.Text)
	}
	class, _, err := classify.Classify(q.Language, q.Text)
	if err == nil && class != classify.Display {
		err = errors.New("it is a " + class.String())
	}
	if err != nil {
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: err.Error()}
	}
	queryCtx, cancel := context.WithTimeout(ctx, r.timeout)
	defer cancel()
	response, err := r.query(queryCtx, q)
	var message *connect.MessageError
	switch {
	case err == nil:
		return response, nil
	case ctx.Err() != nil:
		return mq.Response{}, fmt.Errorf("%s: %w", q, ctx.Err())
	case queryCtx.Err() != nil:
		return mq.Response{}, &mq.TimeoutError{Query: q, After: r.timeout}
	case errors.Is(err, collector.ErrUnknownService):
		return mq.Response{}, &mq.NoResponseError{Query: q}
	case errors.As(err, &message):
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(message.ID + ": " + message.Text + "\n")}
	}
	return mq.Response{}, err
}

func (r reader) query(ctx context.Context, q mq.Query) (mq.Response, error) {
	text := strings.TrimSpace(q.Text)
	library, name, _ := strings.Cut(text, "/")
	switch {
	case q.Language == mq.SQL:
		return r.service(ctx, text)
	case q.Language == mq.File:
		return r.file(ctx, text)
	case connect.IsDirectoryQuery(q):
		return r.queryDirectory(ctx, q)
	case q.Language == mq.UsrSpc && name == "AMQJRNINF":
		return r.journalInfo(ctx, library)
	case q.Language == mq.Space:
		return r.space(ctx, text)
	case q.Language == mq.MQSC:
		return r.mqsc(ctx, q)
	case q.Language == mq.CL:
		return r.display(ctx, q)
	}
	return mq.Response{}, &mq.NoResponseError{Query: q}
}

// display runs a CL display command. DSPUSRPRF has no value for the current user, so
// *CURRENT is replaced by the name of the profile.
func (r reader) display(ctx context.Context, q mq.Query) (mq.Response, error) {
	text := q.Text
	if rest, ok := strings.CutPrefix(text, "DSPUSRPRF USRPRF(*CURRENT)"); ok {
		_, c, err := r.db2(ctx, "")
		if err != nil {
			return mq.Response{}, err
		}
		if err := cl.CheckName(c.user); err != nil {
			return mq.Response{}, err
		}
		text = "DSPUSRPRF USRPRF(" + c.user + ")" + rest
	}
	return r.runCL(ctx, sdk.Command{Language: mq.CL, QueueManager: q.QueueManager, Text: text})
}

// mqError matches an MQ message that has the severity of an error or, as in an escape
// message, no severity.
var mqError = lazyregexp.New(`(?m)^[ \t]*AMQ[0-9]{4}([EST]?) ?:.*`)

var (
	mqMessage    = lazyregexp.New(`(?m)^[ \t]*AMQ[0-9]{4}`)
	attribute    = lazyregexp.New(`[A-Z0-9]\(`)
	lastSentence = lazyregexp.New(`\n[^\s:][^\n:]* [^\n:]*\n\s*$`) // not indented, and without a message ID
)

// hasSummary reports whether the output of RUNMQSC goes on to the count of commands, which follows
// the last response. The count has no message ID, and its language is that of the installation.
// It has the word MQSC, which in a response can only be part of an attribute. If the command has
// succeeded, any sentence at the end counts.
func hasSummary(result connect.ExecResult) bool {
	hasResponse := false
	for line := range bytes.Lines(result.Stdout) {
		switch {
		case mqMessage.Match(line):
			hasResponse = true
		case hasResponse && bytes.Contains(line, []byte("MQSC")) && !attribute.Match(line):
			return true
		}
	}
	last := lastSentence.Find(result.Stdout)
	return hasResponse && result.ExitCode == 0 && last != nil && !attribute.Match(last)
}

// runDisplay runs one MQSC display command with RUNMQSC or, as the collector does, with its program in
// Qshell. It also returns which of them it has used.
func (s *session) runDisplay(ctx context.Context, q mq.Query) (argv []string, _ connect.ExecResult, _ error) {
	command, err := cl.RunMQSC(q.QueueManager)
	if err != nil {
		return nil, connect.ExecResult{}, &mq.RefusedError{Query: q, Reason: err.Error()}
	}
	argv = []string{"system", command.String()}
	result, err := s.runMQSC(ctx, argv, q.Text)
	if err == nil && result.ExitCode == 0 && !mqMessage.Match(result.Stdout) {
		// It has read no command. The name of a queue manager needs no quotes.
		argv = []string{"qsh", "-c", "/QSYS.LIB/QMQM.LIB/RUNMQSC.PGM " + q.QueueManager}
		result, err = s.runMQSC(ctx, argv, q.Text)
	}
	return argv, result, err
}

func (s *session) runMQSC(ctx context.Context, argv []string, command string) (connect.ExecResult, error) {
	return s.shell.Run(connect.ExpectText(ctx), argv, strings.NewReader(command+"\nend\n"))
}

func (r reader) mqsc(ctx context.Context, q mq.Query) (mq.Response, error) {
	argv, result, err := r.runDisplay(ctx, q)
	if err != nil {
		return mq.Response{}, err
	}
	isComplete := hasSummary(result)
	for _, message := range mqError.FindAllSubmatch(result.CombinedOutput(), -1) {
		parsed, _ := mqsc.ParseResponse(message[0]) // if it is malformed, it is not "not found"
		if (len(message[1]) > 0 || !isComplete) && !parsed.NotFound() {
			return mq.Response{}, &mq.QueryError{Query: q, Body: append(bytes.ToValidUTF8(bytes.TrimSpace(message[0]), []byte("?")), '\n')}
		}
	}
	if !isComplete {
		if err := exitError(argv[len(argv)-1], result); err != nil {
			return mq.Response{}, err
		}
		return mq.Response{}, errors.New("the response of RUNMQSC is incomplete: the final command count is missing")
	}
	_, c, err := r.db2(ctx, "")
	// Translated text is in the character set of the job, and a transcript is in UTF-8.
	return mq.Response{Body: bytes.ToValidUTF8(result.Stdout, []byte("?")), At: c.now}, err
}

// system runs a CL command that reads input.
func (s *session) system(ctx context.Context, command, input string) (connect.ExecResult, error) {
	return s.shell.Run(connect.ExpectText(ctx), []string{"system", command}, strings.NewReader(input))
}
