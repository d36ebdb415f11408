package cfbackup

import (
	"cmp"
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// This file estimates the size of an image, which is the copy of a coupling facility
// structure that a backup writes to the log. It also calculates the free space in a
// member's active logs. These are a fixed set of data sets that the member fills in turn.
// A full one can be reused only after it has been archived.

const megabyte = 1 << 20

// implausibleSize limits the sizes in KB or MB that are accepted from MQ, so that their
// conversion to bytes cannot overflow.
const implausibleSize = 1 << 40

// imageSize estimates how much log a backup writes.
type imageSize struct {
	bytes  int64
	source string // what the estimate is based on, for messages
	known  bool
}

func (i imageSize) String() string {
	if !i.known {
		return "not known"
	}
	return recoverypoint.BytesRoundedUp(i.bytes) + " (" + i.source + ")"
}

// estimateImage estimates the size of a structure's next image. It normally uses the size
// of the last backup (BKUPSIZE, which MQ rounds down to megabytes). If the structure now
// holds less than that, it uses the current content instead. Otherwise a single backup
// that was larger than the active logs would block all later backups.
func estimateImage(g *zos.Group, s zos.Structure) imageSize {
	backup := s.Backup
	if !backup.Taken() || !backup.SizeMB.Known || backup.SizeMB.Value < 0 || backup.SizeMB.Value >= implausibleSize {
		return contentSize(g, s)
	}
	last := imageSize{bytes: (backup.SizeMB.Value + 1) * megabyte, source: "from the last BKUPSIZE", known: true}
	// For a backup below 1 MB, its start and end in the log are more exact. They are
	// relative byte addresses (RBAs).
	if backup.SizeMB.Value == 0 && backup.Start.Before(backup.End) && backup.End.Value()-backup.Start.Value() < megabyte {
		bytes := int64(backup.End.Value()-backup.Start.Value()) + 1 //nolint:gosec // below 1 MB
		return imageSize{bytes: bytes, source: "from the last backup's RBA range", known: true}
	}
	s.SizeUsed.Value++ // round up the percentage in use, which MQ rounds down; s is a copy
	if current := contentSize(g, s); current.known && current.bytes < last.bytes-megabyte && isOffloadMeasured(g, s) {
		return current
	}
	return last
}

// isOffloadMeasured reports whether contentSize includes all messages that are stored
// outside the structure (offloaded). It does if there are none, or if they are in shared
// message data sets (SMDS) whose usage is known.
func isOffloadMeasured(g *zos.Group, s zos.Structure) bool {
	if s.OffloadUse != "SMDS" {
		return s.OffloadUse == "NONE"
	}
	allUsageKnown := false
	for _, dataSet := range g.DataSets {
		if dataSet.Structure != s.Name {
			continue
		}
		if allUsageKnown = dataSet.Usage.Used.Known; !allUsageKnown {
			break
		}
	}
	return allUsageKnown && s.Defined.DSBlock.Known
}

// contentSize returns the space used in a structure and its data sets, plus 10%. It
// includes nonpersistent messages, which an image does not.
func contentSize(g *zos.Group, s zos.Structure) imageSize {
	if !s.SizeMaxKB.Known || s.SizeMaxKB.Value < 0 || s.SizeMaxKB.Value > implausibleSize {
		return imageSize{}
	}
	bytes, source := s.SizeMaxKB.Value<<10, "from SIZEMAX; usage is unknown"
	if s.SizeUsed.Known && s.SizeUsed.Value >= 0 && s.SizeUsed.Value <= 100 {
		bytes, source = bytes/100*s.SizeUsed.Value, "from SIZEUSED"
	}
	for _, dataSet := range g.DataSets {
		block := s.Defined.DSBlock
		if dataSet.Structure == s.Name && dataSet.Usage.Used.Known && block.Known {
			bytes += max(dataSet.Usage.Used.Value, 0) * block.Value
		}
	}
	return imageSize{bytes: bytes + bytes/10, source: source, known: true}
}

// backlogFindings warns of images whose estimate fits in the active logs, but which may
// not fit after all, because messages have accumulated since the last backup. The upper
// bound of an image is the smaller of two sizes: the structure's current content, and the
// estimate plus the log written since the last backup.
func (pl planner) backlogFindings(sched schedule) []finding.Finding {
	var found []finding.Finding
	for _, plan := range sched.structures {
		if plan.disposition != backUp {
			continue
		}
		upperBound := contentSize(pl.group, plan.structure).bytes
		if logSinceBackup := pl.readiness[plan.structure.Name]; logSinceBackup.hasBytes {
			upperBound = min(upperBound, plan.image.bytes+logSinceBackup.bytes)
		}
		if space := sched.candidate(plan.member).space; upperBound > space.free && plan.image.bytes <= space.free {
			found = append(found, pl.newFinding(finding.ImageMayNotFit, "%s: its image is estimated at %s but could reach %s, given "+
				"its current content; free active log space on %s is %s",
				plan.structure.Name, plan.image, recoverypoint.BytesRoundedUp(upperBound), plan.member, space))
		}
	}
	return found
}

// countActiveLogs returns a member's number of active logs and how many of them are
// waiting, that is, full and not yet archived.
//
// A member can write two copies of its log. IBM does not document whether DISPLAY LOG
// counts both, so the total is capped at the number that the BSDS (the member's list of
// its logs) has for the first copy, Active[0]. To be safe, all waiting logs are assumed
// to belong to one copy.
func countActiveLogs(m *zos.Member) (total, waiting int64) {
	total = m.Log.Total.Value
	if m.BSDS != nil && len(m.BSDS.Active[0]) > 0 {
		total = min(total, int64(len(m.BSDS.Active[0])))
	}
	total = cmp.Or(m.EstimatedLogs.Count, total)
	return total, m.Log.ToOffload.Value
}

// onLastLog reports whether a member may have no free active log to switch to.
func onLastLog(m *zos.Member) bool {
	total, waiting := countActiveLogs(m)
	return m.Log.Total.Known && m.Log.ToOffload.Known && waiting >= total-1
}

// logSpace is the space in a member's active logs.
type logSpace struct {
	free  int64 // bytes that can be written before an active log must be archived
	size  int64 // total size of the active logs of one copy
	known bool
}

func (s logSpace) String() string {
	if !s.known {
		return "not known"
	}
	return fmt.Sprintf("%s of %s", humanize.Bytes(s.free), humanize.Bytes(s.size))
}

// activeLogSpace returns the space in a member's active logs. The free space consists of
// the data sets that are already archived and the rest of the current one, less half a
// data set as a reserve. The queue manager warns when its last data set is 5% full
// (CSQJ110E) and stops when it is full (CSQJ111A).
func activeLogSpace(m *zos.Member) logSpace {
	log := m.Log
	if !log.Known || !log.Total.Known || !log.ToOffload.Known || len(log.Copies) == 0 {
		return logSpace{}
	}
	logSize := activeLogSize(m)
	if logSize == 0 || log.Total.Value < 1 || log.Total.Value > 1000 { // unknown or implausible
		return logSpace{}
	}
	var percentFull int64
	for _, c := range log.Copies {
		if !c.Full.Known {
			return logSpace{}
		}
		percentFull = max(percentFull, c.Full.Value)
	}
	total, waiting := countActiveLogs(m)
	archivedLogs := max(total-1-waiting, 0) // neither current nor waiting
	restOfCurrent := max(100-percentFull, 0) * (logSize / 100)
	reserve := logSize / 2
	return logSpace{free: max(archivedLogs*logSize+restOfCurrent-reserve, 0), size: total * logSize, known: true}
}

// activeLogSize returns the size of a member's smallest active log in bytes, or 0 if it is
// unknown. The BSDS shows no size for unused logs.
func activeLogSize(m *zos.Member) (logSize int64) {
	if m.BSDS == nil {
		return m.EstimatedLogs.Bytes
	}
	for _, active := range m.BSDS.Active[0] {
		if active.Status == bsds.New || active.Start.Zero() && active.End.Zero() {
			continue
		}
		if order, ok := active.Start.Compare(active.End); !ok || order > 0 {
			continue // the range is invalid
		}
		if active.Truncated {
			continue // it was closed before it was full, so its range is less than its size
		}
		const maxBytes = 1 << 50                                                                                         // prevents overflow
		if bytes := int64(min(active.End.Value()-active.Start.Value(), maxBytes)) + 1; logSize == 0 || bytes < logSize { //nolint:gosec // bounded
			logSize = bytes
		}
	}
	return logSize
}
