package cfbackup

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zos/zostest"
)

// A member's free active log space consists of the logs that are already archived
// (offloaded) and the unused part of the current log, less a reserve of half a log. Each
// case starts with a BSDS (log inventory) that lists three active logs of logSize bytes.
func TestActiveLogSpace(t *testing.T) {
	const (
		logSize          = 100 << 20
		reserve          = logSize / 2
		leftAt40Percent  = logSize * 60 / 100 // unused part of a log that is 40% full
		smallLogSize     = logSize / 2
		percentNotListed = -1
	)
	activeLog := func(index uint64) bsds.Log {
		start, _ := bsds.NewRBA(index*logSize, bsds.Width8)
		end, _ := bsds.NewRBA((index+1)*logSize-1, bsds.Width8)
		return bsds.Log{Start: start, End: end, Status: bsds.Reusable}
	}
	tests := map[string]struct {
		totalLogs   int64 // as reported by DISPLAY LOG
		toOffload   int64 // full logs that await offloading
		percentFull int64 // of the current log
		change      func(m *zos.Member)
		wantFree    int64
		wantUnknown bool
	}{
		"two logs are free and one is partly full": {
			totalLogs: 3, percentFull: 40, wantFree: 2*logSize + leftAt40Percent - reserve,
		},
		"DISPLAY LOG counts the logs of both copies": {
			totalLogs: 6, percentFull: 40, wantFree: 2*logSize + leftAt40Percent - reserve,
		},
		"one log awaits offloading": {
			totalLogs: 3, toOffload: 1, percentFull: 40, wantFree: logSize + leftAt40Percent - reserve,
		},
		"only the current log has free space": {
			totalLogs: 3, toOffload: 2, percentFull: 40, wantFree: leftAt40Percent - reserve,
		},
		"the remaining space is less than the reserve": {
			totalLogs: 3, toOffload: 2, percentFull: 60, wantFree: 0,
		},
		"a truncated log's size is ignored": {
			totalLogs: 3, percentFull: 40, wantFree: 2*logSize + leftAt40Percent - reserve,
			change: func(m *zos.Member) { m.BSDS.Active[0][0].Truncated = true },
		},
		"the smallest log's size is assumed for all": {
			totalLogs: 3, percentFull: 0, wantFree: 3*smallLogSize - smallLogSize/2,
			change: func(m *zos.Member) { m.BSDS.Active[0][1].End, _ = m.BSDS.Active[0][1].Start.Add(smallLogSize - 1) },
		},
		"the fuller of two log copies is used": {
			totalLogs: 3, percentFull: 10, wantFree: 2*logSize + leftAt40Percent - reserve,
			change: func(m *zos.Member) {
				m.Log.Copies = append(m.Log.Copies, zos.LogCopy{Copy: 2, Full: zos.KnownNumber(40)})
			},
		},
		"the current log's usage is unknown": {
			totalLogs: 3, percentFull: percentNotListed, wantUnknown: true,
		},
		"the BSDS was not read": {
			totalLogs: 3, wantUnknown: true,
			change: func(m *zos.Member) { m.BSDS = nil },
		},
		"the BSDS lists only unused logs, which show no size": {
			totalLogs: 3, wantUnknown: true,
			change: func(m *zos.Member) { m.BSDS.Active[0] = []bsds.Log{{Status: bsds.New}} },
		},
		"the number of logs to offload is unknown": {
			totalLogs: 3, wantUnknown: true,
			change: func(m *zos.Member) { m.Log.ToOffload = zos.Number{} },
		},
		"the log status is unknown": {
			totalLogs: 3, wantUnknown: true,
			change: func(m *zos.Member) { m.Log.Known = false },
		},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			m := &zos.Member{BSDS: &bsds.Report{}}
			m.BSDS.Active[0] = []bsds.Log{activeLog(0), activeLog(1), activeLog(2)}
			m.Log = zos.Log{
				Known: true, Total: zos.KnownNumber(test.totalLogs), ToOffload: zos.KnownNumber(test.toOffload),
				Copies: []zos.LogCopy{{Copy: 1, Full: zos.KnownNumber(test.percentFull)}},
			}
			if test.percentFull == percentNotListed {
				m.Log.Copies[0].Full = zos.Number{}
			}
			if test.change != nil {
				test.change(m)
			}
			got := activeLogSpace(m)
			if got.known == test.wantUnknown || got.free/(1<<10) != test.wantFree/(1<<10) { // compare in KiB to allow for rounding
				t.Errorf("known %v, free %d; want known %v, free %d", got.known, got.free, !test.wantUnknown, test.wantFree)
			}
		})
	}
}

// A backup image that does not fit in the active logs of the dedicated backup member is
// written by the fallback member (the fallback_queue_managers setting). The other images stay on the
// dedicated member.
func TestFallbackMemberTakesLargeImage(t *testing.T) {
	g := newGroup()
	dedicated, large := &g.Members[2], &g.Structures[0]
	dedicated.Log.ToOffload = zos.KnownNumber(2)
	// Make the structure's last image 1 MB larger than the member's free log space.
	large.Backup.SizeMB = zos.KnownNumber(activeLogSpace(dedicated).free/megabyte + 1)
	large.SizeUsed = zos.KnownNumber(50) // percent
	pl := plannerFor(t, &g, withBackupMember(map[string]any{"fallback_queue_managers": []string{"QMA2"}}))
	for _, plan := range pl.buildSchedule().structures {
		if isLarge := plan.structure.Name == large.Name; plan.disposition != backUp || isLarge != (plan.member == "QMA2") {
			t.Errorf("structure %s: disposition %q on member %q: %s", plan.structure.Name, plan.disposition, plan.member, plan.reason)
		}
	}
}

// A structure that is half full gets the warning that its backup image may not fit in the
// active logs only if much log was written since its last backup. If little was logged,
// the new messages must be nonpersistent, and an image excludes those.
func TestImageMayNotFitAfterBacklog(t *testing.T) {
	g := zostest.Group(zostest.Size{Archives: 8, LogSize: 512 << 10, Traffic: 400 << 10})
	g.Structures[0].SizeMaxKB, g.Structures[0].SizeUsed = zos.KnownNumber(8<<20), zos.KnownNumber(50)
	pl := plannerFor(t, &g, withBackupMember(nil))
	if found := pl.backlogFindings(pl.buildSchedule()); found != nil {
		t.Errorf("unexpected warning although little was logged since the backup: %v", found)
	}
	// Date the backup back by six archive logs.
	s := moveBackupToArchive(&g)
	pl = plannerFor(t, &g, withBackupMember(nil))
	if found := pl.backlogFindings(pl.buildSchedule()); len(found) == 0 || !strings.Contains(fmt.Sprint(found), s.Name) {
		t.Errorf("no warning for the structure although six logs were written since its backup: %v", found)
	}
}
