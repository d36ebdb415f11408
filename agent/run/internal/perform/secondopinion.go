package perform

import (
	"context"
	"errors"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/secondopinion"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// askSecondOpinion has package secondopinion check the deletes of a permit. Like [guard.Checker.Permit],
// it returns the permit for as many removals as pass, from the first, and an error if none does.
func (s *segments) askSecondOpinion(ctx context.Context, checker *guard.Checker, permit guard.Permit) (guard.Permit, error) {
	removals := permit.Removals()
	if removals[0].Kind != sdk.KindDelete { // a permit is for one kind of removal
		return permit, nil
	}
	request, err := s.secondOpinionRequest(ctx, removals[0].ID.QueueManager)
	if err != nil {
		return guard.Permit{}, err
	}
	for n, removal := range removals {
		request.Segment = removal.ID.Name
		_, request.HasCheckedCopy = s.verifiedAt[removal.ID]
		objection := secondopinion.Check(checker.Snapshot().SecondOpinion, request)
		if objection != nil && n > 0 {
			return permit.First(n), nil // the next call begins with this removal, and returns its error
		}
		if objection != nil {
			return guard.Permit{}, s.refusalError(ctx, checker, removal.ID, objection)
		}
	}
	return permit, nil
}

// secondOpinionRequest returns what all deletes from the log of a queue manager have in common. It reads
// the holds from the ledger now, and not from the snapshot, so that the observer cannot lose one.
func (s *segments) secondOpinionRequest(ctx context.Context, queueManager string) (secondopinion.Delete, error) {
	target := s.Task.Target
	request := secondopinion.Delete{IsConservative: s.Task.Strategy == recovery.Conservative, TrustsErrorLog: s.Task.TrustErrorLog}
	names := []string{target.Name}
	if slices.Contains(target.Members, queueManager) { // a member of a group can have holds of its own
		names = append(names, queueManager)
	}
	for _, name := range names {
		holds, err := s.Env.Holds(ctx, name)
		if err != nil {
			return secondopinion.Delete{}, err
		}
		for _, h := range holds {
			request.Holds = append(request.Holds, secondopinion.Hold{ID: h.ID, Segment: h.Segment, Until: h.Until})
		}
	}
	if len(request.Holds) == 0 {
		return request, nil
	}
	now, err := s.Env.AgentTime(ctx, target)
	if err != nil {
		return secondopinion.Delete{}, err
	}
	request.Now = now
	return request, nil
}

// refusalError returns the error for a delete that the guard permits and the second opinion does not.
func (s *segments) refusalError(ctx context.Context, checker *guard.Checker, id recovery.SegmentID, objection error) error {
	// The guard reads a copy back only if its own rule relies on that copy.
	if errors.Is(objection, secondopinion.ErrNoCopy) && checker.Snapshot().HasCopy(id) {
		return &guard.UnverifiedError{Segment: id}
	}
	// A hold that an operator has added since the snapshot is a request to stop, and no fault of mqhk.
	s.Lock.Watch.Check(ctx)
	if request := operation.StopRequested(ctx); request != nil {
		return request
	}
	f := finding.ForTarget(s.name(), finding.GuardRefused, "%s was not deleted, because mqhk's two checks disagree. The retention rule says: %s. "+
		"The second opinion refuses: %v", id, checker.Explain(id), objection)
	f = f.About(finding.SecondOpinion)
	if first, ok := laterReceiver(checker.Snapshot().Inventories, id, objection); ok {
		f = f.WithRemedy("The second opinion orders receivers by name, but the journal lists %s before %s. A receiver was probably attached by hand. "+
			"Check the order with WRKJRNA, and delete the unneeded receivers as in docs/reference/ibmi.md#receiver-names-out-of-order.", id.Name, first)
		return &guard.StopError{Finding: f}
	}
	f = f.WithRemedy("Do not delete it by hand or with a printed script. This is a bug in mqhk. "+
		"Please report it, with the output of `mqhk version` and of `mqhk target record --anonymise --target %s`.", s.name())
	return &guard.StopError{Finding: f}
}

// laterReceiver returns the receiver from which on the second opinion keeps the log, if only the names
// put the refused receiver after it, and the journal has the opposite order.
func laterReceiver(inventories []recovery.Inventory, refused recovery.SegmentID, objection error) (string, bool) {
	byName, ok := errors.AsType[*secondopinion.NameError](objection)
	if !ok || len(inventories) != 1 || inventories[0].SegmentKind != recovery.Receivers {
		return "", false
	}
	chain := inventories[0].Segments
	place := slices.IndexFunc(chain, func(s recovery.Segment) bool { return s.ID == refused })
	first := slices.IndexFunc(chain, func(s recovery.Segment) bool { return s.ID.Name == byName.First })
	return byName.First, place >= 0 && place < first
}
