package cfbackup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
)

// The room in the active logs is what is offloaded and the rest of the one that is
// written, and of the last one half: from there on the queue manager warns
// (CSQJ110E), and at its end all work stops (CSQJ111A).
func TestRingOf(t *testing.T) {
	const each = 100 << 20
	log := func(n uint64) bsds.Log {
		start, _ := bsds.NewRBA(n*each, bsds.Eight)
		end, _ := bsds.NewRBA((n+1)*each-1, bsds.Eight)
		return bsds.Log{Start: start, End: end, Status: bsds.Reusable}
	}
	tests := map[string]struct {
		total, waiting, full int64
		change               func(m *zos.Member)
		free                 int64
		unknown              bool
	}{
		"two are free, the third is begun":      {total: 3, full: 40, free: 2*each + each*60/100 - each/2},
		"both copies are counted":               {total: 6, full: 40, free: 2*each + each*60/100 - each/2},
		"one of them is not archived yet":       {total: 3, waiting: 1, full: 40, free: each + each*60/100 - each/2},
		"only the rest of the last":             {total: 3, waiting: 2, full: 40, free: each*60/100 - each/2},
		"the last is more than half full":       {total: 3, waiting: 2, full: 60},
		"a truncated one says nothing of size":  {total: 3, full: 40, change: func(m *zos.Member) { m.BSDS.Active[0][0].Truncated = true }, free: 2*each + each*60/100 - each/2},
		"the smallest counts":                   {total: 3, full: 0, change: func(m *zos.Member) { m.BSDS.Active[0][1].End, _ = m.BSDS.Active[0][1].Start.Add(each/2 - 1) }, free: 2*(each/2) + each/2/100*100 - each/4},
		"how full it is is not known":           {total: 3, full: -1, unknown: true},
		"the BSDS was not read":                 {total: 3, change: func(m *zos.Member) { m.BSDS = nil }, unknown: true},
		"new ones alone have no size":           {total: 3, change: func(m *zos.Member) { m.BSDS.Active[0] = []bsds.Log{{Status: bsds.New}} }, unknown: true},
		"how many wait was not told":            {total: 3, change: func(m *zos.Member) { m.Log.ToOffload = zos.Number{} }, unknown: true},
		"the fuller copy counts":                {total: 3, full: 10, change: func(m *zos.Member) { m.Log.Copies = append(m.Log.Copies, zos.LogCopy{Copy: 2, Full: zos.Of(40)}) }, free: 2*each + each*60/100 - each/2},
		"status report was not read, no answer": {total: 3, change: func(m *zos.Member) { m.Log.Known = false }, unknown: true},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := &zos.Member{BSDS: &bsds.Print{}}
			m.BSDS.Active[0] = []bsds.Log{log(0), log(1), log(2)}
			m.Log = zos.Log{Known: true, Total: zos.Of(test.total), ToOffload: zos.Of(test.waiting), Copies: []zos.LogCopy{{Copy: 1, Full: zos.Of(test.full)}}}
			if test.full < 0 {
				m.Log.Copies[0].Full = zos.Number{}
			}
			if test.change != nil {
				test.change(m)
			}
			got := ringOf(m)
			if got.known == test.unknown || got.free/(1<<10) != test.free/(1<<10) { // a hundredth of a data set is cut off
				t.Errorf("%v, free %d, want %d", got.known, got.free, test.free)
			}
		})
	}
}

// An image for which the dedicated member has no room goes to a stand-in that has.
func TestStandInHasRoom(t *testing.T) {
	g := made()
	g.Members[2].Log.ToOffload = zos.Of(2)
	g.Structures[0].Backup.SizeMB = zos.Of(ringOf(&g.Members[2]).free/megabyte + 1)
	g.Structures[0].SizeUsed = zos.Of(50)
	for _, p := range viewOf(t, &g, dedicated(map[string]any{"stand_in": []string{"QMA2"}})).choose().structures {
		if large := p.structure.Name == g.Structures[0].Name; p.course != backUp || large != (p.member == "QMA2") {
			t.Errorf("%s: %s on %q: %s", p.structure.Name, p.course, p.member, p.why)
		}
	}
}

// A structure that holds more than the log has room for is a backlog only where as much
// was logged since its last backup: else it is not persistent.
func TestBacklog(t *testing.T) {
	g := zostest.Group(zostest.Size{Archives: 8, LogSize: 512 << 10, Traffic: 400 << 10})
	g.Structures[0].SizeMaxKB, g.Structures[0].SizeUsed = zos.Of(8<<20), zos.Of(50)
	v := viewOf(t, &g, dedicated(nil))
	if found := v.backlogFindings(v.choose()); found != nil {
		t.Errorf("little was logged: %v", found)
	}
	s := aged(&g)
	v = viewOf(t, &g, dedicated(nil))
	if found := v.backlogFindings(v.choose()); len(found) == 0 || !strings.Contains(fmt.Sprint(found), s.Name) {
		t.Errorf("six logs were written: %v", found)
	}
}
