package storeadmin

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// newEntry returns a store entry for a copy of a segment of QM1. incarnation identifies
// the log, which changes when a queue manager is re-created. opened is the attach time of
// a journal receiver, or empty for an extent. createdUnix is when the copy was made, in
// Unix seconds.
func newEntry(segment, incarnation, opened string, createdUnix int) Copy {
	return Copy{
		QueueManager: "QM1", Segment: segment, Incarnation: incarnation, Opened: opened, Closed: opened, Created: time.Unix(int64(createdUnix), 0).UTC(),
	}
}

func segmentNames(list []Copy) string {
	var names []string
	for _, e := range list {
		names = append(names, e.Manifest.Segment)
	}
	return strings.Join(names, " ")
}

func TestSortOldestFirst(t *testing.T) {
	for name, test := range map[string]struct {
		list []Copy
		want string
	}{
		"extent numbers wrap around": {[]Copy{newEntry("S0000000.LOG", "qmid=1", "", 9), newEntry("S9999998.LOG", "qmid=1", "", 8), newEntry("S9999999.LOG", "qmid=1", "", 3), newEntry("S0000001.LOG", "qmid=1", "", 1)},
			"S9999998.LOG S9999999.LOG S0000000.LOG S0000001.LOG"},
		"the log of a re-created queue manager comes last": {[]Copy{newEntry("S0000000.LOG", "qmid=2", "", 20), newEntry("S0000007.LOG", "qmid=1", "", 10), newEntry("S0000006.LOG", "qmid=1", "", 11)},
			"S0000006.LOG S0000007.LOG S0000000.LOG"},
		"receivers are sorted by attach time": {[]Copy{newEntry("AMQA000001", "", "2026-05-27-14.00.00.000000", 1), newEntry("AMQA000002", "", "2026-05-27-13.00.00.000000", 2)},
			"AMQA000002 AMQA000001"},
	} {
		sortOldestFirst(test.list)
		if got := segmentNames(test.list); got != test.want {
			t.Errorf("%s: sorted order %s, want %s", name, got, test.want)
		}
	}
}

// Consecutive extents of one log are sorted correctly, whatever their initial order and
// the times at which they were copied.
func TestSortShuffledExtents(t *testing.T) {
	random := testrun.Rand(0)
	for attempt := range 100 {
		from, n := random.IntN(10_000_000), 1+random.IntN(30)
		if attempt%2 == 0 {
			// Start near the highest extent number, so that the numbers may wrap around.
			from = 9_999_999 - random.IntN(n)
		}
		var list []Copy
		var want []string
		for i := range n {
			want = append(want, mq.ExtentName(from+i))
			list = append(list, newEntry(want[i], "qmid=1", "", random.IntN(100)))
		}
		random.Shuffle(n, func(i, j int) { list[i], list[j] = list[j], list[i] })
		sortOldestFirst(list)
		if got := segmentNames(list); got != strings.Join(want, " ") {
			t.Fatalf("sorted order %s, want %s", got, want)
		}
	}
}

// A copy that is pruned during a verification is not a problem, but a store that is
// unmounted is.
func TestCopyDisappearsDuringVerification(t *testing.T) {
	vault, err := dirstore.New(dirstore.Config{Name: "vault", Path: t.TempDir() + "/vault"})
	if err != nil {
		t.Fatal(err)
	}
	segment := recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: "S0000100.LOG"}, State: recovery.Online}
	stored, err := vault.Put(t.Context(), segment, store.Metadata{}, strings.NewReader("log"))
	if err != nil {
		t.Fatal(err)
	}
	s := Stores{ByName: map[string]store.Store{"vault": vault}, Targets: []mq.Target{{Name: "QM1"}}}
	listed := s.listSegments(t.Context(), "")

	if err := vault.Prune(t.Context(), stored, time.Now()); err != nil {
		t.Fatal(err)
	}
	if list, err := s.verify(t.Context(), listed, ""); err != nil || len(list.Copies)+len(list.Alarms) != 0 {
		t.Errorf("after pruning: got %+v, problems %v, error %v; want none", list, list.Alarms, err)
	}

	if err := os.RemoveAll(vault.Path()); err != nil {
		t.Fatal(err)
	}
	if list, err := s.verify(t.Context(), listed, ""); err != nil || len(list.Alarms) != 1 {
		t.Errorf("without the store: got problems %v, error %v; want one problem", list.Alarms, err)
	}
}
