package recovery

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
)

// The tests of the wording of verdicts and findings describe a log with one letter per
// segment, oldest first: s saved, o online (not saved), p partial, a absent, c current.
// Segment 0 is named LIB/0 and covers positions 10 to 19, segment 1 covers 20 to 29, and
// so on. See chain in decide_test.go.
//
// A RequiredRange is the log from a recovery point on. From is the point's position, Name
// is the name of its segment, Entry is its time, and Source is the MQ message, status
// attribute or operator's note that reported it.
//
// TestVerdictReasons checks that a verdict names every recovery point that keeps the
// segment.
func TestVerdictReasons(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sssssc"), Required: []RequiredRange{
		{Kind: Media, From: 25, Name: "1", Entry: "2026-05-02 00:10:00", Source: "AMQ7462"},
		{Kind: Restart, From: 45, Source: "AMQ7460"},
		{Kind: UnitOfWork, From: 55, Source: "UOWLOG"},
	}}
	got := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative}).Managers[0].Verdicts
	want := []Verdict{
		{Delete, "not-needed", "not needed for recovery and already saved"},
		{Keep, "needed-media", "needed by the media point in 1"},
		{Keep, "needed-media", "needed by the media point in 1"},
		{Keep, "needed-restart", "needed by the restart point and the media point in 1"},
		{Keep, "needed-restart", "needed by the restart point and the media point in 1 and the unit-of-work point"},
		{Keep, "current", "currently being written"},
	}
	for i := range want {
		if got[i] != want[i] {
			t.Errorf("segment %d:\n got %+v\nwant %+v", i, got[i], want[i])
		}
	}
}

// If two ranges of one kind include a segment, its verdict names the older range,
// whatever their order in the inventory.
func TestReasonNamesOldestRange(t *testing.T) {
	for _, order := range [][]RequiredRange{
		{{Kind: Media, From: 25, Name: "1"}, {Kind: Media, From: 35, Name: "2"}},
		{{Kind: Media, From: 25, Name: "1"}, {Kind: Media, From: 25, Name: "the same point"}},
		{{Kind: Media, From: 35, Name: "2"}, {Kind: Media, From: 25, Name: "1"}},
	} {
		inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("ssssc"), Required: append(order, rangeAt(Restart, 3))}
		got := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative}).Managers[0].Verdicts
		if got[2].Explanation != "needed by the media point in 1" {
			t.Errorf("reason for segment 2 = %q, want it to name the media point in segment 1", got[2].Explanation)
		}
	}
}

// The finding for a missing segment names the oldest recovery point that needs it,
// whatever the order of the required ranges. It does not name holds.
func TestMissingSegmentNamesOldestPoint(t *testing.T) {
	media := RequiredRange{Kind: Media, From: 15, Name: "0", Entry: "2026-05-02 00:10:00", Source: "AMQ7462"}
	published := RequiredRange{Kind: Published, From: 15, Source: "AMQJRNINF"} // the older of the restart and media recovery points
	mediaBeforeLog := RequiredRange{Kind: Media, From: 1, Entry: "2026-05-01 00:10:00", Source: "AMQ7462"}
	restart, hold := RequiredRange{Kind: Restart, From: 35, Source: "AMQ7460"}, RequiredRange{Kind: Hold, From: 1, Source: "hold 7"}
	lostText := "LIB/1 is needed by the media recovery point 0 at 2026-05-02 00:10:00 (AMQ7462), but neither on the system nor in a store"
	tests := []struct {
		required []RequiredRange
		want     string
	}{
		{[]RequiredRange{media, restart}, lostText},
		{[]RequiredRange{restart, media}, lostText},
		{[]RequiredRange{hold, restart, media}, lostText},
		{[]RequiredRange{media, published, restart}, lostText},
		{[]RequiredRange{published, restart}, "needed by the older of restart and media recovery point (AMQJRNINF)"},
		{[]RequiredRange{mediaBeforeLog, restart}, "needed by the media recovery point at 2026-05-01 00:10:00 (AMQ7462)"},
		{[]RequiredRange{restart, mediaBeforeLog}, "needed by the media recovery point at 2026-05-01 00:10:00 (AMQ7462)"},
		{[]RequiredRange{restart}, "the restart point or the media recovery point is unknown"},
	}
	for _, test := range tests {
		inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sasc"), Required: test.required}
		var texts []string
		for _, f := range Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative}).Findings {
			texts = append(texts, f.Message)
		}
		if got := strings.Join(texts, "\n"); !strings.Contains(got, test.want) {
			t.Errorf("%v:\n got %s\nwant %s", test.required, got, test.want)
		}
	}
	// Without a media recovery point, fast-startup assumes that media recovery needs
	// every segment.
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("sasc"), Required: []RequiredRange{restart}}
	found := Decide([]Inventory{inv}, RetentionRule{Strategy: FastStartup}).Findings
	if len(found) != 1 || !strings.Contains(found[0].Message, "LIB/1 is needed by an unknown recovery point, but neither on") {
		t.Errorf("findings = %+v, want one that names an unknown recovery point", found)
	}
}

