package archives_test

import (
	"cmp"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
)

// The simulation below carries recoveries out, byte by byte where that matters: it
// reads the log from what data sets there are, and says whether it came to the end.
// It shares no code with the package, and looks at no inventory.

// part is a part of a member's log that a recovery reads.
type part struct {
	member   string
	from, to uint64
}

// restore is a recovery: what it reads.
type restore struct {
	name  string
	parts []part
}

// archive is what can be read of each member's log: of data sets that its BSDS leads
// to, the first and the last byte.
type archive map[string][][2]uint64

// works tells whether a recovery reads all that it has to.
func (r restore) works(a archive) bool {
	return !slices.ContainsFunc(r.parts, func(p part) bool { return !a.reads(p) })
}

// reads reads a part from active logs and archives, changing from one data set to
// the next where one ends.
func (a archive) reads(p part) bool {
	for next := p.from; next <= p.to; {
		end := next
		for _, r := range a[p.member] {
			if r[0] <= next && r[1] >= end {
				end = r[1] + 1
			}
		}
		if end == next {
			return false
		}
		next = end
	}
	return true
}

// archiveOf gives what of a group can be read.
func archiveOf(g *zos.Group) archive {
	a := archive{}
	for i := range g.Members {
		m := &g.Members[i]
		for _, log := range there(m) {
			a[m.Name] = append(a[m.Name], [2]uint64{log.Start.Value(), log.End.Value()})
		}
	}
	return a
}

// there gives the log data sets of a member that can be read.
func there(m *zos.Member) []bsds.Log {
	if m.BSDS == nil {
		return nil
	}
	catalogued := map[string]bool{}
	for _, entry := range m.Archives.NonVSAM {
		catalogued[entry.Name] = true
	}
	var logs []bsds.Log
	for side := range bsds.Copies {
		for _, log := range m.BSDS.Active[side] {
			if log.Status != bsds.Stopped {
				logs = append(logs, log)
			}
		}
		for _, log := range m.BSDS.Archive[side] {
			if catalogued[log.DataSet] {
				logs = append(logs, log)
			}
		}
	}
	return logs
}

// logRange is a range of a log as its data sets have it.
type logRange struct {
	from, to uint64
	log      bsds.Log
}

// rangesOf lists the ranges that a BSDS knows, oldest first.
func rangesOf(p *bsds.Print) []logRange {
	var all []logRange
	for side := range bsds.Copies {
		for _, log := range slices.Concat(p.Archive[side], p.Active[side]) {
			all = append(all, logRange{log.Start.Value(), log.End.Value(), log})
		}
	}
	slices.SortFunc(all, func(a, b logRange) int { return cmp.Or(cmp.Compare(a.from, b.from), cmp.Compare(a.to, b.to)) })
	return slices.CompactFunc(all, func(a, b logRange) bool { return a.from == b.from && a.to == b.to })
}

// restores lists every recovery that may be asked of a group: each member starts, its
// kept copies of page sets are brought up to date, each structure is recovered, and
// a recovery set that was sent away is brought up to date. When an image began, and
// how much it left out, is drawn: the facts only say in which data set it began.
func restores(t *rapid.T, h history) []restore {
	var all []restore
	g := h.group
	for i := range g.Members {
		m := &g.Members[i]
		if m.BSDS == nil || len(rangesOf(m.BSDS)) == 0 {
			continue
		}
		end := rangesOf(m.BSDS)[len(rangesOf(m.BSDS))-1].to
		for name, at := range map[string]bsds.RBA{"restart": m.Usage.Restart, "restart with offline page sets": m.Usage.RestartOffline, "back out": m.Usage.Unit.From} {
			if at.Known() && !at.Zero() {
				all = append(all, restore{m.Name + " " + name, []part{{m.Name, at.Value(), end}}})
			}
		}
		for _, n := range keptNotes(h, m.Name) {
			if at, err := bsds.ParseRBA(n.Position); err == nil {
				all = append(all, restore{n.String(), []part{{m.Name, at.Value(), end}}})
			}
		}
	}
	for _, s := range g.Structures {
		by, _ := g.Member(s.Backup.QueueManager)
		if by == nil || by.BSDS == nil || !s.Backup.Start.Known() {
			continue
		}
		all = append(all, restore{"RECOVER " + s.Name, recoverParts(t, g, by, s.Backup.Start, s.Backup.End)})
	}
	for _, n := range g.Notes {
		if n.Kind == "shipped" {
			all = append(all, restore{n.String(), shippedParts(g, n)})
		}
	}
	for _, row := range g.Repository {
		if by, _ := g.Member(row.QueueManager); by != nil && by.BSDS != nil {
			all = append(all, restore{"RECOVER by the table " + row.Structure, recoverParts(t, g, by, row.Start, row.End)})
		}
	}
	return all
}

// shippedParts is what a recovery set needs that is at another site: the log of its
// member from its place on, and that of all members since the time of its backups.
func shippedParts(g *zos.Group, n zos.Note) []part {
	at, _ := bsds.ParseRBA(n.Position)
	_, hex, _ := strings.Cut(n.Text, "lrsn=")
	since, _ := bsds.ParseLRSN(hex)
	var parts []part
	for i := range g.Members {
		m := &g.Members[i]
		if m.BSDS == nil {
			continue
		}
		for _, r := range rangesOf(m.BSDS) {
			if m.Name == n.On && r.to >= at.Value() {
				parts = append(parts, part{m.Name, max(r.from, at.Value()), r.to})
			}
			if end := r.log.EndLRSN; !end.Known() || end.Value() >= since.Value() {
				parts = append(parts, part{m.Name, r.from, r.to})
			}
		}
	}
	return parts
}

