package operation

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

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
		return []finding.Finding{finding.ForTarget(target.Name, finding.LogNotIdentified, "cannot resolve %s: %v", snap.Directory, snap.ResolveErr)}, nil //nolint:nilerr // it is the finding
	}
	c, err := e.compareLocation(ctx, target, snap)
	if err != nil {
		return nil, err
	}
	refuse := func(problem, step string) ([]finding.Finding, error) {
		f := finding.ForTarget(target.Name, finding.LogNotIdentified, "%s", problem).About(c.current.Path)
		return []finding.Finding{f.WithRemedy("%s Otherwise run `mqhk target accept %s`.", step, target.Name)}, nil
	}
	switch {
	case c.move != "":
		return refuse(c.move, "If the log was not moved on purpose, correct the link or mount.")
	case c.impersonated != "":
		return refuse(fmt.Sprintf("its QMID no longer distinguishes it from %s, so it could add and prune that target's copies", c.impersonated),
			"Unless it was restored from a backup of "+c.impersonated+", check the connection and the host.")
	case len(c.sharing) > 0 && c.objection.losesLog:
		f := finding.ForTarget(target.Name, finding.LogNotIdentified, "%s is also the log directory of %s", c.current.RealPath, c.objection.problem)
		return []finding.Finding{f.About(c.current.Path).WithRemedy("%s", c.objection.step)}, nil
	case len(c.sharing) > 0:
		return refuse(c.current.RealPath+" is also the log directory of "+c.objection.problem, c.objection.step)
	}
	return nil, nil
}

// RememberLocation records where the target's log is, unless it has changed without an
// explanation.
func (e Env) RememberLocation(ctx context.Context, target mq.Target, snap snapshot.Snapshot) error {
	if !e.hasLocation(target, snap) || snap.RealDirectory.Path == "" {
		return nil
	}
	c, err := e.compareLocation(ctx, target, snap)
	if err != nil {
		return err
	}
	mayBeGuess := slices.ContainsFunc(snap.Inventories, func(inv recovery.Inventory) bool {
		return slices.ContainsFunc(inv.Findings, finding.Finding.BlocksAllLog)
	})
	if c.last.Path != "" && mayBeGuess {
		return nil
	}
	if reflect.DeepEqual(c.last, c.current) || c.move != "" || c.impersonated != "" {
		return nil
	}
	return e.Ledger.RecordLogLocation(context.WithoutCancel(ctx), c.current)
}

// AcceptLocation records, on an operator's word, that the target's log is where it is now.
func (e Env) AcceptLocation(ctx context.Context, target mq.Target) (ledger.LogLocation, error) {
	snap, err := e.Snapshot(ctx, target, platform.Retention{})
	if err != nil {
		return ledger.LogLocation{}, err
	}
	if snap.ResolveErr != nil || !e.hasLocation(target, snap) {
		return ledger.LogLocation{}, errors.Join(fmt.Errorf("cannot find the extents of %s; run mqhk plan --target %[1]s for the reason",
			target.Name), snap.ResolveErr)
	}
	c, err := e.compareLocation(ctx, target, snap)
	if err != nil {
		return ledger.LogLocation{}, err
	}
	if len(c.sharing) > 0 && c.move != "" { // the operator has been told only of the move
		return ledger.LogLocation{}, fmt.Errorf("%s leads to the log directory of %s; correct the link or mount, or remove one target from the configuration",
			c.current.Path, strings.Join(c.sharing, " and "))
	}
	c.current.AcceptedBy = e.Owner()
	c.current.SharedWith = append(c.current.SharedWith, c.sharing...)
	return c.current, e.Ledger.RecordLogLocation(ctx, c.current)
}

// locationComparison is how the observed location of a log differs from its recorded one, and what
// it has in common with those of other targets.
type locationComparison struct {
	last, current ledger.LogLocation

	move         string    // see unexplainedMove
	impersonated string    // a target for which this one can pass, and which is not its standby
	sharing      []string  // the targets that must not have the same directory
	objection    objection // to the first of sharing
}

