package workload

import (
	"bytes"
	"testing"
)

// Generated message bodies have the requested size and start with Marker. Long bodies
// repeat it.
func TestBodyGenerator(t *testing.T) {
	var b bodyGenerator
	for _, size := range []int{len(Marker), 20, 30, 5000, 100, 1 << 20} {
		body := b.generate(123, size)
		if len(body) != size || !bytes.HasPrefix(body, []byte(Marker)) {
			t.Errorf("body of size %d has the wrong length or lacks the marker: %q", size, body[:min(size, 100)])
		}
	}
	// A body consists of Marker, the message number (here 98765) and filler text, cut to
	// the requested size (here 60 bytes).
	if got, want := string(b.generate(98765, 60)), "mqhk-sim-message 000000098765 plication had to say, and nobo"; got != want {
		t.Errorf("body = %q, want %q", got, want)
	}
	if n := bytes.Count(b.generate(1, 10000), []byte(Marker)); n < 100 {
		t.Errorf("%d markers in a body of 10000 bytes, want at least 100", n)
	}
}
