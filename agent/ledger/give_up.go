package ledger

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
)

// GiveUpEntry is the content of a note of the kind [GiveUp]. The note is listed until an apply has acted on
// it. Its effect then moves to the [WindowState], and is final.
type GiveUpEntry struct {
	recovery.GiveUp
	// Targets each have an entry of the note. They are instances of one queue manager.
	Targets []string `json:"targets"`
}

// IsGiveUp reports whether the note releases log, unlike all other notes.
func (n Note) IsGiveUp() bool { return n.GiveUp != nil }

// AddGiveUps records each note on all targets of its GiveUp, and returns the entries. It records all or none.
// If only the ledger's head file could not be updated, it returns both the entries and an error.
func (l *Ledger) AddGiveUps(ctx context.Context, notes []Note) ([]Note, error) {
	var added []Note
	err := l.update(ctx, "giving up backups", func(w *writeTx) error {
		added = nil
		for _, n := range notes {
			n.Kind = GiveUp
			n.Key = newKey()
			n.At = normalizeTime(n.At)
			for _, target := range n.GiveUp.Targets {
				entry := n
				entry.Target = target
				id, err := w.appendJSON(row{Kind: kindNote, Target: target}, entry)
				if err != nil {
					return err
				}
				entry.ID = id
				added = append(added, entry)
			}
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	return added, l.updateHead(ctx)
}

// listedGiveUps returns the give-ups of a target on which no apply has acted. Those of other targets never
// count, because mqhk may be wrong to believe that they have the same log.
func listedGiveUps(ctx context.Context, q querier, target string) ([]Note, error) {
	notes, err := activeNotes(ctx, q, target)
	if err != nil {
		return nil, fmt.Errorf("reading the notes of %s: %w", target, err)
	}
	return slices.DeleteFunc(notes, func(n Note) bool { return !n.IsGiveUp() }), nil
}

// giveUps returns all give-ups of a target that apply, whether or not they are still listed.
func (l *Ledger) giveUps(ctx context.Context, target string) ([]recovery.GiveUp, error) {
	notes, err := listedGiveUps(ctx, l.db, target) // first, so that an apply cannot end one between the two queries unseen
	if err != nil {
		return nil, err
	}
	state, err := readWindowState(ctx, l.state, target)
	if err != nil {
		return nil, err
	}
	all := []recovery.GiveUp{state.GivenUp}
	for _, n := range notes {
		all = append(all, n.GiveUp.GiveUp)
	}
	return all, nil
}

func passedBy(giveUps []Note) (passes []recovery.Promise) {
	for _, n := range giveUps {
		passes = append(passes, n.GiveUp.Passes...)
	}
	return passes
}

// ErrGiveUpTakenBack means that a run has planned with a give-up that an operator has ended since.
var ErrGiveUpTakenBack = errors.New("a give-up was taken back while the run was planning, so it has deleted nothing; run it again")

// checkNotTakenBack returns [ErrGiveUpTakenBack] unless the state or the notes still release all that seen does.
func checkNotTakenBack(seen recovery.GiveUp, state WindowState, notes []Note) error {
	remaining := []recovery.GiveUp{state.GivenUp}
	for _, n := range notes {
		remaining = append(remaining, n.GiveUp.GiveUp)
	}
	for manager, point := range seen.Points {
		if !slices.ContainsFunc(remaining, func(g recovery.GiveUp) bool { return !g.Points[manager].At.Before(point.At) }) {
			return ErrGiveUpTakenBack
		}
	}
	for _, p := range seen.Passes {
		if !slices.ContainsFunc(remaining, func(g recovery.GiveUp) bool { return p.IsPassedBy(g.Passes) }) {
			return ErrGiveUpTakenBack
		}
	}
	return nil
}

// CompleteGiveUps ends the give-up notes of a target, and keeps their effect for good. A prune calls it before
// it deletes copies, with the give-up by which it has planned. For an apply, see [Renewal].
func (l *Ledger) CompleteGiveUps(ctx context.Context, target string, seen recovery.GiveUp, run, by string) error {
	err := l.update(ctx, "acting on the give-ups of "+target, func(w *writeTx) error {
		notes, err := listedGiveUps(w.ctx, w.tx, target)
		if err != nil {
			return err
		}
		state, err := readWindowState(w.ctx, w.tx, target)
		if err != nil {
			return err
		}
		if err := checkNotTakenBack(seen, state, notes); err != nil {
			return err
		}
		return w.completeGiveUps(notes, run, by)
	})
	if err != nil {
		return err
	}
	return l.updateHead(ctx)
}

// GivenUpSince returns, by target, the time from which the backups remain after the give-ups that are final.
func (l *Ledger) GivenUpSince(ctx context.Context) (map[string]time.Time, error) {
	states, err := readWindowStates(ctx, l.state)
	since := map[string]time.Time{}
	for target, state := range states {
		for _, point := range state.GivenUp.Points {
			if point.At.After(since[target]) {
				since[target] = point.At
			}
		}
	}
	return since, err
}

// completeGiveUps ends the notes on all their targets, and adds them to the state of each.
func (w *writeTx) completeGiveUps(notes []Note, run, by string) error {
	for _, note := range notes {
		entries, err := w.endNote(note, nil, liftBody{By: by, Text: "run " + run + " has acted on it"})
		if err != nil {
			return err
		}
		for _, n := range entries {
			if _, err := w.updateWindowState(n.Target, func(s *WindowState) { s.add(n.GiveUp.GiveUp, n.At) }); err != nil {
				return err
			}
		}
	}
	return nil
}

// add makes a give-up final that was noted at a time. It replaces an earlier one that a wrong clock has dated
// after that time.
func (s *WindowState) add(g recovery.GiveUp, noted time.Time) {
	s.Promises = withoutPassed(s.Promises, g.Passes)
	s.GivenUp.Passes = recovery.LatestPromises(slices.Concat(s.GivenUp.Passes, g.Passes))
	if g.Before.After(s.GivenUp.Before) || s.GivenUp.Before.After(noted) {
		s.GivenUp.Before = g.Before
	}
	points := maps.Clone(g.Points)
	for manager, earlier := range s.GivenUp.Points {
		if point, ok := points[manager]; !ok || earlier.At.After(point.At) && !earlier.At.After(noted) {
			points[manager] = earlier
		}
	}
	s.GivenUp.Points = points
}

// OtherInstances returns the targets that are believed to have the log of a target, and are not retired.
// Unlike [Ledger.SameLog], it includes a standby that has never been active.
func (l *Ledger) OtherInstances(ctx context.Context, target string) ([]string, error) {
	own, err := l.Watch(ctx, target)
	if err != nil {
		return nil, err
	}
	var names []string
	for _, name := range own.OtherInstances() {
		other, err := l.Watch(ctx, name)
		if err != nil {
			return nil, err
		}
		// While the target was a standby without a known QMID, any active namesake became its peer.
		if other.Retired == nil && !own.Activity.IsOtherManager(other.Activity) {
			names = append(names, name)
		}
	}
	return names, nil
}
