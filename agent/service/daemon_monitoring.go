package service

import (
	"context"
	"sync/atomic"
	"time"
)

// monitoring is the part of a [Daemon] that reports its state.
type monitoring struct {
	fleet     *Fleet
	fleetUsed atomic.Bool
}

func (d *Daemon) initMonitoring() {
	d.fleet = NewFleet(d.ledger, time.Now)
	configure := func(status ConfigStatus) {
		if loaded := d.loaded.Load(); status.Err == nil {
			d.fleet.Configure(loaded.targets.list, loaded.tasks)
		}
	}
	configure(ConfigStatus{})
	d.OnReload(configure)
}

// Fleet returns the state of the configured targets. If it is called before Serve, Serve
// starts to read the ledger at once, which can take longer than a request may wait.
func (d *Daemon) Fleet() *Fleet {
	d.fleetUsed.Store(true)
	return d.fleet
}

func (d *Daemon) preloadFleet(ctx context.Context) {
	if !d.fleetUsed.Load() {
		return
	}
	if err := d.fleet.Refresh(ctx); err != nil && ctx.Err() == nil {
		d.service.Log.Warn("cannot read the state of the targets from the ledger", "err", err)
	}
}
