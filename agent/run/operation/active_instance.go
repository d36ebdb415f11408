package operation

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// checkActiveInstance returns a finding if a queue manager has several targets, and all of them are
// standbys. dspmq does not always show that: it may list an instance that has died with its lock,
// and the passive node of an HA cluster knows nothing about the others.
//
// A standby does not tell its QMID, so any target with the same name counts as an instance, unless it
// cannot have taken over from this one. If another queue manager has the name too, only the instances
// that have been active can tell that, so only they have the finding. A single standby is no alarm,
// because the active host can have its own agent.
func (e Env) checkActiveInstance(ctx context.Context, target mq.Target, own observe.Condition, activity record.Activity) []finding.Finding {
	if !own.Standby || own.IsRecoverySite {
		return nil
	}
	if own.FollowsActive { // so another QMID shows only that the queue manager was created again
		activity = record.Activity{}
	}
	standbys := e.standbysWithoutActive(ctx, e.namesakes(target), activity)
	if len(standbys) == 0 {
		return nil
	}
	f := finding.ForTarget(target.Name, finding.QueueManagerNotRunning, "no target of %s has the active instance: this one is a standby, and so is %s",
		target.ManagerName(), strings.Join(standbys, " and "))
	remedy := "Find out whether the queue manager is running. If it is stopped, find out why no standby takes over. If it is running, add a target for its active instance."
	if activity.IsKnown() {
		remedy += " If the active instance already has a target, and the queue manager has been created again, run `mqhk target accept " + target.Name + "`."
	}
	return []finding.Finding{f.WithSeverity(finding.Warning).WithRemedy("%s", remedy)}
}

// ForgetActivity removes what the watches know about the time when a standby was active. It reports
// whether there was anything. After a queue manager is created again, its standbys have the old QMID
// there, and would take its active instance for another queue manager.
func (e Env) ForgetActivity(ctx context.Context, target mq.Target) (bool, error) {
	watch, err := e.Ledger.Watch(ctx, target.Name)
	if err != nil || !watch.Activity.IsKnown() {
		return false, err
	}
	c, _, err := e.readCondition(ctx, WatchRequest{Target: target})
	if err != nil || !c.Standby {
		return false, err
	}
	if err := e.forgetClones(ctx, watch); err != nil {
		return false, err
	}
	err = e.Ledger.UpdateWatch(ctx, target.Name, func(stored *record.Watch) { stored.Activity = record.Activity{} })
	return err == nil, err
}

// namesakes returns the other targets that could be instances of the same queue manager.
func (e Env) namesakes(target mq.Target) []string {
	if e.OtherTargets == nil {
		return nil
	}
	return e.OtherTargets.Namesakes(target)
}

// standbysWithoutActive returns the namesakes of a standby that are standbys too, or nil if one of them
// may have taken over.
//
// The stored watches are enough to find one that has, because its own watch will notice a change. They
// may be from before a failover, so the targets are asked before an alarm.
func (e Env) standbysWithoutActive(ctx context.Context, namesakes []string, own record.Activity) []string {
	var candidates []record.Watch
	for _, name := range namesakes {
		watch, _ := e.Ledger.Watch(ctx, name) // after an error, the target is asked
		watch.Target = name
		switch {
		case watch.Retired != nil:
		case !hadActiveInstance(watch):
			candidates = append(candidates, watch)
		case watch.Activity.MayHaveTakenOver(own):
			return nil
		case !watch.Activity.IsOtherManager(own): // it may have been restarted since
			candidates = append(candidates, watch)
		}
	}
	mayBeStandby := func(w record.Watch) bool { return w.At.IsZero() || w.Standby }
	if !slices.ContainsFunc(candidates, mayBeStandby) {
		return nil
	}

	var standbys []string
	for _, watch := range candidates {
		other, hasAnswered := e.askState(ctx, watch)
		switch {
		case !hasAnswered: // that is no evidence of an active instance
		case other.IsRecoverySite && !own.IsKnown(): // this one may be at that site too, and not say so
			return nil
		case other.Standby:
			standbys = append(standbys, watch.Target)
		case record.IsRunning(other.Findings) && other.activity.MayHaveTakenOver(own):
			return nil
		}
	}
	return standbys
}

// hadActiveInstance reports whether a watch has found an active instance, or a former one that has
// stopped. That has an alarm of its own.
func hadActiveInstance(w record.Watch) bool {
	return !w.At.IsZero() && !w.Standby && (record.IsRunning(w.Findings) || w.Activity.IsKnown())
}

// instanceState is what a new watch of another target would find.
type instanceState struct {
	observe.Condition
	activity record.Activity
}

// askState reads the state of the target of a stored watch. It returns false if that does not answer.
func (e Env) askState(ctx context.Context, last record.Watch) (state instanceState, hasAnswered bool) {
	e.askOther(ctx, last.Target, func(ctx context.Context, other Env, target mq.Target) error {
		now, err := other.AgentTime(ctx, target)
		if err != nil {
			return err
		}
		c, err := other.condition(ctx, target, observe.ConditionRequest{})
		if err != nil {
			return err
		}
		state = instanceState{c, other.nextActivity(ctx, target, last, c, now)}
		hasAnswered = true
		return nil
	})
	return state, hasAnswered
}

// nextActivity returns the activity of a target after a watch that began at now and found c. It
// asks for the QMID once for each start of the queue manager.
func (e Env) nextActivity(ctx context.Context, target mq.Target, previous record.Watch, c observe.Condition, now time.Time) record.Activity {
	activity := previous.Activity
	if c.Standby || c.Start == "" {
		return activity
	}
	activity.LastSeen = now
	isSameStart := !previous.Standby && c.Start == activity.Start
	if isSameStart && activity.QMID != "" {
		return activity
	}
	ctx, cancel := context.WithTimeout(ctx, ConditionTimeout)
	defer cancel()
	activity.QMID = e.ReadQMID(ctx, target) // if that fails, the next watch asks again
	if isSameStart {
		return activity
	}
	seen, err := e.AgentTime(ctx, target)
	if err != nil {
		return previous.Activity
	}
	activity.Start = c.Start
	activity.FirstSeen = seen
	return activity
}
