package archives_test

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// A note is an operator's record that a member's page sets (its data files) were backed
// up at some log position (RBA). The log must be kept from that RBA, together with the
// three log data sets before it. Each backup is one "generation". Rules.Generations
// limits how many of the newest backups are protected (0 means all), and Rules.Spare
// protects one more, the spare.
//
// In these tests, a member's log is divided into numbered ranges, one per log data set
// (see fixture_test.go). pageSetNote("QMA1", 3, 6) is the note with ID 3 on a backup of
// QMA1 in range 6. Each case changes defaultGroup, whose members QMA1 and QMBK have a
// backup in range 8 and therefore keep the log from range 5. kept: "QMA1 3, QMBK -" means
// that QMA1 keeps the log from range 3 and that QMBK deletes nothing. The BSDS is a
// member's list of its log data sets.
func TestPageSetNotes(t *testing.T) {
	addNotes := func(notes ...agentstate.Note) func(*zos.Group) {
		return func(g *zos.Group) { g.Notes = append(g.Notes, notes...) }
	}
	// setNotedRBA changes the RBA in QMA1's default note.
	setNotedRBA := func(text string) func(*zos.Group) { return func(g *zos.Group) { g.Notes[0].Position = text } }
	tests := []retentionCase{
		{name: "by default every noted backup is protected", change: addNotes(pageSetNote("QMA1", 3, 6), pageSetNote("QMBK", 4, 7)), kept: "QMA1 3, QMBK 4"},
		{name: "with one generation only the newest backup is protected", change: addNotes(pageSetNote("QMA1", 3, 6), pageSetNote("QMBK", 4, 7)), rules: archives.Rules{Generations: 1}, kept: "QMA1 5, QMBK 5"},
		{name: "the newest backup and a spare are protected", change: addNotes(pageSetNote("QMA1", 3, 6), pageSetNote("QMA1", 4, 4), pageSetNote("QMBK", 5, 9)), rules: archives.Rules{Generations: 1, Spare: true}, kept: "QMA1 3, QMBK 5"},
		{name: "Spare changes nothing if all backups are protected", change: addNotes(pageSetNote("QMA1", 3, 6)), rules: archives.Rules{Spare: true}, kept: "QMA1 3, QMBK 5"},
		{name: "a note dated in the future does not replace the newest backup", change: addNotes(func() agentstate.Note {
			n := pageSetNote("QMA1", 3, 9)
			n.At = logStart.Add(30 * 24 * time.Hour)
			return n
		}()),
			rules: archives.Rules{Generations: 1}, kept: "QMA1 5, QMBK 5"},
		{name: "fewer than three ranges precede the backup", change: addNotes(pageSetNote("QMA1", 3, 2)), kept: "QMA1 -, QMBK 5"},
		{name: "QMA1 has no note", change: func(g *zos.Group) { g.Notes = g.Notes[1:] }, kept: "QMA1 -, QMBK 5", findings: "backup-unusable"},
		{name: "no RBA", change: setNotedRBA(""), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "invalid RBA", change: setNotedRBA("yesterday"), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "an RBA of eight bytes where the BSDS has six", change: setNotedRBA(rbaIn(8).Wide().String()), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "an RBA older than the BSDS", change: setNotedRBA("000000001000"), kept: "QMA1 -, QMBK 5", findings: "segment-missing"},
		{name: "an RBA newer than the BSDS", change: setNotedRBA("0000FF001000"), kept: "QMA1 -, QMBK 5", findings: "recovery-point-invalid"},
		{name: "the oldest of the three earlier logs is missing", change: func(g *zos.Group) { uncatalogueBoth(g, "QMA1", 5) }, kept: "QMA1 6, QMBK 5"},
		{name: "the middle of the three earlier logs is missing", change: func(g *zos.Group) { uncatalogueBoth(g, "QMA1", 6) }, kept: "QMA1 -, QMBK 5", findings: "backup-unusable"},
		{name: "note on a queue manager that left the group", change: addNotes(pageSetNote("QMX", 9, 1)), kept: "QMA1 5, QMBK 5"},
		{name: "a note of a kind that does not apply to z/OS", change: addNotes(agentstate.Note{
			On:       "QMA1",
			ID:       "9",
			Kind:     "data-backup",
			At:       logStart,
			Position: rbaIn(11).String(),
		}), kept: "QMA1 -, QMBK 5", findings: "note-position-unknown on-hold"},
		{name: "a note of kind saved needs no log", change: addNotes(agentstate.Note{
			On:      "QMA1",
			ID:      "9",
			Kind:    "saved",
			At:      logStart,
			Segment: archiveName("QMA1", 1, 0),
		}), kept: "QMA1 5, QMBK 5"},
		{name: "note on the whole group", change: addNotes(agentstate.Note{
			On:       "QSG1",
			ID:       "9",
			Kind:     "pageset-backup",
			At:       logStart,
			Position: rbaIn(11).String(),
		}), kept: "QMA1 -, QMBK -", findings: "note-position-unknown on-hold"},
	}
	for _, test := range tests {
		test.run(t)
	}
}

