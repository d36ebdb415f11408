package cli

import (
	"bufio"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// An apply ("mqhk run --apply") is killed at random points, which the simulated system
// treats as a power failure. No committed persistent message may be lost, no action may
// be done twice, and no temporary files may accumulate. The next run either completes an
// interrupted action or records it as unknown, with evidence. The three policies are
// described at fixtureConfig.
func TestApplyKilled(t *testing.T) {
	kills := testrun.Pick(9, 1000) // 9 is three kills per policy, one for each of the first three triggers in killApply
	if testing.Short() {
		kills = 6
	}
	for i, policy := range []string{"images", "saves", "least"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			ct := &crashTest{fixture: newFixture(t, policy, testrun.Pick(1, 3)), killsByPhase: map[string]int{}, knownReceivers: map[string]bool{}}
			ct.rand = testrun.Rand(i)
			ct.calibrate()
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
			t.Logf("kills by phase: %v; an apply takes %s; images were recorded manually %d times", ct.killsByPhase, ct.applyDuration, ct.manualRepeats)
		})
	}
}

// crashTest is a fixture on which applies are killed or suspended.
type crashTest struct {
	*fixture
	rand           *rand.Rand
	applyDuration  time.Duration   // duration of an uninterrupted apply
	messagesBefore map[string]bool // persistent messages before the apply
	rowsPerApply   int64           // audit log rows that an apply adds
	startSeq       int64           // last audit log row before the apply
	restoreSeq     int64           // last audit log row of the latest restore
	// number of kills in each phase of an apply; see killPhase
	killsByPhase   map[string]int
	knownReceivers map[string]bool // every receiver that has existed
	manualRepeats  int             // commands repeated manually because their outcome was unknown
}

// calibrate first deletes the receivers that have accumulated. It then measures the
// duration and the ledger writes of one complete apply in a child process, so that kills
// can be spread over a whole apply.
func (ct *crashTest) calibrate() {
	ct.t.Helper()
	ct.runWorkload()
	ct.applyAndCheck()
	ct.runWorkload()
	start := time.Now()
	p := ct.start(ct.applyArgs()...)
	if status := p.wait(); status != 0 {
		ct.t.Fatalf("exit %d: %s", status, &p.out)
	}
	ct.applyDuration, ct.rowsPerApply = time.Since(start), ct.lastAuditSeq()-ct.startSeq
	ct.checkLedger()
}

