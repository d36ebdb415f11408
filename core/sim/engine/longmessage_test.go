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

// newSplittingFixture returns a queue manager with small segments that splits long
// messages.
func newSplittingFixture(t *testing.T, configure func(*Options)) *fixture {
	t.Helper()
	return newFixtureWith(t, 8<<10, func(o *Options) {
		o.Part = 3000
		configure(o)
	})
}

// A message that spans segments survives restart and media recovery, committed or not.
func TestLongMessages(t *testing.T) {
	for _, configure := range []func(*Options){
		func(*Options) {},
		func(o *Options) { o.Costs, o.Detail = &multiCosts, true },
		func(o *Options) { o.ImagePart, o.Detail = 7000, true },
	} {
		s := newSplittingFixture(t, configure)
		s.define("A", "B")
		bodies := []string{"", longBody(1), longBody(2999), longBody(3000), longBody(3001), longBody(6000), longBody(50_000)}
		s.put("A", bodies...)
		u := s.begin()
		s.unitPut(u, "A", longBody(20_000))
		s.unitGet(u, "A", bodies[0])
		s.must(u.Prepare(t.Context(), []byte("xid")))
		check := func(action string) {
			t.Helper()
			if got := s.bodies("A"); !slices.Equal(got, bodies[1:]) {
				t.Fatalf("%s: %d messages of %d", action, len(got), len(bodies)-1)
			}
		}
		s.restart()
		check("replayed")
		_, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.restart()
		check("read from the file")
		for _, action := range []string{"recovered from the definition", "rebuilt from an image"} {
			s.must(s.e.Damage(t.Context(), Ref{Queue, "A"}))
			recovered, err := s.e.Rebuild(t.Context(), Ref{Queue, "A"})
			if !recovered || err != nil {
				t.Fatalf("%s: %v, %v", action, recovered, err)
			}
			check(action)
			s.must(s.e.Image(t.Context(), Ref{Queue, "A"}))
		}
		if u, err = s.e.Unit(u.ID()); err != nil {
			t.Fatal(err)
		}
		s.must(u.Commit(t.Context()))
		s.wantMessages("A", append(bodies[1:], longBody(20_000))...)
	}
}

// A split put is discarded if the log is truncated at any of its records, and later puts
// work.
func TestPutWithoutAllParts(t *testing.T) {
	for _, inUnit := range []bool{false, true} {
		for cut := 1; ; cut++ {
			s := newSplittingFixture(t, func(o *Options) { o.Detail = true })
			s.define("A")
			s.put("A", "1")
			before := len(s.recordLocations())
			u := s.begin()
			if inUnit {
				s.unitPut(u, "A", longBody(9000))
				s.must(s.e.Force(t.Context(), 0))
			} else {
				s.put("A", longBody(9000))
			}
			all := s.recordLocations()
			s.crash()
			if before+cut >= len(all) {
				break
			}
			end := all[before+cut]
			// Remove the later segments, as if they were never started.
			i := slices.IndexFunc(s.platform.segments, func(seg wal.Segment) bool { return seg.Name == end.segment })
			for _, seg := range s.platform.segments[i+1:] {
				s.must(s.disk.Remove(seg.Name))
			}
			s.platform.segments = s.platform.segments[:i+1]
			s.modifyFile(end.segment, func(b []byte) { clear(b[end.offset:]) })
			for i := range 2 {
				report, err := s.start()
				s.must(err)
				if i == 0 && report.End > end.at {
					t.Fatalf("the log ends at %s, it was cut at %s", report.End, end.at)
				}
				s.wantMessages("A", "1")
				s.crash()
			}
			_, err := s.start()
			s.must(err)
			s.put("A", longBody(7000), "3")
			s.restart()
			s.wantMessages("A", "1", longBody(7000), "3")
		}
	}
}

// A split put that runs out of log space fails without effect, and the log stays usable.
func TestSplitPutLogFull(t *testing.T) {
	for variant := range 4 {
		inUnit, detail := variant&1 != 0, variant&2 != 0
		s := newSplittingFixture(t, func(o *Options) { o.Detail = detail })
		s.define("A")
		s.platform.noNextSegment = true
		u := s.begin()
		put := s.e.Put
		if inUnit {
			put = u.Put
		}
		if _, err := put(t.Context(), "A", Message{Persistent: true, Body: []byte(longBody(30_000))}); err == nil {
			t.Fatal("a message of 30000 bytes was put in a segment of 8192")
		}
		s.wantMessages("A")
		s.platform.noNextSegment = false
		if inUnit {
			s.unitPut(u, "A", longBody(5000))
			_, err := s.e.Checkpoint(t.Context()) // must record the first, failed put as the start of the unit of work
			s.must(err)
			s.must(u.Prepare(t.Context(), nil))
			s.restart()
			u, err = s.e.Unit(u.ID())
			s.must(err)
			s.must(u.Commit(t.Context()))
		} else {
			s.put("A", longBody(5000))
		}
		s.wantMessages("A", longBody(5000))
		s.restart()
		s.wantMessages("A", longBody(5000))
		s.must(s.e.Damage(t.Context(), Ref{Queue, "A"}))
		recovered, err := s.e.Rebuild(t.Context(), Ref{Queue, "A"})
		if !recovered || err != nil {
			t.Fatalf("recovered %v, %v", recovered, err)
		}
		s.wantMessages("A", longBody(5000))
	}
}
