package cli

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/metrics"
	"github.com/mqhk/mqhk/agent/web"
)

// listenRetryInterval is how often the agent tries to open a port that is not available.
const listenRetryInterval = 2 * time.Second

// serveWeb serves the dashboard until stop is called. The error is a mistake in the options. A port
// that is not available is none: housekeeping must go on, so the agent warns and keeps trying.
func serveWeb(ctx context.Context, d *daemon.Daemon, options web.Options) (stop func(), err error) {
	handler := web.NewHandler(ctx, d, metrics.Handler(d))
	server, failure := web.Listen(options, d.Log)
	if failure == nil {
		server.Start(handler)
		return server.Close, nil
	}
	if !errors.As(failure, new(web.UnavailableError)) {
		return nil, failure
	}
	d.Log.Error("cannot serve the dashboard and metrics yet; the agent works, and keeps trying", "err", failure)

	ctx, cancel := context.WithCancel(ctx)
	var retrying sync.WaitGroup
	retrying.Go(func() {
		server := awaitPort(ctx, d, options, failure)
		if server == nil { // the alarm ends with the agent
			return
		}
		defer server.Close()
		server.Start(handler)
		for d.SetListenAlarm(ctx, nil) != nil {
			if !pause(ctx, listenRetryInterval) {
				return
			}
		}
		<-ctx.Done()
	})
	return func() {
		cancel()
		retrying.Wait()
	}, nil
}

// awaitPort repeats an attempt that has failed. It returns nil if ctx ends first.
func awaitPort(ctx context.Context, d *daemon.Daemon, options web.Options, failure error) *web.Server {
	for {
		_ = d.SetListenAlarm(ctx, failure) // the next attempt repeats it, and a ledger that fails has its own alarm
		if !pause(ctx, listenRetryInterval) {
			return nil
		}
		server, err := web.Listen(options, d.Log)
		if err == nil {
			return server
		}
	}
}

// pause waits for the given time. It returns false if ctx ends first.
func pause(ctx context.Context, duration time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(duration):
		return true
	}
}
