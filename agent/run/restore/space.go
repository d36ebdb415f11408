package restore

import (
	"context"
	"fmt"

	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// checkRoom returns an error if the wanted segments do not fit on the target. An unknown
// amount of free space does not prevent a recovery.
func (r *restorer) checkRoom(ctx context.Context, snap snapshot.Snapshot, wanted []storedSegment) error {
	var sizes []int64
	for _, seg := range wanted {
		if result := r.plannedResult(snap, seg); result.State == sdk.Planned {
			sizes = append(sizes, result.Copy.Bytes)
		}
	}
	if len(sizes) == 0 {
		return nil
	}
	space, err := r.LogSpace(ctx, r.Target)
	if err != nil {
		r.Log.Warn("the free space is unknown; make sure that the restore does not fill the disk", "target", r.Target.Name, "err", err)
		return nil
	}
	if err = snap.CheckRoom(space, sizes); err == nil {
		return nil
	}
	advice := "enlarge it or free space in it, and restore again"
	if r.Needed && r.For != recovery.Restart {
		advice += "; a restart alone may need less (--for restart)"
	}
	return fmt.Errorf("nothing is restored on %s: %w; %s", r.Target, err, advice)
}
