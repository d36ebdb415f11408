package multi_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

const noteColumns = "ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\n"

// A note is an operator's record of something done outside mqhk. Its kind says what it
// means for the extent that it names:
//   - "data-backup": rolling a backup forward needs this extent and all later ones, so
//     they may be deleted only after archiving.
//   - "replayed": a backup queue manager has replayed the log up to this extent, so later
//     ones must stay on disk. The note's text, such as "standby A", names the site of
//     that queue manager.
//   - "saved" and "shipped": the extent was copied elsewhere. These notes retain nothing.
//
// In defaultLog (fakehost_test.go), the extents on disk begin at 100, media recovery
// needs 104 and later ones, and 130 is current. Without notes, 100 to 103 are deleted
// (defaultDeleted).
func TestNotes(t *testing.T) {
	base := defaultLog()
	withNotes := func(rows ...string) fakeHost {
		return base.with(notes, noteColumns+strings.Join(rows, "\n")+"\n")
	}
	const at = "2026-05-20T18:00:00Z"
	// Each case has a name, a host, the extents eligible for deletion and the expected
	// finding codes.
	runExtentCases(t, []extentCase{
		{"a data backup does not keep extents on disk", withNotes("17," + at + ",data-backup,,S0000102.LOG,,"), defaultDeleted, ""},
		{"the extent is given in the POSITION column", withNotes("17," + at + ",data-backup,,,s0000102.log,"), defaultDeleted, ""},
		{"two data backups", withNotes("17,"+at+",data-backup,,S0000101.LOG,,", "18,"+at+",data-backup,,S0000103.LOG,,"), defaultDeleted, ""},
		{"replayed up to an extent", withNotes("17," + at + ",replayed,,S0000101.LOG,,"), "S0000100-S0000101", ""},
		{"the newest replay note counts", withNotes("17,2026-05-21T18:00:00Z,replayed,,S0000102.LOG,,", "18,"+at+",replayed,,S0000100.LOG,,"), "S0000100-S0000102", ""},
		{"the newest replay note counts even if it names an older extent", withNotes("17,"+at+",replayed,,S0000102.LOG,,", "18,2026-05-21T18:00:00Z,replayed,,S0000100.LOG,,"), "S0000100", ""},
		{"two sites, newer note from the leading site", withNotes("17,"+at+",replayed,,S0000100.LOG,,standby A", "18,2026-05-21T18:00:00Z,replayed,,S0000125.LOG,,standby B"), "S0000100", ""},
		{"two sites, newer note from the lagging site", withNotes("17,"+at+",replayed,,S0000125.LOG,,standby A",
			"18,2026-05-21T18:00:00Z,replayed,,S0000101.LOG,,standby B"), "S0000100-S0000101", ""},
		{"newest note of each site counts", withNotes("17,"+at+",replayed,,S0000100.LOG,,standby A", "18,2026-05-21T18:00:00Z,replayed,,S0000125.LOG,,standby B", "19,2026-05-22T18:00:00Z,replayed,,S0000102.LOG,,standby  A"), "S0000100-S0000102", ""},
		{"a note without text counts as a site of its own", withNotes("17,"+at+",replayed,,S0000100.LOG,,", "18,2026-05-21T18:00:00Z,replayed,,S0000125.LOG,,standby B"), "S0000100", ""},
		{"replayed up to the extent before the oldest on disk", withNotes("17," + at + ",replayed,,S0000099.LOG,,"), "", ""},
		{"replayed all completed extents", withNotes("17," + at + ",replayed,,S0000129.LOG,,"), defaultDeleted, ""},
		{"saved and shipped notes retain nothing", withNotes("17,"+at+",saved,,S0000100.LOG,,", "18,"+at+",shipped,,S0000090.LOG,,"), defaultDeleted, ""},
		{"backup at a missing extent", withNotes("17," + at + ",data-backup,,S0000099.LOG,,"), "", ""},
		{"backup at an extent with a damaged copy", withNotes("17,"+at+",data-backup,,S0000099.LOG,,").with(manifests, manifestColumns+manifestWith(99, 16785408, "NO", defaultIncarnation)), "", "copy-damaged"},
		{"the next extent to replay is missing", withNotes("17," + at + ",replayed,,S0000090.LOG,,"), "", ""},
		{"saved a missing extent", withNotes("17," + at + ",saved,,S0000090.LOG,,"), defaultDeleted, ""},
		{"replayed the current extent", withNotes("17," + at + ",replayed,,S0000130.LOG,,"), "", "note-position-unknown"},
		{"backup at a future extent", withNotes("17," + at + ",data-backup,,S0000140.LOG,,"), "", "note-position-unknown"},
		{"backup at a number so distant that it could be older or newer", withNotes("17," + at + ",data-backup,,S5100130.LOG,,"), "", "note-position-unknown"},
		{"the position is not an extent name", withNotes("17," + at + ",data-backup,,,<0:0:8:65136>,"), "", "note-position-unknown"},
		{"the note was made before the log was created", withNotes("17,2023-12-31T18:00:00Z,data-backup,,S0000102.LOG,,"), "", "note-position-unknown"},
		{"unknown kind", withNotes("17," + at + ",moved,,S0000102.LOG,,"), "", "note-position-unknown"},
		{"without a time", withNotes("17,,data-backup,,S0000102.LOG,,"), "", "response-invalid"},
		{"required columns are missing", base.with(notes, "ID,AT\n1,"+at+"\n"), "", "response-invalid"},
	})
	// Missing extents that a backup or replay needs are reported as lost, not as a note
	// with an unknown position.
	for rows, want := range map[string]string{
		"17," + at + ",data-backup,,S0000099.LOG,,": "S0000099.LOG is needed by the data-backup recovery point S0000099.LOG (note 17 data-backup 2026-05-20T18:00:00Z), but neither on the system nor in a store: the backup could not be rolled forward",
		"17," + at + ",replayed,,S0000090.LOG,,":    "at least 2 segments from S0000091.LOG to S0000099.LOG are needed by the replay recovery point S0000091.LOG (note 17 replayed 2026-05-20T18:00:00Z), but neither on the system nor in a store: the backup queue manager could not be brought up to date",
	} {
		for _, mode := range []string{"Manual", "Automatic", "Archive"} {
			facts := withNotes(rows).edit(t, qmini, "   LogBufferPages", "   LogManagement="+mode+"\n   LogBufferPages").read(t)
			found := recovery.Decide([]recovery.Inventory{facts.Inventory}, conservative).Findings
			if len(found) != 1 || found[0].Code != finding.SegmentMissing || found[0].Message != "QM1: "+want || deletedExtents(facts) != "" {
				t.Errorf("%s: findings %+v, deleted %s", mode, found, deletedExtents(facts))
			}
		}
	}
	// Extents that a backup needs can be deleted once they are in a store. Here the store
	// has copies of 98 to 101, so 102 and 103 must be archived first.
	withCopies := withNotes("17,"+at+",data-backup,,S0000098.LOG,,").with(manifests, manifestColumns+manifestOf(98)+manifestOf(99)+manifestOf(100)+manifestOf(101))
	facts := withCopies.read(t)
	if got := extentsWithVerdict(facts, conservative, recovery.Archived); got != "S0000098-S0000099" {
		t.Errorf("archived %s", got)
	}
	if deleted, archivedFirst := extentsWithVerdict(facts, conservative, recovery.Delete), extentsWithVerdict(facts, conservative, recovery.ArchiveDelete); deleted != "S0000100-S0000101" || archivedFirst != "S0000102-S0000103" {
		t.Errorf("deletes %s, saves %s", deleted, archivedFirst)
	}
}

