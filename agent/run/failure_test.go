package run

import (
	"context"
	"errors"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins"
)

// faultyDialer injects faults into queries and deletes.
type faultyDialer struct {
	connect.Dialer
	beforeQuery  func(n int, q mq.Question) error // called before the nth query; an error fails it
	editResponse func(q mq.Question, a mq.Answer) mq.Answer
	remove       func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error)

	queries, removed *int
}

func newFaultyDialer(d connect.Dialer) *faultyDialer {
	return &faultyDialer{Dialer: d, queries: new(int), removed: new(int)}
}

func (d *faultyDialer) Reader(ctx context.Context) (connect.Reader, error) {
	reader, err := d.Dialer.Reader(ctx)
	if err != nil {
		return nil, err
	}
	return faultyReader{reader, d}, nil
}

func (d *faultyDialer) Writer(ctx context.Context) (connect.Writer, error) {
	writer, err := d.Dialer.Writer(ctx)
	if err != nil {
		return nil, err
	}
	return faultyWriter{writer, d}, nil
}

type faultyReader struct {
	connect.Reader
	dialer *faultyDialer
}

func (r faultyReader) Ask(ctx context.Context, q mq.Question) (mq.Answer, error) {
	*r.dialer.queries++
	if r.dialer.beforeQuery != nil {
		if err := r.dialer.beforeQuery(*r.dialer.queries, q); err != nil {
			return mq.Answer{}, err
		}
	}
	answer, err := r.Reader.Ask(ctx, q)
	if err == nil && r.dialer.editResponse != nil {
		answer = r.dialer.editResponse(q, answer)
	}
	return answer, err
}

type faultyWriter struct {
	connect.Writer
	dialer *faultyDialer
}

func (w faultyWriter) Remove(ctx context.Context, r connect.Removal) (mq.Answer, plugins.State, error) {
	*w.dialer.removed++
	next := func() (mq.Answer, plugins.State, error) { return w.Writer.Remove(ctx, r) }
	if w.dialer.remove == nil {
		return next()
	}
	return w.dialer.remove(*w.dialer.removed, next)
}

// newReadySite returns a site that is known to its ledger and has receivers eligible for
// deletion.
func newReadySite(t *testing.T) *testSite {
	t.Helper()
	s := newJournalSite(t, 30)
	s.cl(changeReceiver, recordImages)
	s.run(connect.Plan, "unsaved")
	return s
}

// actionOutcomes returns the outcomes of the first target's actions, separated by spaces.
func actionOutcomes(rec record.Record) string {
	var list []string
	for _, a := range rec.Targets[0].Actions {
		list = append(list, a.Outcome)
	}
	return strings.Join(list, " ")
}

