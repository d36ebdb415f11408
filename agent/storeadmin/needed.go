package storeadmin

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// recentRuns is how many runs are searched for the last one that observed the log.
const recentRuns = 200

// lastObservation is what the ledger knows of a target's log. A verification has nothing newer,
// because it does not connect to the target. The keys are as [recovery.SegmentID.String] returns them.
type lastObservation struct {
	tasks            []record.Target // of the last run that observed the log
	pruned, restored map[string]bool // since that run
}

func readLastObservation(ctx context.Context, l *ledger.Ledger, target string) (lastObservation, error) {
	o := lastObservation{pruned: map[string]bool{}, restored: map[string]bool{}}
	runs, err := l.Runs(ctx, ledger.Filter{Target: target, Limit: recentRuns})
	if err != nil {
		return o, err
	}
	hasSegments := func(t ledger.TargetSummary) bool { return t.Target == target && t.Totals.Segments > 0 }
	for _, summary := range runs {
		isChange := !summary.DryRun && (summary.Mode == prune.Task || summary.Mode == operation.RestoreTask)
		if !isChange && !slices.ContainsFunc(summary.Targets, hasSegments) {
			continue
		}
		rec, err := l.Run(ctx, summary.ID)
		if err != nil {
			return o, err
		}
		if isChange {
			for _, action := range rec.Targets[0].Actions {
				if summary.Mode == prune.Task {
					o.pruned[action.Object] = true
				} else if action.Outcome == sdk.Done {
					o.restored[action.Object] = true
				}
			}
		} else if len(rec.Run.Transcripts) == 0 {
			o.tasks = rec.Only(target).Targets
			break
		}
	}
	return o, nil
}

// neededCopies returns the segments that the last run left needed and off the system,
// except those that were pruned since.
func neededCopies(ctx context.Context, l *ledger.Ledger, target string) (map[string]bool, error) {
	last, err := readLastObservation(ctx, l, target)
	if err != nil {
		return nil, err
	}
	needed := make(map[string]bool)
	for _, t := range last.tasks {
		for _, s := range t.Segments {
			verdict := recovery.ParseVerdictKind(s.Verdict)
			wasAbsent := verdict == recovery.Archived || verdict == recovery.Lost || s.Reason == string(finding.StoreUnreadable) && s.State == recovery.Absent.String()
			if name := fullName(s); (wasAbsent || s.CopyIsNeeded) && !last.pruned[name] {
				needed[name] = true
			}
		}
	}
	return needed, nil
}

func fullName(s record.Segment) string {
	return recovery.SegmentID{Library: s.Library, Name: s.Name}.String()
}

// promisedCopies is like neededCopies, but has exactly the segments that make RECOVERABLE "no" if
// their copies are lost: those from the oldest recovery point, note or promised backup on.
func promisedCopies(ctx context.Context, l *ledger.Ledger, target string) ([]string, error) {
	last, err := readLastObservation(ctx, l, target)
	if err != nil {
		return nil, err
	}
	starts, err := l.PromisedSegments(ctx, target)
	if err != nil {
		return nil, err
	}
	var promised []string
	for _, t := range last.tasks {
		for _, point := range t.Recovery.Points {
			if point.Kind != recovery.Hold.String() {
				starts = append(starts, point.Segment)
			}
		}
		isNeeded := false
		for _, s := range t.Segments {
			isNeeded = isNeeded || slices.Contains(starts, s.Name)
			isOffSystem := s.Result.IsRemoval() || s.State == recovery.Absent.String() // the verdict depends on the run's policy
			if name := fullName(s); isNeeded && isOffSystem && s.Name != recovery.UnknownName && !last.restored[name] && !last.pruned[name] {
				promised = append(promised, name)
			}
		}
	}
	return promised, nil
}

// addLosses adds an alarm for each target of which a verification has found the last copy of a
// needed segment damaged or missing. The alarm lasts until a run has observed the log.
func (s Stores) addLosses(ctx context.Context, list *CopyList) {
	for _, alarm := range list.Alarms {
		if s.Ledger == nil || alarm.Code != finding.CopyDamaged {
			continue
		}
		targets, err := s.Ledger.ArchivedTargets(ctx, alarm.Store, "")
		if err != nil {
			s.Log.Warn("cannot tell whether a recovery needs the damaged copies", "store", alarm.Store, "err", err)
		}
		for _, target := range targets {
			if alarm.Target != target.Name && alarm.Target != target.ManagerName() && alarm.Target != "" {
				continue
			}
			lost, err := s.lostSegments(ctx, target, list.Copies)
			if err != nil {
				s.Log.Warn("cannot tell whether a recovery needs the damaged copies", "target", target.Name, "err", err)
			} else if len(lost) > 0 {
				list.addAlarm(finding.SegmentMissing, alarm.Store, target.Name, fmt.Errorf("a recovery would fail, because no store has an intact copy of %s", joinFirstNames(lost)))
			}
		}
	}
}

// lostSegments returns the promised segments of a target that no store is known to have. verified
// are the copies that have just been read.
func (s Stores) lostSegments(ctx context.Context, target mq.Target, verified []Copy) ([]string, error) {
	promised, err := promisedCopies(ctx, s.Ledger, target.Name)
	if err != nil {
		return nil, err
	}
	all := s.only(target).listSegments(ctx, "")
	if slices.ContainsFunc(all.Alarms, func(a ledger.Alarm) bool { return a.Code == finding.StoreUnreadable }) {
		return nil, nil // that store may have them
	}
	damaged := map[[2]string]bool{}
	for _, c := range slices.Concat(verified, all.Copies) {
		if isDamage(c.problem) {
			damaged[[2]string{c.Store, c.Path()}] = true
		}
	}
	hasCopy := map[string]bool{}
	for _, c := range all.Copies {
		if !damaged[[2]string{c.Store, c.Path()}] {
			hasCopy[c.ID().String()] = true
		}
	}
	return slices.DeleteFunc(promised, func(name string) bool { return hasCopy[name] }), nil
}

func joinFirstNames(names []string) string {
	const shown = 3
	if len(names) <= shown {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s, and %d more", strings.Join(names[:shown], ", "), len(names)-shown)
}
