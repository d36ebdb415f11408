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
// its recovery points advance at random and the extent numbers wrap around.
//
// The guaranteed extents are those that the policy must keep on the system: for
// "conservative" those that a restart or media recovery needs, and for "fast-startup"
// only those that a restart needs. They must never be deleted or changed. Any other
// extent that a recovery requires must be on the system or have an intact copy.
func TestExtentsSoak(t *testing.T) {
	testrun.Integration(t)
	nights := testrun.Pick(4, 30)
	for _, policy := range []string{"conservative", "fast-startup"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			random := testrun.Rand(1)
			current := 10_000_000 - nights // so that the numbers wrap during the test
			soak := &extentSoak{
				extentFixture: newExtentFixture(t, fakemq.Manager{Name: "QM1", First: current - 12, Current: current, Restart: current - 2, Media: current - 7}),
				policy:        policy, checksums: map[int]string{},
			}
			soak.recordChecksums(current - 12)
			soak.hook.before = soak.checkDelete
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

// extentSoak is the state of TestExtentsSoak. Extent names wrap from S9999999 to
// S0000000, but the numbers used here keep counting upwards.
type extentSoak struct {
	*extentFixture
	policy            string
	checksums         map[int]string // of every completed extent, by number
	deleted, archived int
}

// recordChecksums remembers the checksums of the completed extents from a number onwards.
func (s *extentSoak) recordChecksums(from int) {
	s.t.Helper()
	for number, digest := range s.extentChecksums(from, s.manager().Current-1) {
		if before, known := s.checksums[number]; known && before != digest {
			s.t.Errorf("the content of %s has changed", mq.ExtentName(number))
		}
		s.checksums[number] = digest
	}
}

// simulateDay writes some extents and may advance the recovery points.
func (s *extentSoak) simulateDay(random *rand.Rand) {
	s.t.Helper()
	before := s.manager()
	s.must(s.host.Advance(s.target.Name, 1+random.IntN(4)))
	s.changeManager(func(m *fakemq.Manager) {
		m.Restart = max(before.Restart, m.Current-random.IntN(6)) // the restart point lags, as with a long unit of work
		if random.IntN(3) > 0 {
			m.Media = max(before.Media, m.Current-random.IntN(10)) // media images of some objects were recorded
		}
	})
	s.recordChecksums(before.Current - 12)
}

// oldestGuaranteed returns the oldest extent that the policy must keep on the system.
func (s *extentSoak) oldestGuaranteed(m fakemq.Manager) int {
	if s.policy == "conservative" {
		return min(m.Restart, m.Media)
	}
	return m.Restart
}

// checkDelete checks each delete, as it happens, against the queue manager's own state.
func (s *extentSoak) checkDelete(op string, id recovery.SegmentID) {
	if op != opRemove {
		return
	}
	m := s.manager()
	_, number, err := mq.ParseExtent(id.Name)
	if err != nil || mq.ExtentDistance(number, s.oldestGuaranteed(m)) <= 0 {
		s.t.Errorf("%s is deleted (parse error %v), but the restart point is %d and the media recovery point is %d", id, err, m.Restart, m.Media)
	}
}

// applyAndCheck performs one night's run and checks the extents and copies that remain.
func (s *extentSoak) applyAndCheck() {
	s.t.Helper()
	m := s.manager()
	guaranteed, required := s.oldestGuaranteed(m), min(m.Restart, m.Media)
	before := s.extentChecksums(guaranteed, m.Current)
	target := s.apply(s.policy)
	if target.Error != "" || hasCriticalFinding(target) {
		s.t.Errorf("unexpected error %q or critical finding in %v", target.Error, target.Findings)
	}
	for _, a := range target.Actions {
		if a.Outcome != "done" {
			s.t.Errorf("%s %s is %s: %s", a.Kind, a.Object, a.Outcome, a.Evidence)
		}
		switch a.Kind {
		case "delete":
			s.deleted++
		case "archive":
			s.archived++
		}
	}
	if after := s.extentChecksums(guaranteed, m.Current); len(after) != m.Current-guaranteed+1 || !maps.Equal(after, before) {
		s.t.Errorf("only %d extents from %d to %d are unchanged", len(after), guaranteed, m.Current)
	}
	onSystem, copies := s.extentChecksums(required, m.Current), s.copyChecksums()
	for number := required; number < guaranteed; number++ {
		if _, ok := onSystem[number]; !ok && copies[mq.ExtentName(number)] != s.checksums[number] {
			s.t.Errorf("%s is required, but is not on the system and has no intact copy", mq.ExtentName(number))
		}
	}
	// The run must also have deleted all that it could; check the preceding 20 extents.
	if leftover := s.extentChecksums(guaranteed-20, guaranteed-1); len(leftover) > 0 {
		s.t.Errorf("%d extents before the oldest guaranteed one remain", len(leftover))
	}
}
