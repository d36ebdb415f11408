package multi_test

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// incarnationStartedAt returns an incarnation whose log start is on the given day of May
// 2026 at LSN 0:0:lsn:0.
func incarnationStartedAt(day, lsn string) string {
	return "qmid=QM1_2024-01-01_12.00.00; log=/old/QM1; begun=2026-05-" + day + " 12:00:00 <0:0:" + lsn + ":0>"
}

// restartedLog returns defaultLog after a restart on 27 May at LSN 0:0:90:0.
func restartedLog(t *testing.T) fakeHost {
	t.Helper()
	return defaultLog().edit(t, qmstatus, "LOGSTRDA(2024-01-01)", "LOGSTRDA(2026-05-27)").edit(t, qmstatus, "0:0:0:4820", "<0:0:90:0>")
}

// Archived copies stay valid across restarts, but not across a cold start, which begins a
// new log. The present log last started on 27 May at LSN 90, and its current extent is
// 130.
func TestCopiesAcrossLogStarts(t *testing.T) {
	// copyRow returns the manifest row of a copy of an extent. day and lsn give the log
	// start at the time when the copy was made. The row has the checksum 6f1e.
	copyRow := func(number int, day, lsn string) string {
		return manifestWith(number, 16785408 /* bytes */, "YES" /* verified */, incarnationStartedAt(day, lsn))
	}
	for _, c := range []struct{ name, rows, validExtents, findings string }{
		{"the log was only restarted and moved", copyRow(105, "01", "9") + copyRow(105, "02", "40") + copyRow(106, "03", "50"), "105 105 106", ""},
		{"the LSN is now lower than the copy's", copyRow(105, "01", "100"), "", "recovery-point-went-back"},
		{"the copy has the same start LSN but an earlier start time", copyRow(105, "01", "90"), "", "recovery-point-went-back"},
		{"the clock was set back after the copy was made", copyRow(105, "28", "40"), "105", ""},
	} {
		facts := restartedLog(t).with(manifests, manifestColumns+c.rows).read(t)
		var valid []string
		for _, stored := range facts.Inventory.Copies {
			valid = append(valid, stored.From)
		}
		if got := strings.Join(valid, " "); got != c.validExtents || findingCodes(facts) != c.findings {
			t.Errorf("%s: valid copies %q, want %q; findings %v", c.name, got, c.validExtents, facts.Inventory.Findings)
		}
	}
}

// The log start is older than when extent 105 was archived. The file of that extent is from 22:00
// local time, so it was either restored before the start, or written again after it.
func TestRollForwardIsNoRevert(t *testing.T) {
	copied := manifestColumns + manifestWith(105, 16785408, "YES", incarnationStartedAt("01", "100"))
	for startTime, want := range map[string]bool{"22.00.30": false, "21.59.30": true} {
		host := restartedLog(t).edit(t, qmstatus, "STARTDA(2026-05-20)", "STARTDA(2026-05-27)").edit(t, qmstatus, "08.00.00", startTime)
		if got := host.with(manifests, copied).read(t).Reverted; got != want {
			t.Errorf("started at %s: reverted is %t, want %t", startTime, got, want)
		}
		withGap := host.edit(t, activeDir, fileLine("S0000105.LOG"), "")
		if !withGap.with(manifests, copied).read(t).Reverted {
			t.Errorf("started at %s: without the extent, nothing shows a roll-forward", startTime)
		}
	}
}

// Recovery points that earlier runs observed, and operators' notes, still apply after a
// restart.
func TestHistoryAndNotesSurviveRestart(t *testing.T) {
	// An earlier run saw the restart point in extent 120. It is now in an older extent,
	// so the log counts as reverted.
	facts := restartedLog(t).with(historyQuery, historyColumns+"2026-05-20T02:00:00Z,restart,,S0000120.LOG,\n").read(t)
	if !facts.Reverted {
		t.Error("a recovery point seen before the restart was ignored")
	}
	facts = restartedLog(t).with(notes, "ID,AT,KIND,SEGMENT\n1,2026-05-20T02:00:00Z,data-backup,S0000102.LOG\n").read(t)
	if got := deletedExtents(facts); findingCodes(facts) != "" || !strings.HasPrefix(got, "S0000100") {
		t.Errorf("note made before the restart: eligible %q, findings %v", got, facts.Inventory.Findings)
	}
}

