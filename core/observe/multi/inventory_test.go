package multi_test

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// These tests edit the responses of a fake host (see fakehost_test.go) and check which
// extents, the numbered log files, may then be deleted. They start from defaultLog, which
// has the extents 100 to 132, each of 16785408 bytes. Media recovery needs those from 104
// on (MEDIALOG), a restart needs those from 112 on (RECLOG), and 130 is being written
// (CURRLOG). So 100 to 103 may be deleted, which is defaultDeleted.
//
// qmstatus, qmini, mqsini, activeDir and parentDir name the responses. activeDir is the
// listing of the directory with the extents. An extentCase consists of a name, the host,
// the extents that may be deleted, and the expected finding codes.

// Extents are deleted only if the listed directory is verified to be this queue manager's
// log directory. The evidence is the control file amqhlctl.lfh, the paths in QMSTATUS and
// qm.ini, and the file of the current extent. Db2 and Domino use similar log file names.
// The path of qm.ini is guessed if neither mqs.ini nor dspmqinf gives it.
func TestVerifyDirectory(t *testing.T) {
	base := defaultLog()
	listing := base.body(t, activeDir)
	runExtentCases(t, []extentCase{
		{"control file in the directory", base.without(parentDir).with(activeDir, listing+fileLine("amqhlctl.lfh")), defaultDeleted, ""},
		{"control file missing", base.edit(t, parentDir, "amqhlctl.lfh", "amqhlctl.old"), "", "log-not-identified"},
		{"control file is a directory", base.with(parentDir, "amqhlctl.lfh 4096 - mqm:mqm drwxrwx---\n"), "", "log-not-identified"},
		{"parent not listed", base.without(parentDir), defaultDeleted, "not-checked"},
		{"listing the parent fails", base.failing(parentDir, "Permission denied"), "", "response-invalid"},
		{"the paths differ", base.edit(t, qmini, "LogPath=/var/mqm/log/QM1/", "LogPath=/var/mqm/log/QM2/"), "", "log-not-identified"},
		{"only the case differs", base.edit(t, qmini, "LogPath=/var/mqm/log/QM1/", "LogPath=/var/mqm/log/qm1/"), "", "log-not-identified"},
		{"equivalent paths", base.edit(t, qmini, "LogPath=/var/mqm/log/QM1/", "LogPath=/var//mqm/log/./QM1/active/"), defaultDeleted, ""},
		{"path only in QMSTATUS", base.edit(t, qmini, "   LogPath=/var/mqm/log/QM1/\n", ""), defaultDeleted, ""},
		{"path only in qm.ini", base.edit(t, qmstatus, "LOGPATH(/var/mqm/log/QM1/active/)", ""), defaultDeleted, ""},
		{"default path", base.edit(t, qmstatus, "LOGPATH(/var/mqm/log/QM1/active/)", "").edit(t, qmini, "   LogPath=/var/mqm/log/QM1/\n", ""), defaultDeleted, ""},
		{"default path, parent not listed", base.edit(t, qmstatus, "LOGPATH(/var/mqm/log/QM1/active/)", "").edit(t, qmini,
			"   LogPath=/var/mqm/log/QM1/\n", "").without(parentDir), defaultDeleted, "not-checked"},
		{"LOGPATH without active", base.edit(t, qmstatus, "/QM1/active/)", "/QM1)"), defaultDeleted, ""},
		{"CURRLOG file missing", base.edit(t, activeDir, fileLine("S0000130.LOG"), ""), "", "log-not-identified"},
		{"CURRLOG is a link", base.edit(t, activeDir, fileLine("S0000130.LOG"), "S0000130.LOG 16785408 - mqm:mqm lrwxrwxrwx\n"), "", "foreign-files log-not-identified log-not-identified"},
		{"needed extent is a link", base.edit(t, activeDir, fileLine("S0000115.LOG"), "S0000115.LOG 16785408 - mqm:mqm lrwxrwxrwx\n"), "", "foreign-files log-not-identified"},
		{"needed extent is a directory", base.edit(t, activeDir, fileLine("S0000115.LOG"), "S0000115.LOG 16785408 - mqm:mqm drwxrwxrwx\n"), "", "foreign-files log-not-identified"},
		{"unneeded extent is a link", base.edit(t, activeDir, fileLine("S0000102.LOG"), "S0000102.LOG 16785408 - mqm:mqm lrwxrwxrwx\n"), "S0000100-S0000101 S0000103", "foreign-files log-gap"},
		{"RECLOG file missing", base.edit(t, activeDir, fileLine("S0000112.LOG"), ""), "", ""},
		{"the directory has a Db2 file", base.with(activeDir, listing+fileLine("SQLLPATH.TAG")), "", "log-not-identified foreign-files"},
		{"the directory has a file of an older Db2", base.with(activeDir, listing+fileLine("SQLOGCTL.LFH.1")), "", "log-not-identified foreign-files"},
		{"the directory has a Domino file", base.with(activeDir, listing+fileLine("S0000001.TXN")), "", "log-not-identified foreign-files"},
		{"dspmqinf instead of mqs.ini", base.without(mqsini).with(dspmqinf, mqsText), defaultDeleted, ""},
		{"guessed qm.ini, paths agree", base.without(mqsini), defaultDeleted, ""},
		{"guessed qm.ini, paths differ", base.without(mqsini).edit(t, qmini, "LogPath=/var/mqm/log/QM1/", "LogPath=/var/mqm/log/QM2/"), "", "log-not-identified"},
		{"guessed qm.ini without LogPath", base.without(mqsini).edit(t, qmini, "   LogPath=/var/mqm/log/QM1/\n", ""), defaultDeleted, "not-checked"},
		{"the queue manager is not in mqs.ini", base.edit(t, mqsini, "Name=QM1", "Name=QM2"), "", "log-not-identified"},
		{"different DataPath", base.edit(t, mqsini, "   Directory=QM1\n", "   DataPath=/mnt/qm1\n"), "", "log-not-identified"},
		{"needed extent has another owner", base.edit(t, activeDir, fileLine("S0000115.LOG"), "S0000115.LOG 16785408 - root:root -rw-r-----\n"), "", "foreign-files"},
		{"unneeded extent has another owner", base.edit(t, activeDir, fileLine("S0000102.LOG"), "S0000102.LOG 16785408 - root:root -rw-r-----\n"), "S0000100-S0000101", "foreign-files"},
		{"the group does not matter", base.edit(t, activeDir, fileLine("S0000102.LOG"), "S0000102.LOG 16785408 - mqm:staff -rw-rw----\n"), defaultDeleted, ""},
		{"needed extent also in lower case", base.with(activeDir, listing+fileLine("s0000115.log")), defaultDeleted, "foreign-files"},
		{"link with a lower-case extent name", base.with(activeDir, listing+"s0000115.log 16785408 - mqm:mqm lrwxrwxrwx\n"), defaultDeleted, "foreign-files"},
		{"needed extent only in lower case", base.edit(t, activeDir, fileLine("S0000115.LOG"), fileLine("s0000115.log")), "", "foreign-files"},
		{"the listing shows no owners", base.with(activeDir, strings.ReplaceAll(listing, " 2026-05-27T20:00:00.123456789Z mqm:mqm -rw-rw----", "")), defaultDeleted, "not-checked"},
		{"directory not listed", base.without(activeDir), "", "no-response"},
		{"truncated listing", base.with(activeDir, listing+"S0000133.LOG\n"), "", "response-invalid"},
		{"no extents", base.with(activeDir, "R0000001.LOG 16785408\n"), "", "log-not-identified others-may-delete"},
	})
}

