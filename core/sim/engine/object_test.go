package engine

import (
	"errors"
	"testing"
)

// Invalid operations on objects return the documented errors. Alter, Clear and the
// redefinition of a deleted queue survive a restart.
func TestObjects(t *testing.T) {
	f := newFixture(t, 64<<10)
	ctx := t.Context()
	queueA := Ref{Queue, "A"}
	f.define("A")
	f.must(f.engine.Define(ctx, Ref{"channel", "to.B"}, nil))
	f.put("A", "1")
	u := f.begin()
	f.putInUnit(u, "A", "2")
	for _, c := range []struct {
		name string
		err  error
		want error
	}{
		{"defining an existing queue", f.engine.Define(ctx, queueA, nil), ErrExists},
		{"defining a name with a space", f.engine.Define(ctx, Ref{Queue, "A B"}, nil), ErrInvalidName},
		{"defining a kind with a capital letter", f.engine.Define(ctx, Ref{"Queue", "A"}, nil), ErrInvalidName},
		{"altering an undefined queue", f.engine.Alter(ctx, Ref{Queue, "B"}, nil), ErrNoObject},
		{"clearing a queue with an uncommitted put", f.engine.Clear(ctx, "A"), ErrInUse},
		{"deleting a queue with an uncommitted put", f.engine.Delete(ctx, queueA, true /* purge */), ErrInUse},
		{"putting to the name of a channel", func() error { _, err := f.engine.Put(ctx, "to.B", Message{}); return err }(), ErrNoObject},
	} {
		if !errors.Is(c.err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, c.err, c.want)
		}
	}
	f.must(u.Commit(ctx))
	if err := f.engine.Delete(ctx, queueA, false /* purge */); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("deleting a queue with messages, without purge: got %v, want ErrNotEmpty", err)
	}
	f.must(f.engine.Alter(ctx, queueA, map[string]string{"GET": "DISABLED"}))
	f.must(f.engine.Clear(ctx, "A"))
	f.restart()
	f.wantMessages("A")
	o, err := f.engine.Object(queueA)
	f.must(err)
	if o.Attributes["GET"] != "DISABLED" || len(o.Attributes) != 1 {
		t.Errorf("attributes after the restart = %v, want only GET=DISABLED", o.Attributes)
	}
	f.must(f.engine.Delete(ctx, queueA, false /* purge */))
	f.define("A") // another object of the same name
	f.restart()
	o, err = f.engine.Object(queueA)
	f.must(err)
	if o.Attributes["DESCR"] != "A" || len(f.engine.Objects()) != 2 {
		t.Errorf("redefined queue = %+v with %d objects in total, want DESCR=A and 2 objects", o, len(f.engine.Objects()))
	}
}

// Object.Depth and Object.NonPersistent change only when a put or get is committed. They
// survive a suspension; a restart or damage discards non-persistent messages.
func TestNonPersistentCount(t *testing.T) {
	f := newFixture(t, 64<<10)
	f.define("A")
	wantCounts := func(depth, nonPersistent int) {
		t.Helper()
		o, err := f.engine.Object(Ref{Queue, "A"})
		if err != nil || o.Depth != depth || o.NonPersistent != nonPersistent {
			t.Errorf("%d messages, %d not persistent, want %d and %d; %v", o.Depth, o.NonPersistent, depth, nonPersistent, err)
		}
	}
	putNonPersistent := func(body string) {
		t.Helper()
		_, err := f.engine.Put(t.Context(), "A", Message{Body: []byte(body)})
		f.must(err)
	}
	putNonPersistent("1")
	f.put("A", "2")
	wantCounts(2, 1)
	putter := f.begin()
	f.putNonPersistent(putter, "A", "3")
	wantCounts(2, 1)
	f.must(putter.Commit(t.Context()))
	wantCounts(3, 2)
	getter := f.begin()
	f.getInUnit(getter, "A", "1")
	wantCounts(3, 2)
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	wantCounts(3, 2)
	getter, err := f.engine.Unit(getter.ID())
	f.must(err)
	f.must(getter.Commit(t.Context()))
	wantCounts(2, 1)
	f.must(f.engine.Clear(t.Context(), "A"))
	wantCounts(0, 0)
	putNonPersistent("4")
	f.put("A", "5")
	f.restart()
	wantCounts(1, 0)
	putNonPersistent("6")
	f.must(f.engine.Damage(t.Context(), Ref{Queue, "A"}))
	wantCounts(0, 0)
}
