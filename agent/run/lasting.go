package run

import (
	"context"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
)

const (
	// appliesBeforeWarning is the number of applies that must report a finding with the trait
	// [finding.WarnsIfLasting] before it is a warning.
	appliesBeforeWarning = 3
	// searchedApplies is higher, so that an apply that has failed does not end the warning.
	searchedApplies = 3 * appliesBeforeWarning
)

// warnOfLastingFindings returns rec with those findings as warnings that have lasted. If the
// earlier runs cannot be read, all have.
func (r *runner) warnOfLastingFindings(ctx context.Context, rec record.Target, isApply bool) record.Target {
	missing := map[int]int{} // the number of applies that are still to be found, by index of the finding
	for i, f := range rec.Findings {
		if f.Severity == finding.Info && f.Code.Has(finding.WarnsIfLasting) {
			missing[i] = appliesBeforeWarning
			if isApply {
				missing[i]--
			}
		}
	}
	if len(missing) == 0 || r.Ledger == nil {
		return rec
	}
	for earlier, err := range r.Ledger.LatestApplies(context.WithoutCancel(ctx), rec, searchedApplies) {
		for i := range missing {
			f := &rec.Findings[i]
			if slices.ContainsFunc(earlier.Findings, func(old finding.Finding) bool { return old.Code == f.Code && old.Object == f.Object }) {
				missing[i]--
			}
			if missing[i] == 0 || err != nil {
				f.Severity = finding.Warning
				delete(missing, i)
			}
		}
		if len(missing) == 0 {
			break
		}
	}
	return rec
}
