package fleet

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/policies"
)

// A neighborReport turns the surveys of hosts into warnings about unconfigured queue managers.
type neighborReport struct {
	*Fleet
	surveys    map[string]*record.HostSurvey // the newest of each target's host, by target
	isReported map[*record.HostSurvey]bool
	byLabel    map[string]policies.Target
	byManager  map[string][]policies.Target
}

func (f *Fleet) newNeighborReport() neighborReport {
	r := neighborReport{
		Fleet: f, surveys: map[string]*record.HostSurvey{}, isReported: map[*record.HostSurvey]bool{},
		byLabel: map[string]policies.Target{}, byManager: map[string][]policies.Target{},
	}
	for _, watch := range f.watches {
		if watch.Survey == nil {
			continue
		}
		for _, name := range watch.Survey.Targets {
			if r.surveys[name] == nil || watch.Survey.At.After(r.surveys[name].At) {
				r.surveys[name] = watch.Survey
			}
		}
	}
	for _, t := range f.config.Configured {
		if t.Connection != nil {
			r.byLabel[t.Name] = t
			r.byManager[t.ManagerName()] = append(r.byManager[t.ManagerName()], t)
		}
	}
	return r
}

// take returns the warnings about a target's host, unless another target of that host has taken them.
// They belong to a target, so that with a shared ledger only that target's agent sends them.
func (r neighborReport) take(target mq.Target) (findings []Finding) {
	survey := r.surveys[target.Name]
	beside, isConfigured := r.byLabel[target.Name]
	if survey == nil || r.isReported[survey] || !isConfigured {
		return nil
	}
	r.isReported[survey] = true
	for _, n := range survey.Neighbors {
		canBeAdded := policies.IsManagerName(n.Name, target.Platform) // otherwise nothing could end the warning
		if !n.LogGrows || !canBeAdded || slices.ContainsFunc(r.byManager[n.Name], func(t policies.Target) bool { return r.mayReach(t, n, beside) }) {
			continue
		}
		if warning, isWanted := r.warning(n, beside); isWanted {
			findings = append(findings, warning)
		}
	}
	return findings
}

// mayReach reports whether a target with the name of a neighbor may be that neighbor: it was added
// since the survey, is another instance, or has another address for the same host.
func (r neighborReport) mayReach(namesake policies.Target, n observe.Neighbor, beside policies.Target) bool {
	if namesake.Platform != beside.Platform {
		return false
	}
	if n.RunsElsewhere || namesake.Connection.Address() == beside.Connection.Address() {
		return true
	}
	theirs := r.surveys[namesake.Name]
	if theirs == nil { // it is new, or has a warning of its own; but no run ever surveys an excluded one
		return !policies.LeavesAlone(r.config.Policies, namesake.Target)
	}
	// If QM1 and QM2 are on one host with two addresses, both surveys have read the same mqs.ini, and each
	// has found the other's target as a neighbor. The file alone would also match two hosts that were set up alike.
	return theirs.Digest == r.surveys[beside.Name].Digest &&
		slices.ContainsFunc(theirs.Neighbors, func(other observe.Neighbor) bool { return other.Name == beside.ManagerName() })
}

// warning returns false for a former target of the same host that the status still lists itself, or that
// an operator has retired as one that lives on.
func (r neighborReport) warning(n observe.Neighbor, beside policies.Target) (Finding, bool) {
	label := policies.LabelFor(n.Name)
	byHand := fmt.Sprintf("Add a block for it, like that of %s at %s. It then goes live if a policy in mode apply covers it.", beside.Name, beside.At)
	add, command := r.config.HowToAdd(beside)
	leave := `To leave it alone, add it, and put its name in "exclude" in the policy.`
	_, isInUse := r.byLabel[label]
	former := r.watches[label]
	wasHere := former.Machine == "" || former.Machine == r.watches[beside.Name].Machine
	switch {
	case isInUse:
		leave = `Another target has this name, so this one needs a label. To leave it alone, add it, and put that label in "exclude" in the policy.`
	case wasHere && (former.Retired == nil && former.Managed || former.Retired != nil && former.Retired.KeepsCopies):
		return Finding{}, false
	case former.Retired != nil:
		// "mqhk target retire --undo" would let init add it, but also keep the deleted queue manager's copies for ever.
		add = "A retired target has this name, so init skips it. " + byHand
		command = ""
	}
	f := finding.New(finding.NotConfigured, "the queue manager %s on the same host is not configured, and MQ never removes its log", n.Name)
	warning := Finding{Target: beside.Name, Finding: f.About(n.Name).WithRemedy("%s", cmp.Or(add, byHand))}
	if command != "" {
		warning.Instructions.AddCode(command)
	}
	warning.Instructions.Sayf("%s", leave)
	return warning, true
}

// isLeftAlone reports whether the status omits a target that no task matches. An exclusion applies
// only to its own policy, so a target stays in the status if another policy was the last to clean it,
// or if it shares its log with another target.
func (f *Fleet) isLeftAlone(target mq.Target, now time.Time) bool {
	if !policies.LeavesAlone(f.config.Policies, target) || f.mayShareLog(target.Name) {
		return false
	}
	var lastLive *Run
	var livePolicy string
	for task, runs := range f.runsByTask[target.Name] {
		_, wasLive := runs.lostPolicy(task)
		isApplied := runs.lastApply != nil && now.Sub(runs.lastApply.Finished) < maxScheduledAge // as by a cron job with --policy
		if newest := runs.newest(); (wasLive || isApplied) && newest.Compare(lastLive.orZero()) > 0 {
			lastLive = newest
			livePolicy, _, _ = strings.Cut(task, "/")
		}
	}
	return lastLive == nil || slices.ContainsFunc(f.config.Policies, func(p policies.Policy) bool { return p.Name == livePolicy && p.Excludes(target) })
}
