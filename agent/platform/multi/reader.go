package multi

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
)

// reader asks a queue manager, its files, and the commands beside them.
type reader struct{ *machine }

// errUnanswered says that nobody here answers such a question.
var errUnanswered = errors.New("nobody answers it")

// managerName is what MQ takes for a queue manager's name. Nothing else is put
// into a command line.
var managerName = regexp.MustCompile(`^[A-Za-z0-9._/%]{1,48}$`)

// Ask asks one question. What the host knows is not here: [connect.Hosted] adds
// it.
func (r reader) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case err != nil:
		return mq.Answer{}, &mq.Refused{Question: q, Why: err.Error()}
	case class != classify.Display:
		return mq.Answer{}, &mq.Refused{Question: q, Why: "it is no display but " + class.String()}
	case !managerName.MatchString(q.QueueManager):
		return mq.Answer{}, &mq.Refused{Question: q, Why: fmt.Sprintf("%q is no name of a queue manager", q.QueueManager)}
	case ctx.Err() != nil:
		return mq.Answer{}, ctx.Err()
	}
	limited, cancel := context.WithTimeout(ctx, r.host.Timeout)
	defer cancel()
	body, err := r.answer(limited, q)
	if err == nil {
		return mq.Answer{Body: body, At: r.host.Now()}, nil
	}
	return mq.Answer{}, r.unanswered(ctx, q, err)
}

// answer has whoever knows answer a question.
func (m *machine) answer(ctx context.Context, q mq.Question) ([]byte, error) {
	switch q.Language {
	case mq.MQSC:
		answer, _, err := m.runmqsc(ctx, q.QueueManager, q.Text)
		return answer.Body, err
	case mq.CTL:
		return m.control(ctx, q.QueueManager, q.Text)
	case mq.File:
		return m.host.Files.ReadFile(ctx, m.moved(q.Text))
	case mq.LogDir:
		return m.host.Files.List(ctx, q.Text)
	case mq.Space:
		return m.host.Files.Space(ctx, q.Text)
	case mq.Store, mq.Note, mq.HoldOn, mq.History:
		return nil, nil
	default:
		return nil, errUnanswered
	}
}

// moved gives the path of mqs.ini where the data of this machine's installation
// is not in the default folder, under which it is asked for.
func (m *machine) moved(path string) string {
	if path == defaultRoot+"/mqs.ini" {
		return m.mqsIni()
	}
	return path
}

// unanswered turns an error into one of an asker.
func (m *machine) unanswered(ctx context.Context, q mq.Question, err error) error {
	var failed *connect.ExitError
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, errUnanswered), q.Language == mq.File && isAbsent(err):
		return &mq.NotAnswered{Question: q}
	case errors.Is(err, context.DeadlineExceeded):
		return &mq.TimedOut{Question: q, After: m.host.Timeout}
	case errors.As(err, &failed):
		body := append([]byte(failed.Error()+"\n"), failed.Output...)
		return &mq.Failed{Question: q, Body: body[:min(len(body), connect.MaxStderr)]}
	default:
		return &mq.Failed{Question: q, Body: []byte(err.Error() + "\n")}
	}
}

// isAbsent tells whether there is no such file, which is an answer of its own:
// a log that was never written is another thing than one that can't be read.
func isAbsent(err error) bool {
	var failed *connect.ExitError
	if errors.As(err, &failed) { // cat in a container, which speaks as in the C locale
		return bytes.Contains(failed.Output, []byte("No such file or directory")) || strings.Contains(failed.Error(), "No such file or directory")
	}
	return errors.Is(err, fs.ErrNotExist)
}
