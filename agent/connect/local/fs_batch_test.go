package local

import (
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// removals returns the requests to delete the extents 100 to 130.
func (fx *fixture) removals() []connect.Removal {
	var removals []connect.Removal
	for n := 100; n <= 130; n++ {
		info, err := os.Stat(fx.path(n))
		must(fx.t, err)
		removals = append(removals, connect.Removal{Segment: recovery.SegmentID{Name: mq.ExtentName(n)}, Fingerprint: fingerprintOf(info)})
	}
	return removals
}

func TestLocalBatchStops(t *testing.T) {
	fx := newFixture(t, defaultManager())
	removals := fx.removals()
	removals[3].Fingerprint = "bytes=1"
	dir := fx.openDir()
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	deleted, err := dir.Remove(canceled, removals...)
	if deleted != 1 || err != nil {
		t.Fatalf("with a canceled context: %d deleted, error %v", deleted, err)
	}
	for err == nil && deleted < len(removals) { // on a slow machine, a batch ends early
		var n int
		n, err = dir.Remove(t.Context(), removals[deleted:]...)
		deleted += n
	}
	if left := len(fx.listExtents()); !errors.Is(err, connect.ErrFileChanged) || deleted != 3 || left != 28 {
		t.Errorf("at a changed file: %d deleted and %d left, error %v", deleted, left, err)
	}
}

func TestSlowBatchStopsEarly(t *testing.T) {
	bin := t.TempDir()
	must(t, os.WriteFile(filepath.Join(bin, "rm"), []byte("#!/bin/sh\nsleep 0.6; /bin/rm \"$@\"\n"), 0o700))
	fx := newFixture(t, defaultManager(), "env", "PATH="+bin+":"+os.Getenv("PATH"))
	deleted, err := fx.openDir().Remove(t.Context(), fx.removals()...)
	if left := len(fx.listExtents()); err != nil || deleted == 0 || left == 0 || deleted+left != 31 {
		t.Errorf("%d deleted and %d left, error %v", deleted, left, err)
	}
}

func TestBatchErrorHasOnlyTheMessage(t *testing.T) {
	bin := t.TempDir()
	must(t, os.WriteFile(filepath.Join(bin, "rm"), []byte("#!/bin/sh\necho 'rm: denied' >&2; exit 1\n"), 0o700))
	fx := newFixture(t, defaultManager(), "env", "PATH="+bin+":"+os.Getenv("PATH"))
	if _, err := fx.openDir().Remove(t.Context(), fx.removals()...); err == nil || err.Error() != "rm: denied (exit code 1)" {
		t.Errorf("got %v", err)
	}
}

func TestBatchStopsWhenOutputIsClosed(t *testing.T) {
	fx := newFixture(t, defaultManager(), "sh", "-c", `exec "$@" >&-`, "sh")
	deleted, err := fx.openDir().Remove(t.Context(), fx.removals()...)
	if left := len(fx.listExtents()); connect.Outcome(err) != sdk.Unknown || deleted != 0 || left != 30 {
		t.Errorf("%d confirmed and %d left, error %v", deleted, left, err)
	}
}

// Truncated output is an error even if the command reports success. The lengths end in
// the first line from stat, in the content, and in the second line.
func TestOpenDetectsTruncatedOutput(t *testing.T) {
	for _, length := range []int{0, 10, 1000, 65536, -20, -1} {
		fx := newFixture(t, defaultManager(), "sh", "-c", `"$@" | head -c `+strconv.Itoa(length), "sh")
		content, err := fx.openDir().Open(t.Context(), "S0000100.LOG")
		if err == nil {
			_, err = io.Copy(io.Discard, content)
			must(t, content.Close())
		}
		if err == nil {
			t.Errorf("head -c %d: no error", length)
		}
	}
}