// runWorkload runs the applications long enough to fill three receivers, and records the
// state before the next apply.
func (ct *crashTest) runWorkload() {
	ct.t.Helper()
	ct.withEstate(func(e *sim.Estate) {
		if ct.policy == "least" { // so that a restore needs only a few receivers
			ct.recordImages(e)
		}
		for range 3 {
			_, err := e.Advance(ct.t.Context(), 10*time.Minute, nil)
			ct.must(err)
			_, err = e.CL(ct.t.Context(), "ORDERS", e.NewJob(), "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
			ct.must(err)
		}
		ct.messagesBefore = persistentMessages(ct.t, e)
	})
	for _, name := range ct.receivers() {
		ct.knownReceivers[name] = true
	}
	ct.startSeq = ct.lastAuditSeq()
	ct.closeDatabase()
}

// killApply kills one apply and restarts the queue manager. n is the number of the kill;
// it selects, in rotation, the event that triggers the kill.
func (ct *crashTest) killApply(n int) {
	ct.t.Helper()
	ct.runWorkload()
	saving := ct.hasSaveFile
	if ct.policy == "images" {
		saving = ct.receiverDeleted()
	}
	triggers := []struct {
		fired    func() bool
		maxDelay time.Duration // upper limit of the random delay
	}{
		{ct.ledgerGrewBy(1 + ct.rand.Int64N(ct.rowsPerApply)), 3 * time.Millisecond},
		{ct.receiverDeleted(), 3 * time.Millisecond},
		{saving, 3 * time.Millisecond},
		{ct.ledgerGrewBy(2 + ct.rand.Int64N(ct.rowsPerApply)), time.Millisecond},
		{nil, ct.applyDuration},
	}
	trigger := triggers[n%len(triggers)]
	p := ct.start(ct.applyArgs()...)
	ct.killAfter(p, trigger.fired, time.Duration(ct.rand.Int64N(int64(trigger.maxDelay))))
	ct.expireLeases()
	ct.killsByPhase[ct.killPhase(p)]++
	ct.restartAndCheck()
	ct.checkNoOrphans()
}

// killAfter kills p once trigger has reported true and wait has elapsed. A nil trigger
// fires at once.
func (ct *crashTest) killAfter(p *process, trigger func() bool, wait time.Duration) {
	ended := make(chan struct{})
	start := time.Now()
	go func() {
		defer close(ended)
		_ = p.Wait() // the result is in p.ProcessState
	}()
	defer func() {
		if p.ProcessState.Exited() {
			ct.applyDuration = (ct.applyDuration + time.Since(start)) / 2 // adapt to the current speed of the machine
		}
	}()
	if trigger != nil {
		defer ct.closeDatabase()
		ticker := time.NewTicker(500 * time.Microsecond)
		defer ticker.Stop()
		for !trigger() {
			select {
			case <-ended:
				return
			case <-ticker.C:
			}
		}
	}
	select {
	case <-ended:
	case <-time.After(wait):
		_ = p.Process.Kill() // it may have exited already
		<-ended
	}
}

// receiverDeleted returns a trigger that fires when a receiver has been deleted.
func (ct *crashTest) receiverDeleted() func() bool {
	before := len(ct.receivers())
	return func() bool { return len(ct.receivers()) < before }
}

func (ct *crashTest) hasSaveFile() bool { return len(ct.saveFiles()) > 0 }

// ledgerGrewBy returns a trigger that fires when the apply has added n rows to the
// ledger.
func (ct *crashTest) ledgerGrewBy(n int64) func() bool {
	return func() bool { return ct.lastAuditSeq() >= ct.startSeq+n }
}

// killPhase returns the phase that the apply was in when it was killed, according to the
// audit log.
func (ct *crashTest) killPhase(p *process) string {
	ct.t.Helper()
	if p.ProcessState.Exited() {
		if code := p.ProcessState.ExitCode(); code != 0 && !(code == cliutil.ExitCritical && strings.Contains(p.out.String(), "outcome-unknown")) {
			ct.t.Errorf("the apply exited with %d before it was killed: %s", code, &p.out)
		}
		return "after exit"
	}
	rows := ct.auditLog()
	phase := "before the lease"
	for _, r := range rows {
		switch {
		case r.seq <= ct.startSeq || r.run == takeoverRun:
		case r.kind == "claim" && phase == "before the lease":
			phase = "while planning"
		case r.kind == "finish":
			return "after the run was recorded"
		}
	}
	for _, intent := range checkAuditLog(ct.t, rows).intents {
		if intent.row.seq > ct.startSeq {
			phase = "between actions"
			if len(intent.states) == 0 {
				return "in: " + string(intent.kind)
			}
		}
	}
	return phase
}

// A file system fills up during an apply. The apply stops and names the cause, deletes
// nothing that has no copy, and records no outcome that did not happen. Once space is
// freed, the next apply succeeds.
func TestApplyOnFullDisk(t *testing.T) {
	skipIfShort(t)
	for _, test := range []struct {
		dir        string
		policy     string
		free       int64 // free bytes when the apply starts
		wantOutput string
	}{
		{"state", "saves", 8 << 10, "ledger's file system is full"},
		{"state", "saves", 96 << 10, "ledger's file system is full"},
		{"files", "saves", 128 << 10, "no space left on device"},
		{"estate", "least", 16 << 10, "no space left on device"},
		{"estate", "least", 48 << 10, "no space left on device"},
	} {
		t.Run(fmt.Sprintf("%s %dKiB", test.dir, test.free>>10), func(t *testing.T) {
			t.Parallel()
			ct := &crashTest{fixture: &fixture{t: t, home: t.TempDir(), policy: test.policy}, killsByPhase: map[string]int{}, knownReceivers: map[string]bool{}}
			ct.mountTmpfs(test.dir)
			ct.populate(1)
			ct.runWorkload()
			ct.fillDisk(test.dir, test.free)
			p := ct.start(ct.applyArgs()...)
			if status := p.wait(); status != cliutil.ExitFailed && status != cliutil.ExitCritical || !strings.Contains(p.out.String(), test.wantOutput) {
				t.Errorf("exit %d: %s", status, &p.out)
			}
			ct.checkDeletedHaveCopies()
			ct.must(os.Remove(ct.path(test.dir, "filler")))
			ct.expireLeases()
			if state := ct.managerState(); state != "RUNNING" {
				ct.startManager()
			}
			ct.applyAndCheck()
			ct.checkNoOrphans()
		})
	}
}

// mountTmpfs mounts a small tmpfs on the fixture's subdirectory dir.
func (ct *crashTest) mountTmpfs(dir string) {
	ct.t.Helper()
	path := ct.path(dir)
	ct.must(os.Mkdir(path, 0o700))
	err := syscall.Mount("tmpfs", path, "tmpfs", 0, "size=32m,mode=0700")
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		ct.t.Skip("cannot mount file systems here: ", err)
	}
	ct.must(err)
	ct.t.Cleanup(func() {
		if err := syscall.Unmount(path, syscall.MNT_DETACH); err != nil {
			ct.t.Error(err)
		}
	})
}

