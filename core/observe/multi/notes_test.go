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

// A note is an operator's record of something done outside mqhk. A "data-backup" note
// names the first extent needed to roll a backup forward; that extent and later ones may
// be deleted only after archiving. A "replayed" note names the last extent that a backup
// queue manager has replayed; later ones must stay on disk. The note's text names the
// site where that queue manager runs.
//
// See fakehost_test.go for defaultLog, and extentCase there for the columns of the table.
func TestNotes(t *testing.T) {
	base := defaultLog()
	withNotes := func(rows ...string) fakeHost {
		return base.with(notes, "ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\n"+strings.Join(rows, "\n")+"\n")
	}
	const at = "2026-05-20T18:00:00Z"
	runExtentCases(t, []extentCase{
		{"a data backup", withNotes("17," + at + ",data-backup,,S0000102.LOG,,"), defaultDeleted, ""},
		{"the extent is given in the POSITION column", withNotes("17," + at + ",data-backup,,,s0000102.log,"), defaultDeleted, ""},
		{"two data backups", withNotes("17,"+at+",data-backup,,S0000101.LOG,,", "18,"+at+",data-backup,,S0000103.LOG,,"), defaultDeleted, ""},
		{"replayed up to an extent", withNotes("17," + at + ",replayed,,S0000101.LOG,,"), "S0000100-S0000101", ""},
		{"the newest replay note counts", withNotes("17,2026-05-21T18:00:00Z,replayed,,S0000102.LOG,,", "18,"+at+",replayed,,S0000100.LOG,,"), "S0000100-S0000102", ""},
		{"replay started over", withNotes("17,"+at+",replayed,,S0000102.LOG,,", "18,2026-05-21T18:00:00Z,replayed,,S0000100.LOG,,"), "S0000100", ""},
		{"two sites, newer note from the leading site", withNotes("17,"+at+",replayed,,S0000100.LOG,,standby A", "18,2026-05-21T18:00:00Z,replayed,,S0000125.LOG,,standby B"), "S0000100", ""},
		{"two sites, newer note from the lagging site", withNotes("17,"+at+",replayed,,S0000125.LOG,,standby A", "18,2026-05-21T18:00:00Z,replayed,,S0000101.LOG,,standby B"), "S0000100-S0000101", ""},
		{"newest note of each site counts", withNotes("17,"+at+",replayed,,S0000100.LOG,,standby A", "18,2026-05-21T18:00:00Z,replayed,,S0000125.LOG,,standby B", "19,2026-05-22T18:00:00Z,replayed,,S0000102.LOG,,standby  A"), "S0000100-S0000102", ""},
		{"named and unnamed site", withNotes("17,"+at+",replayed,,S0000100.LOG,,", "18,2026-05-21T18:00:00Z,replayed,,S0000125.LOG,,standby B"), "S0000100", ""},
		{"replayed a deleted extent", withNotes("17," + at + ",replayed,,S0000099.LOG,,"), "", ""},
		{"replayed all completed extents", withNotes("17," + at + ",replayed,,S0000129.LOG,,"), defaultDeleted, ""},
		{"saved and shipped", withNotes("17,"+at+",saved,,S0000100.LOG,,", "18,"+at+",shipped,,S0000090.LOG,,"), defaultDeleted, ""},
		{"backup at a missing extent", withNotes("17," + at + ",data-backup,,S0000099.LOG,,"), "", ""},
		{"backup at an extent with a damaged copy", withNotes("17,"+at+",data-backup,,S0000099.LOG,,").with(manifests, manifestColumns+manifestWith(99, 16785408, "NO", defaultIncarnation)), "", "copy-damaged"},
		{"replayed, next extent missing", withNotes("17," + at + ",replayed,,S0000090.LOG,,"), "", ""},
		{"saved a missing extent", withNotes("17," + at + ",saved,,S0000090.LOG,,"), defaultDeleted, ""},
		{"replayed the current extent", withNotes("17," + at + ",replayed,,S0000130.LOG,,"), "", "note-position-unknown"},
		{"backup at a future extent", withNotes("17," + at + ",data-backup,,S0000140.LOG,,"), "", "note-position-unknown"},
		{"backup at an extent 5 million numbers away", withNotes("17," + at + ",data-backup,,S5100130.LOG,,"), "", "note-position-unknown"},
		{"not an extent name", withNotes("17," + at + ",data-backup,,,<0:0:8:65136>,"), "", "note-position-unknown"},
		{"the note predates the log", withNotes("17,2023-12-31T18:00:00Z,data-backup,,S0000102.LOG,,"), "", "note-position-unknown"},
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
			if len(found) != 1 || found[0].Code != finding.ExtentMissing || found[0].Text != "QM1: "+want || deletedExtents(facts) != "" {
				t.Errorf("%s: findings %+v, deleted %s", mode, found, deletedExtents(facts))
			}
		}
	}
	// Extents that a backup needs can be deleted once they are in a store.
	withCopies := withNotes("17,"+at+",data-backup,,S0000098.LOG,,").with(manifests, manifestColumns+manifestOf(98)+manifestOf(99)+manifestOf(100)+manifestOf(101))
	facts := withCopies.read(t)
	if got := extentsWithVerdict(facts, conservative, recovery.Archived); got != "S0000098-S0000099" {
		t.Errorf("archived %s", got)
	}
	if del, save := extentsWithVerdict(facts, conservative, recovery.Delete), extentsWithVerdict(facts, conservative, recovery.ArchiveDelete); del != "S0000100-S0000101" || save != "S0000102-S0000103" {
		t.Errorf("deletes %s, saves %s", del, save)
	}
}

