package extents

import (
	"errors"
	"testing"
)

// See fixture_test.go for the helpers, and [Settings] for primary and secondary files. A
// new fixture is writing S0000000. fillExtents(t, n) starts n more extents, each with one
// record. A checkpoint sets the restart point, from which a restart would read: to the
// last record (atLastRecord), n records before it (recordsBack{restart: n}), or where it
// already is (wholeLog). wantFiles checks the files on disk, and wantExtentList the order
// in which they were written.

// A circular log cycles through its primary files as long as restart needs fewer than all
// of them.
func TestCircularReusesPrimaries(t *testing.T) {
	fx := newFixture(t, circularSettings(3, 2)) // three primary and two secondary files
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002")
	for range 10 {
		fx.fillExtents(t, 1)
		_, err := fx.checkpoint(atLastRecord)
		must(t, err)
	}
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002")
	must(t, fx.reopen())
}

// While restart recovery needs the oldest extent, the log cannot overwrite it. It adds
// secondary files, and is full when none is left.
func TestCircularLogFills(t *testing.T) {
	fx := newFixture(t, circularSettings(3, 2))
	fx.fillExtents(t, 2)
	fx.wantExtentList(t, "S0000000", "S0000001", "S0000002")
	fx.fillExtents(t, 2)
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004")
	if err := fx.writeRecord(largeRecordSize); !errors.Is(err, ErrFull) {
		t.Fatalf("got %v, want ErrFull", err)
	}
	must(t, fx.writeRecord(500)) // fits in the current file
	if _, err := fx.read(fx.restart); err != nil {
		t.Error(err)
	}
	// The checkpoint makes all files but the current one reusable. The secondary files are
	// deleted only after they have been unnecessary for demandWindow checkpoints.
	_, err := fx.checkpoint(atLastRecord)
	must(t, err)
	fx.fillExtents(t, 1)
	fx.wantExtentList(t, "S0000001", "S0000002", "S0000003", "S0000004", "S0000000")
	for range 2 {
		stats, err := fx.checkpoint(atLastRecord)
		must(t, err)
		if stats.Deleted != 0 {
			t.Errorf("secondary files were deleted too early: %+v", stats)
		}
	}
	stats, err := fx.checkpoint(atLastRecord)
	must(t, err)
	if stats.Deleted != 2 {
		t.Errorf("checkpoint result: %+v, want both secondary files deleted", stats)
	}
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002")
	must(t, fx.reopen())
}

// A secondary file that restart needs is neither deleted nor overwritten.
func TestCircularKeepsRequiredSecondaries(t *testing.T) {
	fx := newFixture(t, circularSettings(2, 3))
	fx.fillExtents(t, 3) // two primary and two secondary files
	// Restart now needs the last two records, which are in the secondary files.
	if _, err := fx.checkpoint(recordsBack{restart: 1}); err != nil {
		t.Fatal(err)
	}
	fx.fillExtents(t, 2) // the primary files are free again
	fx.wantExtentList(t, "S0000002", "S0000003", "S0000000", "S0000001")
	for range 5 {
		_, err := fx.checkpoint(recordsBack{restart: wholeLog}) // a long unit of work holds back the restart point
		must(t, err)
	}
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003")
	must(t, fx.reopen())
}

// New numbers of primary and secondary files take effect at a restart. Missing files are
// created, and surplus files are deleted once restart no longer needs them.
func TestFileCountsChangeAtRestart(t *testing.T) {
	fx := newFixture(t, circularSettings(3, 2))
	fx.fillExtents(t, 4) // uses all five files
	fx.settings = circularSettings(6, 4)
	must(t, fx.reopen())
	_, err := fx.checkpoint(recordsBack{restart: wholeLog})
	must(t, err)
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	fx.fillExtents(t, 5)
	if err := fx.writeRecord(largeRecordSize); !errors.Is(err, ErrFull) {
		t.Fatalf("write with all ten extents in use: got %v, want ErrFull", err)
	}
	fx.settings = circularSettings(2, 1)
	must(t, fx.reopen())
	_, err = fx.checkpoint(recordsBack{restart: 1}) // restart needs S0000008 and S0000009, which exceed the new counts
	must(t, err)
	fx.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000008", "S0000009")
	fx.fillExtents(t, 1)
	for range demandWindow + 1 {
		_, err = fx.checkpoint(atLastRecord)
		must(t, err)
	}
	fx.wantFiles(t, "S0000000", "S0000001")
	must(t, fx.reopen())
}

// A restart with a full log can still write the checkpoint that frees space.
func TestRestartWithFullLog(t *testing.T) {
	fx := newFixture(t, circularSettings(2, 1))
	fx.fillExtents(t, 2)
	if err := fx.writeRecord(largeRecordSize); !errors.Is(err, ErrFull) {
		t.Fatalf("got %v, want ErrFull", err)
	}
	must(t, fx.reopen())
	fx.fillExtents(t, 1)
	if _, err := fx.read(fx.restart); err != nil {
		t.Errorf("reading from the restart point: %v", err)
	}
	_, err := fx.checkpoint(atLastRecord)
	must(t, err)
	_, err = fx.checkpoint(atLastRecord)
	must(t, err)
	fx.fillExtents(t, 1)
	must(t, fx.reopen())
}
