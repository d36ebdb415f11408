package cli

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"regexp"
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
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins"
)

// saysWho is what somebody is told who comes too late.
var saysWho = regexp.MustCompile(`held by .+ until \d{4}-`)

// Two applies begin at the same moment, again and again: there are never two at
// a time on the target, each receiver is deleted once, and whoever comes too
// late says why it did nothing.
func TestTwoAppliesAtOnce(t *testing.T) {
	times := testrun.Pick(2, 200)
	t.Parallel()
	k := newTogether(t)
	refused, rounds := 0, 0
	for n := range times {
		k.work()
		second := k.apply("--format", "json")
		if n%2 == 1 {
			second[2] = "saves" // tasks of several policies are not at it at a time either
		}
		both := []*process{k.start(k.apply("--format", "json")...), k.start(second...)}
		alone := 0
		for _, p := range both {
			switch outcome, said := k.ended(p); outcome {
			case "worked":
				rounds++
			case "refused":
				alone++
				if refused++; !saysWho.MatchString(said) {
					t.Errorf("it does not say why: %s", said)
				}
			}
		}
		if alone == 2 || t.Failed() {
			t.Fatalf("neither was let:\n%s\n%s", &both[0].out, &both[1].out)
		}
	}
	k.check()
	if n := judge(t, k.trail()).overlaps; n > 0 {
		t.Errorf("%d claims were taken while another stood", n)
	}
	k.noStrays()
	if rounds < times/2 {
		t.Errorf("this shows little: in %d rounds %d worked and %d were refused", times, rounds, refused)
	}
	t.Logf("of %d, %d worked, and %d were told that the other is at it", 2*times, rounds, refused)

	// The applies above may never overlap, so also test against a lease that is held.
	book, err := ledger.Open(t.Context(), k.path("state", service.LedgerDirName), ledger.Options{})
	k.must(err)
	defer book.Close()
	_, err = book.Claim(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: operation.ApplyTask, Run: "other", Holder: "a test", TTL: time.Hour})
	k.must(err)
	if outcome, said := k.ended(k.start(k.apply("--format", "json")...)); outcome != "refused" || !saysWho.MatchString(said) {
		t.Errorf("apply while the lease is held: %q, %q", outcome, said)
	}
}

// newTogether makes a site with one policy, on which images were recorded.
func newTogether(t *testing.T) *killing {
	t.Helper()
	k := &killing{site: newSite(t, "images", 2), fell: map[string]int{}, seen: map[string]bool{}}
	k.work()
	k.finish()
	return k
}

// ended waits for an apply with a report as JSON and says what came of it:
// worked (something was done), idle (nothing was left to do) or refused, with
// what it told.
func (k *killing) ended(p *process) (outcome, said string) {
	k.t.Helper()
	status := p.status()
	text := p.out.String()
	from := strings.Index(text, "{\n")
	if from < 0 {
		k.t.Fatalf("exit %d without a report: %s", status, text)
	}
	var record record.Record
	if err := json.NewDecoder(strings.NewReader(text[from:])).Decode(&record); err != nil {
		k.t.Fatalf("exit %d: %v in %s", status, err, text)
	}
	for _, s := range record.Run.Skipped {
		outcome, said = "refused", s.Reason
	}
	for _, target := range record.Targets {
		if target.Error != "" {
			outcome, said = "refused", target.Error
		}
		for _, a := range target.Actions {
			if a.Outcome == string(plugins.Done) {
				outcome = "worked"
			}
		}
	}
	want := map[string][]int{"worked": {0}, "": {0}, "refused": {cliutil.ExitFailed, cliutil.ExitCritical}}[outcome]
	if !slices.Contains(want, status) {
		k.t.Errorf("%s, exit %d: %s", outcome, status, text)
	}
	return outcome, said
}

