package cfbackup

import (
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// This file estimates the size of an image, which is the copy of a structure that a
// backup writes to the log, and the free space in a member's active logs.

const megabyte = 1 << 20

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
	b := s.Backup
	if !b.Taken() || !b.SizeMB.Known || b.SizeMB.Value < 0 || b.SizeMB.Value >= 1<<40 {
		return contentSize(g, s)
	}
	last := imageSize{(b.SizeMB.Value + 1) * megabyte, "from the last BKUPSIZE", true}
	if b.SizeMB.Value == 0 && b.Start.Before(b.End) && b.End.Value()-b.Start.Value() < megabyte {
		return imageSize{int64(b.End.Value()-b.Start.Value()) + 1, "from the last backup's RBA range", true} //nolint:gosec // below 1 MB
	}
	s.SizeUsed.Value++ // MQ rounds the percentage down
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
	measured := false
	for _, dataSet := range g.DataSets {
		if dataSet.Structure != s.Name {
			continue
		}
		if measured = dataSet.Usage.Used.Known; !measured {
			break
		}
	}
	return measured && s.Defined.DSBlock.Known
}

// contentSize returns the space used in a structure and its data sets, plus 10%. It
// includes nonpersistent messages, which an image does not.
func contentSize(g *zos.Group, s zos.Structure) imageSize {
	if !s.SizeMaxKB.Known || s.SizeMaxKB.Value < 0 || s.SizeMaxKB.Value > 1<<40 {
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
	return imageSize{bytes + bytes/10, source, true}
}

// backlogFindings warns of images whose estimate fits in the active logs, but which may
// be larger because messages have accumulated since the last backup. An image can exceed
// neither the structure's content nor the last image plus the log written since.
func (pl planner) backlogFindings(sched schedule) []finding.Finding {
	var found []finding.Finding
	for _, plan := range sched.structures {
		if plan.disposition != backUp {
			continue
		}
		upperBound := contentSize(pl.group, plan.structure).bytes
		if r := pl.readiness[plan.structure.Name]; r.hasBytes {
			upperBound = min(upperBound, plan.image.bytes+r.bytes)
		}
		if space := sched.candidate(plan.member).space; upperBound > space.free && plan.image.bytes <= space.free {
			found = append(found, pl.newFinding(finding.ImageMayNotFit, "%s: its image is estimated at %s but could reach %s, given "+
				"its current content; free active log space on %s is %s",
				plan.structure.Name, plan.image, recoverypoint.BytesRoundedUp(upperBound), plan.member, space))
		}
	}
	return found
}

// countActiveLogs returns a member's number of active logs and how many of them are full
// and not yet archived. A member can write two copies of its log. IBM does not document
// whether DISPLAY LOG counts both, so the total is capped at the number that the BSDS
// (the member's log inventory) lists for the first copy. To be safe, all waiting logs are
// assumed to belong to one copy.
func countActiveLogs(m *zos.Member) (total, waiting int64) {
	total = m.Log.Total.Value
	if m.BSDS != nil && len(m.BSDS.Active[0]) > 0 {
		total = min(total, int64(len(m.BSDS.Active[0])))
	}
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
	if m.BSDS == nil || !log.Known || !log.Total.Known || !log.ToOffload.Known || len(log.Copies) == 0 {
		return logSpace{}
	}
	var logSize int64 // size of the smallest data set; the BSDS shows no size for unused ones
	for _, active := range m.BSDS.Active[0] {
		if active.Status == bsds.New || active.Start.Zero() && active.End.Zero() {
			continue
		}
		if order, ok := active.Start.Compare(active.End); !ok || order > 0 {
			continue
		}
		if bytes := int64(min(active.End.Value()-active.Start.Value(), 1<<50)) + 1; !active.Truncated && (logSize == 0 || bytes < logSize) { //nolint:gosec // bounded
			logSize = bytes
		}
	}
	if logSize == 0 || log.Total.Value < 1 || log.Total.Value > 1000 {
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
	free := max(total-1-waiting, 0)*logSize + max(100-percentFull, 0)*(logSize/100) - logSize/2
	return logSpace{max(free, 0), total * logSize, true}
}
