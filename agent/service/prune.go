package service

import (
	"context"
	"errors"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/prune"
)

// PruneRequest is the input of [Service.Prune].
type PruneRequest struct {
	Source
	Target string
	Store  string // the store to prune; empty means all stores
	Apply  bool   // without it, no store is changed
}

// pruneCommand is the command name under which failures are recorded in the ledger.
const pruneCommand = "archive prune"

// PruneDecision says what a prune does with a copy, and why.
type PruneDecision struct {
	Store       string     `json:"store"`
	Segment     string     `json:"segment"`
	Bytes       int64      `json:"bytes"`
	Step        prune.Step `json:"step"`
	Done        bool       `json:"done"`                  // the store was changed
	DeleteAfter time.Time  `json:"delete_after,omitzero"` // end of the grace period
	Why         string     `json:"why"`
}

// Prune finds the archived copies in the stores that no recovery requires. If
// request.Apply is set, it marks or removes them. If Prune refuses to start, the result is nil.
// Otherwise the result lists the decisions made so far, even together with an error.
func (s *Service) Prune(ctx context.Context, request PruneRequest) ([]PruneDecision, error) {
	sess, err := s.NewSession(ctx, Selection{Source: request.Source, Targets: []string{request.Target}})
	if err != nil {
		return nil, err
	}
	defer sess.close()
	sess.Policies = nil // policies do not affect pruning
	target, err := sess.targets.single(request.Target)
	if err != nil {
		return nil, err
	}
	if sess.targets.isTranscript(target) {
		return nil, InvalidErrorf("%s is a recorded transcript and has no copies", target)
	}
	if err := sess.checkStoreName(request.Store); err != nil {
		return nil, err
	}
	mode, attach := connect.Plan, sess.attachLedgerReadOnly
	if request.Apply {
		mode, attach = connect.Apply, sess.attachLedgerWritable
	}
	if err := attach(ctx); err != nil {
		return nil, err
	}
	options, err := sess.RunOptions(mode)
	if err != nil {
		return nil, err
	}
	results, err := prune.Run(ctx, prune.Options{Env: options.Env(), Target: target, Store: request.Store})
	// Record the result for mqhk status, unless another agent had locked the target.
	if request.Apply && !errors.As(err, new(*ledger.LeaseHeldError)) {
		s.updateAlarms(ctx, commandAlarms(pruneCommand, target.Name, err))
	}
	if errors.Is(err, prune.ErrRangesUnknown) { // it is not known which segments a recovery requires
		return nil, &Error{Critical, err}
	}
	decisions := []PruneDecision{}
	for _, r := range results {
		decisions = append(decisions, PruneDecision{
			Store: r.Copy.Store, Segment: r.Copy.Segment.String(), Bytes: r.Copy.Bytes, Step: r.Step, Done: r.Done, DeleteAfter: r.DeleteAfter, Why: r.Reason,
		})
	}
	return decisions, ClassifyLedgerError(err)
}

// Prune is like [Service.Prune] for a scheduled run, which has options.Record.
func (s *Session) Prune(ctx context.Context, options prune.Options) error {
	_, err := prune.Run(ctx, options)
	// A success clears only the alarms whose commands begin with this one.
	command := pruneCommand
	if options.Store != "" {
		command += " --store " + options.Store
	}
	if options.Record.DryRun {
		command += dryRunSuffix
	}
	if !errors.Is(ctx.Err(), context.Canceled) && !errors.As(err, new(*ledger.LeaseHeldError)) {
		s.replaceAlarms(ctx, commandAlarms(command, options.Target.Name, err))
	}
	return err
}

func (s *Session) replaceAlarms(ctx context.Context, update alarmUpdate) {
	if err := s.state.Ledger.ReplaceAlarms(context.WithoutCancel(ctx), update.wasRechecked, update.raised); err != nil {
		s.Log.Warn("cannot record this result; mqhk status will not show it", "err", err)
	}
}
