package multi_test

import (
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
)

const (
	historyColumns = "AT,KIND,LIBRARY,SEGMENT,POSITION\n"
	// extentFileBytes is the size of an extent of defaultLog.
	extentFileBytes = 16785408
)

// The lineage beside the log, or else the ledger's latest, decides which recovery points
// and copies apply. In defaultLog the restart point is in extent 112 and the current extent
// is 130. Extent 105 is needed but not on disk, so older extents can be deleted only if its
// copy is accepted.
func TestLineage(t *testing.T) {
	const (
		original = "qmid=QM1_2024-01-01_12.00.00"
		from100  = "; timelines=2026-05-27T02:30:00Z@S0000100.LOG"
		from106  = "; timelines=2026-05-27T02:30:00Z@S0000106.LOG"
		usable   = "S0000100-S0000103"
	)
	beside := func(timelines string) string { return ",lineage,,,," + original + timelines + "\n" }
	restartIn := func(extent, timelines string) string {
		return "2026-05-27T02:00:00Z,restart,,S0000" + extent + ".LOG,," + original + timelines + "\n"
	}
	copyOf := func(number int, timelines string) string {
		return manifestWith(number, extentFileBytes, "YES", defaultIncarnation+timelines)
	}
	without105 := defaultLog().edit(t, activeDir, fileLine("S0000105.LOG"), "")
	for _, c := range []struct{ name, history, copies, deleted, findings string }{
		{"never diverged", "", copyOf(105, ""), usable, ""},
		{"the copy precedes the divergence", beside(from106), copyOf(105, "") + copyOf(131, ""), usable, ""},
		{"the copy is of the old timeline", beside(from100), copyOf(105, ""), "", "copy-ignored"},
		{"the copy is of the new timeline", beside(from100), copyOf(105, from100), usable, ""},
		{"only the ledger has the timeline", restartIn("110", from100), copyOf(105, ""), "", "copy-ignored"},
		{"the ledger last saw a replica", beside("") + restartIn("120", from100), copyOf(105, ""), usable, ""},
		{"the lineage is lost", "", copyOf(105, "") + copyOf(106, from100), "", "copy-ignored"},
		{"the restart point moved back", restartIn("120", "") + restartIn("112", ""), copyOf(105, ""), "", "recovery-point-went-back copy-ignored"},
		{"a copy of an unwritten extent", beside(from100), copyOf(105, from100) + copyOf(131, from100), "", "recovery-point-went-back copy-ignored"},
	} {
		facts := without105.with(historyQuery, "AT,KIND,LIBRARY,SEGMENT,POSITION,LINEAGE\n"+c.history).with(manifests, manifestColumns+c.copies).read(t)
		deleted := extentsWithVerdict(facts, recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.DeleteUnsaved}, recovery.Delete)
		if deleted != c.deleted || findingCodes(facts) != c.findings {
			t.Errorf("%s: deleted %q, want %q; findings %v, want %q", c.name, deleted, c.deleted, facts.Inventory.Findings, c.findings)
		}
	}
}
