package multi_test

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// These tests cover reverts. A revert returns the log to an older state, for example by
// restoring a backup, and the queue manager then uses extent names again. The history is
// the agent's record of what earlier runs observed. The fixtures are in fakehost_test.go.

const (
	historyColumns = "AT,KIND,LIBRARY,SEGMENT,POSITION\n"

	// These are the kinds of history row that record a revert, as they are stored.
	revertPending = "put-back-seen" // only a dry run has detected the revert
	revertHandled = "put-back"      // a run with --apply has detected it and refused to delete

	// revertTimeKey precedes the time of the last revert in an incarnation, the string
	// that identifies the log of an archived copy.
	revertTimeKey = "; life="
)

// A recovery point that is older than one in the history shows a revert. Deletion is then
// blocked, however many observations follow, until a run with --apply has handled it.
func TestRevertedLog(t *testing.T) {
	base := defaultLog() // the restart point is in extent 112
	const (
		restartIn120 = "2026-05-27T02:00:00Z,restart,,S0000120.LOG,\n"
		restartIn112 = "2026-05-27T03:00:00Z,restart,,S0000112.LOG,\n"
	)
	revertRow := func(kind string) string { return "2026-05-27T02:30:00Z," + kind + ",,S0000125.LOG,\n" }
	for _, c := range []struct {
		name, history, deleted, findings string
		reverted                         bool
	}{
		{"the restart point moved back from 120 to 112", restartIn120, "", "recovery-point-went-back", true},
		{"a later run has observed the older point too", restartIn120 + restartIn112, "", "recovery-point-went-back", true},
		{"the revert is pending, and the point has caught up", "2026-05-27T02:00:00Z,restart,,S0000110.LOG,\n" + revertRow(revertPending), "", "recovery-point-went-back", true},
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

// Copies made before the last revert are unusable. Later copies are usable, even if only
// their manifests record the revert. Extent 105 is required but not on disk, so deletion
// is possible only if its copy is usable. The current extent is 130.
func TestCopiesAcrossReverts(t *testing.T) {
	base := defaultLog()
	without105 := base.edit(t, activeDir, fileLine("S0000105.LOG"), "")
	const revertInHistory = "2026-05-27T02:30:00Z," + revertHandled + ",,S0000125.LOG,\n"
	revertedAt := func(at string) string { return defaultIncarnation + revertTimeKey + at }
	copyOf105 := func(incarnation string) string { return manifestWith(105, 16785408, "YES", incarnation) }
	for _, c := range []struct {
		name, history, copies, deleted, findings string
	}{
		{"the log was never reverted", "", copyOf105(defaultIncarnation), "S0000100-S0000103", ""},
		{"the copy was made before the revert", revertInHistory, copyOf105(defaultIncarnation), "", "copies-of-another-log"},
		{"the copy does not identify its log", revertInHistory, copyOf105(""), "", "copies-of-another-log"},
		{"the copy was made after the revert", revertInHistory, copyOf105(revertedAt("2026-05-27T02:30:00Z")), "S0000100-S0000103", ""},
		{"the copy was made between two reverts", revertInHistory, copyOf105(revertedAt("2026-05-26T02:30:00Z")), "", "copies-of-another-log"},
		{"only the copy's manifest records the revert", "", copyOf105(revertedAt("2026-05-27T02:30:00Z")), "S0000100-S0000103", ""},
		{"only a later copy's manifest records the revert", "", manifestOf(104) + copyOf105(defaultIncarnation) + manifestWith(106, 16785408, "YES", revertedAt("2026-05-27T02:30:00Z")), "", "copies-of-another-log"},
		{"a copy of unwritten extent 131 shows a second revert", revertInHistory, copyOf105(revertedAt("2026-05-27T02:30:00Z")) + manifestWith(131, 16785408, "YES", revertedAt("2026-05-27T02:30:00Z")), "", "recovery-point-went-back copies-of-another-log"},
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
// of them has a revert time.
func TestSameLogAcrossReverts(t *testing.T) {
	const revertedOn26May, revertedOn27May = defaultIncarnation + revertTimeKey + "2026-05-26T02:30:00Z", defaultIncarnation + revertTimeKey + "2026-05-27T02:30:00Z"
	for _, c := range []struct {
		a, b        string
		same, known bool
	}{
		{revertedOn26May, revertedOn26May, true, true}, {defaultIncarnation, defaultIncarnation, true, true}, {"log=/l" + revertTimeKey + "x", "log=/l" + revertTimeKey + "x", true, false},
		{revertedOn26May, revertedOn27May, false, true}, {revertedOn26May, defaultIncarnation, false, true}, {defaultIncarnation, revertedOn26May, false, true}, {revertedOn26May, "", false, true}, {"", revertedOn26May, false, true},
	} {
		if same, known := multi.SameLog(c.a, c.b); same != c.same || known != c.known {
			t.Errorf("SameLog(%q, %q) = %t, %t; want %t, %t", c.a, c.b, same, known, c.same, c.known)
		}
	}
	if dir := multi.LogDirectory(strings.TrimPrefix(revertedOn27May, "qmid=QM1_2024-01-01_12.00.00; ")); dir != "/var/mqm/log/QM1" {
		t.Errorf("LogDirectory = %q, want /var/mqm/log/QM1", dir)
	}
}