// fillDisk writes the file "filler" to dir until only free bytes remain on its file
// system.
func (ct *crashTest) fillDisk(dir string, free int64) {
	ct.t.Helper()
	var stat syscall.Statfs_t
	ct.must(syscall.Statfs(ct.path(dir), &stat))
	filler, err := os.Create(ct.path(dir, "filler"))
	ct.must(err)
	ct.must(syscall.Fallocate(int(filler.Fd()), 0, 0, int64(stat.Bavail)*stat.Bsize-free))
	ct.must(filler.Close())
}

// checkDeletedHaveCopies checks that every deleted receiver has a verified copy.
func (ct *crashTest) checkDeletedHaveCopies() {
	ct.t.Helper()
	existing, copies := ct.receivers(), ct.verifiedCopies()
	for name := range ct.knownReceivers {
		if !slices.Contains(existing, name) && !copies[name] {
			ct.t.Errorf("%s was deleted without a verified copy", name)
		}
	}
}

// The reader of the report closes the pipe early, as in "mqhk plan | head". No process or
// temporary file may be left behind, and an apply must be complete and recorded before it
// writes its report.
func TestBrokenPipe(t *testing.T) {
	ct := &crashTest{fixture: newFixture(t, "images", 1), killsByPhase: map[string]int{}, knownReceivers: map[string]bool{}}
	plan := []string{"plan", "--policy", "images", "--policy", "saves", "--policy", "least", "--verbose"}
	for _, test := range []struct {
		name       string
		args       []string
		lines      int  // lines read before the pipe is closed
		pipeStderr bool // standard error goes to the pipe too
	}{
		{"plan, first line", plan, 1, false},
		{"plan, no lines", plan, 0, false},
		{"plan and log, first line", slices.Concat(plan, []string{"--log-level", "debug"}), 1, true},
		{"plan and log, no lines", slices.Concat(plan, []string{"--log-level", "debug"}), 0, true},
		{"apply, no lines", ct.applyArgs(), 0, false},
	} {
		ct.runWorkload()
		p := ct.command(test.args...)
		reader, writer, err := os.Pipe()
		ct.must(err)
		p.Stdout = writer
		if test.pipeStderr {
			p.Stderr = writer
		}
		ct.must(p.Start())
		ct.must(writer.Close())
		lines := bufio.NewReaderSize(reader, 16)
		for range test.lines {
			if _, err := lines.ReadString('\n'); err != nil {
				t.Fatalf("%s: %v: %s", test.name, err, &p.out)
			}
		}
		ct.must(reader.Close())
		status := p.wait()
		if status != 0 && status != cliutil.ExitFailed { // 0: the output fitted into the pipe buffer
			t.Errorf("%s: %s: %s", test.name, p.ProcessState, &p.out)
		}
		if strings.Contains(p.out.String(), "writing the result") {
			t.Errorf("%s: the broken pipe is reported as an error: %s", test.name, &p.out)
		}
		ct.checkNoOrphans()
		if left, err := filepath.Glob(filepath.Join(ct.path("tmp"), "mqhk-*")); err != nil || len(left) > 0 {
			t.Errorf("%s: left behind: %v, %v", test.name, left, err)
		}
	}
	if rows := ct.mqhk("history", "--limit", "1"); !strings.Contains(rows, " apply ") || !strings.Contains(rows, run.Applied) {
		t.Errorf("the apply was not recorded: %s", rows)
	}
	ct.applyAndCheck()
}
