package archives_test

import (
	"fmt"
	"slices"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
)

// upTo draws a number from 0 to n, each as likely: rapid's own draws favour small
// ones (splitmix64).
func upTo(t *rapid.T, n int, what string) int {
	x := rapid.Uint64().Draw(t, what) + 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return int((x ^ x>>31) % uint64(n+1))
}

// oneIn tells, once in n times, to do something rare.
func oneIn(t *rapid.T, n int, what string) bool { return upTo(t, n-1, what) == 0 }

// history is a group with what happened to it.
type history struct {
	group *zos.Group
	rules archives.Rules
	odd   bool // a fact is missing or contradicts another, so that more stays than recoveries read
}

// drawHistory draws a group: made by hand, with logs of any length and speed, or by
// the simulator. Most are sound, so that something goes.
func drawHistory(t *rapid.T) history {
	h := history{rules: archives.Rules{Generations: upTo(t, 2, "generations")}}
	if oneIn(t, 2, "spare") { // in place of one, so that as many histories have notes enough
		h.rules = archives.Rules{Generations: max(h.rules.Generations-1, 0), Spare: true}
	}
	if oneIn(t, 3, "simulated") {
		g := zostest.Group(zostest.Size{Members: 3 + upTo(t, 1, "members"), Structures: 3 + upTo(t, 1, "structures"), Archives: 12})
		h.group = &g
		zostest.NotePageSets(h.group, 1+upTo(t, 4, "noted"))
		if oneIn(t, 4, "shipped") {
			zostest.NoteShipped(h.group, 1+upTo(t, 4, "sent"))
		}
		h.group.Notes = placed(h.group)
	} else {
		h.group = drawGroup(t)
	}
	drawLosses(t, h.group)
	h.odd = slices.ContainsFunc(h.group.Members, func(m zos.Member) bool { return places(counted(h, m.Name)) < h.rules.Most() })
	if oneIn(t, 3, "odd") {
		h.odd = true
		drawOdd(t, h.group)
	}
	return h
}

// written gives a time at which a place of the log was being written.
func written(p *bsds.Print, at bsds.RBA, now time.Time) time.Time {
	for _, place := range p.Holding(at) {
		now = place.Log.StartTime
	}
	return now
}

// places counts the places of the log that notes name.
func places(notes []zos.Note) int {
	all := map[string]bool{}
	for _, n := range notes {
		all[n.Position] = true
	}
	return len(all)
}

// placed gives the notes of members that all can place: the logs of the members
// switch at different times.
func placed(g *zos.Group) []zos.Note {
	var notes []zos.Note
	for _, n := range g.Notes {
		if n.Kind == "shipped" {
			n.Text = "lrsn=" + g.Members[0].Usage.Structures.From.String()
		}
		notes = append(notes, n)
	}
	return notes
}

// drawGroup draws members with logs that end at one time, and what needs them.
func drawGroup(t *rapid.T) *zos.Group {
	now := began.Add(48 * time.Hour)
	g := &zos.Group{Name: "QSG1", Observed: now}
	old := [...]int{2, 2, 2, 2} // how many ranges back something may lie; one kind of need lies further back
	old[upTo(t, len(old)-1, "oldest")] = 9
	for i := range 2 + upTo(t, 2, "members") {
		g.Members = append(g.Members, drawMember(t, fmt.Sprintf("QMA%d", i+1), now, old[0], old[1]))
	}
	for i := range 1 + upTo(t, 2, "structures") {
		by := &g.Members[upTo(t, len(g.Members)-1, "by")]
		start := drawPlace(t, by.BSDS, old[2], "image")
		end := min(start+uint64(upTo(t, 3*rangeBytes, "image size")), by.BSDS.HighestWritten.Value())
		s := structure(fmt.Sprintf("APPL%d", i+1), by.Name, 0)
		s.Backup.Start, s.Backup.End = rba(start), rba(max(start, end))
		g.Structures = append(g.Structures, s)
	}
	for i := range g.Members {
		m := &g.Members[i]
		for n := range 1 + upTo(t, 2, "page set copies") {
			at := rba(drawPlace(t, m.BSDS, old[3]*(n+1), "noted"))
			g.Notes = append(g.Notes, zos.Note{On: m.Name, ID: fmt.Sprint(len(g.Notes) + 1), Kind: "pageset-backup", At: written(m.BSDS, at, now), Position: at.String()})
		}
		if oneIn(t, 6, "shipped") {
			log := m.BSDS.Archive[0][max(0, len(m.BSDS.Archive[0])-1-upTo(t, 8, "sent"))]
			g.Notes = append(g.Notes, zos.Note{On: m.Name, ID: fmt.Sprint(len(g.Notes) + 1), Kind: "shipped", At: log.StartTime, Position: log.Start.String(),
				Text: "lrsn=" + m.BSDS.Archive[0][len(m.BSDS.Archive[0])-1].StartLRSN.String()})
		}
	}
	return g
}

