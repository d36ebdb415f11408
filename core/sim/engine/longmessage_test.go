package engine

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// longBody returns n bytes of non-repeating text.
func longBody(n int) string {
	var b strings.Builder
	for i := 0; b.Len() < n; i++ {
		fmt.Fprint(&b, i, ",")
	}
	return b.String()[:n]
}

// newSplittingFixture returns a queue manager with segments of 8 KiB that splits long
// messages into log records ("parts") of 3000 bytes.
func newSplittingFixture(t *testing.T, configure func(*Options)) *fixture {
	t.Helper()
	return newFixtureWith(t, 8<<10, func(o *Options) {
		o.PartSize = 3000
		configure(o)
	})
}

// A message that spans segments survives restart and media recovery, committed or not.
// The test runs with three log formats: the default, records padded to their
// Multiplatforms sizes (Costs), and longer records for media images. Detail adds the
// records and fields that log dumps need.
func TestLongMessages(t *testing.T) {
	for _, configure := range []func(*Options){
		func(*Options) {},
		func(o *Options) { o.Costs, o.Detail = &multiplatformsCosts, true },
		func(o *Options) { o.ImagePartSize, o.Detail = 7000, true },
	} {
		f := newSplittingFixture(t, configure)
		f.define("A", "B")
		bodies := []string{"", longBody(1), longBody(2999), longBody(3000), longBody(3001), longBody(6000), longBody(50_000)}
		f.put("A", bodies...)
		u := f.begin()
		f.putInUnit(u, "A", longBody(20_000))
		f.getInUnit(u, "A", bodies[0])
		f.must(u.Prepare(t.Context(), []byte("xid")))
		check := func(stage string) {
			t.Helper()
			if got := f.bodies("A"); !slices.Equal(got, bodies[1:]) {
				t.Fatalf("%s: the %d messages on the queue differ from the %d expected", stage, len(got), len(bodies)-1)
			}
		}
		f.restart()
		check("replayed from the log")
		_, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.restart()
		check("read from the file")
		// The first recovery replays the log from the queue's definition, because there
		// is no media image yet. Each pass ends by recording one.
		for _, stage := range []string{"recovered from the definition", "recovered from an image"} {
			f.must(f.engine.Damage(t.Context(), Ref{Queue, "A"}))
			recovered, err := f.engine.RecoverObject(t.Context(), Ref{Queue, "A"})
			if !recovered || err != nil {
				t.Fatalf("%s: RecoverObject = %v, %v; want true, nil", stage, recovered, err)
			}
			check(stage)
			f.must(f.engine.RecordImages(t.Context(), Ref{Queue, "A"}))
		}
		if u, err = f.engine.Unit(u.ID()); err != nil {
			t.Fatal(err)
		}
		f.must(u.Commit(t.Context()))
		f.wantMessages("A", append(bodies[1:], longBody(20_000))...)
	}
}

// A long message is logged as several records. If the log is truncated at any of them,
// the whole put is discarded, and later puts work.
func TestPutWithoutAllParts(t *testing.T) {
	for _, inUnit := range []bool{false, true} {
		for keptRecords := 1; ; keptRecords++ {
			f := newSplittingFixture(t, func(o *Options) { o.Detail = true })
			f.define("A")
			f.put("A", "1")
			before := len(f.recordLocations())
			u := f.begin()
			if inUnit {
				f.putInUnit(u, "A", longBody(9000))
				f.must(f.engine.Force(t.Context(), 0))
			} else {
				f.put("A", longBody(9000))
			}
			all := f.recordLocations()
			f.crash()
			if before+keptRecords >= len(all) {
				break
			}
			// the first record to be lost
			firstLost := all[before+keptRecords]
			// Remove the later segments, as if they were never started.
			i := slices.IndexFunc(f.platform.segments, func(seg wal.Segment) bool { return seg.Name == firstLost.segment })
			for _, seg := range f.platform.segments[i+1:] {
				f.must(f.disk.Remove(seg.Name))
			}
			f.platform.segments = f.platform.segments[:i+1]
			f.modifyFile(firstLost.segment, func(b []byte) { clear(b[firstLost.offset:]) })
			// The second start reads the log that the first start continued.
			for i := range 2 {
				report, err := f.start()
				f.must(err)
				if i == 0 && report.End > firstLost.lsn {
					t.Fatalf("the log ends at %s, want at most %s, where it was cut", report.End, firstLost.lsn)
				}
				f.wantMessages("A", "1")
				f.crash()
			}
			_, err := f.start()
			f.must(err)
			f.put("A", longBody(7000), "3")
			f.restart()
			f.wantMessages("A", "1", longBody(7000), "3")
		}
	}
}

// A put of a long message that runs out of log space between its records fails without
// effect, and the log stays usable.
func TestSplitPutLogFull(t *testing.T) {
	for variant := range 4 {
		// Test all four combinations of the two flags.
		inUnit, detail := variant&1 != 0, variant&2 != 0
		f := newSplittingFixture(t, func(o *Options) { o.Detail = detail })
		f.define("A")
		f.platform.noNextSegment = true
		u := f.begin()
		put := f.engine.Put
		if inUnit {
			put = u.Put
		}
		if _, err := put(t.Context(), "A", Message{Persistent: true, Body: []byte(longBody(30_000))}); err == nil {
			t.Fatal("put of 30000 bytes succeeded with only one segment of 8192, want an error")
		}
		f.wantMessages("A")
		f.platform.noNextSegment = false
		if inUnit {
			f.putInUnit(u, "A", longBody(5000))
			// The checkpoint must list the first record of the failed put as the start of
			// the unit of work; otherwise the restart below rejects the log.
			_, err := f.engine.Checkpoint(t.Context())
			f.must(err)
			f.must(u.Prepare(t.Context(), nil))
			f.restart()
			u, err = f.engine.Unit(u.ID())
			f.must(err)
			f.must(u.Commit(t.Context()))
		} else {
			f.put("A", longBody(5000))
		}
		f.wantMessages("A", longBody(5000))
		f.restart()
		f.wantMessages("A", longBody(5000))
		f.must(f.engine.Damage(t.Context(), Ref{Queue, "A"}))
		recovered, err := f.engine.RecoverObject(t.Context(), Ref{Queue, "A"})
		if !recovered || err != nil {
			t.Fatalf("RecoverObject = %v, %v; want true, nil", recovered, err)
		}
		f.wantMessages("A", longBody(5000))
	}
}
