package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/run/internal/perform"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// bestCompression is the factor that a dry run hopes for until a store has a compressed copy.
const bestCompression = 1000

// storeRoom is the file system of a job's store, and what the copies of a plan must leave free.
type storeRoom struct {
	disk.Space
	backend store.Local
	reserve int64
}

// measureStore returns false if the store has no known limit.
func (sc storeChecker) measureStore(ctx context.Context, j job, plan sdk.Plan) (storeRoom, bool) {
	backend, ok := sc.Backends[j.task.Store].(store.Local)
	if !ok || j.traits().Migrates {
		return storeRoom{}, false
	}
	measured, err := backend.Space(ctx)
	if err != nil || measured.Size == 0 { // the watch reports an error
		return storeRoom{}, false
	}
	room := storeRoom{Space: measured.Space, backend: backend, reserve: store.Reserve(measured.Space)}
	switch {
	case plan.Space == nil || plan.Space.Disk.Staging != space.StoreOnDisk:
		if sc.isSharedDisk(ctx, j, measured) {
			room.reserve = store.SharedReserve(measured.Space)
		}
	case plan.Space.Decision.Archive.Segments > 0: // they fit, and the deletes that follow return the space
		room.reserve = 0
	case copiesUnneededLog(plan): // the queue manager returns the space
		room.reserve = plan.Space.Disk.StandingReserve()
	default:
		room.reserve = store.SharedReserve(measured.Space)
	}
	return room, true
}

// isSharedDisk reports whether the queue manager or the state directory also uses a store's disk.
func (sc storeChecker) isSharedDisk(ctx context.Context, j job, ofStore disk.Disk) bool {
	return slices.ContainsFunc(j.lastWatch(ctx, sc.Ledger).Disks, func(d disk.Disk) bool {
		return !d.HasOnlyStores() && d.FileSystem == ofStore.FileSystem
	})
}

// copiesUnneededLog reports whether a plan copies a segment that the queue manager then removes.
func copiesUnneededLog(plan sdk.Plan) bool {
	for _, m := range plan.Decision.Managers {
		for i, s := range m.Inventory.Segments {
			needs := func(r recovery.RequiredRange) bool { return r.Kind != recovery.DataBackup && r.From <= s.To }
			if m.ShouldNotify(i) && !slices.ContainsFunc(m.Inventory.Required, needs) {
				return true
			}
		}
	}
	return false
}

// storeRoomFindings says what would make room, if the copies of a plan do not fit in the store. A
// dry run estimates that. An apply copies until the store refuses, so a wrong estimate stops nothing.
func (r *runner) storeRoomFindings(ctx context.Context, j job, plan sdk.Plan) []finding.Finding {
	if r.isApply() && j.copying != perform.StoreFull || !slices.ContainsFunc(plan.Actions, isArchive) {
		return nil
	}
	count, bytes := plannedCopies(plan)
	return r.storeChecker().checkStoreRoom(ctx, j, plan, count, bytes)
}

// checkStoreRoom returns a finding if the store lacks room for count segments of this total size.
func (sc storeChecker) checkStoreRoom(ctx context.Context, j job, plan sdk.Plan, count int, bytes int64) []finding.Finding {
	isFull := j.copying == perform.StoreFull
	room, ok := sc.measureStore(ctx, j, plan)
	if !ok {
		return nil
	}
	available := room.Free - room.reserve
	isKnown := true
	if bytes > available { // the estimate lists the store
		bytes, isKnown = room.backend.EstimateSize(ctx, j.target.ManagerName(), bytes)
	}
	mayFit := bytes <= available || !isKnown && bytes/bestCompression <= available
	if mayFit && !isFull {
		return nil
	}
	f := finding.ForTarget(j.target.Name, finding.StoreUnusable, "store %s lacks room for %s (about %s): its file system has %s free, and mqhk leaves the last %s",
		j.task.Store, j.target.Platform.CountSegments(count), humanize.BytesUp(bytes), humanize.Bytes(room.Free), humanize.Bytes(room.reserve))
	if isFull {
		f = f.WithSeverity(finding.Critical)
	}
	return []finding.Finding{f.About(j.task.Store).WithRemedy("Enlarge the file system of %s by at least %s, or run `mqhk archive prune {target} --apply`, "+
		"which deletes unneeded copies after the store's grace_period. Then run `mqhk run --target {target}`. See docs/disk-full.md#a-store-is-full.",
		room.backend.Path(), humanize.BytesUp(max(bytes-available, bytes/int64(count))))}
}

// plannedCopies returns the number and size of the segments that a plan archives.
func plannedCopies(plan sdk.Plan) (count int, bytes int64) {
	index := plan.Decision.Index()
	for _, a := range plan.Actions {
		if !isArchive(a) {
			continue
		}
		count++
		if found := index.Find(a.Segment); len(found) > 0 {
			bytes += index.At(found[0]).Bytes
		}
	}
	return count, bytes
}
