package run

import (
	"context"
	"slices"
	"time"
)

// withInstances returns the job as the settings of the other targets with its log bind it. After a
// failover, the same log is cleaned under another name, and a target block may have only the first.
func (r *runner) withInstances(ctx context.Context, j job) (job, error) {
	if !j.task.UsesStrategy() {
		return j, nil
	}
	instances, err := r.Instances(ctx, j.target)
	if err != nil {
		return j, err
	}
	for _, instance := range instances {
		j.suspensions = j.completeFindings(j.suspensions, r.suspensionsOn(ctx, j, instance.Target))
		if instance.IsLeftAlone {
			j.suspensions = append(j.suspensions, instance.LeftAloneFinding(j.target))
		}
		var window time.Duration
		if r.Windows != nil {
			window = LongestWindow(r.Windows(instance.Target)).Length()
		}
		constraints := r.Constraints(instance.Target)
		for _, c := range constraints {
			window = max(window, c.Rule.RecoveryWindow)
		}
		if window > j.keptWindow() {
			j = j.withOwnWindow(window)
			j.statedWindow = window
		}
		j.target.RecoveryWindow = max(j.target.RecoveryWindow, instance.RecoveryWindow)
		j.request.Target.RecoveryWindow = j.target.RecoveryWindow
		for _, c := range constraints {
			j = j.withMaxPercent(c.Rule.MaxPercent)
			if !slices.Contains(j.constraints, c) {
				c.Instance = instance.Name
				j.constraints = append(slices.Clip(j.constraints), c)
			}
		}
	}
	return j, nil
}

// withMaxPercent returns the job with the lower of two limits as its own. The guard would obey the other
// limit too, but only the job's plugin raises the alarm for it. 0 means no limit.
func (j job) withMaxPercent(limit int) job {
	if own := j.task.Limits.MaxPercent; limit == 0 || own != 0 && own <= limit {
		return j
	}
	j.task.Limits.MaxPercent = limit
	j.constraints = slices.Clone(j.constraints)
	j.constraints[0].Rule.MaxPercent = limit
	j.request.Retention = j.pluginRule()
	return j
}
