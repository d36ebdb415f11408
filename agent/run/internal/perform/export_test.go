package perform

import (
	"context"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
)

// SetObserver replaces the function with which the performer observes the log.
func (p *Performer) SetObserver(observe func(context.Context) (snapshot.Snapshot, error)) {
	p.target.snapshot = observe
}
