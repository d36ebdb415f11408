package extents

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
)

// demandWindow is the number of checkpoints for which a secondary file is kept after it
// was last needed.
const demandWindow = 3

// RecordCheckpoint stores the restart and media recovery points of a completed checkpoint
// and releases unneeded extents according to the log type and management. It returns the
// file operations since the previous checkpoint. After an error all required extents are
// intact, and the next call retries the rest.
func (l *Log) RecordCheckpoint(restart, media wal.LSN) (FileStats, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.demand = append([]int{l.extentsFrom(l.state.restart)}, l.demand[:min(len(l.demand), demandWindow-1)]...)
	l.state.restart, l.state.media, l.hasCheckpoint = restart, media, true
	var err error
	if l.settings.Kind == Circular {
		err = l.resizeRing()
	} else {
		err = l.release()
	}
	if err != nil {
		err = fmt.Errorf("after a checkpoint: %w", err)
	}
	stats := l.stats
	l.stats, l.started = FileStats{}, 0
	return stats, err
}

// resizeRing deletes the secondary files that recent checkpoints did not need and creates
// missing primary files.
func (l *Log) resizeRing() error {
	if err := l.save(); err != nil {
		return err
	}
	if _, err := l.dropSecondaries(max(0, slices.Max(l.demand)-l.settings.Primary)); err != nil {
		return err
	}
	return l.createMissingPrimaries()
}

// Reduction is the number of extents that [Log.Reduce] removes, or the PCF value of a
// REDUCE keyword of RESET QMGR TYPE(REDUCELOG).
type Reduction int

// The REDUCE keywords.
const (
	ReduceAuto Reduction = -1
	ReduceOne  Reduction = 1
	ReduceMax  Reduction = -2
)

// Reduce deletes unused files: inactive secondary files of a circular log, or extents
// waiting for reuse in a linear log. ReduceAuto keeps one more than were started since
// the last checkpoint.
//
// It returns the number deleted. If that is zero or less than requested, the error wraps
// [ErrNotReduced]. For a manually managed linear log the error wraps [ErrLogType].
func (l *Log) Reduce(amount Reduction) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.settings.Kind == Linear && l.settings.Management == Manual {
		return 0, fmt.Errorf("reducing the log: %w: LogManagement is %s", ErrLogType, l.settings.Management)
	}
	if amount == 0 || amount < ReduceMax {
		return 0, fmt.Errorf("reducing the log by %d extents: %w", amount, ErrNotReduced)
	}
	removed, err := l.reduce(amount)
	if err == nil && (removed == 0 || removed < int(amount)) {
		err = fmt.Errorf("%w: %d extents were removed", ErrNotReduced, removed)
	}
	if err != nil {
		return removed, fmt.Errorf("reducing the log: %w", err)
	}
	return removed, nil
}

func (l *Log) reduce(amount Reduction) (int, error) {
	kind, minNumber := mq.LogExtent, l.settings.Primary
	if l.settings.Kind == Linear {
		kind, minNumber = mq.ReuseExtent, 0
	}
	existing, err := l.listNumbers(kind)
	if l.settings.Kind == Linear {
		existing, err = l.listReusable()
	}
	if err != nil {
		return 0, err
	}
	idle := len(slices.DeleteFunc(existing, func(n int) bool { return n < minNumber }))
	keep := 0 // ReduceMax
	switch {
	case amount == ReduceAuto:
		keep = l.started + 1
	case amount > 0:
		keep = max(0, idle-int(amount))
	}
	if l.settings.Kind == Circular {
		return l.dropSecondaries(keep)
	}
	return l.dropReusable(existing[:idle], keep)
}

// dropReusable deletes all but keep of the extents waiting for reuse.
func (l *Log) dropReusable(waiting []int, keep int) (int, error) {
	l.counts.valid = false
	dropped := 0
	for _, n := range slices.Backward(waiting) {
		if len(waiting)-dropped <= keep {
			break
		}
		if err := l.remove(reuseName(mq.ExtentName(n))); err != nil {
			return dropped, err
		}
		dropped++
	}
	l.stats.Deleted += dropped
	if dropped == 0 {
		return 0, nil
	}
	return dropped, l.disk.SyncDir(l.ActiveDir())
}
