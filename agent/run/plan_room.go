package run

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// reportRoom adds a finding to rec if, after the actions, a restore of the needed copies
// would be refused for lack of space, or would nearly fill the disk. In recoverability, it
// marks the recoveries that a refusal prevents. It calls readSpace only if copies are needed.
func reportRoom(rec *record.Target, recoverability *record.Readiness, snap snapshot.Snapshot, actions []sdk.Action, readSpace func() (disk.Space, error)) {
	rec.Findings = slices.DeleteFunc(rec.Findings, func(f finding.Finding) bool { return f.Code == finding.NoRoomToRestore })
	if len(snap.Inventories) != 1 {
		return
	}
	stored := newStoredLog(snap, actions)
	all := stored.neededSizes()
	promised := stored.sizesFrom(stored.isPromised)
	if len(all)+len(promised) == 0 {
		return
	}
	space, err := readSpace()
	if err != nil {
		return // a restore goes ahead if the space is unknown
	}
	space.Free += stored.freed
	warning, err := snap.CheckRoom(space, all)
	if warning != "" {
		f := finding.ForTarget(rec.Name, finding.NoRoomToRestore, "the needed log can be restored from the store, but %s", warning)
		rec.Findings = append(rec.Findings, f.WithSeverity(finding.Warning))
	}
	if err == nil {
		const queueBytes = 0 // the queue files are still on the disk
		if err := snap.CheckRoomToRollForward(space, promised, snapshot.RestartSegments, queueBytes); err != nil {
			f := finding.ForTarget(rec.Name, finding.NoRoomToRestore,
				"the oldest backups in the recovery window can be rolled forward only on a larger disk, because %v", err)
			rec.Findings = append(rec.Findings, f.About(finding.RecoveryWindow).WithSeverity(finding.Warning).
				WithRemedy("Enlarge the disk, or take backups more often and shorten recovery_window. See docs/guides/backups.md#disk-space."))
		}
		return
	}
	rec.Findings = slices.Insert(rec.Findings, 0, finding.ForTarget(rec.Name, finding.NoRoomToRestore,
		"not recoverable: the needed log cannot be restored from the store, because %v", err))
	for _, r := range []*record.Scenario{&recoverability.Restart, &recoverability.MediaRecovery, &recoverability.StartupDamage} {
		if r.InStore == 0 {
			continue
		}
		needed := stored.sizesFrom(func(s recovery.Segment) bool { return s.ID.Name == r.First })
		if _, err := snap.CheckRoom(space, needed); err != nil {
			r.State = recovery.Impossible.String()
		}
	}
}

// mayNeedRestore reports whether reportRoom can need the free space, with these actions or fewer.
func mayNeedRestore(snap snapshot.Snapshot, actions []sdk.Action) bool {
	if len(snap.Inventories) != 1 {
		return false
	}
	stored := newStoredLog(snap, actions)
	return len(stored.neededSizes())+len(stored.sizesFrom(stored.isPromised)) > 0
}

// storedLog is the part of a log that will be only in a store after some actions.
type storedLog struct {
	inventory recovery.Inventory
	sizes     map[recovery.SegmentID]int64
	freed     int64 // by the actions

	promisedFrom recovery.Position
}

func newStoredLog(snap snapshot.Snapshot, actions []sdk.Action) storedLog {
	l := storedLog{inventory: snap.Inventories[0], sizes: map[recovery.SegmentID]int64{}}
	l.promisedFrom = l.inventory.Backups.PromisedFrom()
	for _, c := range l.inventory.Copies {
		if s, _ := snap.Segment(c.Segment); c.Verified && !s.State.Readable() {
			l.sizes[c.Segment] = c.Bytes
		}
	}
	for _, a := range actions {
		if a.Kind != sdk.KindDelete {
			continue
		}
		for id := range a.Segments() {
			s, exists := snap.Segment(id)
			l.freed += s.Bytes
			if exists && (l.isNeeded(s) || l.isPromised(s)) {
				l.sizes[id] = max(l.sizes[id], s.Bytes)
			}
		}
	}
	return l
}

func (l storedLog) isNeeded(s recovery.Segment) bool {
	return slices.ContainsFunc(l.inventory.Required, func(r recovery.RequiredRange) bool { return r.Kind != recovery.Hold && r.From <= s.To })
}

func (l storedLog) isPromised(s recovery.Segment) bool { return s.To >= l.promisedFrom }

// neededSizes returns the sizes of the copies that any recovery needs, newest first.
func (l storedLog) neededSizes() []int64 { return l.sizesFrom(l.isNeeded) }

// sizesFrom returns the sizes of the copies that a recovery from the first match needs, newest
// first, which is the order of a restore.
func (l storedLog) sizesFrom(isFirst func(recovery.Segment) bool) []int64 {
	first := slices.IndexFunc(l.inventory.Segments, isFirst)
	if first < 0 {
		return nil
	}
	var sizes []int64
	for _, s := range slices.Backward(l.inventory.Segments[first:]) {
		if size := l.sizes[s.ID]; size > 0 {
			sizes = append(sizes, size)
		}
	}
	return sizes
}