// Names are case-insensitive on Windows, for files and for directories named like a
// required extent.
func TestNamesOnWindows(t *testing.T) {
	const logDir = `C:\ProgramData\IBM\MQ\log\QM1`
	listing := strings.ReplaceAll(extentLines(100, 132), " mqm:mqm -rw-rw----", "")
	host := linearLog(listing, "S0000130.LOG", "S0000112.LOG", "S0000104.LOG").edit(t, qmstatus, "/var/mqm/log/QM1/active/", logDir+`\active`).
		edit(t, qmini, "/var/mqm/log/QM1/", logDir)
	withListing := func(listing string) fakeHost {
		return host.without(activeDir, parentDir).with("LOGDIR QM1: "+logDir+`\active`, listing).with("LOGDIR QM1: "+logDir, "active 0\namqhlctl.lfh 4096\n")
	}
	if facts := withListing(strings.ReplaceAll(listing, "S0000102.LOG", "s0000102.log")).read(t); deletedExtents(facts) != defaultDeleted || findingCodes(facts) != "" {
		t.Errorf("deleted %s, findings %v", deletedExtents(facts), facts.Inventory.Findings)
	}
	// Replace the file S0000115.LOG with a directory whose name is in lower case.
	withDirectory := strings.ReplaceAll(listing, fileLine("S0000115.LOG")[:len("S0000115.LOG 16785408 2026-05-27T20:00:00.123456789Z")], "s0000115.log 0 - - d---------")
	if facts := withListing(withDirectory).read(t); deletedExtents(facts) != "" || findingCodes(facts) != "foreign-files log-not-identified" {
		t.Errorf("deleted %s, findings %v", deletedExtents(facts), facts.Inventory.Findings)
	}
}

