package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// These tests run several mqhk processes on one target. An apply ("mqhk run --apply")
// must first acquire the target's lease: a lock in the ledger that expires unless it is
// renewed. An intent is the ledger's record of an action that is about to be performed.
//
// See crash_helpers_linux_test.go for crashTest and its triggers, and
// fixture_linux_test.go for the policies "images" and "saves".

// leaseHeldPattern matches the message of an apply that could not get the lease.
var leaseHeldPattern = lazyregexp.New(`locked by another run \(.+\); retry .* after \d{4}-`)

// Two "mqhk run --apply" processes start at the same time, in several rounds. They never
// work on the target at the same time, each receiver is deleted once, and the process
// that does not get the lease reports who holds it.
func TestConcurrentApplies(t *testing.T) {
	testrun.Integration(t)
	rounds := testrun.Pick(2, 200)
	t.Parallel()
	ct := newConcurrentTest(t)
	// In a file of its own, "saves" does not make "images" wait for copies.
	saves := fixtureConfig[strings.Index(fixtureConfig, `policy "saves"`):strings.Index(fixtureConfig, `policy "least"`)]
	ct.must(os.WriteFile(ct.path("saves.hcl"), []byte(inModeApply(saves, "saves")), 0o600))
	refusedCount, workedCount := 0, 0
	for n := range rounds {
		ct.runWorkload()
		secondArgs := ct.applyArgs("--format", "json")
		if n%2 == 1 {
			secondArgs[2] = ct.path("saves.hcl") // the value of --policy: different policies must exclude each other too
		}
		applies := []*process{ct.start(ct.applyArgs("--format", "json")...), ct.start(secondArgs...)}
		refusedThisRound := 0
		for _, p := range applies {
			switch outcome, reason := ct.waitOutcome(p); outcome {
			case "worked":
				workedCount++
			case "refused":
				refusedThisRound++
				if refusedCount++; !leaseHeldPattern.MatchString(reason) {
					t.Errorf("the refusal does not name the lease holder: %s", reason)
				}
			}
		}
		if refusedThisRound == 2 || t.Failed() {
			t.Fatalf("both applies were refused:\n%s\n%s", &applies[0].out, &applies[1].out)
		}
	}
	ct.checkLedger()
	if n := checkAuditLog(t, ct.auditLog()).overlaps; n > 0 {
		t.Errorf("%d leases were acquired while another was held", n)
	}
	ct.checkNoOrphans()
	if workedCount < rounds/2 {
		t.Errorf("too few applies did any work: in %d rounds, %d worked and %d were refused", rounds, workedCount, refusedCount)
	}
	t.Logf("of %d applies, %d worked and %d were refused", 2*rounds, workedCount, refusedCount)

	// The applies above may never overlap, so also test against a lease that is held.
	l, err := ledger.Open(t.Context(), ct.path("state", service.LedgerDirName), ledger.Options{})
	ct.must(err)
	defer l.Close()
	_, err = l.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask, Run: "other", Holder: "a test", TTL: time.Hour})
	ct.must(err)
	if outcome, reason := ct.waitOutcome(ct.start(ct.applyArgs("--format", "json")...)); outcome != "refused" || !leaseHeldPattern.MatchString(reason) {
		t.Errorf("apply while the lease is held: got outcome %q with reason %q, want a refusal that names the holder", outcome, reason)
	}
}

// newConcurrentTest returns a fixture on which the policy "images" (see fixtureConfig)
// has been applied once.
func newConcurrentTest(t *testing.T) *crashTest {
	t.Helper()
	ct := newCrashTest(newFixture(t, "images", 2))
	ct.runWorkload()
	ct.applyAndCheck()
	return ct
}