// A "saved" note records that an operator copied an extent by other means. With manual
// log management it marks the extent as saved, unless the file was modified after the
// note was made.
func TestNotedSaved(t *testing.T) {
	holdUnsaved := recovery.RetentionRule{Strategy: recovery.Conservative}
	base := defaultLog()
	const after, before = "2026-05-27T22:00:00Z", "2026-05-27T19:59:59Z" // relative to the modification time of the extents
	withNotes := func(rows ...string) fakeHost {
		return base.with(notes, "ID,AT,KIND,LIBRARY,SEGMENT,POSITION,TEXT\n"+strings.Join(rows, "\n")+"\n")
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
		name, saved, deleted string
		log                  fakeHost
	}{
		{"no notes", "", "", base},
		{"the two oldest extents are saved", "S0000100-S0000101", "S0000100-S0000101", withNotes(savedNotes(after, 100, 101)...)},
		{"oldest not saved", "S0000101-S0000102", "", withNotes(savedNotes(after, 101, 102)...)},
		{"the note is older than the file", "", "", withNotes(savedNotes(before, 100)...)},
		{"saved again since", "S0000100", "S0000100", withNotes(append(savedNotes(after, 100), savedNotes(before, 100)...)...)},
		{"a required extent is saved", "S0000104", "", withNotes(savedNotes(after, 104)...)},
		{"the current extent is noted as saved", "", "", withNotes(savedNotes(after, 130)...)},
		{"note on an older log", "", "", withNotes(savedNotes("2023-05-27T22:00:00Z", 100)...).edit(t, activeDir, fileLine("S0000100.LOG"), "S0000100.LOG 16785408 2023-05-27T20:00:00Z mqm:mqm -rw-rw----\n")},
		{"no modification time", "", "", withNotes(savedNotes(after, 100)...).edit(t, activeDir, fileLine("S0000100.LOG"), "S0000100.LOG 16785408 - mqm:mqm -rw-rw----\n")},
		{"incomplete extent", "", "", withNotes(savedNotes(after, 100)...).edit(t, activeDir, "S0000100.LOG 16785408", "S0000100.LOG 4096")},
		{"shipped note", "", "", withNotes(strings.Replace(savedNotes(after, 100)[0], "saved", "shipped", 1))},
		{"LogManagement=Automatic ignores notes", "", "", withManagement(withNotes(savedNotes(after, 100)...), "Automatic")},
		{"LogManagement=Archive relies on ARCHLOG alone", "", "", withManagement(withNotes(savedNotes(after, 101)...), "Archive").edit(t, qmstatus, "ARCHLOG( )", "ARCHLOG(S0000100.LOG)")},
	} {
		facts := c.log.read(t)
		got := extentsWithVerdict(onlyState(facts, recovery.Saved), conservative, recovery.Delete)
		if deleted := extentsWithVerdict(facts, holdUnsaved, recovery.Delete, recovery.ArchiveDelete); got != c.saved || deleted != c.deleted {
			t.Errorf("%s: saved %q, want %q; deleted %q, want %q", c.name, got, c.saved, deleted, c.deleted)
		}
	}
}

// onlyState returns facts in which exactly the segments in the given state are eligible
// for deletion, so that extentsWithVerdict can list them.
func onlyState(facts multi.ExtentFacts, state recovery.State) multi.ExtentFacts {
	inv := recovery.Inventory{QueueManager: "QM1"}
	for _, s := range facts.Inventory.Segments {
		if s.State != state {
			s.State = recovery.Reuse
		}
		inv.Segments = append(inv.Segments, s)
	}
	inv.Segments = append(inv.Segments, recovery.Segment{ID: recovery.SegmentID{QueueManager: "QM1", Name: "current"}, From: 1 << 40, To: 1 << 40, State: recovery.Current})
	inv.Required = []recovery.RequiredRange{{Kind: recovery.Restart, From: 1 << 40}, {Kind: recovery.Media, From: 1 << 40}}
	return multi.ExtentFacts{Inventory: inv}
}