// A damaged or misplaced extent blocks deletion only if a recovery may need it. Files
// before a gap of more than 100,000 numbers are ignored as foreign, and a file that is
// millions of numbers away may be impossible to order. Extent numbers wrap after 9999999,
// so S9900100 is 100,000 extents older than S0000100. A preformatted extent is an empty
// one after the current extent.
func TestExtentSizesAndGaps(t *testing.T) {
	base := defaultLog()
	withSize := func(name, size string) fakeHost {
		return base.edit(t, activeDir, name+" 16785408", name+" "+size)
	}
	withExtent42 := linearLog(fileLine("S0000042.LOG")+extentLines(100, 130), "S0000130.LOG", "S0000112.LOG", "S0000104.LOG")
	runExtentCases(t, []extentCase{
		{"needed extent is empty (as IBM's defect IT24871 leaves it)", withSize("S0000115.LOG", "0"), "", ""},
		{"needed extent is short", withSize("S0000115.LOG", "4096"), "", ""},
		{"unneeded extent is short", withSize("S0000102.LOG", "4096"), "S0000100-S0000101 S0000103", "foreign-files log-gap"},
		{"unneeded extent is empty", withSize("S0000100.LOG", "0"), "S0000101-S0000103", "foreign-files"},
		{"many small files are far older than the log", base.with(activeDir, strings.ReplaceAll(extentLines(9000001, 9000500), " 16785408 ", " 1 ")+extentLines(100, 132)), defaultDeleted, "foreign-files"},
		{"many full-size files are far older than the log", base.with(activeDir, extentLines(9000001, 9000500)+extentLines(100, 132)), defaultDeleted, "foreign-files"},
		{"largest allowed gap", base.with(activeDir, extentLines(100, 132)+fileLine("S9900100.LOG")), "S9900100 S0000100-S0000103", "log-gap"},
		{"gap too large by one", base.with(activeDir, extentLines(100, 132)+fileLine("S9900099.LOG")), defaultDeleted, "foreign-files"},
		{"preformatted extent is short", withSize("S0000132.LOG", "4096"), defaultDeleted, ""},
		{"current extent has another size", withSize("S0000130.LOG", "67117056"), "", "log-not-identified"},
		{"only the current extent", linearLog(fileLine("S0000130.LOG"), "S0000130.LOG", "S0000130.LOG", "S0000130.LOG"), "", ""},
		{"current extent is empty", linearLog("S0000130.LOG 0\n", "S0000130.LOG", "S0000130.LOG", "S0000130.LOG"), "", "log-not-identified not-checked"},
		{"gap in unneeded extents", base.edit(t, activeDir, fileLine("S0000102.LOG"), ""), "S0000100-S0000101 S0000103", "log-gap"},
		{"a single extent is older, after a small gap", withExtent42, "S0000042 S0000100-S0000103", "log-gap"},
		{"a gap among the preformatted extents", base.edit(t, activeDir, fileLine("S0000131.LOG"), ""), "", "segment-order-unknown"},
		{"a single extent is 3 million older", base.with(activeDir, extentLines(100, 132)+fileLine("S7000100.LOG")), defaultDeleted, "foreign-files"},
		{"a single extent is 4.5 million older", base.with(activeDir, extentLines(100, 132)+fileLine("S5500100.LOG")), "", "log-gap segment-order-unknown"},
		{"a single extent is 4.9 million newer", base.with(activeDir, extentLines(100, 132)+fileLine("S4900100.LOG")), "", "segment-order-unknown"},
		{"extent listed twice", base.with(activeDir, extentLines(100, 132)+fileLine("S0000101.LOG")), "", "response-invalid"},
	})
	// The foreign file must not be listed with the 33 extents 100 to 132.
	if n := len(base.with(activeDir, extentLines(100, 132)+fileLine("S7000100.LOG")).read(t).Inventory.Segments); n != 33 {
		t.Errorf("got %d segments, want 33", n)
	}
}

