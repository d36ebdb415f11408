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
// cannot have taken over from this one. So if another queue manager has the name too, the finding comes
// from the instance that was active last. A single standby is no alarm, because the active host can
// have its own agent.
func (e Env) checkActiveInstance(ctx context.Context, target mq.Target, own observe.Condition, activity record.Activity) []finding.Finding {
	if !own.Standby || own.IsRecoverySite {
		return nil
	}
	standbys := e.standbysWithoutActive(ctx, e.namesakes(target), activity)
	if len(standbys) == 0 {
		return nil
	}
	f := finding.ForTarget(target.Name, finding.QueueManagerNotRunning, "no target of %s has the active instance: this one is a standby, and so is %s",
		target.ManagerName(), strings.Join(standbys, " and "))
	return []finding.Finding{f.WithSeverity(finding.Warning).WithRemedy(
		"Find out whether the queue manager is running. If it is, add a target for its active instance. If it is not, find out why no standby takes over.")}
}

// namesakes returns the other targets that could be instances of the same queue manager.
func (e Env) namesakes(target mq.Target) []string {
	if e.OtherTargets == nil {
		return nil
	}
	return e.OtherTargets.Namesakes(target)
}

// standbysWithoutActive returns the namesakes of a standby that are standbys too. It returns nil if
// one of the others may have taken over, because the watch of that one will notice a change.
func (e Env) standbysWithoutActive(ctx context.Context, namesakes []string, own record.Activity) []string {
	var all []record.Activity
	var active []record.Activity
	var unsure []record.Watch // they may have taken over since their last watch
	for _, name := range namesakes {
		watch, _ := e.Ledger.Watch(ctx, name) // after an error, the target is asked
		watch.Target = name
		all = append(all, watch.Activity)
		switch {
		case watch.At.IsZero() || watch.Standby:
			unsure = append(unsure, watch)
		case watch.Activity.LastActive.IsZero() && !watch.IsRunning(): // nothing suggests that it has taken over
		case own.LastActive.IsZero(): // any could be its active instance, so the rest need not be read
			return nil
		default:
			active = append(active, watch.Activity)
		}
	}
	if slices.ContainsFunc(active, func(a record.Activity) bool { return a.MayFollow(own, all) }) {
		return nil
	}

	var standbys []string
	for _, watch := range unsure {
		c, activity := e.askActivity(ctx, watch)
		switch {
		case c.IsRecoverySite && own.LastActive.IsZero(): // not every instance at such a site says so
			return nil
		case c.Standby:
			standbys = append(standbys, watch.Target)
		case c.Start == "" || activity.MayFollow(own, all): // if it is stopped or out of reach, that is the problem
			return nil
		}
	}
	return standbys
}

// askActivity returns what a new watch of another target would find. The condition is zero if the
// target does not answer.
func (e Env) askActivity(ctx context.Context, last record.Watch) (observe.Condition, record.Activity) {
	var condition observe.Condition
	var activity record.Activity
	e.askOther(ctx, last.Target, func(ctx context.Context, other Env, target mq.Target) error {
		now, err := other.AgentTime(ctx, target)
		if err != nil {
			return err
		}
		c, err := other.condition(ctx, target, observe.JournalLocation{})
		if err != nil {
			return err
		}
		condition = c
		activity = other.nextActivity(ctx, target, last, c, now)
		return nil
	})
	return condition, activity
}

// nextActivity returns the activity of a target after a watch that began at now and found c. It
// asks for the QMID once for each start of the queue manager.
func (e Env) nextActivity(ctx context.Context, target mq.Target, previous record.Watch, c observe.Condition, now time.Time) record.Activity {
	activity := previous.Activity
	activity.WasStandby = activity.WasStandby || c.Standby
	if c.Standby || c.Start == "" {
		return activity
	}
	activity.LastActive = now
	isSameStart := !previous.Standby && c.Start == activity.Start
	if isSameStart && activity.QMID != "" {
		return activity
	}
	ctx, cancel := context.WithTimeout(ctx, ConditionTimeout)
	defer cancel()
	qmid := e.ReadQMID(ctx, target)
	seen, err := e.AgentTime(ctx, target)
	if err != nil { // the next watch tries again
		return previous.Activity
	}
	if !isSameStart {
		activity.Start = c.Start
		activity.StartSince = seen
	}
	if qmid != activity.QMID {
		activity.QMID = qmid
		activity.QMIDSince = seen
	}
	return activity
}
