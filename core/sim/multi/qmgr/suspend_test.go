package qmgr

import (
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Suspend saves a running queue manager to disk so that another process can resume it. A
// process that opens the disk read-only meanwhile sees the queue manager as running, with
// the same status, but cannot put messages. After Resume, applications continue as if
// nothing had happened: even a nonpersistent message ("in memory") and an open unit of
// work survive.
func TestSuspendAndResume(t *testing.T) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			fx := newDiskFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
			fx.start()
			fx.define("Q", "FILL")
			fx.put("Q", "one")
			_, err := fx.manager.Put(fx.ctx, "Q", engine.Message{Body: []byte("in memory")})
			fx.must(err)
			u, err := fx.manager.Begin("APP")
			fx.must(err)
			_, err = u.Put(fx.ctx, "Q", persistent("uncommitted"))
			fx.must(err)
			fx.advanceLog(1)
			loggedBefore := len(fx.loggedIDs(0))
			want := []any{fx.manager.Status(), fx.manager.Connections(), fx.manager.Transactions(), fx.manager.QueueStatus(), fx.manager.Objects(), fx.manager.Attributes()}
			fx.must(fx.manager.Suspend(fx.ctx))

			readOnly := fx.site
			readOnly.Disk = fsys.ReadOnly(fx.site.Disk)
			m, err := Open(readOnly, fx.manager.Name(), fx.manager.DataDir())
			fx.must(err)
			got := []any{m.Status(), m.Connections(), m.Transactions(), m.QueueStatus(), m.Objects(), m.Attributes()}
			for i := range want {
				if !equalIgnoringZones(got[i], want[i]) {
					t.Errorf("status while suspended:\n%+v\nwant the status before:\n%+v", got[i], want[i])
				}
			}
			if m.State() != Running {
				t.Errorf("state while suspended = %v, want running", m.State())
			}
			_, err = m.Put(fx.ctx, "Q", persistent("x"))
			fx.wantError(err, ErrNotRunning)

			fx.reopen()
			_, err = fx.manager.Start(fx.ctx)
			fx.wantError(err, ErrRunning)
			fx.must(fx.manager.Resume(fx.ctx))
			got = []any{fx.manager.Status(), fx.manager.Connections(), fx.manager.Transactions(), fx.manager.QueueStatus(), fx.manager.Objects(), fx.manager.Attributes()}
			for i := range want {
				if !equalIgnoringZones(got[i], want[i]) {
					t.Errorf("status after Resume:\n%+v\nwant the status before:\n%+v", got[i], want[i])
				}
			}
			fx.wantQueue("Q", "one", "in memory")
			u, err = fx.manager.Unit(u.Number())
			fx.must(err)
			fx.must(u.Commit(fx.ctx))
			fx.wantQueue("Q", "one", "in memory", "uncommitted")
			if logged := fx.loggedIDs(loggedBefore); len(logged) != 0 {
				t.Errorf("Suspend and Resume logged %q, want no messages", logged)
			}
			fx.wantError(fx.manager.Resume(fx.ctx), ErrNotSuspended)
			fx.end()
		})
	}
}

// equalIgnoringZones compares two values, ignoring time zones, because Suspend does not
// save their names.
func equalIgnoringZones(a, b any) bool {
	return reflect.DeepEqual(normalize(reflect.ValueOf(a)), normalize(reflect.ValueOf(b)))
}

// normalize converts times to Unix nanoseconds and makes nil and empty collections equal.
func normalize(v reflect.Value) any {
	if t, ok := v.Interface().(time.Time); ok {
		return t.UnixNano()
	}
	switch v.Kind() {
	case reflect.Struct:
		all := []any{}
		for i := range v.NumField() {
			all = append(all, normalize(v.Field(i)))
		}
		return all
	case reflect.Slice:
		all := []any{}
		for i := range v.Len() {
			all = append(all, normalize(v.Index(i)))
		}
		return all
	case reflect.Map:
		all := map[any]any{}
		for _, key := range v.MapKeys() {
			all[key.Interface()] = normalize(v.MapIndex(key))
		}
		return all
	}
	return v.Interface()
}

func TestCrashWhileSuspended(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.must(fx.manager.Suspend(fx.ctx))
	fx.must(fx.manager.Crash())
	fx.reopen()
	if fx.manager.State() != EndedUnexpectedly || fx.manager.Objects() != nil {
		t.Errorf("state = %v, want an unexpected end and no objects", fx.manager.State())
	}
	fx.start()
	fx.wantQueue("Q", "kept")
}

// If the files written by Suspend are missing, the queue manager is treated as having
// crashed.
func TestSuspendFilesLost(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.must(fx.manager.Suspend(fx.ctx))
	// written by the engine
	fx.must(os.Remove(fx.dataPath("suspended")))
	// written by this package
	fx.must(os.Remove(fx.dataPath(suspendedStateFile)))
	fx.reopen()
	fx.wantError(fx.manager.Resume(fx.ctx), engine.ErrNotSuspended)
	if fx.manager.State() != EndedUnexpectedly {
		t.Errorf("state = %v, want an unexpected end", fx.manager.State())
	}
	fx.start()
	fx.wantQueue("Q", "kept")
}

func TestOperationCountSurvivesSuspend(t *testing.T) {
	fx := startWithMessage(t, extents.Linear)
	fx.must(fx.manager.Suspend(fx.ctx))
	fx.must(fx.manager.Resume(fx.ctx))
	if got := fx.manager.Status().CheckpointOperations; got != 1 {
		t.Errorf("operations since the checkpoint = %d, want 1 for the put before the suspension", got)
	}
	fx.must(fx.manager.Checkpoint(fx.ctx))
	if got := fx.manager.Status().CheckpointOperations; got != 0 {
		t.Errorf("operations after a new checkpoint = %d, want 0", got)
	}
}
