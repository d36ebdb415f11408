package run

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
)

// countVerdicts counts the segments with a verdict and a reason.
func countVerdicts(t record.Target, verdict, reason string) int {
	n := 0
	for _, s := range t.Segments {
		if s.Verdict == verdict && s.Reason == reason {
			n++
		}
	}
	return n
}

// Restored receivers are held, together with all newer ones, until the next start. Then
// they are deleted again and can be restored again.
func TestRestoredReceiversAreHeldUntilStart(t *testing.T) {
	s, _, _ := newEmptiedSite(t)
	s.crashAndRestore()
	s.open(func(e *sim.Estate) {
		_, err := e.Fault(t.Context(), "ORDERS", "open-unit", "INVOICES", "prepared")
		s.must(err)
	})
	// The start ends the hold of the earlier restore. A restore while the queue manager
	// is running places a new hold.
	s.cl(changeReceiver)
	first := s.run(connect.Apply, "aggressive")
	if len(s.holds()) != 0 || len(s.receivers()) != 1 || first.Run.Outcome != Applied {
		t.Fatalf("the night after the start: %s, on the system %v, held %v", first.Run.Outcome, s.receivers(), s.holds())
	}
	list, err := s.restore(connect.Apply, true)
	s.must(err)
	s.advance(12)
	s.cl(changeReceiver)
	before := s.receivers()
	night := s.run(connect.Apply, "aggressive")
	target := night.Targets[0]
	if night.Run.Outcome != Applied || len(target.Actions) != 0 || !slices.Equal(s.receivers(), before) {
		t.Fatalf("%s: %v\n%s", night.Run.Outcome, target.Findings, outcomes(target))
	}
	waiting := len(before) - 1 // all but the attached receiver
	if len(list) == 0 || waiting <= len(list) || countVerdicts(target, "hold", string(finding.OnHold)) != waiting {
		t.Errorf("%d restored, %d on the system, %d held", len(list), len(before), countVerdicts(target, "hold", string(finding.OnHold)))
	}
	if want := fmt.Sprintf("%d segments from QMORDERS/%s to ", waiting, before[0]); !strings.Contains(fmt.Sprint(target.Findings), want) {
		t.Errorf("findings do not contain %q: %v", want, target.Findings)
	}
	s.cl("ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", "STRMQM MQMNAME(ORDERS)", changeReceiver)
	next := s.run(connect.Apply, "aggressive")
	if next.Run.Outcome != Applied || len(s.receivers()) != 1 || len(s.holds()) != 0 {
		t.Errorf("%s: on the system %v, held %v", next.Run.Outcome, s.receivers(), s.holds())
	}
	s.crashAndRestore()
}

// crashAndRestore checks that a restart fails for lack of receivers, and succeeds after
// they are restored.
func (s *testSite) crashAndRestore() {
	s.t.Helper()
	s.open(func(e *sim.Estate) {
		_, err := e.Fault(s.t.Context(), "ORDERS", "crash")
		s.must(err)
		if _, err := e.CL(s.t.Context(), "ORDERS", e.Job(), "STRMQM MQMNAME(ORDERS)"); !isMissingEntry(err) {
			s.t.Fatalf("a start without its receivers: %v", err)
		}
	})
	_, err := s.restore(connect.Apply, true)
	s.must(err)
	s.cl("STRMQM MQMNAME(ORDERS)")
}

// If a required copy is missing or corrupt, the finding is critical and nothing is
// deleted until the copy is repaired.
func TestLostCopyBlocksDeletion(t *testing.T) {
	for _, loss := range []string{"the file is gone", "a byte is changed"} {
		t.Run(loss, func(t *testing.T) {
			s, gone, vault := newEmptiedSite(t)
			s.advance(8)
			s.cl(changeReceiver)
			file := findCopyFile(t, vault, gone[len(gone)-1])
			content, err := os.ReadFile(file)
			s.must(err)
			if loss == "the file is gone" {
				s.must(os.Remove(file))
			} else {
				corruptCopies(t, filepath.Join(vault, "ORDERS.qm"), gone[len(gone)-1])
				if s.countDamagedCopies() == 0 {
					t.Fatal("verification did not find the damage")
				}
			}
			before := s.receivers()
			for _, mode := range []connect.Mode{connect.Plan, connect.Apply} {
				night := s.run(mode, "aggressive")
				target := night.Targets[0]
				worst, _ := finding.Worst(target.Findings)
				if !hasFinding(target, finding.ReceiverLost) || worst != finding.Critical || len(target.Actions) != 0 {
					t.Errorf("%v\n%s", target.Findings, outcomes(target))
				}
				if mode == connect.Apply && night.Run.Outcome != InPart {
					t.Errorf("outcome %s", night.Run.Outcome)
				}
				if target.Recovery.Outlook.Restart.Ready != "impossible" || target.Recovery.Outlook.Restart.Missing == 0 {
					t.Errorf("outlook %+v", target.Recovery.Outlook.Restart)
				}
			}
			if !slices.Equal(s.receivers(), before) {
				t.Errorf("on the system %v, before %v", s.receivers(), before)
			}
			s.must(os.WriteFile(file, content, 0o600)) // from the site's own backup
			if n := s.countDamagedCopies(); n != 0 {
				t.Errorf("%d copies are still damaged", n)
			}
			if night := s.run(connect.Apply, "aggressive"); night.Run.Outcome != Applied || len(s.receivers()) != 1 {
				t.Errorf("the next night: %s, %v", night.Run.Outcome, night.Targets[0].Findings)
			}
			s.crashAndRestore()
		})
	}
}

// countDamagedCopies verifies all copies.
func (s *testSite) countDamagedCopies() (damaged int) {
	s.t.Helper()
	for c, err := range s.store.List(s.t.Context(), "ORDERS") {
		s.must(err)
		if s.store.Verify(s.t.Context(), c) != nil {
			damaged++
		}
	}
	return damaged
}

// findCopyFile returns the path of a receiver's copy.
func findCopyFile(t *testing.T, vault, name string) string {
	t.Helper()
	found := ""
	err := filepath.WalkDir(vault, func(path string, d fs.DirEntry, err error) error {
		if err == nil && strings.Contains(d.Name(), name) && !strings.HasSuffix(d.Name(), ".json") {
			found = path
		}
		return err
	})
	if err != nil || found == "" {
		t.Fatalf("no content of %s: %v", name, err)
	}
	return found
}
