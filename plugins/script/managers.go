package script

import (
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
	unlisted state = "not listed in the target" // an active member to which the agent sends no query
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
	if mq.UnavailablePattern.Match(failed.Body) && !mq.UnknownManagerPattern.Match(failed.Body) {
		return stopped, nil
	}
	return "", err
}

func readMembers(ctx context.Context, host mq.Querier, target mq.Target) ([]manager, error) {
	group, err := zos.Read(ctx, host, target, 0)
	if err != nil {
		return nil, err
	}
	isKnown := func(m zos.Member) bool { return m.Status != zos.MemberUnknown }
	if !slices.ContainsFunc(group.Members, isKnown) && len(group.Findings) > 0 {
		return nil, fmt.Errorf("cannot tell whether %s is running: %s", target.Name, group.Findings[0].Text(target.Name))
	}
	var managers []manager
	for _, m := range group.Members {
		state := running
		if m.Status.Down() {
			state = stopped
		} else if m.Unconfigured {
			state = unlisted
		}
		managers = append(managers, manager{m.Name, state})
	}
	return managers, nil
}
