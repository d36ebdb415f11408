package multi_test

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// These tests cover reverts. A revert returns the log to an older state, for example by
// restoring a backup, and the queue manager then uses extent names again. An archived
// copy from before the revert can thus have the right name and the wrong content.
//
// Reverts are recorded in two places:
//
//   - The history is the agent's record of what earlier runs observed. The tests give it
//     as CSV rows; a row of kind "restart" names the extent that held the restart point.
//   - Each archived copy has a manifest that contains an incarnation: a string that
//     identifies the log, and that includes the time of the log's last revert.
//
// The fixtures are in fakehost_test.go.

const (
	historyColumns = "AT,KIND,LIBRARY,SEGMENT,POSITION\n"

	// These are the kinds of history row that record a revert, as they are stored.
	revertPending = "put-back-seen" // only a dry run has detected the revert
	revertHandled = "put-back"      // a run with --apply has detected it and refused to delete

	// revertTimeKey precedes the time of the last revert in an incarnation.
	revertTimeKey = "; life="
	// extentFileBytes is the size of an extent of defaultLog.
	extentFileBytes = 16785408
)

// If the restart point is now older than one in the history, the log was reverted.
// Deletion is then blocked, however many dry runs follow, until a run with --apply has
// recorded the revert as handled.
func TestRevertedLog(t *testing.T) {
	base := defaultLog() // the restart point is in extent 112
	const (
		restartIn120 = "2026-05-27T02:00:00Z,restart,,S0000120.LOG,\n"
		restartIn112 = "2026-05-27T03:00:00Z,restart,,S0000112.LOG,\n"
	)
	revertRow := func(kind string) string { return "2026-05-27T02:30:00Z," + kind + ",,S0000125.LOG,\n" }
	for _, c := range []struct {
		name, history, deleted, findings string // deleted: the extents eligible for deletion
		reverted                         bool
	}{
		{"the restart point moved back from 120 to 112", restartIn120, "", "recovery-point-went-back", true},
		{"a later run has observed the older point too", restartIn120 + restartIn112, "", "recovery-point-went-back", true},
		{"a dry run saw a revert; the restart point is no longer behind the history", "2026-05-27T02:00:00Z,restart,,S0000110.LOG,\n" + revertRow(revertPending), "", "recovery-point-went-back", true},
		{"an apply has handled the revert", restartIn120 + revertRow(revertHandled) + restartIn112, defaultDeleted, "", false},
		{"the revert was pending and then handled", restartIn120 + "2026-05-27T02:20:00Z," + revertPending + ",,S0000125.LOG,\n" + revertRow(revertHandled), defaultDeleted, "", false},
		{"the log was reverted again after a handled revert", revertRow(revertHandled) + "2026-05-27T03:00:00Z,restart,,S0000121.LOG,\n", "", "recovery-point-went-back", true},
	} {
		facts := base.with(historyQuery, historyColumns+c.history).read(t)
		if deletedExtents(facts) != c.deleted || findingCodes(facts) != c.findings || facts.Reverted != c.reverted {
			t.Errorf("%s: deleted %q, want %q; reverted %t, want %t; findings %v, want %q",
				c.name, deletedExtents(facts), c.deleted, facts.Reverted, c.reverted, facts.Inventory.Findings, c.findings)
		}
	}
}

