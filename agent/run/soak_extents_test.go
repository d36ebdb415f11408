package run

import (
	"maps"
	"math/rand/v2"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// TestExtentsSoak applies a policy every night while the queue manager writes extents,
// its recovery points advance at random and the extent numbers wrap around. No extent is
// deleted while the queue manager's own state requires it. After each night, the
// guaranteed extents are unchanged and all other required ones have intact copies.
func TestExtentsSoak(t *testing.T) {
	skipProcessesIfShort(t)
	nights := testrun.Pick(8, 30)
	for _, policy := range []string{"conservative", "fast-startup"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			random := testrun.Rand(1)
			last := 10_000_000 - nights // so that the numbers wrap during the test
			soak := &extentSoak{
				extentSite: newExtentSite(t, fakemq.Manager{Name: "QM1", First: last - 12, Current: last, Restart: last - 2, Media: last - 7}),
				policy:     policy, checksums: map[int]string{},
			}
			soak.recordChecksums(last - 12)
			soak.hook.before = soak.checkUnlink
			soak.run(connect.Plan, policy)
			for night := range nights {
				soak.simulateDay(random)
				soak.applyAndCheck()
				if t.Failed() {
					t.Fatalf("night %d: %+v", night, soak.manager())
				}
			}
			if soak.deleted < nights/2 || policy == "fast-startup" && soak.archived < soak.deleted {
				t.Errorf("%d deleted, %d archived: too few for a meaningful test", soak.deleted, soak.archived)
			}
			if m := soak.manager(); m.Current <= 10_000_000 || m.Restart <= 10_000_000 {
				t.Errorf("the extent numbers did not wrap: %d", m.Current)
			}
			t.Logf("%d deleted, %d archived", soak.deleted, soak.archived)
		})
	}
}

// extentSoak is the state of TestExtentsSoak. Its extent numbers keep counting past the
// wrap.
type extentSoak struct {
	*extentSite
	policy            string
	checksums         map[int]string // of every completed extent, by number
	deleted, archived int
}

// recordChecksums remembers the checksums of the completed extents from a number onwards.
func (n *extentSoak) recordChecksums(from int) {
	n.t.Helper()
	for number, digest := range n.extentChecksums(from, n.manager().Current-1) {
		if before, known := n.checksums[number]; known && before != digest {
			n.t.Errorf("the content of %s has changed", mq.ExtentName(number))
		}
		n.checksums[number] = digest
	}
}

// simulateDay writes some extents and may advance the recovery points.
func (n *extentSoak) simulateDay(random *rand.Rand) {
	n.t.Helper()
	before := n.manager()
	n.must(n.host.Advance(n.target.Name, 1+random.IntN(4)))
	n.changeManager(func(m *fakemq.Manager) {
		m.Restart = max(before.Restart, m.Current-random.IntN(6)) // a long unit of work
		if random.IntN(3) > 0 {
			m.Media = max(before.Media, m.Current-random.IntN(10)) // images of some objects
		}
	})
	n.recordChecksums(before.Current - 12)
}

// oldestGuaranteed returns the oldest extent that the policy must keep on the system.
func (n *extentSoak) oldestGuaranteed(m fakemq.Manager) int {
	if n.policy == "conservative" {
		return min(m.Restart, m.Media)
	}
	return m.Restart
}

// checkUnlink checks each delete, as it happens, against the queue manager's own state.
func (n *extentSoak) checkUnlink(op string, id recovery.SegmentID) {
	if op != opRemove {
		return
	}
	m := n.manager()
	_, number, err := mq.ParseExtent(id.Name)
	if err != nil || mq.ExtentDistance(number, n.oldestGuaranteed(m)) <= 0 {
		n.t.Errorf("%s is unlinked (%v), with RECLOG %d, MEDIALOG %d", id, err, m.Restart, m.Media)
	}
}

func (n *extentSoak) applyAndCheck() {
	n.t.Helper()
	m := n.manager()
	guaranteed, required := n.oldestGuaranteed(m), min(m.Restart, m.Media)
	before := n.extentChecksums(guaranteed, m.Current)
	target := n.apply(n.policy)
	if target.Error != "" || hasCriticalFinding(target) {
		n.t.Errorf("a false alarm: %q, %v", target.Error, target.Findings)
	}
	for _, a := range target.Actions {
		if a.Outcome != "done" {
			n.t.Errorf("%s %s is %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
		}
		switch a.Kind {
		case "delete":
			n.deleted++
		case "archive":
			n.archived++
		}
	}
	if after := n.extentChecksums(guaranteed, m.Current); len(after) != m.Current-guaranteed+1 || !maps.Equal(after, before) {
		n.t.Errorf("only %d extents from %d to %d are unchanged", len(after), guaranteed, m.Current)
	}
	onSystem, copies := n.extentChecksums(required, m.Current), n.copyChecksums()
	for number := required; number < guaranteed; number++ {
		if _, ok := onSystem[number]; !ok && copies[mq.ExtentName(number)] != n.checksums[number] {
			n.t.Errorf("%s is required, but is not on the system and has no intact copy", mq.ExtentName(number))
		}
	}
	if leftover := n.extentChecksums(guaranteed-20, guaranteed-1); len(leftover) > 0 {
		n.t.Errorf("%d extents before the oldest guaranteed one remain", len(leftover))
	}
}
