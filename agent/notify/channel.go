package notify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/policies"
)

const (
	// The timeouts keep a database that hangs from preventing the notification about it.
	ledgerTimeout = 4 * time.Second
	readTimeout   = time.Minute // of the status or a summary
)

// checkInterval returns how often a channel reads the status: as often as an agent can be found lost.
func checkInterval() time.Duration { return ledger.HeartbeatInterval }

// entries are findings that were sent. Among changes, a nil value removes the entry.
type entries = map[ledger.NotifiedKey]*ledger.Notified

// channel is the state of one notify block. Only its goroutine changes it.
type channel struct {
	name     string
	daemon   Daemon
	ledger   *ledger.Ledger // the daemon's at the start of the last check; may be nil
	log      *slog.Logger
	sender   sender
	holder   string // identifies this agent in the channel's lock
	reloaded chan struct{}

	retries    retries
	sent       entries // kept in memory too, so that nothing is repeated while the ledger is down
	unsaved    entries // the changes to sent that the ledger does not have yet
	unreadable bool    // the last check could not read the ledger
	startSeq   *int64  // the end of the audit log when the channel started; nil if a subscription must not begin there

	// summariesFrom is when the channel started, or was last checked without a summary in its
	// configuration. Its first summary is the first that falls due after this time.
	summariesFrom time.Time
}

// run sends messages until stopping is closed, and then makes one last attempt.
func (c *channel) run(ctx context.Context, stopping <-chan struct{}) {
	next := time.Now().Add(checkInterval())
	for isLast := false; !isLast; {
		select {
		case <-stopping:
			isLast = true
		case <-c.reloaded:
		case <-time.After(time.Until(next)):
		case <-c.retries.patienceEnds(next):
			c.setAlarm(ctx, c.retries.last)
			continue
		}
		configs := c.daemon.Config().Channels
		i := slices.IndexFunc(configs, func(config policies.Channel) bool { return config.Name == c.name })
		if i < 0 {
			c.retries = retries{}
			next = time.Now().Add(checkInterval())
			continue
		}
		if c.retries.mustWait(configs[i]) {
			continue // after a stop, the next start sends the message
		}
		wait := c.attempt(ctx, configs[i], isLast)
		next = time.Now().Add(wait)
	}
}

// attempt sends what is due, and returns the time until the next attempt.
func (c *channel) attempt(ctx context.Context, config policies.Channel, isLast bool) time.Duration {
	hasSent, err := c.check(ctx, config, isLast)
	if err == nil {
		c.retries = retries{}
		if hasSent {
			return config.GroupInterval
		}
		return checkInterval()
	}
	f := asFailure(err)
	wait := c.retries.add(config, f)
	if f.cause == busy && !c.retries.isBroken() {
		c.log.Warn("notification delayed", "attempts", c.retries.attempts, "err", err)
		return wait
	}
	c.log.Error("notification not delivered", "attempts", c.retries.attempts, "err", err)
	if c.retries.isBroken() || isLast {
		c.setAlarm(ctx, err)
	}
	return wait
}

// setAlarm records a failed delivery or, if failure is nil, a successful one.
func (c *channel) setAlarm(ctx context.Context, failure error) {
	c.useLedger(context.WithoutCancel(ctx), func(ctx context.Context, l *ledger.Ledger) error {
		return l.SetAlarm(ctx, ledger.Alarm{Command: AlarmName(c.name)}, failure)
	})
}

// useLedger calls use with a timeout, and reports whether it succeeded.
func (c *channel) useLedger(ctx context.Context, use func(context.Context, *ledger.Ledger) error) bool {
	if c.ledger == nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, ledgerTimeout+time.Duration(len(c.unsaved))*10*time.Millisecond)
	defer cancel()
	err := use(ctx, c.ledger)
	if err != nil {
		c.log.Debug("notifications continue without the ledger and may be repeated", "err", err)
	}
	return err == nil
}

// followLedger changes to the daemon's present ledger. That ledger must learn of the alarms
// that were sent without it, or their end would not be sent.
func (c *channel) followLedger() {
	present := c.daemon.Ledger()
	if present == c.ledger {
		return
	}
	c.ledger = present
	for key, n := range c.sent {
		if slices.Contains([]finding.Code{finding.ConfigInvalid, finding.LedgerBroken, finding.LedgerUnavailable}, finding.Code(key.Code)) {
			c.unsaved[key] = n
		}
	}
}

