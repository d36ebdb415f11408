package qmgr

import (
	"maps"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// withAttributes returns a copy of attributes with the given name-value pairs set.
func withAttributes(attributes map[string]string, changes ...string) map[string]string {
	all := maps.Clone(attributes)
	if all == nil {
		all = map[string]string{}
	}
	for i := 0; i < len(changes); i += 2 {
		all[changes[i]] = changes[i+1]
	}
	return all
}

// recoverySwitches lists the attributes that turn media recovery of an object off and on.
var recoverySwitches = map[string]struct {
	ref               engine.Ref
	off, on           func(*fixture)
	isObjectAttribute bool
}{
	"IMGRCOVQ of the queue manager": {ref: queueRef("Q"), off: alterManager("IMGRCOVQ", "NO"), on: alterManager("IMGRCOVQ", "YES")},
	"IMGRCOVO of the queue manager": {ref: engine.Ref{Kind: objects.Process, Name: "P"}, off: alterManager("IMGRCOVO", "NO"), on: alterManager("IMGRCOVO", "YES")},
	"IMGRCOVQ of the queue":         {ref: queueRef("Q"), off: alterQueue("NO"), on: alterQueue("YES"), isObjectAttribute: true},
}

func alterManager(name, value string) func(*fixture) {
	return func(s *fixture) {
		s.Helper()
		s.must(s.m.AlterManager(s.ctx, withAttributes(s.m.Attributes(), name, value)))
	}
}

func alterQueue(value string) func(*fixture) {
	return func(s *fixture) {
		s.Helper()
		o, err := s.m.Object(queueRef("Q"))
		s.must(err)
		s.must(s.m.AlterObject(s.ctx, o.Ref, withAttributes(o.Attributes, "IMGRCOVQ", value)))
	}
}

// discardHistory turns media recovery off for an object, then advances the log and
// releases the extents that hold the object's history.
func discardHistory(s *fixture, off func(*fixture), management extents.Management) {
	s.Helper()
	s.start()
	s.define("Q", "FILL")
	s.must(s.m.DefineObject(s.ctx, engine.Ref{Kind: objects.Process, Name: "P"}, map[string]string{"APPLICID": "p"}))
	s.put("Q", "1", "2")
	off(s)
	for range 2 {
		s.fill(2)
		_, err := s.m.Image(s.ctx, Selection{"all", "*"})
		s.must(err)
	}
	media := s.m.Status().MediaLog
	if media == "S0000000.LOG" || media == "" {
		s.Fatalf("MEDIALOG(%s)", media)
	}
	restart := s.m.Status().RecLog
	for _, name := range s.extentNames() { // delete or archive, as mqhk would
		if name[0] != 'S' || name >= media || name >= restart {
			continue
		}
		switch management {
		case extents.Manual:
			s.must(s.site.Disk.Remove(s.m.LogDir() + "/active/" + name))
		case extents.Archive:
			s.must(s.m.SetArchived(name))
		}
	}
}

// An object can be recreated as soon as it becomes recoverable, even after a crash that
// loses its file and sim.json. MEDIALOG never moves back and is never blank.
func TestEnableMediaRecovery(t *testing.T) {
	for name, sw := range recoverySwitches {
		for _, management := range []extents.Management{extents.Manual, extents.Automatic, extents.Archive} {
			for failure, fail := range map[string]func(*fixture){
				"damaged while running": func(s *fixture) {
					s.must(s.m.Damage(s.ctx, sw.ref))
				},
				"crashed": func(s *fixture) {
					u, err := s.m.Begin("app")
					s.must(err)
					_, err = u.Put(s.ctx, "Q", persistent("in doubt"))
					s.must(err)
					s.must(u.Prepare(s.ctx, []byte("xid")))
					s.must(s.m.Crash())
					s.must(s.site.Disk.Remove(s.m.path(fileLayout{}.Object(sw.ref))))
					s.must(s.site.Disk.Remove(s.m.path(stateFile)))
					s.reopen()
					s.start()
					s.must(s.m.Resolve(s.ctx, u.Number(), false))
				},
			} {
				t.Run(name+", "+string(management)+", "+failure, func(t *testing.T) {
					s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, management)})
					discardHistory(s, sw.off, management)
					before := s.m.Status().MediaLog
					sw.on(s)
					fail(s)
					s.must(s.m.Checkpoint(s.ctx))
					if _, after := s.watermarks(); after == "" || after < before || s.m.Status().MediaLog != after {
						t.Errorf("MEDIALOG went from %s to %s; QMSTATUS shows %s", before, after, s.m.Status().MediaLog)
					}
					got, err := s.m.Recreate(s.ctx, Selection{"all", "*"})
					if err != nil {
						t.Fatal(err)
					}
					for _, r := range got {
						if r.Outcome != Recreated {
							t.Errorf("%+v", r)
						}
					}
					s.wantQueue("Q", "1", "2")
					if o, err := s.m.Object(sw.ref); err != nil || o.Damaged || !o.Recoverable {
						t.Errorf("%+v, %v", o, err)
					}
				})
			}
		}
	}
}

