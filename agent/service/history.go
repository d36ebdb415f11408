package service

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/daemon/schedule"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// historySchema identifies the JSON format of [History].
const historySchema = "mqhk.history/v1"

// RestoreMode is the run mode under which the ledger records a restore. The other modes
// are plan and apply.
const RestoreMode = "restore"

// History lists recorded runs, newest first.
type History struct {
	Schema   string       `json:"schema"`
	Ledger   string       `json:"ledger"` // directory
	NoLedger bool         `json:"-"`      // the directory contains no ledger
	Runs     []RunSummary `json:"runs"`
}

// RunSummary is one run in the [History].
type RunSummary struct {
	ID       string        `json:"id"`
	Mode     string        `json:"mode"`
	DryRun   bool          `json:"dry_run"`
	Started  time.Time     `json:"started"`
	Finished time.Time     `json:"finished,omitzero"` // zero if the run has not finished
	Outcome  string        `json:"outcome"`
	Host     string        `json:"host"`
	Policies []string      `json:"policies"`
	Tasks    []string      `json:"tasks"` // as policy/task
	Targets  []string      `json:"targets"`
	Totals   record.Totals `json:"totals"`            // what was planned
	Trigger  string        `json:"trigger,omitempty"` // why a finished run started ahead of its schedule

	Done     *ActionCounts  `json:"done,omitempty"`     // what was performed; set for a finished apply
	Restored *RestoreCounts `json:"restored,omitempty"` // set for a finished restore
}

// RestoreCounts counts the segments of a restore by outcome.
type RestoreCounts struct {
	Done    int `json:"done"`
	Failed  int `json:"failed"`  // includes unknown outcomes
	Skipped int `json:"skipped"` // already on the target, or after a failure

	Noun string `json:"-"` // the platform's term for a segment
}

// History returns the recorded runs that match filter. filter.Target may have the
// form platform/name.
func (s *Service) History(ctx context.Context, filter ledger.Filter) (History, error) {
	if _, name, ok := strings.Cut(filter.Target, "/"); ok {
		filter.Target = name
	}
	history := History{Schema: historySchema, Runs: []RunSummary{}}
	err := s.readLedger(ctx, func(l *ledger.Ledger, dir string) (err error) {
		if history.Ledger, history.NoLedger = dir, l == nil; history.NoLedger {
			return nil
		}
		history.Runs, err = SummarizeRuns(ctx, l, filter)
		return err
	})
	return history, err
}

// SummarizeRuns returns the runs in l that match filter, newest first.
func SummarizeRuns(ctx context.Context, l *ledger.Ledger, filter ledger.Filter) ([]RunSummary, error) {
	runs, err := l.Runs(ctx, filter)
	if err != nil {
		return nil, err
	}
	summaries := make([]RunSummary, len(runs))
	for i, r := range runs {
		summaries[i] = newRunSummary(r)
		if err := summaries[i].addResults(ctx, l); err != nil {
			return nil, err
		}
	}
	return summaries, nil
}

// RunRecord returns the full record of a run.
func (s *Service) RunRecord(ctx context.Context, id string) (result record.Record, err error) {
	err = s.readLedger(ctx, func(l *ledger.Ledger, _ string) (err error) {
		if l == nil {
			return fmt.Errorf("run %s: %w", id, ledger.ErrNoRun)
		}
		result, err = l.RunSoFar(ctx, id)
		return err
	})
	return result, err
}

func newRunSummary(r ledger.Summary) RunSummary {
	summary := RunSummary{
		ID: r.ID, Mode: r.Mode, DryRun: r.DryRun, Started: r.Started, Finished: r.Finished, Outcome: r.Outcome, Host: r.Host,
		Policies: []string{}, Tasks: []string{}, Targets: []string{},
	}
	seenTargets := map[string]bool{}
	for _, t := range r.Targets {
		if !slices.Contains(summary.Policies, t.Policy) {
			summary.Policies = append(summary.Policies, t.Policy)
		}
		if task := schedule.Name(t.Policy, t.Task); t.Task != "" && !slices.Contains(summary.Tasks, task) {
			summary.Tasks = append(summary.Tasks, task)
		}
		if !seenTargets[t.Target] {
			seenTargets[t.Target] = true
			summary.Targets = append(summary.Targets, t.Target)
		}
		summary.Totals.Add(t.Totals)
	}
	return summary
}

// addResults sets Trigger and Done or Restored from the run's full record.
func (r *RunSummary) addResults(ctx context.Context, l *ledger.Ledger) error {
	if r.Finished.IsZero() {
		return nil
	}
	full, err := l.Run(ctx, r.ID)
	r.Trigger = full.Run.Trigger
	switch {
	case err != nil:
		return err
	case r.Mode == RestoreMode:
		r.Restored = CountRestored(full.Targets...)
	case !r.DryRun:
		done := Summarize(full)
		r.Done = &done
	}
	return nil
}

// CountRestored counts the segments in the record of a restore.
func CountRestored(targets ...record.Target) *RestoreCounts {
	// An empty platform has the generic term for a segment.
	counts := &RestoreCounts{Noun: mq.Platform("").SegmentNoun()}
	for i, t := range targets {
		if noun := mq.Platform(t.Platform).SegmentNoun(); i == 0 || noun == counts.Noun {
			counts.Noun = noun
		} else {
			// The platforms use different terms, so use the generic one.
			counts.Noun = mq.Platform("").SegmentNoun()
		}
		for _, a := range t.Actions {
			switch a.Outcome {
			case sdk.Done:
				counts.Done++
			case sdk.Skipped, sdk.Planned:
				counts.Skipped++
			default:
				counts.Failed++
			}
		}
	}
	return counts
}

// IsTaskRun reports whether rec is a run of a policy's tasks, and not of a command such as
// "archive restore". Of the runs in other modes, only scheduled store tasks have a key.
func IsTaskRun(rec record.Record) bool {
	return rec.Run.Mode == string(policies.Plan) || rec.Run.Mode == string(policies.Apply) || rec.Run.Key != ""
}