// A required extent that is not on disk gets the verdict Archived if a store has a copy,
// and Lost otherwise. Media recovery needs the extents from 95 on, but the oldest on disk
// is 110. The inventory must summarize a gap of millions of extents in a few entries.
func TestMissingNeededExtents(t *testing.T) {
	fast := recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.DeleteUnsaved}
	base := defaultLog().edit(t, qmstatus, "MEDIALOG(S0000104.LOG)", "MEDIALOG(S0000095.LOG)").with(activeDir, extentLines(110, 130))
	withCopies := func(numbers ...int) fakeHost {
		body := manifestColumns
		for _, n := range numbers {
			body += manifestOf(n)
		}
		return base.with(manifests, body)
	}
	span := func(from, to int) (list []int) {
		for n := from; n <= to; n++ {
			list = append(list, n)
		}
		return list
	}
	for _, c := range []struct {
		name                    string
		log                     fakeHost
		deleted, archived, lost string
	}{
		{"all are in the store", withCopies(span(90, 109)...), "S0000110-S0000111", "S0000095-S0000109", ""},
		{"an extent on disk is stored too", withCopies(span(90, 110)...), "S0000110-S0000111", "S0000095-S0000109", ""},
		{"one is lost", withCopies(append(span(95, 100), span(102, 109)...)...), "", "S0000095-S0000100 S0000102-S0000109", "S0000101"},
		{"all are lost", base, "", "", "S0000095-S0000109"},
		{"the ends are lost", withCopies(97, 98), "", "S0000097-S0000098", "S0000095-S0000096 S0000099-S0000109"},
		{"a copy is damaged", base.with(manifests, strings.Replace(withCopies(span(95, 109)...).body(t, manifests),
			"S0000099.LOG,,,99,99,16785408,6f1e,YES", "S0000099.LOG,,,99,99,16785408,6f1e,NO", 1)), "", "S0000095-S0000098 S0000100-S0000109", "S0000099"},
		{"millions are lost", linearLog(extentLines(3900000, 3900010), "S3900010.LOG", "S3900005.LOG", "S0000000.LOG").with(activeDir, fileLine("S0000000.LOG")+extentLines(3900000, 3900010)), "", "", "S0000001-S3899999"},
	} {
		facts := c.log.read(t)
		deleted := extentsWithVerdict(facts, fast, recovery.Delete, recovery.ArchiveDelete)
		archived, lost := extentsWithVerdict(facts, fast, recovery.Archived), extentsWithVerdict(facts, fast, recovery.Lost)
		if deleted != c.deleted || archived != c.archived || lost != c.lost {
			t.Errorf("%s: deleted %q, want %q; archived %q, want %q; lost %q, want %q; findings %v",
				c.name, deleted, c.deleted, archived, c.archived, lost, c.lost, facts.Inventory.Findings)
		}
		if n := len(facts.Inventory.Segments); n > 60 {
			t.Errorf("%s: got %d segments, want at most 60", c.name, n)
		}
	}
}

