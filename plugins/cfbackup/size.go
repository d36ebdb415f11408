package cfbackup

import (
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

const megabyte = 1 << 20

// image is how much log a backup will write.
type image struct {
	bytes int64
	by    string // how that is known
	known bool
}

// String says it for people.
func (i image) String() string {
	if !i.known {
		return "not known"
	}
	return recoverypoint.SizeUp(i.bytes) + " (" + i.by + ")"
}

// imageOf estimates the image of a structure. It is the size of the last backup
// (BKUPSIZE, truncated to megabytes), unless the structure now holds less. Otherwise one
// backup of a backlog that exceeds the active logs would block all later backups.
func imageOf(g *zos.Group, s zos.Structure) image {
	b := s.Backup
	if !b.Taken() || !b.SizeMB.Known || b.SizeMB.Value < 0 || b.SizeMB.Value >= 1<<40 {
		return contentOf(g, s)
	}
	last := image{(b.SizeMB.Value + 1) * megabyte, "as BKUPSIZE of the last", true}
	if b.SizeMB.Value == 0 && b.Start.Before(b.End) && b.End.Value()-b.Start.Value() < megabyte {
		return image{int64(b.End.Value()-b.Start.Value()) + 1, "as the RBA range of the last", true} //nolint:gosec // below 1 MB
	}
	s.SizeUsed.Value++ // SIZEUSED is truncated
	if now := contentOf(g, s); now.known && now.bytes < last.bytes-megabyte && offloadMeasured(g, s) {
		return now
	}
	return last
}

// offloadMeasured reports whether contentOf includes all offloaded messages.
func offloadMeasured(g *zos.Group, s zos.Structure) bool {
	if s.OffloadUse != "SMDS" {
		return s.OffloadUse == "NONE"
	}
	measured := false
	for _, d := range g.DataSets {
		if d.Structure != s.Name {
			continue
		}
		if measured = d.Usage.Used.Known; !measured {
			break
		}
	}
	return measured && s.Defined.DSBlock.Known
}

// contentOf gives what is used of a structure, with what lies in its data sets, and a
// tenth more: that counts nonpersistent messages too, which no image holds.
func contentOf(g *zos.Group, s zos.Structure) image {
	if !s.SizeMaxKB.Known || s.SizeMaxKB.Value < 0 || s.SizeMaxKB.Value > 1<<40 {
		return image{}
	}
	bytes, by := s.SizeMaxKB.Value<<10, "as SIZEMAX: how much is used is not known"
	if s.SizeUsed.Known && s.SizeUsed.Value >= 0 && s.SizeUsed.Value <= 100 {
		bytes, by = bytes/100*s.SizeUsed.Value, "by SIZEUSED"
	}
	for _, d := range g.DataSets {
		block := s.Defined.DSBlock
		if d.Structure == s.Name && d.Usage.Used.Known && block.Known {
			bytes += max(d.Usage.Used.Value, 0) * block.Value
		}
	}
	return image{bytes + bytes/10, by, true}
}

// backlogFindings names the images that are expected to fit and need not: the last one
// knows nothing of a backlog that has built up since. An image holds no more than the
// structure does; and what it has beyond the last one was logged since, being persistent.
func (v view) backlogFindings(c choice) []finding.Finding {
	var found []finding.Finding
	for _, p := range c.structures {
		if p.course != backUp {
			continue
		}
		most := contentOf(v.group, p.structure).bytes
		if r := v.ready[p.structure.Name]; r.counts {
			most = min(most, p.image.bytes+r.bytes)
		}
		if room := c.place(p.member).ring; most > room.free && p.image.bytes <= room.free {
			found = append(found, v.say(finding.ImageMayNotFit, "%s: its image is expected to be %s, and may be %s by what it holds now; the active logs of %s have room for %s",
				p.structure.Name, p.image, recoverypoint.SizeUp(most), p.member, room))
		}
	}
	return found
}

// activeLogs gives how many active logs one copy has, and how many of them are not
// archived yet. Whether DISPLAY LOG counts those of both copies is not documented; the
// BSDS tells. Where it does, each that waits may be of the same copy.
func activeLogs(m *zos.Member) (total, waiting int64) {
	total = m.Log.Total.Value
	if m.BSDS != nil && len(m.BSDS.Active[0]) > 0 {
		total = min(total, int64(len(m.BSDS.Active[0])))
	}
	return total, m.Log.ToOffload.Value
}

// onLastLog tells whether a member may have no active log to switch to.
func onLastLog(m *zos.Member) bool {
	total, waiting := activeLogs(m)
	return m.Log.Total.Known && m.Log.ToOffload.Known && waiting >= total-1
}

// ring is the room in the active logs of a member.
type ring struct {
	free  int64 // bytes until the last data set is full, if nothing is offloaded meanwhile
	size  int64 // of all data sets
	known bool
}

// String says it for people.
func (r ring) String() string {
	if !r.known {
		return "not known"
	}
	return fmt.Sprintf("%s of %s", recoverypoint.SizeDown(r.free), recoverypoint.SizeDown(r.size))
}

// ringOf gives the room: the data sets that are offloaded, and the rest of the one
// that is being written. The last one that is free counts half: from 5 per cent of
// it on the queue manager warns (CSQJ110E), and where it ends all work stops
// (CSQJ111A).
func ringOf(m *zos.Member) ring {
	log := m.Log
	if m.BSDS == nil || !log.Known || !log.Total.Known || !log.ToOffload.Known || len(log.Copies) == 0 {
		return ring{}
	}
	var each int64 // the smallest data set: a new one has no size yet
	for _, active := range m.BSDS.Active[0] {
		if active.Status == bsds.New || active.Start.Zero() && active.End.Zero() {
			continue
		}
		if order, ok := active.Start.Compare(active.End); !ok || order > 0 {
			continue
		}
		if bytes := int64(min(active.End.Value()-active.Start.Value(), 1<<50)) + 1; !active.Truncated && (each == 0 || bytes < each) { //nolint:gosec // bounded
			each = bytes
		}
	}
	if each == 0 || log.Total.Value < 1 || log.Total.Value > 1000 {
		return ring{}
	}
	var full int64
	for _, c := range log.Copies {
		if !c.Full.Known {
			return ring{}
		}
		full = max(full, c.Full.Value)
	}
	total, waiting := activeLogs(m)
	free := max(total-1-waiting, 0)*each + max(100-full, 0)*(each/100) - each/2
	return ring{max(free, 0), total * each, true}
}
