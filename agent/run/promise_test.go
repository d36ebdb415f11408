package run

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Each kind of recovery is compared with its guarantee. A better or unknown readiness is
// not a violation.
func TestGuaranteeViolation(t *testing.T) {
	const once, first, never = "at once", "restore first", "impossible"
	tests := []struct {
		guaranteed, found [3]string // restart, media recovery, damaged startup object
		want              string
	}{
		{[3]string{once, once, once}, [3]string{once, once, once}, ""},
		{[3]string{once, once, first}, [3]string{once, once, once}, ""},
		{[3]string{first, first, first}, [3]string{first, once, first}, ""},
		{[3]string{once, once, once}, [3]string{"unknown", "unknown", "unknown"}, ""},
		{[3]string{"unknown", "unknown", "unknown"}, [3]string{first, never, first}, ""},
		{[3]string{once, once, first}, [3]string{first, once, first}, `restart: the policy guarantees "at once", but it is now "restore first"`},
		{[3]string{once, once, once}, [3]string{once, first, once}, `media recovery: the policy guarantees "at once"`},
		{[3]string{once, once, once}, [3]string{once, once, first}, `restart with a damaged startup object: the policy guarantees "at once"`},
		{[3]string{first, first, first}, [3]string{first, never, first}, `media recovery: the policy guarantees "restore first", but it is now "impossible"`},
	}
	for _, test := range tests {
		guarantee := record.Promise{Restart: test.guaranteed[0], Rebuild: test.guaranteed[1], StartUpDamage: test.guaranteed[2]}
		var found record.Outlook
		found.Restart.Ready, found.Rebuild.Ready, found.StartUpDamage.Ready = test.found[0], test.found[1], test.found[2]
		if got := guaranteeViolation(guarantee, found); (got == "") != (test.want == "") || !strings.HasPrefix(got, test.want) {
			t.Errorf("guaranteed %v, found %v: %q, want %q", test.guaranteed, test.found, got, test.want)
		}
	}
}

// If a receiver that a restart requires is missing after the run, for any reason, the run
// reports that the guarantee is violated.
func TestReadBackReportsViolation(t *testing.T) {
	s := newReadySite(t)
	needed := s.receivers()[len(s.receivers())-1]
	s.cl(changeReceiver) // the restart point is now in the newest detached receiver
	plan := s.run(connect.Plan, "unsaved")
	deletes, removed := len(plan.Targets[0].Actions), 0
	s.wrap = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.editResponse = func(q mq.Question, a mq.Answer) mq.Answer {
			if removed == deletes && q.Language == mq.SQL && strings.HasPrefix(q.Text, "QSYS2.JOURNAL_RECEIVER_INFO") {
				a.Body = dropLines(a.Body, "QMORDERS,"+needed+",")
			}
			return a
		}
		return w
	}
	h := s.spyOnWriter()
	h.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
	rec := s.run(connect.Apply, "unsaved")
	target := rec.Targets[0]
	if removed == 0 || removed != deletes {
		t.Fatalf("%d of %d were deleted: %v", removed, deletes, target.Findings)
	}
	if f := target.Findings[0]; f.Code != finding.PromiseBroken || !strings.Contains(f.Text, `restart: the policy guarantees "at once", but it is now "impossible"`) || rec.Run.Outcome != InPart {
		t.Errorf("%s: %v, %+v", rec.Run.Outcome, f, *target.ReadBack)
	}
}

// dropLines removes the lines that have a prefix.
func dropLines(body []byte, prefix string) []byte {
	var lines []string
	for line := range strings.Lines(string(body)) {
		if !strings.HasPrefix(line, prefix) {
			lines = append(lines, line)
		}
	}
	return []byte(strings.Join(lines, ""))
}