// A copy can replace a missing extent only if it was made after the last revert. That
// holds even if the revert is recorded only in a manifest and not in the history.
//
// Extent 105 is required but not on disk, so older extents can be deleted only if its
// copy is accepted. The current extent is 130, so a copy of extent 131 shows that the log
// was once further ahead.
func TestCopiesAcrossReverts(t *testing.T) {
	base := defaultLog()
	without105 := base.edit(t, activeDir, fileLine("S0000105.LOG"), "")
	const revertInHistory = "2026-05-27T02:30:00Z," + revertHandled + ",,S0000125.LOG,\n"
	revertedAt := func(at string) string { return defaultIncarnation + revertTimeKey + at }
	copyOf105 := func(incarnation string) string { return manifestWith(105, extentFileBytes, "YES", incarnation) }
	for _, c := range []struct {
		name, history, copies, deleted, findings string
	}{
		{"the log was never reverted", "", copyOf105(defaultIncarnation), "S0000100-S0000103", ""},
		{"the copy was made before the revert", revertInHistory, copyOf105(defaultIncarnation), "", "copies-of-another-log"},
		{"the copy does not identify its log", revertInHistory, copyOf105(""), "", "copies-of-another-log"},
		{"the copy was made after the revert", revertInHistory, copyOf105(revertedAt("2026-05-27T02:30:00Z")), "S0000100-S0000103", ""},
		{"the copy was made between two reverts", revertInHistory, copyOf105(revertedAt("2026-05-26T02:30:00Z")), "", "copies-of-another-log"},
		{"only the copy's manifest records the revert", "", copyOf105(revertedAt("2026-05-27T02:30:00Z")), "S0000100-S0000103", ""},
		{"only a later copy's manifest records the revert", "", manifestOf(104) + copyOf105(defaultIncarnation) + manifestWith(106, extentFileBytes, "YES", revertedAt("2026-05-27T02:30:00Z")), "", "copies-of-another-log"},
		{"a copy of unwritten extent 131 shows a second revert", revertInHistory, copyOf105(revertedAt("2026-05-27T02:30:00Z")) + manifestWith(131, extentFileBytes, "YES", revertedAt("2026-05-27T02:30:00Z")), "", "recovery-point-went-back copies-of-another-log"},
		{"a copy of unwritten extent 131 predates the revert", revertInHistory, copyOf105(revertedAt("2026-05-27T02:30:00Z")) + manifestOf(131), "S0000100-S0000103", ""},
	} {
		facts := without105.with(historyQuery, historyColumns+c.history).with(manifests, manifestColumns+c.copies).read(t)
		deleted := extentsWithVerdict(facts, recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.DeleteUnsaved}, recovery.Delete)
		if deleted != c.deleted || findingCodes(facts) != c.findings {
			t.Errorf("%s: deleted %q, want %q; findings %v, want %q", c.name, deleted, c.deleted, facts.Inventory.Findings, c.findings)
		}
	}
}

// Two incarnations belong to different logs if their revert times differ, or if only one
// of them has a revert time. In the cases, known is false if the incarnations give no
// evidence either way.
func TestSameLogAcrossReverts(t *testing.T) {
	const revertedOn26May, revertedOn27May = defaultIncarnation + revertTimeKey + "2026-05-26T02:30:00Z", defaultIncarnation + revertTimeKey + "2026-05-27T02:30:00Z"
	for _, c := range []struct {
		a, b        string
		same, known bool
	}{
		{a: revertedOn26May, b: revertedOn26May, same: true, known: true},
		{a: defaultIncarnation, b: defaultIncarnation, same: true, known: true},
		{a: "log=/l" + revertTimeKey + "x", b: "log=/l" + revertTimeKey + "x", same: true, known: false},
		{a: revertedOn26May, b: revertedOn27May, same: false, known: true},
		{a: revertedOn26May, b: defaultIncarnation, same: false, known: true},
		{a: defaultIncarnation, b: revertedOn26May, same: false, known: true},
		{a: revertedOn26May, b: "", same: false, known: true},
		{a: "", b: revertedOn26May, same: false, known: true},
	} {
		if same, known := multi.SameLog(c.a, c.b); same != c.same || known != c.known {
			t.Errorf("SameLog(%q, %q) = %t, %t; want %t, %t", c.a, c.b, same, known, c.same, c.known)
		}
	}
	// The log directory can be read from an incarnation that has a revert time and no
	// queue manager ID.
	if dir := multi.LogDirectory(strings.TrimPrefix(revertedOn27May, "qmid=QM1_2024-01-01_12.00.00; ")); dir != "/var/mqm/log/QM1" {
		t.Errorf("LogDirectory = %q, want /var/mqm/log/QM1", dir)
	}
}
