// Package queryscope keeps the queries of a third-party plugin or a script within its target.
// Package classify has already made sure that they change nothing.
//
// A query may name only the target's queue managers. It may name a path only if that leads,
// with all links resolved, into one of the target's *own directories*: the queue manager's data
// and log directories, MQ's errors and trace directories, and those that the task lists.
package queryscope

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/format/cl"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
)

// Querier passes on the queries that stay within a target, and refuses the others.
type Querier struct {
	*querycache.View
	target      mq.Target
	listed      []string
	ignoresCase bool
	isScript    bool
	// agent sends the queries that find the own directories. The plugin chooses none of the
	// files that they read, and they do not count as its queries.
	agent mq.Querier

	mu  sync.Mutex
	own *directories // nil until a query names a path
}

// New returns the querier for one call of a plugin. listed has the task's "directories".
// ignoresCase is set if the platform ignores the case of paths.
func New(view *querycache.View, target mq.Target, listed []string, ignoresCase bool) *Querier {
	return &Querier{View: view, target: target.Unlabelled(), listed: listed, ignoresCase: ignoresCase, agent: view.Cache().Latest()}
}

// ForScript returns the querier for one call of the built-in plugin that runs a script. It checks
// only MQSC, because the script chooses no other queries.
func ForScript(view *querycache.View, target mq.Target) *Querier {
	s := New(view, target, nil, false)
	s.isScript = true
	return s
}

// outsideError means that a query is about something other than the target.
type outsideError string

func (e outsideError) Error() string { return string(e) }

// Query implements [mq.Querier]. It records a refusal in the view, which blocks the plan.
func (s *Querier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if s.isScript && q.Language != mq.MQSC {
		return s.View.Query(ctx, q)
	}
	err := s.checkQueueManagers(ctx, q)
	if err == nil {
		err = s.checkPaths(ctx, q)
	}
	switch {
	case err == nil:
		return s.View.Query(ctx, q)
	case ctx.Err() != nil:
		return mq.Response{}, ctx.Err()
	case errors.As(err, new(outsideError)):
		refused := &mq.RefusedError{Query: q, Reason: err.Error()}
		s.RecordRefusal(refused)
		return mq.Response{}, refused
	case errors.As(err, new(*mq.QueryError)), errors.As(err, new(*mq.TimeoutError)):
		return mq.Response{}, err
	}
	return mq.Response{}, &mq.QueryError{Query: q, Body: []byte(err.Error())}
}

// checkQueueManagers checks the name to which a query is sent, and those in its text.
func (s *Querier) checkQueueManagers(ctx context.Context, q mq.Query) error {
	if !s.owns(ctx, q.QueueManager) {
		return outsideError(fmt.Sprintf("%.48q is not the target %s or one of its members", q.QueueManager, s.target.Name))
	}
	switch q.Language {
	case mq.MQSC:
		return s.checkMQSC(ctx, q)
	case mq.CTL:
		return checkControl(q)
	case mq.CL:
		return checkCL(q)
	default:
		return nil
	}
}

// owns also accepts a member that the group lists and the configuration lacks. That is not the
// plugin's fault.
func (s *Querier) owns(ctx context.Context, name string) bool {
	if s.target.Owns(name) {
		return true
	}
	if !s.target.Group || name == "" {
		return false
	}
	response, _ := mqsc.ParseReplies(s.read(ctx, mq.Query{Language: mq.MQSC, QueueManager: s.target.Name, Text: queries.Group.Text}))
	return slices.ContainsFunc(response.Replies, func(reply mqsc.Reply) bool {
		report, _ := reply.Message("CSQ5102")
		table, _ := report.ReadTable()
		for _, row := range table.Rows {
			if table.Get(row, "NAME") == name {
				return true
			}
		}
		return false
	})
}

func (s *Querier) checkMQSC(ctx context.Context, q mq.Query) error {
	command, err := classify.ParseMQSC(q.Text)
	if err != nil {
		return err
	}
	for _, param := range command.Params {
		scope := strings.TrimSpace(strings.Join(param.Values, ","))
		isWholeTarget := scope == "*" && s.target.Group
		if param.Keyword == "CMDSCOPE" && scope != "" && !isWholeTarget && !s.owns(ctx, scope) {
			return outsideError("its CMDSCOPE reaches beyond the target")
		}
	}
	return nil
}

// checkControl requires the name, because a command without it is about the default queue
// manager, or about all of them.
func checkControl(q mq.Query) error {
	args, err := classify.ControlArgs(q.Text)
	if err != nil {
		return err
	}
	program := strings.ToLower(args[0])
	var names []string
	switch program {
	case "id", "dspmqver", "dspmqinst":
		return nil
	case "dspmqinf", "dspmqcsv":
		names = slices.DeleteFunc(args[1:], func(arg string) bool {
			return arg != q.QueueManager && (strings.HasPrefix(arg, "-") || arg == "stanza" || arg == "command")
		})
	default:
		for i, arg := range args {
			switch {
			case arg == "-m" && i+1 < len(args):
				names = append(names, args[i+1])
			case strings.HasPrefix(arg, "-") && strings.ContainsAny(arg, "mM"): // as in -mQM1, or -xm QM2
				names = append(names, strings.TrimPrefix(arg, "-m"))
			}
		}
	}
	if !slices.Equal(names, []string{q.QueueManager}) {
		return outsideError(fmt.Sprintf("%s must name the queue manager %s, and no other", program, q.QueueManager))
	}
	return nil
}

func checkCL(q mq.Query) error {
	command, err := cl.Parse(q.Text)
	if err != nil {
		return err
	}
	if !strings.Contains(command.Name, "MQM") || command.Name == "DSPMQMVER" {
		return nil
	}
	value, _ := command.Get("MQMNAME")
	name := value.Text
	if value.Kind == cl.Word {
		name = strings.ToUpper(name)
	}
	if name != q.QueueManager {
		return outsideError(fmt.Sprintf("%s must have MQMNAME('%s')", command.Name, q.QueueManager))
	}
	return nil
}
