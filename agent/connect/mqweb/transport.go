package mqweb

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Transport reaches one z/OS queue manager or queue-sharing group through a server.
type Transport struct {
	Server Server
	Target mq.Target
}

var _ connect.SubmitTransport = Transport{}

// Reader connects to the server.
func (t Transport) Reader(ctx context.Context) (connect.Reader, error) { return t.open(ctx) }

// OpenSubmitter connects to the server.
func (t Transport) OpenSubmitter(ctx context.Context) (connect.Submitter, error) { return t.open(ctx) }

func (t Transport) open(ctx context.Context) (*targetSession, error) {
	opened, err := t.Server.open(ctx)
	if err != nil {
		return nil, err
	}
	s := &targetSession{opened, t.Target}
	if _, err := s.receiver(ctx, t.Target.Name); err != nil {
		s.logOut(ctx)
		return nil, err
	}
	return s, nil
}

// targetSession sends the commands of one target.
type targetSession struct {
	*session
	target mq.Target
}

// Query runs a DISPLAY command. Queries about the agent's own state get an empty response;
// see [connect.WithAgentState].
func (s *targetSession) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	switch {
	case q.Language.ServedByAgent():
		return mq.Response{}, nil
	case q.Language != mq.MQSC:
		return mq.Response{}, unsupported(q)
	}
	if class, _, err := classify.Classify(q.Language, q.Text); err != nil || class != classify.Display {
		return mq.Response{}, &mq.RefusedError{Query: q, Reason: "it is not a DISPLAY command"}
	}
	r, err := s.run(ctx, q.QueueManager, q.Text)
	switch {
	case ctx.Err() != nil:
		return mq.Response{}, ctx.Err()
	case errors.Is(err, context.DeadlineExceeded):
		return mq.Response{}, &mq.TimeoutError{Query: q, After: s.Client.Settings().Timeout}
	case err != nil:
		return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(err.Error() + "\n")}
	case r.failure != nil:
		return mq.Response{}, &mq.QueryError{Query: q, Body: fmt.Appendf(nil, "%s %s\n%s", r.failure.ID, r.failure.Text, r.Body)}
	}
	return r.Response, nil
}

// Submit sends an MQSC command once.
func (s *targetSession) Submit(ctx context.Context, c sdk.Command) (mq.Response, error) {
	if c.Language != mq.MQSC {
		return mq.Response{}, connect.NotSent(unsupported(mq.Query{Language: c.Language, QueueManager: c.QueueManager, Text: c.Text}))
	}
	// The server reports a member that has stopped with status 503, which leaves the
	// outcome unknown. So choose the member from a new list.
	s.local.Store(nil)
	r, err := s.run(ctx, c.QueueManager, c.Text)
	if err != nil {
		err = fmt.Errorf("%s: %w", c.Text, err)
	} else if r.failure != nil {
		err = &connect.MessageError{Request: c.Text, ID: r.failure.ID, Text: r.failure.Text}
	}
	return r.Response, err
}

// unsupported returns the error for a language other than MQSC.
func unsupported(q mq.Query) error {
	err := &mq.NoResponseError{Query: q}
	switch {
	case q.Language == mq.DB2:
		err.Needs = mq.NeedsTranscript
	case slices.Contains([]mq.Language{mq.IDCAMS, mq.TSO, mq.Job, mq.Syslog, mq.MVS}, q.Language):
		err.Needs = mq.NeedsZOSMF
	}
	return err
}

// run runs a command on a queue manager, or on any member if name is that of the group. A
// command that the queue manager rejects is not an error; an incomplete reply is.
func (s *targetSession) run(ctx context.Context, name, text string) (reply, error) {
	path, routed, err := s.route(ctx, name, text)
	if err != nil {
		return reply{}, connect.NotSent(err)
	}
	response, err := s.do(ctx, http.MethodPost, path, map[string]any{"type": "runCommand", "parameters": map[string]string{"command": routed}})
	if err != nil {
		return reply{}, err
	}
	if response.Status != http.StatusOK {
		s.local.Store(nil) // the member may have stopped
		return reply{}, s.statusError("mqweb", response)
	}
	r, err := parseReply(response.Body)
	switch {
	case err != nil:
		return reply{}, err
	case r.failure != nil && r.failure.Is("CSQ9016"):
		r.failure.Text += "; " + requiredAccess(s.target.Name, text)
	}
	r.At = response.At
	return r, nil
}

// route returns the path to post a command to, and the text with which it runs on the
// named queue manager. A member on another system is reached with CMDSCOPE.
func (s *targetSession) route(ctx context.Context, name, text string) (path, routed string, err error) {
	receiver, err := s.receiver(ctx, name)
	if err != nil {
		return "", "", err
	}
	if name != receiver && name != s.target.Name {
		command, err := mqsc.ParseCommand(text)
		if err != nil {
			return "", "", err
		}
		// A blank CMDSCOPE means the queue manager that receives the command.
		if scope, _ := command.Get("CMDSCOPE"); strings.TrimSpace(strings.Join(scope, "")) == "" {
			command.Params = slices.DeleteFunc(command.Params, func(p mqsc.Param) bool { return p.Keyword == "CMDSCOPE" })
			command.Params = append(command.Params, mqsc.Param{Keyword: "CMDSCOPE", Values: []string{name}})
			text = command.String()
		}
	}
	path, err = commandPath(receiver)
	return path, text, err
}

// receiver returns the queue manager that the URL names in a command for name. In a group
// it is a member that runs on the server's system, and name itself if possible.
func (s *targetSession) receiver(ctx context.Context, name string) (string, error) {
	if !s.target.Group {
		return name, nil
	}
	list, err := s.queueManagers(ctx)
	if err != nil {
		return "", err
	}
	var running []string
	for _, m := range list {
		if m.State == stateRunning && slices.Contains(s.target.Members, m.Name) {
			running = append(running, m.Name)
		}
	}
	switch {
	case slices.Contains(running, name):
		return name, nil
	case len(running) == 0:
		return "", fmt.Errorf(`no member of %s (%s) is running on the system of %s; start one, or correct "url"`,
			s.target.Name, strings.Join(s.target.Members, ", "), s.Client.Settings().URL)
	}
	return slices.Min(running), nil
}

// requiredAccess names the RACF profile that protects a command (IBM topic "Profiles for
// command security"). hlq is the name of the queue manager or of its group.
func requiredAccess(hlq, text string) string {
	command, _ := classify.ParseMQSC(text)
	access := "CONTROL"
	switch command.Verb {
	case "DISPLAY":
		access = "READ"
	case "ALTER", "DEFINE", "DELETE":
		access = "ALTER"
	}
	return fmt.Sprintf("the user needs %s access to the profile %s.%s.%s in class MQCMDS", access, hlq, command.Verb, command.Object())
}
