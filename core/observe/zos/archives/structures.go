package archives

import (
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// backupImage is the start of the oldest structure backup in a member's log.
type backupImage struct {
	rba    bsds.RBA
	source string
}

// collectBackups examines the backups of all recoverable structures, including
// CSQSYSAPPL. It returns the oldest image in each member's log and lowers oldest to the
// LRSN that their recovery needs.
func (b *builder) collectBackups(oldest *lrsnBound) map[string]backupImage {
	images := map[string]backupImage{}
	if !b.group.Standalone && !slices.ContainsFunc(b.group.Structures, func(s zos.Structure) bool { return s.Defined.Known }) {
		b.freeze(finding.ArchivesFrozen, "the list of structures is unknown")
	}
	rows := map[string][]zos.BackupRow{}
	for _, row := range b.group.Repository {
		rows[row.Structure] = append(rows[row.Structure], row)
	}
	for i := range b.group.Structures {
		s := &b.group.Structures[i]
		recoverable, known := s.Recoverable()
		switch {
		case !known:
			b.freeze(finding.ArchivesFrozen, "cannot determine whether %s is recoverable: CFLEVEL or RECOVER was not reported", s.Name)
		case !recoverable:
		case b.checkBackupUsable(s):
			start, _ := b.maps.RecoveryStart(s)
			b.addBackup(oldest, images, s.Backup.QueueManager, s.Backup.Start, start.Earliest, "CFSTATUS("+s.Name+") TYPE(BACKUP)")
			b.checkLogOwners(s)
			b.addRepositoryBackups(oldest, images, s, rows[s.Name])
		}
	}
	return images
}

// checkBackupUsable reports whether a structure can be recovered from its last backup,
// and blocks deletion if not.
//
// A structure that has failed or is being backed up or recovered may need any log. So may
// one that was never backed up: it is recovered from all logs since its creation (IBM
// topic q116620_). An unallocated structure (NOTFOUND) is unused and needs only what its
// backup requires.
func (b *builder) checkBackupUsable(s *zos.Structure) bool {
	describe := func(status zos.Status) string {
		if status == "" {
			return "no reported status"
		}
		return "STATUS(" + string(status) + ")"
	}
	switch {
	case s.Status != zos.Active && s.Status != zos.NotFound:
		b.freeze(finding.ArchivesFrozen, "%s has %s", s.Name, describe(s.Status))
	case !s.Backup.Known:
		b.freeze(finding.ArchivesFrozen, "the last backup of %s is unknown", s.Name)
	case s.Backup.Status != zos.Active:
		b.freeze(finding.ArchivesFrozen, "the backup of %s has %s", s.Name, describe(s.Backup.Status))
	case s.Backup.End.Before(s.Backup.Start):
		b.freeze(finding.ArchivesFrozen, "the backup of %s ends before it begins: BKUPSRBA %s, BKUPERBA %s", s.Name, s.Backup.Start, s.Backup.End)
	case !s.Backup.Taken():
		b.freeze(finding.ArchivesFrozen, "the queue manager or RBA of the last backup of %s was not reported", s.Name)
	default:
		return true
	}
	return false
}

// checkLogOwners blocks deletion if the recovery of a structure reads the log (LOGS) of
// an unknown queue manager.
func (b *builder) checkLogOwners(s *zos.Structure) {
	for _, name := range s.Backup.Logs {
		if b.byName[name] == nil {
			b.freeze(finding.ArchivesFrozen, "recovery of %s reads the log of %s, which is not a member of the group", s.Name, name)
		}
	}
}

// addRepositoryBackups adds the backups that the Db2 repository records for a structure.
// RECOVER looks the backup up there, and a restored table may name an older one than
// DISPLAY CFSTATUS.
func (b *builder) addRepositoryBackups(oldest *lrsnBound, images map[string]backupImage, s *zos.Structure, rows []zos.BackupRow) {
	if !b.group.HasRepository {
		return
	}
	found := false
	for _, row := range rows {
		if row.QueueManager == "" || row.End.Zero() || !row.End.Known() {
			continue // a row for a structure that was never backed up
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
		b.addBackup(oldest, images, row.QueueManager, row.Start, from, zos.BackupTable+" "+s.Name)
	}
	if !found {
		b.freeze(finding.ArchivesFrozen, "%s has no backup of %s, so RECOVER would read every log (CSQE109E)", zos.BackupTable, s.Name)
	}
}

// addBackup adds the log that a recovery from one backup reads: the image, which starts
// at an RBA of the member that wrote it, and every member's log from an LRSN.
func (b *builder) addBackup(oldest *lrsnBound, images map[string]backupImage, member string, start bsds.RBA, from bsds.LRSN, source string) {
	l := b.byName[member]
	switch {
	case l == nil:
		b.freeze(finding.ArchivesFrozen, "%s: the backup was taken by %s, which is no longer a member", source, member)
		return
	case l.logMap == nil:
		return // the unread BSDS is already reported
	}
	source = fmt.Sprintf("%s BKUPSRBA %s on %s", source, start, member)
	if !from.Known() {
		b.freeze(finding.ArchivesFrozen, "%s: the BSDS of %s has no LRSN for that RBA, so the logs needed from other members are unknown", source, member)
		return
	}
	b.lowerBound(oldest, from, fmt.Sprintf("%s, LRSN %s", source, from))
	if previous, ok := images[member]; !ok || start.Before(previous.rba) {
		images[member] = backupImage{start, source}
	}
}

// needFromLRSN adds a required range that starts at an LRSN. An LRSN applies to every
// member, including one that only gets messages.
func (l *memberLog) needFromLRSN(kind recovery.RangeKind, lrsn bsds.LRSN, source string) {
	if len(l.segments) == 0 {
		return // already reported
	}
	switch rba, err := l.logMap.FirstRBA(lrsn); {
	case errors.Is(err, logmap.ErrTooOld):
		l.needFromIndex(kind, -1, source)
	case err != nil:
		l.addFinding(finding.PositionsNotComparable, "%s: %v", source, err)
		l.needFromIndex(kind, 0, source)
	default:
		l.needFromIndex(kind, min(l.firstEndingAt(position(rba)), len(l.segments)-1), source)
	}
}

// lrsnBound is the LRSN from which structure recovery reads the log of every member.
type lrsnBound struct {
	lrsn   bsds.LRSN
	source string
}

// lowerBound replaces oldest if lrsn is older. LRSNs of different widths are not
// comparable and block deletion.
func (b *builder) lowerBound(oldest *lrsnBound, lrsn bsds.LRSN, source string) {
	if !oldest.lrsn.Known() {
		*oldest = lrsnBound{lrsn, source}
		return
	}
	switch comparison, ok := lrsn.Compare(oldest.lrsn); {
	case !ok:
		b.freeze(finding.PositionsNotComparable, "the LRSN of %s has %d bytes, but that of %s has %d", source, lrsn.Width(), oldest.source, oldest.lrsn.Width())
	case comparison < 0:
		*oldest = lrsnBound{lrsn, source}
	}
}

// addStructureNeeds adds the requirements of structure recovery: the backup images, and
// every member's log from the oldest LRSN. That LRSN is the minimum of those that the
// members report (CSQI070I) and those derived from each backup's RBA.
func (b *builder) addStructureNeeds() {
	var oldest lrsnBound
	for _, l := range b.members {
		row := l.member.Usage.Structures
		switch {
		case !row.Printed || row.From.Zero():
		case b.group.Standalone:
			b.freeze(finding.ArchivesFrozen, "DISPLAY USAGE shows a CF structure backup (CSQI070I), so %s is in a queue-sharing group; configure the group as the target", l.member.Name)
		case !row.From.Known():
			b.freeze(finding.RecoveryPointInvalid, "DISPLAY USAGE of %s reports no LRSN for structure recovery (CSQI070I)", l.member.Name)
		default:
			b.lowerBound(&oldest, row.From, fmt.Sprintf("CSQI070I CF structure recovery %s on %s", row.From, l.member.Name))
		}
	}
	images := b.collectBackups(&oldest)
	for _, l := range b.members {
		if l.logMap == nil {
			continue
		}
		if oldest.lrsn.Known() {
			l.needFromLRSN(recovery.Structure, oldest.lrsn, oldest.source)
		}
		if image, ok := images[l.member.Name]; ok {
			l.needFromRBA(recovery.Structure, image.rba, image.source)
		}
	}
}
