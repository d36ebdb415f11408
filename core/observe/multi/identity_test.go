package multi_test

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// startedAt returns an incarnation, the string that identifies the log from which a copy
// was made. Its log start (LOGSTRDA and LOGSTRL of DISPLAY QMSTATUS) is on the given day
// of May 2026 at LSN 0:0:lsn:0.
func startedAt(day, lsn string) string {
	return "qmid=QM1_2024-01-01_12.00.00; log=/old/QM1; begun=2026-05-" + day + " 12:00:00 <0:0:" + lsn + ":0>"
}

// restarted returns defaultLog after a restart on 27 May at LSN 0:0:90:0.
func restarted(t *testing.T) fakeHost {
	t.Helper()
	return defaultLog().edit(t, qmstatus, "LOGSTRDA(2024-01-01)", "LOGSTRDA(2026-05-27)").edit(t, qmstatus, "0:0:0:4820", "<0:0:90:0>")
}

// The reported log start changes at a restart. Archived copies stay valid across
// restarts, but not across a cold start, which begins a new log. The arguments of row are
// the extent number, and the day and LSN of the log start when the copy was made.
func TestCopiesAcrossLogStarts(t *testing.T) {
	row := func(number int, day, lsn string) string {
		return manifestWith(number, 16785408, "YES", startedAt(day, lsn))
	}
	for _, c := range []struct{ name, rows, valid, findings string }{
		{"restarts and a move", row(105, "01", "9") + row(105, "02", "40") + row(106, "03", "50"), "105 105 106", ""},
		{"lower LSN", row(105, "01", "100"), "", "recovery-point-went-back"},
		{"same LSN written later", row(105, "01", "90"), "", "recovery-point-went-back"},
		{"clock set back", row(105, "28", "40"), "105", ""},
		{"past cold start, by LSN", row(105, "01", "100") + row(106, "03", "2") + row(107, "04", "40"), "106 107", ""},
		{"time zone changed", row(105, "02", "9") + row(106, "01", "40"), "105 106", ""},
		{"past cold start, by extent number", row(105, "01", "2") + row(140, "01", "2") + row(106, "02", "40"), "106", ""},
		{"past cold start, by content", row(105, "01", "2") + strings.Replace(row(106, "01", "2"), "6f1e", "abcd", 1) + row(106, "02", "40"), "106", ""},
		{"past cold start, evidence pruned", row(105, "01", "2") + strings.Replace(row(106, "03", "40"), ">", ">; since=2026-05-02T12:00:00", 1), "106", ""},
	} {
		facts := restarted(t).with(manifests, manifestColumns+c.rows).read(t)
		var valid []string
		for _, stored := range facts.Inventory.Copies {
			valid = append(valid, stored.From)
		}
		if got := strings.Join(valid, " "); got != c.valid || findingCodes(facts) != c.findings {
			t.Errorf("%s: valid copies %q, want %q; findings %v", c.name, got, c.valid, facts.Inventory.Findings)
		}
	}
}

func TestHistoryAndNotesSurviveRestart(t *testing.T) {
	facts := restarted(t).with(historyQuery, historyColumns+"2026-05-20T02:00:00Z,restart,,S0000120.LOG,\n").read(t)
	if !facts.Reverted {
		t.Error("a recovery point seen before the restart was ignored")
	}
	facts = restarted(t).with(notes, "ID,AT,KIND,SEGMENT\n1,2026-05-20T02:00:00Z,data-backup,S0000102.LOG\n").read(t)
	if got := deletedExtents(facts); findingCodes(facts) != "" || !strings.HasPrefix(got, "S0000100") {
		t.Errorf("note made before the restart: eligible %q, findings %v", got, facts.Inventory.Findings)
	}
}

func TestContinuesLog(t *testing.T) {
	before := startedAt("01", "40")
	for later, want := range map[string]bool{
		before:                                     true,
		startedAt("02", "50"):                      true,
		startedAt("02", "2"):                       false,
		before + "; life=2026-05-02T00:00:00Z":     false,
		strings.Replace(before, "2024", "2025", 1): false,
		"": false,
	} {
		if got := multi.ContinuesLog(before, later); got != want {
			t.Errorf("%q: got %t", later, got)
		}
	}
	if multi.ContinuesLog("QMA/AMQAJRN", "QMA/AMQBJRN") {
		t.Error("two journals were taken for one")
	}
}

const historyColumns = "AT,KIND,LIBRARY,SEGMENT,POSITION\n"

// If a recovery point is older than one in the history, the log was reverted to an older
// state, for example by a restore. Deletion is then blocked, however many observations
// follow, until one run that is not a dry run has refused to delete and recorded the
// revert. The history stores that as "put-back", and a revert seen only by a dry run as
// "put-back-seen".
func TestRevertedLog(t *testing.T) {
	base := defaultLog() // RECLOG 112, MEDIALOG 104
	const (
		before = "2026-05-27T02:00:00Z,restart,,S0000120.LOG,\n"
		after  = "2026-05-27T03:00:00Z,restart,,S0000112.LOG,\n"
	)
	row := func(kind string) string { return "2026-05-27T02:30:00Z," + kind + ",,S0000125.LOG,\n" }
	for _, c := range []struct {
		name, rows, deleted, findings string
		reverted                      bool
	}{
		{"point went back", before, "", "recovery-point-went-back", true},
		{"observed again since", before + after, "", "recovery-point-went-back", true},
		{"seen by a dry run, point has caught up", "2026-05-27T02:00:00Z,restart,,S0000110.LOG,\n" + row("put-back-seen"), "", "recovery-point-went-back", true},
		{"acknowledged by a run", before + row("put-back") + after, defaultDeleted, "", false},
		{"seen by a dry run, then acknowledged", before + "2026-05-27T02:20:00Z,put-back-seen,,S0000125.LOG,\n" + row("put-back"), defaultDeleted, "", false},
		{"reverted again", row("put-back") + "2026-05-27T03:00:00Z,restart,,S0000121.LOG,\n", "", "recovery-point-went-back", true},
	} {
		facts := base.with(historyQuery, historyColumns+c.rows).read(t)
		if deletedExtents(facts) != c.deleted || findingCodes(facts) != c.findings || facts.Reverted != c.reverted {
			t.Errorf("%s: deleted %q, findings %v, reverted %t", c.name, deletedExtents(facts), facts.Inventory.Findings, facts.Reverted)
		}
	}
}

