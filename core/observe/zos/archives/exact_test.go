package archives_test

import (
	"slices"
	"strings"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// exact holds against what goes which data sets stay when nothing is wrong, in the
// words of the manual and one data set at a time: those that end at or behind some
// need, and those whose ENDLRSN is not before the LRSN of structures.
func exact(t *rapid.T, h history, gone map[string][]archives.DataSet) {
	t.Helper()
	for i := range h.group.Members {
		m := &h.group.Members[i]
		readable := map[string]bool{}
		for _, log := range there(m) {
			readable[log.DataSet] = true
		}
		bounds := boundsOf(h, m, readable)
		if bounds.lacks(m, readable) {
			if len(gone[m.Name]) > 0 {
				t.Fatalf("%s lets some go, while a range that is needed can't be read", m.Name)
			}
			continue
		}
		var went []string
		for _, d := range gone[m.Name] {
			went = append(went, d.DataSet)
		}
		for side := range bsds.Copies {
			for _, log := range m.BSDS.Archive[side] {
				stays := bounds.need(log)
				switch goes := slices.Contains(went, log.DataSet); {
				case goes && (stays != "" || !readable[log.DataSet]):
					t.Fatalf("%s goes, and is needed for %s", log.DataSet, stays)
				case !goes && readable[log.DataSet] && stays == "":
					t.Fatalf("%s stays, and nothing needs it", log.DataSet)
				}
			}
		}
	}
}

// bounds are from where on a member's log is needed, and for what; and from which
// LRSN on that of every member.
type bounds struct {
	from map[string]uint64
	lrsn uint64
}

// need tells what needs a data set; empty: nothing.
func (b bounds) need(log bsds.Log) string {
	for name, from := range b.from {
		if log.End.Value() >= from {
			return name
		}
	}
	if log.EndLRSN.Value() >= b.lrsn {
		return "structures"
	}
	return ""
}

// lacks tells whether a range that is needed can't be read.
func (b bounds) lacks(m *zos.Member, readable map[string]bool) bool {
	for _, r := range rangesOf(m.BSDS) {
		last := r.to == m.BSDS.HighestWritten.Value()
		if !last && b.need(r.log) != "" && !slices.ContainsFunc(logsOf(m), func(log bsds.Log) bool { return log.Start.Value() == r.from && readable[log.DataSet] }) {
			return true
		}
	}
	return false
}

func boundsOf(h history, m *zos.Member, readable map[string]bool) bounds {
	b := bounds{from: map[string]uint64{}, lrsn: ^uint64(0)}
	for name, at := range map[string]bsds.RBA{"restart": m.Usage.Restart, "offline": m.Usage.RestartOffline, "unit": m.Usage.Unit.From, "page sets": m.Usage.PageSets.From} {
		if at.Known() && !at.Zero() {
			b.from[name] = at.Value()
		}
	}
	for _, n := range counted(h, m.Name) {
		at, _ := bsds.ParseRBA(n.Position)
		b.from[n.String()] = threeBefore(m, at.Value(), readable)
	}
	for i := range h.group.Members {
		if row := h.group.Members[i].Usage.Structures; row.Printed {
			b.lrsn = min(b.lrsn, row.From.Value())
		}
	}
	for _, s := range h.group.Structures {
		if s.Backup.QueueManager == m.Name {
			b.from["image of "+s.Name] = s.Backup.Start.Value()
		}
		by, _ := h.group.Member(s.Backup.QueueManager)
		for _, r := range rangesOf(by.BSDS) {
			if r.from <= s.Backup.Start.Value() && s.Backup.Start.Value() <= r.to {
				b.lrsn = min(b.lrsn, r.log.StartLRSN.Value()-600*1_000_000/16)
			}
		}
	}
	for _, n := range h.group.Notes {
		if n.Kind != "shipped" {
			continue
		}
		_, hex, _ := strings.Cut(n.Text, "lrsn=")
		lrsn, _ := bsds.ParseLRSN(hex)
		b.lrsn = min(b.lrsn, lrsn.Value())
		if at, _ := bsds.ParseRBA(n.Position); n.On == m.Name {
			b.from[n.String()] = threeBefore(m, at.Value(), readable)
		}
	}
	return b
}

// counted gives the notes of page sets that count, with the spare one.
func counted(h history, member string) []zos.Note {
	if h.rules.Generations > 0 && h.rules.Spare {
		h.rules.Generations++
	}
	return keptNotes(h, member)
}

// threeBefore gives where the third log data set begins before the one that holds a
// place, as far as they are there.
func threeBefore(m *zos.Member, at uint64, readable map[string]bool) uint64 {
	all := rangesOf(m.BSDS)
	i := slices.IndexFunc(all, func(r logRange) bool { return r.from <= at && at <= r.to })
	for _, r := range all[max(i-3, 0):i] {
		if slices.ContainsFunc(logsOf(m), func(log bsds.Log) bool { return log.Start.Value() == r.from && readable[log.DataSet] }) {
			return r.from
		}
	}
	return all[i].from
}

// logsOf lists all log data sets of a BSDS.
func logsOf(m *zos.Member) []bsds.Log {
	return slices.Concat(m.BSDS.Archive[0], m.BSDS.Archive[1], m.BSDS.Active[0], m.BSDS.Active[1])
}
