package archives

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// image is where the oldest image of a structure begins in a member's log.
type image struct {
	rba    bsds.RBA
	source string
}

// readBackups looks at the backups of every structure that can be recovered,
// CSQSYSAPPL among them. Those that can't be play no part. It gives the oldest
// image in each member's log, and lowers the LRSN from which on logs are read.
func (b *builder) readBackups(so *bound) map[string]image {
	images := map[string]image{}
	if !b.group.Standalone && !slices.ContainsFunc(b.group.Structures, func(s zos.Structure) bool { return s.Defined.Known }) {
		b.freeze(finding.ArchivesFrozen, "which structures there are is not known")
	}
	rows := map[string][]zos.BackupRow{}
	for _, row := range b.group.Repository {
		rows[row.Structure] = append(rows[row.Structure], row)
	}
	for i := range b.group.Structures {
		s := &b.group.Structures[i]
		can, known := s.Recoverable()
		switch {
		case !known:
			b.freeze(finding.ArchivesFrozen, "whether %s can be recovered is not known: CFLEVEL or RECOVER was not told", s.Name)
		case !can:
		case b.usable(s):
			start, _ := b.maps.RecoveryStart(s)
			b.backup(so, images, s.Backup.QueueManager, s.Backup.Start, start.Earliest, "CFSTATUS("+s.Name+") TYPE(BACKUP)")
			b.strangers(s)
			b.recorded(so, images, s, rows[s.Name])
		}
	}
	return images
}

// usable tells whether a structure could be recovered from its last backup, and
// says why not. A structure that failed, or is being backed up or recovered, may need
// any log; and so may one that was never backed up, which is recovered from the logs
// since the day on which it was made (manual topic q116620_, reference 3.6). One that
// is defined and not allocated (NOTFOUND), since nobody uses it, needs no more than
// its backup says.
func (b *builder) usable(s *zos.Structure) bool {
	told := func(status zos.Status) string {
		if status == "" {
			return "a state that was not told"
		}
		return "STATUS(" + string(status) + ")"
	}
	switch {
	case s.Status != zos.Active && s.Status != zos.NotFound:
		b.freeze(finding.ArchivesFrozen, "%s has %s", s.Name, told(s.Status))
	case !s.Backup.Known:
		b.freeze(finding.ArchivesFrozen, "the last backup of %s is not known", s.Name)
	case s.Backup.Status != zos.Active:
		b.freeze(finding.ArchivesFrozen, "the backup of %s has %s", s.Name, told(s.Backup.Status))
	case s.Backup.End.Before(s.Backup.Start):
		b.freeze(finding.ArchivesFrozen, "the backup of %s ends before it begins: BKUPSRBA %s, BKUPERBA %s", s.Name, s.Backup.Start, s.Backup.End)
	case !s.Backup.Taken():
		b.freeze(finding.ArchivesFrozen, "which backup of %s is its last one was not told", s.Name)
	default:
		return true
	}
	return false
}

// strangers looks for a queue manager whose log a recovery of a structure reads (LOGS),
// and of which nothing is known.
func (b *builder) strangers(s *zos.Structure) {
	for _, name := range s.Backup.Logs {
		if b.byName[name] == nil {
			b.freeze(finding.ArchivesFrozen, "a recovery of %s reads the log of %s, which is not among the members", s.Name, name)
		}
	}
}

// recorded adds the backups that the shared repository has of a structure, where it
// was read: RECOVER looks the backup up there, and a table that was put back to an
// older state names an older one (trap 14, case 59).
func (b *builder) recorded(so *bound, images map[string]image, s *zos.Structure, rows []zos.BackupRow) {
	if !b.group.HasRepository {
		return
	}
	found := false
	for _, row := range rows {
		if row.QueueManager == "" || row.End.Zero() || !row.End.Known() {
			continue // the structure was added, and never backed up by that row
		}
		found = true
		same := row.QueueManager == s.Backup.QueueManager && row.End == s.Backup.End && (row.Start == s.Backup.Start || !row.Start.Known())
		if same {
			continue
		}
		var from bsds.LRSN
		if m := b.maps.Members[row.QueueManager]; m != nil {
			from = m.EarliestStart(row.Start)
		}
		b.backup(so, images, row.QueueManager, row.Start, from, zos.BackupTable+" "+s.Name)
	}
	if !found {
		b.freeze(finding.ArchivesFrozen, "%s has no backup of %s, so that RECOVER would read every log (CSQE109E)", zos.BackupTable, s.Name)
	}
}

// backup adds the log that a recovery from one backup reads: the image, which starts at
// an RBA of the member that wrote it, and the log of every member from an LRSN on.
func (b *builder) backup(so *bound, images map[string]image, member string, start bsds.RBA, from bsds.LRSN, source string) {
	l := b.byName[member]
	switch {
	case l == nil:
		b.freeze(finding.ArchivesFrozen, "%s: the backup was taken by %s, which is no member any more", source, member)
		return
	case l.logs == nil:
		return // that is said of its BSDS
	}
	source = fmt.Sprintf("%s BKUPSRBA %s on %s", source, start, member)
	if !from.Known() {
		b.freeze(finding.ArchivesFrozen, "%s: the BSDS of %s has no log with an LRSN for it, so that nobody can say from when on it needs the logs of the others", source, member)
		return
	}
	b.lower(so, from, fmt.Sprintf("%s, LRSN %s", source, from))
	if oldest, ok := images[member]; !ok || start.Before(oldest.rba) {
		images[member] = image{start, source}
	}
}