// drawMember draws a log: some ranges, the newest being written at that time.
func drawMember(t *rapid.T, name string, now time.Time, restart, unit int) zos.Member {
	count := 6 + upTo(t, 12, "ranges")
	times := make([][2]time.Time, count) // from the newest back
	at := now
	for i := range times {
		from := at.Add(-time.Duration(1+upTo(t, 7000, "seconds")) * time.Second)
		times[i] = [2]time.Time{from, at}
		at = from
		if oneIn(t, 4, "idle") {
			at = from.Add(-time.Duration(upTo(t, 7000, "idle seconds")) * time.Second)
		}
	}
	ring, offloading := 2+upTo(t, 3, "ring"), upTo(t, 2, "not archived yet")
	m := zos.Member{Name: name, Status: zos.MemberActive, HasArchives: true, Searched: []string{"MQP." + name + ".ARC1"}}
	p := &bsds.Print{DataSet: "MQP." + name + ".BSDS01", Version: 1, Group: "QSG1", Member: name}
	next := uint64(firstByte + upTo(t, 1<<20, "first byte"))
	for k := range count {
		back := count - 1 - k
		size := uint64(1 + upTo(t, 2*rangeBytes, "size"))
		log := bsds.Log{Start: rba(next), End: rba(next + size - 1), StartTime: times[back][0]}
		log.StartLRSN, _ = bsds.LRSNAt(times[back][0])
		if back > 0 {
			log.EndLRSN, _ = bsds.LRSNAt(times[back][1])
		}
		next += size
		for side := range bsds.Copies {
			if back < max(ring, offloading+1) {
				active := log
				active.DataSet, active.Status = fmt.Sprintf("MQP.%s.LOGCOPY%d.DS%02d", name, side+1, k), bsds.Reusable
				p.Active[side] = append(p.Active[side], active)
			}
			if back > offloading {
				log.DataSet, log.Catalogued = archiveName(name, side+1, k), bsds.Yes
				p.Archive[side] = append(p.Archive[side], log)
				m.Archives.NonVSAM = append(m.Archives.NonVSAM, idcams.NonVSAM{Name: log.DataSet, Creation: now})
			}
		}
	}
	p.HighestWritten = rba(next - 1)
	m.BSDS = p
	m.Usage = zos.LogUsage{Known: true, Restart: rba(drawPlace(t, p, min(restart, 3), "restart")), PageSets: zos.LogNeed{Printed: true, From: rba(drawPlace(t, p, unit, "page sets"))}}
	if oneIn(t, 3, "offline") {
		m.Usage.HasOffline, m.Usage.RestartOffline = true, rba(drawPlace(t, p, restart, "offline"))
	}
	if oneIn(t, 3, "unit") {
		m.Usage.Unit = zos.LogNeed{Printed: true, From: rba(drawPlace(t, p, unit, "unit"))}
	}
	if oneIn(t, 3, "row") {
		all := rangesOf(p)
		m.Usage.Structures = zos.LRSNNeed{Printed: true, From: all[max(0, len(all)-1-upTo(t, unit, "row's range"))].log.StartLRSN}
	}
	return m
}

// drawPlace draws a place of the log within its newest ranges.
func drawPlace(t *rapid.T, p *bsds.Print, newest int, what string) uint64 {
	all := rangesOf(p)
	r := all[max(0, len(all)-1-upTo(t, newest, what))]
	return r.from + uint64(upTo(t, int(r.to-r.from), what+" in it"))
}

// drawLosses takes single data sets out of the catalog, so that the other copy is
// read, and with a pair now and then a range that may be needed.
func drawLosses(t *rapid.T, g *zos.Group) {
	for i := range g.Members {
		m := &g.Members[i]
		for range upTo(t, 2, "losses") {
			if n := len(m.Archives.NonVSAM); n > 0 && oneIn(t, 2, "loss") {
				lose(m, m.Archives.NonVSAM[upTo(t, n-1, "lost")].Name)
			}
		}
		if logs := m.BSDS.Archive; oneIn(t, 6, "both") {
			k := upTo(t, len(logs[0])-1, "of both")
			lose(m, logs[0][k].DataSet)
			lose(m, logs[1][k].DataSet)
		}
	}
}

// lose takes a data set out of the catalog.
func lose(m *zos.Member, name string) {
	for i, entry := range m.Archives.NonVSAM {
		if entry.Name == name {
			m.Archives.NonVSAM = append(m.Archives.NonVSAM[:i:i], m.Archives.NonVSAM[i+1:]...)
			m.Archives.Missing = append(m.Archives.Missing, name)
			return
		}
	}
}

// drawOdd draws what makes a fact missing, or contradict another.
func drawOdd(t *rapid.T, g *zos.Group) {
	m := &g.Members[upTo(t, len(g.Members)-1, "odd member")]
	side := upTo(t, 1, "odd copy")
	logs := m.BSDS.Archive[side]
	log := &logs[upTo(t, len(logs)-1, "odd log")]
	s := &g.Structures[upTo(t, len(g.Structures)-1, "odd structure")]
	odd := []func(){
		func() { s.Status = zos.Failed },
		func() { s.Backup.Status = zos.InBackup },
		func() { s.Backup = zos.Backup{} },
		func() { s.Defined.Level = zos.Number{} },
		func() { m.Usage = zos.LogUsage{} },
		func() { m.BSDS = nil },
		func() { g.Notes = nil },
		func() { g.Notes[0].Position = "" },
		func() { g.Notes[0].Position = rba(1).String() },
		func() { log.EndLRSN = bsds.LRSN{} },
		func() { log.Catalogued = bsds.No; lose(m, log.DataSet) },
		func() { *log = logs[0]; m.BSDS.Archive[side] = logs[1:] },
		func() { m.BSDS.Archive = [bsds.Copies][]bsds.Log{logs[1:], logs[1:]} },
		func() { m.BSDS.Archive = [bsds.Copies][]bsds.Log{} },
		func() { m.BSDS.Active = [bsds.Copies][]bsds.Log{} },
		func() { m.BSDS.Active[side][len(m.BSDS.Active[side])-1].Status = bsds.Stopped },
		func() { m.Archives, m.HasArchives = idcams.Listing{}, false },
		func() { g.Holds = append(g.Holds, zos.Hold{On: m.Name, ID: "1", Segment: log.DataSet}) },
		func() {
			g.HasRepository = true
			g.Repository = []zos.BackupRow{{Structure: s.Name, QueueManager: m.Name, Start: log.Start, End: log.End}}
		},
	}
	odd[upTo(t, len(odd)-1, "what")]()
}
