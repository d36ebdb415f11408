package notify

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cenkalti/backoff/v5"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/policies"
)

const (
	// firstRetry and maxRetry bound the backoff after a temporary error.
	firstRetry = 5 * time.Second
	maxRetry   = 10 * time.Minute
	// alarmAfter is the number of failed attempts after which mqhk status shows them.
	alarmAfter = 3
	// lockRetry is how often a channel that another agent has locked is tried.
	lockRetry = 2 * time.Second
)

// errLocked means that another agent is sending to the channel.
var errLocked = errors.New("another agent has locked the channel")

// channelConfig is a notify block as loaded at one time.
type channelConfig struct {
	policies.Channel
	summary  schedule.Schedule // zero if there is no summary
	loadedAt time.Time
}

// channel is the queue and the goroutine of one notify block. It outlasts a reload, so
// that undelivered results are sent with the corrected settings.
type channel struct {
	*notifier
	name     string
	holder   string // identifies this agent in the channel's lock
	cancel   context.CancelFunc
	config   atomic.Pointer[channelConfig]
	queued   chan struct{}
	reloaded chan struct{}

	queueMu sync.Mutex
	queue   map[subject]result

	// Only the channel's goroutine uses the remaining fields. sent lists the problems that
	// were sent. It is kept in memory too, so that they are not repeated while the ledger
	// is down. unsaved holds the changes to sent that the ledger does not have yet.
	sent     map[ledger.NotifiedKey]ledger.Notified
	unsaved  changes
	failures int       // consecutive failed attempts
	lastSent time.Time // of a message other than a summary
}

func newChannel(n *notifier, name string) *channel {
	return &channel{
		notifier: n, name: name, holder: rand.Text(), queued: make(chan struct{}, 1), reloaded: make(chan struct{}, 1),
		queue: map[subject]result{}, sent: map[ledger.NotifiedKey]ledger.Notified{}, unsaved: changes{},
	}
}

// signal wakes the receiver of c, which has a buffer of one, without blocking.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

func (c *channel) configure(config policies.Channel) {
	summary, _ := schedule.Parse(config.SummaryCron, config.Timezone) // fails only for the empty expression
	c.config.Store(&channelConfig{config, summary, time.Now()})
	signal(c.reloaded)
}

func (c *channel) enqueue(r result) {
	c.queueMu.Lock()
	defer c.queueMu.Unlock()
	c.queue[r.subject()] = r.merge(c.queue[r.subject()])
	signal(c.queued)
}

// dequeue empties the queue. Call requeue if the results cannot be delivered.
func (c *channel) dequeue() (results map[subject]result, requeue func()) {
	c.queueMu.Lock()
	defer c.queueMu.Unlock()
	results, c.queue = c.queue, map[subject]result{}
	select {
	case <-c.queued:
	default:
	}
	return results, func() {
		c.queueMu.Lock()
		defer c.queueMu.Unlock()
		for s, newer := range c.queue {
			results[s] = newer.merge(results[s])
		}
		c.queue = results
	}
}

// run sends messages until ctx is cancelled or the notifier stops.
func (c *channel) run(ctx context.Context) {
	defer c.cancel()
	retry := backoff.NewExponentialBackOff()
	retry.InitialInterval, retry.MaxInterval, retry.Multiplier = firstRetry, maxRetry, 2
	var due time.Time // of the next attempt; zero if there is nothing to send
	lastAttempt := time.Now()
	for {
		config := c.config.Load()
		next := due
		if summary, ok := config.summary.Next(lastAttempt); ok && (next.IsZero() || summary.At.Before(next)) {
			next = summary.At
		}
		var timer <-chan time.Time
		if !next.IsZero() {
			timer = time.After(min(time.Until(next), time.Minute)) // wake each minute, in case the system time is changed
		}
		select {
		case <-ctx.Done():
			return
		case <-c.stopping:
			c.flushAtStop(ctx)
			return
		case <-c.reloaded:
			if c.failures > 0 { // the settings may have been corrected
				due = time.Now()
			}
		case <-c.queued:
			if due.IsZero() {
				due = time.Now().Add(max(config.GroupWait, time.Until(c.lastSent.Add(config.GroupInterval))))
			}
		case <-timer:
			if time.Now().Before(next) {
				continue
			}
			lastAttempt = time.Now()
			due = c.attempt(ctx, retry)
		}
	}
}