// keptNotes gives the notes of the page set copies that the site keeps.
func keptNotes(h history, member string) []zos.Note {
	var notes []zos.Note
	for _, n := range h.group.Notes {
		if n.On == member && n.Kind == "pageset-backup" {
			notes = append(notes, n)
		}
	}
	slices.SortStableFunc(notes, func(a, b zos.Note) int { return b.At.Compare(a.At) })
	for n := range notes {
		if most := h.rules.Generations; most > 0 && places(notes[:n+1]) > most {
			return notes[:n]
		}
	}
	return notes
}

// recoverParts is what RECOVER CFSTRUCT reads: the image, and of every member all
// that it logged since the image was begun and for the seconds before that it left
// out.
func recoverParts(t *rapid.T, g *zos.Group, by *zos.Member, start, end bsds.RBA) []part {
	parts := []part{{by.Name, start.Value(), end.Value()}}
	var low, high uint64
	for _, r := range rangesOf(by.BSDS) {
		if r.from <= start.Value() && start.Value() <= r.to {
			low, high = r.log.StartLRSN.Value(), max(r.log.StartLRSN.Value(), r.log.EndLRSN.Value())
		}
	}
	if low == 0 {
		return parts
	}
	const second = 1_000_000 / 16
	when := low + uint64(upTo(t, int(high-low), "image begun")) - uint64((30+upTo(t, 570, "exclint"))*second)
	for i := range g.Members {
		if m := &g.Members[i]; m.BSDS != nil {
			for _, r := range rangesOf(m.BSDS) {
				if end := r.log.EndLRSN; !end.Known() || end.Value() >= when {
					parts = append(parts, part{m.Name, r.from, r.to})
				}
			}
		}
	}
	return parts
}

// going gives the data sets that go, by member.
func going(facts archives.Facts) map[string][]archives.DataSet {
	gone := map[string][]archives.DataSet{}
	for i, m := range decide(facts).Managers {
		for n, v := range m.Verdicts {
			if v.Kind.Goes() {
				gone[facts.Logs[i].Member] = append(gone[facts.Logs[i].Member], facts.Logs[i].DataSets[n])
			}
		}
	}
	return gone
}

// seen counts what became of histories, so that the oracle can't be content with a
// rule that lets nothing go.
type seen struct{ histories, odd, lost, went, dataSets int }

// Whatever goes, every recovery that worked before works after it: with all of it
// gone, and with one copy gone and then what the next run lets go.
func TestNoRecoveryIsLost(t *testing.T) {
	var seen seen
	rapid.Check(t, func(t *rapid.T) {
		h := drawHistory(t)
		seen.histories++
		all := restores(t, h)
		facts := archives.Of(h.group, h.rules)
		now := archiveOf(h.group)
		broken := map[string]bool{} // members of which a recovery lacks log
		var working []restore
		for _, r := range all {
			if r.works(now) {
				working = append(working, r)
				continue
			}
			for _, p := range r.parts {
				broken[p.member] = broken[p.member] || !now.reads(p)
			}
		}
		gone := going(facts)
		for member, sets := range gone {
			if broken[member] {
				t.Fatalf("%s lets %d go, while a recovery lacks log of it", member, len(sets))
			}
		}
		if !h.odd && len(broken) == 0 {
			exact(t, h, gone)
		}
		seen.count(h, broken, gone)
		second := deleteCopy(h.group, gone, 2)
		stillWorks(t, second, working, "copy 2 is gone")
		again := going(archives.Of(second, h.rules))
		stillWorks(t, deleteCopy(second, again, 0), working, "a second run let go")
		stillWorks(t, deleteCopy(h.group, gone, 0), working, "all is gone")
	})
	t.Logf("%+v", seen)
	if !t.Failed() && (seen.went*2 < seen.histories-seen.odd-seen.lost || seen.dataSets < seen.histories) {
		t.Errorf("too little goes for this to prove anything: %+v", seen)
	}
}

func (s *seen) count(h history, broken map[string]bool, gone map[string][]archives.DataSet) {
	if h.odd {
		s.odd++
	} else if len(broken) > 0 {
		s.lost++
	} else if len(gone) > 0 {
		s.went++
	}
	for _, sets := range gone {
		s.dataSets += len(sets)
	}
}

// stillWorks carries all recoveries out.
func stillWorks(t *rapid.T, g *zos.Group, all []restore, when string) {
	t.Helper()
	after := archiveOf(g)
	for _, r := range all {
		if !r.works(after) {
			t.Fatalf("%s does not work once %s", r.name, when)
		}
	}
}

// deleteCopy gives the group without what goes of a copy; 0: of both.
func deleteCopy(g *zos.Group, gone map[string][]archives.DataSet, side int) *zos.Group {
	after := *g
	after.Members = slices.Clone(g.Members)
	for i := range after.Members {
		m := &after.Members[i]
		m.Archives.NonVSAM, m.Archives.Missing = slices.Clone(m.Archives.NonVSAM), slices.Clone(m.Archives.Missing)
		for _, d := range gone[m.Name] {
			if side == 0 || d.Copy == side {
				lose(m, d.DataSet)
			}
		}
	}
	return &after
}
