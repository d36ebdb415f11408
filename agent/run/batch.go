package run

import (
	"context"
	"errors"
	"sync"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/run/operation"
)

// Batch holds what the runs of one task at one scheduled time share, because it costs too
// much to repeat for each target: the plugin processes and the verification of the ledger.
// The zero value is ready to use, also concurrently.
type Batch struct {
	planCheck, applyCheck operation.LedgerCheck // an apply verifies more

	mu      sync.Mutex
	current map[string]*sharedPlugin // by plugin name
	started []Plugin                 // including those that were replaced
}

// sharedPlugin is the result of starting a plugin for a [Batch].
type sharedPlugin struct {
	ready  chan struct{} // closed when plugin or err is set
	plugin Plugin
	err    error
}

// Close stops the plugins. Call it after the last run has ended.
func (b *Batch) Close() error {
	var err error
	for _, p := range b.started {
		err = errors.Join(err, p.Stop())
	}
	return err
}

func (b *Batch) ledgerCheck(mode connect.Mode) *operation.LedgerCheck {
	if mode == connect.Apply {
		return &b.applyCheck
	}
	return &b.planCheck
}

// plugin returns the batch's process of a plugin, and starts it if there is none. A
// failure to start is returned to all callers that waited for it; the next call tries again.
func (b *Batch) plugin(ctx context.Context, starter Plugins, name string) (*runningPlugin, error) {
	b.mu.Lock()
	shared, exists := b.current[name]
	if !exists {
		if b.current == nil {
			b.current = make(map[string]*sharedPlugin)
		}
		shared = &sharedPlugin{ready: make(chan struct{})}
		b.current[name] = shared
	}
	b.mu.Unlock()
	retire := func() {
		b.mu.Lock()
		defer b.mu.Unlock()
		if b.current[name] == shared {
			delete(b.current, name)
		}
	}
	if !exists {
		if shared.plugin, shared.err = starter.Start(ctx, name); shared.err != nil {
			retire()
		} else {
			b.mu.Lock()
			b.started = append(b.started, shared.plugin)
			b.mu.Unlock()
		}
		close(shared.ready)
	}
	<-shared.ready // starting has its own timeout
	if shared.err != nil {
		return nil, shared.err
	}
	return &runningPlugin{Plugin: shared.plugin, retire: retire}, nil
}