// waitOutcome waits for an apply that prints a JSON report, and checks its exit status.
// The outcome is "worked" if an action was done, "refused" if a task was skipped or
// failed, or "" if there was nothing to do. reason explains a refusal.
func (ct *crashTest) waitOutcome(p *process) (outcome, reason string) {
	ct.t.Helper()
	status := p.wait()
	text := p.out.String()
	jsonStart := strings.Index(text, "{\n")
	if jsonStart < 0 {
		ct.t.Fatalf("exit %d without a report: %s", status, text)
	}
	var record record.Record
	if err := json.NewDecoder(strings.NewReader(text[jsonStart:])).Decode(&record); err != nil {
		ct.t.Fatalf("exit %d: %v in %s", status, err, text)
	}
	for _, s := range record.Run.Skipped {
		outcome, reason = "refused", s.Reason
	}
	for _, target := range record.Targets {
		if target.Error != "" {
			outcome, reason = "refused", target.Error
		}
		for _, a := range target.Actions {
			if a.Outcome == sdk.Done {
				outcome = "worked"
			}
		}
	}
	wantStatuses := map[string][]int{"worked": {0}, "": {0}, "refused": {cliutil.ExitFailed, cliutil.ExitCritical}}[outcome]
	if !slices.Contains(wantStatuses, status) {
		ct.t.Errorf("outcome %q: exit status %d, want one of %v: %s", outcome, status, wantStatuses, text)
	}
	return outcome, reason
}

// An agent catches up on a missed run while another policy is applied manually. Tasks of
// different policies must never act on one target at the same time.
func TestConcurrentAgentAndApply(t *testing.T) {
	ct := newConcurrentTest(t)
	// Add the policy "nightly": a copy of "images" with an hourly schedule that was last
	// due half an hour ago.
	lastDue := time.Now().UTC().Truncate(time.Minute).Add(-30 * time.Minute)
	nightly := strings.NewReplacer(`policy "images" {`, fmt.Sprintf(`policy "nightly" {
  schedule {
    cron     = "%d * * * *"
    timezone = "UTC"
    mode     = "apply"
  }`, lastDue.Minute())).Replace(fixtureConfig[strings.Index(fixtureConfig, `policy "images"`):strings.Index(fixtureConfig, `policy "saves"`)])
	ct.must(os.WriteFile(ct.path("mqhk.d", "nightly.hcl"), []byte(nightly), 0o600))
	// Make the ledger's newest scheduled run three hours older, so that the agent has
	// missed runs to catch up on.
	past := lastDue.Add(-3 * time.Hour)
	l, err := ledger.Open(t.Context(), ct.path("state", service.LedgerDirName), ledger.Options{Clock: func() time.Time { return past }})
	ct.must(err)
	ct.must(recordScheduledRun(t.Context(), l, ledger.ScheduledRun{Target: "ORDERS", Task: "nightly/receivers", Policy: "nightly", Key: past.Format(time.RFC3339)}))
	ct.must(l.Close())
	ct.runWorkload()
	agent := ct.startAgent("--policy", "nightly")
	manual := ct.start(ct.applyArgs("--format", "json")...)
	logRecord := agent.waitForLog(t, "run completed", "run failed", "run skipped: claimed by another run")
	outcome, reason := ct.waitOutcome(manual)
	t.Logf("agent: %v, manual apply: %s %s", logRecord, outcome, reason)
	agent.stop(t)
	ct.checkLedger()
	if n := checkAuditLog(t, ct.auditLog()).overlaps; n > 0 {
		t.Errorf("%d leases were acquired while another was held", n)
	}
	if logRecord["outcome"] != "done" && outcome != "worked" {
		t.Errorf("neither the agent nor the manual apply did any work: %v, %s", logRecord, manual.out.String())
	}
	ct.checkNoOrphans()
}

