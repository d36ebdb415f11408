package run

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins"
)

// For each kind of recovery, the readiness found after a run is compared with the one
// that the policy guarantees. A better or unknown readiness is not a violation.
func TestGuaranteeViolation(t *testing.T) {
	const atOnce, restoreFirst, impossible = "at once", "restore first", "impossible"
	tests := []struct {
		guaranteed, found [3]string // restart, media recovery, damaged startup object
		want              string
	}{
		{[3]string{atOnce, atOnce, atOnce}, [3]string{atOnce, atOnce, atOnce}, ""},
		{[3]string{atOnce, atOnce, restoreFirst}, [3]string{atOnce, atOnce, atOnce}, ""},
		{[3]string{restoreFirst, restoreFirst, restoreFirst}, [3]string{restoreFirst, atOnce, restoreFirst}, ""},
		{[3]string{atOnce, atOnce, atOnce}, [3]string{"unknown", "unknown", "unknown"}, ""},
		{[3]string{"unknown", "unknown", "unknown"}, [3]string{restoreFirst, impossible, restoreFirst}, ""},
		{[3]string{atOnce, atOnce, restoreFirst}, [3]string{restoreFirst, atOnce, restoreFirst}, `restart: the policy guarantees "at once", but it is now "restore first"`},
		{[3]string{atOnce, atOnce, atOnce}, [3]string{atOnce, restoreFirst, atOnce}, `media recovery: the policy guarantees "at once"`},
		{[3]string{atOnce, atOnce, atOnce}, [3]string{atOnce, atOnce, restoreFirst}, `restart with a damaged startup object: the policy guarantees "at once"`},
		{[3]string{restoreFirst, restoreFirst, restoreFirst}, [3]string{restoreFirst, impossible, restoreFirst}, `media recovery: the policy guarantees "restore first", but it is now "impossible"`},
	}
	for _, test := range tests {
		guarantee := record.Guarantee{Restart: test.guaranteed[0], MediaRecovery: test.guaranteed[1], StartUpDamage: test.guaranteed[2]}
		var found record.Outlook
		found.Restart.Ready, found.MediaRecovery.Ready, found.StartUpDamage.Ready = test.found[0], test.found[1], test.found[2]
		if got := guaranteeViolation(guarantee, found); (got == "") != (test.want == "") || !strings.HasPrefix(got, test.want) {
			t.Errorf("guaranteed %v, found %v: %q, want %q", test.guaranteed, test.found, got, test.want)
		}
	}
}

