package operation

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/run/internal/snapshot"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// CheckLocation returns a finding if the target's log directory may be that of another log.
// All logs name their extents alike, so the recovery points of one would delete what the
// other needs.
func (e Env) CheckLocation(ctx context.Context, target mq.Target, snap snapshot.Snapshot) ([]finding.Finding, error) {
	if !e.hasLocation(target, snap) {
		return nil, nil
	}
	if snap.ResolveErr != nil {
		return []finding.Finding{finding.ForTarget(target.Name, finding.LogNotIdentified, "cannot resolve %s: %v", snap.Directory, snap.ResolveErr)}, nil
	}
	last, current, err := e.locations(ctx, target, snap)
	if err != nil {
		return nil, err
	}
	problem := unexplainedMove(last, current, snap)
	step := "If the log was not moved on purpose, correct the link or mount."
	if problem == "" {
		others, err := e.sharingTargets(ctx, current, snap.Identity)
		if err != nil || len(others) == 0 {
			return nil, err
		}
		problem = fmt.Sprintf("%s is also the log directory of %s", current.RealPath, strings.Join(others, " and "))
		step = "Each target ignores the policies of the other. If that is not intended, correct the link, or remove one target from the configuration."
	}
	f := finding.ForTarget(target.Name, finding.LogNotIdentified, "%s", problem).About(current.Path)
	return []finding.Finding{f.WithRemedy("%s Otherwise run `mqhk target accept %s`.", step, target.Name)}, nil
}

// RememberLocation records where the target's log is, unless it has moved without an
// explanation.
func (e Env) RememberLocation(ctx context.Context, target mq.Target, snap snapshot.Snapshot) error {
	if !e.hasLocation(target, snap) || snap.ResolveErr != nil {
		return nil
	}
	last, current, err := e.locations(ctx, target, snap)
	if err != nil {
		return err
	}
	if last.Path != "" && snap.IncompleteReason() != "" { // the path may be only a guess
		return nil
	}
	if reflect.DeepEqual(last, current) || unexplainedMove(last, current, snap) != "" {
		return nil
	}
	return e.Ledger.RecordLogLocation(ctx, current)
}

// AcceptLocation records, on an operator's word, that the target's log is where it is now.
func (e Env) AcceptLocation(ctx context.Context, target mq.Target) (ledger.LogLocation, error) {
	snap, err := e.Snapshot(ctx, target, platform.Retention{})
	if err != nil {
		return ledger.LogLocation{}, err
	}
	if snap.ResolveErr != nil || !e.hasLocation(target, snap) {
		return ledger.LogLocation{}, errors.Join(fmt.Errorf("cannot find the extents of %s; run mqhk plan --target %[1]s for the reason", target.Name), snap.ResolveErr)
	}
	last, current, err := e.locations(ctx, target, snap)
	if err != nil {
		return ledger.LogLocation{}, err
	}
	others, err := e.sharingTargets(ctx, current, snap.Identity)
	if err != nil {
		return ledger.LogLocation{}, err
	}
	if len(others) > 0 && unexplainedMove(last, current, snap) != "" { // the operator has been told only of the move
		return ledger.LogLocation{}, fmt.Errorf("%s leads to the log directory of %s; correct the link or mount, or remove one target from the configuration",
			current.Path, strings.Join(others, " and "))
	}
	current.AcceptedBy = e.Owner()
	current.SharedWith = append(current.SharedWith, others...)
	return current, e.Ledger.RecordLogLocation(ctx, current)
}

// hasLocation reports whether the snapshot shows extents that this host may change.
func (e Env) hasLocation(target mq.Target, snap snapshot.Snapshot) bool {
	_, hasMachine := e.Machines[target.Name]
	return e.Ledger != nil && hasMachine && snap.NotLocal == "" && (snap.RealDirectory.Path != "" || snap.ResolveErr != nil)
}

// locations returns the recorded location, which may be zero, and the observed one.
func (e Env) locations(ctx context.Context, target mq.Target, snap snapshot.Snapshot) (last, current ledger.LogLocation, err error) {
	last, err = e.Ledger.LogLocation(ctx, target.Name)
	current = ledger.LogLocation{
		Target:      target.Name,
		Path:        strings.ToValidUTF8(snap.Directory, "?"), // as it will be read back
		RealPath:    strings.ToValidUTF8(snap.RealDirectory.Path, "?"),
		Inode:       snap.RealDirectory.Inode,
		Machine:     e.Machines[target.Name],
		Incarnation: snap.Inventories[0].Incarnation,
		Extents:     lastExtents(snap),
	}
	if last.RealPath == current.RealPath {
		current.SharedWith = last.SharedWith
	}
	return last, current, err
}

// unexplainedMove describes a change of location that needs an operator, or returns "".
func unexplainedMove(last, current ledger.LogLocation, snap snapshot.Snapshot) string {
	switch {
	case last.Path != current.Path: // there is no record, or the queue manager itself names another directory
		return ""
	case last.RealPath != current.RealPath:
		return fmt.Sprintf("the log directory %s now leads to %s; earlier runs found it in %s", current.Path, current.RealPath, last.RealPath)
	case last.Inode == current.Inode:
		return ""
	case !snap.Identity.SameStart(last.Incarnation, current.Incarnation): // a failover, or a new disk
		return ""
	}
	for id := range snap.Present {
		if modified, ok := last.Extents[id.Name]; ok && modified == snap.Info(id).Modified.Unix() { // the storage was migrated online
			return ""
		}
	}
	return fmt.Sprintf("the log directory %s was replaced, or another was mounted there, while the queue manager was running", current.Path)
}

// lastExtents returns the value of [ledger.LogLocation.Extents].
func lastExtents(snap snapshot.Snapshot) map[string]int64 {
	segments := snap.Inventories[0].Segments
	current := slices.IndexFunc(segments, func(s recovery.Segment) bool { return s.State == recovery.Current })
	modified := make(map[string]int64)
	for _, s := range segments[max(0, current-1) : current+1] {
		modified[s.ID.Name] = snap.Info(s.ID).Modified.Unix()
	}
	return modified
}

// sharingTargets returns the other configured targets that have the same directory, except
// those that an operator has accepted.
func (e Env) sharingTargets(ctx context.Context, own ledger.LogLocation, identity platform.LogIdentity) ([]string, error) {
	candidates, err := e.Ledger.LogLocationsAt(ctx, own.RealPath)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, other := range candidates {
		_, isConfigured := e.Machines[other.Target]
		isAccepted := slices.Contains(own.SharedWith, other.Target) || slices.Contains(other.SharedWith, own.Target)
		// Hosts from one image have equal paths and inodes. One host can have several names.
		isSameHost := other.Machine == own.Machine || other.Incarnation == own.Incarnation && identity.SameStart(other.Incarnation, own.Incarnation)
		if other.Target != own.Target && other.Inode == own.Inode && isSameHost && isConfigured && !isAccepted {
			names = append(names, other.Target)
		}
	}
	return names, nil
}
