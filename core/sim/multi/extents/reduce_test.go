package extents

import (
	"errors"
	"testing"
)

func TestReduceCircular(t *testing.T) {
	newFullLog := func(t *testing.T) *fixture {
		fx := newFixture(t, circularSettings(2, 5))
		fx.fillExtents(t, 5) // S0000000 to S0000005; the last four are secondary files
		return fx
	}
	for _, tc := range []struct {
		name        string
		amount      Reduction
		restartBack int  // records before the last one that restart needs
		want        int  // files removed
		notReduced  bool // Reduce returns ErrNotReduced
	}{
		{"remove one", ReduceOne, 0, 1, false},
		{"remove two", 2, 0, 2, false},
		{"remove all", ReduceMax, 0, 3, false}, // S0000005 is current and stays
		{"remove more than exist", 7, 0, 3, true},
		{"required files are kept", ReduceMax, 2, 1, false},
		{"all files are required", ReduceOne, wholeLog, 0, true},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fx := newFullLog(t)
			if tc.restartBack < wholeLog {
				_, err := fx.checkpoint(recordsBack{restart: tc.restartBack})
				must(t, err)
			}
			before := len(fx.activeFiles(t))
			got, err := fx.log.Reduce(tc.amount)
			if got != tc.want || errors.Is(err, ErrNotReduced) != tc.notReduced || !tc.notReduced && err != nil {
				t.Errorf("%d removed, %v; want %d", got, err, tc.want)
			}
			if len(fx.activeFiles(t)) != before-tc.want {
				t.Errorf("files after Reduce: %v; there were %d before", fx.activeFiles(t), before)
			}
			must(t, fx.reopen())
		})
	}
}

func TestReduceLinear(t *testing.T) {
	for _, tc := range []struct {
		name       string
		management Management
		amount     Reduction
		want       int // files removed
		wantErr    error
	}{
		{"manual management", Manual, ReduceOne, 0, ErrLogType},
		{"remove one", Automatic, ReduceOne, 1, nil},
		{"remove all", Automatic, ReduceMax, 3, nil},
		{"automatic amount", Archive, ReduceAuto, 2, nil},
		{"remove more than exist", Archive, 4, 3, ErrNotReduced},
		{"remove none", Automatic, 0, 0, ErrNotReduced},
	} {
		t.Run(tc.name, func(t *testing.T) {
			fx := newFixture(t, linearSettings(tc.management, 4, 2)) // one current extent and three kept for reuse
			got, err := fx.log.Reduce(tc.amount)
			if got != tc.want || !errors.Is(err, tc.wantErr) {
				t.Errorf("%d removed, %v; want %d, %v", got, err, tc.want, tc.wantErr)
			}
			must(t, fx.reopen())
			fx.fillExtents(t, 3)
		})
	}
}
