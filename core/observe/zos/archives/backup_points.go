package archives

import (
	"cmp"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/recovery"
)

// backupHistory returns the backup points of the member. Their Position is the RBA.
func (l *memberLog) backupHistory(g *zos.Group) recovery.BackupHistory {
	history := recovery.BackupHistory{Now: cmp.Or(g.BackupPoints.Now, g.Observed), Longest: g.BackupPoints.Longest, IsDormant: l.isStopped()}
	history.Promises = g.BackupPoints.Promises
	history.LastBackup = g.BackupPoints.LastBackup
	if l.logMap == nil {
		return history
	}
	history.Switches = l.switchTimes()
	lineage := l.incarnation(g)
	for _, p := range g.BackupPoints.Past {
		if p.Segment != l.member.Name || p.Lineage != lineage {
			continue
		}
		located, ok := l.locateBackupPoint(p)
		if !ok { // the log was restored, so the points so far describe another history
			history.Past = nil
			continue
		}
		history.Past = append(history.Past, located)
	}
	history.Past = recovery.OrderGiveUps(history.Past, history.Now)

	rba, _, err := l.member.OldestRequiredRBA()
	if err != nil { // the previous point keeps more, which is safe
		return history
	}
	present, ok := l.locateBackupPoint(recovery.BackupPoint{Segment: l.member.Name, Position: rba.String(), Lineage: lineage})
	if ok {
		history.HasPresent = true
		history.Present = present
	}
	return history
}

// locateBackupPoint returns the point with its positions, or false if the log has not reached it.
func (l *memberLog) locateBackupPoint(p recovery.BackupPoint) (recovery.BackupPoint, bool) {
	rba, err := bsds.ParseRBA(p.Position)
	if err != nil || l.member.Usage.Restart.Before(rba) {
		return p, false
	}
	index, loc := l.locate(rba)
	if loc == withinLog {
		p.From = l.segments[index].From
		p.KeepFrom = l.segments[l.oldestForPageSets(index, rba)].From
	}
	return p, loc == withinLog || loc == beforeLog
}

// switchTimes returns the value of [recovery.BackupHistory.Switches].
func (l *memberLog) switchTimes() []time.Time {
	times := make([]time.Time, len(l.dataSets)+1)
	for i, d := range l.dataSets {
		if times[i].IsZero() { // the BSDS has no entry for the log before d
			times[i] = d.StartTime
		}
		times[i+1] = d.EndTime
	}
	return times
}
