package qmgr

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
)

// recoverySwitches lists the attributes that turn media recovery of an object off and on:
// IMGRCOVQ for queues and IMGRCOVO for other objects.
var recoverySwitches = map[string]struct {
	ref     engine.Ref     // an object that the attribute affects
	off, on func(*fixture) // set the attribute to NO and to YES

	// isObjectAttribute is set if the attribute belongs to the object, and not to the
	// queue manager.
	isObjectAttribute bool
}{
	"IMGRCOVQ of the queue manager": {ref: queueRef("Q"), off: alterManager("IMGRCOVQ", "NO"), on: alterManager("IMGRCOVQ", "YES")},
	"IMGRCOVO of the queue manager": {ref: engine.Ref{Kind: objects.Process, Name: "P"}, off: alterManager("IMGRCOVO", "NO"), on: alterManager("IMGRCOVO", "YES")},
	"IMGRCOVQ of the queue":         {ref: queueRef("Q"), off: alterQueue("NO"), on: alterQueue("YES"), isObjectAttribute: true},
}

// alterQueue returns a function that sets IMGRCOVQ of queue Q.
func alterQueue(value string) func(*fixture) {
	return func(fx *fixture) {
		fx.Helper()
		o, err := fx.manager.Object(queueRef("Q"))
		fx.must(err)
		fx.must(fx.manager.AlterObject(fx.ctx, o.Ref, withAttributes(o.Attributes, "IMGRCOVQ", value)))
	}
}

// disableAndDiscardLog creates queue Q with two messages and process P, and calls off to
// turn media recovery off. It then advances the log until the extents with their log
// records are no longer kept.
func disableAndDiscardLog(fx *fixture, off func(*fixture), management extents.Management) {
	fx.Helper()
	fx.start()
	fx.define("Q", "FILL")
	fx.must(fx.manager.DefineObject(fx.ctx, engine.Ref{Kind: objects.Process, Name: "P"}, map[string]string{"APPLICID": "p"}))
	fx.put("Q", "1", "2")
	off(fx)
	for range 2 {
		fx.advanceLog(2)
		_, err := fx.manager.Image(fx.ctx, Selection{Type: "all", Name: "*"})
		fx.must(err)
	}
	media := fx.manager.Status().MediaLog
	if media == "S0000000.LOG" || media == "" {
		fx.Fatalf("MEDIALOG = %q, want an extent after the first", media)
	}
	restart := fx.manager.Status().RecLog
	// Delete the unneeded extents, or report them as archived, as mqhk would. With
	// automatic log management the queue manager removes them itself.
	for _, name := range fx.extentNames() {
		isLogExtent := name[0] == 'S' // names that start with R are files kept for reuse
		if !isLogExtent || name >= media || name >= restart {
			continue
		}
		switch management {
		case extents.Manual:
			fx.must(fx.site.Disk.Remove(fx.manager.LogDir() + "/active/" + name))
		case extents.Archive:
			fx.must(fx.manager.SetArchived(name))
		}
	}
}

// An object can be recreated as soon as media recovery is turned on for it, even after a
// crash that loses its file and the simulator's state file, sim.json. MEDIALOG, the
// oldest extent that media recovery needs, never moves back and is never blank.
func TestEnableMediaRecovery(t *testing.T) {
	for name, toggle := range recoverySwitches {
		for _, management := range []extents.Management{extents.Manual, extents.Automatic, extents.Archive} {
			for failure, fail := range map[string]func(*fixture){
				"damaged while running": func(fx *fixture) {
					fx.must(fx.manager.Damage(fx.ctx, toggle.ref))
				},
				"crashed": func(fx *fixture) {
					u, err := fx.manager.Begin("app")
					fx.must(err)
					_, err = u.Put(fx.ctx, "Q", persistent("in doubt"))
					fx.must(err)
					fx.must(u.Prepare(fx.ctx, []byte("xid")))
					fx.must(fx.manager.Crash())
					fx.must(fx.site.Disk.Remove(fx.manager.path(fileLayout{}.Object(toggle.ref))))
					fx.must(fx.site.Disk.Remove(fx.manager.path(stateFile)))
					fx.reopen()
					fx.start()
					fx.must(fx.manager.Resolve(fx.ctx, u.Number(), resolveByBackout))
				},
			} {
				t.Run(name+", "+string(management)+", "+failure, func(t *testing.T) {
					fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, management)})
					disableAndDiscardLog(fx, toggle.off, management)
					before := fx.manager.Status().MediaLog
					toggle.on(fx)
					fail(fx)
					fx.must(fx.manager.Checkpoint(fx.ctx))
					if _, after := fx.loggedRecoveryPoints(); after == "" || after < before || fx.manager.Status().MediaLog != after {
						t.Errorf("MEDIALOG went from %s to %s; QMSTATUS shows %s", before, after, fx.manager.Status().MediaLog)
					}
					got, err := fx.manager.Recreate(fx.ctx, Selection{Type: "all", Name: "*"})
					if err != nil {
						t.Fatal(err)
					}
					for _, r := range got {
						if r.Outcome != Recreated {
							t.Errorf("Recreate returned %+v, want the object recreated", r)
						}
					}
					fx.wantQueue("Q", "1", "2")
					if o, err := fx.manager.Object(toggle.ref); err != nil || o.Damaged || !o.Recoverable {
						t.Errorf("object = %+v (error %v), want it undamaged and recoverable", o, err)
					}
				})
			}
		}
	}
}