// lock keeps other agents from sending to the channel, and reads what they have sent. It
// returns false if one of them has the lock, but true if the ledger is down.
func (c *channel) lock(ctx context.Context, ttl time.Duration) (locked bool) {
	ledgerUp := c.useLedger(ctx, func(ctx context.Context, l *ledger.Ledger) (err error) {
		locked, err = l.LockChannel(ctx, c.name, c.holder, ttl)
		return err
	})
	c.useLedger(ctx, func(ctx context.Context, l *ledger.Ledger) error {
		list, err := l.Notified(ctx, c.name)
		if err == nil {
			clear(c.sent)
		}
		for _, n := range list {
			c.sent[n.NotifiedKey] = &n
		}
		maps.Copy(c.sent, c.unsaved)
		return err
	})
	return locked || !ledgerUp
}

// unlock saves what was sent, even after the stop timeout.
func (c *channel) unlock(ctx context.Context) {
	save := func(ctx context.Context, l *ledger.Ledger) error {
		return l.UnlockChannel(ctx, c.name, c.holder, c.unsaved)
	}
	if c.useLedger(context.WithoutCancel(ctx), save) {
		clear(c.unsaved)
	}
}

func (c *channel) update(changes entries) {
	maps.Copy(c.sent, changes)
	maps.Copy(c.unsaved, changes)
}

// check sends what has changed, and the summary if it is due.
func (c *channel) check(ctx context.Context, config policies.Channel, isLast bool) (hasSent bool, err error) {
	c.followLedger()
	for !c.lock(ctx, 2*config.Timeout+3*readTimeout) { // enough for two deliveries and the ledger calls
		time.Sleep(time.Second) // once ctx has ended, the ledger counts as down
	}
	defer c.unlock(ctx)
	readCtx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	status := c.daemon.Status(readCtx)
	if c.daemon.Ledger() != c.ledger {
		return false, nil // the reload that has changed it causes another check
	}
	isFirstError := status.Err != nil && !c.unreadable && c.ledger != nil
	c.unreadable = status.Err != nil
	if isFirstError {
		return false, nil // the database may just be restarting
	}
	status.Targets = slices.DeleteFunc(slices.Clone(status.Targets), func(t *fleet.Target) bool {
		return !mq.Target{Name: t.Name, Platform: t.Platform}.Matches(config.Targets)
	})
	events, changes := c.compare(config, status, isLast)
	events = append(events, c.configurationEvents(ctx, config, changes)...)
	if len(events) > 0 {
		if err := c.send(ctx, config, newAlert(config, events)); err != nil {
			return false, err
		}
	}
	c.update(changes)
	return len(events) > 0, c.sendSummary(ctx, config, status)
}

// compare returns the events to send, and the changes to record once they are delivered.
func (c *channel) compare(config policies.Channel, status fleet.Status, isStopping bool) (events []Event, changes entries) {
	findings := slices.Clone(status.Findings)
	successors := map[string]string{}
	for _, t := range status.Targets {
		successors[t.Name] = t.Successor
		findings = append(findings, fleet.Ungroup(t.Findings...)...)
	}
	lowest := finding.Critical
	ended := " is no longer critical."
	if slices.Contains(config.On, policies.OnWarning) {
		lowest = finding.Warning
		ended = " is no longer reported."
	}
	// A finding that was sent has not ended if it is now listed under a cause. Those that this
	// channel does not send are left out before grouping, so that they hide nothing.
	current := map[ledger.NotifiedKey]bool{summaryKey: true, configurationKey: true}
	var wanted []fleet.Finding
	for _, f := range findings {
		if f.Severity < lowest || f.Object == AlarmName(c.name) {
			continue
		}
		current[problemKey(keyOf(f))] = true
		isRetrying := f.Code == finding.TaskFailed && c.daemon.IsRetrying(f.Target, f.Task)
		if status.Covers(f.Target, f.Task) && !isRetrying && slices.Contains(config.On, policies.Event(f.Severity.String())) {
			wanted = append(wanted, f)
		}
	}
	events, changes = c.dueEvents(fleet.Group(wanted), config.Remind)
	if status.IsPartial { // it cannot show that anything has ended
		return events, changes
	}
	for _, key := range slices.SortedFunc(maps.Keys(c.sent), compareKeys) {
		old := c.sent[key]
		// Another agent may have seen the problem after this status was derived.
		if old == nil || current[problemKey(key)] || status.Err != nil || status.Time.Before(old.At) {
			continue
		}
		// Stopping does not resolve the agent's own problems, such as an invalid configuration.
		if !status.Covers(key.Target, key.Task) || key.Target == "" && isStopping {
			continue
		}
		changes[key] = nil
		if slices.Contains(config.On, policies.OnResolved) {
			object := excerpt(key.Object)
			f := finding.Finding{Code: finding.Code(excerpt(key.Code)), Object: object, Message: cmp.Or(object, "This") + ended}
			if successor := successors[key.Target]; successor != "" && f.SurvivesFailover() {
				f.Message = "The problem may not be gone: " + successor + " has taken over, and now reports it while it lasts."
			}
			events = append(events, Event{Type: policies.OnResolved, Finding: fleet.Finding{Target: key.Target, Task: key.Task, Finding: f}, Since: old.Since})
		}
	}
	return events, changes
}

