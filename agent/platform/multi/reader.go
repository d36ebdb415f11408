package multi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// reader answers queries by running runmqsc and MQ control commands, such as dspmq, and
// by reading files on the queue manager's host.
type reader struct{ *session }

var errUnsupportedQuery = errors.New("unsupported query")

// validQueueManagerName matches the names that MQ allows. No other name is put on a
// command line.
var validQueueManagerName = lazyregexp.New(`^[A-Za-z0-9._/%]{1,48}$`)

// Query runs one query. Queries about the agent's own state, such as holds and notes, get
// an empty response; see [connect.WithAgentState].
func (r reader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case q.Language == mq.Sidecar && validQueueManagerName.MatchString(q.QueueManager): // only the agent can send it
	case err != nil:
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: err.Error()}
	case class != classify.Display:
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: "it is not a display command (class: " + class.String() + ")"}
	case !validQueueManagerName.MatchString(q.QueueManager):
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: fmt.Sprintf("%q is not a valid queue manager name", q.QueueManager)}
	case ctx.Err() != nil:
		return mq.Response{}, ctx.Err()
	}
	queryCtx, cancel := context.WithTimeout(ctx, r.host.Timeout)
	defer cancel()
	body, err := r.dispatch(queryCtx, q)
	if err == nil {
		return mq.Response{Body: body, At: r.host.Now()}, nil
	}
	return mq.Response{}, r.queryError(ctx, q, err)
}

func (s *session) dispatch(ctx context.Context, q mq.Query) ([]byte, error) {
	switch q.Language {
	case mq.MQSC:
		response, _, err := s.runmqsc(ctx, q.QueueManager, q.Text)
		return response.Body, err
	case mq.CTL:
		return s.runControl(ctx, q.QueueManager, q.Text)
	case mq.File:
		return s.host.Files.ReadFile(ctx, s.resolvePath(q.Text))
	case mq.Sidecar:
		return s.readSidecar(ctx, q.QueueManager)
	case mq.LogDir:
		return s.host.Files.List(ctx, q.Text)
	case mq.Zeroed:
		return s.host.Files.Zeroed(ctx, q.Text)
	case mq.Space:
		return s.host.Files.Space(ctx, q.Text)
	case mq.Store, mq.Note, mq.Hold, mq.History:
		return nil, nil
	default:
		return nil, errUnsupportedQuery
	}
}

// resolvePath replaces the default path of mqs.ini, which queries always use, with its
// actual path on the host.
func (s *session) resolvePath(path string) string {
	if path == defaultMQSIni {
		return s.mqsIniPath()
	}
	return path
}

// queryError converts err to one of the errors of [mq.Querier].
func (s *session) queryError(ctx context.Context, q mq.Query, err error) error {
	var exitErr *connect.ExitError
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, errUnsupportedQuery), q.Language == mq.File && isNotExist(err):
		return &mq.NoResponseError{Query: q}
	case errors.Is(err, context.DeadlineExceeded):
		return &mq.TimeoutError{Query: q, After: s.host.Timeout}
	case errors.As(err, &exitErr):
		body := append([]byte(exitErr.Error()+"\n"), exitErr.Output...)
		return &mq.QueryError{Query: q, Body: body[:min(len(body), connect.MaxStderr)]}
	default:
		return &mq.QueryError{Query: q, Body: []byte(err.Error() + "\n")}
	}
}

// isNotExist reports whether err means that a file does not exist. Callers need this to
// distinguish an error log that was never written from an unreadable one.
func isNotExist(err error) bool {
	var exitErr *connect.ExitError
	if errors.As(err, &exitErr) { // from a shell command, in the C locale
		return bytes.Contains(exitErr.Output, []byte("No such file or directory")) || strings.Contains(exitErr.Error(), "No such file or directory")
	}
	return errors.Is(err, fs.ErrNotExist)
}

// allowedQueryCommands lists the programs that a query may run. None of them changes
// anything, whatever its arguments, or prints message bodies.
var allowedQueryCommands = []string{"dspmq", "dspmqaut", "dspmqver", "dspmqinf", "dspmqinst", "dspmqtrn", "dspmqfls", "id"}

var qmnamePattern = lazyregexp.New(`\bQMNAME\(([^)]*)\)`)

// runControl runs a read-only control command. A nonzero exit code is a
// [*connect.ExitError].
func (s *session) runControl(ctx context.Context, queueManager, text string) ([]byte, error) {
	args, err := classify.ControlArgs(text)
	if err != nil {
		return nil, err
	}
	name := strings.ToLower(args[0])
	if !slices.Contains(allowedQueryCommands, name) {
		return nil, errUnsupportedQuery
	}
	run := s.runMQCommand
	if name == "id" { // id is not an MQ command, so it is not in the MQ directory
		run = s.host.Exec.Run
	}
	result, err := run(ctx, append([]string{name}, args[1:]...), nil)
	switch {
	case err != nil:
		return nil, err
	case result.ExitCode != 0:
		return nil, connect.NewExitError(result)
	case name == "dspmq" && slices.Contains(args, queueManager):
		return result.Stdout, checkQMNames(result.Stdout, queueManager)
	}
	return result.Stdout, nil
}

// checkQMNames returns an error if the output of dspmq names another queue manager.
func checkQMNames(output []byte, queueManager string) error {
	for _, match := range qmnamePattern.FindAllSubmatch(output, -1) {
		if string(match[1]) != queueManager {
			return fmt.Errorf("the response is about queue manager %q, not %s", match[1], queueManager)
		}
	}
	return nil
}
