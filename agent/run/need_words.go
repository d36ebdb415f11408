package run

import (
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// describeCost explains what a step gives up.
func describeCost(cost recovery.Cost) string {
	switch cost {
	case recovery.CostNothing:
		return "eligible for deletion under the current policy"
	case recovery.CostStrategy:
		return "the policy's strategy is report-only on this platform; conservative can be applied"
	case recovery.CostLimits:
		return "retained only by the policy's limits; first check that the recovery " +
			"points are correct, because the limits protect against wrong ones"
	case recovery.CostMinAge:
		return "not required by the recovery guarantee; retained only by min_age"
	case recovery.CostKeepNewest:
		return "not required by the recovery guarantee; retained only by keep_newest"
	case recovery.CostMargin:
		return "not required by the recovery guarantee; retained only by margin"
	case recovery.CostUnsaved:
		return "not required for recovery, but they or older segments were never saved, so " +
			"archive them first. Without a copy (unsaved = \"delete\") their contents are " +
			"lost, and a data backup that was not noted can no longer be rolled forward"
	case recovery.CostRebuild:
		return "required for media recovery but not for a restart: archive " +
			"them first, and restore them before a media recovery"
	case recovery.CostRestart:
		return "required for a restart: archive them first, and restore them before starting the queue manager again"
	default:
		return ""
	}
}

// stepInstructions returns the policy change and the command that perform a step.
func stepInstructions(j job, rule recovery.Promise) string {
	changes := strings.Join(changedSettings(j.request.Promise, rule), ", ")
	switch {
	case changes == "":
		return fmt.Sprintf("mqhk run --policy %s --target %s --apply", j.policy.Name, j.target)
	case j.policy.Bundled:
		return fmt.Sprintf("set %s in task %q of a copy of the bundled policy (mqhk policy show "+
			"--source %s); then mqhk run --policy ./COPY.hcl --target %s --apply",
			changes, j.task.Name, j.policy.Name, j.target)
	default:
		return fmt.Sprintf("set %s in task %q of policy %s; then mqhk run --policy %s --target %s --apply",
			changes, j.task.Name, j.policy.Name, j.policy.Name, j.target)
	}
}

// changedSettings lists, in policy syntax, the settings that differ between two rules.
func changedSettings(from, to recovery.Promise) []string {
	var changes []string
	add := func(differs bool, format string, args ...any) {
		if differs {
			changes = append(changes, fmt.Sprintf(format, args...))
		}
	}
	add(from.Strategy != to.Strategy, "strategy = %q", to.Strategy)
	add(from.MaxDeletes != to.MaxDeletes, "no max_deletes in limits")
	add(from.MaxPercent != to.MaxPercent, "no max_percent in limits")
	add(from.MinAge != to.MinAge, "min_age = \"0s\"")
	add(from.KeepNewest != to.KeepNewest, "keep_newest = %d", to.KeepNewest)
	add(from.Margin != to.Margin, "margin = %d", to.Margin)
	add(from.Unsaved != to.Unsaved, "unsaved = %q", to.Unsaved)
	return changes
}

// retainedHint suggests what an operator can do about segments that no step frees, or
// returns "".
func retainedHint(platform mq.Platform, rest recovery.Rest) string {
	multiplatforms := platform == mq.Multiplatforms
	switch reason := rest.Verdict.Reason; {
	case reason == string(finding.OnHold):
		return "see mqhk hold list, and lift the hold with mqhk hold lift ID"
	case reason == "not-archived" && rest.Needed:
		return "archive them and mark them as archived (mqhk run --apply with a " +
			"store); they are required for recovery, so they stay for now"
	case reason == "not-archived":
		return "archive them and mark them as archived (SET LOG ARCHIVED; mqhk run --apply " +
			"with a store does both); the queue manager then deletes or reuses them"
	case reason == "needed-restart" && multiplatforms, reason == "needed-unit-of-work" && multiplatforms:
		return "see what pins the restart point (DISPLAY CONN(*) TYPE(CONN) UOWLOG UOWLOGDA UOWLOGTI, dspmqtrn -a), and end that unit of work"
	case reason == "needed-media" && multiplatforms, reason == "needed-published" && multiplatforms:
		return "see what pins the media recovery point (DISPLAY QSTATUS(*) MEDIALOG), and record an image of that (rcdmqimg), which first needs room in the log itself"
	case reason == "needed-restart", reason == "needed-unit-of-work":
		return "see what pins the restart point (WRKMQMTRN), and end that unit of work"
	case reason == "needed-media", reason == "needed-published":
		return "record images (RCDMQMIMG), which first need room in the journal itself: they move the media recovery point"
	case reason == "needed-replay":
		return "replay them on the backup queue manager, then run mqhk note replayed"
	case reason == string(finding.RemoteBehind):
		return "bring the remote journal up to date"
	default:
		return ""
	}
}
