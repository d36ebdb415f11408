package observe

import (
	"cmp"
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Gathering is what the reading of every log has: whom it asks, by which
// clock, and what it has noted so far.
type Gathering struct {
	Context  context.Context
	Asker    mq.Asker
	Target   mq.Target
	Zone     *time.Location // nil: not known
	Observed time.Time      // when the pieces were listed; zero: no clock known
	Now      mq.Stamp       // the same as the system's wall clock shows it

	Inventory  *recovery.Inventory // of the facts that are gathered
	Copies     []recovery.Copy
	Holds      []HoldRow
	History    []HistoryRow
	putBack    HistoryRow   // the newest row that says that the log was put back; a zero time: none
	Seen       []Sighting   // recovery points that earlier runs saw, oldest first
	Unanswered []Unanswered // questions of try without an answer
}

// NewGathering starts the observation of a target. The caller sets Inventory.
func NewGathering(ctx context.Context, asker mq.Asker, target mq.Target) Gathering {
	return Gathering{Context: ctx, Asker: asker, Target: target}
}

// AddFinding notes what could not be learned, or what a person should know.
func (g *Gathering) AddFinding(code finding.Code, format string, args ...any) {
	g.Inventory.Open = append(g.Inventory.Open, finding.About(g.Target.Name, code, format, args...))
}

// Require asks one question that the plan can't do without.
func (g *Gathering) Require(language mq.Language, text string) ([]byte, bool) {
	q := mq.Question{Language: language, QueueManager: g.Target.Name, Text: text}
	answer, err := g.Asker.Ask(g.Context, q)
	if err != nil {
		g.AddError(q, err)
		return nil, false
	}
	g.SetObserved(answer)
	return answer.Body, true
}

// SetObserved notes when an answer was given.
func (g *Gathering) SetObserved(answer mq.Answer) {
	if answer.At.IsZero() {
		return
	}
	g.Observed = answer.At
	if g.Zone != nil {
		g.Observed = answer.At.In(g.Zone)
	}
	g.Now = mq.LocalStamp(g.Observed)
}

// WallTime gives a moment as the system's wall clock showed it, as far as its
// zone or its present offset tells.
func (g *Gathering) WallTime(moment time.Time) mq.Stamp {
	return mq.LocalStamp(moment.In(g.Observed.Location()))
}

// Try asks one question that the plan can do without. A system that refuses
// it is no worse than one that was not asked.
func (g *Gathering) Try(language mq.Language, text string) ([]byte, bool) {
	q := mq.Question{Language: language, QueueManager: g.Target.Name, Text: text}
	answer, err := g.Asker.Ask(g.Context, q)
	g.RecordUnanswered(q, err)
	return answer.Body, err == nil
}

// AddError turns the error of a question into a finding.
func (g *Gathering) AddError(q mq.Question, err error) {
	var missing *mq.MissingColumnsError
	switch failed := new(mq.Failed); {
	case errors.As(err, new(*mq.NotAnswered)):
		g.AddFinding(finding.NotAnswered, "nobody answered %s", q)
	case errors.As(err, &missing):
		g.AddFinding(finding.ServiceMissing, "%s: %v", q, missing)
	case q.Language == mq.Store && errors.As(err, &failed):
		g.AddFinding(finding.StoreUnreadable, "%s", cmp.Or(mq.FirstLine(failed.Body), err.Error())) // the store's fault, not the system's
	case errors.As(err, &failed) && serviceMissing.Match(failed.Body):
		g.AddFinding(finding.ServiceMissing, "%s: %s", q, mq.FirstLine(failed.Body))
	default:
		g.AddFinding(finding.FactsUnreadable, "%s: %v", q, err)
	}
}

// serviceMissing fits what a system says that lacks an SQL service or a
// column of it (reference, IBM i, trap 28).
var serviceMissing = regexp.MustCompile(`SQL0204|SQL0206|\b42704\b|\b42703\b`)

// SetZone loads the time zone of the target. An unknown zone is a finding.
func (g *Gathering) SetZone() {
	if g.Target.Zone == "" {
		return
	}
	zone, err := time.LoadLocation(g.Target.Zone)
	if err != nil {
		g.AddFinding(finding.FactsUnreadable, "time zone %q is not known", g.Target.Zone)
		return
	}
	g.Zone = zone
}

// Unanswered is a question of try that had no answer, and why.
type Unanswered struct {
	Text string
	Why  string // empty: nobody answered
}

// RecordUnanswered notes a question of try without an answer: one that failed tells no
// more than one that nobody answered.
func (g *Gathering) RecordUnanswered(q mq.Question, err error) {
	switch {
	case err == nil:
	case errors.As(err, new(*mq.NotAnswered)):
		g.Unanswered = append(g.Unanswered, Unanswered{Text: q.Text})
	default:
		g.Unanswered = append(g.Unanswered, Unanswered{q.Text, err.Error()})
	}
}

// WhyNot says why some questions of try had no answer, each reason once; empty:
// none of them is among those.
func (g *Gathering) WhyNot(questions ...string) string {
	var list, reasons []string
	for _, u := range g.Unanswered {
		reason := strings.Replace(u.Why, u.Text, "", 1)
		if !slices.Contains(questions, u.Text) || reason != "" && slices.Contains(reasons, reason) {
			continue
		}
		reasons, list = append(reasons, reason), append(list, cmp.Or(u.Why, "nobody answered "+u.Text))
	}
	return strings.Join(list, "; ")
}