// The outcome of an unconfirmed delete is observed, and no delete is attempted after one
// that did not succeed.
func TestUnconfirmedDeleteIsObserved(t *testing.T) {
	skipSequentialIfShort(t)
	timeout := func(ended bool) error {
		return &connect.Timeout{After: time.Minute, Ended: ended, Err: errors.New("CPA7025")}
	}
	listFails := false
	tests := []struct {
		name, second, evidence string
		remove                 func(next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error)
	}{
		{"still there, and the job ended", "failed", "still exists", func(func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			return mq.Answer{}, plugins.Unknown, timeout(true)
		}},
		{"still there, and the job may run", "unknown", "may still be running", func(func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			return mq.Answer{}, plugins.Unknown, timeout(false)
		}},
		{"gone", "done", "it is gone", func(next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			_, _, _ = next()
			return mq.Answer{}, plugins.Unknown, timeout(false)
		}},
		{"refused, and gone nevertheless", "done", "it is gone", func(next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			_, _, _ = next()
			return mq.Answer{Body: []byte("CPF705E")}, plugins.Failed, errors.New("CPF705E")
		}},
		{"refused", "failed", "CPF705E", func(func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			return mq.Answer{Body: []byte("CPF705E")}, plugins.Failed, errors.New("CPF705E")
		}},
		{"not visible", "unknown", "is incomplete", func(func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			listFails = true
			return mq.Answer{}, plugins.Unknown, timeout(true)
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newReadySite(t)
			before := s.receivers()
			listFails = false
			s.wrap = func(d connect.Dialer) connect.Dialer {
				w := newFaultyDialer(d)
				w.beforeQuery = func(_ int, q mq.Question) error {
					if listFails && q.Language == mq.SQL {
						return &mq.TimedOut{Question: q, After: time.Minute}
					}
					return nil
				}
				w.remove = func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
					if n == 2 {
						return test.remove(next)
					}
					return next()
				}
				return w
			}
			rec := s.run(connect.Apply, "unsaved")
			target := rec.Targets[0]
			got := strings.Fields(actionOutcomes(rec))
			rest := "skipped"
			if test.second == "done" {
				rest = "done"
			}
			for i, outcome := range got {
				want := map[int]string{0: "done", 1: test.second}[i]
				if want == "" {
					want = rest
				}
				if outcome != want {
					t.Errorf("action %d is %s, want %s: %s", i+1, outcome, want, target.Actions[i].Evidence)
				}
			}
			if !strings.Contains(target.Actions[1].Evidence, test.evidence) {
				t.Errorf("evidence %q does not contain %q", target.Actions[1].Evidence, test.evidence)
			}
			if rest == "skipped" && rec.Run.Outcome != InPart {
				t.Errorf("outcome %s", rec.Run.Outcome)
			}
			listFails = false
			gone := 1
			if test.second == "done" {
				gone = len(got)
			}
			if left := s.receivers(); len(left) != len(before)-gone {
				t.Errorf("%d of %d left, want %d gone", len(left), len(before), gone)
			}
			open, err := s.ledger.OpenIntents(t.Context(), "ORDERS")
			if err != nil || len(open) > 0 != (test.second == "unknown") {
				t.Errorf("open: %v, %v", open, err)
			}
			// The next run reconciles the open intents and deletes the rest.
			s.wrap = nil
			if next := s.run(connect.Apply, "unsaved"); next.Run.Outcome != Applied {
				t.Errorf("the next run: %s, %v", next.Run.Outcome, next.Targets[0].Findings)
			}
			if open, err := s.ledger.OpenIntents(t.Context(), "ORDERS"); err != nil || len(open) > 0 {
				t.Errorf("still open: %v, %v", open, err)
			}
		})
	}
}

func TestDeletesStopWhenQueueManagerEnds(t *testing.T) {
	s := newReadySite(t)
	var shift time.Duration
	s.now = func() time.Time { return time.Now().Round(0).Add(shift) }
	s.wrap = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		ending := false
		w.beforeQuery = func(_ int, q mq.Question) error {
			if ending && q.Language == mq.MQSC && strings.Contains(q.Text, "QMSTATUS") {
				return &mq.Failed{Question: q, Body: []byte("AMQ8146: queue manager not available")}
			}
			return nil
		}
		w.remove = func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			if n == 2 {
				ending, shift = true, maxSnapshotAge
			}
			return next()
		}
		return w
	}
	before := len(s.receivers())
	rec := s.run(connect.Apply, "unsaved")
	if left := len(s.receivers()); left != before-2 {
		t.Errorf("%d of %d left, want 2 gone", left, before)
	}
	if !hasFinding(rec.Targets[0], finding.GuardRefused) || rec.Run.Outcome != InPart {
		t.Errorf("%s, %v", rec.Run.Outcome, rec.Targets[0].Findings)
	}
}

func TestDeletesStopWhenQueueManagerRestarts(t *testing.T) {
	s := newReadySite(t)
	var shift time.Duration
	s.now = func() time.Time { return time.Now().Round(0).Add(shift) }
	s.wrap = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.editResponse = func(q mq.Question, a mq.Answer) mq.Answer {
			if shift > 0 && q.Language == mq.MQSC {
				a.Body = []byte(regexp.MustCompile(`STARTTI\([^)]*\)`).ReplaceAllString(string(a.Body), "STARTTI(23.59.58)"))
			}
			return a
		}
		w.remove = func(n int, next func() (mq.Answer, plugins.State, error)) (mq.Answer, plugins.State, error) {
			if n == 2 {
				shift = maxSnapshotAge
			}
			return next()
		}
		return w
	}
	before := len(s.receivers())
	rec := s.run(connect.Apply, "unsaved")
	if f := rec.Targets[0].Findings[0]; f.Code != finding.RunStopped || !strings.Contains(f.Text, "was restarted") || len(s.receivers()) != before-2 {
		t.Errorf("%v, %d of %d left", f, len(s.receivers()), before)
	}
}
