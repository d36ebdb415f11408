package engine

import (
	"errors"
	"testing"
)

func TestObjects(t *testing.T) {
	f := newFixture(t, 64<<10)
	ctx := t.Context()
	a := Ref{Queue, "A"}
	f.define("A")
	f.must(f.engine.Define(ctx, Ref{"channel", "to.B"}, nil))
	f.put("A", "1")
	u := f.begin()
	f.unitPut(u, "A", "2")
	for _, c := range []struct {
		name string
		err  error
		want error
	}{
		{"define twice", f.engine.Define(ctx, a, nil), ErrExists},
		{"bad name", f.engine.Define(ctx, Ref{Queue, "A B"}, nil), ErrName},
		{"bad kind", f.engine.Define(ctx, Ref{"Queue", "A"}, nil), ErrName},
		{"alter none", f.engine.Alter(ctx, Ref{Queue, "B"}, nil), ErrNoObject},
		{"clear in use", f.engine.Clear(ctx, "A"), ErrInUse},
		{"delete in use", f.engine.Delete(ctx, a, true), ErrInUse},
		{"put on a channel", func() error { _, err := f.engine.Put(ctx, "to.B", Message{}); return err }(), ErrNoObject},
	} {
		if !errors.Is(c.err, c.want) {
			t.Errorf("%s: %v, want %v", c.name, c.err, c.want)
		}
	}
	f.must(u.Commit(ctx))
	if err := f.engine.Delete(ctx, a, false); !errors.Is(err, ErrNotEmpty) {
		t.Errorf("deleted with messages: %v", err)
	}
	f.must(f.engine.Alter(ctx, a, map[string]string{"GET": "DISABLED"}))
	f.must(f.engine.Clear(ctx, "A"))
	f.restart()
	f.wantMessages("A")
	o, err := f.engine.Object(a)
	f.must(err)
	if o.Attributes["GET"] != "DISABLED" || len(o.Attributes) != 1 {
		t.Errorf("attributes %v", o.Attributes)
	}
	f.must(f.engine.Delete(ctx, a, false))
	f.define("A") // another object of the same name
	f.restart()
	o, err = f.engine.Object(a)
	f.must(err)
	if o.Attributes["DESCR"] != "A" || len(f.engine.Objects()) != 2 {
		t.Errorf("redefined queue: %+v; %d objects in total", o, len(f.engine.Objects()))
	}
}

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
	put := f.begin()
	f.putNonPersistent(put, "A", "3")
	wantCounts(2, 1)
	f.must(put.Commit(t.Context()))
	wantCounts(3, 2)
	get := f.begin()
	f.unitGet(get, "A", "1")
	wantCounts(3, 2)
	f.must(f.engine.Suspend(t.Context()))
	f.must(f.resume())
	wantCounts(3, 2)
	get, err := f.engine.Unit(get.ID())
	f.must(err)
	f.must(get.Commit(t.Context()))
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
