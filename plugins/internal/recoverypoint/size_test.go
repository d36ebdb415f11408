package recoverypoint

import (
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// queueBound returns an upper bound for the bytes of messages in the queues. Each queue
// counts with its file size plus 1 MiB, or with depth × (maximum message length + 1024),
// whichever is smaller. In a QueueLoad, -1 means unknown.
func TestQueueBound(t *testing.T) {
	tests := []struct {
		name  string
		loads []observe.QueueLoad
		want  int64
	}{
		{"empty queue", []observe.QueueLoad{{Name: "A", FileBytes: -1, MaxMsgLen: -1}}, 0},
		{"bounded by the queue file size", []observe.QueueLoad{{Depth: 100, FileBytes: 2 << 20, MaxMsgLen: 4 << 20}}, 3 << 20},
		{"bounded by the maximum message length", []observe.QueueLoad{{Depth: 2, FileBytes: 8 << 20, MaxMsgLen: 1000}}, 2 * (1000 + 1024)},
		{"maximum message length unknown", []observe.QueueLoad{{Depth: 2, FileBytes: 0, MaxMsgLen: -1}}, 1 << 20},
		{"two queues", []observe.QueueLoad{{Depth: 1, FileBytes: -1, MaxMsgLen: 0}, {Depth: 1, FileBytes: -1, MaxMsgLen: 76}}, (0 + 1024) + (76 + 1024)},
		{"one of two queues has no size information", []observe.QueueLoad{{Depth: 1, FileBytes: 1, MaxMsgLen: 1}, {Depth: 1, FileBytes: -1, MaxMsgLen: -1}}, unknownSize},
		{"overflow", []observe.QueueLoad{{Depth: 1 << 62, FileBytes: -1, MaxMsgLen: 1 << 62}, {Depth: 3, FileBytes: -1, MaxMsgLen: 1 << 61}}, maxSize},
	}
	for _, test := range tests {
		if got := queueBound(test.loads); got != test.want {
			t.Errorf("%s: queueBound = %d, want %d", test.name, got, test.want)
		}
	}
}

// logBound adds up the segments from the media recovery point, which is in the second
// segment. The segments have 1, 2, 4, ... bytes, so the sum shows which were counted.
func TestLogBound(t *testing.T) {
	segments := func(states ...recovery.State) []recovery.Segment {
		var list []recovery.Segment
		for i, s := range states {
			list = append(list, recovery.Segment{From: recovery.Position(i + 1), State: s, Bytes: 1 << i})
		}
		return list
	}
	required := []recovery.RequiredRange{{Kind: recovery.Media, From: 2}, {Kind: recovery.Restart, From: 1}}
	tests := []struct {
		name string
		inv  recovery.Inventory
		want int64
	}{
		{"since the media recovery point", recovery.Inventory{Segments: segments(recovery.Saved, recovery.Online, recovery.Saved, recovery.Current, recovery.Empty), Required: required}, 2 + 4 + 8},
		{"older segments are ignored", recovery.Inventory{Segments: segments(recovery.Absent, recovery.Online, recovery.Current), Required: required}, 2 + 4},
		{"missing segment", recovery.Inventory{Segments: segments(recovery.Saved, recovery.Absent, recovery.Current), Required: required}, unknownSize},
		{"segment with freed storage", recovery.Inventory{Segments: segments(recovery.Saved, recovery.Freed, recovery.Current), Required: required}, unknownSize},
		{"a segment has no size", recovery.Inventory{Segments: []recovery.Segment{{From: 2, State: recovery.Current}}, Required: required}, unknownSize},
		// required[1:] holds only the restart point.
		{"no media recovery point", recovery.Inventory{Segments: segments(recovery.Current), Required: required[1:]}, unknownSize},
	}
	for _, test := range tests {
		if got := logBound(test.inv); got != test.want {
			t.Errorf("%s: logBound = %d, want %d", test.name, got, test.want)
		}
	}
}

func TestImageSizeString(t *testing.T) {
	queues := func(n int) (list []observe.QueueLoad) {
		for i := range n {
			list = append(list, observe.QueueLoad{Name: string(rune('A' + i)), Depth: int64(9 - i)})
		}
		return list
	}
	for n, want := range map[int]string{
		0: "up to 1.5 MiB uncompressed (estimate); no queue holds messages",
		1: "up to 1.5 MiB uncompressed (estimate); 1 queue holds messages: A (depth 9)",
		7: "up to 1.5 MiB uncompressed (estimate); 7 queues hold messages: A (depth 9), B (depth 8), C (depth 7), D (depth 6), E (depth 5), 2 more queues",
	} {
		if got := (ImageSize{1536 << 10, queues(n)}).String(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

func TestArithmeticSaturates(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		number := rapid.Int64Range(0, 1<<63-1)
		a, b := number.Draw(t, "a"), number.Draw(t, "b")
		if got := saturatingSum(a, b); got < min(a, maxSize) || got > maxSize {
			t.Fatalf("saturatingSum = %d, which is out of range", got)
		}
		if got := saturatingProduct(a, b); got < 0 || got > max(maxSize, a, b) || a > 0 && got < min(b, maxSize) {
			t.Fatalf("saturatingProduct = %d, which is out of range", got)
		}
	})
}

// Each size is formatted by humanize.Bytes, which rounds down, and by BytesRoundedUp.
func TestByteRounding(t *testing.T) {
	for bytes, want := range map[int64][2]string{
		0: {"0 B", "0 B"}, 1023: {"1023 B", "1023 B"}, 1024: {"1.0 KiB", "1.0 KiB"}, 1025: {"1.0 KiB", "1.1 KiB"},
		1<<20 - 1: {"1023.9 KiB", "1024.0 KiB"}, 1 << 20: {"1.0 MiB", "1.0 MiB"}, 30 << 30: {"30.0 GiB", "30.0 GiB"}, maxSize: {"1048576.0 TiB", "1048576.0 TiB"},
	} {
		if got := [2]string{humanize.Bytes(bytes), BytesRoundedUp(bytes)}; got != want {
			t.Errorf("%d bytes are formatted as %v, want %v", bytes, got, want)
		}
	}
}

// Images fit if they leave a reserve free, which is a percentage of the disk pool's size.
// The second argument of newImageSpace is that percentage.
func TestImageSpace(t *testing.T) {
	space := newImageSpace(observe.PoolSpace{Size: 1005, Free: 400}, 10)
	if space.reserve != 100 || !space.fits(ImageSize{Bytes: 300}) || space.fits(ImageSize{Bytes: 301}) {
		t.Errorf("space with a 10%% reserve: %+v", space)
	}
	if full := newImageSpace(observe.PoolSpace{Size: 1000, Free: 50}, 10); !full.fits(ImageSize{Bytes: 25}) || full.fits(ImageSize{Bytes: 26}) {
		t.Error("on a nearly full disk, images may take exactly half of the free space")
	}
	unlimited := newImageSpace(observe.PoolSpace{Unlimited: true}, 90)
	if !unlimited.fits(ImageSize{Bytes: maxSize}) || !strings.Contains(unlimited.String(), "no limit") {
		t.Errorf("unlimited space: %+v", unlimited)
	}
}
