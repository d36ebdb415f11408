package notify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

const (
	// summaryTimeout limits the time to read a summary from the ledger.
	summaryTimeout = 2 * time.Minute
	// runTolerance is how long after its start time a run may finish before the summary
	// lists it as not run. The schedule's timeout is often longer than the rest of the night.
	runTolerance = 15 * time.Minute
)

// summaryKey identifies the ledger entry whose time is the end of the last summary.
var summaryKey = ledger.NotifiedKey{Code: "summary"}

// Summary holds the totals of a period.
type Summary struct {
	From         time.Time `json:"from"`
	To           time.Time `json:"to"`
	Runs         int       `json:"runs"`         // one for each task on each target
	Unsuccessful int       `json:"unsuccessful"` // see [record.Target.Succeeded]
	Deleted      int       `json:"deleted"`      // segments
	BytesFreed   int64     `json:"bytes_freed"`  // confirmed by observing the targets
}

// sendSummary sends the latest summary, unless an agent has sent it already.
func (c *channel) sendSummary(ctx context.Context, config *channelConfig) error {
	times, _ := config.summary.Missed(time.Time{}, time.Now(), 2) // the last two
	if len(times) < 2 {
		return nil
	}
	totals := Summary{From: times[0].At, To: times[1].At}
	markSent := func(at time.Time) { c.apply(changes{summaryKey: {NotifiedKey: summaryKey, At: at}}) }
	if _, ok := c.sent[summaryKey]; !ok { // a new channel starts with the next summary
		markSent(config.loadedAt)
	}
	if !c.sent[summaryKey].At.Before(totals.To) {
		return nil
	}
	m, err := newSummary(ctx, c.daemon, config.Channel, totals)
	if err != nil {
		m = newMessage(typeSummary, config.Channel, "summary: the ledger cannot be read", nil, excerpt(err.Error()))
	}
	if err := c.send(ctx, config.Channel, m); err != nil {
		return err
	}
	markSent(totals.To)
	return nil
}

// newSummary returns a message with the totals for the period of s, and the current
// problems of the channel's targets.
func newSummary(ctx context.Context, d Daemon, config policies.Channel, s Summary) (Message, error) {
	ctx, cancel := context.WithTimeout(ctx, summaryTimeout)
	defer cancel()
	// Only one agent sends the summary, so it must include the targets on other hosts,
	// which the daemon's own tasks do not.
	var targets []mq.Target
	selected := map[string]bool{}
	for _, t := range d.Config().Targets {
		if t.Matches(config.Targets) {
			targets, selected[t.Name] = append(targets, t.Target), true
		}
	}
	// The daemon has validated the policies, so this fails only if no task matches a target.
	tasks, _ := daemon.Tasks(d.Policies(), targets)
	fleet := daemon.NewFleet(d.Ledger(), time.Now)
	fleet.Configure(targets, tasks)

	events, err := currentProblems(ctx, d.Ledger(), fleet)
	if err != nil {
		return Message{}, err
	}
	// A large fleet has too many runs in a day to hold them all in memory.
	for since := s.From; since.Before(s.To); since = since.Add(time.Hour) {
		hour := ledger.Filter{Since: since, Until: since.Add(min(time.Hour, s.To.Sub(since)))}
		if err := s.addRuns(ctx, d.Ledger(), hour, selected); err != nil {
			return Message{}, err
		}
	}
	intro := fmt.Sprintf("From %s to %s: %s (%s unsuccessful), %s deleted, %s freed.", formatTime(s.From, config), formatTime(s.To, config),
		humanize.Count(s.Runs, "run"), humanize.Comma(s.Unsuccessful), humanize.Count(s.Deleted, "segment"), humanize.Bytes(s.BytesFreed))
	m := newMessage(typeSummary, config, "summary: "+countEvents(events), events, intro)
	m.Summary = &s
	return m, nil
}

// addRuns adds the finished runs that match filter to the totals.
func (s *Summary) addRuns(ctx context.Context, l *ledger.Ledger, filter ledger.Filter, targets map[string]bool) error {
	runs, err := l.Runs(ctx, filter)
	if err != nil {
		return err
	}
	for _, r := range runs {
		var rec record.Record // read only for deletions, and only once
		for i, t := range r.Targets {
			if !targets[t.Target] || t.Policy == operation.ManualPolicy || r.Finished.IsZero() {
				continue
			}
			s.Runs++
			if !t.Succeeded {
				s.Unsuccessful++
			}
			if r.DryRun || t.Totals.Delete == 0 {
				continue
			}
			if rec.Run.ID == "" {
				if rec, err = l.Run(ctx, r.ID); err != nil {
					return err
				}
			}
			if after := rec.Targets[i].ReadBack; after != nil {
				s.Deleted += after.Deleted
				s.BytesFreed += after.BytesFreed
			}
		}
	}
	return nil
}

// currentProblems returns the failure, critical findings and warnings of the last run of
// each task, and the tasks whose last scheduled run has not succeeded for another reason.
func currentProblems(ctx context.Context, l *ledger.Ledger, fleet *daemon.Fleet) ([]Event, error) {
	page, err := fleet.Page(ctx, daemon.FleetQuery{})
	if err != nil {
		return nil, err
	}
	var events []Event
	// The Fleet has only the worst finding of a run. A manual run can cover thousands of
	// targets, so a record is not read again for the next target.
	var rec record.Record
	for _, target := range page.Targets {
		for _, task := range target.Tasks {
			s := subject{target.Name, task.Task}
			if e, ok := taskEvent(s, task); ok {
				events = append(events, e)
			}
			if task.Last == nil || task.Last.Findings.Critical+task.Last.Findings.Warning == 0 {
				continue
			}
			if rec.Run.ID != task.Last.ID {
				if rec, err = l.Run(ctx, task.Last.ID); err != nil {
					return nil, err
				}
			}
			i := slices.IndexFunc(rec.Targets, func(t record.Target) bool { return s == subject{t.Name, schedule.Name(t.Policy, t.Task)} })
			for _, p := range slices.Concat(findingProblems(rec.Run.ID, rec.DryRun, rec.Targets[i], finding.Critical), findingProblems(rec.Run.ID, rec.DryRun, rec.Targets[i], finding.Warning)) {
				events = append(events, p.event(s, task.Last.Finished))
			}
		}
	}
	return events, nil
}

// taskEvent returns an event if a task has failed or has not run, or else false.
func taskEvent(s subject, task daemon.FleetTask) (Event, bool) {
	e := Event{Type: eventMissed, Target: s.target, Task: s.task}
	switch {
	case task.Health == daemon.HealthFailed:
		e.Type, e.Text = policies.OnFailure, excerpt(task.Error)
		if task.Last != nil && task.Last.Error == task.Error { // otherwise it is from an earlier apply or an unfinished run
			e.Run, e.Time = task.Last.ID, task.Last.Finished
		}
	case task.Health == daemon.HealthCritical: // the findings are the reason
	case task.LastSuccess.IsZero():
		e.Text = "No run in mode " + task.Mode + " has succeeded yet."
	case !task.Due.IsZero() && time.Since(task.Due) > runTolerance:
		e.Text = "The last scheduled run was missed, was interrupted or is still in progress. Run \"mqhk status\"."
	}
	return e, e.Text != ""
}
