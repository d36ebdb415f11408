package multidriver

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/recovery"
)

// CheckProtection implements [platform.ProtectionChecker].
func (Driver) CheckProtection(ctx context.Context, source platform.ProtectionSource, target mq.Target, inventory recovery.Inventory) platform.Protection {
	name := target.Name
	switch inventory.Remover {
	case recovery.ByHousekeeper:
		var protection platform.Protection
		for _, f := range finding.Select(inventory.Findings, []finding.Subject{{Code: finding.OthersMayDelete, Object: finding.LogManagement}}) {
			protection.Warnings = append(protection.Warnings, f.Message+". "+f.Remedy)
		}
		return protection
	case recovery.ByManagerOnceArchived:
		warning := fmt.Sprintf("%s removes extents itself once they are marked as archived (LogManagement=Archive) and ignores holds and notes: "+
			"the required extents survive only in a store, which its archive task must name", name)
		return platform.Protection{Warnings: []string{warning}}
	case recovery.ByManager:
	}

	const removes = "removes extents itself (LogManagement=Automatic, or a REPLICATED log) and ignores holds and notes"
	if finding.Has(inventory.Findings, finding.LogNotIdentified) {
		return platform.Protection{Unprotected: fmt.Sprintf("it is unknown whether %s %s; see mqhk plan --target %[1]s", name, removes)}
	}
	if err := checkCopiedInTime(ctx, source, target, inventory); err != nil {
		return platform.Protection{Unprotected: fmt.Sprintf("%s %s, and %v", name, removes, err)}
	}
	return platform.Protection{Warnings: []string{
		fmt.Sprintf("%s %s: only their copies survive, so run mqhk run --apply --target %[1]s before you stop it or record media images", name, removes),
		"IBM's manuals disagree on whether IMGSCHED(MANUAL) stops its own images; to be sure, run ALTER QMGR IMGINTVL(OFF) IMGLOGLN(OFF)",
		fmt.Sprintf("mqhk records no media images meanwhile, so the log of %s only grows; for notes that overlap, set LogManagement=Archive in qm.ini", name),
	}}
}

// checkCopiedInTime returns an error unless an apply will copy the extents before the queue manager
// removes them.
func checkCopiedInTime(ctx context.Context, source platform.ProtectionSource, target mq.Target, inventory recovery.Inventory) error {
	rule, err := source.CopyingRule()
	if errors.Is(err, platform.ErrNoCopyingTask) {
		return fmt.Errorf("%w; follow docs/reference/recovery-window.md#notes-with-automatic-log-management", err)
	}
	if err != nil {
		return err
	}

	var images *observe.ImageSchedule
	err = source.Query(ctx, func(ctx context.Context, querier mq.Querier) error {
		images = observe.ReadImageSchedule(ctx, querier, target.ManagerName())
		return nil
	})
	if err != nil || images == nil {
		return errors.New("its IMGSCHED cannot be read; add the note while it is running")
	}
	// An image can release an extent just after it was completed, so no schedule is frequent enough.
	if *images != (observe.ImageSchedule{}) {
		return errors.New("with IMGSCHED(AUTO) it can remove them before the next run copies them; set LogManagement=Archive in qm.ini")
	}

	decision := recovery.Decide([]recovery.Inventory{inventory}, rule)
	for _, f := range slices.Concat(inventory.Findings, decision.Findings) {
		if f.BlocksDeletion {
			return fmt.Errorf("%s prevents copies; see mqhk plan --target %s", f.Code, target.Name)
		}
	}
	return nil
}
