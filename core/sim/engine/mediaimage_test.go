package engine

import (
	"errors"
	"strings"
	"testing"
)

// ImageBytes is an upper bound for the log space that a media image uses, even if
// messages are uncommitted or split over several records.
func TestImageBytes(t *testing.T) {
	for _, partSize := range []int{0, 1000} {
		f := newFixtureWith(t, 64<<10, func(o *Options) { o.PartSize = partSize })
		f.define("A")
		for _, n := range []int{0, 1, 900, 5_000} {
			f.put("A", strings.Repeat("x", n))
		}
		u := f.begin()
		f.putInUnit(u, "A", strings.Repeat("y", 3_000))
		if _, err := u.Get(t.Context(), "A"); err != nil {
			t.Fatal(err)
		}
		estimate, err := f.engine.ImageBytes(Ref{Queue, "A"})
		f.must(err)
		before := f.engine.Position()
		f.must(f.engine.RecordImages(t.Context(), Ref{Queue, "A"}))
		used := int64(f.engine.Position() - before)
		const overhead = 600 // begin and end records, and record headers
		// 8,901 is the sum of the sizes of the message bodies.
		if minBytes := int64(8_901); estimate < minBytes || used > estimate+overhead {
			t.Errorf("part size %d: image uses %d bytes, estimate is %d; want an estimate that covers the image", partSize, used, estimate)
		}
		if _, err := f.engine.ImageBytes(Ref{Queue, "B"}); !errors.Is(err, ErrNoObject) {
			t.Errorf("ImageBytes of an undefined queue: got %v, want ErrNoObject", err)
		}
	}
}
