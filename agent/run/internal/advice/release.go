package advice

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
)

// keeper is a note or a hold, with the way to end it.
type keeper struct {
	record.Release
	required recovery.RequiredRange
}

// releases returns the notes and holds without which a step of the plan would free more.
func (r Request) releases(ctx context.Context, plan recovery.ReclaimPlan) []record.Release {
	keepers := r.keepers(ctx)
	if len(keepers) == 0 || !r.freesMoreWithout(keepers, plan) {
		return nil
	}
	var releases []record.Release
	for _, k := range keepers {
		if r.freesMoreWithout([]keeper{k}, plan) {
			releases = append(releases, k.Release)
		}
	}
	if len(releases) > 0 {
		return releases
	}

	// Several of them keep the same log. Leave out each that can stay.
	for i := len(keepers) - 1; i >= 0; i-- {
		if others := slices.Delete(slices.Clone(keepers), i, i+1); r.freesMoreWithout(others, plan) {
			keepers = others
		}
	}
	for i, k := range keepers {
		k.NeedsNext = i < len(keepers)-1
		releases = append(releases, k.Release)
	}
	return releases
}

// freesMoreWithout reports whether ending some notes and holds lets a step free more than in the plan.
func (r Request) freesMoreWithout(ended []keeper, plan recovery.ReclaimPlan) bool {
	isEnded := func(required recovery.RequiredRange) bool {
		return slices.ContainsFunc(ended, func(k keeper) bool { return k.required == required })
	}
	withoutEnded := func(inventories []recovery.Inventory) []recovery.Inventory {
		inventories = slices.Clone(inventories)
		for i, inv := range inventories {
			inventories[i].Required = slices.DeleteFunc(slices.Clone(inv.Required), isEnded)
		}
		return inventories
	}
	inventories := withoutEnded(r.Snapshot.Inventories)
	if !plan.Met && preventsImages(r.Snapshot.Inventories[0]) && !preventsImages(inventories[0]) {
		return true // the plugin has not worked out what images would free
	}
	options := r.reclaimOptions()
	options.AfterImages = withoutEnded(options.AfterImages)
	after := recovery.PlanReclaim(inventories, r.Rule, r.Bytes, options)
	return !slices.EqualFunc(plan.Steps, after.Steps, func(a, b recovery.Step) bool { return a.Cost == b.Cost && a.Total == b.Total })
}

// preventsImages reports whether a hold or a note is why no media images move a media recovery point that lags.
func preventsImages(inv recovery.Inventory) bool {
	media := slices.IndexFunc(inv.Required, func(r recovery.RequiredRange) bool { return r.Kind == recovery.Media })
	current := slices.IndexFunc(inv.Segments, func(s recovery.Segment) bool { return s.State == recovery.Current })
	if media < 0 || current < 0 || inv.Required[media].From >= inv.Segments[current].From {
		return false
	}
	return slices.ContainsFunc(inv.Required, func(r recovery.RequiredRange) bool {
		if inv.Remover == recovery.ByManager { // it would remove their log
			return r.Kind == recovery.Hold || r.Kind == recovery.DataBackup
		}
		return r.Kind == recovery.Hold && r.From <= inv.Required[media].From
	})
}

// keepers returns the notes of backups and the holds that the observation has obeyed.
func (r Request) keepers(ctx context.Context) []keeper {
	target := r.Task.Target.Name
	if r.Ledger == nil || len(r.Snapshot.Inventories) == 0 {
		return nil
	}
	required := r.Snapshot.Inventories[0].Required
	// The plan has just read both, and is blocked if that fails.
	notes, _ := r.Notes(ctx, target)
	holds, _ := r.Holds(ctx, target)
	var keepers []keeper
	for _, n := range notes {
		id := strconv.FormatInt(n.ID, 10)
		i := slices.IndexFunc(required, func(r recovery.RequiredRange) bool { return r.NoteID == id })
		if i < 0 || n.Kind != ledger.DataBackup {
			continue
		}
		release := record.Release{
			GivesUp: fmt.Sprintf("rolling the backup of note %d forward (%s)", n.ID, cmp.Or(n.Text, n.At.Format(time.DateOnly))),
			Args:    []string{"note", "end", n.Target, id},
		}
		keepers = append(keepers, keeper{release, required[i]})
	}
	for _, h := range holds {
		id := strconv.FormatInt(h.ID, 10)
		i := slices.IndexFunc(required, func(r recovery.RequiredRange) bool { return r.HoldID == id })
		if i < 0 { // it has expired
			continue
		}
		release := record.Release{
			GivesUp: fmt.Sprintf("the log that hold %d keeps (%s)", h.ID, h.Reason),
			Args:    []string{"hold", "lift", id},
		}
		if oldest, ok := r.oldestHeld(required[i]); ok && !h.UntilStart {
			release.NoteArgs = []string{"note", "data-backup", target, "log of hold " + id, "--segment", oldest.String()}
		}
		keepers = append(keepers, keeper{release, required[i]})
	}
	return keepers
}

// oldestHeld returns the segment from which a note would keep the same log as a hold. It returns false if
// a note cannot replace the hold.
func (r Request) oldestHeld(held recovery.RequiredRange) (recovery.SegmentID, bool) {
	inventory := r.Snapshot.Inventories[0]
	i := slices.IndexFunc(inventory.Segments, func(s recovery.Segment) bool { return s.To >= held.From && s.State != recovery.Absent })
	if i < 0 || inventory.Remover == recovery.ByManager {
		return recovery.SegmentID{}, false
	}
	return inventory.Segments[i].ID, true
}
