package zos

import (
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// decide gives every data set its verdict. It applies the rules shared with the
// deletion guard, then selects one copy and applies the limit.
func (p *planner) decide() {
	p.decision = p.facts.Decide(p.group, p.request.Promise, archives.OperationFor(p.request.Promise.Strategy), p.findings)
	p.logCopy = p.chooseCopy()
	for i := range p.decision.Managers {
		p.keepOtherCopy(i)
		p.applyLimit(i)
		p.finishVerdicts(i)
	}
}

// forEachEligible calls fn for each data set of a log that is still eligible for deletion
// or migration.
func (p *planner) forEachEligible(log int, fn func(i int, verdict *recovery.Verdict)) {
	verdicts := p.decision.Managers[log].Verdicts
	for i := range verdicts {
		if verdicts[i].Kind.Goes() {
			fn(i, &verdicts[i])
		}
	}
}

// chooseCopy returns the log copy to prune: the configured one, or else the one with more
// eligible data sets, so that runs alternate. Copy 2 wins a tie. It returns 0 if nothing
// is eligible.
func (p *planner) chooseCopy() int {
	var eligible [bsds.Copies + 1]int
	for log := range p.decision.Managers {
		p.forEachEligible(log, func(i int, _ *recovery.Verdict) { eligible[p.facts.Logs[log].DataSets[i].Copy]++ })
	}
	switch configured := int(p.request.Config.Int(copySetting)); {
	case configured != 0:
		return configured
	case eligible[1] == 0 && eligible[2] == 0:
		return 0
	case eligible[1] > eligible[2]:
		return 1
	}
	return 2
}

// keepOtherCopy keeps the data sets of the copy that is not pruned in this run. A run
// never deletes both copies of a range, and the IDCAMS statements cover one copy at a
// time.
func (p *planner) keepOtherCopy(log int) {
	sets := p.facts.Logs[log].DataSets
	p.forEachEligible(log, func(i int, verdict *recovery.Verdict) {
		if sets[i].Copy != p.logCopy {
			*verdict = recovery.Verdict{Kind: recovery.Keep, Reason: reasonOtherCopy,
				Why: fmt.Sprintf("not needed for recovery; this run prunes only copy %d, so it is left for a later run", p.logCopy)}
		}
	})
}

// applyLimit holds back all but the oldest MaxDeletes eligible data sets of a member.
func (p *planner) applyLimit(log int) {
	limit := p.request.Promise.MaxDeletes
	count := 0
	p.forEachEligible(log, func(_ int, verdict *recovery.Verdict) {
		if count++; limit > 0 && count > limit {
			*verdict = recovery.Verdict{Kind: recovery.HoldBack, Reason: string(finding.LimitReached), Why: fmt.Sprintf("not among the oldest %d", limit)}
		}
	})
	if limit > 0 && count > limit {
		p.decision.Findings = append(p.decision.Findings, finding.New(finding.LimitReached,
			"%s: %d data sets are eligible; this run is limited to the oldest %d", p.facts.Logs[log].Member, count, limit))
	}
}

// finishVerdicts sets the final verdict and explanation of the remaining eligible data
// sets.
func (p *planner) finishVerdicts(log int) {
	p.forEachEligible(log, func(i int, verdict *recovery.Verdict) {
		switch {
		case p.migrates():
			*verdict = recovery.Verdict{Kind: recovery.Archive, Reason: reasonMove, Why: "not needed for recovery; fast-startup migrates it instead of deleting it"}
		case p.facts.Logs[log].DataSets[i].Migrated:
			verdict.Why = "not needed for recovery; DFSMShsm deletes it without recalling it"
		default:
			verdict.Why = "not needed for recovery"
		}
	})
}
