package extents

import (
	"errors"
	"testing"
)

func TestReduceCircular(t *testing.T) {
	full := func(t *testing.T) *fixture {
		r := newFixture(t, circular(2, 5))
		r.fill(t, 5) // S0..S5, of which four are secondary
		return r
	}
	for _, c := range []struct {
		name       string
		amount     Reduction
		back       int // records before the last one that restart needs
		want       int
		notReduced bool
	}{
		{"one", ReduceOne, 0, 1, false},
		{"two", 2, 0, 2, false},
		{"all", ReduceMax, 0, 3, false}, // S5 is current
		{"more than there are", 7, 0, 3, true},
		{"needed ones stay", ReduceMax, 2, 1, false},
		{"all are needed", ReduceOne, 100, 0, true},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := full(t)
			if c.back < 100 {
				_, err := r.checkpoint(c.back, 0)
				must(t, err)
			}
			before := len(r.activeFiles(t))
			got, err := r.log.Reduce(c.amount)
			if got != c.want || errors.Is(err, ErrNotReduced) != c.notReduced || !c.notReduced && err != nil {
				t.Errorf("%d removed, %v; want %d", got, err, c.want)
			}
			if len(r.activeFiles(t)) != before-c.want {
				t.Errorf("%v are left of %d", r.activeFiles(t), before)
			}
			must(t, r.reopen())
		})
	}
}

func TestReduceLinear(t *testing.T) {
	for _, c := range []struct {
		name    string
		m       Management
		amount  Reduction
		want    int
		wantErr error
	}{
		{"manual", Manual, ReduceOne, 0, ErrLogType},
		{"one", Automatic, ReduceOne, 1, nil},
		{"all", Automatic, ReduceMax, 3, nil},
		{"auto", Archive, ReduceAuto, 2, nil},
		{"more than there are", Archive, 4, 3, ErrNotReduced},
		{"none", Automatic, 0, 0, ErrNotReduced},
	} {
		t.Run(c.name, func(t *testing.T) {
			r := newFixture(t, linear(c.m, 4, 2)) // three for reuse
			got, err := r.log.Reduce(c.amount)
			if got != c.want || !errors.Is(err, c.wantErr) {
				t.Errorf("%d removed, %v; want %d, %v", got, err, c.want, c.wantErr)
			}
			must(t, r.reopen())
			r.fill(t, 3)
		})
	}
}
