// Package restoreroom checks whether the log that is only in a store would fit on the log's disk again.
// A recovery that needs such log cannot start until it has been restored.
package restoreroom

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Check returns a finding if, after the actions, a restore of the needed copies would be refused for
// lack of space, or would nearly fill the disk. It also returns readiness with the recoveries that a
// refusal prevents as impossible. It calls readSpace only if copies are needed.
func Check(target string, readiness record.Readiness, snap snapshot.Snapshot, actions []sdk.Action,
	readSpace func() (disk.Space, error),
) ([]finding.Finding, record.Readiness) {
	if len(snap.Inventories) != 1 {
		return nil, readiness
	}
	stored := newStoredLog(snap, actions)
	all := stored.neededSizes()
	promised := stored.sizesFrom(stored.isPromised)
	if len(all)+len(promised) == 0 {
		return nil, readiness
	}
	space, err := readSpace()
	if err != nil {
		return nil, readiness // a restore goes ahead if the space is unknown
	}
	space.Free += stored.freed
	var findings []finding.Finding
	warning, err := snap.CheckRoom(space, all)
	if warning != "" {
		f := finding.ForTarget(target, finding.NoRoomToRestore, "the needed log can be restored from the store, but %s", warning)
		findings = append(findings, f.WithSeverity(finding.Warning))
	}
	if err == nil {
		const queueBytes = 0 // the queue files are still on the disk
		if err := snap.CheckRoomToRollForward(space, promised, snapshot.RestartSegments, queueBytes); err != nil {
			f := finding.ForTarget(target, finding.NoRoomToRestore,
				"the oldest backups in the recovery window can be rolled forward only on a larger disk, because %v", err)
			findings = append(findings, f.About(finding.RecoveryWindow).WithSeverity(finding.Warning).
				WithRemedy("Enlarge the disk, or have a larger one ready for such a recovery. See docs/guides/backups.md#disk-space."))
		}
		return findings, readiness
	}
	findings = append(findings, finding.ForTarget(target, finding.NoRoomToRestore,
		"not recoverable: the needed log cannot be restored from the store, because %v", err))
	for _, r := range []*record.Scenario{&readiness.Restart, &readiness.MediaRecovery, &readiness.StartupDamage} {
		if r.InStore == 0 {
			continue
		}
		needed := stored.sizesFrom(func(s recovery.Segment) bool { return s.ID.Name == r.First })
		if _, err := snap.CheckRoom(space, needed); err != nil {
			r.State = recovery.Impossible.String()
		}
	}
	return findings, readiness
}

// NeedsSpace reports whether [Check] can need the free space, with these actions or fewer.
func NeedsSpace(snap snapshot.Snapshot, actions []sdk.Action) bool {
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
