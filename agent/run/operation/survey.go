package operation

import (
	"context"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/querycache"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// surveyHost lists the queue managers of the target's host. It returns nil if that is not this
// watch's job, or fails. The previous survey then stays in force.
func (e Env) surveyHost(ctx context.Context, request WatchRequest, cache *querycache.Cache) *record.HostSurvey {
	reader, canList := drivers.For(request.Target).(platform.NeighborReader)
	if !canList || request.ClaimHost == nil {
		return nil
	}
	targets := request.ClaimHost(ctx)
	if len(targets) == 0 {
		return nil
	}
	survey := &record.HostSurvey{At: time.Now()}
	isTarget := map[string]bool{}
	for _, t := range targets {
		survey.Targets = append(survey.Targets, t.Name)
		isTarget[t.ManagerName()] = true
	}
	found, err := reader.Neighbors(ctx, cache.Latest(), request.Target, isTarget)
	if err != nil {
		e.Log.Info("cannot look for queue managers that are not configured", "target", request.Target.Name, "err", err)
		return nil
	}
	found.Neighbors = slices.DeleteFunc(found.Neighbors, func(n observe.Neighbor) bool { return mq.IsOfSelfTest(n.Name) })
	survey.Neighborhood = found
	return survey
}
