package extents

import (
	"errors"
	"testing"
)

// Reduce deletes the requested number of secondary files from a circular log, but never a
// file that restart needs. The log has 2 primary files, which it always keeps, and may
// add up to 5 secondary files when it needs more space.
func TestReduceCircular(t *testing.T) {
	newFullLog := func(t *testing.T) *fixture {
		fx := newFixture(t, circularSettings(2, 5))
		fx.fillExtents(t, 5) // S0000000 to S0000005; the last four are secondary files
		return fx
	}
	for _, tc := range []struct {
		name        string
		amount      Reduction
		restartBack int  // how many records before the last one the restart point is; wholeLog keeps all files required
		want        int  // files removed
		notReduced  bool // Reduce returns ErrNotReduced
	}{
		{name: "remove one", amount: ReduceOne, want: 1},
		{name: "remove two", amount: 2, want: 2},
		{name: "remove all", amount: ReduceMax, want: 3}, // S0000005 is current and stays
		{name: "remove more than exist", amount: 7, want: 3, notReduced: true},
		{name: "required files are kept", amount: ReduceMax, restartBack: 2, want: 1},
		{name: "all files are required", amount: ReduceOne, restartBack: wholeLog, want: 0, notReduced: true},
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
				t.Errorf("Reduce removed %d files with error %v, want %d files", got, err, tc.want)
			}
			if len(fx.activeFiles(t)) != before-tc.want {
				t.Errorf("files after Reduce: %v; there were %d before", fx.activeFiles(t), before)
			}
			must(t, fx.reopen())
		})
	}
}

// Reduce deletes the requested number of files that a linear log keeps for reuse. With
// manual log management there are no such files, so Reduce is not supported.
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
				t.Errorf("Reduce = %d, %v; want %d, %v", got, err, tc.want, tc.wantErr)
			}
			must(t, fx.reopen())
			fx.fillExtents(t, 3)
		})
	}
}
