package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/spelling"
)

// maxListedTargets is the longest list of targets that may stand before a suggestion.
const maxListedTargets = 5

// UnknownTargetError means that a pattern matches no target.
type UnknownTargetError struct {
	Pattern string
	targets []mq.Target
}

// Error names the targets that the pattern may have meant, or else all.
func (e *UnknownTargetError) Error() string {
	suggestion := suggestTarget(e.Pattern, e.targets)
	switch {
	case suggestion == "":
		return fmt.Sprintf("%q matches none of %s", e.Pattern, mq.JoinTargets(e.targets))
	case len(e.targets) > maxListedTargets:
		return fmt.Sprintf("%q matches none of the %d targets; %s", e.Pattern, len(e.targets), suggestion)
	}
	return fmt.Sprintf("%q matches none of %s; %s", e.Pattern, mq.JoinTargets(e.targets), suggestion)
}

// suggestTarget returns the result of [spelling.Suggest] for a pattern that matches no target.
func suggestTarget(pattern string, targets []mq.Target) string {
	var names []string
	for _, t := range targets {
		names = append(names, t.Name)
	}
	_, name, _ := strings.Cut(pattern, "/") // the platform may be wrong, or the slash part of a name
	return cmp.Or(spelling.Suggest(pattern, names), spelling.Suggest(name, names))
}

// warnIfUnknown logs a warning if an empty list of runs is due to a mistyped target, which may be "".
func (s *Service) warnIfUnknown(ctx context.Context, target string) {
	if target == "" {
		return
	}
	_, err := s.HistoryTargets(ctx, []string{target})
	if unknown, ok := errors.AsType[*UnknownTargetError](err); ok {
		s.Log.Warn("no such target", "err", unknown)
	}
}

// suggestRecordedTarget is like suggestTarget, for the targets that have runs in l.
func suggestRecordedTarget(ctx context.Context, l *ledger.Ledger, name string) string {
	names, _ := l.TargetsWithRuns(ctx) // the caller reports its own error
	return spelling.Suggest(name, slices.DeleteFunc(names, func(other string) bool { return other == "" || other == name }))
}