// If a receiver that a restart requires is missing after the run, for any reason, the run
// reports that the guarantee is violated.
func TestReadBackReportsViolation(t *testing.T) {
	s := newDeletableFixture(t)
	required := s.receivers()[len(s.receivers())-1]
	s.runCommands(changeReceiver) // the restart point is now in the newest detached receiver
	plan := s.run(connect.Plan, "unsaved")
	deletes, removed := len(plan.Targets[0].Actions), 0
	s.wrapDialer = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.editResponse = func(q mq.Query, a mq.Response) mq.Response {
			if removed == deletes && q.Language == mq.SQL && strings.HasPrefix(q.Text, "QSYS2.JOURNAL_RECEIVER_INFO") {
				a.Body = dropLines(a.Body, "QMORDERS,"+required+",")
			}
			return a
		}
		return w
	}
	writerSpy := s.spyOnWriter()
	writerSpy.remove = func(context.Context, recovery.SegmentID, bool) { removed++ }
	rec := s.run(connect.Apply, "unsaved")
	target := rec.Targets[0]
	if removed == 0 || removed != deletes {
		t.Fatalf("%d of %d were deleted: %v", removed, deletes, target.Findings)
	}
	if f := target.Findings[0]; f.Code != finding.GuaranteeViolated || !strings.Contains(f.Text, `restart: the policy guarantees "at once", but it is now "impossible"`) || rec.Run.Outcome != Partial {
		t.Errorf("outcome %s, first finding %v, read-back %+v", rec.Run.Outcome, f, *target.ReadBack)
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

// history returns the ledger's observation history for ORDERS as comma-separated rows,
// without the header.
func (s *journalFixture) history() string {
	s.t.Helper()
	response, err := s.ledger.Query(s.t.Context(), mq.Query{Language: mq.History, QueueManager: "ORDERS", Text: observe.SegmentsQuery})
	s.must(err)
	_, lines, _ := strings.Cut(string(response.Body), "\n")
	return lines
}

// A dry run through Run stores in the ledger the recovery points and the time since which
// each segment has been unneeded. A dry run through Plan stores nothing.
func TestSnapshotsAreRecorded(t *testing.T) {
	s := newJournalFixture(t, 30)
	s.runCommands(changeReceiver, recordImages)
	if _, err := Plan(t.Context(), s.options(connect.Plan, "unsaved")); err != nil {
		t.Fatal(err)
	}
	if known, err := s.ledger.HasObserved(t.Context(), "ORDERS"); err != nil || known || s.history() != "" {
		t.Fatalf("Plan wrote to the ledger: %v\n%s", err, s.history())
	}
	s.run(connect.Plan, "unsaved")
	planned := s.history()
	for _, kind := range []string{"restart", "media", "unneeded"} {
		if !strings.Contains(planned, ","+kind+",") {
			t.Errorf("the recorded dry run has no %s row:\n%s", kind, planned)
		}
	}
	unneeded := strings.Count(planned, ",unneeded,")
	rec := s.run(connect.Apply, "unsaved")
	if left := strings.Count(s.history(), ",unneeded,"); rec.Targets[0].ReadBack.Deleted == 0 || left != unneeded-rec.Targets[0].ReadBack.Deleted {
		t.Errorf("%d of %d were deleted, and %d are still recorded", rec.Targets[0].ReadBack.Deleted, unneeded, left)
	}
}

// A delete that the system confirmed does not count if the segment is still listed.
func TestReadBackFindsUndeletedSegment(t *testing.T) {
	s := newDeletableFixture(t)
	newest := len(s.receivers()) - 1 // the last delete; no later one reveals it, so only the check after the run can
	s.wrapDialer = func(d connect.Dialer) connect.Dialer {
		w := newFaultyDialer(d)
		w.remove = func(n int, next func() (mq.Response, plugins.State, error)) (mq.Response, plugins.State, error) {
			if n == newest {
				return mq.Response{}, plugins.Done, nil
			}
			return next()
		}
		return w
	}
	rec := s.run(connect.Apply, "unsaved")
	target := rec.Targets[0]
	left := s.receivers()
	if len(left) != 2 {
		t.Fatalf("%v are left", left)
	}
	if f := target.Findings[0]; !strings.Contains(f.Text, left[0]+" was deleted but is still listed") || rec.Run.Outcome != Partial {
		t.Errorf("first finding %v, outcome %s", f, rec.Run.Outcome)
	}
	if target.ReadBack.Deleted != len(target.Actions)-1 || target.ReadBack.Segments != 2 {
		t.Errorf("%d actions: %+v", len(target.Actions), *target.ReadBack)
	}
}

// A new receiver may reuse the name of a deleted one.
func TestReadBackIgnoresReusedName(t *testing.T) {
	s := newDeletableFixture(t)
	r := newRunner(s.options(connect.Apply, "unsaved"))
	a := r.newApplier(job{target: s.target})
	snap, err := a.takeSnapshot(t.Context())
	s.must(err)
	first := snap.Inventories[0].Segments[0]
	for fingerprint, deleted := range map[string]int{first.Fingerprint: 0, first.Fingerprint + " and again": 1} {
		a.record = &record.Target{}
		a.deleted = map[recovery.SegmentID]int64{first.ID: 100}
		a.fingerprints = map[recovery.SegmentID]string{first.ID: fingerprint}
		s.must(a.readBack(t.Context()))
		if readBack := a.record.ReadBack; readBack.Deleted != deleted || readBack.BytesFreed != int64(deleted)*100 || len(a.record.Findings) != 1-deleted {
			t.Errorf("fingerprint %q: read-back %+v, findings %v", fingerprint, *readBack, a.record.Findings)
		}
	}
}
