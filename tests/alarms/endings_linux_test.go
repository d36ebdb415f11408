package alarms

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// The agent is stopped during media images that outlast its grace period. The next agent starts no others
// until the queue manager has started again, and never notifies anyone.
func TestStopDuringImages(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	restarts := map[string]string{"linux": endMulti + ";" + startMulti, "ibmi": endIBMi + ";" + startIBMi}
	for _, p := range endingPlatforms[:2] {
		for _, isReboot := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s/reboot=%t", p.name, isReboot), func(t *testing.T) {
				t.Parallel()
				steps, work := playUndisturbed(t, p, true)
				n := newNight(t, p, true)
				n.fault = hang
				n.faultyStep = findStep(t, steps, `^(rcdmqimg|RCDMQMIMG)`)
				n.play()
				if last := n.history()[0]; last.Outcome != record.Interrupted || !strings.Contains(n.do("status"), "unresolved: command QM1, unknown") {
					t.Fatalf("the run is %s:\n%s", last.Outcome, n.do("status"))
				}
				n.notify()

				if !isReboot {
					if p.name == "linux" { // as running images do; on IBM i, CHGJRN has done so
						n.do(`sim mqsc QM1 "RESET QMGR TYPE(ADVANCELOG)"`)
					}
					n.do("sim advance --agent 10m")
					n.notify()
					if history := n.do("history --limit 3") + n.do("status"); !strings.Contains(history, "unresolved") || len(n.undone(work)) == 0 {
						t.Errorf("the images were sent again:\n%s", history)
					}
					if outcome := n.historyOf(map[string]string{"linux": "extents", "ibmi": "receivers"}[p.name]); outcome != record.Partial {
						t.Errorf("the run without images is %s", outcome)
					}
				}
				n.do(restarts[p.name])
				n.do("sim advance --agent " + map[bool]string{true: "1m", false: "70m"}[isReboot])
				n.notify()
				if undone := n.undone(work); len(undone) > 0 || len(n.told) > 0 {
					t.Errorf("%v is left, and %d notifications were sent:\n%s", undone, len(n.told), n.do("history --limit 8"))
				}
			})
		}
	}
}

// newScriptNight returns a night with a script that clears two queues.
func newScriptNight(t *testing.T) *night {
	n := newNight(t, endingPlatforms[0], true)
	n.write("plugins/clear", `#!/bin/sh
echo 'PING QMGR' | runmqsc > /dev/null
echo "mqsc: CLEAR QLOCAL('NEW1')"
echo "mqsc: CLEAR QLOCAL('NEW2')"
`)
	n.check(os.Chmod(n.path("plugins/clear"), 0o700))
	n.write("config/script.hcl", `
plugins { directory = "../plugins" }
policy "own" {
  mode = "apply"
  schedule {
    cron     = "0 2 * * *"
    timezone = "UTC"
  }
  task "script" "clear" {
    targets = ["*/*"]
    allow   = ["command:CLEAR QLOCAL"]
    config { command = ["clear"] }
  }
}`)
	n.do("run --policy own")
	return n
}

// A signal comes during the first of a script's two commands. A repeat would clear the first queue again.
func TestInterruptedScriptIsNotRepeated(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	n := newScriptNight(t)
	n.fault = signal
	n.faultyStep = "1. runmqsc QM1 CLEAR QLOCAL('NEW1') end"
	n.play()
	n.do("sim advance --agent 30m")

	rows := n.history()
	applies := slices.DeleteFunc(rows[:len(rows)-n.earlierRuns], func(row historyRow) bool { return !slices.Contains(row.Tasks, "own/clear") })
	if len(applies) != 1 || applies[0].Outcome != record.Interrupted {
		t.Errorf("the script's runs are %v, want one that is interrupted", applies)
	}
	if status := n.do("? status"); !strings.Contains(status, "WARNING run-stopped") || strings.Contains(status, "--apply") {
		t.Errorf("want a warning that advises no apply:\n%s", status)
	}
	n.awaitNight()
	n.runNight()
	n.do("status --fail-on warning")
}

