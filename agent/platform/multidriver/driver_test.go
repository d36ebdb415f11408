package multidriver

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/transcript"
)

// A copy is placed by its number, also across the wrap from S9999999.LOG to S0000000.LOG.
// Every log uses the same names, so the place is certain only if the QMIDs match.
func TestLocateCopy(t *testing.T) {
	const logDir = "log=/var/mqm/log/QM1/"
	inv := recovery.Inventory{Incarnation: "qmid=QM1_A; " + logDir, Segments: []recovery.Segment{{ID: recovery.SegmentID{Name: "S0000001.LOG"}, From: 1002, To: 1002}}}
	for _, name := range []string{"S9990000.LOG", "other"} {
		if got, ok := locateCopy(inv, recovery.Copy{Segment: recovery.SegmentID{Name: name}}); ok {
			t.Errorf("%s was located at %+v", name, got)
		}
	}
	for incarnation, want := range map[string]recovery.Place{
		inv.Incarnation:         {End: 991, Certain: true},
		"":                      {End: 991},
		"qmid=QM1_B; " + logDir: {},
	} {
		got, ok := locateCopy(inv, recovery.Copy{Segment: recovery.SegmentID{Name: "S9999990.LOG"}, Incarnation: incarnation})
		if got != want || ok != (want.End > 0) {
			t.Errorf("%q: got %+v, %t; want %+v", incarnation, got, ok, want)
		}
	}
}

func snapshotOf(t *testing.T, changes ...string) platform.Snapshot {
	parsed, err := transcript.Parse("host", strings.NewReader(strings.NewReplacer(changes...).Replace(healthyHost)), nil)
	must(t, err)
	snapshot, err := Driver{}.Observe(t.Context(), parsed.Player(), parsed.Targets()[0], platform.Retention{})
	must(t, err)
	return snapshot
}

func TestSnapshotIdentifiesExtents(t *testing.T) {
	snapshot := snapshotOf(t, "mqm:mqm", "mqm:staff")
	id := recovery.SegmentID{QueueManager: "PAY.1", Name: "S0000129.LOG"}
	info := snapshot.Info(id)
	want := store.Metadata{First: "129", Last: "129", Incarnation: snapshot.Inventories[0].Incarnation, Mode: "-rw-rw----", Owner: "mqm", Group: "staff", Bytes: 16785408}
	if diff := cmp.Diff(want, info.Metadata); diff != "" || info.Modified.IsZero() {
		t.Error(diff, info.Modified)
	}
	for i, change := range []func(*recovery.Copy){
		func(*recovery.Copy) {},
		func(c *recovery.Copy) { c.Bytes-- },
		func(c *recovery.Copy) { c.Bytes++ },
		func(c *recovery.Copy) { c.Segment.Name = "S0000128.LOG" },
		func(c *recovery.Copy) { c.Incarnation = "qmid=other" },
		func(c *recovery.Copy) { c.Segment.QueueManager = "OTHER" },
		func(c *recovery.Copy) { c.Segment.Library = "OTHER" },
	} {
		c := recovery.Copy{Segment: id, Bytes: want.Bytes, Incarnation: want.Incarnation}
		change(&c)
		asked := c.Segment
		asked.Name = id.Name
		if copiedBy := snapshot.Info(asked).CopiedBy; (copiedBy != nil && copiedBy(c)) != (i == 0) {
			t.Errorf("wrong answer for %+v", c)
		}
	}
}

func TestSnapshotDescribesHost(t *testing.T) {
	for status, want := range map[string]string{"Running": "5 8 true", "Ended normally": "2 2 true", "Running elsewhere": "2 2 false", "Starting": "5 8 false"} {
		s := snapshotOf(t, "(Running)", "("+status+")", "=Manual", "=Manual\n LogPrimaryFiles=5\n LogSecondaryFiles=3", ">>> MQSC", ">>> ERROR MQSC")
		if got := fmt.Sprint(s.MinReserve, s.MaxReserve, s.NotLocal == ""); got != want {
			t.Errorf("%s: reserve and locality are %s, want %s", status, got, want)
		}
	}
	for _, header := range []string{">>> ERROR ", ">>> "} {
		if s := snapshotOf(t, ">>> SPACE", header+string(mq.DirID)+" PAY.1: /var/mqm/log/PAY!1/active\n>>> SPACE"); s.ResolveErr == nil {
			t.Errorf("%q without a path was accepted", header)
		}
	}
	if s := snapshotOf(t, "S0000130.LOG 1", "S0000128.LOG 9 2026-05-28T01:00:00Z mqm:mqm lrwxrwxrwx\nS0000130.LOG 1"); !s.Foreign["S0000128.LOG"] {
		t.Error("a link is not listed as foreign")
	}
}

func TestSnapshotShowsRevert(t *testing.T) {
	before := snapshotOf(t)
	history := ">>> HISTORY PAY.1: segments\nAT,KIND,LIBRARY,SEGMENT,POSITION,LINEAGE\n2026-05-27T00:00:00Z,restart,,S0000200.LOG,," + before.Lineage
	after := snapshotOf(t, ">>> SPACE", history+"\n>>> SPACE")
	if before.Reverted || !after.Reverted || after.Lineage == before.Lineage || before.Forked == "" || before.Forked == before.Lineage {
		t.Errorf("reverted %t, then %t; lineage %q, forked %q, then %q", before.Reverted, after.Reverted, before.Lineage, before.Forked, after.Lineage)
	}
}

func TestNewCopyReplacesDamagedOne(t *testing.T) {
	earlier := snapshotOf(t).Inventories[0].Incarnation + "; started=2026-01-01 00.00.00"
	manifests := ">>> STORE PAY.1: manifests\nSTORE,QUEUE_MANAGER,LIBRARY,SEGMENT,OPENED,CLOSED,FIRST,LAST,BYTES,SHA256,VERIFIED,INCARNATION\n" +
		"vault,PAY.1,,S0000129.LOG,,,129,129,16785408," + strings.Repeat("a", 64) + ",NO," + earlier
	info := snapshotOf(t, ">>> SPACE", manifests+"\n>>> SPACE").Info(recovery.SegmentID{QueueManager: "PAY.1", Name: "S0000129.LOG"})
	if info.Metadata.Incarnation != earlier {
		t.Errorf("the new copy would be stored under %q", info.Metadata.Incarnation)
	}
}
