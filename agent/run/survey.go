package run

import (
	"context"
	"sync"

	"github.com/mqhk/mqhk/core/mq"
)

// surveyClaims lets only one target of each host list that host's queue managers.
type surveyClaims struct {
	mu        sync.Mutex
	isClaimed map[string]bool // by target
}

// hostClaimer returns the value of [operation.WatchRequest.ClaimHost].
func (r *runner) hostClaimer(target mq.Target) func(context.Context) []mq.Target {
	if !r.Managed || r.SameHost == nil || target.IsTranscript {
		return nil
	}
	claims := &r.batch.surveys
	return func(ctx context.Context) []mq.Target {
		claims.mu.Lock()
		defer claims.mu.Unlock()
		if claims.isClaimed[target.Name] {
			return nil
		}
		targets, err := r.SameHost(ctx, target)
		if err != nil { // some targets would seem not to be configured
			return nil
		}
		if claims.isClaimed == nil {
			claims.isClaimed = map[string]bool{}
		}
		for _, t := range targets {
			claims.isClaimed[t.Name] = true
		}
		return targets
	}
}
