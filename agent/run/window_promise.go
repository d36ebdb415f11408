package run

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// promiseMargin is how long after its window the promise of a host that makes no more runs still
// counts. It allows for weekly runs.
const promiseMargin = 8 * 24 * time.Hour

// siteWindow returns the recovery window that every task on a target must keep, or 0.
func (r *runner) siteWindow(target mq.Target) time.Duration {
	var window time.Duration
	if r.Windows != nil {
		window = LongestWindow(r.Windows(target)).Length()
	}
	for _, c := range r.Constraints(target) {
		window = max(window, c.Rule.RecoveryWindow)
	}
	return window
}

func (r *runner) storeLocations() []string {
	var locations []string
	for _, s := range r.StoreAccess {
		locations = append(locations, s.Location)
	}
	slices.Sort(locations)
	return locations
}

// snapshotWithPromises returns the job's snapshot, with the backup points that any host needs.
func (r *runner) snapshotWithPromises(ctx context.Context, j job, querier mq.Querier) (snapshot.Snapshot, error) {
	promises, err := r.Ledger.WindowPromises(ctx, j.target.Name)
	if err != nil {
		return snapshot.Snapshot{}, err
	}
	target := j.target
	if j.traits().ReadsLogOnDemand { // without a window, the points would not be read
		target.RecoveryWindow = max(target.RecoveryWindow, ledger.LongestPromise(promises))
	}
	snap, err := snapshot.Take(ctx, querier, target, j.retention())
	if err != nil {
		return snapshot.Snapshot{}, err
	}
	snap.Inventories = r.withOwnPromises(j, snap.Inventories, promises)
	return snap, nil
}

// withOwnPromises returns the inventories with all backup points promised that this host, or another
// with its rules, has promised.
func (r *runner) withOwnPromises(j job, inventories []recovery.Inventory, promises []ledger.WindowPromise) []recovery.Inventory {
	for _, p := range promises {
		if p.Includes(r.Ledger.HostID()) || p.IsFor(r.siteWindow(j.target), r.storeLocations()) {
			inventories = p.RenewIn(inventories)
		}
	}
	return inventories
}

// promisedLog returns what a run promises by recording the points, or false if that is nothing.
func promisedLog(inv recovery.Inventory, points []recovery.BackupPoint, window time.Duration) (ledger.PromisedLog, bool) {
	first := slices.IndexFunc(points, func(p recovery.BackupPoint) bool { return p.Promised })
	if first < 0 || window == 0 {
		return ledger.PromisedLog{}, false
	}
	log := ledger.PromisedLog{Since: points[first].At}
	if loss, isLost := inv.WindowLoss(window); isLost {
		log.Loss = &loss
		log.UsableSince = recovery.WindowOf([]recovery.Inventory{inv}, recovery.RetentionRule{RecoveryWindow: window, HasStore: true}).UsableSince
	}
	return log, true
}

// renewPromise moves this host to the promise of its present rules, and records there what the run
// has seen of the queue managers in byManager.
func (r *runner) renewPromise(ctx context.Context, j job, inventories []recovery.Inventory, byManager map[string][]recovery.BackupPoint, now time.Time) error {
	host := r.Ledger.HostID()
	window := r.siteWindow(j.target)
	stores := r.storeLocations()
	return r.Ledger.UpdateWindowPromises(ctx, j.target.Name, func(promises []ledger.WindowPromise) []ledger.WindowPromise {
		own := ledger.WindowPromise{Window: window, Stores: stores, Logs: map[string]ledger.PromisedLog{}}
		var others []ledger.WindowPromise
		for _, p := range promises {
			p = p.Without(host)
			p.Hosts = slices.DeleteFunc(p.Hosts, func(h ledger.PromisingHost) bool { return now.Sub(h.Renewed) > p.Window+promiseMargin })
			if p.IsFor(window, stores) {
				own.Hosts = p.Hosts
				maps.Copy(own.Logs, p.Logs)
			} else {
				others = append(others, p)
			}
		}
		own.Task = j.name()
		own.Hosts = append(own.Hosts, ledger.PromisingHost{HostID: host, Renewed: now})
		for _, inv := range inventories {
			points, isRecorded := byManager[inv.QueueManager]
			if !isRecorded || inv.MayHideSegments() {
				continue
			}
			delete(own.Logs, inv.QueueManager)
			if log, ok := promisedLog(inv, points, window); ok {
				own.Logs[inv.QueueManager] = log
			}
		}
		return append(others, own)
	})
}

// recordRemovals tells the promises of other hosts which log the actions take from them.
func (r *runner) recordRemovals(ctx context.Context, j job, inventories []recovery.Inventory, actions []sdk.Action) error {
	if len(inventories) == 0 {
		return nil
	}
	locationOf := map[string]string{}
	for _, s := range r.StoreAccess {
		locationOf[s.Name] = s.Location
	}
	copiesOf := map[recovery.SegmentID][]string{} // the locations
	var removed []recovery.SegmentID
	for _, action := range actions {
		for offset := range action.Count() {
			a := action.At(offset)
			if isArchive(a) {
				copiesOf[a.Segment] = append(copiesOf[a.Segment], locationOf[a.Store])
			} else if a.Kind == sdk.KindDelete || a.Kind == sdk.KindMarkArchived {
				removed = append(removed, a.Segment)
			}
		}
	}
	if len(removed) == 0 {
		return nil
	}
	for _, inv := range inventories {
		for _, c := range inv.Copies {
			copiesOf[c.Segment] = append(copiesOf[c.Segment], locationOf[c.Store])
		}
		err := r.RecordRemoval(ctx, j.target, inv, func(stores []string) (recovery.Removal, bool) {
			isLost := map[recovery.SegmentID]bool{}
			for _, id := range removed {
				isLost[id] = !slices.ContainsFunc(copiesOf[id], func(location string) bool { return slices.Contains(stores, location) })
			}
			last, ok := inv.LastLostBy(isLost)
			return recovery.Removal{Segment: last.ID, End: last.To}, ok
		})
		if err != nil {
			return err
		}
	}
	return nil
}