// An agent makes up for a firing that it missed while somebody applies another
// policy by hand: tasks of several policies never act on one target at a time.
func TestAgentAndApplyAtOnce(t *testing.T) {
	k := newTogether(t)
	last := time.Now().UTC().Truncate(time.Minute).Add(-30 * time.Minute)
	nightly := strings.NewReplacer(`policy "images" {`, fmt.Sprintf(`policy "nightly" {
  schedule {
    cron     = "%d * * * *"
    timezone = "UTC"
    mode     = "apply"
  }`, last.Minute())).Replace(siteConfiguration[strings.Index(siteConfiguration, `policy "images"`):strings.Index(siteConfiguration, `policy "saves"`)])
	k.must(os.WriteFile(k.path("mqhk.d", "nightly.hcl"), []byte(nightly), 0o600))
	past := last.Add(-3 * time.Hour)
	book, err := ledger.Open(t.Context(), k.path("state", service.LedgerDirName), ledger.Options{Clock: func() time.Time { return past }})
	k.must(err)
	k.must(book.RecordMissed(t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: "nightly/receivers", Policy: "nightly", Key: past.Format(time.RFC3339)}, "missed"))
	k.must(book.Close())
	k.work()
	agent := k.stay("--policy", "nightly")
	hand := k.start(k.apply("--format", "json")...)
	record := agent.until(t, "run completed", "run failed", "run skipped: locked by another agent")
	outcome, said := k.ended(hand)
	t.Logf("agent: %v, by hand: %s %s", record, outcome, said)
	agent.end(t)
	k.check()
	if n := judge(t, k.trail()).overlaps; n > 0 {
		t.Errorf("%d claims were taken while another stood", n)
	}
	if record["outcome"] != "done" && outcome != "worked" {
		t.Errorf("nobody worked: %v, %s", record, hand.out.String())
	}
	k.noStrays()
}

// An apply that is frozen in the middle of its work and wakes when its claim is
// over, and another has taken it, deletes nothing more and says why. The other
// finds out what became of what was intended, and goes on.
func TestFrozenApplyWakes(t *testing.T) {
	for name, aim := range map[string]func(*killing) func() bool{
		"planning": func(k *killing) func() bool { return k.ledgerHas(3) }, // its second claim, that to change the target
		"saving":   func(k *killing) func() bool { return k.saveFileStands },
		"deleting": func(k *killing) func() bool { return k.deleteIntended },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			k := &killing{site: newSite(t, "saves", 1), fell: map[string]int{}, seen: map[string]bool{}}
			first, log := k.freeze(aim(k), "--lease", "2s")
			before := done(t, log)
			eventually(t, time.Minute, k.claimStands)
			k.last = k.rows()
			second := k.start(k.apply("--lease", "1m")...)
			eventually(t, time.Minute, func() string {
				if k.rows() < k.last+2 {
					return "the other has not claimed the target"
				}
				return ""
			})
			k.letGo()
			k.must(first.Process.Signal(syscall.SIGCONT))
			status := first.status()
			said, err := os.ReadFile(log)
			k.must(err)
			if status == 0 || !strings.Contains(string(said), "the lease is lost") {
				t.Errorf("woken it ended with %d: %s", status, said)
			}
			if more := done(t, log) - before; more > 1 { // one was on its way
				t.Errorf("%d receivers were deleted after the claim was over: %s", more, said)
			}
			if status := second.status(); status != 0 && !strings.Contains(second.out.String(), "outcome-unknown") {
				t.Errorf("exit %d: %s", status, &second.out)
			}
			k.finish()
			k.noStrays()
		})
	}
}

// freeze starts applies until one is stopped at the moment that is aimed at,
// with its estate open where the moment is one of changes. Log is the file to
// which it writes.
func (k *killing) freeze(aim func() bool, more ...string) (p *process, log string) {
	k.t.Helper()
	log = k.path("first.log")
	for range 100 { // polling can miss the moment
		k.work()
		p = k.command(k.apply(more...)...)
		to, err := os.Create(log)
		k.must(err)
		p.Stdout, p.Stderr = to, to
		k.must(p.Start())
		k.must(to.Close())
		k.t.Cleanup(func() { _ = p.Process.Kill() }) // it has ended, as a rule
		for !aim() && p.running() {
			time.Sleep(100 * time.Microsecond)
		}
		k.letGo()
		if k.stopped(p) {
			return p, log
		}
		_ = p.Process.Signal(syscall.SIGCONT)
		status := p.status()
		said, err := os.ReadFile(log)
		k.must(err)
		if late := bytes.Contains(said, []byte("the lease is lost")); status != 0 && status != cliutil.ExitCritical && !late { // on a slow machine
			k.t.Fatalf("exit %d before it could be frozen: %s", status, said)
		}
		k.runOut()
	}
	k.t.Fatal("no apply could be frozen at that moment")
	return nil, ""
}

