package cli

import (
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// outcomeStatus returns the outcome of a run or an action with its colour.
func outcomeStatus[T ~string](outcome T) cliutil.Status {
	text := string(outcome)
	switch record.Outcome(text) {
	case record.Done:
		return cliutil.Good(text)
	case record.Failed, record.Outcome(sdk.Unknown):
		return cliutil.Bad(text)
	case record.Partial, record.Interrupted, record.NotRun, record.Unfinished:
		return cliutil.Warning(text)
	default:
		return cliutil.Neutral(text)
	}
}

// groupUnless groups items by key. If verbose is set, each item is a group of its own.
func groupUnless[T any, K comparable](verbose bool, items []T, key func(T) K) [][]T {
	if verbose {
		return slices.Collect(slices.Chunk(items, 1))
	}
	return repeat.Group(items, key)
}

// groupMessage returns the message of a group's first item. If the messages are similar
// but not equal, it says that this is only the first.
func groupMessage[T any](group []T, message func(T) string) string {
	first := message(group[0])
	if slices.ContainsFunc(group, func(item T) bool { return message(item) != first }) {
		return fmt.Sprintf("first of %d: %s", len(group), first)
	}
	return first
}

// inUTC converts an RFC 3339 time to UTC. It returns any other text unchanged.
func inUTC(text string) string {
	t, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return text
	}
	return formatTime(t, time.UTC)
}

// formatTime formats t as one word that includes the offset of zone.
func formatTime(t time.Time, zone *time.Location) string { return t.In(zone).Format(time.RFC3339) }
