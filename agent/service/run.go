package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/policies"
)

// PlanRequest is the input of [Service.Plan].
type PlanRequest struct {
	Selection
	BytesToFree int64  // if positive, also report how this much space could be freed
	SaveTo      string // if set, save the plan in this new file
}

// Plan plans the selected policies on the selected targets. It writes nothing but
// the file request.SaveTo. A plan without actions is not saved: its record is then
// returned with an error that wraps [run.ErrNothingToSave].
func (s *Service) Plan(ctx context.Context, request PlanRequest) (record.Record, error) {
	sess, err := s.NewSession(ctx, request.Selection)
	if err != nil {
		return record.Record{}, err
	}
	defer sess.close()
	if request.SaveTo != "" { // applying the plan will select the policies that it names
		if err := sess.RequireChosenPolicies(request.Policies); err != nil {
			return record.Record{}, err
		}
	}
	if err := sess.attachLedgerReadOnly(ctx); err != nil {
		return record.Record{}, err
	}
	options, err := sess.planOptions()
	if err != nil {
		return record.Record{}, err
	}
	options.BytesToFree = request.BytesToFree
	ctx, cancel := context.WithTimeout(ctx, policies.DefaultTimeout)
	defer cancel()
	if request.SaveTo != "" {
		return s.planAndSave(ctx, options, request.SaveTo)
	}
	result, err := run.Plan(ctx, options)
	return result, classifyRunError(err)
}

// planOptions returns the options for a dry run, and warns of targets that no task
// matches.
func (s *Session) planOptions() (run.Options, error) {
	s.WarnUnmatchedTargets()
	return s.RunOptions(connect.Plan)
}

func (s *Service) planAndSave(ctx context.Context, options run.Options, file string) (record.Record, error) {
	result, plan, err := run.PlanToSave(ctx, options)
	switch {
	case errors.Is(err, run.ErrNothingToSave):
		return result, failedError(fmt.Errorf("no plan was written to %s: %w", file, err))
	case err != nil:
		return result, classifyRunError(err)
	}
	if err := planfile.Write(file, plan); err != nil {
		return result, failedError(err)
	}
	s.Log.Info("the plan was written", "file", file, "id", plan.ID)
	return result, nil
}

// RunRequest is the input of [Service.Run].
type RunRequest struct {
	Selection
	Apply    bool          // if false, do a dry run, which is still recorded in the ledger
	PlanFile string        // if set, run this saved plan instead of a new one
	Lease    time.Duration // how long the lease that locks a target lasts; 0 means the default
}

// Run performs one run and records it in the ledger. After an interruption it
// returns the record so far together with the error.
func (s *Service) Run(ctx context.Context, request RunRequest) (record.Record, error) {
	savedPlan, err := request.validateAndLoadPlan()
	if err != nil {
		return record.Record{}, err
	}
	sess, err := s.NewSession(ctx, request.Selection)
	if err != nil {
		return record.Record{}, err
	}
	defer sess.close()
	mode := connect.Plan
	if request.Apply {
		if err := sess.RequireChosenPolicies(request.Policies); err != nil {
			return record.Record{}, err
		}
		mode = connect.Apply
		callHook(s.Hooks.BeforeApply)
		// If a target is a recorded transcript, no task may be applied to it.
		for _, t := range sess.targets.list {
			if sess.targets.isTranscript(t) && sess.hasTaskFor(t) {
				return record.Record{}, InvalidErrorf("%s is a recorded transcript and cannot be changed", t)
			}
		}
	}
	if err := sess.attachLedgerWritable(ctx); err != nil {
		return record.Record{}, err
	}
	sess.WarnUnmatchedTargets()
	options, err := sess.RunOptions(mode)
	if err != nil {
		return record.Record{}, err
	}
	options.SavedPlan, options.Lease = savedPlan, request.Lease

	timeout := longestTimeout(sess.Policies)
	runCtx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	result, err := run.Run(runCtx, options)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		err = fmt.Errorf("the run timed out after %s: %w", timeout, err)
	}
	return result, classifyRunError(err)
}

// validateAndLoadPlan validates r and reads its saved plan, if any. If r names no
// policies or no targets, it sets them to those of the saved plan.
func (r *RunRequest) validateAndLoadPlan() (*planfile.Plan, error) {
	switch {
	case r.Lease != 0 && r.Lease < time.Second:
		return nil, InvalidErrorf("--lease %s is less than 1s", r.Lease)
	case r.Apply && r.Transcript != "":
		return nil, InvalidErrorf("--apply with --transcript: a transcript cannot be changed")
	case r.PlanFile == "":
		return nil, nil
	}
	plan, err := planfile.Read(r.PlanFile)
	if err != nil {
		return nil, failedError(err)
	}
	defaultPolicies, defaultTargets := len(r.Policies) == 0, len(r.Targets) == 0
	for _, t := range plan.Tasks {
		if defaultPolicies && !slices.Contains(r.Policies, t.Policy) {
			r.Policies = append(r.Policies, t.Policy)
		}
		if name := string(t.Platform) + "/" + t.Target; defaultTargets && !slices.Contains(r.Targets, name) {
			r.Targets = append(r.Targets, name)
		}
	}
	return &plan, nil
}

// longestTimeout returns the timeout of a manual run: the longest timeout of any
// schedule in the policies, and at least the default.
func longestTimeout(selected []policies.Policy) time.Duration {
	longest := policies.DefaultTimeout
	for _, policy := range selected {
		for _, task := range policy.Tasks {
			if taskSchedule := policy.ScheduleOf(task); taskSchedule != nil {
				longest = max(longest, taskSchedule.Timeout)
			}
		}
	}
	return longest
}
