package safety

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
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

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
	saves := harness.SiteConfig[strings.Index(harness.SiteConfig, `policy "saves"`):strings.Index(harness.SiteConfig, `policy "least"`)]
	ct.Must(os.WriteFile(ct.Path("saves.hcl"), []byte(harness.InModeApply(saves, "saves")), 0o600))
	refusedCount, workedCount := 0, 0
	for n := range rounds {
		ct.runWorkload()
		secondArgs := ct.ApplyArgs("--format", "json")
		if n%2 == 1 {
			secondArgs[2] = ct.Path("saves.hcl") // the value of --policy: different policies must exclude each other too
		}
		applies := []*harness.Process{ct.Start(ct.ApplyArgs("--format", "json")...), ct.Start(secondArgs...)}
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
			t.Fatalf("both applies were refused:\n%s\n%s", &applies[0].Out, &applies[1].Out)
		}
	}
	ct.checkLedger()
	if n := checkAuditLog(t, auditLog(ct.Site)).overlaps; n > 0 {
		t.Errorf("%d leases were acquired while another was held", n)
	}
	ct.CheckNoOrphans()
	if workedCount < rounds/2 {
		t.Errorf("too few applies did any work: in %d rounds, %d worked and %d were refused", rounds, workedCount, refusedCount)
	}
	t.Logf("of %d applies, %d worked and %d were refused", 2*rounds, workedCount, refusedCount)

	// The applies above may never overlap, so also test against a lease that is held.
	l, err := ledger.Open(t.Context(), ct.Path("state", service.LedgerDirName), ledger.Options{})
	ct.Must(err)
	defer l.Close()
	_, err = l.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask, Run: "other", Holder: "a test", TTL: time.Hour})
	ct.Must(err)
	if outcome, reason := ct.waitOutcome(ct.Start(ct.ApplyArgs("--format", "json")...)); outcome != "refused" || !leaseHeldPattern.MatchString(reason) {
		t.Errorf("apply while the lease is held: got outcome %q with reason %q, want a refusal that names the holder", outcome, reason)
	}
}

// newConcurrentTest returns a fixture on which the policy "images" (see SiteConfig)
// has been applied once.
func newConcurrentTest(t *testing.T) *crashTest {
	t.Helper()
	ct := newCrashTest(harness.NewSite(t, "images", 2))
	ct.runWorkload()
	ct.applyAndCheck()
	return ct
}

