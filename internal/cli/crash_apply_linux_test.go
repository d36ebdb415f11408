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

// An apply is killed at random points of its way: no committed persistent
// message is lost, nothing is done twice, what was in flight is finished by the
// next run or is unknown with what was seen, and nothing piles up (case 73).
// For the simulated system the death of the process is a loss of power.
func TestApplyKilled(t *testing.T) {
	kills := testrun.Pick(9, 1000) // 9: the first three kill points of once, for each policy
	if testing.Short() {
		kills = 6
	}
	for i, policy := range []string{"images", "saves", "least"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			k := &killing{site: newSite(t, policy, testrun.Pick(1, 3)), fell: map[string]int{}, seen: map[string]bool{}}
			k.rand = testrun.Rand(i)
			k.measure()
			for n := range (kills + i) / 3 {
				k.once(n)
				if t.Failed() {
					t.Fatalf("kill %d", n)
				}
				if n%8 == 7 {
					k.finish()
				}
			}
			k.finish()
			k.disaster()
			t.Logf("kills by where they fell: %v; an apply takes %s; %d times images were recorded by hand", k.fell, k.took, k.byHand)
		})
	}
}

// killing is a site on which applies are killed.
type killing struct {
	*site
	rand     *rand.Rand
	took     time.Duration   // of an apply that nobody kills
	before   map[string]bool // persistent messages when it began
	writes   int64           // rows that it adds to the trail
	last     int64           // row of the trail when it began
	restored int64           // row of the trail when receivers were last restored
	fell     map[string]int
	seen     map[string]bool // receivers that ever were
	byHand   int             // commands whose outcome stayed unknown, so that a person did them
}

// measure has one apply run to its end, in a process as those to come, when
// what had piled up before is gone.
func (k *killing) measure() {
	k.t.Helper()
	k.work()
	k.finish()
	k.work()
	began := time.Now()
	p := k.start(k.apply()...)
	if status := p.status(); status != 0 {
		k.t.Fatalf("exit %d: %s", status, &p.out)
	}
	k.took, k.writes = time.Since(began), k.rows()-k.last
	k.check()
}

