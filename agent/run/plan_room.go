package run

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// reportRoom adds a finding to rec if, after the actions, a restore of the needed copies
// would be refused for lack of space, or would nearly fill the disk. In recoverability, it
// marks the recoveries that a refusal prevents. It calls readSpace only if copies are needed.
func reportRoom(rec *record.Target, recoverability *record.Readiness, snap snapshot.Snapshot, actions []sdk.Action, readSpace func() (observe.PoolSpace, error)) {
	rec.Findings = slices.DeleteFunc(rec.Findings, func(f finding.Finding) bool { return f.Code == finding.NoRoomToRestore })
	if len(snap.Inventories) != 1 {
		return
	}
	inv := snap.Inventories[0]
	sizes := make(map[recovery.SegmentID]int64) // of the segments that will be only in a store
	for _, c := range inv.Copies {
		if s, _ := snap.Segment(c.Segment); c.Verified && !s.State.Readable() {
			sizes[c.Segment] = c.Bytes
		}
	}
	var freed int64
	for _, a := range actions {
		if s, ok := snap.Segment(a.Segment); ok && a.Kind == sdk.KindDelete {
			sizes[s.ID], freed = max(sizes[s.ID], s.Bytes), freed+s.Bytes
		}
	}
	// sizesFrom returns the sizes of the copies that a recovery from the first match needs.
	sizesFrom := func(isFirst func(recovery.Segment) bool) (needed []int64) {
		started := false
		for _, s := range inv.Segments {
			if started = started || isFirst(s); started && sizes[s.ID] > 0 {
				needed = append(needed, sizes[s.ID])
			}
		}
		slices.Reverse(needed) // the order of a restore
		return needed
	}
	all := sizesFrom(func(s recovery.Segment) bool {
		return slices.ContainsFunc(inv.Required, func(r recovery.RequiredRange) bool { return r.Kind != recovery.Hold && r.From <= s.To })
	})
	if len(all) == 0 {
		return
	}
	space, err := readSpace()
	if err != nil {
		return // a restore goes ahead if the space is unknown
	}
	space.Free += freed
	warning, err := snap.CheckRoom(space, all)
	if warning != "" {
		f := finding.ForTarget(rec.Name, finding.NoRoomToRestore, "the needed log can be restored from the store, but %s", warning)
		rec.Findings = append(rec.Findings, f.WithSeverity(finding.Warning))
	}
	if err == nil {
		return
	}
	rec.Findings = slices.Insert(rec.Findings, 0, finding.ForTarget(rec.Name, finding.NoRoomToRestore, "not recoverable: the needed log cannot be restored from the store, because %v", err))
	for _, r := range []*record.Scenario{&recoverability.Restart, &recoverability.MediaRecovery, &recoverability.StartupDamage} {
		if r.InStore == 0 {
			continue
		}
		needed := sizesFrom(func(s recovery.Segment) bool { return s.ID.Name == r.First })
		if _, err := snap.CheckRoom(space, needed); err != nil {
			r.State = recovery.Impossible.String()
		}
	}
}
