package cfbackup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
)

func TestActiveLogSpace(t *testing.T) {
	const logSize = 100 << 20
	log := func(n uint64) bsds.Log {
		start, _ := bsds.NewRBA(n*logSize, bsds.Width8)
		end, _ := bsds.NewRBA((n+1)*logSize-1, bsds.Width8)
		return bsds.Log{Start: start, End: end, Status: bsds.Reusable}
	}
	tests := map[string]struct {
		total, waiting, full int64
		change               func(m *zos.Member)
		free                 int64
		unknown              bool
	}{
		"two free, one partly full":         {total: 3, full: 40, free: 2*logSize + logSize*60/100 - logSize/2},
		"both copies are counted":           {total: 6, full: 40, free: 2*logSize + logSize*60/100 - logSize/2},
		"one of them is not archived yet":   {total: 3, waiting: 1, full: 40, free: logSize + logSize*60/100 - logSize/2},
		"only the rest of the last":         {total: 3, waiting: 2, full: 40, free: logSize*60/100 - logSize/2},
		"the last is more than half full":   {total: 3, waiting: 2, full: 60},
		"a truncated log's size is ignored": {total: 3, full: 40, change: func(m *zos.Member) { m.BSDS.Active[0][0].Truncated = true }, free: 2*logSize + logSize*60/100 - logSize/2},
		"the smallest counts":               {total: 3, full: 0, change: func(m *zos.Member) { m.BSDS.Active[0][1].End, _ = m.BSDS.Active[0][1].Start.Add(logSize/2 - 1) }, free: 2*(logSize/2) + logSize/2/100*100 - logSize/4},
		"usage unknown":                     {total: 3, full: -1, unknown: true},
		"the BSDS was not read":             {total: 3, change: func(m *zos.Member) { m.BSDS = nil }, unknown: true},
		"only unused logs":                  {total: 3, change: func(m *zos.Member) { m.BSDS.Active[0] = []bsds.Log{{Status: bsds.New}} }, unknown: true},
		"offload count unknown":             {total: 3, change: func(m *zos.Member) { m.Log.ToOffload = zos.Number{} }, unknown: true},
		"the fuller copy counts": {total: 3, full: 10, change: func(m *zos.Member) {
			m.Log.Copies = append(m.Log.Copies, zos.LogCopy{Copy: 2, Full: zos.KnownNumber(40)})
		}, free: 2*logSize + logSize*60/100 - logSize/2},
		"log status unknown": {total: 3, change: func(m *zos.Member) { m.Log.Known = false }, unknown: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := &zos.Member{BSDS: &bsds.Report{}}
			m.BSDS.Active[0] = []bsds.Log{log(0), log(1), log(2)}
			m.Log = zos.Log{Known: true, Total: zos.KnownNumber(test.total), ToOffload: zos.KnownNumber(test.waiting), Copies: []zos.LogCopy{{Copy: 1, Full: zos.KnownNumber(test.full)}}}
			if test.full < 0 {
				m.Log.Copies[0].Full = zos.Number{}
			}
			if test.change != nil {
				test.change(m)
			}
			got := activeLogSpace(m)
			if got.known == test.unknown || got.free/(1<<10) != test.free/(1<<10) { // allow for rounding
				t.Errorf("%v, free %d, want %d", got.known, got.free, test.free)
			}
		})
	}
}

func TestFallbackMemberTakesLargeImage(t *testing.T) {
	g := newGroup()
	g.Members[2].Log.ToOffload = zos.KnownNumber(2)
	g.Structures[0].Backup.SizeMB = zos.KnownNumber(activeLogSpace(&g.Members[2]).free/megabyte + 1)
	g.Structures[0].SizeUsed = zos.KnownNumber(50)
	for _, p := range plannerFor(t, &g, withBackupMember(map[string]any{"stand_in": []string{"QMA2"}})).buildSchedule().structures {
		if large := p.structure.Name == g.Structures[0].Name; p.disposition != backUp || large != (p.member == "QMA2") {
			t.Errorf("%s: %s on %q: %s", p.structure.Name, p.disposition, p.member, p.reason)
		}
	}
}

// A full structure is a risk only if enough was logged since its last backup; otherwise
// its messages must be nonpersistent.
func TestBacklog(t *testing.T) {
	g := zostest.Group(zostest.Size{Archives: 8, LogSize: 512 << 10, Traffic: 400 << 10})
	g.Structures[0].SizeMaxKB, g.Structures[0].SizeUsed = zos.KnownNumber(8<<20), zos.KnownNumber(50)
	pl := plannerFor(t, &g, withBackupMember(nil))
	if found := pl.backlogFindings(pl.buildSchedule()); found != nil {
		t.Errorf("little was logged: %v", found)
	}
	s := moveBackupToArchive(&g)
	pl = plannerFor(t, &g, withBackupMember(nil))
	if found := pl.backlogFindings(pl.buildSchedule()); len(found) == 0 || !strings.Contains(fmt.Sprint(found), s.Name) {
		t.Errorf("six logs were written: %v", found)
	}
}