// dueEvents returns the events for the causes that are new, have another severity, or need a reminder.
func (c *channel) dueEvents(causes []fleet.Finding, remind time.Duration) ([]Event, entries) {
	sent := entries{} // by problemKey
	for key, n := range c.sent {
		other := sent[problemKey(key)]
		if n != nil && (other == nil || n.At.After(other.At)) {
			sent[problemKey(key)] = n
		}
	}
	var events []Event
	changes := entries{}
	worst := map[ledger.NotifiedKey]finding.Severity{}
	now := time.Now()
	for _, f := range causes { // those of a target are sorted worst first
		key := problemKey(keyOf(f))
		if f.Severity < worst[key] {
			continue
		}
		worst[key] = f.Severity
		e := newEvent(f)
		if sent[key] == nil {
			sent[key] = &ledger.Notified{NotifiedKey: keyOf(f)}
		}
		old := sent[key]
		isDue := old.Event != string(e.Type) || remind > 0 && now.Sub(old.At) >= remind
		if !isDue {
			continue
		}
		e.Task = old.Task // receivers match events by it, whichever task reports the problem now
		e.Since = old.Since
		events = append(events, e)
		changes[old.NotifiedKey] = &ledger.Notified{NotifiedKey: old.NotifiedKey, Since: cmp.Or(old.Since, now), At: now, Event: string(e.Type)}
	}
	return events, changes
}

// keyOf does not escape markup, because the keys in the ledger would no longer match.
func keyOf(f fleet.Finding) ledger.NotifiedKey {
	code := plaintext.Truncate(oneLine(string(f.Code)), maxExcerpt)
	object := plaintext.Truncate(oneLine(f.Object), maxExcerpt)
	return ledger.NotifiedKey{Target: f.Target, Task: f.Task, Code: code, Object: object}
}

func compareKeys(a, b ledger.NotifiedKey) int {
	return cmp.Or(cmp.Compare(a.Task, b.Task), cmp.Compare(a.Code, b.Code), cmp.Compare(a.Object, b.Object))
}

// problemKey is equal for the copies of a finding that several tasks report.
func problemKey(key ledger.NotifiedKey) ledger.NotifiedKey {
	if key.Object != "" { // without one, two tasks may mean different things
		key.Task = ""
	}
	return key
}

// send delivers a message. It clears the channel's alarm, unless someone has missed a part that matters.
func (c *channel) send(ctx context.Context, config policies.Channel, m Message) error {
	if config.Kind == policies.Email {
		c.useLedger(ctx, m.attachReports)
	}
	text := m.Text
	if text == c.retries.text {
		m.reached = c.retries.reached
	}
	isLastResort := c.retries.isLastResort()
	if isLastResort && c.retries.last.cause == timedOut && len(m.reports) > 0 {
		m = m.withoutReports("") // after a timeout, no time is left for a smaller form
	}
	sent, err := deliver(ctx, config, c.sender, m, isLastResort)
	if err != nil {
		reached := asFailure(err).reached
		if len(reached) == 0 {
			return err
		}
		if !c.retries.isPatienceOver() {
			c.retries.text = text
			c.retries.reached = reached
			return err
		}
		// One full mailbox must not keep later messages from the other recipients.
		c.log.Error("notification not delivered to all recipients", "title", m.Title, "err", err)
		c.setAlarm(ctx, err)
		return nil
	}
	if sent.form == complete {
		c.log.Info("notification sent", "title", m.Title)
	} else {
		c.log.Warn("notification sent in a smaller form", "title", m.Title, "form", sent.form, "reply", sent.refusal)
	}
	c.setAlarm(ctx, nil)
	if len(sent.Events) < len(m.Events) && isForProgram(config) {
		c.setAlarm(ctx, errors.New(describe(config, fmt.Sprintf(`the receiver took %q only without its "events"; `+
			"check why it refuses them, and then run `mqhk notify test %s`", m.Title, c.name))))
	}
	return nil
}

// isForProgram reports whether a channel gets the fields of a message, and not only its text.
func isForProgram(config policies.Channel) bool {
	_, isChat := chatServices[config.Format]
	return config.Kind != policies.Email && !isChat
}
