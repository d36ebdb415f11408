package archives

import (
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/recovery"
)

// DeleteCopySetting is the task setting that names the log copy from which runs remove data sets.
const DeleteCopySetting = "delete_copy"

// ReasonOtherCopy is the verdict reason of an unneeded data set in the log copy that a run leaves alone.
const ReasonOtherCopy recovery.Reason = "other-copy"

// LimitToOneRun changes a result of [Facts.Decide] so that only those data sets stay eligible that one
// run removes: the oldest maxDeletes of each member (0 means all), in one log copy. deleteCopy is the value
// of [DeleteCopySetting]. It returns the copy, 1 or 2, or 0 if none is configured and nothing is eligible.
func (f Facts) LimitToOneRun(decision *recovery.Decision, deleteCopy, maxDeletes int) (logCopy int) {
	logCopy = deleteCopy
	if deleteCopy == 0 {
		logCopy = f.chooseCopy(*decision)
	}
	for i, manager := range decision.Managers {
		log := &f.Logs[i]
		if count := log.applyLimit(manager.Verdicts, logCopy, maxDeletes); maxDeletes > 0 && count > maxDeletes {
			decision.Findings = append(decision.Findings, finding.New(finding.LimitReached,
				"%s: %d data sets are eligible; this run is limited to the oldest %d", log.Member, count, maxDeletes).
				About(log.Member).WithMeasurement(float64(count), finding.Count))
		}
		explanation := fmt.Sprintf("not needed for recovery; the task removes only copy %d", logCopy)
		if deleteCopy == 0 {
			log.applyLimit(manager.Verdicts, bsds.Copies+1-logCopy, maxDeletes) // so that the verdicts show the whole backlog
			explanation = fmt.Sprintf("not needed for recovery; this run removes only copy %d, so it is left for a later run", logCopy)
		}
		log.keepOtherCopy(manager.Verdicts, logCopy, explanation)
		log.keepCopiesOfKeptLogs(manager.Verdicts)
	}
	return logCopy
}

// chooseCopy returns the log copy with more eligible data sets, so that successive runs alternate.
// Copy 2 wins a tie. If nothing is eligible, it returns 0.
func (f Facts) chooseCopy(decision recovery.Decision) int {
	var eligible [bsds.Copies + 1]int // by copy number
	for logIndex, manager := range decision.Managers {
		for i, verdict := range manager.Verdicts {
			if verdict.Kind.Deletes() {
				eligible[f.Logs[logIndex].DataSet(i).Copy]++
			}
		}
	}
	switch {
	case eligible[1] == 0 && eligible[2] == 0:
		return 0
	case eligible[1] > eligible[2]:
		return 1
	}
	return 2
}

// applyLimit holds back all but the oldest eligible archive logs in one copy of the log. It returns how
// many were eligible.
func (log *Log) applyLimit(verdicts []recovery.Verdict, logCopy, limit int) (count int) {
	for _, oldestFirst := range []recovery.State{recovery.Unlisted, recovery.Saved} {
		for i, verdict := range verdicts {
			if !verdict.Kind.Deletes() || log.Inventory.Segments[i].State != oldestFirst || log.DataSet(i).Copy != logCopy {
				continue
			}
			count++
			if limit > 0 && count > limit {
				verdicts[i] = recovery.Verdict{Kind: recovery.Defer, Reason: recovery.Reason(finding.LimitReached), Explanation: fmt.Sprintf("not among the oldest %d", limit)}
			}
		}
	}
	return count
}

// keepOtherCopy keeps the data sets outside logCopy, so that a run never deletes both copies of an archive log.
func (log *Log) keepOtherCopy(verdicts []recovery.Verdict, logCopy int, explanation string) {
	for i, verdict := range verdicts {
		if verdict.Kind.Deletes() && log.DataSet(i).Copy != logCopy {
			verdicts[i] = keep(ReasonOtherCopy, explanation)
		}
	}
}

// keepCopiesOfKeptLogs keeps the BSDS copies of the logs that this run leaves for a later one.
func (log *Log) keepCopiesOfKeptLogs(verdicts []recovery.Verdict) {
	for i, extra := range log.Extras {
		if extra.Parent >= 0 && (verdicts[extra.Parent].Reason == ReasonOtherCopy || verdicts[extra.Parent].Kind == recovery.Defer) {
			verdicts[len(log.DataSets)+i] = recovery.KeptWithLog
		}
	}
}