// After a power failure at any point during the ALTER that turns media recovery on,
// either the object can be recreated or media recovery is still off for it. The restart
// must tell which without relying on sim.json. The test cuts the power
// after 0, 3, 6, ... disk operations, until the ALTER completes.
func TestEnableMediaRecoveryPowerFailure(t *testing.T) {
	for name, toggle := range recoverySwitches {
		t.Run(name, func(t *testing.T) {
			for failAt := 0; ; failAt += 3 {
				fx := newUnmanagedFixture(t.Context(), t, Spec{Log: smallLog(extents.Linear, extents.Automatic)})
				disableAndDiscardLog(fx, toggle.off, extents.Automatic)
				before := fx.manager.Status().MediaLog
				opCount, completed := 0, true
				fx.crashDisk.Fault(failAfter(failAt, &opCount, &completed))
				o, err := fx.manager.Object(toggle.ref)
				fx.must(err)
				if toggle.isObjectAttribute {
					err = fx.manager.AlterObject(fx.ctx, o.Ref, withAttributes(o.Attributes, "IMGRCOVQ", "YES"))
				} else {
					err = fx.manager.AlterManager(fx.ctx, withAttributes(fx.manager.Attributes(), "IMGRCOVQ", "YES", "IMGRCOVO", "YES"))
				}
				fx.crashDisk.Fault(nil)
				fx.crashDisk.Crash()
				_ = fx.manager.Crash()
				fx.must(fx.site.Disk.Remove(fx.manager.path(fileLayout{}.Object(toggle.ref))))
				fx.reopen()
				started := fx.start()
				if _, media := fx.loggedRecoveryPoints(); media == "" || media < before {
					t.Fatalf("power failure after %d operations: MEDIALOG went from %s to %q", failAt, before, media)
				}
				after, lookupErr := fx.manager.Object(toggle.ref)
				fx.must(lookupErr)
				if !slices.Contains(started.Damaged, toggle.ref) || err == nil && !after.Recoverable {
					t.Fatalf("power failure after %d operations: restart report %+v, object %+v; "+
						"want it damaged, and recoverable if the ALTER succeeded", failAt, started, after)
				}
				want := NotRecoverable
				if after.Recoverable {
					want = Recreated
				}
				got, recreateErr := fx.manager.Recreate(fx.ctx, Selection{objects.TypeName(toggle.ref.Kind), toggle.ref.Name})
				if recreateErr != nil || got[0].Outcome != want {
					t.Fatalf("power failure after %d operations: Recreate returned %+v, error %v", failAt, got, recreateErr)
				}
				fx.close()
				if completed {
					return // the ALTER completed before the failure
				}
			}
		})
	}
}

// Turning media recovery on records an image of each queue. If the images do not fit in
// the log together, checkpoints are taken between them and the earlier images are
// retained.
func TestEnableMediaRecoverySmallLog(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Automatic)})
	disableAndDiscardLog(fx, alterManager("IMGRCOVQ", "NO"), extents.Automatic)
	queues := []string{"A", "B", "C", "D", "E", "F"}
	fx.define(queues...)
	for _, q := range queues {
		for range 6 {
			fx.put(q, payload(60_000)) // 360 KB per queue; the log holds 1.25 MB
		}
	}
	alterManager("IMGRCOVQ", "YES")(fx)
	fx.advanceLog(3)
	fx.must(fx.manager.Checkpoint(fx.ctx))
	for _, q := range queues {
		fx.must(fx.manager.Damage(fx.ctx, queueRef(q)))
	}
	got, err := fx.manager.Recreate(fx.ctx, Selection{Type: "all", Name: "*"})
	if err != nil || len(got) != len(queues) {
		t.Fatalf("Recreate returned %+v, error %v", got, err)
	}
	for _, q := range queues {
		fx.wantQueue(q, slices.Repeat([]string{payload(60_000)}, 6)...)
	}
}
