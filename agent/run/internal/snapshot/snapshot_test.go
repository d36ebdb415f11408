package snapshot

import (
	"testing"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

func TestDirectoryChangesDuringRun(t *testing.T) {
	in := func(dir observe.DirectoryID) Snapshot {
		inventory := recovery.Inventory{Segments: []recovery.Segment{{State: recovery.Current}}}
		return New(platform.Snapshot{Inventories: []recovery.Inventory{inventory}, RealDirectory: dir})
	}
	planned := observe.DirectoryID{Inode: "1", Path: "/a"}
	for _, dir := range []observe.DirectoryID{planned, {Inode: "2", Path: "/a"}, {Inode: "1", Path: "/b"}, {}} {
		if why := Discontinuity(in(planned).WithoutSegments(), in(dir)); (why == "") != (dir == planned) {
			t.Errorf("%v: got %q", dir, why)
		}
	}
}
