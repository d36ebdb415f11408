package extents

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
)

// This file removes log files that are no longer needed, either after a checkpoint or on
// request (RESET QMGR TYPE(REDUCELOG)).
//
// A circular log reuses a ring of files: a fixed number of primary files, plus secondary
// files that are added while the primary ones are not enough. A linear log always starts
// a new extent. Depending on its LogManagement setting, the file of an extent that is no
// longer needed is left alone, deleted, or renamed to Rnnnnnnn.LOG to wait for reuse.

// demandWindow is the number of checkpoints for which a circular log keeps a secondary
// file after a restart would last have needed it. See the field Log.recentDemand.
const demandWindow = 3

// RecordCheckpoint stores the recovery points of a completed checkpoint: the oldest log
// positions that restart and media recovery need. It then deletes or reuses the extents
// that are no longer needed, as far as the log type and management allow. It returns the
// counts of file operations since the previous checkpoint. After an error all required
// extents are intact, and the next call retries the remaining work.
func (l *Log) RecordCheckpoint(restart, media wal.LSN) (FileStats, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	// Remember how many extents a restart needed until now, and forget the oldest such
	// count.
	l.recentDemand = append([]int{l.extentsFrom(l.state.restart)}, l.recentDemand[:min(len(l.recentDemand), demandWindow-1)]...)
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
	l.stats, l.startedExtents = FileStats{}, 0
	return stats, err
}

// resizeRing saves the control file and adjusts the files of a circular log. It deletes
// the secondary files that a restart would not have needed at any of the last
// demandWindow checkpoints, and creates missing primary files.
func (l *Log) resizeRing() error {
	if err := l.save(); err != nil {
		return err
	}
	if _, err := l.deleteSecondaries(max(0, slices.Max(l.recentDemand)-l.settings.Primary)); err != nil {
		return err
	}
	return l.createMissingPrimaries()
}

// Reduction is the REDUCE parameter of RESET QMGR TYPE(REDUCELOG). A positive value is
// the number of files that [Log.Reduce] deletes.
type Reduction int

// The keywords of the REDUCE parameter, with their values in IBM's programmable command
// format (PCF).
const (
	ReduceAuto Reduction = -1
	ReduceOne  Reduction = 1
	ReduceMax  Reduction = -2
)

// Reduce deletes unused files: the secondary files of a circular log that a restart does
// not need, or the files of a linear log that are waiting for reuse. ReduceMax deletes
// all unused files. ReduceAuto keeps some of them: one for each extent that the log has
// started since the last checkpoint, plus one.
//
// Reduce returns the number of deleted files. If that number is zero or less than
// requested, the error wraps [ErrNotReduced]. For a manually managed linear log the error
// wraps [ErrLogType].
func (l *Log) Reduce(amount Reduction) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.settings.Kind == Linear && l.settings.Management == Manual {
		return 0, fmt.Errorf("reducing the log: %w: LogManagement is %s", ErrLogType, l.settings.Management)
	}
	if amount == 0 || amount < ReduceMax { // neither a count nor a keyword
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

// reduce implements Reduce for a valid amount. The caller holds l.mu.
func (l *Log) reduce(amount Reduction) (int, error) {
	// Only files numbered minNumber or higher can be deleted. In a circular log, the lower
	// numbers are the primary files.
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
	candidateCount := len(slices.DeleteFunc(existing, func(n int) bool { return n < minNumber }))
	keep := 0 // ReduceMax
	switch {
	case amount == ReduceAuto:
		keep = l.startedExtents + 1
	case amount > 0:
		keep = max(0, candidateCount-int(amount))
	}
	if l.settings.Kind == Circular {
		return l.deleteSecondaries(keep)
	}
	return l.deleteReusable(existing[:candidateCount], keep)
}

// deleteReusable deletes the files that are waiting for reuse, highest number first, until
// only keep of them remain. It returns the number of deleted files.
func (l *Log) deleteReusable(waiting []int, keep int) (int, error) {
	l.counts.valid = false // the cached file counts are about to change
	deleted := 0
	for _, n := range slices.Backward(waiting) {
		if len(waiting)-deleted <= keep {
			break
		}
		if err := l.remove(reuseName(mq.ExtentName(n))); err != nil {
			return deleted, err
		}
		deleted++
	}
	l.stats.Deleted += deleted
	if deleted == 0 {
		return 0, nil
	}
	return deleted, l.disk.SyncDir(l.ActiveDir())
}