// waitOutcome waits for an apply that prints a JSON report, and checks its exit status.
// The outcome is "worked" if an action was done, "refused" if a task was skipped or
// failed, or "" if there was nothing to do. reason explains a refusal.
func (ct *crashTest) waitOutcome(p *harness.Process) (outcome, reason string) {
	ct.T.Helper()
	status := p.Wait()
	text := p.Out.String()
	jsonStart := strings.Index(text, "{\n")
	if jsonStart < 0 {
		ct.T.Fatalf("exit %d without a report: %s", status, text)
	}
	var record record.Record
	if err := json.NewDecoder(strings.NewReader(text[jsonStart:])).Decode(&record); err != nil {
		ct.T.Fatalf("exit %d: %v in %s", status, err, text)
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
	wantStatuses := map[string][]int{"worked": {0}, "": {0}, "refused": {harness.ExitFailed, harness.ExitCritical}}[outcome]
	if !slices.Contains(wantStatuses, status) {
		ct.T.Errorf("outcome %q: exit status %d, want one of %v: %s", outcome, status, wantStatuses, text)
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
  mode = "apply"
  schedule {
    cron     = "%d * * * *"
    timezone = "UTC"
  }`, lastDue.Minute())).Replace(harness.SiteConfig[strings.Index(harness.SiteConfig, `policy "images"`):strings.Index(harness.SiteConfig, `policy "saves"`)])
	ct.Must(os.WriteFile(ct.Path("mqhk.d", "nightly.hcl"), []byte(nightly), 0o600))
	// Make the ledger's newest scheduled run three hours older, so that the agent has
	// missed runs to catch up on.
	past := lastDue.Add(-3 * time.Hour)
	l, err := ledger.Open(t.Context(), ct.Path("state", service.LedgerDirName), ledger.Options{Clock: func() time.Time { return past }})
	ct.Must(err)
	ct.Must(harness.RecordScheduledRun(t.Context(), l, ledger.ScheduledRun{Target: "ORDERS", Task: "nightly/receivers", Policy: "nightly", Key: past.Format(time.RFC3339)}))
	ct.Must(l.Close())
	ct.runWorkload()
	agent := ct.StartAgent("--policy", "nightly")
	manual := ct.Start(ct.ApplyArgs("--format", "json")...)
	logRecord := agent.WaitForLog(t, "run completed", "run failed", "run skipped: another run has taken it")
	outcome, reason := ct.waitOutcome(manual)
	t.Logf("agent: %v, manual apply: %s %s", logRecord, outcome, reason)
	agent.Stop(t)
	ct.checkLedger()
	if n := checkAuditLog(t, auditLog(ct.Site)).overlaps; n > 0 {
		t.Errorf("%d leases were acquired while another was held", n)
	}
	if logRecord["outcome"] != "done" && outcome != "worked" {
		t.Errorf("neither the agent nor the manual apply did any work: %v, %s", logRecord, manual.Out.String())
	}
	ct.CheckNoOrphans()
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
			ct := newCrashTest(harness.NewSite(t, "saves", 1))
			first, logPath := ct.startAndSuspend(trigger(ct), "--lease", "2s")
			outputBefore, err := os.ReadFile(logPath)
			ct.Must(err)
			// Wait until the leases of the suspended apply have expired.
			testrun.Eventually(t, ct.describeActiveLease)
			// startSeq is the number of the newest audit log row. The second apply counts
			// as having acquired the lease once it has added two more rows.
			ct.startSeq = lastAuditSeq(ct.Site)
			second := ct.Start(ct.ApplyArgs("--lease", "1m")...)
			testrun.Eventually(t, func() string {
				if lastAuditSeq(ct.Site) < ct.startSeq+2 {
					return "the second apply has not acquired the lease"
				}
				return ""
			})
			ct.CloseDatabase()
			ct.Must(first.Process.Signal(syscall.SIGCONT))
			status := first.Wait()
			output, err := os.ReadFile(logPath)
			ct.Must(err)
			if status == 0 || !strings.Contains(string(output), "the lease is lost") {
				t.Errorf("the resumed apply exited with %d: %s", status, output)
			}
			if extra := countDeletes(output) - countDeletes(outputBefore); extra > 1 { // one deletion may have been in progress
				t.Errorf("%d receivers were deleted after the lease expired: %s", extra, output)
			}
			switch status := second.Wait(); {
			case status == 0 && countDeletes(second.Out.Bytes()) == 0:
				t.Errorf("the second apply deleted no receivers: %s", &second.Out)
			case status != 0 && !strings.Contains(second.Out.String(), "outcome-unknown"):
				t.Errorf("the second apply exited with %d: %s", status, &second.Out)
			}
			ct.applyAndCheck()
			ct.CheckNoOrphans()
		})
	}
}

// startAndSuspend starts an apply with extraArgs and suspends it as soon as trigger
// reports true. The signal can arrive late, so it retries with a new apply until one is
// suspended with the trigger still true, its lease held and deletions still to do. An
// apply that is suspended while changing the target also keeps the estate locked.
// startAndSuspend returns the process and the path of its output file.
func (ct *crashTest) startAndSuspend(trigger func() bool, extraArgs ...string) (p *harness.Process, logPath string) {
	ct.T.Helper()
	logPath = ct.Path("first.log")
	for range 100 {
		ct.runWorkload()
		p = ct.Command(ct.ApplyArgs(extraArgs...)...)
		logFile, err := os.Create(logPath)
		ct.Must(err)
		p.Stdout, p.Stderr = logFile, logFile
		testrun.Start(ct.T, p.Cmd)
		ct.Must(logFile.Close())
		for !trigger() && p.IsRunning() {
			time.Sleep(100 * time.Microsecond) // no deadline: the process has one, and Until polls too slowly
		}
		ct.suspend(p)
		isMidRun := ct.hasTwoDeletesLeft(logPath) && trigger() && ct.describeActiveLease() != ""
		ct.CloseDatabase()
		if isMidRun && ct.isLedgerWritable() {
			return p, logPath
		}
		_ = p.Process.Signal(syscall.SIGCONT)
		status := p.Wait()
		output, err := os.ReadFile(logPath)
		ct.Must(err)
		if leaseLost := bytes.Contains(output, []byte("the lease is lost")); status != 0 && status != harness.ExitCritical && !leaseLost { // on a slow machine, the short lease can expire first
			ct.T.Fatalf("exit %d before it could be suspended: %s", status, output)
		}
		ct.ExpireLeases()
	}
	ct.T.Fatal("could not suspend any apply at the trigger point")
	return nil, ""
}

// suspend sends SIGSTOP to p and waits until p has stopped or exited.
func (ct *crashTest) suspend(p *harness.Process) {
	ct.T.Helper()
	_ = p.Process.Signal(syscall.SIGSTOP) // it may have exited already
	testrun.Eventually(ct.T, func() string {
		if !p.IsRunning() {
			return ""
		}
		return "the process has not stopped"
	})
}

// hasTwoDeletesLeft reports whether the apply that writes logPath has at least two
// receivers left to delete. A resumed apply may finish one deletion, so only a second shows
// that it ignores its lease.
func (ct *crashTest) hasTwoDeletesLeft(logPath string) bool {
	ct.T.Helper()
	output, err := os.ReadFile(logPath)
	ct.Must(err)
	// The simulator removes the files of deleted receivers only after the last deletion.
	detached := len(ct.Receivers()) - 1
	return detached-countDeletes(output) >= 2
}

// isLedgerWritable reports whether other processes can write to the ledger. A process
// suspended inside a write transaction blocks them all.
func (ct *crashTest) isLedgerWritable() bool {
	ct.T.Helper()
	l, err := ledger.Open(ct.T.Context(), ct.Path("state", service.LedgerDirName), ledger.Options{BusyTimeout: 100 * time.Millisecond})
	if err == nil {
		_, err = l.Claim(ct.T.Context(), ledger.ScheduledRun{Target: "PROBE", Task: "none", Run: "probe", Holder: "a test", TTL: time.Nanosecond})
		err = errors.Join(err, l.Close())
	}
	if err != nil && !errors.Is(err, ledger.ErrBusy) {
		ct.T.Fatal(err)
	}
	return err == nil
}

// describeActiveLease describes the active lease that expires last, or returns "" if there
// is none. An apply holds two leases, which it renews at slightly different times.
func (ct *crashTest) describeActiveLease() string {
	ct.T.Helper()
	defer ct.CloseDatabase()
	var until int64
	const query = "SELECT coalesce(max(until), 0) FROM lease WHERE holder <> ''"
	ct.Must(ct.Database().QueryRowContext(ct.T.Context(), query).Scan(&until))
	if left := time.Until(time.Unix(0, until)); left > 0 {
		return fmt.Sprintf("the lease is held for another %s", left)
	}
	return ""
}

// hasOpenDelete reports whether the ledger has an open intent to delete.
func (ct *crashTest) hasOpenDelete() bool {
	var n int
	const query = "SELECT count(*) FROM open_intent WHERE action LIKE '%delete%'"
	return ct.Database().QueryRowContext(ct.T.Context(), query).Scan(&n) == nil && n > 0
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
	ct := newCrashTest(harness.NewSite(t, "saves", 1))
	first, _ := ct.startAndSuspend(ct.hasSaveFile)
	file := ct.Path("orders.mqt")
	status, out := ct.Try("target", "record", "-o", file)
	if status == 0 || !strings.Contains(out, sim.ErrLocked.Error()) {
		t.Errorf("target record: exit status %d, want a failure that reports the lock: %s", status, out)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("a transcript was written although the estate was locked")
	}
	ct.Must(first.Process.Signal(syscall.SIGCONT))
	if status := first.Wait(); status != 0 {
		t.Errorf("the apply exited with %d", status)
	}
	ct.Run("target", "record", "-o", file)
	ct.checkLedger()
}
