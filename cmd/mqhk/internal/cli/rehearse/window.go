package rehearse

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/policies"
)

// parseWindows returns the distinct values of --recovery-window, shortest first.
func parseWindows(values []string) ([]time.Duration, error) {
	var windows []time.Duration
	for _, value := range values {
		window, err := policies.ParseDuration(value)
		if err != nil || window < 0 || window > maxNights*day {
			return nil, cliutil.Usagef("invalid --recovery-window %q: use a duration up to %dd, such as 14d, or 0d", value, maxNights)
		}
		windows = append(windows, window)
	}
	slices.Sort(windows)
	return slices.Compact(windows), nil
}

// withWindows returns each policy once for each window, which replaces its own.
func withWindows(overrides []service.Override, windows []time.Duration) []service.Override {
	var all []service.Override
	for _, override := range overrides {
		if len(windows) == 0 || !slices.ContainsFunc(override.Policy.Tasks, policies.Task.UsesStrategy) {
			all = append(all, override)
			continue
		}
		for _, window := range windows {
			variant := override
			variant.Policy.Tasks = slices.Clone(override.Policy.Tasks)
			for i, task := range variant.Policy.Tasks {
				if task.UsesStrategy() {
					variant.Policy.Tasks[i].RecoveryWindow = window
				}
			}
			all = append(all, variant)
		}
	}
	return all
}

// windowSeconds returns the length of the longest recovery window in p.
func windowSeconds(p policies.Policy) int64 {
	var longest time.Duration
	for _, task := range p.Tasks {
		if task.UsesStrategy() {
			longest = max(longest, task.RecoveryWindow)
		}
	}
	return int64(longest.Seconds())
}

// candidate is what one trial rehearses.
type candidate struct {
	Policy        string `json:"policy"`
	WindowSeconds int64  `json:"window_seconds,omitzero"`
}

func (c candidate) window() time.Duration { return time.Duration(c.WindowSeconds) * time.Second }

// Label returns a name such as "nightly" or "nightly (14d)".
func (c candidate) Label() string {
	if c.WindowSeconds == 0 {
		return c.Policy
	}
	return fmt.Sprintf("%s (%s)", c.Policy, humanize.Duration(c.window()))
}

// fillingNights returns the number of nights before the window's disk use is known. Its log begins
// at the run before it, and is deleted by the run after it.
func (c candidate) fillingNights() int {
	if c.WindowSeconds == 0 {
		return 0
	}
	return int((c.window()+day-1)/day) + 2
}

// isFilling reports whether the trial ended before the window's disk use was known.
func (p policyResult) isFilling() bool {
	return p.WindowSeconds > 0 && len(p.DiskBytes) <= p.fillingNights()
}

// measureWindow updates UsableSeconds from target, which is one of the tasks of rec.
func (p *policyResult) measureWindow(rec record.Record, target record.Target) {
	w := monitor.TaskWindow(target)
	if w == nil || w.Seconds != p.WindowSeconds {
		return
	}
	p.UsableSeconds = 0
	now, err := time.Parse(time.RFC3339, rec.SimulatedTime())
	switch {
	case err != nil || w.UsableSince.IsZero():
	case w.HoldsFrom.IsZero():
		p.UsableSeconds = w.Seconds
	default:
		p.UsableSeconds = int64(now.Sub(w.UsableSince).Truncate(time.Hour).Seconds())
	}
}

func (p policyResult) describeUsableBackups() string {
	switch {
	case p.WindowSeconds == 0:
		return "only noted"
	case p.UsableSeconds == 0 || p.Stopped:
		return "unknown"
	}
	return "last " + humanize.Duration(time.Duration(p.UsableSeconds)*time.Second)
}

// longestWindow returns the greatest WindowSeconds.
func longestWindow(list []policyResult) (seconds int64) {
	for _, p := range list {
		seconds = max(seconds, p.WindowSeconds)
	}
	return seconds
}

// windowCaveats names the trials whose figures are not those of a window that holds.
func (r *result) windowCaveats() []string {
	var lines []string
	for _, p := range r.Policies {
		switch {
		case p.Stopped:
		case p.isFilling():
			lines = append(lines, fmt.Sprintf("The log of %s was still growing, so it needs more space than shown; use --nights %d.",
				p.Label(), min(2*p.fillingNights(), maxNights)))
		case p.UsableSeconds < p.WindowSeconds:
			lines = append(lines, fmt.Sprintf("The recovery window of %s was not fully covered at the last run.", p.Label()))
		}
	}
	return lines
}
