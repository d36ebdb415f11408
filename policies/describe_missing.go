package policies

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/repeat"
)

// RecoveryWindowOf returns the longest recovery window that the site's policies give a target, in
// either mode. isStated is false if none of them has a recovery_window for it, not even "0s".
func (c *Configuration) RecoveryWindowOf(target mq.Target) (longest time.Duration, isStated bool) {
	for _, p := range c.Policies {
		for _, t := range p.Tasks {
			// A configuration without targets has only the names in its target blocks; see [logTask].
			isOnTarget := t.Selects(target) || target.Platform == "" && p.Target == target.Name && !t.isZOSOnly()
			if t.HasWindow && isOnTarget {
				longest = max(longest, t.RecoveryWindow)
				isStated = true
			}
		}
	}
	return longest, isStated
}

// DescribeMissingWindows warns of each policy in mode apply that deletes no log because a target has
// no recovery window, and gives the line to add. The result is empty if there is no such policy.
func (c *Configuration) DescribeMissingWindows() string {
	d := describer{config: c}
	return d.describeMissingWindows(c.mqTargets())
}

// DescribeMissingWindowsFor is like [Configuration.DescribeMissingWindows] for one target.
func (c *Configuration) DescribeMissingWindowsFor(target mq.Target) string {
	d := describer{config: c, isForOneTarget: true}
	return d.describeMissingWindows([]mq.Target{target})
}

// advisedWindow suits a weekly backup, even if one of them fails.
const advisedWindow = `"16d"`

func (d *describer) describeMissingWindows(targets []mq.Target) string {
	stopped := slices.DeleteFunc(d.logTasks(targets), func(t logTask) bool {
		_, isStated := d.config.RecoveryWindowOf(t.target)
		return isStated || t.policy.ModeOf(t.Task) != Apply
	})
	if len(stopped) == 0 {
		return ""
	}
	for _, group := range repeat.Group(stopped, func(t logTask) string { return t.policy.Name }) {
		general := group[0].general()
		onTargets := d.onTargets(group, nil)
		if len(targets) == 0 && group[0].target.Name == "" {
			onTargets = " for IBM i or Multiplatforms"
		}
		// deploy/package/postinstall.sh prints the output from the first line that begins like this.
		d.say("\nWarning: no policy sets recovery_window%s, so policy %s deletes no log there, and the disk can fill.", onTargets, general.Name)
		if d.canStateInPolicy(general.Name) {
			d.sayEdit(fmt.Sprintf("Add this line inside policy %q (%s):", general.Name, general.At.File), "recovery_window = "+advisedWindow)
			continue
		}
		for _, ofTarget := range repeat.Group(group, func(t logTask) string { return t.target.Name }) {
			d.adviseTargetBlock(ofTarget[0], []Change{{Setting: "recovery_window", Value: advisedWindow}})
		}
	}
	d.say("%s keeps the log of all backups of the last 16 days. That suits a weekly backup, and needs room for 18 days of log.", advisedWindow)
	d.say(`If you never roll a backup forward, write "0s" instead: every backup without a note then loses its log.`)
	d.say("Circular logs, LogManagement=Automatic and Native HA need no window. See docs/guides/backups.md#choose-the-length.")
	return strings.Join(d.lines, "\n") + "\n"
}

// canStateInPolicy reports whether a window at the top of a policy would reach only targets that need
// one. Elsewhere it would replace an inherited window, or on z/OS take the place of the notes.
func (d *describer) canStateInPolicy(name string) bool {
	for _, p := range d.sitePolicies() {
		for _, t := range p.Tasks {
			if p.Name != name || !t.UsesStrategy() || t.HasWindow {
				continue
			}
			for _, target := range d.config.TargetsOf(t) {
				_, isStated := d.config.RecoveryWindowOf(target.Target)
				if isStated || target.Platform == mq.ZOS {
					return false
				}
			}
		}
	}
	return true
}