// The disk of the ledger is full from the media images to the end of that run.
func TestLedgerFullForAMoment(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	_, work := playUndisturbed(t, endingPlatforms[0], true)
	n := newNight(t, endingPlatforms[0], true)
	oldExtents := slices.DeleteFunc(work["extents"].removed, func(name string) bool { return strings.HasPrefix(name, imagesFile) })
	n.fillLedgerDuring("extents", "1. rcdmqimg -m QM1 -l -t all *", func() bool {
		_, err := os.Stat(n.path(oldExtents[len(oldExtents)-1]))
		return err != nil
	})
	if outcome := n.logged["extents"]; outcome != record.Interrupted {
		t.Errorf("the first run is %s, want it interrupted", outcome)
	}
}

// The ledger cannot record that a script has sent its second command. To the next attempt, that looks as if the
// agent had been killed there.
func TestUnrecordedScriptIsNotRepeated(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	n := newScriptNight(t)
	n.fillLedgerDuring("clear", "1. runmqsc QM1 CLEAR QLOCAL('NEW2') end", func() bool {
		return strings.Contains(n.do("? status"), "the agent does not repeat it") || n.hasReached("2. runmqsc QM1 CLEAR QLOCAL('NEW1') end")
	})
	if status := n.do("? status"); n.counts["runmqsc QM1 CLEAR QLOCAL('NEW1') end"] != 1 || !strings.Contains(status, "CRITICAL task-failed") {
		t.Errorf("want one CLEAR of each queue, and an alarm; got %v\n%s", n.counts, status)
	}
}

func (n *night) hasReached(step string) bool {
	n.stepMu.Lock()
	defer n.stepMu.Unlock()
	return slices.Contains(n.steps, step)
}

// fillLedgerDuring plays the night until it is over. The disk of the ledger is full from a step of a task until
// the run of that task has ended. Leases expire in real time, so this agent has a real clock, but waits less.
func (n *night) fillLedgerDuring(task, step string, isOver func() bool) {
	n.check(os.Rename(n.path("state"), n.path("earlier-state")))
	unmount, err := harness.MountTmpfs(n.path("state"), 32<<10)
	if err != nil {
		n.Skip("cannot mount a file system:", err)
	}
	n.Cleanup(unmount)
	n.check(copyPrivateDir(n.path("state"), n.path("earlier-state")))

	fill := sync.OnceFunc(func() { _ = os.WriteFile(n.path("state/filler"), make([]byte, 32<<20), 0o600) }) // it cannot fit
	ctx, stop := context.WithCancel(simconn.WithInterceptor(n.Context(), func(command string) error {
		err := n.step(command)
		if n.hasReached(step) {
			fill()
		}
		return err
	}))
	// The clock starts at its first use, so that even a slow start misses no task that has never been scheduled.
	due := n.now().Add(time.Minute)
	offset := sync.OnceValue(func() time.Duration { return time.Until(due) - 2*time.Second })
	var agent sync.WaitGroup
	defer agent.Wait()
	defer stop()
	agent.Go(func() {
		err := daemon.With(ctx, n.app().Service(), service.Selection{}, func(d *daemon.Daemon) error {
			d.LeaseTTL = 10 * time.Second
			d.FollowUp = nil
			d.Clock.Now = func() time.Time { return time.Now().Add(offset()).Round(0) }
			d.Clock.After = func(delay time.Duration) <-chan time.Time { return time.After(delay / 10) }
			return d.Serve(ctx)
		})
		if err != nil {
			n.Error(err)
		}
	})
	testrun.Until(n.T, "the first run has ended", func() bool {
		n.stepMu.Lock()
		defer n.stepMu.Unlock()
		return n.logged[task] != ""
	})
	n.check(os.Remove(n.path("state/filler")))
	testrun.Until(n.T, "the night is over", isOver)
}

// copyPrivateDir is like os.CopyFS, but only the owner has access to the copies.
func copyPrivateDir(to, from string) error {
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		return err
	}
	return filepath.WalkDir(to, func(path string, _ fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		return os.Chmod(path, 0o700)
	})
}
