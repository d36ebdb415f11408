package qmgr

import (
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Suspension is invisible, both to status queries on a read-only disk and to applications
// after Resume.
func TestSuspendAndResume(t *testing.T) {
	for _, kind := range logKinds {
		t.Run(string(kind), func(t *testing.T) {
			s := newDiskFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
			s.start()
			s.define("Q", "FILL")
			s.put("Q", "one")
			_, err := s.m.Put(s.ctx, "Q", engine.Message{Body: []byte("in memory")})
			s.must(err)
			u, err := s.m.Begin("APP")
			s.must(err)
			_, err = u.Put(s.ctx, "Q", persistent("uncommitted"))
			s.must(err)
			s.fill(1)
			n := len(s.loggedIDs(0))
			want := []any{s.m.Status(), s.m.Connections(), s.m.Transactions(), s.m.QueueStatus(), s.m.Objects(), s.m.Attributes()}
			s.must(s.m.Suspend(s.ctx))

			readOnly := s.site
			readOnly.Disk = fsys.ReadOnly(s.site.Disk)
			m, err := Open(readOnly, s.m.Name(), s.m.DataDir())
			s.must(err)
			got := []any{m.Status(), m.Connections(), m.Transactions(), m.QueueStatus(), m.Objects(), m.Attributes()}
			for i := range want {
				if !equalIgnoringZones(got[i], want[i]) {
					t.Errorf("suspended:\n%+v\nbefore:\n%+v", got[i], want[i])
				}
			}
			if m.State() != Running {
				t.Error(m.State())
			}
			_, err = m.Put(s.ctx, "Q", persistent("x"))
			s.wantError(err, ErrNotRunning)

			s.reopen()
			_, err = s.m.Start(s.ctx)
			s.wantError(err, ErrRunning)
			s.must(s.m.Resume(s.ctx))
			got = []any{s.m.Status(), s.m.Connections(), s.m.Transactions(), s.m.QueueStatus(), s.m.Objects(), s.m.Attributes()}
			for i := range want {
				if !equalIgnoringZones(got[i], want[i]) {
					t.Errorf("resumed:\n%+v\nbefore:\n%+v", got[i], want[i])
				}
			}
			s.wantQueue("Q", "one", "in memory")
			u, err = s.m.Unit(u.Number())
			s.must(err)
			s.must(u.Commit(s.ctx))
			s.wantQueue("Q", "one", "in memory", "uncommitted")
			if logged := s.loggedIDs(n); len(logged) != 0 {
				t.Errorf("unexpected messages %q", logged)
			}
			s.wantError(s.m.Resume(s.ctx), ErrNotSuspended)
			s.end()
		})
	}
}

// equalIgnoringZones compares two values, ignoring time zones, whose names the snapshot
// file does not keep.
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
	s := startWithMessage(t, extents.Linear)
	s.must(s.m.Suspend(s.ctx))
	s.must(s.m.Crash())
	s.reopen()
	if s.m.State() != EndedUnexpectedly || s.m.Objects() != nil {
		t.Error(s.m.State())
	}
	s.start()
	s.wantQueue("Q", "kept")
}

// Missing suspend files are treated as a crash.
func TestSuspendFilesLost(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.must(s.m.Suspend(s.ctx))
	s.must(os.Remove(s.dataPath("suspended")))
	s.must(os.Remove(s.dataPath(suspendedStateFile)))
	s.reopen()
	s.wantError(s.m.Resume(s.ctx), engine.ErrNotSuspended)
	if s.m.State() != EndedUnexpectedly {
		t.Error(s.m.State())
	}
	s.start()
	s.wantQueue("Q", "kept")
}

func TestOperationCountSurvivesSuspend(t *testing.T) {
	s := startWithMessage(t, extents.Linear)
	s.must(s.m.Suspend(s.ctx))
	s.must(s.m.Resume(s.ctx))
	if got := s.m.Status().CheckpointOperations; got != 1 {
		t.Error(got)
	}
	s.must(s.m.Checkpoint(s.ctx))
	if got := s.m.Status().CheckpointOperations; got != 0 {
		t.Error(got)
	}
}