func (e Env) compareLocation(ctx context.Context, target mq.Target, snap snapshot.Snapshot) (locationComparison, error) {
	last, current, err := e.locations(ctx, target, snap)
	if err != nil {
		return locationComparison{}, err
	}
	impersonated, err := e.impersonatedTargets(ctx, last, current, snap.Incarnations)
	if err != nil {
		return locationComparison{}, err
	}
	sharing, err := e.sharingTargets(ctx, current, snap.Incarnations)
	if err != nil {
		return locationComparison{}, err
	}
	current.Standbys = e.findStandbys(ctx, target, last, snap, slices.Concat(impersonated, sharing))

	c := locationComparison{last: last, current: current, move: unexplainedMove(last, current, snap)}
	for _, other := range impersonated {
		if _, isStandby := current.Standbys[other.Target]; !isStandby {
			c.impersonated = other.Target
		}
	}
	for _, other := range sharing {
		found, err := e.objectToSharing(ctx, target, snap, current, other)
		if err != nil {
			return locationComparison{}, err
		}
		if found != (objection{}) {
			c.sharing = append(c.sharing, other.Target)
			c.objection = cmp.Or(c.objection, found)
		}
	}
	return c, nil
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
	}
	for _, s := range snap.Inventories[0].Segments {
		if s.State == recovery.Current {
			_, number, _ := mq.ParseExtent(s.ID.Name)
			current.Current = extentTime(snap, s.ID.Name)
			current.Previous = extentTime(snap, mq.ExtentName(number-1))
		}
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
	case !snap.Incarnations.SameStart(last.Incarnation, current.Incarnation): // a failover, or a new disk
		return ""
	case hasSameExtents(last, snap): // the storage was migrated online
		return ""
	}
	return fmt.Sprintf("the log directory %s was replaced, or another was mounted there, while the queue manager was running", current.Path)
}

// hasSameExtents reports whether the files in snap continue those that were last seen.
func hasSameExtents(last ledger.LogLocation, snap snapshot.Snapshot) bool {
	current := extentTime(snap, last.Current.Name).Modified
	previous := extentTime(snap, last.Previous.Name).Modified
	switch {
	case current.IsZero():
		return false
	case isSameTime(current, last.Current.Modified):
		return true
	case previous.IsZero(): // it has been deleted
		return current.After(last.Current.Modified)
	}
	return isSameTime(previous, last.Previous.Modified)
}

// extentTime returns the zero time for an extent that is not in the directory.
func extentTime(snap snapshot.Snapshot, name string) ledger.ExtentTime {
	id := recovery.SegmentID{QueueManager: snap.Inventories[0].QueueManager, Name: name}
	return ledger.ExtentTime{Name: name, Modified: snap.Info(id).Modified.UTC()}
}

// isSameTime allows for a host or a file system that reports no fractions of a second, or only
// microseconds. On AIX the time comes from perl, as a floating-point number.
func isSameTime(a, b time.Time) bool {
	return a.Sub(b).Abs() < time.Microsecond || a.Truncate(time.Second).Equal(b) || b.Truncate(time.Second).Equal(a)
}

// impersonatedTargets returns the configured targets for which this one can pass now, but could
// not before. Only the QMID keeps apart the copies of queue managers that have one name.
func (e Env) impersonatedTargets(ctx context.Context, last, current ledger.LogLocation, comparer platform.IncarnationComparer) ([]ledger.LogLocation, error) {
	if last.Path == "" || last.Incarnation == current.Incarnation {
		return nil, nil
	}
	others, err := e.Ledger.OtherLogLocations(ctx, current.Target)
	return slices.DeleteFunc(others, func(other ledger.LogLocation) bool {
		_, isConfigured := e.Machines[other.Target]
		passedBefore := comparer.SameManager(last.Incarnation, other.Incarnation) != recovery.Different
		passesNow := comparer.SameManager(current.Incarnation, other.Incarnation) != recovery.Different // also by hiding its QMID
		return !isConfigured || !passesNow || passedBefore
	}), err
}

// sharingTargets returns the other configured targets that have the same directory, except
// those that an operator has accepted.
func (e Env) sharingTargets(ctx context.Context, own ledger.LogLocation, comparer platform.IncarnationComparer) ([]ledger.LogLocation, error) {
	others, err := e.Ledger.LogLocationsAt(ctx, own.RealPath)
	return slices.DeleteFunc(others, func(other ledger.LogLocation) bool {
		_, isConfigured := e.Machines[other.Target]
		isAccepted := slices.Contains(own.SharedWith, other.Target) || slices.Contains(other.SharedWith, own.Target)
		return other.Target == own.Target || !isConfigured || isAccepted || !isSameDirectory(own, other, comparer)
	}), err
}

// isSameDirectory compares two locations that have the same real path. Hosts and containers from
// one image can have equal paths and inodes, and one host can have several names.
func isSameDirectory(a, b ledger.LogLocation, comparer platform.IncarnationComparer) bool {
	mayBeSameManager := comparer.SameManager(a.Incarnation, b.Incarnation) != recovery.Different
	switch {
	case a.Inode != b.Inode:
		return false
	case a.Machine != b.Machine:
		return mayBeSameManager && comparer.SameStart(a.Incarnation, b.Incarnation)
	}
	return mayBeSameManager || a.Path != b.Path // two queue managers with one LogPath are in two containers
}
