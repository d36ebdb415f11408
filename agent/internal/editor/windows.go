package editor

import (
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/repeat"
)

// describeMissingWindows warns of each policy in mode apply that deletes no log because a target has
// no recovery window, and gives the line to add.
func (d *describer) describeMissingWindows(targets []mq.Target) {
	lacksWindow := func(t logTask) bool {
		_, isStated := d.Config.RecoveryWindowOf(t.target)
		return !isStated
	}
	stopped := slices.DeleteFunc(d.logTasks(targets), func(t logTask) bool { return !lacksWindow(t) || !t.isInModeApply() })
	if len(stopped) == 0 {
		return
	}
	window := finding.Set(recovery.SettingWindow, recovery.AdvisedWindow)
	for _, group := range repeat.Group(stopped, func(t logTask) string { return t.policy.Name }) {
		policy := group[0].policy
		onTargets := d.onTargets(group, nil)
		if len(targets) == 0 && group[0].target.Name == "" {
			onTargets = " for IBM i or Multiplatforms"
		}
		// deploy/package/postinstall.sh prints the output from the first line that begins like this.
		d.say("")
		d.say("Warning: no policy sets recovery_window%s, so policy %s deletes no log there, and the disk can fill.", onTargets, policy.Name)
		if d.canStateInPolicy(policy.Name) {
			d.sayPolicyEdit(fmt.Sprintf("Add this line inside policy %q (%s):", policy.Name, policy.At.File), window.Setting+" = "+window.Value)
			continue
		}
		for _, ofTarget := range repeat.Group(group, func(t logTask) string { return t.target.Name }) {
			d.adviseTargetBlocks(ofTarget[0], lacksWindow, window)
		}
	}
	d.say("%s keeps the log of all backups of the last 16 days. That suits a weekly backup, and needs room for 18 days of log.", window.Value)
	d.say(`If you never roll a backup forward, write "0s" instead: every backup without a note then loses its log.`)
	d.say("Circular logs, LogManagement=Automatic and Native HA need no window. See docs/guides/backups.md#choose-the-length.")
}

// canStateInPolicy reports whether a window at the top of a policy would reach only targets that need
// one. Elsewhere it would replace an inherited window, or on z/OS take the place of the notes.
func (d *describer) canStateInPolicy(name string) bool {
	for _, p := range d.sitePolicies() {
		for _, t := range p.Tasks {
			if p.Name != name || !t.UsesStrategy() || t.HasWindow {
				continue
			}
			for _, target := range d.Config.TargetsOf(t) {
				_, isStated := d.Config.RecoveryWindowOf(target.Target)
				if isStated || target.Platform == mq.ZOS {
					return false
				}
			}
		}
	}
	return true
}