// stopped stops a process and tells whether it was still at work: it has not
// given its claim back.
func (k *killing) stopped(p *process) bool {
	k.t.Helper()
	if p.Process.Signal(syscall.SIGSTOP) != nil {
		return false
	}
	eventually(k.t, time.Minute, func() string {
		if !p.running() {
			return ""
		}
		return "it does not stop"
	})
	return k.claimStands() != "" && k.ledgerFree()
}

// running reports whether the process has neither stopped nor exited.
func (p *process) running() bool {
	stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", p.Process.Pid))
	return err == nil && !bytes.Contains(stat, []byte(") T ")) && !bytes.Contains(stat, []byte(") Z "))
}

// ledgerFree tells whether others can write the ledger: a process that stands
// still in the middle of a change keeps them all from it.
func (k *killing) ledgerFree() bool {
	k.t.Helper()
	l, err := ledger.Open(k.t.Context(), k.path("state", service.LedgerDirName), ledger.Options{BusyTimeout: 100 * time.Millisecond})
	if err == nil {
		_, err = l.Claim(k.t.Context(), ledger.ScheduledRun{Target: "PROBE", Task: "none", Run: "probe", Holder: "a test", TTL: time.Nanosecond})
		err = errors.Join(err, l.Close())
	}
	if err != nil && !errors.Is(err, ledger.ErrBusy) {
		k.t.Fatal(err)
	}
	return err == nil
}

// claimStands says until when somebody has the claim to change the target;
// empty: nobody has.
func (k *killing) claimStands() string {
	k.t.Helper()
	defer k.letGo()
	var until int64
	const query = "SELECT coalesce(max(until), 0) FROM lease WHERE task = 'apply' AND holder <> ''"
	k.must(k.database().QueryRowContext(k.t.Context(), query).Scan(&until))
	if left := time.Until(time.Unix(0, until)); left > 0 {
		return fmt.Sprintf("the claim stands for %s", left)
	}
	return ""
}

// deleteIntended tells whether the ledger has an open intent of a delete.
func (k *killing) deleteIntended() bool {
	var n int
	const query = "SELECT count(*) FROM open_intent WHERE action LIKE '%delete%'"
	return k.database().QueryRowContext(k.t.Context(), query).Scan(&n) == nil && n > 0
}

// done counts the deletes that a log says are done.
func done(t *testing.T, log string) int {
	t.Helper()
	text, err := os.ReadFile(log)
	if err != nil {
		t.Fatal(err)
	}
	n := 0
	for line := range strings.Lines(string(text)) {
		if strings.Contains(line, "action=") && strings.Contains(line, "DLTJRNRCV") && strings.Contains(line, "outcome=done") {
			n++
		}
	}
	return n
}

// While an apply has the estate, a transcript of it can't be recorded; whoever
// tries is told so. Afterwards it can.
func TestRecordWhileApplying(t *testing.T) {
	if testing.Short() {
		t.Skip("an estate is waited for for half a minute")
	}
	t.Parallel()
	k := &killing{site: newSite(t, "saves", 1), fell: map[string]int{}, seen: map[string]bool{}}
	first, _ := k.freeze(k.saveFileStands)
	file := k.path("orders.mqt")
	status, out := k.try("target", "record", "-o", file)
	if status == 0 || !strings.Contains(out, sim.ErrLocked.Error()) {
		t.Errorf("exit %d: %s", status, out)
	}
	if _, err := os.Stat(file); err == nil {
		t.Error("something was recorded")
	}
	k.must(first.Process.Signal(syscall.SIGCONT))
	if status := first.status(); status != 0 {
		t.Errorf("the apply ended with %d", status)
	}
	k.mqhk("target", "record", "-o", file)
	k.check()
}