// An apply is suspended in the middle of its work and resumes after its lease has expired
// and a second apply has acquired it. It must stop deleting and report the lost lease.
// The second apply reconciles the open intents and continues.
func TestSuspendedApplyLosesLease(t *testing.T) {
	testrun.Integration(t)
	for name, trigger := range map[string]func(*crashTest) func() bool{
		"planning": func(ct *crashTest) func() bool { return ct.ledgerGrowthTrigger(3) }, // the third new ledger row records that the apply acquired its lease
		"saving":   func(ct *crashTest) func() bool { return ct.hasSaveFile },
		"deleting": func(ct *crashTest) func() bool { return ct.hasOpenDelete },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ct := newCrashTest(newFixture(t, "saves", 1))
			first, logPath := ct.startAndSuspend(trigger(ct), "--lease", "2s")
			outputBefore, err := os.ReadFile(logPath)
			ct.must(err)
			// Wait until the leases of the suspended apply have expired.
			eventually(t, time.Minute, ct.describeActiveLease)
			// startSeq is the number of the newest audit log row. The second apply counts
			// as having acquired the lease once it has added two more rows.
			ct.startSeq = ct.lastAuditSeq()
			second := ct.start(ct.applyArgs("--lease", "1m")...)
			eventually(t, time.Minute, func() string {
				if ct.lastAuditSeq() < ct.startSeq+2 {
					return "the second apply has not acquired the lease"
				}
				return ""
			})
			ct.closeDatabase()
			ct.must(first.Process.Signal(syscall.SIGCONT))
			status := first.wait()
			output, err := os.ReadFile(logPath)
			ct.must(err)
			if status == 0 || !strings.Contains(string(output), "the lease is lost") {
				t.Errorf("the resumed apply exited with %d: %s", status, output)
			}
			if extra := countDeletes(output) - countDeletes(outputBefore); extra > 1 { // one deletion may have been in progress
				t.Errorf("%d receivers were deleted after the lease expired: %s", extra, output)
			}
			switch status := second.wait(); {
			case status == 0 && countDeletes(second.out.Bytes()) == 0:
				t.Errorf("the second apply deleted no receivers: %s", &second.out)
			case status != 0 && !strings.Contains(second.out.String(), "outcome-unknown"):
				t.Errorf("the second apply exited with %d: %s", status, &second.out)
			}
			ct.applyAndCheck()
			ct.checkNoOrphans()
		})
	}
}

// startAndSuspend starts an apply with extraArgs and suspends it as soon as trigger
// reports true. The signal can arrive late, so it retries with a new apply until one is
// suspended with the trigger still true, its lease held and deletions still to do. An
// apply that is suspended while changing the target also keeps the estate locked.
// startAndSuspend returns the process and the path of its output file.
func (ct *crashTest) startAndSuspend(trigger func() bool, extraArgs ...string) (p *process, logPath string) {
	ct.t.Helper()
	logPath = ct.path("first.log")
	for range 100 {
		ct.runWorkload()
		p = ct.command(ct.applyArgs(extraArgs...)...)
		logFile, err := os.Create(logPath)
		ct.must(err)
		p.Stdout, p.Stderr = logFile, logFile
		ct.must(p.Start())
		ct.must(logFile.Close())
		ct.t.Cleanup(func() { _ = p.Process.Kill() }) // normally it has already exited
		for !trigger() && p.isRunning() {
			time.Sleep(100 * time.Microsecond)
		}
		ct.suspend(p)
		isMidRun := ct.hasTwoDeletesLeft(logPath) && trigger() && ct.describeActiveLease() != ""
		ct.closeDatabase()
		if isMidRun && ct.isLedgerWritable() {
			return p, logPath
		}
		_ = p.Process.Signal(syscall.SIGCONT)
		status := p.wait()
		output, err := os.ReadFile(logPath)
		ct.must(err)
		if leaseLost := bytes.Contains(output, []byte("the lease is lost")); status != 0 && status != cliutil.ExitCritical && !leaseLost { // on a slow machine, the short lease can expire first
			ct.t.Fatalf("exit %d before it could be suspended: %s", status, output)
		}
		ct.expireLeases()
	}
	ct.t.Fatal("could not suspend any apply at the trigger point")
	return nil, ""
}

// suspend sends SIGSTOP to p and waits until p has stopped or exited.
func (ct *crashTest) suspend(p *process) {
	ct.t.Helper()
	_ = p.Process.Signal(syscall.SIGSTOP) // it may have exited already
	eventually(ct.t, time.Minute, func() string {
		if !p.isRunning() {
			return ""
		}
		return "the process has not stopped"
	})
}

