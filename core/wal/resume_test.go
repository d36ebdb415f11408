package wal

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// newTornLog returns a log with a torn tail, which is a last record that a crash left
// incomplete. The log has one acknowledged record, followed by a record of several
// sectors of which only the first tornBytes bytes survived.
func newTornLog(t *testing.T, tornBytes int64) (*crashtest.Disk, []Segment, Tail) {
	t.Helper()
	d, w := newLog(t, 8192, 0, Options{})
	_, err := w.Commit(t.Context(), []byte("acknowledged"))
	must(t, err)
	_, err = w.Append(make([]byte, 1500))
	must(t, err)
	d.Fault(func(op crashtest.Op) error {
		if op.Kind == crashtest.Sync {
			return crashtest.ErrPower
		}
		return nil
	})
	if err := w.Close(); !errors.Is(err, crashtest.ErrPower) {
		t.Fatal(err)
	}
	d.Fault(nil)
	d.CrashAfter(tornBytes)
	segments := []Segment{{segmentLayout(0, 0, 0).Name, First}}
	got, tail, err := readLog(d, segments, ReadOptions{})
	if err != nil || len(got) != 1 || !tail.Torn {
		t.Fatalf("%d torn bytes: got %d records, tail %+v, error %v; want 1 record and a torn tail", tornBytes, len(got), tail, err)
	}
	return d, segments, tail
}

// Resume erases a torn tail before it continues a log. Here the power fails at each of
// its disk operations (steps) in turn, which leaves the tail partly erased. The log must
// still end at the same position.
//
// A partly erased record can look completely written but corrupt, which a reader would
// report as damage. To prevent that, Resume stores the end of the log in the segment's
// [stateRecord] before it erases anything, and readers trust that record.
func TestCrashWhileErasingTornTail(t *testing.T) {
	// crashes lists the ways in which the crash during Resume can happen. The keys say
	// how much of the unsynced data survives.
	crashes := map[string]func(*crashtest.Disk){
		"nothing": (*crashtest.Disk).Crash, "everything": (*crashtest.Disk).Kill,
	}
	for seed := range uint64(8) {
		crashes[fmt.Sprintf("scattered %d", seed)] = func(d *crashtest.Disk) {
			d.CrashScattered(rand.New(rand.NewPCG(seed, 4)))
		}
	}
	for survivingBytes := int64(1); survivingBytes < 3*sectorSize; survivingBytes += 64 {
		crashes[fmt.Sprintf("%d bytes", survivingBytes)] = func(d *crashtest.Disk) { d.CrashAfter(survivingBytes) }
	}
	for _, tornBytes := range []int64{20, 400, 600, 1200} {
		for step, resumed := 0, false; !resumed; step++ {
			for name, crash := range crashes {
				d, segments, tail := newTornLog(t, tornBytes)
				d.Fault(crashtest.FailAfter(step, crashtest.ErrPower))
				_, err := Resume(d, tail, Options{})
				d.Fault(nil)
				if resumed = err == nil; !resumed && !errors.Is(err, crashtest.ErrPower) {
					t.Fatal(err)
				}
				crash(d)
				checkResumable(t, d, segments, tail.LSN, fmt.Sprintf("%d bytes torn, power failed at step %d, unsynced data that survived: %s", tornBytes, step, name))
			}
		}
	}
}

// checkResumable checks that a one-record log ends at end and that a new record survives
// a crash.
func checkResumable(t *testing.T, d *crashtest.Disk, segments []Segment, end LSN, scenario string) {
	t.Helper()
	w, tail, err := openLog(d, segments, ReadOptions{}, Options{})
	if err != nil || tail.LSN != end {
		t.Fatalf("%s: the log ends at %s, want %s; %v", scenario, tail.LSN, end, err)
	}
	_, err = w.Commit(t.Context(), []byte("after it"))
	must(t, err)
	d.Crash()
	if got, tail, err := readLog(d, segments, ReadOptions{}); err != nil || len(got) != 2 || tail.Torn {
		t.Fatalf("%s: got %d records, tail %+v, error %v; want 2 records and no torn tail", scenario, len(got), tail, err)
	}
}

// A log can be resumed after each of 20 crashes without losing a record. Resuming fails
// if the log was not read to its end, if it has another ID, or if the Tail value did not
// come from a Reader.
func TestResumeRepeatedly(t *testing.T) {
	d, w := newLog(t, 8192, 0, Options{})
	must(t, w.Close())
	segments := []Segment{{segmentLayout(0, 0, 0).Name, First}}
	for i := range 20 {
		w, tail, err := openLog(d, segments, ReadOptions{ID: testID}, Options{})
		must(t, err)
		if tail.Torn {
			t.Fatalf("round %d: got torn tail %+v, want a clean end", i, tail)
		}
		_, err = w.Commit(context.Background(), []byte{byte(i)})
		must(t, err)
		d.Crash()
	}
	got, _, err := readLog(d, segments, ReadOptions{})
	if err != nil || len(got) != 20 || got[19].payload[0] != 19 {
		t.Errorf("got %d records, error %v; want the 20 committed records", len(got), err)
	}
	if _, _, err := openLog(d, segments, ReadOptions{Until: got[3].lsn}, Options{}); err == nil || errors.Is(err, io.EOF) {
		t.Errorf("opening a log that was not read to its end: got %v, want an error other than io.EOF", err)
	}
	if _, _, err := openLog(d, segments, ReadOptions{ID: ID{1}}, Options{}); err == nil {
		t.Error("opened a log with the wrong ID")
	}
	if _, err := Resume(d, Tail{Segment: segments[0].Name}, Options{}); err == nil {
		t.Error("Resume accepted a tail that did not come from a Reader")
	}
}