// After a power failure at any point during the ALTER, the object can either be recreated
// or is not yet recoverable. The start does not rely on sim.json for this.
func TestEnableMediaRecoveryPowerFailure(t *testing.T) {
	for name, sw := range recoverySwitches {
		t.Run(name, func(t *testing.T) {
			for ops := 0; ; ops += 3 {
				s := newCrashFixture(t.Context(), t, Spec{Log: smallLog(extents.Linear, extents.Automatic)})
				discardHistory(s, sw.off, extents.Automatic)
				before := s.m.Status().MediaLog
				count, done := 0, true
				s.crashDisk.Fault(failAfter(ops, &count, &done))
				o, err := s.m.Object(sw.ref)
				if s.must(err); sw.isObjectAttribute {
					err = s.m.AlterObject(s.ctx, o.Ref, withAttributes(o.Attributes, "IMGRCOVQ", "YES"))
				} else {
					err = s.m.AlterManager(s.ctx, withAttributes(s.m.Attributes(), "IMGRCOVQ", "YES", "IMGRCOVO", "YES"))
				}
				s.crashDisk.Fault(nil)
				s.crashDisk.Crash()
				_ = s.m.Crash()
				s.must(s.site.Disk.Remove(s.m.path(fileLayout{}.Object(sw.ref))))
				s.reopen()
				started := s.start()
				if _, media := s.watermarks(); media == "" || media < before {
					t.Fatalf("%d operations: MEDIALOG went from %s to %q", ops, before, media)
				}
				after, lookupErr := s.m.Object(sw.ref)
				s.must(lookupErr)
				if !slices.Contains(started.Damaged, sw.ref) || err == nil && !after.Recoverable {
					t.Fatalf("%d operations: %+v, %+v", ops, started, after)
				}
				want := NotRecoverable
				if after.Recoverable {
					want = Recreated
				}
				got, recreateErr := s.m.Recreate(s.ctx, Selection{objects.WordOf(sw.ref.Kind), sw.ref.Name})
				if recreateErr != nil || got[0].Outcome != want {
					t.Fatalf("%d operations: %+v, %v", ops, got, recreateErr)
				}
				s.close()
				if done {
					return // the ALTER completed before the failure
				}
			}
		})
	}
}

// If the images do not fit in the log together, checkpoints are taken between them and
// the earlier images are retained.
func TestEnableMediaRecoverySmallLog(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Automatic)})
	discardHistory(s, alterManager("IMGRCOVQ", "NO"), extents.Automatic)
	queues := []string{"A", "B", "C", "D", "E", "F"}
	s.define(queues...)
	for _, q := range queues {
		for range 6 {
			s.put(q, payload(60_000)) // 360 KB per queue; the log holds 1.25 MB
		}
	}
	alterManager("IMGRCOVQ", "YES")(s)
	s.fill(3)
	s.must(s.m.Checkpoint(s.ctx))
	for _, q := range queues {
		s.must(s.m.Damage(s.ctx, queueRef(q)))
	}
	got, err := s.m.Recreate(s.ctx, Selection{"all", "*"})
	if err != nil || len(got) != len(queues) {
		t.Fatalf("%+v, %v", got, err)
	}
	for _, q := range queues {
		s.wantQueue(q, slices.Repeat([]string{payload(60_000)}, 6)...)
	}
}
