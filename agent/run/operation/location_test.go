package operation

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

func TestSameDirectory(t *testing.T) {
	own := ledger.LogLocation{Machine: "a", Path: "/log", Incarnation: "qmid=1; started=1"}
	for name, test := range map[string]struct {
		machine, path, incarnation string
		want                       bool
	}{
		"second label":              {"a", "/log", "qmid=1; started=2", true},
		"link of another manager":   {"a", "/link", "qmid=2; started=2", true},
		"other container":           {"a", "/log", "qmid=2; started=2", false},
		"other name of the machine": {"b", "/log", "qmid=1; started=1", true},
		"clone":                     {"b", "/log", "qmid=1; started=2", false},
	} {
		other := ledger.LogLocation{Machine: test.machine, Path: test.path, Incarnation: test.incarnation}
		if got := isSameDirectory(own, other, drivers.For(mq.Target{Platform: mq.Multiplatforms})); got != test.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestOlderCopyOfLogIsNotTheLog(t *testing.T) {
	at := func(second int64) time.Time { return time.Unix(second, 0) }
	last := ledger.LogLocation{Previous: ledger.ExtentTime{Name: "previous", Modified: at(10)}, Current: ledger.ExtentTime{Name: "current", Modified: at(20)}}
	for _, test := range []struct {
		extents map[string]time.Time
		want    bool
	}{
		{map[string]time.Time{"previous": at(10), "current": at(21)}, true},
		{map[string]time.Time{"previous": at(11), "current": at(21)}, false},
		{map[string]time.Time{"previous": at(9), "current": at(21)}, false},
		{map[string]time.Time{"previous": at(10)}, false},
		{map[string]time.Time{"current": at(21)}, true},
		{map[string]time.Time{"current": at(19)}, false},
	} {
		snap := snapshot.New(platform.Snapshot{Inventories: make([]recovery.Inventory, 1)})
		snap.Info = func(id recovery.SegmentID) platform.SegmentInfo {
			return platform.SegmentInfo{Modified: test.extents[id.Name]}
		}
		if got := hasSameExtents(last, snap); got != test.want {
			t.Errorf("%v: got %t", test.extents, got)
		}
	}
}
