// Package notify sends the findings and the daily summary of an agent to the
// channels in its configuration. See docs/guides/notifications.md.
//
// Each channel has a goroutine that compares the current [fleet.Status] with the findings
// that the ledger lists as sent, sends the difference as one message, and then updates the
// ledger. A crash between the last two steps repeats a message; it never loses one.
//
// A test cannot foresee every alarm that a receiver might refuse. So a message has several forms,
// and the smallest has no attachment and no text from a target. If a receiver refuses one form, it
// gets the next, and no message blocks those that follow it.
package notify

import (
	"context"
	"crypto/rand"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/policies"
)

// StopTimeout is how long a stopping agent tries to deliver pending messages.
const StopTimeout = 10 * time.Second

// Daemon is what this package needs of the agent; see package daemon.
type Daemon interface {
	Config() *policies.Configuration
	Ledger() *ledger.Ledger // may be nil or change, until the configuration has been valid
	Status(context.Context) fleet.Status
	IsRetrying(target, task string) bool
	OnReload(func())
}

// Start sends the daemon's notifications until stop is called, even if ctx is cancelled.
// Call Start before the daemon's Serve method and stop after it.
func Start(ctx context.Context, d Daemon, log *slog.Logger) (stop func()) {
	return start(ctx, d, log, send)
}

func start(ctx context.Context, d Daemon, log *slog.Logger, sender sender) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	stopping, beginStop := context.WithCancel(ctx)
	var workers sync.WaitGroup
	channels := map[string]*channel{} // a removed channel stays, but does nothing
	reload := func() {
		for _, config := range d.Config().Channels {
			if running := channels[config.Name]; running != nil {
				select {
				case running.reloaded <- struct{}{}:
				default:
				}
			} else if stopping.Err() == nil {
				c := &channel{
					name: config.Name, daemon: d, ledger: d.Ledger(), log: log.With("channel", config.Name), sender: sender, holder: rand.Text(),
					reloaded: make(chan struct{}, 1), sent: entries{}, unsaved: entries{}, summariesFrom: time.Now(),
				}
				c.subscribe(ctx, config)
				channels[c.name] = c
				workers.Go(func() { c.run(ctx, stopping.Done()) })
			}
		}
		clearRemovedAlarms(ctx, d)
	}
	reload()
	d.OnReload(reload)
	return func() {
		defer cancel()
		defer time.AfterFunc(StopTimeout, cancel).Stop()
		beginStop()
		workers.Wait()
	}
}

// AlarmName returns the [ledger.Alarm] command under which a channel's delivery failure is
// recorded.
func AlarmName(channel string) string { return "notify " + channel }

// clearRemovedAlarms clears the alarms of channels that are no longer configured.
// Otherwise only a successful delivery clears an alarm.
func clearRemovedAlarms(ctx context.Context, d Daemon) {
	if d.Config().IsPartial {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	_ = d.Ledger().ReplaceAlarms(ctx, func(a ledger.Alarm) bool { // the next reload tries again
		name, ok := strings.CutPrefix(a.Command, AlarmName(""))
		return ok && !slices.ContainsFunc(d.Config().Channels, func(c policies.Channel) bool { return c.Name == name })
	}, nil)
}
