package service

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/pluginhost"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/planfile"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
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
	go func() { _, _ = pluginhost.SelfHash() }() // for the record; reading a transcript uses only one processor
	sess, err := s.open(ctx, request.Selection, withPolicies|thisHost|withLedger)
	if err != nil {
		return record.Record{}, err
	}
	defer sess.close()
	sess.WarnUnmatchedTargets()
	sess.warnUnknownTargets(ctx)
	options := sess.RunOptions(connect.Plan)
	options.BytesToFree = request.BytesToFree
	ctx, cancel := withRunTimeout(ctx, policies.DefaultTimeout)
	defer cancel()
	if request.SaveTo == "" {
		result, err := run.Plan(ctx, options)
		return sess.withKnownLosses(ctx, result), classifyRunError(err)
	}
	// Applying the plan will select the policies that it names.
	if err := sess.RequireChosenPolicies(request.Policies); err != nil {
		return record.Record{}, err
	}
	result, plan, err := run.PlanToSave(ctx, options)
	if err == nil {
		err = planfile.Write(request.SaveTo, plan)
	}
	if err != nil {
		return result, classifyRunError(fmt.Errorf("no plan was written to %s: %w", request.SaveTo, err))
	}
	s.Log.Info("the plan was written", "file", request.SaveTo, "id", plan.ID)
	result.Run.Plan = plan.ID
	result.Run.PlanExpires = plan.Expires.Format(time.RFC3339)
	result.Run.PlanExpiresEarly = plan.Expires.Sub(plan.Created) < planfile.MaxAge
	return sess.withKnownLosses(ctx, result), nil
}

// RunRequest is the input of [Service.Run].
type RunRequest struct {
	Selection
	Apply    bool          // let the tasks in mode apply make changes; a dry run is recorded in the ledger too
	PlanFile string        // if set, run this saved plan instead of a new one
	Lease    time.Duration // how long the lease that locks a target lasts; 0 means the default
}

// Run performs one run and records it in the ledger. An apply then also prunes the stores, unless
// it applies a saved plan. If a signal or the timeout cuts a task short, it returns the record so far
// together with an error.
func (s *Service) Run(ctx context.Context, request RunRequest) (record.Record, error) {
	if request.Lease != 0 && request.Lease < time.Second {
		return record.Record{}, InvalidErrorf("--lease %s is less than 1s", request.Lease)
	}
	savedPlan, err := request.loadPlan()
	if err != nil {
		return record.Record{}, err
	}
	sess, err := s.open(ctx, request.Selection, withPolicies|thisHost)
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
		// A configured transcript may have dry runs within an apply, but nothing else.
		for _, t := range sess.targets.list {
			isNamed := request.Transcript != "" || savedPlan != nil
			if sess.IsTranscript(t) && sess.hasTaskFor(t) && (isNamed || sess.mayApplyTo(t)) {
				return record.Record{}, InvalidErrorf("%s is a recorded transcript and cannot be changed", t)
			}
		}
	}
	l, err := sess.OpenLedger(ctx)
	if err != nil {
		return record.Record{}, err
	}
	sess.AttachLedger(l)
	sess.WarnUnmatchedTargets()
	sess.warnUnknownTargets(ctx)
	options := sess.RunOptions(mode)
	options.SavedPlan = savedPlan
	options.LeaseDuration = request.Lease

	ctx, endGrace := operation.WithGrace(options.RememberCopies(ctx)) // the prunes list the same copies
	stopWaiting := context.AfterFunc(ctx, func() { time.AfterFunc(operation.GracePeriod, endGrace) })
	defer stopWaiting()
	runCtx, cancel := withRunTimeout(ctx, longestTimeout(sess.Policies))
	defer cancel()
	result, err := run.Run(runCtx, options)
	wasCutShort := err != nil && errors.Is(err, runCtx.Err())
	pruneCtx := ctx // each prune has its own timeout
	if wasCutShort {
		pruneCtx = runCtx // the prunes are only recorded as cut short
		err = context.Cause(runCtx)
	}
	hasEnded := err == nil || wasCutShort || errors.Is(err, run.ErrNotRecorded) // in the last case, each prune is left out
	if hasEnded && result.Run.Finished != "" && request.Apply && savedPlan == nil {
		sess.pruneAfterApply(pruneCtx, &result)
	}
	return sess.withKnownLosses(context.WithoutCancel(ctx), result), classifyRunError(err)
}

func withRunTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("the run timed out after %s", timeout))
}

// withKnownLosses makes the report of a run agree with mqhk status; see [fleet.WithKnownLosses].
func (s *Session) withKnownLosses(ctx context.Context, rec record.Record) record.Record {
	config := s.FleetConfig()
	if config.Selected { // the site's own recovery window may have lost log
		config.Policies = slices.Concat(SitePolicies(s.Config), config.Policies)
	}
	rec, err := fleet.WithKnownLosses(ctx, s.state.Ledger, config, rec)
	if err != nil && ctx.Err() == nil {
		s.Log.Warn("cannot read what earlier runs have found; see mqhk status", "err", err)
	}
	return rec
}

// mayApplyTo reports whether an apply of the selected policies may change a target.
func (s *Session) mayApplyTo(target mq.Target) bool {
	for _, policy := range s.Policies {
		for _, task := range tasksOn(target, policy) {
			if run.MayApply(policy, task) {
				return true
			}
		}
	}
	return false
}

// loadPlan reads the saved plan, if any. Its policies and targets are the defaults of r.
func (r *RunRequest) loadPlan() (*planfile.Plan, error) {
	if r.PlanFile == "" {
		return nil, nil
	}
	plan, err := planfile.Read(r.PlanFile)
	if len(r.Policies) == 0 {
		r.Policies = repeat.Distinct(plan.Tasks, func(t planfile.Task) string { return t.Policy })
	}
	if len(r.Targets) == 0 {
		r.Targets = repeat.Distinct(plan.Tasks, func(t planfile.Task) string { return string(t.Platform) + "/" + t.Target })
	}
	return &plan, failedError(err)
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

// Eligible observes one target and reports whether each selected policy allows a segment to
// be deleted now. If there is any doubt, or the data is older than a positive maxAge, the
// segment is not eligible.
func (s *Service) Eligible(ctx context.Context, selection Selection, segment string, maxAge time.Duration) (run.Eligibility, error) {
	sess, err := s.open(ctx, selection, withPolicies|thisHost|oneTarget|withLedger)
	if err != nil {
		return run.Eligibility{}, err
	}
	defer sess.close()
	if err := sess.RequireChosenPolicies(selection.Policies); err != nil {
		return run.Eligibility{}, err
	}
	target := sess.target
	// This completes a name such as S0000123. An invalid one is reported as not in the log.
	if name, err := drivers.For(target).ParseSegment(segment); err == nil && target.Platform == mq.Multiplatforms {
		segment = name
	}
	var constraints []run.Constraint
	var objection error
	for _, policy := range policies.For(sess.Policies, target.Name) {
		// On z/OS, many tasks do not concern the log at all.
		tasks := slices.DeleteFunc(tasksOn(target, policy), func(t policies.Task) bool { return t.IsForFiles() || target.Platform == mq.ZOS && !t.MayDelete() })
		for _, task := range tasks {
			constraints = append(constraints, run.ConstraintOf(policy, task))
		}
		if len(tasks) == 0 && len(selection.Policies) > 0 {
			objection = fmt.Errorf("no task of policy %s matches %s", policy.Name, target)
		}
		if suspensions := sess.suspensions(ctx, policy, target); len(tasks) > 0 && len(suspensions) > 0 {
			objection = errors.New(suspensions[0].Message)
		}
	}
	env := sess.RunOptions(connect.Plan).Env
	instances, err := env.Instances(ctx, target)
	if err != nil {
		return run.Eligibility{Target: target.Name, Segment: segment}, failedError(err)
	}
	for _, instance := range append(instances, operation.Instance{Target: target}) {
		target.RecoveryWindow = max(target.RecoveryWindow, instance.RecoveryWindow)
		if len(constraints) > 0 {
			constraints = append(constraints, sess.bindingRules(instance.Target)...)
		}
		if suspensions := sess.suspensions(ctx, policies.Policy{}, instance.Target); len(suspensions) > 0 {
			objection = errors.New(suspensions[0].Message)
		} else if instance.IsLeftAlone {
			objection = errors.New(instance.LeftAloneFinding(target).Text(target.Name))
		}
	}
	if sess.EstateDir(target) != "" { // an estate has its own clock
		maxAge = 0
	}
	result, err := run.Eligible(ctx, env, target, constraints, segment, maxAge)
	if objection != nil {
		result.Eligible = false
		result.Reason = objection.Error()
	}
	return result, failedError(err)
}