// hasTwoDeletesLeft reports whether the apply that writes logPath has at least two
// receivers left to delete. A resumed apply may finish one deletion, so only a second shows
// that it ignores its lease.
func (ct *crashTest) hasTwoDeletesLeft(logPath string) bool {
	ct.t.Helper()
	output, err := os.ReadFile(logPath)
	ct.must(err)
	// The simulator removes the files of deleted receivers only after the last deletion.
	detached := len(ct.receivers()) - 1
	return detached-countDeletes(output) >= 2
}

// isRunning reports whether the process has neither stopped (state T in /proc) nor exited
// (state Z).
func (p *process) isRunning() bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid))
	return err == nil && !bytes.Contains(stat, []byte(") T ")) && !bytes.Contains(stat, []byte(") Z "))
}

// isLedgerWritable reports whether other processes can write to the ledger. A process
// suspended inside a write transaction blocks them all.
func (ct *crashTest) isLedgerWritable() bool {
	ct.t.Helper()
	l, err := ledger.Open(ct.t.Context(), ct.path("state", service.LedgerDirName), ledger.Options{BusyTimeout: 100 * time.Millisecond})
	if err == nil {
		_, err = l.Claim(ct.t.Context(), ledger.ScheduledRun{Target: "PROBE", Task: "none", Run: "probe", Holder: "a test", TTL: time.Nanosecond})
		err = errors.Join(err, l.Close())
	}
	if err != nil && !errors.Is(err, ledger.ErrBusy) {
		ct.t.Fatal(err)
	}
	return err == nil
}

// describeActiveLease describes the active lease that expires last, or returns "" if there
// is none. An apply holds two leases, which it renews at slightly different times.
func (ct *crashTest) describeActiveLease() string {
	ct.t.Helper()
	defer ct.closeDatabase()
	var until int64
	const query = "SELECT coalesce(max(until), 0) FROM lease WHERE holder <> ''"
	ct.must(ct.database().QueryRowContext(ct.t.Context(), query).Scan(&until))
	if left := time.Until(time.Unix(0, until)); left > 0 {
		return fmt.Sprintf("the lease is held for another %s", left)
	}
	return ""
}

// hasOpenDelete reports whether the ledger has an open intent to delete.
func (ct *crashTest) hasOpenDelete() bool {
	var n int
	const query = "SELECT count(*) FROM open_intent WHERE action LIKE '%delete%'"
	return ct.database().QueryRowContext(ct.t.Context(), query).Scan(&n) == nil && n > 0
}

// deleteLogPattern matches the debug log line for a deleted receiver (message CPC2191).
var deleteLogPattern = lazyregexp.New(`DBG action .* outcome=done evidence="CPC2191: `)

// countDeletes counts the receivers that an apply deleted, according to its output.
func countDeletes(output []byte) int { return len(deleteLogPattern.FindAllSubmatch(output, -1)) }

// While an apply has the estate (the simulated systems) locked, "mqhk target record"
// fails and reports the lock. It succeeds after the apply has ended.
func TestRecordWhileApplying(t *testing.T) {
	testrun.NightlyOnly(t, "waits 30 seconds for the estate lock")
	t.Parallel()
	ct := newCrashTest(newFixture(t, "saves", 1))
	first, _ := ct.startAndSuspend(ct.hasSaveFile)
	file := ct.path("orders.mqt")
	status, out := ct.tryMqhk("target", "record", "-o", file)
	if status == 0 || !strings.Contains(out, sim.ErrLocked.Error()) {
		t.Errorf("target record: exit status %d, want a failure that reports the lock: %s", status, out)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("a transcript was written although the estate was locked")
	}
	ct.must(first.Process.Signal(syscall.SIGCONT))
	if status := first.wait(); status != 0 {
		t.Errorf("the apply exited with %d", status)
	}
	ct.mqhk("target", "record", "-o", file)
	ct.checkLedger()
}
