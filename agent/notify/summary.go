package notify

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/schedule"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// summaryKey identifies the ledger entry whose time is the end of the last summary.
var summaryKey = ledger.NotifiedKey{Code: "summary"}

// Summary holds the totals of a period.
type Summary struct {
	From         time.Time `json:"from"`
	To           time.Time `json:"to"`
	Runs         int       `json:"runs"`         // one for each task on each target
	Unsuccessful int       `json:"unsuccessful"` // see [record.Record.IsSuccess]
	Deleted      int       `json:"deleted"`      // segments
	BytesFreed   int64     `json:"bytes_freed"`  // their size
}

// sendSummary sends the latest summary, unless an agent has sent it already. Only one agent
// sends it, so it includes the targets on other hosts.
func (c *channel) sendSummary(ctx context.Context, config policies.Channel, status fleet.Status) error {
	daily, _ := schedule.Parse(config.SummaryCron, config.Timezone) // fails only if there is no summary
	times, _ := daily.Missed(time.Time{}, time.Now(), 2)            // the last two
	if len(times) < 2 {
		c.summariesFrom = time.Now()
		return nil
	}
	last := c.sent[summaryKey]
	if last != nil && !last.At.Before(times[1].At) {
		return nil
	}
	if last != nil || c.summariesFrom.Before(times[1].At) {
		m := newSummary(ctx, c.ledger, config, status, Summary{From: times[0].At, To: times[1].At})
		if err := c.send(ctx, config, m); err != nil {
			return err
		}
	}
	c.update(entries{summaryKey: {NotifiedKey: summaryKey, At: times[1].At}})
	return nil
}

// newSummary returns a message with the totals for the period of s, and all current findings.
// l may be nil.
func newSummary(ctx context.Context, l *ledger.Ledger, config policies.Channel, status fleet.Status, s Summary) Message {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	findings := slices.Clone(status.Findings)
	selected := map[string]bool{}
	for _, t := range status.Targets {
		findings = append(findings, t.Findings...)
		selected[t.Name] = true
		if t.State == monitor.Unknown && !status.IsPartial {
			findings = append(findings, fleet.Finding{
				Target:  t.Name,
				Finding: finding.New(finding.RunOverdue, "no task has run yet").WithSeverity(finding.Warning).CompleteRemedy(mq.Target{}),
			})
		}
	}
	var events []Event
	for _, f := range findings {
		events = append(events, newEvent(f))
	}
	if l == nil {
		return newMessage(typeSummary, config, "summary: "+countEvents(events), events, "The agent has not opened its ledger, so there are no totals.")
	}
	// A large fleet has too many runs in a day to hold them all in memory.
	for since := s.From; since.Before(s.To); since = since.Add(time.Hour) {
		hour := ledger.Filter{Since: since, Until: since.Add(min(time.Hour, s.To.Sub(since)))}
		if err := s.addRuns(ctx, l, hour, selected); err != nil {
			return newMessage(typeSummary, config, "summary: the ledger cannot be read", nil, excerpt(err.Error()))
		}
	}
	intro := fmt.Sprintf("From %s to %s: %s (%s unsuccessful), %s deleted, %s freed.", formatTime(s.From, config), formatTime(s.To, config),
		humanize.Count(s.Runs, "run"), humanize.Comma(s.Unsuccessful), humanize.Count(s.Deleted, "segment"), humanize.Bytes(s.BytesFreed))
	m := newMessage(typeSummary, config, "summary: "+countEvents(events), events, intro)
	m.Summary = &s
	return m
}

// addRuns adds the finished runs that match filter to the totals.
func (s *Summary) addRuns(ctx context.Context, l *ledger.Ledger, filter ledger.Filter, targets map[string]bool) error {
	runs, err := l.Runs(ctx, filter)
	if err != nil {
		return err
	}
	for _, r := range runs {
		var rec record.Record // read only for applies with a log, and only once
		for i, t := range r.Targets {
			if !targets[t.Target] || t.Policy == record.ManualPolicy || r.Finished.IsZero() {
				continue
			}
			s.Runs++
			if !t.Succeeded {
				s.Unsuccessful++
			}
			if r.DryRun || t.Totals.Segments == 0 {
				continue
			}
			if rec.Run.ID == "" {
				rec, err = l.Run(ctx, r.ID)
				if err != nil {
					return err
				}
			}
			if task := rec.Targets[i]; !task.IsInModePlan() {
				s.Deleted += task.Totals.Delete
				s.BytesFreed += task.Totals.BytesFreed
			}
		}
	}
	return nil
}