// ContinuesLog accepts a later incarnation after a restart, but not after a cold start, a
// revert or the re-creation of the queue manager.
func TestContinuesLog(t *testing.T) {
	before := incarnationStartedAt("01", "40")
	for _, c := range []struct {
		name, later string
		want        bool
	}{
		{"nothing changed", before, true},
		{"restarted at a higher LSN", incarnationStartedAt("02", "50"), true},
		{"cold-started at a lower LSN", incarnationStartedAt("02", "2"), false},
		{"reverted to an older state", before + "; timelines=2026-05-02T00:00:00Z@S0000100.LOG", false},
		{"re-created with another QMID", strings.Replace(before, "2024", "2025", 1), false},
		{"the later incarnation is unknown", "", false},
	} {
		if got := multi.ContinuesLog(before, c.later); got != c.want {
			t.Errorf("%s: ContinuesLog = %t, want %t", c.name, got, c.want)
		}
	}
	if multi.ContinuesLog("QMA/AMQAJRN", "QMA/AMQBJRN") {
		t.Error("ContinuesLog = true for two different IBM i journals, want false")
	}
}

// SameLog compares the QMIDs (unique queue manager IDs) of two incarnations, or else
// their log directories. If they neither prove nor disprove that the log is the same,
// the result is unknown.
func TestSameLog(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want recovery.Match
	}{
		{defaultIncarnation, defaultIncarnation, recovery.Same},
		{defaultIncarnation, "", recovery.Unknown},
		{"log=/var/mqm/log/QM1", defaultIncarnation, recovery.Unknown},
		{"log=/a", "log=/b", recovery.Different},
		{"qmid=A; log=/a", "qmid=A; log=/a; begun=x", recovery.Same},
		{"qmid=A", "qmid=B; begun=x", recovery.Different},
		{"qmid=A", "begun=x", recovery.Unknown},
		{"qmid=A", "qmid=A; timelines=x@S0000101.LOG", recovery.Same},
		{"qmid=A", "qmid=A; timelines=x@S0000100.LOG", recovery.Different},
		{"qmid=A; timelines=x@S0000090.LOG", "qmid=A; timelines=x@S0000090.LOG,y@S0000101.LOG", recovery.Same},
		{"qmid=A; timelines=x@S0000090.LOG", "qmid=A; timelines=y@S0000090.LOG", recovery.Different},
		{"qmid=A", "qmid=A; timelines=x@S9999990.LOG", recovery.Different}, // the numbers have wrapped
	} {
		if got := multi.SameLog(c.a, c.b, "S0000100.LOG"); got != c.want {
			t.Errorf("SameLog(%q, %q) = %d; want %d", c.a, c.b, got, c.want)
		}
	}
}

func TestSameStart(t *testing.T) {
	first := defaultLog().read(t).Inventory.Incarnation
	if !multi.SameStart(first, first) || multi.SameStart(defaultIncarnation, defaultIncarnation) {
		t.Error("want the same start only if its time is known")
	}
	for _, attribute := range []string{"STARTDA(", "STARTTI(", "LOGSTRDA(", "LOGSTRTI(", "LOGSTRL("} {
		if multi.SameStart(first, defaultLog().edit(t, qmstatus, attribute, attribute+"1").read(t).Inventory.Incarnation) {
			t.Errorf("%s) is ignored", attribute)
		}
	}
}

func TestDamagedCopyMustBeOfThisLog(t *testing.T) {
	rows := manifestWith(105, 1, "NO", "qmid=OTHER") + manifestWith(106, 1, "NO", "") + manifestWith(107, 1, "NO", defaultIncarnation)
	got := defaultLog().with(manifests, manifestColumns+rows).read(t).Damaged
	if len(got) != 1 || got["S0000107.LOG"] == "" {
		t.Errorf("got %v, want only S0000107.LOG", got)
	}
}

func TestRecoveryWindowBeginsAgainOnNewTimeline(t *testing.T) {
	past := defaultLog().with(historyQuery, `AT,KIND,SEGMENT,LINEAGE
,lineage,,qmid=QM1_2024-01-01_12.00.00; timelines=2026-05-27T22:00:00Z@S0000100.LOG
2026-05-27T21:00:00Z,unneeded,S0000100.LOG,
2026-05-27T23:00:00Z,media,S0000100.LOG,
2026-05-27T23:00:00Z,unneeded,S0000101.LOG,
2026-05-27T23:30:00Z,backup-point,S0000102.LOG,qmid=QM1_2024-01-01_12.00.00`).read(t).Inventory.Backups.Past
	if len(past) != 1 || past[0].Segment != "S0000101.LOG" {
		t.Errorf("got %+v", past)
	}
}
