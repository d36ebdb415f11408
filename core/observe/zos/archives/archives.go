package archives

import (
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
)

// Wanted are the facts of a group that Of needs.
const Wanted = zos.Structures | zos.Backups | zos.Logs | zos.Archives | zos.Usage | zos.BSDS | zos.ArchiveCatalog | zos.Repository | zos.Notes | zos.Holds

// Rules say which backups of the page sets count.
type Rules struct {
	// Generations is how many page set backups of each member the site keeps,
	// newest first; 0: every one that was noted and not ended.
	Generations int
	// Spare counts one generation more. If Generations is 0, that is the ended
	// backup before the oldest one that is kept.
	Spare bool
}

// Most is how many page set backups of a member count; 0: all that are noted.
func (r Rules) Most() int {
	if r.Generations > 0 && r.Spare {
		return r.Generations + 1
	}
	return r.Generations
}

// Facts are the archive logs of a group.
type Facts struct {
	Logs []Log // of each member, by name
	// Frozen is why nothing goes on any member: a structure that can't be
	// recovered from backups that are known, a BSDS that was not read, or what is
	// critical of the group's answers. All of them are critical.
	Frozen []finding.Finding
}

// Log is what is known of the archive logs of one member.
type Log struct {
	Member string
	// Inventory is what the rule decides from. Frozen, and what keeps this
	// member's log alone, is among Inventory.Open. It has no segments where the
	// BSDS was not read.
	Inventory recovery.Inventory
	// DataSets are one for each of Inventory.Segments: the archive data sets of the
	// BSDS, but for those that are not known to be readable while active logs have
	// their range.
	DataSets []DataSet
	// Strays are catalogued under the prefixes of the member's archives, by names
	// of archive logs or of the BSDS copies beside them, and belong to no archive
	// log of a BSDS of the group: MQ does not read them, and mqhk leaves them alone.
	// There are none while a BSDS of the group was not read.
	Strays []idcams.NonVSAM
	// Uncatalogued are in the BSDS, which does not say that they are not catalogued,
	// and the catalog does not have them.
	Uncatalogued []bsds.Log
}

// DataSet is an archive data set of the BSDS with what the catalog has of it; all
// of its volumes. What else stands in the line has none of that: the active logs as
// its end, and a hole, which has no name.
type DataSet struct {
	bsds.Log
	Copy     int             // 1 or 2; 0: the active logs, or a hole
	Other    int             // index in DataSets of the other copy of the same range; -1: there is none that can be read
	Entry    *idcams.NonVSAM // nil: not catalogued, or the catalog was not asked
	Tape     idcams.Answer
	Migrated bool
	Expires  idcams.Expiration
	// Needed: a recovery may read it, by what is known of needs. While something is
	// not known (Inventory.Open) others may be needed too.
	Needed bool
}

// Of gives the archive logs of a group. It is pure: what could not be learned is
// a finding, and keeps everything that it might need.
//
// What goes by these inventories is decided under [recovery.Conservative]; nothing
// on z/OS saves a piece that a recovery still reads, so that a weaker promise is
// only reported (Inventory.Weakest).
func Of(g *zos.Group, rules Rules) Facts {
	b := newBuilder(g, rules)
	b.readSince()
	for _, l := range b.lines {
		if l.logs != nil && l.member.Status.Down() && !l.member.Usage.Known {
			l.needRestartWhileStopped(g)
			continue
		}
		l.needsOfToday()
	}
	b.addNotes()
	b.addHolds()
	facts := Facts{Frozen: b.frozen, Logs: make([]Log, len(b.lines))}
	for i, l := range b.lines {
		facts.Logs[i] = l.done(g, b.frozen)
	}
	b.findStrays(facts.Logs)
	return facts
}