// A note with a 6-byte RBA remains valid after the BSDS is converted to 8-byte RBAs.
func TestNoteBeforeConversion(t *testing.T) {
	g := defaultGroup()
	for i := range g.Members {
		widenRBAs(&g.Members[i])
	}
	g.Structures[0].Backup.Start, g.Structures[0].Backup.End = g.Structures[0].Backup.Start.Wide(), g.Structures[0].Backup.End.Wide()
	checkRetention(t, g, archives.Rules{}, "QMA1 5, QMBK 5", "")
}

// widenRBAs converts a member's RBAs to 8 bytes.
func widenRBAs(m *zos.Member) {
	for copyIndex := range bsds.Copies {
		for _, logs := range [][]bsds.Log{m.BSDS.Active[copyIndex], m.BSDS.Archive[copyIndex]} {
			for i := range logs {
				logs[i].Start, logs[i].End = logs[i].Start.Wide(), logs[i].End.Wide()
			}
		}
	}
	m.Usage.Restart, m.Usage.PageSets.From = m.Usage.Restart.Wide(), m.Usage.PageSets.From.Wide()
}

// A "shipped" note records that a set of backups was sent to a disaster recovery site.
// Recovering from that set needs the member's log from the noted RBA, as for a page set
// backup. It also needs every member's log from the timestamp (LRSN) of the structure
// backups, which the note's text gives as "lrsn=...". rbaIn(k) and lrsnIn(k) are
// positions in range k. See TestPageSetNotes for the notation.
func TestShippedNotes(t *testing.T) {
	// shipped returns a note on a member, with an RBA in range k.
	shipped := func(on string, k int, text string) agentstate.Note {
		return agentstate.Note{On: on, ID: "20", Kind: "shipped", At: logStart.Add(rangeTime), Position: rbaIn(k).String(), Text: text}
	}
	addNotes := func(all ...agentstate.Note) func(*zos.Group) {
		return func(g *zos.Group) { g.Notes = append(g.Notes, all...) }
	}
	textWithLRSN := "restart=000000100000 lrsn=" + lrsnIn(4).String()
	tests := []retentionCase{
		{name: "the notes have RBAs and an LRSN", change: addNotes(shipped("QMA1", 6, textWithLRSN), shipped("QMBK", 11, textWithLRSN)), kept: "QMA1 3, QMBK 4", findings: "on-hold"},
		{name: "the oldest of several LRSNs is used", change: addNotes(shipped("QMA1", 11, textWithLRSN), shipped("QMBK", 11, "lrsn="+lrsnIn(2).String())), kept: "QMA1 2, QMBK 2", findings: "on-hold"},
		{name: "no LRSN", change: addNotes(shipped("QMA1", 6, "")), kept: "QMA1 -, QMBK -", findings: "note-position-unknown on-hold"},
		{name: "no LRSN and no recoverable structure", change: func(g *zos.Group) {
			g.Structures[0].Defined.Recover = zos.No
			addNotes(shipped("QMA1", 6, ""))(g)
		}, kept: "QMA1 3, QMBK 5", findings: "on-hold"},
		{name: "an LRSN of eight bytes where the BSDS has six", change: addNotes(shipped("QMA1", 6, "lrsn="+lrsnIn(2).String()+"0000")), kept: "QMA1 -, QMBK -", findings: "on-hold recovery-point-invalid"},
		{name: "an LRSN before the oldest log", change: addNotes(shipped("QMA1", 6, "lrsn=000000000001")), kept: "QMA1 -, QMBK -", findings: "on-hold segment-missing"},
		{name: "a single shipped data set needs no log", change: addNotes(agentstate.Note{
			On:      "QMA1",
			ID:      "20",
			Kind:    "shipped",
			At:      logStart,
			Segment: archiveName("QMA1", 1, 0),
		}), kept: "QMA1 5, QMBK 5"},
		{name: "neither RBA nor data set", change: addNotes(agentstate.Note{On: "QMA1", ID: "20", Kind: "shipped", At: logStart}), kept: "QMA1 -, QMBK -", findings: "note-position-unknown on-hold recovery-point-invalid"},
	}
	for _, test := range tests {
		test.run(t)
	}
}

// When a page set backup is superseded by a newer one, its note gets the kind
// NoteEndedPageSets. With Rules.Spare, the log for that backup (here, from range 2) is
// still kept, unless part of it is already missing.
func TestSpareGeneration(t *testing.T) {
	addSupersededBackup := func(g *zos.Group) {
		n := pageSetNote("QMA1", 3, 5)
		n.Kind = agentstate.EndedPageSetBackup
		g.Notes = append(g.Notes, n)
	}
	spare := archives.Rules{Spare: true}
	retentionCase{name: "the log of the spare backup is kept", change: addSupersededBackup, rules: spare, kept: "QMA1 2, QMBK 5"}.run(t)
	retentionCase{name: "Spare is off", change: addSupersededBackup, kept: "QMA1 5, QMBK 5"}.run(t)
	retentionCase{
		name:   "the log of the spare backup is already incomplete",
		change: func(g *zos.Group) { addSupersededBackup(g); uncatalogueBoth(g, "QMA1", 4) },
		rules:  spare,
		kept:   "QMA1 5, QMBK 5",
	}.run(t)
}