// attempt sends the pending messages. It returns when to try again, or the zero time to
// wait for the next result.
func (c *channel) attempt(ctx context.Context, retry backoff.BackOff) time.Time {
	err := c.flush(ctx)
	switch {
	case errors.Is(err, errLocked):
		return time.Now().Add(lockRetry)
	case err == nil:
		c.failures = 0
		retry.Reset()
		if len(c.unsaved) > 0 {
			return time.Now().Add(c.config.Load().GroupInterval)
		}
		return time.Time{}
	case errors.As(err, new(*backoff.PermanentError)):
		c.recordFailure(ctx, err, true)
		c.lastSent = time.Now() // so that group_interval limits the attempts
		return time.Time{}
	}
	c.recordFailure(ctx, err, c.failures+1 >= alarmAfter)
	return time.Now().Add(retry.NextBackOff())
}

// flushAtStop makes one last attempt.
func (c *channel) flushAtStop(ctx context.Context) {
	err := c.flush(ctx)
	for errors.Is(err, errLocked) && ctx.Err() == nil {
		time.Sleep(lockRetry)
		err = c.flush(ctx)
	}
	if err != nil {
		c.recordFailure(context.WithoutCancel(ctx), err, true)
	}
}

// recordFailure logs a failed attempt and, if raiseAlarm is set, makes sure that mqhk
// status shows it.
func (c *channel) recordFailure(ctx context.Context, err error, raiseAlarm bool) {
	c.failures++
	if !raiseAlarm {
		c.log.Warn("notification failed; retrying", "channel", c.name, "err", err)
		return
	}
	c.log.Error("notification not delivered", "channel", c.name, "attempts", c.failures, "err", err)
	c.useLedger(ctx, func(ctx context.Context, l *ledger.Ledger) error {
		// Raise it only once, because each alarm is a row of the audit log.
		if active, err := l.Alarms(ctx); err != nil || slices.ContainsFunc(active, c.isOwnAlarm) {
			return err
		}
		return l.ReplaceAlarms(ctx, c.isOwnAlarm, []ledger.Alarm{{Command: AlarmName(c.name), Error: err.Error()}})
	})
}

func (c *channel) isOwnAlarm(a ledger.Alarm) bool { return a.Command == AlarmName(c.name) }

// flush sends a message for the queued results, and the summary if it is due. If the
// ledger is down, it sends them without the lock.
func (c *channel) flush(ctx context.Context) error {
	config := c.config.Load()
	var acquired bool
	ledgerUp := c.useLedger(ctx, func(ctx context.Context, l *ledger.Ledger) (err error) {
		// The lock must last for two deliveries, reading the summary, and the ledger calls.
		acquired, err = l.LockChannel(ctx, c.name, c.holder, 2*config.Timeout+2*summaryTimeout)
		return err
	})
	if ledgerUp && !acquired {
		return errLocked
	}
	c.useLedger(ctx, c.loadSent)
	defer c.saveAndUnlock(context.WithoutCancel(ctx)) // even after the stop timeout
	results, requeue := c.dequeue()
	events, changed := compare(config.Channel, results, c.sent)
	if len(events) > 0 {
		if err := c.send(ctx, config.Channel, newAlert(config.Channel, events)); err != nil {
			requeue()
			return err
		}
		c.lastSent = time.Now()
	}
	c.apply(changed)
	return c.sendSummary(ctx, config)
}

// loadSent replaces c.sent with the state in the ledger, which other agents may have
// changed.
func (c *channel) loadSent(ctx context.Context, l *ledger.Ledger) error {
	list, err := l.Notified(ctx, c.name)
	if err != nil {
		return err
	}
	clear(c.sent)
	for _, n := range list {
		c.sent[n.NotifiedKey] = n
	}
	c.apply(maps.Clone(c.unsaved))
	return nil
}

// saveAndUnlock writes the unsaved changes to the ledger. There may be thousands.
func (c *channel) saveAndUnlock(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout+time.Duration(len(c.unsaved))*10*time.Millisecond)
	defer cancel()
	if err := c.daemon.Ledger().UnlockChannel(ctx, c.name, c.holder, c.unsaved); err != nil {
		c.log.Warn("cannot record the notifications; a restart may repeat them", "channel", c.name, "err", err)
		return
	}
	clear(c.unsaved)
}

// apply updates c.sent, and remembers the changes for saveAndUnlock.
func (c *channel) apply(changed changes) {
	for key, n := range changed {
		c.unsaved[key] = n
		if n == nil {
			delete(c.sent, key)
		} else {
			c.sent[key] = *n
		}
	}
}

// send delivers a message and clears the channel's alarm.
func (c *channel) send(ctx context.Context, config policies.Channel, m Message) error {
	if config.Kind == policies.Email {
		c.useLedger(ctx, m.attachReports)
	}
	if err := deliver(ctx, config, c.sender, m); err != nil {
		return err
	}
	c.log.Info("notification sent", "channel", c.name, "title", m.Title)
	c.useLedger(ctx, func(ctx context.Context, l *ledger.Ledger) error { return l.ReplaceAlarms(ctx, c.isOwnAlarm, nil) })
	return nil
}