// The finding names the affected ranges and the recoveries that would fail.
func TestMissingSegmentNamesImpact(t *testing.T) {
	restart := RequiredRange{Kind: Restart, From: 35, Name: "2", Source: "RECLOG"}
	media := RequiredRange{Kind: Media, From: 15, Name: "0", Source: "MEDIALOG"}
	backup := RequiredRange{Kind: DataBackup, From: 15, Name: "0", Source: "note 17"}
	replay := RequiredRange{Kind: Replay, From: 25, Name: "1", Source: "note 18"} // not yet replayed by a backup queue manager
	tests := []struct {
		name     string
		chain    string
		required []RequiredRange
		strategy Strategy
		copied   []int // indexes of the segments that have a copy in a store
		want     string
	}{
		{"a segment that a restart needs is only in the store", "ssasc", []RequiredRange{media, restart}, FastStartup, []int{2},
			"LIB/2 is needed by the restart point 2 (RECLOG), but only in a store, although fast-startup guarantees recovery without a restore: the next start of the queue manager would fail"},
		{"the same segment under conservative, which also guarantees media recovery", "ssasc", []RequiredRange{media, restart}, Conservative, []int{2},
			"LIB/2 is needed by the restart point 2 (RECLOG) and the media recovery point 0 (MEDIALOG), but only in a store, although conservative guarantees recovery without a restore: the next start of the queue manager would fail, and media recovery would fail"},
		{"only media recovery reads the segment", "sassc", []RequiredRange{media, restart}, Conservative, []int{1},
			"LIB/1 is needed by the media recovery point 0 (MEDIALOG), but only in a store, although conservative guarantees recovery without a restore: media recovery would fail"},
		{"a backup needs the segment", "asssc", []RequiredRange{backup, restart, {Kind: Media, From: 35, Source: "MEDIALOG"}}, Conservative, nil,
			"LIB/0 is needed by the data-backup recovery point 0 (note 17), but neither on the system nor in a store: the backup could not be rolled forward"},
		{"a backup and a backup queue manager need the segment", "sassc", []RequiredRange{backup, replay, restart, {Kind: Media, From: 35, Source: "MEDIALOG"}}, Conservative, nil,
			"LIB/1 is needed by the data-backup recovery point 0 (note 17) and the replay recovery point 1 (note 18), but neither on the system nor in a store: the backup could not be rolled forward, and the backup queue manager could not be brought up to date"},
		{"several segments are lost", "aassc", []RequiredRange{media, restart}, Conservative, nil,
			"at least 2 segments from LIB/0 to LIB/1 are needed by the media recovery point 0 (MEDIALOG), but neither on the system nor in a store: media recovery would fail"},
		{"the segment is incomplete", "sspsc", []RequiredRange{media, restart}, FastStartup, nil,
			"LIB/2 is needed by the restart point 2 (RECLOG) and the media recovery point 0 (MEDIALOG), but partial on the system and not in a store: the next start of the queue manager would fail, and media recovery would fail"},
		{"the segment is in the store, as the strategy allows", "sassc", []RequiredRange{media, restart}, FastStartup, []int{1},
			"LIB/1 is in a store and must be restored before a recovery from the media recovery point 0 (MEDIALOG)"},
	}
	for _, test := range tests {
		inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain(test.chain), Required: test.required}
		withCopies(test.copied...)(&inv)
		found := Decide([]Inventory{inv}, RetentionRule{Strategy: test.strategy, Unsaved: DeleteUnsaved}).Findings
		if len(found) != 1 || found[0].Message != "QM: "+test.want {
			t.Errorf("%s:\n got %+v\nwant %s", test.name, found, test.want)
		}
	}
}

