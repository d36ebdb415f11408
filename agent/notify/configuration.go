package notify

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// configurationKey identifies the ledger entry whose Event is the number of the audit log row up
// to which changes were sent. A change is not a finding: the next run must not hide or resolve it.
var configurationKey = ledger.NotifiedKey{Code: "configuration"}

// maxChanges limits the objects in one event.
const maxChanges = 20

// Change is an object that differs from the previous backup of the configuration.
type Change struct {
	Object  string `json:"object"`
	Verdict string `json:"verdict"` // added, removed or changed
	Reason  string `json:"reason,omitempty"`
}

// subscribe notes where a new subscription begins, because runs may end before the first check.
func (c *channel) subscribe(ctx context.Context, config policies.Channel) {
	if !slices.Contains(config.On, policies.OnConfiguration) {
		return
	}
	c.useLedger(ctx, func(ctx context.Context, l *ledger.Ledger) error {
		last, err := l.LastSeq(ctx)
		if err == nil {
			c.startSeq = &last
		}
		return err
	})
}

// configurationEvents returns the changes that any apply has saved since the last message, and adds
// the new position to changes. What it cannot read in time remains for the next check.
func (c *channel) configurationEvents(ctx context.Context, config policies.Channel, changes entries) []Event {
	if !slices.Contains(config.On, policies.OnConfiguration) {
		c.startSeq = nil
		if c.sent[configurationKey] != nil {
			changes[configurationKey] = nil
		}
		return nil
	}
	var events []Event
	c.useLedger(ctx, func(ctx context.Context, l *ledger.Ledger) error {
		last, err := l.LastSeq(ctx)
		if err != nil {
			return err
		}
		runs, err := l.RunsBetween(ctx, c.position(last), last)
		if err != nil {
			return err
		}
		for _, seq := range runs {
			rec, err := l.RunAt(ctx, seq)
			if err != nil && !errors.Is(err, ledger.ErrNoRun) {
				return err
			}
			added := changeEvents(rec, config)
			if len(events) > 0 && len(events)+len(added) > maxEvents {
				break
			}
			events = append(events, added...)
			changes[configurationKey] = newPosition(seq)
		}
		return nil
	})
	return events
}

// position returns the row up to which changes were sent. It records the start of a new
// subscription at once, so that a restart after a failed delivery loses nothing.
func (c *channel) position(last int64) int64 {
	if sent := c.sent[configurationKey]; sent != nil {
		if seq, err := strconv.ParseInt(sent.Event, 10, 64); err == nil && seq <= last {
			return seq
		}
	}
	start := last
	if c.startSeq != nil {
		start = min(*c.startSeq, last)
	}
	c.update(entries{configurationKey: newPosition(start)})
	return start
}

func newPosition(seq int64) *ledger.Notified {
	return &ledger.Notified{NotifiedKey: configurationKey, At: time.Now(), Event: strconv.FormatInt(seq, 10)}
}

func changeEvents(rec record.Record, config policies.Channel) []Event {
	var events []Event
	for _, t := range rec.Targets {
		summary, objects := t.SavedConfiguration()
		target := mq.Target{Name: t.Name, Platform: mq.Platform(t.Platform)}
		if len(objects) == 0 || !target.Matches(config.Targets) {
			continue
		}
		e := Event{Type: policies.OnConfiguration}
		var names []string
		for _, o := range objects[:min(len(objects), maxChanges)] {
			e.Changes = append(e.Changes, Change{Object: excerpt(o.Name), Verdict: excerpt(o.Verdict), Reason: excerpt(o.Reason)})
			names = append(names, o.Name+" "+o.Verdict)
		}
		e.Finding = excerptFinding(fleet.Finding{Target: t.Name, Task: schedule.Name(t.Policy, t.Task), Run: rec.Run.ID, Finding: finding.Finding{
			Code: "changed", Severity: finding.Info, Message: summary + ": " + strings.Join(names, ", "),
			Remedy: "If this was not intended, run `mqhk configuration diff " + t.Name + "` and see docs/guides/configbackup.md#put-an-object-back.",
		}})
		events = append(events, e)
	}
	return events
}
