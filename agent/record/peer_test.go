package record

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
	"time"
)

// cloneSite has a queue manager and its clone, with the same QMID and up to two instances each. The first
// letter of a target's name stands for its log.
type cloneSite struct {
	random  *rand.Rand
	watches map[string]Watch
	active  map[byte]string // the target with the active instance, by log
	starts  map[byte]int
	now     time.Time
	silent  []Watch // of further targets, which never answer
}

// watchAll changes the site at random, and then watches each target. A third of them do not answer.
func (s *cloneSite) watchAll(isHealthy bool) {
	s.now = s.now.Add(time.Hour)
	names := slices.Sorted(maps.Keys(s.watches))
	if next := names[s.random.IntN(len(names))]; s.active[next[0]] != next {
		s.active[next[0]] = next
		s.starts[next[0]]++
	}
	for _, name := range names {
		w := s.watches[name]
		if !isHealthy && s.random.IntN(3) == 0 {
			w.Failures++
			s.watches[name] = w
			continue
		}
		w.Failures = 0
		w.At = s.now
		w.Standby = s.active[name[0]] != name
		w.SharesLog = w.Standby
		if !w.Standby {
			w.Activity = Activity{QMID: "QM1_2026", Start: fmt.Sprint(name[0], s.starts[name[0]])}
		}
		s.watches[name] = w
	}
	for _, name := range names {
		own := s.watches[name]
		others := slices.DeleteFunc(slices.Collect(maps.Values(s.watches)), func(w Watch) bool { return w.Target == name })
		for otherName, peer := range own.NextPeers(append(others, s.silent...)) {
			other := s.watches[otherName]
			own.SetPeer(otherName, peer)
			other.SetPeer(name, peer)
			s.watches[otherName] = other
		}
		s.watches[name] = own
	}
}

func newCloneSite(seed uint64, names ...string) *cloneSite {
	s := &cloneSite{
		random: rand.New(rand.NewPCG(seed, 0)), watches: map[string]Watch{}, now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC),
		active: map[byte]string{'p': "p0", 'c': "c0"}, starts: map[byte]int{},
	}
	s.add(names...)
	return s
}

func (s *cloneSite) add(names ...string) {
	for _, name := range names {
		s.watches[name] = Watch{Target: name}
	}
}

func TestCloneNeverHasTheLogOfItsOriginal(t *testing.T) {
	for seed := range uint64(300) {
		s := newCloneSite(seed, "p0", "p1")
		added := s.random.IntN(6)
		for round := range 12 {
			if round == added {
				s.add([]string{"c0", "c1"}[:1+s.random.IntN(2)]...)
			}
			s.watchAll(false)
			for _, a := range s.watches {
				for _, b := range s.watches {
					if a.Target[0] != b.Target[0] && a.HasSameLog(b) {
						t.Fatalf("seed %d, round %d: %s has the same log as %s", seed, round, a.Target, b.Target)
					}
				}
			}
		}
	}
}

func TestInstancesHaveTheSameLogAfterAFailover(t *testing.T) {
	for seed := range uint64(20) {
		s := newCloneSite(seed, "p0", "p1")
		for s.watches["p0"].Activity.QMID == "" || s.watches["p1"].Activity.QMID == "" {
			s.watchAll(true)
		}
		if !s.watches["p0"].HasSameLog(s.watches["p1"]) {
			t.Errorf("seed %d: %+v", seed, s.watches)
		}
	}
}

func TestThirdTargetThatNeverAnswersLeavesInstancesInDoubt(t *testing.T) {
	s := newCloneSite(1, "p0", "p1")
	s.silent = []Watch{{Target: "dr", Failures: 1}}
	for s.watches["p0"].Activity.QMID == "" || s.watches["p1"].Activity.QMID == "" {
		s.watchAll(true)
	}
	if a, b := s.watches["p0"], s.watches["p1"]; a.HasSameLog(b) || !a.MayHaveSameLog(b) {
		t.Errorf("peers: %+v", a.Peers)
	}
	s.silent = nil
	s.watchAll(true)
	if a, b := s.watches["p0"], s.watches["p1"]; !a.HasSameLog(b) {
		t.Errorf("peers without the third target: %+v", a.Peers)
	}
}