// A special remedy is given only where it is enough. Segment 0 is absent, and the case's
// ranges need it.
func TestRemedyForAbsentSegment(t *testing.T) {
	const endNote, recordImages = "end the note", "Do not restore"
	needs := func(kind RangeKind) func(*Inventory) { return withRanges(rangeAt(kind, 0)) }
	copied := withCopies(0)
	type changes = []func(*Inventory)
	for name, test := range map[string]struct {
		changes changes
		want    string
	}{
		"lost for a backup":                {changes{needs(DataBackup)}, endNote},
		"lost for a replay, and held":      {changes{needs(Replay), needs(Hold)}, endNote},
		"lost for media recovery too":      {changes{needs(DataBackup), needs(Media)}, ""},
		"stored for media recovery":        {changes{copied, needs(Media), needs(Published)}, recordImages},
		"stored for a replay too":          {changes{copied, needs(Media), needs(Replay)}, ""},
		"stored, but an object is damaged": {changes{copied, needs(Media), withFinding(finding.ObjectDamaged)}, ""},
		"stored, but data is missing":      {changes{copied, needs(Media), withFinding(finding.NoResponse)}, ""},
		"stored, perhaps for a restart":    {changes{copied, func(inv *Inventory) { inv.Required = nil }, needs(Published)}, ""},
	} {
		inv := Inventory{Segments: chain("ac"), Required: []RequiredRange{rangeAt(Restart, 1), rangeAt(Media, 1)}}
		for _, change := range test.changes {
			change(&inv)
		}
		remedy := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative}).Findings[0].Remedy
		for _, special := range []string{endNote, recordImages} {
			if strings.Contains(remedy, special) != (special == test.want) {
				t.Errorf("%s: remedy %q, want %q", name, remedy, test.want)
			}
		}
	}
}

// In a queue-sharing group, each member's loss is a problem of its own.
func TestFindingNamesMember(t *testing.T) {
	for kind, want := range map[SegmentKind]string{Extents: "", LogDataSets: "QM"} {
		inv := Inventory{QueueManager: "QM", SegmentKind: kind, Segments: chain("ac"), Required: []RequiredRange{rangeAt(Restart, 1)}}
		got := Decide([]Inventory{inv}, RetentionRule{Strategy: FastStartup}).Findings[0]
		if got.Object != want || strings.Contains(got.Remedy, "end the note") {
			t.Errorf("got %+v, want the object %q and the usual remedy", got, want)
		}
	}
}

func TestReasonOfOldestNeededSegment(t *testing.T) {
	for _, test := range []struct {
		reported string // the segment that MQ names for the media recovery point
		strategy Strategy
		want     string
	}{
		{"1", Conservative, "needed by the media point in 1 (its entry may be in 0)"},
		{"9", Conservative, "needed by the media point in 9"},
		{"0", FastStartup, "needed for media recovery; the queue manager removes or reuses it when it is no longer needed"},
	} {
		inv := Inventory{Remover: ByManager, Segments: chain("sc"), Required: []RequiredRange{rangeAt(Restart, 1), {Kind: Media, From: 15, Name: test.reported}}}
		if got := Decide([]Inventory{inv}, RetentionRule{Strategy: test.strategy}).Managers[0].Verdicts[0].Explanation; got != test.want {
			t.Errorf("got %q, want %q", got, test.want)
		}
	}
}

// Segments 0 and 3 were never saved, so they are kept. Segments are deleted oldest first,
// so the saved segments 1, 2 and 4 must name segment 0 as the one that blocks them.
func TestBlockedVerdictNamesOldestUnsavedSegment(t *testing.T) {
	inv := Inventory{QueueManager: "QM", Ordered: true, Segments: chain("ossosc"), Required: []RequiredRange{rangeAt(Restart, 5), rangeAt(Media, 5)}}
	verdicts := Decide([]Inventory{inv}, RetentionRule{Strategy: Conservative}).Managers[0].Verdicts
	for _, i := range []int{1, 2, 4} {
		if want := "blocked by LIB/0: segments are deleted oldest first"; verdicts[i].Explanation != want {
			t.Errorf("reason for segment %d = %q, want %q", i, verdicts[i].Explanation, want)
		}
	}
}
