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
		{"it is lost after two divergences", "", copyOf(105, "") + copyOf(107, from106) + copyOf(106, from100), "", "copy-ignored"},
		{"the lineage is another queue manager's", ",lineage,,,,qmid=OTHER\n", manifestWith(105, extentFileBytes, "YES", "qmid=OTHER"), "", "copy-ignored"},
		{"it moved back from its furthest place", restartIn("110", "") + restartIn("120", ""), copyOf(105, ""), "", "recovery-point-went-back copy-ignored"},
		{"the copy of the current extent is listed last", beside(from100), copyOf(99, "") + copyOf(105, "") + copyOf(130, from100), "", "recovery-point-went-back copy-ignored"},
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

// Copies before FirstCopy are not listed, and a new timeline must not disown older ones.
func TestFirstCopyAndFork(t *testing.T) {
	const lineage = "qmid=QM1_2024-01-01_12.00.00; timelines=a@S0000010.LOG,b@S0000020.LOG"
	const history = "AT,KIND,SEGMENT,LINEAGE\n,lineage,,\"" + lineage + ",c@S0000100.LOG\"\n"
	noted := func(extent string) fakeHost {
		return defaultLog().with(notes, "ID,AT,KIND,SEGMENT\n1,2026-05-20T02:00:00Z,data-backup,S0000102.LOG\n2,2026-05-20T02:00:00Z,data-backup,"+extent)
	}
	for want, hosts := range map[string][]fakeHost{
		"S0000100.LOG": {defaultLog().with(activeDir, extentLines(101, 132)+extentLines(100, 100))},
		"S0000090.LOG": {noted("S0000090.LOG"), defaultLog().edit(t, qmstatus, "S0000104", "S0000090"), defaultLog().edit(t, qmstatus, "S0000112", "S0000090")},
		"": {
			noted("nonsense"), noted("S0000140.LOG"), noted("R0000102.LOG"), noted("S9999990.LOG"),
			defaultLog().with(holds, "ID,UNTIL,SEGMENT,REASON\n1,,,audit"),
			defaultLog().edit(t, qmstatus, "RUNNING", "QUIESCING"),
			defaultLog().edit(t, qmstatus, "S0000104.LOG", " "),
		},
	} {
		for i, h := range hosts {
			facts := h.with(historyQuery, history).read(t)
			if facts.FirstCopy != want || facts.Forked != lineage+",2026-05-28T00:00:00Z@S0000100.LOG" {
				t.Errorf("case %d of %q: got %q and the fork %s", i, want, facts.FirstCopy, facts.Forked)
			}
		}
	}
}
