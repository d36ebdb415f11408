package extents

import (
	"errors"
	"testing"
)

// A circular log cycles through its primary files as long as restart needs fewer than all
// of them.
func TestCircularReusesPrimaries(t *testing.T) {
	r := newFixture(t, circular(3, 2))
	r.wantFiles(t, "S0000000", "S0000001", "S0000002")
	for range 10 {
		r.fill(t, 1)
		_, err := r.checkpoint(0, 0)
		must(t, err)
	}
	r.wantFiles(t, "S0000000", "S0000001", "S0000002")
	must(t, r.reopen())
}

// While restart needs the oldest extent, the log uses secondary files and is then full.
func TestCircularLogFills(t *testing.T) {
	r := newFixture(t, circular(3, 2))
	r.fill(t, 2)
	r.wantListed(t, "S0000000", "S0000001", "S0000002")
	r.fill(t, 2)
	r.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004")
	if err := r.put(3000); !errors.Is(err, ErrFull) {
		t.Fatalf("got %v, want ErrFull", err)
	}
	must(t, r.put(500)) // fits in the current file
	if _, err := r.read(r.restart); err != nil {
		t.Error(err)
	}
	// The checkpoint frees all but the current file. Secondary files are kept for
	// demandWindow checkpoints.
	_, err := r.checkpoint(0, 0)
	must(t, err)
	r.fill(t, 1)
	r.wantListed(t, "S0000001", "S0000002", "S0000003", "S0000004", "S0000000")
	for range 2 {
		stats, err := r.checkpoint(0, 0)
		must(t, err)
		if stats.Deleted != 0 {
			t.Errorf("deleted too early: %+v", stats)
		}
	}
	stats, err := r.checkpoint(0, 0)
	must(t, err)
	if stats.Deleted != 2 {
		t.Errorf("demand has fallen: %+v, want 2 deleted", stats)
	}
	r.wantFiles(t, "S0000000", "S0000001", "S0000002")
	must(t, r.reopen())
}

// A secondary file that restart needs is neither deleted nor overwritten.
func TestCircularKeepsNeededSecondaries(t *testing.T) {
	r := newFixture(t, circular(2, 3))
	r.fill(t, 3) // S0 S1 S2s S3s
	if _, err := r.checkpoint(1, 0); err != nil {
		t.Fatal(err)
	}
	r.fill(t, 2) // the primary files are free again
	r.wantListed(t, "S0000002", "S0000003", "S0000000", "S0000001")
	for range 5 {
		_, err := r.checkpoint(100, 0) // a long unit of work holds back the restart point
		must(t, err)
	}
	r.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003")
	must(t, r.reopen())
}

// New file counts take effect at a restart: missing files are created, and surplus ones
// are deleted once unneeded.
func TestCountsChangeAtRestart(t *testing.T) {
	r := newFixture(t, circular(3, 2))
	r.fill(t, 4) // all five
	r.set = circular(6, 4)
	must(t, r.reopen())
	_, err := r.checkpoint(100, 0)
	must(t, err)
	r.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000003", "S0000004", "S0000005")
	r.fill(t, 5)
	if err := r.put(3000); !errors.Is(err, ErrFull) {
		t.Fatalf("ten extents are in use: %v", err)
	}
	r.set = circular(2, 1)
	must(t, r.reopen())
	_, err = r.checkpoint(1, 0) // both needed extents are beyond the new counts
	must(t, err)
	r.wantFiles(t, "S0000000", "S0000001", "S0000002", "S0000008", "S0000009")
	r.fill(t, 1)
	for range demandWindow + 1 {
		_, err = r.checkpoint(0, 0)
		must(t, err)
	}
	r.wantFiles(t, "S0000000", "S0000001")
	must(t, r.reopen())
}

// A restart with a full log can still write the checkpoint that frees space.
func TestRestartWithFullLog(t *testing.T) {
	r := newFixture(t, circular(2, 1))
	r.fill(t, 2)
	if err := r.put(3000); !errors.Is(err, ErrFull) {
		t.Fatalf("got %v, want ErrFull", err)
	}
	must(t, r.reopen())
	r.fill(t, 1)
	if _, err := r.read(r.restart); err != nil {
		t.Errorf("reading from the restart point: %v", err)
	}
	_, err := r.checkpoint(0, 0)
	must(t, err)
	_, err = r.checkpoint(0, 0)
	must(t, err)
	r.fill(t, 1)
	must(t, r.reopen())
}