// Extents that could not be listed are not reported as missing.
func TestUnlistedExtents(t *testing.T) {
	inventory := defaultLog().without(activeDir).read(t).Inventory
	decision := recovery.Decide([]recovery.Inventory{inventory}, recovery.RetentionRule{Strategy: recovery.Conservative})
	if recoverability := decision.Managers[0].Recoverability; recoverability != (recovery.Recoverability{}) {
		t.Errorf("got the recoverability %+v, want an unknown one", recoverability)
	}
	for _, f := range decision.Findings {
		if f.Code == finding.SegmentMissing {
			t.Errorf("got the finding %v", f)
		}
	}
}

// A copy counts only if it is verified and matches both the log and the file. Media
// recovery needs extent 105 but a restart does not, so the strategy fast-startup may
// delete it only if it has such a copy. The current extent is 130.
//
// Each case gives the store's manifest row for one copy; see manifestColumns. Its empty
// columns OPENED and CLOSED can hold the file's modification time. Its last column, the
// incarnation, identifies the log by the queue manager's ID (qmid), the log's path and
// the log's start (begun). A cold start gives a queue manager a new log.
func TestUsableCopies(t *testing.T) {
	fast := recovery.RetentionRule{Strategy: recovery.FastStartup, Unsaved: recovery.DeleteUnsaved}
	base := defaultLog().edit(t, activeDir, fileLine("S0000105.LOG"), "S0000105.LOG 16785408 2026-05-27T20:00:00Z mqm:mqm -rw-rw----\n")
	withManifest := func(row string) fakeHost { return base.with(manifests, manifestColumns+row) }
	withoutLogStart := "qmid=QM1_2024-01-01_12.00.00; log=/var/mqm/log/QM1"
	for _, c := range []struct {
		name, row, deleted, findings string
	}{
		{"copy of this log", manifestOf(105), "S0000100-S0000103 S0000105", ""},
		{"no log start recorded", manifestWith(105, 16785408, "YES", withoutLogStart), "S0000100-S0000103 S0000105", ""},
		{"re-created queue manager", manifestWith(105, 16785408, "YES", strings.Replace(defaultIncarnation, "QM1_2024", "QM1_2020", 1)), defaultDeleted, ""},
		{"copy made before a cold start", manifestWith(105, 16785408, "YES", strings.Replace(defaultIncarnation, "begun=2024", "begun=2020", 1)), "", "recovery-point-went-back"},
		{"the copy does not identify its log", manifestWith(105, 16785408, "YES", ""), "S0000100-S0000103 S0000105", "not-checked"},
		{"not verified", manifestWith(105, 16785408, "NO", defaultIncarnation), defaultDeleted, "copy-damaged"},
		{"copy of another size", manifestWith(105, 4096, "YES", defaultIncarnation), defaultDeleted, ""},
		{"the modification time agrees", strings.Replace(manifestOf(105), ",,,105", ",2026-05-27-20.00.00.000000,2026-05-27-20.00.00.000000,105", 1), "S0000100-S0000103 S0000105", ""},
		{"the modification time differs", strings.Replace(manifestOf(105), ",,,105", ",2026-05-27-20.00.01.000000,2026-05-27-20.00.01.000000,105", 1), defaultDeleted, ""},
		{"copy of an extent after the current one", manifestOf(131), "", "recovery-point-went-back"},
		{"copy of the current extent", manifestOf(130), "", "recovery-point-went-back"},
		{"from before the numbers wrapped", manifestOf(4000000), defaultDeleted, ""},
		{"copy of an R extent", strings.Replace(manifestOf(105), "S0000105", "R0000105", 1), "", "response-invalid"},
		{"copy of another queue manager", strings.Replace(manifestOf(105), "vault,QM1", "vault,QM2", 1), defaultDeleted, ""},
	} {
		facts := withManifest(c.row).read(t)
		if got := extentsWithVerdict(facts, fast, recovery.Delete); got != c.deleted || findingCodes(facts) != c.findings {
			t.Errorf("%s: deleted %q, want %q; findings %v, want %q", c.name, got, c.deleted, facts.Inventory.Findings, c.findings)
		}
	}
}

