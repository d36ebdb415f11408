package engine

import (
	"errors"
	"strings"
	"testing"
)

// ImageBytes is an upper bound, also with split and uncommitted messages.
func TestImageBytes(t *testing.T) {
	for _, part := range []int{0, 1000} {
		s := newFixtureWith(t, 64<<10, func(o *Options) { o.Part = part })
		s.define("A")
		for _, n := range []int{0, 1, 900, 5_000} {
			s.put("A", strings.Repeat("x", n))
		}
		u := s.begin()
		s.unitPut(u, "A", strings.Repeat("y", 3_000))
		if _, err := u.Get(t.Context(), "A"); err != nil {
			t.Fatal(err)
		}
		bytes, err := s.e.ImageBytes(Ref{Queue, "A"})
		s.must(err)
		before := s.e.Position()
		s.must(s.e.Image(t.Context(), Ref{Queue, "A"}))
		took := int64(s.e.Position() - before)
		const frame = 600 // begin and end records, and record headers
		if least := int64(8_901); bytes < least || took > bytes+frame {
			t.Errorf("part size %d: image uses %d bytes, estimate is %d", part, took, bytes)
		}
		if _, err := s.e.ImageBytes(Ref{Queue, "B"}); !errors.Is(err, ErrNoObject) {
			t.Error(err)
		}
	}
}