// A reset is a recorded revert of the log to an older state, after which extent names are
// reused. Copies made before a reset are unusable. Later copies are usable, even if only
// their manifests record the reset. The history stores a reset as a "put-back" row, and a
// manifest as "life=TIME" in its incarnation (the string that identifies the log).
func TestCopiesAcrossResets(t *testing.T) {
	base := defaultLog()
	lost := base.edit(t, activeDir, fileLine("S0000105.LOG"), "")
	const row = "2026-05-27T02:30:00Z,put-back,,S0000125.LOG,\n"
	resetAt := func(at string) string { return defaultIncarnation + "; life=" + at }
	copyOf := func(incarnation string) string { return manifestWith(105, 16785408, "YES", incarnation) }
	for _, c := range []struct {
		name, rows, copies, deleted, findings string
	}{
		{"never reset", "", copyOf(defaultIncarnation), "S0000100-S0000103", ""},
		{"made before the reset", row, copyOf(defaultIncarnation), "", "copies-of-another-log"},
		{"no incarnation", row, copyOf(""), "", "copies-of-another-log"},
		{"made after the reset", row, copyOf(resetAt("2026-05-27T02:30:00Z")), "S0000100-S0000103", ""},
		{"made after an earlier reset", row, copyOf(resetAt("2026-05-26T02:30:00Z")), "", "copies-of-another-log"},
		{"reset recorded only in the manifest", "", copyOf(resetAt("2026-05-27T02:30:00Z")), "S0000100-S0000103", ""},
		{"reset recorded only in a later manifest", "", manifestOf(104) + copyOf(defaultIncarnation) + manifestWith(106, 16785408, "YES", resetAt("2026-05-27T02:30:00Z")), "", "copies-of-another-log"},
		{"ahead, made after the reset", row, copyOf(resetAt("2026-05-27T02:30:00Z")) + manifestWith(131, 16785408, "YES", resetAt("2026-05-27T02:30:00Z")), "", "recovery-point-went-back copies-of-another-log"},
		{"ahead, made before the reset", row, copyOf(resetAt("2026-05-27T02:30:00Z")) + manifestOf(131), "S0000100-S0000103", ""},
	} {
		facts := lost.with(historyQuery, historyColumns+c.rows).with(manifests, manifestColumns+c.copies).read(t)
		deleted := extentsWithVerdict(facts, recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.DeleteUnsaved}, recovery.Delete)
		if deleted != c.deleted || findingCodes(facts) != c.findings {
			t.Errorf("%s: deleted %q, findings %v", c.name, deleted, facts.Inventory.Findings)
		}
	}
}

// The "life=" field of an incarnation is the time at which the log was last reverted to
// an older state. Incarnations with different times, or only one with a time, are
// different logs.
func TestSameLogAcrossResets(t *testing.T) {
	const first, second = defaultIncarnation + "; life=2026-05-26T02:30:00Z", defaultIncarnation + "; life=2026-05-27T02:30:00Z"
	for _, c := range []struct {
		a, b        string
		same, known bool
	}{
		{first, first, true, true}, {defaultIncarnation, defaultIncarnation, true, true}, {"log=/l; life=x", "log=/l; life=x", true, false},
		{first, second, false, true}, {first, defaultIncarnation, false, true}, {defaultIncarnation, first, false, true}, {first, "", false, true}, {"", first, false, true},
	} {
		if same, known := multi.SameLog(c.a, c.b); same != c.same || known != c.known {
			t.Errorf("%s\n%s: %t, %t", c.a, c.b, same, known)
		}
	}
	if dir, ok := multi.LogDirectory(strings.TrimPrefix(second, "qmid=QM1_2024-01-01_12.00.00; ")); dir != "/var/mqm/log/QM1" || !ok {
		t.Errorf("LogDirectory = %q, %t", dir, ok)
	}
}

func TestSameLog(t *testing.T) {
	for _, c := range []struct {
		a, b        string
		same, known bool
	}{
		{defaultIncarnation, defaultIncarnation, true, true},
		{defaultIncarnation, "", true, false},
		{"log=/var/mqm/log/QM1", defaultIncarnation, true, false},
		{"log=/a", "log=/b", false, true},
		{"qmid=A; log=/a", "qmid=A; log=/a; begun=x", true, true},
		{"qmid=A", "qmid=B; begun=x", false, true},
		{"qmid=A", "begun=x", true, false},
	} {
		if same, known := multi.SameLog(c.a, c.b); same != c.same || known != c.known {
			t.Errorf("%q and %q: %v, %v", c.a, c.b, same, known)
		}
	}
}
