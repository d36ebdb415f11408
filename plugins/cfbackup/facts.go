package cfbackup

import (
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins"
)

// planner holds the observed group and the request for one plan.
type planner struct {
	group   *zos.Group
	request plugins.Request
	clock   clock
	// by structure; omits those defined as not recoverable
	readiness map[string]readiness
}

func newPlanner(group *zos.Group, request plugins.Request) planner {
	v := planner{group: group, request: request, clock: newClock(group.Observed, request.Target.Zone), readiness: map[string]readiness{}}
	checker := newReadinessChecker(group, v.clock, checkOptions{
		interval:   request.Config.Duration("interval"),
		stuckAfter: request.Config.Duration("stuck_after"),
		rate:       request.Config.Int("recovery_rate"),
	})
	for _, s := range group.Structures {
		if isRecoverable, known := s.Recoverable(); isRecoverable || !known {
			v.readiness[s.Name] = checker.check(s)
		}
	}
	return v
}

// clock holds the observation time and the zone of local timestamps. All members of a
// group share the sysplex time.
type clock struct {
	now  time.Time // zero if unknown
	zone *time.Location
}

// newClock uses the named zone, or the observation time's offset if the zone is empty or
// invalid.
func newClock(now time.Time, zone string) clock {
	c := clock{now, now.Location()}
	if zone != "" {
		if found, err := time.LoadLocation(zone); err == nil {
			c.zone = found
		}
	}
	return c
}

// toTime converts a local timestamp to a time, or zero if that is not possible.
func (c clock) toTime(s mq.Stamp) time.Time {
	if c.now.IsZero() {
		return time.Time{}
	}
	return zos.StampTime(s, c.zone)
}

// maxClockSkew is the tolerated difference between the clocks of the group and the
// observer.
const maxClockSkew = 2 * time.Minute

// age returns the age of a local timestamp. It returns false if the observation time is
// unknown or the timestamp is in the future.
func (c clock) age(s mq.Stamp) (time.Duration, bool) {
	at := c.toTime(s)
	if at.IsZero() {
		return 0, false
	}
	age := c.now.Sub(at)
	return max(age, 0), age >= -maxClockSkew
}

// toStamp converts a time to the group's local time.
func (c clock) toStamp(at time.Time) mq.Stamp { return mq.LocalStamp(at.In(c.zone)) }
