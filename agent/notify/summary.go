package notify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/internal/humanize"
)

const (
	// summaryTimeout limits the time to read a summary from the ledger.
	summaryTimeout = 2 * time.Minute
	// maxSummaryPeriod limits the period of a summary that follows an outage.
	maxSummaryPeriod = 7 * 24 * time.Hour
	// startTolerance is how long after its due time a run may start before the summary
	// lists it as not run.
	startTolerance = 15 * time.Minute
)

// summaryKey identifies the ledger entry whose time is the end of the last summary.
var summaryKey = ledger.NotifiedKey{Code: "summary"}

// Summary holds the totals of a period.
type Summary struct {
	From       time.Time `json:"from"`
	To         time.Time `json:"to"`
	Runs       int       `json:"runs"`        // one for each task on each target
	Deleted    int       `json:"deleted"`     // segments
	BytesFreed int64     `json:"bytes_freed"` // confirmed by observing the targets
}

// sendSummary sends the latest summary, unless an agent has sent it already.
func (c *channel) sendSummary(ctx context.Context, config *channelConfig) error {
	due, _ := config.summary.Missed(time.Time{}, time.Now(), 2)
	if len(due) < 2 {
		return nil
	}
	markSent := func(at time.Time) { c.apply(changes{summaryKey: {NotifiedKey: summaryKey, At: at}}) }
	if _, ok := c.sent[summaryKey]; !ok { // a new channel starts with the next summary
		markSent(config.loadedAt)
	}
	last, from, to := c.sent[summaryKey].At, due[0].At, due[1].At
	if !last.Before(to) {
		return nil
	}
	if last.Before(from) {
		from = to.Add(-min(to.Sub(last), maxSummaryPeriod))
	}
	s := summarizer{Summary: Summary{From: from, To: to}, ledger: c.daemon.Ledger(), targets: map[string]bool{}, tasks: map[subject]*taskRuns{}}
	for _, target := range c.daemon.Config().Targets {
		s.targets[target.Name] = target.Matches(config.Targets)
	}
	events, err := s.read(ctx, c.daemon.Tasks())
	title, intro := countEvents(events), fmt.Sprintf("From %s to %s: %s, %s deleted, %s freed.",
		formatTime(from, config.Channel), formatTime(to, config.Channel),
		humanize.Count(s.Runs, "run"), humanize.Count(s.Deleted, "segment"), humanize.Bytes(s.BytesFreed))
	if err != nil {
		title, intro = "the ledger cannot be read", excerpt(err.Error())
	}
	m := newMessage(typeSummary, config.Channel, "summary: "+title, events, intro)
	if err == nil {
		m.Summary = &s.Summary
	}
	if err := c.send(ctx, config.Channel, m); err != nil {
		return err
	}
	markSent(to)
	return nil
}

// summarizer reads the runs of a period from the ledger.
type summarizer struct {
	Summary
	ledger  *ledger.Ledger
	targets map[string]bool // names of the channel's targets
	tasks   map[subject]*taskRuns
}

// taskRuns describes the runs of one task on one target.
type taskRuns struct {
	runs, failures, missed int
	lastFailure            Event
	lastFailed             bool    // the last run is that of lastFailure
	findings               []Event // of the last run that did not fail
	unfinished             *Event  // set if the last run has no result
	missedReason           string
	due                    bool // the schedule has a time in the period
}

// read sets the totals and returns the problems. tasks are this agent's scheduled tasks.
func (s *summarizer) read(ctx context.Context, tasks []agent.Task) ([]Event, error) {
	ctx, cancel := context.WithTimeout(ctx, summaryTimeout)
	defer cancel()
	for _, task := range tasks {
		parsed, _ := schedule.Parse(task.Schedule.Cron, task.Schedule.Timezone) // validated when it was loaded
		first, ok := parsed.Next(s.From.Add(-time.Nanosecond))
		due := ok && first.At.Add(task.Schedule.Jitter+startTolerance).Before(s.To)
		for _, target := range task.Targets {
			if t := s.task(subject{target.Name, task.Name()}); t != nil {
				t.due = due
			}
		}
	}
	// A large fleet has too many runs in a day to hold them all in memory.
	for since := s.From; since.Before(s.To); since = since.Add(time.Hour) {
		runs, err := s.ledger.Runs(ctx, ledger.Filter{Since: since, Until: since.Add(min(time.Hour, s.To.Sub(since)))})
		if err != nil {
			return nil, err
		}
		for _, summary := range slices.Backward(runs) {
			if err := s.addRun(ctx, summary); err != nil {
				return nil, err
			}
		}
	}
	missed, err := s.ledger.MissedRuns(ctx, s.From, s.To)
	if err != nil {
		return nil, err
	}
	for _, m := range missed {
		if t := s.task(subject{m.Target, m.Task}); t != nil {
			t.missed, t.missedReason = t.missed+1, m.Outcome
		}
	}
	var events []Event
	for subj, t := range s.tasks {
		events = append(events, t.events(subj)...)
	}
	return events, nil
}

