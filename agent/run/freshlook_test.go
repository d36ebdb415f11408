package run

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
)

// zoned encodes digits in EBCDIC, as in a user space.
func zoned(digits string) []byte {
	text := []byte(digits)
	for i := range text {
		text[i] += 0xf0 - '0'
	}
	return text
}

// A change between planning and the first action stops the run before any action,
// including commands.
func TestSnapshotIsTakenBeforeFirstAction(t *testing.T) {
	tests := []struct {
		name    string
		code    finding.Code
		trigger func(s *testSite, d *faultyDialer) // called when the writer is opened
	}{
		{"a hold", finding.GuardRefused, func(s *testSite, _ *faultyDialer) {
			_, err := s.ledger.AddHold(s.t.Context(), ledger.Hold{Target: "ORDERS", Reason: "a migration", By: "ann"})
			s.must(err)
		}},
		{"the queue manager ended", finding.GuardRefused, func(_ *testSite, d *faultyDialer) {
			d.beforeQuery = func(_ int, q mq.Question) error {
				if q.Language == mq.MQSC && strings.Contains(q.Text, "QMSTATUS") {
					return &mq.Failed{Question: q, Body: []byte("AMQ8146: queue manager not available")}
				}
				return nil
			}
		}},
		{"the receivers can't be listed", finding.GuardRefused, func(_ *testSite, d *faultyDialer) {
			d.beforeQuery = func(_ int, q mq.Question) error {
				if q.Language == mq.SQL && strings.Contains(q.Text, "RECEIVER") {
					return &mq.TimedOut{Question: q, After: time.Minute}
				}
				return nil
			}
		}},
		{"a recovery point went back", finding.RunStopped, func(_ *testSite, d *faultyDialer) {
			d.editResponse = func(q mq.Question, a mq.Answer) mq.Answer {
				if q.Language == mq.UsrSpc { // AMQJRNINF
					a.Body = slices.Concat(a.Body[:4], zoned("000000"), a.Body[10:20], zoned("20260601080000000"))
				}
				return a
			}
		}},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			s := newReadySite(t)
			s.plugin = newCommandPlugin(changeReceiver)
			var d *faultyDialer
			s.wrap = func(next connect.Dialer) connect.Dialer {
				d = newFaultyDialer(next)
				return d
			}
			h := s.spyOnWriter()
			h.opened = func() { test.trigger(s, d) }
			before := s.receivers()
			rec := s.run(connect.Apply, "unsaved")
			target := rec.Targets[0]
			if f := target.Findings[0]; f.Code != test.code {
				t.Errorf("%v, want %s", f, test.code)
			}
			if len(h.sent) > 0 || !slices.Equal(s.receivers(), before) {
				t.Errorf("%v was sent, %v are left of %v", h.sent, s.receivers(), before)
			}
			for _, a := range target.Actions {
				if a.Outcome != "skipped" || !strings.Contains(a.Evidence, "not attempted") {
					t.Errorf("%s %s is %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
				}
			}
			if open, err := s.ledger.OpenIntents(t.Context(), "ORDERS"); err != nil || len(open) > 0 {
				t.Errorf("intended: %v, %v", open, err)
			}
		})
	}
}
