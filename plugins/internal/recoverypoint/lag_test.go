package recoverypoint

import (
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// A pin is a queue or unit of work that holds a recovery point back. The finding names
// the pins in the recovery point's segment: queues for the media recovery point, deepest
// first, and units of work for the restart point. It names at most five and counts the
// rest. If there are more than five queues, empty ones are only counted. A depth of -1
// means unknown.
func TestPinFindings(t *testing.T) {
	queue := func(name string, depth int) observe.Pin {
		return observe.Pin{Kind: recovery.Media, Segment: "AMQA000003", Description: name, Depth: depth}
	}
	unit := func(name string) observe.Pin {
		return observe.Pin{Kind: recovery.Restart, Segment: "AMQA000003", Description: name}
	}
	empty := []observe.Pin{queue("e1", 0), queue("e2", 0), queue("e3", 0), queue("e4", 0), queue("e5", 0)}
	inOtherSegment := observe.Pin{Kind: recovery.Media, Segment: "AMQA000004", Description: "elsewhere", Depth: 9}
	tests := []struct {
		kind recovery.RangeKind
		pins []observe.Pin
		code finding.Code
		want string // the list of pins in the finding; empty if there is no finding
	}{
		{recovery.Media, []observe.Pin{queue("a", 0), queue("b", 7), unit("u"), inOtherSegment}, finding.RecoveryPointPinned, "b, a"},
		{recovery.Media, empty, finding.RecoveryPointPinned, "e1, e2, e3, e4, e5"},
		{recovery.Media, append([]observe.Pin{queue("a", 0)}, empty...), finding.RecoveryPointPinned, "6 queues without messages"},
		{recovery.Media, append([]observe.Pin{queue("a", 1), queue("?", -1), queue("b", 2)}, empty...), finding.RecoveryPointPinned, "b, a, ?, 5 more queues without messages"},
		{recovery.Media, []observe.Pin{queue("a", 1), queue("b", 2), queue("c", 3), queue("d", 4), queue("e", 5), queue("f", 6)}, finding.RecoveryPointPinned, "f, e, d, c, b, 1 more queue with messages"},
		{recovery.Media, []observe.Pin{queue("a", 1), queue("b", 2), queue("c", 3), queue("d", 4), queue("e", 5), queue("z", 0)}, finding.RecoveryPointPinned, "e, d, c, b, a, 1 more queue without messages"},
		{recovery.Restart, []observe.Pin{unit("u"), queue("a", 1)}, finding.RecoveryPointPinned, "u"},
		{recovery.Restart, []observe.Pin{unit("1"), unit("2"), unit("3"), unit("4"), unit("5"), unit("6"), unit("7")}, finding.RecoveryPointPinned, "1, 2, 3, 4, 5, 2 more units of work"},
		{recovery.Restart, empty, "", ""},
		{recovery.Media, nil, "", ""},
	}
	for _, test := range tests {
		found := PinFindings("QM1", "media recovery point", test.kind, recovery.RequiredRange{Name: "AMQA000003"}, test.pins)
		if len(found) == 0 && test.want == "" {
			continue
		}
		want := finding.New(test.code, "QM1: the media recovery point is held at AMQA000003 by %s", test.want)
		if len(found) != 1 || found[0].Code != want.Code || found[0].Message != want.Message {
			t.Errorf("findings %v\nwant %v", found, want)
		}
	}
}
