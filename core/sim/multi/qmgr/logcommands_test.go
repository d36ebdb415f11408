package qmgr

import (
	"fmt"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// With LogManagement=Automatic the queue manager reuses and deletes extents, and AMQ7490
// counts them.
func TestAutomaticManagement(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Automatic)})
	fx.start()
	fx.define("FILL")
	for range 4 {
		fx.advanceLog(3)
		_, err := fx.manager.Image(fx.ctx, Selection{"all", "*"})
		fx.must(err)
	}
	var reused, created int
	for _, line := range fx.errorLog() {
		var newlyCreated, newlyReused, deleted int
		if n, _ := fmt.Sscanf(line, "AMQ7490I: Log extent statistics: %d created. %d reused. %d deleted.", &newlyCreated, &newlyReused, &deleted); n == 3 {
			created, reused = created+newlyCreated, reused+newlyReused
		}
	}
	if reused < 6 {
		t.Errorf("%d extents created and %d reused, want at least 6 reused", created, reused)
	}
	if names := fx.extentNames(); len(names) > 8 {
		t.Errorf("log files = %q, want at most 8", names)
	}
	fx.wantError(fx.manager.SetArchived("S0000000.LOG"), ErrLogType)
}

// With LogManagement=Archive an extent is reused or deleted only after SET LOG or RESET
// QMGR TYPE(ARCHLOG) marks it as archived. Status.Log.Archived (ARCHLOG) names the oldest
// extent that is waiting to be archived.
func TestArchiveManagement(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Archive)})
	fx.start()
	fx.define("FILL")
	fx.advanceLog(4)
	_, err := fx.manager.Image(fx.ctx, Selection{"all", "*"})
	fx.must(err)
	if !slices.Contains(fx.extentNames(), "S0000000.LOG") || fx.manager.Status().Log.Archived != "S0000000.LOG" {
		t.Errorf("got files %v and ARCHLOG %v, want S0000000.LOG kept and waiting to be archived", fx.extentNames(), fx.manager.Status().Log.Archived)
	}
	fx.must(fx.manager.SetArchived("S0000000.LOG"))
	if slices.Contains(fx.extentNames(), "S0000000.LOG") || fx.manager.Status().Log.Archived != "S0000001.LOG" {
		t.Errorf("got files %v and ARCHLOG %v, want S0000000.LOG gone and S0000001.LOG waiting", fx.extentNames(), fx.manager.Status().Log.Archived)
	}
	fx.wantError(fx.manager.SetArchived(fx.manager.Status().CurrLog), extents.ErrCurrent)
	fx.wantError(fx.manager.SetArchived("S0000000.LOG"), extents.ErrNotFound)
	fx.wantError(fx.manager.SetArchived("R0000001.LOG"), extents.ErrReuse)
	fx.must(fx.manager.ArchiveUpTo(fx.manager.logOwner.log.Oldest()))
	current := fx.manager.Status().CurrLog
	fx.must(fx.manager.AdvanceLog(fx.ctx))
	if next := fx.manager.Status().CurrLog; next == current {
		t.Errorf("current extent did not advance: %+v", next)
	}
	fx.must(fx.manager.SetArchived(current))
	fx.must(fx.manager.SetArchived(current)) // repeating is not an error
	if _, err := fx.manager.ReduceLog(fx.ctx, extents.ReduceMax); err != nil {
		t.Error(err)
	}
}

func TestLogCommandsRejectCircularLog(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Circular, extents.Manual)})
	fx.start()
	fx.wantError(fx.manager.SetArchived("S0000000.LOG"), ErrLogType)
	fx.wantError(fx.manager.ArchiveUpTo("S0000000.LOG"), ErrLogType)
	fx.wantError(fx.manager.AdvanceLog(fx.ctx), ErrLogType)
	if status := fx.manager.Status(); status.CurrLog+status.RecLog+status.MediaLog != "" {
		t.Errorf("status = %+v, want no extent names for a circular log", status)
	}
}
