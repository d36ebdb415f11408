package safety

import (
	"bufio"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// An apply is killed at random points, which the simulated system treats as a power
// failure. No committed persistent message may be lost, no action may be done twice, and
// no temporary files may accumulate. The next run either completes an interrupted action
// or records it as unknown, with evidence.
func TestApplyKilled(t *testing.T) {
	testrun.Integration(t)
	// A normal run makes three kills per policy, one for each of the first three triggers
	// in killApply. The nightly run makes 1000 in all.
	kills := testrun.Pick(9, 1000)
	for i, policy := range []string{"images", "saves", "least"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			ct := newCrashTest(harness.NewSite(t, policy, testrun.Pick(1, 3)))
			ct.rand = testrun.Rand(i)
			ct.calibrate()
			// Divide the kills among the three policies; adding i distributes the
			// remainder.
			for n := range (kills + i) / 3 {
				ct.killApply(n)
				if t.Failed() {
					t.Fatalf("failed at kill %d", n)
				}
				// Every eighth kill is followed by a complete apply.
				if n%8 == 7 {
					ct.applyAndCheck()
				}
			}
			ct.applyAndCheck()
			ct.checkMediaRecovery()
			t.Logf("kills by phase: %v; an apply takes %s; images were recorded manually %d times", ct.killsByPhase, ct.applyDuration, ct.manualImageCount)
		})
	}
}

// calibrate first deletes the receivers that have accumulated. It then measures the
// duration and the ledger writes of one complete apply in a child process, so that kills
// can be spread over a whole apply.
func (ct *crashTest) calibrate() {
	ct.T.Helper()
	ct.runWorkload()
	ct.applyAndCheck()
	ct.runWorkload()
	start := time.Now()
	p := ct.Start(ct.ApplyArgs()...)
	if status := p.Wait(); status != 0 {
		ct.T.Fatalf("exit %d: %s", status, &p.Out)
	}
	ct.applyDuration, ct.rowsPerApply = time.Since(start), lastAuditSeq(ct.Site)-ct.startSeq
	ct.checkLedger()
}

// killApply starts an apply, kills it a random delay after a trigger event, and restarts
// the queue manager. n is the number of the kill; it selects the trigger in rotation.
func (ct *crashTest) killApply(n int) {
	ct.T.Helper()
	ct.runWorkload()
	savingStarted := ct.hasSaveFile
	if ct.Policy == "images" { // this policy saves nothing, so wait for a deletion instead
		savingStarted = ct.receiverDeletedTrigger()
	}
	triggers := []struct {
		fired    func() bool   // nil fires at once
		maxDelay time.Duration // upper limit of the random delay
	}{
		{ct.ledgerGrowthTrigger(1 + ct.rand.Int64N(ct.rowsPerApply)), 3 * time.Millisecond},
		{ct.receiverDeletedTrigger(), 3 * time.Millisecond},
		{savingStarted, 3 * time.Millisecond},
		{ct.ledgerGrowthTrigger(2 + ct.rand.Int64N(ct.rowsPerApply)), time.Millisecond},
		{nil, ct.applyDuration},
	}
	trigger := triggers[n%len(triggers)]
	p := ct.Start(ct.ApplyArgs()...)
	ct.killAfter(p, trigger.fired, time.Duration(ct.rand.Int64N(int64(trigger.maxDelay))))
	ct.ExpireLeases()
	ct.killsByPhase[ct.killPhase(p)]++
	ct.restartAndCheck()
	ct.CheckNoOrphans()
}

// The reader of the report closes the pipe early, as in "mqhk plan | head". No process or
// temporary file may be left behind, and an apply must be complete and recorded before it
// writes its report.
func TestBrokenPipe(t *testing.T) {
	testrun.Integration(t)
	ct := newCrashTest(harness.NewSite(t, "images", 1))
	plan := []string{"plan", "--policy", "images", "--policy", "saves", "--policy", "least", "-v"}
	for _, test := range []struct {
		name        string
		args        []string
		linesToRead int  // lines read before the pipe is closed
		pipeStderr  bool // standard error goes to the pipe too
	}{
		{"plan, one line is read", plan, 1, false},
		{"plan, nothing is read", plan, 0, false},
		{"plan and log, one line is read", slices.Concat(plan, []string{"--log-level", "debug"}), 1, true},
		{"plan and log, nothing is read", slices.Concat(plan, []string{"--log-level", "debug"}), 0, true},
		{"apply, nothing is read", ct.ApplyArgs(), 0, false},
	} {
		ct.runWorkload()
		p := ct.Command(test.args...)
		reader, writer, err := os.Pipe()
		ct.Must(err)
		p.Stdout = writer
		if test.pipeStderr {
			p.Stderr = writer
		}
		testrun.Start(ct.T, p.Cmd)
		ct.Must(writer.Close())
		lines := bufio.NewReaderSize(reader, 16)
		for range test.linesToRead {
			if _, err := lines.ReadString('\n'); err != nil {
				t.Fatalf("%s: %v: %s", test.name, err, &p.Out)
			}
		}
		ct.Must(reader.Close())
		status := p.Wait()
		if status != 0 && status != harness.ExitFailed { // the status is 0 if the output fitted into the pipe buffer
			t.Errorf("%s: %s: %s", test.name, p.ProcessState, &p.Out)
		}
		if strings.Contains(p.Out.String(), "writing the result") {
			t.Errorf("%s: the broken pipe is reported as an error: %s", test.name, &p.Out)
		}
		ct.CheckNoOrphans()
		if left, err := filepath.Glob(filepath.Join(ct.Path("tmp"), "mqhk-*")); err != nil || len(left) > 0 {
			t.Errorf("%s: left behind: %v, %v", test.name, left, err)
		}
	}
	if rows := ct.Run("history", "--all", "--limit", "1"); !strings.Contains(rows, " apply ") || !strings.Contains(rows, string(record.Done)) {
		t.Errorf("the apply was not recorded: %s", rows)
	}
	ct.applyAndCheck()
}