// A hold, which is an operator's request to keep logs, prevents deletion from the held
// extent on. The history lists what earlier runs saw: the restart point, the media
// recovery point, and the extents that were unneeded. It blocks deletion if a recovery
// point has moved back.
func TestHoldsAndHistory(t *testing.T) {
	base := defaultLog()
	history := func(rows string) fakeHost { return base.with(historyQuery, "AT,KIND,LIBRARY,SEGMENT,POSITION\n"+rows) }
	held := func(segment string) fakeHost {
		return base.with(holds, "ID,SINCE,UNTIL,LIBRARY,SEGMENT,REASON\n7,2026-05-27T08:00:00Z,,,"+segment+",case 4711\n")
	}
	runExtentCases(t, []extentCase{
		{"whole log held", held(""), "", ""},
		{"one extent held", held("S0000102.LOG"), "S0000100-S0000101", ""},
		{"missing extent held", held("S0000090.LOG"), "", "on-hold"},
		{"the points moved forward", history("2026-05-27T02:00:00Z,restart,,S0000110.LOG,\n2026-05-27T02:00:00Z,media,,S0000104.LOG,\n"), defaultDeleted, ""},
		{"the restart point went back", history("2026-05-27T02:00:00Z,restart,,S0000113.LOG,\n"), "", "recovery-point-went-back"},
		{"the media point went back", history("2026-05-27T02:00:00Z,media,,S0000105.LOG,\n"), "", "recovery-point-went-back"},
		{"history predates the log", history("2023-05-27T02:00:00Z,media,,S0000105.LOG,\n"), defaultDeleted, ""},
		{"before the numbers wrapped", history("2026-05-27T02:00:00Z,media,,S9999999.LOG,\n"), defaultDeleted, ""},
	})
	// The minimum age counts from the time when an extent was first seen unneeded. The
	// current time is 2026-05-28T00:00:00Z, and the files were last written on 27 May
	// unless a test edits that.
	withRecoveryWindow := conservative
	withRecoveryWindow.RecoveryWindow = 24 * time.Hour
	facts := history("2026-05-26T22:00:00Z,backup-point,,S0000101.LOG,\n2026-05-27T23:00:00Z,backup-point,,S0000102.LOG,\n").
		edit(t, activeDir, "S0000100.LOG 16785408 2026-05-27", "S0000100.LOG 16785408 2026-05-20").read(t)
	if got := extentsWithVerdict(facts, withRecoveryWindow, recovery.Delete); got != "S0000100" {
		t.Errorf("deleted %s, want only the extent that has reached the minimum age", got)
	}
	facts = history("2026-05-26T22:00:00Z,backup-point,,S0000101.LOG,\n").read(t)
	if got := extentsWithVerdict(facts, withRecoveryWindow, recovery.Delete); got != "" {
		t.Errorf("deleted %s, which was written after it was last seen unneeded", got)
	}
}

// If the extents cannot be listed, none of them is known to be missing, and a restore must not
// take the parent for their directory.
func TestUnlistedActiveDirectory(t *testing.T) {
	for _, logPath := range []string{"/QM1/active)", "/QM1)"} {
		facts := defaultLog().edit(t, qmstatus, "/QM1/active/)", logPath).without(activeDir).read(t)
		if len(facts.Inventory.Segments) > 0 || facts.Log.Directory != "/var/mqm/log/QM1/active" {
			t.Errorf("LOGPATH(...%s: got %d extents in %s", logPath, len(facts.Inventory.Segments), facts.Log.Directory)
		}
	}
}
