package archive

import (
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
)

// decide gives every data set its verdict. It applies the rules shared with the
// deletion guard, then selects one copy and applies the limit.
func (v *groupView) decide() {
	v.decision = v.facts.Decide(v.group, v.request.Promise, archives.OperationFor(v.request.Promise.Strategy), v.found)
	v.copy = v.choose()
	for i := range v.decision.Managers {
		v.keepOther(i)
		v.limit(i)
		v.word(i)
	}
}

// going calls do for each data set of a log that goes by its verdict of now.
func (v *groupView) going(log int, do func(i int, verdict *recovery.Verdict)) {
	verdicts := v.decision.Managers[log].Verdicts
	for i := range verdicts {
		if verdicts[i].Kind.Goes() {
			do(i, &verdicts[i])
		}
	}
}

// choose gives the copy of which data sets go in this run: the one of which more
// may go, so that the other has its turn in the next run; the second of as many.
// 0 where none may go.
func (v *groupView) choose() int {
	var may [bsds.Copies + 1]int
	for log := range v.decision.Managers {
		v.going(log, func(i int, _ *recovery.Verdict) { may[v.facts.Logs[log].DataSets[i].Copy]++ })
	}
	switch wanted := int(v.request.Config.Int(copySetting)); {
	case wanted != 0:
		return wanted
	case may[1] == 0 && may[2] == 0:
		return 0
	case may[1] > may[2]:
		return 1
	}
	return 2
}

// keepOther keeps what is not of the copy that this run is of: never do both
// copies of a piece go in one run, and access method services take the statements
// of one copy at a time.
func (v *groupView) keepOther(log int) {
	sets := v.facts.Logs[log].DataSets
	v.going(log, func(i int, verdict *recovery.Verdict) {
		if sets[i].Copy != v.copy {
			*verdict = recovery.Verdict{Kind: recovery.Keep, Reason: reasonOtherCopy,
				Why: fmt.Sprintf("no recovery needs it; this run is of copy %d alone, and it goes in a later one", v.copy)}
		}
	})
}

// limit keeps what is more than the task lets go in one run: the oldest of each
// member go first.
func (v *groupView) limit(log int) {
	most := v.request.Promise.MaxDeletes
	count := 0
	v.going(log, func(_ int, verdict *recovery.Verdict) {
		if count++; most > 0 && count > most {
			*verdict = recovery.Verdict{Kind: recovery.HoldBack, Reason: string(finding.LimitReached), Why: fmt.Sprintf("not among the oldest %d", most)}
		}
	})
	if most > 0 && count > most {
		v.decision.Findings = append(v.decision.Findings, finding.New(finding.LimitReached,
			"%s: %d data sets could go, the oldest %d go", v.facts.Logs[log].Member, count, most))
	}
}

// word says of each data set that is left what is done with it.
func (v *groupView) word(log int) {
	v.going(log, func(i int, verdict *recovery.Verdict) {
		switch {
		case v.moves():
			*verdict = recovery.Verdict{Kind: recovery.Archive, Reason: reasonMove, Why: "no recovery needs it; fast-startup has it moved, not deleted"}
		case v.facts.Logs[log].DataSets[i].Migrated:
			verdict.Why = "no recovery needs it; DFSMShsm deletes it without recalling it"
		default:
			verdict.Why = "no recovery needs it"
		}
	})
}
