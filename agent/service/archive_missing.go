package service

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// A copy that was removed with its manifest leaves no trace in its store, so a
// verification looks for it in the ledger. Only copies that a recovery needs are reported:
// an operator may remove a damaged copy, and the alarm must end when it no longer matters.

// addMissingCopies adds a problem for each target that has archived to one of the named
// stores and lacks a needed copy.
func (c *storeContents) addMissingCopies(ctx context.Context, state run.AgentState, storeNames []string) {
	if state.Ledger == nil {
		return
	}
	checked := make(map[string]bool)
	for _, name := range storeNames {
		if slices.ContainsFunc(c.problems, func(p ledger.Alarm) bool { return p.Store == name }) {
			continue // its contents are unknown
		}
		for _, selected := range c.targets {
			targets, err := state.Ledger.ArchivedTargets(ctx, name, selected.Name)
			c.addProblem(name, selected.Name, err)
			for _, target := range targets {
				if !checked[target.Name] {
					checked[target.Name] = true
					c.addProblem(name, target.Name, c.checkNeededCopies(ctx, state, target))
				}
			}
		}
	}
}

// checkNeededCopies returns an error if no store has a copy that the target needs.
func (c *storeContents) checkNeededCopies(ctx context.Context, state run.AgentState, target mq.Target) error {
	missing, err := neededCopies(ctx, state.Ledger, target.Name)
	for _, e := range c.entries {
		if e.Manifest.QueueManager == target.ManagerName() {
			delete(missing, e.Copy.Segment.String())
		}
	}
	if err != nil || len(missing) == 0 {
		return err
	}
	// The copy may be in another store, or have been archived or pruned meanwhile.
	for _, backend := range state.Stores {
		catalog, ok := backend.(store.Catalog)
		if !ok {
			continue
		}
		if state.CheckStore(ctx, catalog.Name(), target) != nil {
			return nil // reported when that store is verified
		}
		for e, err := range catalog.Entries(ctx, target.ManagerName()) {
			if err != nil {
				return nil // as above
			}
			delete(missing, e.Copy.Segment.String())
		}
	}
	stillNeeded, err := neededCopies(ctx, state.Ledger, target.Name)
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(missing)), func(name string) bool { return !stillNeeded[name] })
	if err != nil || len(names) == 0 {
		return err
	}
	if len(names) > 3 {
		names = append(names[:3], fmt.Sprintf("and %d more", len(names)-3))
	}
	return fmt.Errorf("%s: no store has a copy of %s, which a recovery needs according to the last run; "+
		"restore the content and manifest files from a backup of the store, or record new media images and run again", target.Name, strings.Join(names, ", "))
}

// recentRuns is how many runs are searched for the last one that observed the log.
const recentRuns = 200

// neededCopies returns the segments that the last run left needed and off the system,
// except those that were pruned since.
func neededCopies(ctx context.Context, l *ledger.Ledger, target string) (map[string]bool, error) {
	runs, err := l.Runs(ctx, ledger.Filter{Target: target, Limit: recentRuns})
	if err != nil {
		return nil, err
	}
	needed, pruned := make(map[string]bool), make(map[string]bool)
	hasSegments := func(t ledger.TargetSummary) bool { return t.Target == target && t.Totals.Segments > 0 }
	for _, summary := range runs {
		isPrune := summary.Mode == prune.Task && !summary.DryRun
		if !isPrune && !slices.ContainsFunc(summary.Targets, hasSegments) {
			continue
		}
		rec, err := l.Run(ctx, summary.ID)
		if err != nil {
			return nil, err
		}
		if isPrune {
			for _, action := range rec.Targets[0].Actions {
				pruned[action.Object] = true
			}
		} else if IsTaskRun(rec) && len(rec.Run.Transcripts) == 0 {
			for _, t := range rec.Targets {
				if t.Name == target {
					addNeededCopies(needed, t)
				}
			}
			break
		}
	}
	maps.DeleteFunc(needed, func(name string, _ bool) bool { return pruned[name] })
	return needed, nil
}

func addNeededCopies(needed map[string]bool, t record.Target) {
	deleted := make(map[string]bool)
	for _, a := range t.Actions {
		if a.Kind == sdk.KindDelete && a.Outcome == sdk.Done {
			deleted[a.Object[strings.LastIndexAny(a.Object, `/\`)+1:]] = true // without the directory or library
		}
	}
	for _, s := range t.Segments {
		name := recovery.SegmentID{QueueManager: s.QueueManager, Library: s.Library, Name: s.Name}.String()
		verdict := recovery.ParseVerdictKind(s.Verdict)
		wasAbsent := verdict == recovery.Archived || verdict == recovery.Lost || s.Reason == string(finding.StoreUnreadable) && s.State == recovery.Absent.String()
		if wasAbsent || deleted[s.Name] && (s.Reason == "in-store" || s.Reason == "needed-save-first") {
			needed[name] = true
		}
	}
}
