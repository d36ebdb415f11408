package multi

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// pruneScenario is a queue manager with a linear log. Its administrator deletes extents as
// soon as DISPLAY QMSTATUS shows that they are no longer required, and its queue files are
// damaged at random.
type pruneScenario struct {
	*testHost
	rng         *rand.Rand
	want        map[string][]string // the messages that each queue must hold
	nextMessage int
	// removed counts deleted extents.
	removed int
}

// Extents older than both RECLOG (the oldest extent that restart needs) and MEDIALOG (the
// oldest that media recovery needs) are never needed: deleting them during any mix of
// work, media images, crashes and damage loses no committed message.
func TestManualPruningLosesNothing(t *testing.T) {
	removed := 0
	// Use 2 seeds in a normal test run and 20 in the nightly run.
	for seed := range testrun.Pick[uint64](2, 20) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			scenario := &pruneScenario{testHost: newRunningHost(t, extents.Linear), rng: rand.New(rand.NewPCG(seed, 42)), want: map[string][]string{"Q": {"kept"}, "R": {}}}
			scenario.mqsc("DEFINE QLOCAL(R) MAXDEPTH(100000)")
			for range 30 {
				scenario.step()
			}
			scenario.recoverQueues()
			removed += scenario.removed
		})
	}
	if removed < 5 {
		t.Errorf("only %d extents were deleted; the test is too weak", removed)
	}
}

// step performs a random event and then prunes.
func (p *pruneScenario) step() {
	p.Helper()
	switch p.rng.IntN(8) {
	case 0, 1, 2: // put messages
		queue := []string{"Q", "R"}[p.rng.IntN(2)]
		more := numberedMessages(p.nextMessage, p.nextMessage+1+p.rng.IntN(30))
		p.nextMessage += len(more)
		p.put(queue, more...)
		p.want[queue] = append(p.want[queue], more...)
	case 3:
		// The media image of a queue with many messages may not fit in this small log.
		if result := p.run("", "rcdmqimg", "-m", "QM1", "-t", "all", "*"); result.Code != exitOK && result.Code != exitResourceProblem {
			p.Fatalf("rcdmqimg failed with exit code %d\n%s", result.Code, result.Err)
		}
	case 4:
		p.checkpoint()
	case 5: // damage while the queue manager is stopped
		p.mustRun("endmqm", "-i", "QM1")
		p.damageQueues()
		p.mustRun("strmqm", "QM1")
		p.recoverQueues()
	case 6: // damage after a crash
		p.beginActive("Q", "uncommitted")
		p.crash()
		p.damageQueues()
		p.mustRun("strmqm", "QM1")
		p.recoverQueues()
	case 7: // damage while the queue manager is running
		p.damageQueues()
		p.recoverQueues()
	}
	p.prune()
}

// prune deletes the extents older than both RECLOG and MEDIALOG.
func (p *pruneScenario) prune() {
	p.Helper()
	restart, media := p.oldestRequired()
	for _, name := range p.extents() {
		if name < restart && name < media {
			p.must(os.Remove(p.extentPath(name)))
			p.removed++
		}
	}
}

// damageQueues corrupts or deletes queue files at random.
func (p *pruneScenario) damageQueues() {
	p.Helper()
	for _, name := range []string{"queues/Q/q", "queues/R/q"} {
		if _, err := os.Stat(p.dataPath(name)); err != nil {
			continue // not created yet, or already deleted
		}
		switch p.rng.IntN(3) {
		case 0:
			p.must(os.Remove(p.dataPath(name)))
		case 1:
			p.corrupt(p.dataPath(name))
		}
	}
}

// recoverQueues re-creates damaged queues and checks their messages.
func (p *pruneScenario) recoverQueues() {
	p.Helper()
	p.run("DISPLAY QLOCAL(*) CURDEPTH\n", "runmqsc", "QM1") // finds the damage
	if result := p.run("", "rcrmqobj", "-m", "QM1", "-t", "all", "*"); !slices.Contains([]int{exitOK, exitNothingProcessed}, result.Code) {
		p.Fatalf("rcrmqobj failed with exit code %d\n%s%s", result.Code, result.Out, result.Err)
	}
	for queue, want := range p.want {
		p.wantMessages(queue, want...)
	}
}
