package storecheck

import (
	"context"
	"fmt"
	"slices"
	"strings"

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

// storeRoom is the file system of a task's store, and what the copies of a plan must leave free.
type storeRoom struct {
	disk.Space
	backend store.Local
	reserve int64
}

// measure returns false if the store has no known limit.
func (c Checker) measure(ctx context.Context, plan sdk.Plan) (storeRoom, bool) {
	backend, ok := c.Backends[c.Task.Store].(store.Local)
	if !ok || c.migrates() {
		return storeRoom{}, false
	}
	measured, err := backend.Space(ctx)
	if err != nil || measured.Size == 0 { // the watch reports an error
		return storeRoom{}, false
	}
	room := storeRoom{Space: measured.Space, backend: backend, reserve: store.Reserve(measured.Space)}
	switch {
	case plan.Space == nil || plan.Space.Disk.Staging != space.StoreOnDisk:
		if c.isSharedDisk(ctx, measured) {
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
func (c Checker) isSharedDisk(ctx context.Context, ofStore disk.Disk) bool {
	return slices.ContainsFunc(c.LastWatch(ctx, c.Task.Target.Name).Disks, func(d disk.Disk) bool {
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

// PlanRoomFindings says what would make room, if the copies of a plan do not fit in the store.
func (c Checker) PlanRoomFindings(ctx context.Context, plan sdk.Plan) []finding.Finding {
	count, bytes := plannedCopies(plan)
	return c.RoomFindings(ctx, plan, count, bytes)
}

// Reserve returns the bytes that the copies of a plan must leave free in the store.
func (c Checker) Reserve(ctx context.Context, plan sdk.Plan) int64 {
	room, _ := c.measure(ctx, plan)
	return room.reserve
}

// RoomFindings returns a finding if the store lacks room for count segments of this total size.
func (c Checker) RoomFindings(ctx context.Context, plan sdk.Plan, count int, bytes int64) []finding.Finding {
	isFull := c.Copying == perform.StoreFull
	room, ok := c.measure(ctx, plan)
	if !ok {
		return nil
	}
	available := room.Free - room.reserve
	isKnown := true
	if bytes > available { // the estimate lists the store
		bytes, isKnown = room.backend.EstimateSize(ctx, c.Task.Target.ManagerName(), bytes)
	}
	mayFit := bytes <= available || !isKnown && bytes/bestCompression <= available
	if mayFit && !isFull {
		return nil
	}
	f := finding.ForTarget(c.Task.Target.Name, finding.StoreUnusable, "store %s lacks room for %s (about %s): its file system has %s free, and mqhk leaves the last %s",
		c.Task.Store, c.Task.Target.Platform.CountSegments(count), humanize.BytesUp(bytes), humanize.Bytes(room.Free), humanize.Bytes(room.reserve))
	if isFull {
		f = f.WithSeverity(finding.Critical)
	}
	enlarge := fmt.Sprintf("Enlarge the file system of %s by at least %s. Then run `mqhk run --target {target}`.",
		room.backend.Path(), humanize.BytesUp(max(bytes-available, bytes/int64(count))))
	sentences := slices.Concat([]string{enlarge}, c.pruneAdvice(ctx), []string{"See docs/disk-full.md#a-store-is-full."})
	return []finding.Finding{f.About(c.Task.Store).WithRemedy("%s", strings.Join(sentences, " "))}
}

// pruneAdvice returns the sentences that say how and when a prune makes room in the task's store.
func (c Checker) pruneAdvice(ctx context.Context) []string {
	name := c.Task.Store
	pruner, ok := c.Backends[name].Pruner()
	if !ok {
		return nil
	}
	command := "`" + store.PruneCommand("{target}", name) + "`"
	if pruner.GracePeriod() == 0 {
		return []string{fmt.Sprintf("Instead of enlarging it, you can run %s, which deletes the unneeded copies at once.", command)}
	}
	grace := humanize.Duration(pruner.GracePeriod())
	sentences := []string{
		fmt.Sprintf("A prune deletes only the unneeded copies that an earlier prune marked at least %s ago, so %s may free nothing for %[1]s.", grace, command),
		fmt.Sprintf(`As a last resort, stop the agent or cron job on each host that uses this configuration, set grace_period = "0s" in store %q, and run that prune.`, name),
		"It then deletes the unneeded copies of {target} at once, even if a clone or another host still needs them.",
	}
	if others := c.otherUsers(ctx); len(others) > 0 {
		sentences = append(sentences, fmt.Sprintf("The setting also affects %s, whose next prune would do the same.", humanize.List(others)))
	}
	return append(sentences, fmt.Sprintf("Right after the prune, set grace_period back to %q, and only then start the agent or cron job again.", grace))
}

// otherUsers returns the names of the other targets that use the task's store. A remedy has a size
// limit, so a long list ends with a count of the remaining targets.
func (c Checker) otherUsers(ctx context.Context) []string {
	const maxNames = 40
	if c.StoreUsers == nil {
		return nil
	}
	others := slices.DeleteFunc(c.StoreUsers(ctx, c.Task.Store), func(name string) bool { return name == c.Task.Target.Name })
	if len(others) > maxNames {
		return append(others[:maxNames], humanize.Count(len(others)-maxNames, "more target"))
	}
	return others
}

// plannedCopies returns the number and size of the segments that a plan archives.
func plannedCopies(plan sdk.Plan) (count int, bytes int64) {
	index := plan.Decision.Index()
	for _, a := range plan.Actions {
		if a.Kind != sdk.KindArchive {
			continue
		}
		count++
		if found := index.Find(a.Segment); len(found) > 0 {
			bytes += index.At(found[0]).Bytes
		}
	}
	return count, bytes
}