// work lets applications work over some receivers.
func (k *killing) work() {
	k.t.Helper()
	k.open(func(e *sim.Estate) {
		if k.policy == "least" { // so that a restore brings back a few, not all
			k.images(e)
		}
		for range 3 {
			_, err := e.Advance(k.t.Context(), 10*time.Minute, nil)
			k.must(err)
			_, err = e.CL(k.t.Context(), "ORDERS", e.Job(), "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
			k.must(err)
		}
		k.before = persistent(k.t, e)
	})
	for _, name := range k.receivers() {
		k.seen[name] = true
	}
	k.last = k.rows()
	k.letGo()
}

// once kills one apply and has the system start again.
func (k *killing) once(n int) {
	k.t.Helper()
	k.work()
	saving := k.saveFileStands
	if k.policy == "images" {
		saving = k.receiverGoes()
	}
	aims := []struct {
		at    func() bool
		after time.Duration // at most
	}{
		{k.ledgerHas(1 + k.rand.Int64N(k.writes)), 3 * time.Millisecond},
		{k.receiverGoes(), 3 * time.Millisecond},
		{saving, 3 * time.Millisecond},
		{k.ledgerHas(2 + k.rand.Int64N(k.writes)), time.Millisecond},
		{nil, k.took},
	}
	aim := aims[n%len(aims)]
	p := k.start(k.apply()...)
	k.shoot(p, aim.at, time.Duration(k.rand.Int64N(int64(aim.after))))
	k.runOut()
	k.fell[k.where(p)]++
	k.recover()
	k.noStrays()
}

// shoot kills a process: some time after it began, or after the moment at which
// something is to be seen.
func (k *killing) shoot(p *process, aim func() bool, wait time.Duration) {
	ended := make(chan struct{})
	began := time.Now()
	go func() {
		defer close(ended)
		_ = p.Wait() // the state says it
	}()
	defer func() {
		if p.ProcessState.Exited() {
			k.took = (k.took + time.Since(began)) / 2 // the machine is faster than it was, or slower
		}
	}()
	if aim != nil {
		defer k.letGo()
		look := time.NewTicker(500 * time.Microsecond)
		defer look.Stop()
		for !aim() {
			select {
			case <-ended:
				return
			case <-look.C:
			}
		}
	}
	select {
	case <-ended:
	case <-time.After(wait):
		_ = p.Process.Kill() // it may have ended by now
		<-ended
	}
}

// receiverGoes gives what sees that one is gone.
func (k *killing) receiverGoes() func() bool {
	had := len(k.receivers())
	return func() bool { return len(k.receivers()) < had }
}

func (k *killing) saveFileStands() bool { return len(k.saveFiles()) > 0 }

// ledgerHas gives what sees that the ledger has so many rows more than when the
// apply began.
func (k *killing) ledgerHas(more int64) func() bool {
	return func() bool { return k.rows() >= k.last+more }
}

// where tells what the apply was at when it was killed, as far as the trail
// tells.
func (k *killing) where(p *process) string {
	k.t.Helper()
	if p.ProcessState.Exited() {
		if code := p.ProcessState.ExitCode(); code != 0 && !(code == cliutil.ExitCritical && strings.Contains(p.out.String(), "outcome-unknown")) {
			k.t.Errorf("it ended with %d by itself: %s", code, &p.out)
		}
		return "after its end"
	}
	rows := k.trail()
	at := "before its claim"
	for _, r := range rows {
		switch {
		case r.seq <= k.last || r.run == later:
		case r.kind == "claim" && at == "before its claim":
			at = "while planning"
		case r.kind == "finish":
			return "after its record"
		}
	}
	for _, one := range judge(k.t, rows).intents {
		if one.row.seq > k.last {
			at = "between actions"
			if len(one.states) == 0 {
				return "in: " + string(one.kind)
			}
		}
	}
	return at
}

// A file system runs full during an apply: it stops and says what is full,
// nothing goes without a copy, and no outcome says more than what was done. With
// room it goes on.
func TestApplyOnFullDisk(t *testing.T) {
	endToEnd(t)
	for _, test := range []struct {
		folder string
		policy string
		leave  int64 // bytes that are free when the apply begins
		says   string
	}{
		{"state", "saves", 8 << 10, "ledger can't grow"},
		{"state", "saves", 96 << 10, "ledger can't grow"},
		{"files", "saves", 128 << 10, "no space left on device"},
		{"estate", "least", 16 << 10, "no space left on device"},
		{"estate", "least", 48 << 10, "no space left on device"},
	} {
		t.Run(fmt.Sprintf("%s %dKiB", test.folder, test.leave>>10), func(t *testing.T) {
			t.Parallel()
			k := &killing{site: &site{t: t, home: t.TempDir(), policy: test.policy}, fell: map[string]int{}, seen: map[string]bool{}}
			k.mount(test.folder)
			k.furnish(1)
			k.work()
			k.fill(test.folder, test.leave)
			p := k.start(k.apply()...)
			if status := p.status(); status != cliutil.ExitFailed && status != cliutil.ExitCritical || !strings.Contains(p.out.String(), test.says) {
				t.Errorf("exit %d: %s", status, &p.out)
			}
			k.copied()
			k.must(os.Remove(k.path(test.folder, "filler")))
			k.runOut()
			if state := k.state(); state != "RUNNING" {
				k.startManager()
			}
			k.finish()
			k.noStrays()
		})
	}
}

// mount gives a folder a small file system of its own.
func (k *killing) mount(folder string) {
	k.t.Helper()
	path := k.path(folder)
	k.must(os.Mkdir(path, 0o700))
	err := syscall.Mount("tmpfs", path, "tmpfs", 0, "size=32m,mode=0700")
	if errors.Is(err, syscall.EPERM) || errors.Is(err, syscall.EACCES) {
		k.t.Skip("file systems can't be mounted here: ", err)
	}
	k.must(err)
	k.t.Cleanup(func() {
		if err := syscall.Unmount(path, syscall.MNT_DETACH); err != nil {
			k.t.Error(err)
		}
	})
}

// fill leaves so many bytes of a folder's file system free.
func (k *killing) fill(folder string, leave int64) {
	k.t.Helper()
	var room syscall.Statfs_t
	k.must(syscall.Statfs(k.path(folder), &room))
	filler, err := os.Create(k.path(folder, "filler"))
	k.must(err)
	k.must(syscall.Fallocate(int(filler.Fd()), 0, 0, int64(room.Bavail)*room.Bsize-leave))
	k.must(filler.Close())
}

// copied makes sure that each receiver that went is in the store.
func (k *killing) copied() {
	k.t.Helper()
	there, copies := k.receivers(), k.copies()
	for name := range k.seen {
		if !slices.Contains(there, name) && !copies[name] {
			k.t.Errorf("%s is gone, and there is no verified copy", name)
		}
	}
}

// Whoever reads the report goes away, as head does: nothing is left behind, and
// an apply was finished and recorded before it had anything to report.
func TestReaderGoesAway(t *testing.T) {
	k := &killing{site: newSite(t, "images", 1), fell: map[string]int{}, seen: map[string]bool{}}
	plan := []string{"plan", "--policy", "images", "--policy", "saves", "--policy", "least", "--verbose"}
	for _, test := range []struct {
		name  string
		args  []string
		lines int  // that are read
		both  bool // standard error goes the same way
	}{
		{"plan, first line", plan, 1, false},
		{"plan, nothing", plan, 0, false},
		{"plan and its log, first line", slices.Concat(plan, []string{"--log-level", "debug"}), 1, true},
		{"plan and its log, nothing", slices.Concat(plan, []string{"--log-level", "debug"}), 0, true},
		{"apply, nothing", k.apply(), 0, false},
	} {
		k.work()
		p := k.command(test.args...)
		reader, writer, err := os.Pipe()
		k.must(err)
		p.Stdout = writer
		if test.both {
			p.Stderr = writer
		}
		k.must(p.Start())
		k.must(writer.Close())
		lines := bufio.NewReaderSize(reader, 16)
		for range test.lines {
			if _, err := lines.ReadString('\n'); err != nil {
				t.Fatalf("%s: %v: %s", test.name, err, &p.out)
			}
		}
		k.must(reader.Close())
		status := p.status()
		if status != 0 && status != cliutil.ExitFailed { // 0: the pipe took it all
			t.Errorf("%s: %s: %s", test.name, p.ProcessState, &p.out)
		}
		if strings.Contains(p.out.String(), "writing the result") {
			t.Errorf("%s: it complains: %s", test.name, &p.out)
		}
		k.noStrays()
		if left, err := filepath.Glob(filepath.Join(k.path("tmp"), "mqhk-*")); err != nil || len(left) > 0 {
			t.Errorf("%s: left behind: %v, %v", test.name, left, err)
		}
	}
	if rows := k.mqhk("history", "--limit", "1"); !strings.Contains(rows, " apply ") || !strings.Contains(rows, run.Applied) {
		t.Errorf("the apply was not recorded: %s", rows)
	}
	k.finish()
}
