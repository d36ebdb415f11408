package service

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// RestoreRequest is the input of [Service.Restore]. Exactly one of Segments, Needed
// and For must be set.
type RestoreRequest struct {
	Source
	Target   string
	Segments []string // segment names, or ranges such as S0000105.LOG..S0000109.LOG
	Needed   bool     // restore all missing segments that any recovery requires
	For      string   // "restart" or "media": restore the missing segments that this recovery requires
	Store    string   // the store to restore from; empty means all stores
	Until    string   // when the hold on the restored segments ends: a duration such as 7d, or an RFC 3339 time
	DryRun   bool
}

func (r RestoreRequest) validate() error {
	selectors := 0
	for _, isSet := range []bool{r.Needed, r.For != "", len(r.Segments) > 0} {
		if isSet {
			selectors++
		}
	}
	kind := recovery.ParseRangeKind(r.For)
	switch {
	case selectors != 1:
		return InvalidErrorf("specify what to restore with exactly one of: segment names, --needed, --for restart or --for media")
	case r.For != "" && kind != recovery.Restart && kind != recovery.Media:
		return InvalidErrorf("--for %q is not one of restart, media", r.For)
	}
	return nil
}

// Restore copies segments from the stores back to the target, and places a hold on them
// so that the next run does not delete them again. It works even if the ledger is damaged
// or unrelated parts of the configuration are invalid. It may return results together
// with an error.
func (s *Service) Restore(ctx context.Context, request RestoreRequest) ([]restore.Result, error) {
	if err := request.validate(); err != nil {
		return nil, err
	}
	sess, err := s.newTargetSession(ctx, s.loadEmergencyConfig(), Selection{Source: request.Source, Targets: []string{request.Target}})
	if err != nil {
		return nil, err
	}
	defer sess.close()
	options, err := sess.restoreOptions(ctx, request)
	if err != nil {
		return nil, err
	}
	results, err := restore.Run(ctx, options)
	if errors.Is(err, restore.ErrNoCopy) || errors.Is(err, restore.ErrNoRange) {
		return results, InvalidError(err)
	}
	if !request.DryRun && options.LedgerErr == nil {
		command := strings.Join(append([]string{"archive restore"}, options.Segments...), " ")
		if request.For != "" {
			command += " --for " + request.For
		}
		s.updateAlarms(ctx, commandAlarms(command, options.Target.Name, cmp.Or(err, firstRestoreFailure(results))))
	}
	return results, ClassifyLedgerError(err)
}

// restoreOptions converts a request to options and opens the session's ledger. It opens
// the ledger read-only in a dry run, and also if opening it for writing fails. If that
// fails too, the restore runs without a ledger.
func (s *Session) restoreOptions(ctx context.Context, request RestoreRequest) (restore.Options, error) {
	options := restore.Options{Needed: request.Needed || request.For != "", For: recovery.ParseRangeKind(request.For), Store: request.Store}
	options.OmittedStore = s.Config.OmittedStore
	var err error
	if options.Target, err = s.targets.single(request.Target); err != nil {
		return options, err
	}
	if s.targets.isTranscript(options.Target) {
		return options, InvalidErrorf("%s is a recorded transcript and cannot be restored to", options.Target)
	}
	if err := s.checkStoreName(request.Store); err != nil {
		if options.OmittedStore != nil {
			err = InvalidErrorf("--store %q cannot be used: %v", request.Store, options.OmittedStore)
		}
		return options, err
	}
	for _, text := range request.Segments {
		segments, err := drivers.For(options.Target).ParseRange(text)
		if err != nil {
			return options, InvalidError(err)
		}
		options.Segments = append(options.Segments, segments)
	}
	if request.Until != "" {
		now, err := s.targets.now(ctx, options.Target)
		if err != nil {
			return options, err
		}
		if options.Until, err = parseUntil(request.Until, now); err != nil {
			return options, err
		}
	}

	mode := connect.Plan
	var l *ledger.Ledger
	if request.DryRun {
		l = s.openOptionalLedger(ctx)
	} else {
		mode = connect.Apply
		callHook(s.Hooks.BeforeApply)
		l, options.LedgerErr = s.OpenLedger(ctx)
		if l == nil && !errors.Is(options.LedgerErr, ledger.ErrUnreachable) { // do not wait for a second timeout
			l, _ = s.openLedgerReadOnly(ctx) // the restore warns with the first error
		}
	}
	s.AttachLedger(l)
	runOptions, err := s.RunOptions(mode)
	options.Env = runOptions.Env()
	return options, err
}

// firstRestoreFailure returns an error for the first segment that could not be
// restored, or nil.
func firstRestoreFailure(results []restore.Result) error {
	for _, r := range results {
		if r.State == sdk.Failed {
			return fmt.Errorf("%s: %s", r.Name(), r.Evidence)
		}
	}
	return nil
}
