package service

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/policies"
)

// EligibleRequest is the input of [Service.Eligible].
type EligibleRequest struct {
	Source
	Policies []string // each of them must allow the deletion
	Target   string
	Segment  string        // NAME or LIBRARY/NAME
	MaxAge   time.Duration // maximum age of the data on which the result is based; 0 means any age
}

// Eligible observes a target and reports whether one segment may be deleted now. If there
// is any doubt, the segment is reported as not eligible.
func (s *Service) Eligible(ctx context.Context, request EligibleRequest) (run.Eligibility, error) {
	sess, err := s.NewSession(ctx, Selection{Source: request.Source, Policies: request.Policies, Targets: []string{request.Target}})
	if err != nil {
		return run.Eligibility{}, err
	}
	defer sess.close()
	if err := sess.RequireChosenPolicies(request.Policies); err != nil {
		return run.Eligibility{}, err
	}
	if err := sess.attachLedgerReadOnly(ctx); err != nil {
		return run.Eligibility{}, err
	}
	target, err := sess.targets.single(request.Target)
	if err != nil {
		return run.Eligibility{}, err
	}
	// Complete a name that was given without its extension, such as S0000123 for
	// S0000123.LOG. An invalid name is left as it is, and is later reported as not being
	// in the log.
	if driver := drivers.For(target); target.Platform == mq.Multiplatforms {
		if name, err := driver.ParseSegment(request.Segment); err == nil {
			request.Segment = name
		}
	}
	constraints, unmatched := matchingConstraints(sess.Policies, target)
	if len(request.Policies) == 0 {
		unmatched = nil // policies for other targets do not count
	}
	if len(constraints) > 0 {
		constraints = append(constraints, retentionConstraints(sess.Config)(target)...)
	}
	result, err := run.Eligible(ctx, connect.NewGate(connect.Plan, sess.targets.dialers()), target, constraints, request.Segment)
	if err != nil {
		return result, failedError(err)
	}
	if l := sess.state.Ledger; l != nil && result.Eligible {
		if _, err := l.VerifyChain(ctx); err != nil { // a damaged ledger may have lost a hold
			result.Eligible, result.Reason = false, err.Error()
		}
	}
	if len(unmatched) > 0 {
		result.Eligible = false
		result.Reason = fmt.Sprintf("no task of policy %s matches %s", strings.Join(unmatched, ", "), target)
	}
	// MaxAge does not apply to a simulated target, whose clock is unrelated to real time.
	if request.MaxAge > 0 && result.Eligible && !sess.targets.isSimulated(target) {
		if err := checkAge(result.Observed, request.MaxAge, time.Now()); err != nil {
			result.Eligible, result.Reason = false, err.Error()
		}
	}
	return result, nil
}

// maxClockSkew is how far a target's clock may be ahead of this machine's.
const maxClockSkew = time.Minute

// checkAge returns an error if the time of an observation is unknown, too old or in
// the future.
func checkAge(observed time.Time, maxAge time.Duration, now time.Time) error {
	switch age := now.Sub(observed); {
	case observed.IsZero():
		return errors.New("the time of the responses is unknown")
	case age > maxAge:
		return fmt.Errorf("the responses are too old: from %s", observed.Format(time.RFC3339))
	case age < -maxClockSkew:
		return fmt.Errorf("the responses are dated in the future: %s", observed.Format(time.RFC3339))
	}
	return nil
}

// matchingConstraints returns the retention constraints of the tasks that match the
// target, and the names of the policies that have no such task.
func matchingConstraints(selected []policies.Policy, target mq.Target) (constraints []run.Constraint, unmatched []string) {
	// On z/OS, many tasks do not concern the log at
	// all, so only the tasks that may delete segments count.
	onlyDeletingTasks := target.Platform == mq.ZOS
	for _, policy := range selected {
		before := len(constraints)
		for _, task := range policy.Tasks {
			if target.Matches(task.Targets) && (!onlyDeletingTasks || MayDelete(task)) {
				constraints = append(constraints, run.ConstraintOf(policy, task))
			}
		}
		if len(constraints) == before {
			unmatched = append(unmatched, policy.Name)
		}
	}
	return constraints, unmatched
}
