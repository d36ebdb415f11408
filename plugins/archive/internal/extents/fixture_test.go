package extents

import (
	"fmt"
	"testing"

	"github.com/mqhk/mqhk/plugins/sdk/schema"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// newLog returns a linear log of QM1 with one extent per given state, numbered from 100.
// Extent 100 has log position 1, extent 101 position 2, and so on. The restart recovery
// point is in the second-last extent, and the media recovery point in the extent numbered
// mediaExtent. The state Online means on disk, Saved means on disk and marked as
// archived, and Absent means removed from disk.
func newLog(mediaExtent int, states ...recovery.State) multi.ExtentFacts {
	facts := multi.ExtentFacts{
		Inventory: recovery.Inventory{QueueManager: "QM1", Incarnation: "qmid=QM1_2", Ordered: true, WeakestStrategy: recovery.FastStartup},
		// InUse and Utilised are -1 for "not reported".
		Log: multi.Log{
			Directory: "/var/mqm/log/QM1/active", Type: multi.Linear, Management: multi.Manual, InUse: -1, Utilised: -1,
			Media: mq.ExtentName(mediaExtent), Restart: mq.ExtentName(100 + len(states) - 2), Current: mq.ExtentName(100 + len(states) - 1),
		},
	}
	for i, state := range states {
		position := recovery.Position(i + 1)
		facts.Inventory.Segments = append(facts.Inventory.Segments, recovery.Segment{
			ID: extentID(100 + i), From: position, To: position, State: state, Bytes: extentBytes, Fingerprint: fmt.Sprintf("bytes=16785408 %d", i),
		})
		facts.Extents = append(facts.Extents, multi.Extent{Name: mq.ExtentName(100 + i), Number: 100 + i, Bytes: extentBytes})
	}
	facts.Inventory.Required = []recovery.RequiredRange{
		{Kind: recovery.Restart, From: recovery.Position(len(states) - 1), Name: facts.Log.Restart, Source: "RECLOG of DISPLAY QMSTATUS"},
		{Kind: recovery.Media, From: recovery.Position(mediaExtent - 99), Name: facts.Log.Media, Source: "MEDIALOG of DISPLAY QMSTATUS"},
	}
	return facts
}

// extentBytes is the size of an extent: 4096 pages and two header pages, of 4 KiB each.
const extentBytes = 16785408

func extentID(number int) recovery.SegmentID {
	return recovery.SegmentID{QueueManager: "QM1", Name: mq.ExtentName(number)}
}

// newTestPlanner makes the retention decision for a log and returns a planner for it.
func newTestPlanner(facts multi.ExtentFacts, request sdk.Request) planner {
	request.Target = mq.Target{Name: "QM1", Platform: mq.Multiplatforms}
	manager := recovery.Decide([]recovery.Inventory{facts.Inventory}, request.Retention).Managers[0]
	return planner{facts: facts, manager: manager, request: request}
}

// newRequest returns a request for QM1 with the conservative strategy and the given
// settings.
func newRequest(t *testing.T, settings map[string]any) sdk.Request {
	t.Helper()
	config, err := schema.New(schema.Schema{Fields: Fields()}, settings)
	if err != nil {
		t.Fatal(err)
	}
	return sdk.Request{Config: config, Round: 1, Target: mq.Target{Name: "QM1", Platform: mq.Multiplatforms},
		Retention: recovery.RetentionRule{Strategy: recovery.Conservative, Unsaved: recovery.DeleteUnsaved}}
}
