package drill

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/runbook"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

func unchanged(*runbook.Runbook) {}

func (h *history) mustRecover() {
	h.t.Helper()
	d, err := h.recover(unchanged)
	if err != nil {
		h.t.Fatalf("%v\n%+v", err, d.report.Steps[max(0, len(d.report.Steps)-1):])
	}
	h.verify(d)
}

// Exactly the persistent messages that were committed before the recovery point return.
func TestRandomHistories(t *testing.T) {
	for method, histories := range map[runbook.Method]int{
		runbook.Logs: testrun.Pick(4, 500), runbook.FastCopy: testrun.Pick(2, 100), runbook.Mirror: testrun.Pick(2, 100),
	} {
		for i := range histories {
			t.Run(fmt.Sprint(method, "/", i), func(t *testing.T) {
				t.Parallel()
				h := newHistory(t, testrun.Rand(i), i*2%5)
				h.ship(method)
				h.run(40)
				h.mustRecover()
			})
		}
	}
}

// fixedHistory returns a history that does not depend on the seed of the test run.
func fixedHistory(t *testing.T, members int) *history {
	t.Helper()
	h := newHistory(t, rand.New(rand.NewPCG(1, 1)), members)
	for _, m := range h.members {
		h.command(m, "ARCHIVE LOG")
	}
	h.advance(time.Hour)
	h.ship(runbook.Logs)
	// As after a prune, the logs no longer reach back to the creation of the structures.
	h.unship("*.A0000001")
	h.mustRecover()
	return h
}

// unship removes data sets from the recovery set.
func (h *history) unship(pattern string) {
	h.t.Helper()
	names, _ := filepath.Glob(filepath.Join(h.set, "dasd", pattern))
	if names == nil {
		h.t.Fatalf("the set has no data set %s", pattern)
	}
	for _, name := range names {
		h.check(os.Remove(name))
	}
}

func TestEveryStepIsRequired(t *testing.T) {
	// These steps only display something, or are outside the simulator.
	optional := []string{"prepare-site", "check-data-sets", "display-structures", "check-bsds", "check-structures", "new-backup", "start-channels", "start-applications"}
	for _, members := range []int{0, 2} {
		h := fixedHistory(t, members)
		var steps []runbook.Step
		_, _ = h.recover(func(book *runbook.Runbook) { steps, book.Steps = book.Steps, nil })
		for i, step := range steps {
			if step.Primary || slices.Contains(optional, step.ID) {
				continue
			}
			_, err := h.recover(func(book *runbook.Runbook) { book.Steps = slices.Delete(book.Steps, i, i+1) })
			if t.Logf("without %q: %v", step.Title, err); err == nil {
				t.Errorf("the drill succeeded without the step %q", step.Title)
			}
		}
	}
}

// editBSDSJobs returns an edit that replaces text in the CSQJU003 job of the named members.
func editBSDSJobs(t *testing.T, members []string, pattern string, replace func(string) string) func(*runbook.Runbook) {
	return func(book *runbook.Runbook) {
		for _, step := range book.Steps {
			if step.ID == "restore-bsds" && slices.Contains(members, step.Member) {
				before := step.Job.JCL
				if step.Job.JCL = regexp.MustCompile(pattern).ReplaceAllStringFunc(before, replace); step.Job.JCL == before {
					t.Fatalf("%s does not match\n%s", pattern, before)
				}
			}
		}
	}
}

func TestEveryStatementIsRequired(t *testing.T) {
	for _, members := range []int{0, 2} {
		h := fixedHistory(t, members)
		for _, pattern := range []string{`(?m)^NEWLOG .*ARC.*\n(  .*\n)*`, `(?m)^DELETE .*\n`, `(?m)^NEWLOG .*COPY[12]\n`, `(?m)^CRESTART .*\n`} {
			for n := range h.members {
				_, err := h.recover(editBSDSJobs(t, h.members[n:], pattern, func(string) string { return "" }))
				if t.Logf("%v without %s: %v", h.members[n:], pattern, err); err == nil {
					t.Errorf("the drill succeeded without %s for %v", pattern, h.members[n:])
				}
			}
		}
	}
}

func TestWrongRecoveryPoint(t *testing.T) {
	h := newHistory(t, rand.New(rand.NewPCG(1, 1)), 2)
	h.check(h.group.CopyPageSets("MQ1"))
	h.command("QM01", "BACKUP CFSTRUCT(*)")
	h.advance(time.Minute)
	h.check(h.group.CopyDB2())
	h.advance(time.Minute)
	h.check(h.group.Connect("QM01").Put(t.Context(), "IN.SMDS", engine.Message{Persistent: true}))
	h.advance(time.Second)
	h.command("QM01", "ARCHIVE LOG")
	h.command("QM02", "ARCHIVE LOG")
	h.check(h.group.Ship(fsys.Dir(h.set), zossim.ShipLogs))
	const twoSeconds = 125000 // in units of 16 µs
	for _, c := range []struct {
		members []string
		earlier uint64
		want    string
	}{
		{h.members[1:], 1, `step "Start QM01" failed`},
		{h.members, twoSeconds, "differ from those at the recovery point in 1 message"}, // all steps succeed
	} {
		_, err := h.recover(editBSDSJobs(t, c.members, `CREATE,ENDLRSN=\w+`, func(text string) string {
			lrsn, _ := strconv.ParseUint(strings.TrimPrefix(text, "CREATE,ENDLRSN="), 16, 64)
			return fmt.Sprintf("CREATE,ENDLRSN=%X", lrsn-c.earlier)
		}))
		if err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("with a lower ENDLRSN for %v: got %v, want %q", c.members, err, c.want)
		}
	}
}

// Return code 4 of ADD QMGR is normal, but CSQU527E stops the drill before a member starts.
func TestAddQueueManagerWithoutDB2(t *testing.T) {
	d, err := fixedHistory(t, 1).recover(func(book *runbook.Runbook) {
		book.Steps = slices.DeleteFunc(book.Steps, func(s runbook.Step) bool { return s.ID == "restore-db2" || s.ID == "restore-strbackup" })
	})
	if last := d.report.Steps[len(d.report.Steps)-1]; err == nil || !strings.Contains(err.Error(), "CSQU527E") || last.ID != "add-qmgr" || last.Status != Failed {
		t.Errorf("got %v after %+v", err, last)
	}
}

func TestIncompleteSet(t *testing.T) {
	for pattern, want := range map[string]string{
		"MQ.QM02.*.A0*":       "QM02: restart needs archive logs that are missing",
		"MQ.QM02.*.B0*":       "QM02: there is no archived BSDS",
		"MQ.QM02.PSID00.COPY": "QM02: there is no readable page set copy",
		"MQ.*.ARC1.*":         "", // copy 2 is enough
	} {
		h := fixedHistory(t, 2)
		if h.unship(pattern); want == "" {
			h.mustRecover()
		} else if _, err := h.recover(unchanged); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("without %s: got %v, want %q", pattern, err, want)
		}
	}
}