// task returns the entry for a task on a target, or nil if the channel does not cover the
// target.
func (s *summarizer) task(subj subject) *taskRuns {
	if s.targets[subj.target] && s.tasks[subj] == nil {
		s.tasks[subj] = &taskRuns{}
	}
	return s.tasks[subj]
}

// addRun adds a run. It reads the full record only for a problem or for deletions.
func (s *summarizer) addRun(ctx context.Context, summary ledger.Summary) (err error) {
	var rec record.Record
	for i, target := range summary.Targets {
		subj := subject{target.Target, schedule.Name(target.Policy, target.Task)}
		t := s.task(subj)
		if t == nil || target.Policy == operation.ManualPolicy {
			continue
		}
		s.Runs, t.runs, t.unfinished = s.Runs+1, t.runs+1, nil
		if summary.Finished.IsZero() {
			t.unfinished = &Event{Type: eventMissed, Target: subj.target, Task: subj.task, Run: summary.ID, Time: summary.Started,
				Text: "The last run has not finished: it is still in progress, or its agent was killed."}
			continue
		}
		var problems []problem
		if !target.Succeeded || !summary.DryRun && target.Totals.Delete > 0 {
			if rec.Run.ID == "" {
				if rec, err = s.ledger.Run(ctx, summary.ID); err != nil {
					return err
				}
			}
			if after := rec.Targets[i].ReadBack; after != nil {
				s.Deleted, s.BytesFreed = s.Deleted+after.Deleted, s.BytesFreed+after.BytesFreed
			}
			if run.RecordedOutcome(rec, rec.Targets[i]) == run.Interrupted {
				t.unfinished = &Event{Type: eventMissed, Target: subj.target, Task: subj.task, Run: summary.ID, Time: summary.Started,
					Text: "The last run was interrupted by a shutdown or a timeout."}
				continue
			}
			problems = problemsOf(summary.ID, rec.Targets[i], nil)
		}
		t.add(subj, problems, summary.Finished)
	}
	return nil
}

func (t *taskRuns) add(s subject, problems []problem, at time.Time) {
	t.lastFailed = len(problems) > 0 && problems[0].code == ""
	if t.lastFailed {
		t.failures, t.lastFailure, problems = t.failures+1, problems[0].event(s, at), problems[1:]
		if len(problems) == 0 {
			return
		}
	}
	t.findings = nil
	for _, p := range problems {
		t.findings = append(t.findings, p.event(s, at))
	}
}

func (t *taskRuns) events(s subject) []Event {
	events := t.findings
	if e := t.lastFailure; t.failures > 0 {
		state := "including the last"
		if !t.lastFailed {
			state = "but not the last"
		}
		if t.runs > 1 {
			e.Text = fmt.Sprintf("%d of %d runs failed, %s: %s", t.failures, t.runs, state, e.Text)
		}
		events = append(events, e)
	}
	missed := Event{Type: eventMissed, Target: s.target, Task: s.task}
	switch {
	case t.unfinished != nil:
		missed = *t.unfinished
	case t.missed > 0:
		missed.Text = fmt.Sprintf("%s did not take place. Last reason: %s", humanize.Count(t.missed, "scheduled run"), excerpt(t.missedReason))
	case t.due && t.runs == 0:
		missed.Text = "A run was due, but none is recorded. Check that an agent was running, and read its log."
	default:
		return events
	}
	return append(events, missed)
}
