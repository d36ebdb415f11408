package extentcheck

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/internal/cycle"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/progress"
)

// saveInterval limits the work that a killed run loses.
const saveInterval = 10 * time.Second

// Verification is the reading that is due for one log.
type Verification struct {
	Checker
	log         *Log
	now         time.Time
	sums        map[string]ledger.ExtentChecksum
	due         []extent
	sidecarFile string

	unsaved []ledger.ExtentChecksum
	// Changed names the extents that it has found changed.
	Changed []string
	// Left counts the extents that wait for the next run.
	Left int
	// Rewritten names an extent that shows a restore which no run had noticed.
	Rewritten string
}

// Plan returns the reading that is due, or nil. It forgets the checksums of the extents that are gone.
//
// A dry run records no new checksums, because an operator waits for it. It reads only if no apply has
// done so for a week, for example because of a change freeze. suspects names the extents that are due in any case.
func (c Checker) Plan(ctx context.Context, log *Log, isApply bool, suspects []string) (*Verification, error) {
	sums, err := c.Ledger.ExtentChecksums(ctx, c.targets()...)
	if err != nil || len(sums) == 0 && (!isApply || len(log.extents) == 0) {
		return nil, err
	}
	now, err := c.AgentTime(ctx, c.Target)
	if err != nil {
		return nil, err
	}
	v := &Verification{Checker: c, log: log, now: now.UTC(), sums: sums}
	v.sidecarFile, err = c.Ledger.WrittenFile(ctx, c.Target.Name)
	if err != nil {
		return nil, err
	}
	var gone []string
	for name, sum := range sums {
		if !log.owns(sum) {
			gone = append(gone, name)
			delete(sums, name)
		}
	}
	v.selectDue(isApply, suspects)
	if err := c.Ledger.UpdateExtentChecksums(ctx, c.targets(), gone, v.unsaved); err != nil || len(v.due) == 0 {
		return nil, err
	}
	v.unsaved = nil
	return v, nil
}

// selectDue begins with the extents whose files have changed. The newest come next, because most backups need them.
func (v *Verification) selectDue(isApply bool, suspects []string) {
	var unknown, routine []extent
	for _, e := range slices.Backward(v.log.extents) {
		sum, hasSum := v.sums[e.name]
		switch {
		case e.isChanged: // see [Checker.Recheck]
		case !hasSum && e.copySHA256 != "":
			v.remember(e, e.copySHA256)
		case !hasSum:
			unknown = append(unknown, e)
		case e.fingerprint != sum.Fingerprint || slices.Contains(suspects, e.name):
			v.due = append(v.due, e)
		default:
			routine = append(routine, e)
		}
	}
	verified := func(e extent) time.Time { return v.sums[e.name].Verified }
	isOverdue := func(e extent) bool { return v.now.Sub(verified(e)).Abs() >= cycle.MaxAge }
	hasOverdue := slices.ContainsFunc(routine, isOverdue)
	share := cycle.Due(routine, verified, v.now)
	switch {
	case isApply && hasOverdue: // new log must not keep the old from ever being read
		v.due = slices.Concat(v.due, share, unknown)
	case isApply:
		v.due = slices.Concat(v.due, unknown, share)
	case hasOverdue:
		v.due = append(v.due, share...)
	}
}

func (v *Verification) remember(e extent, sha256 string) {
	v.unsaved = append(v.unsaved, ledger.ExtentChecksum{
		Extent: e.name, SHA256: sha256, Verified: v.now, Fingerprint: e.fingerprint, Incarnation: v.log.incarnation, SidecarFile: v.sidecarFile,
	})
}

func (v *Verification) save(ctx context.Context) error {
	err := v.Ledger.UpdateExtentChecksums(context.WithoutCancel(ctx), v.targets(), nil, v.unsaved)
	v.unsaved = nil
	return err
}

// Run reads the extents until ctx ends, a restore begins or mustStop returns true. The rest stays due. It
// fails only if an extent that has a checksum could not be compared with it.
func (v *Verification) Run(ctx context.Context, mustStop func() bool) error {
	err := v.readAll(ctx, mustStop)
	if ctx.Err() != nil {
		err = nil
	}
	return errors.Join(err, v.save(ctx))
}

func (v *Verification) readAll(ctx context.Context, mustStop func() bool) error {
	reader, err := v.Gate.ExtentReader(ctx, v.Target)
	if err != nil {
		return v.unlessUnknown(err, v.due...)
	}
	defer reader.Close()
	var total int64
	for _, e := range v.due {
		total += e.bytes
	}
	meter := v.ShowProgress.Start("verifying the log of "+v.Target.Name, total, progress.Bytes)
	defer meter.Finish()

	var firstErr error
	saved := time.Now()
	for i, e := range v.due {
		isRestoring := errors.As(v.Ledger.CheckUnclaimed(ctx, v.Target.Name, operation.RestoreTask), new(*ledger.LeaseHeldError))
		if ctx.Err() != nil || isRestoring || mustStop() {
			v.Left = len(v.due) - i
			break
		}
		err := v.verify(ctx, reader, e)
		meter.Add(e.bytes)
		if errors.Is(err, connect.ErrUnreachable) || errors.Is(err, errors.ErrUnsupported) {
			return v.unlessUnknown(err, v.due[i:]...)
		}
		if firstErr == nil {
			firstErr = v.unlessUnknown(err, e)
		}
		if time.Since(saved) > saveInterval {
			if err := v.save(ctx); err != nil {
				return err
			}
			saved = time.Now()
		}
	}
	return firstErr
}

// unlessUnknown returns nil if none of the extents has a checksum, because such an extent is no alarm.
func (v *Verification) unlessUnknown(err error, extents ...extent) error {
	if err == nil || slices.ContainsFunc(extents, func(e extent) bool { return v.sums[e.name].SHA256 != "" }) {
		return err
	}
	v.Log.Info("cannot take the checksum of an extent", "target", v.Target.Name, "err", err)
	return nil
}

func (v *Verification) verify(ctx context.Context, reader connect.ExtentReader, e extent) error {
	sum, hasSum := v.sums[e.name]
	found, err := v.read(ctx, reader, e.name)
	switch {
	case errors.Is(err, connect.ErrFileChanged), err == nil && found.Fingerprint != e.fingerprint:
		return nil // MQ has reused it, or another run has deleted it
	case errors.Is(err, connect.ErrUnreadable) && hasSum:
		v.Changed = append(v.Changed, e.name)
		return v.recordChange(ctx, v.log, sum, err)
	case err != nil:
		return fmt.Errorf("%s: %w", e.name, err)
	case !hasSum || found.SHA256 == sum.SHA256:
		v.remember(e, found.SHA256)
		return nil
	case v.mayBeRewritten(ctx, v.log, e, sum):
		v.remember(e, found.SHA256)
		return v.recordRestore(ctx, e, sum)
	}
	v.Changed = append(v.Changed, e.name)
	return v.recordChange(ctx, v.log, sum, nil)
}

func (v *Verification) recordRestore(ctx context.Context, e extent, sum ledger.ExtentChecksum) error {
	if v.log.restoredAt.After(sum.Verified) { // it is known
		return nil
	}
	v.Rewritten = e.name
	for _, name := range v.targets() {
		err := v.Ledger.UpdateLoss(ctx, name, func(loss recovery.Loss) recovery.Loss { return loss.Merge(recovery.Loss{RestoredAt: v.now}, v.now) })
		if err != nil {
			return err
		}
	}
	return nil
}
