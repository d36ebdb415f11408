package script

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/queries"
)

// manager is a queue manager of the target.
type manager struct {
	name  string
	state state
}

type state string

const (
	running  state = "running"
	stopped  state = "not running"
	standby  state = "not the active instance"
	unlisted state = `missing from "members"` // an active member to which the agent sends no query
	silent   state = "not responding"         // a member whose state is unknown
)

// readManagers returns an error if it is unknown whether the target is running.
func readManagers(ctx context.Context, host mq.Querier, target mq.Target) ([]manager, error) {
	if target.Platform == mq.ZOS {
		return readMembers(ctx, host, target)
	}
	state, err := readState(ctx, host, target)
	if err != nil {
		return nil, fmt.Errorf("cannot tell whether %s is running: %w", target.Name, err)
	}
	return []manager{{target.Name, state}}, nil
}

func readState(ctx context.Context, host mq.Querier, target mq.Target) (state, error) {
	_, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: target.Name, Text: queries.Status})
	if err == nil || target.IsTranscript && errors.As(err, new(*mq.NoResponseError)) { // the agent warns of the missing response
		return running, nil
	}
	failed, ok := errors.AsType[*mq.QueryError](err)
	if !ok {
		return "", err
	}
	if target.Platform == mq.Multiplatforms {
		switch where, _ := multi.ReadHost(observe.Omit(ctx, observe.Omissions{Host: true}), host, target); where {
		case multi.HostRunning:
			return running, nil
		case multi.HostElsewhere:
			return standby, nil
		case multi.HostEnded:
			return stopped, nil
		}
	}
	switch {
	case bytes.Contains(failed.Body, []byte(mq.StandbyMessage)):
		return standby, nil
	case mq.UnavailablePattern.Match(failed.Body) && !mq.UnknownManagerPattern.Match(failed.Body):
		return stopped, nil
	}
	return "", err
}

func readMembers(ctx context.Context, host mq.Querier, target mq.Target) ([]manager, error) {
	group, err := zos.Read(ctx, host, target, 0)
	if err != nil {
		return nil, err
	}
	var managers []manager
	for _, m := range group.Members {
		state := running
		switch {
		case m.Status.Down():
			state = stopped
		case m.Unconfigured:
			state = unlisted
		case m.Status == zos.MemberUnknown && target.IsTranscript && !target.Group: // the agent warns of the missing response
		case m.Status == zos.MemberUnknown && (!target.Group || !responds(ctx, host, m.Name)): // DISPLAY GROUP fails without Db2
			state = silent
		}
		managers = append(managers, manager{m.Name, state})
	}
	if !slices.ContainsFunc(managers, func(m manager) bool { return m.state != silent }) {
		reason := "it does not respond"
		if len(group.Findings) > 0 {
			reason = group.Findings[0].Text(target.Name)
		}
		return nil, fmt.Errorf("cannot tell whether %s is running: %s", target.Name, reason)
	}
	return managers, nil
}

func responds(ctx context.Context, host mq.Querier, member string) bool {
	_, err := host.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: member, Text: queries.System.Text})
	return err == nil
}
