// Package notify sends the failures, critical findings and daily summary of an agent to
// the channels in its configuration. See docs/notifications.md.
//
// Each channel has a goroutine and a queue, which holds only the latest result of each
// task on each target. The goroutine compares these results with the problems that the
// ledger lists as already sent, sends the difference as one message, and then updates the
// ledger. A crash between the last two steps repeats a message; it never loses one.
package notify

import (
	"context"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/policies"
)

// StopTimeout is how long a stopping agent tries to deliver pending messages.
const StopTimeout = 10 * time.Second

// Daemon is the part of [daemon.Daemon] that this package uses.
type Daemon interface {
	Config() *policies.Configuration
	Policies() []policies.Policy
	Ledger() *ledger.Ledger
	OnResult(func(daemon.Result))
	OnReload(func(daemon.ConfigStatus))
}

// notifier passes the results of a daemon to its channels.
type notifier struct {
	daemon   Daemon
	log      *slog.Logger
	sender   sender
	stopping chan struct{}
	workers  sync.WaitGroup

	mu       sync.Mutex
	channels map[string]*channel // by name; nil after stop
}

// Start sends the daemon's notifications until stop is called, even if ctx is cancelled.
// Call Start before the daemon's Serve method and stop after it.
func Start(ctx context.Context, d Daemon, log *slog.Logger) (stop func()) {
	return start(ctx, d, log, send)
}

func start(ctx context.Context, d Daemon, log *slog.Logger, sender sender) (stop func()) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	n := &notifier{daemon: d, log: log, sender: sender, stopping: make(chan struct{}), channels: map[string]*channel{}}
	n.reload(ctx, nil)
	d.OnReload(func(status daemon.ConfigStatus) { n.reload(ctx, status.Err) })
	d.OnResult(n.enqueue)
	return func() {
		defer cancel()
		defer time.AfterFunc(StopTimeout, cancel).Stop()
		n.mu.Lock()
		n.channels = nil
		n.mu.Unlock()
		close(n.stopping)
		n.workers.Wait()
	}
}

// enqueue adds the result of a run to the queues.
func (n *notifier) enqueue(r daemon.Result) {
	res, ok := runResult(r, time.Now())
	if !ok {
		return
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, c := range n.channels {
		if res.target.Matches(c.config.Load().Targets) {
			c.enqueue(res)
		}
	}
}

// reload makes the channels match the last valid configuration, and queues the result of
// loading the newest one.
func (n *notifier) reload(ctx context.Context, loadErr error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.channels == nil {
		return
	}
	current := map[string]*channel{}
	for _, config := range n.daemon.Config().Channels {
		c, exists := n.channels[config.Name]
		if !exists {
			c = newChannel(n, config.Name)
		}
		c.configure(config)
		c.enqueue(configResult(loadErr, time.Now()))
		if !exists {
			channelCtx, cancel := context.WithCancel(ctx)
			c.cancel = cancel
			n.workers.Go(func() { c.run(channelCtx) })
		}
		current[config.Name] = c
	}
	for name, c := range n.channels {
		if current[name] == nil {
			c.cancel()
		}
	}
	n.channels = current
	n.workers.Go(func() { n.clearRemovedAlarms(ctx, current) })
}

// AlarmName returns the [ledger.Alarm] command under which a channel's delivery failure is
// recorded.
func AlarmName(channel string) string { return "notify " + channel }

// IsAlarm reports whether an alarm is the delivery failure of a channel.
func IsAlarm(a ledger.Alarm) bool { return strings.HasPrefix(a.Command, AlarmName("")) }

// clearRemovedAlarms clears the alarms of channels that are no longer configured.
// Otherwise only a successful delivery clears an alarm.
func (n *notifier) clearRemovedAlarms(ctx context.Context, current map[string]*channel) {
	isRemoved := func(a ledger.Alarm) bool {
		return IsAlarm(a) && current[strings.TrimPrefix(a.Command, AlarmName(""))] == nil
	}
	n.useLedger(ctx, func(ctx context.Context, l *ledger.Ledger) error {
		alarms, err := l.Alarms(ctx)
		if err != nil || !slices.ContainsFunc(alarms, isRemoved) {
			return err
		}
		return l.ReplaceAlarms(ctx, isRemoved, nil)
	})
}

// ledgerTimeout limits one ledger call, so that a database that hangs cannot prevent the
// notification about it.
const ledgerTimeout = 4 * time.Second

// useLedger calls use with a timeout, and reports whether it succeeded. Errors are logged.
func (n *notifier) useLedger(ctx context.Context, use func(context.Context, *ledger.Ledger) error) bool {
	callCtx, cancel := context.WithTimeout(ctx, ledgerTimeout)
	defer cancel()
	err := use(callCtx, n.daemon.Ledger())
	if err != nil && ctx.Err() == nil {
		n.log.Warn("notifications continue without the ledger and may be repeated", "err", err)
	}
	return err == nil
}

// Test sends a test message to a channel, without retrying.
func Test(ctx context.Context, config policies.Channel) error {
	m := newMessage(typeTest, config, "test of channel "+config.Name, nil, `This message was sent by "mqhk notify test". No action is needed.`)
	return deliver(ctx, config, send, m)
}

func hostname() string {
	name, err := os.Hostname()
	if err != nil {
		return "unknown host"
	}
	return name
}