// A "saved" note records that an operator copied an extent by other means. With manual
// log management it marks the extent as saved, unless the file was modified after the
// note was made.
func TestNotedSaved(t *testing.T) {
	keepUnsaved := recovery.RetentionRule{Strategy: recovery.Conservative}
	base := defaultLog()
	const afterWrite, beforeWrite = "2026-05-27T22:00:00Z", "2026-05-27T19:59:59Z" // The extents were last modified between these two times.
	withNotes := func(rows ...string) fakeHost {
		return base.with(notes, noteColumns+strings.Join(rows, "\n")+"\n")
	}
	savedNotes := func(at string, numbers ...int) (rows []string) {
		for _, n := range numbers {
			rows = append(rows, fmt.Sprintf("%d,%s,saved,,%s,,", n, at, mq.ExtentName(n)))
		}
		return rows
	}
	withManagement := func(s fakeHost, mode string) fakeHost {
		return s.edit(t, qmini, "   LogBufferPages", "   LogManagement="+mode+"\n   LogBufferPages")
	}
	for _, c := range []struct {
		name    string
		saved   string // the extents that count as saved
		deleted string // the extents eligible for deletion under keepUnsaved
		log     fakeHost
	}{
		{"no notes", "", "", base},
		{"the two oldest extents are saved", "S0000100-S0000101", "S0000100-S0000101", withNotes(savedNotes(afterWrite, 100, 101)...)},
		{"an unsaved oldest extent blocks the saved ones after it", "S0000101-S0000102", "", withNotes(savedNotes(afterWrite, 101, 102)...)},
		{"the note is older than the file", "", "", withNotes(savedNotes(beforeWrite, 100)...)},
		{"the newer of two notes counts", "S0000100", "S0000100", withNotes(append(savedNotes(afterWrite, 100), savedNotes(beforeWrite, 100)...)...)},
		{"a required extent is saved", "S0000104", "", withNotes(savedNotes(afterWrite, 104)...)},
		{"the current extent is noted as saved", "", "", withNotes(savedNotes(afterWrite, 130)...)},
		{"the note was made before the log was created", "", "", withNotes(savedNotes("2023-05-27T22:00:00Z", 100)...).edit(t, activeDir, fileLine("S0000100.LOG"), "S0000100.LOG 16785408 2023-05-27T20:00:00Z mqm:mqm -rw-rw----\n")},
		{"the modification time is unknown", "", "", withNotes(savedNotes(afterWrite, 100)...).edit(t, activeDir, fileLine("S0000100.LOG"), "S0000100.LOG 16785408 - mqm:mqm -rw-rw----\n")},
		{"the file is too short for an extent", "", "", withNotes(savedNotes(afterWrite, 100)...).edit(t, activeDir, "S0000100.LOG 16785408", "S0000100.LOG 4096")},
		{"a shipped note does not count as saved", "", "", withNotes(strings.Replace(savedNotes(afterWrite, 100)[0], "saved", "shipped", 1))},
		{"LogManagement=Automatic ignores notes", "", "", withManagement(withNotes(savedNotes(afterWrite, 100)...), "Automatic")},
		{"LogManagement=Archive relies on ARCHLOG alone", "", "", withManagement(withNotes(savedNotes(afterWrite, 101)...), "Archive").edit(t, qmstatus, "ARCHLOG( )", "ARCHLOG(S0000100.LOG)")},
	} {
		facts := c.log.read(t)
		got := extentsWithVerdict(onlyStateDeletable(facts, recovery.Saved), conservative, recovery.Delete)
		if deleted := extentsWithVerdict(facts, keepUnsaved, recovery.Delete, recovery.ArchiveDelete); got != c.saved || deleted != c.deleted {
			t.Errorf("%s: saved %q, want %q; deleted %q, want %q", c.name, got, c.saved, deleted, c.deleted)
		}
	}
}

// onlyStateDeletable returns facts in which exactly the segments in the given state are
// eligible for deletion, so that extentsWithVerdict can list them.
func onlyStateDeletable(facts multi.ExtentFacts, state recovery.State) multi.ExtentFacts {
	inv := recovery.Inventory{QueueManager: "QM1"}
	for _, s := range facts.Inventory.Segments {
		if s.State != state {
			// Extents that the queue manager keeps for reuse are never deleted.
			s.State = recovery.Reuse
		}
		inv.Segments = append(inv.Segments, s)
	}
	// Put the current segment and both recovery points after all other segments, so that
	// no recovery needs them.
	const end = 1 << 40
	inv.Segments = append(inv.Segments, recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: "current"}, From: end, To: end, State: recovery.Current})
	inv.Required = []recovery.RequiredRange{{Kind: recovery.Restart, From: end}, {Kind: recovery.Media, From: end}}
	return multi.ExtentFacts{Inventory: inv}
}
