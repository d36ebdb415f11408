package ledger

import (
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/recovery"
)

// WindowState is what the applies on a target have promised and released. All hosts of a shared ledger
// have the same state.
type WindowState struct {
	Promises []recovery.Promise `json:"promises,omitempty"`
	// GivenUp combines the give-ups on which an apply has acted.
	GivenUp recovery.GiveUp `json:"given_up,omitzero"`
}

func readWindowState(ctx context.Context, q querier, target string) (WindowState, error) {
	var state WindowState
	bodies, err := queryAll(ctx, q, scanText, "SELECT body FROM window_promise WHERE target = ?", target)
	if err == nil && len(bodies) > 0 {
		err = json.Unmarshal([]byte(bodies[0]), &state)
	}
	if err != nil {
		return WindowState{}, fmt.Errorf("reading the promised recovery windows of %s: %w", target, err)
	}
	return state, nil
}

// readWindowStates returns the state of all targets, by name.
func readWindowStates(ctx context.Context, q querier) (map[string]WindowState, error) {
	states := map[string]WindowState{}
	err := forEachRow(ctx, q, func(rows *sql.Rows) error {
		var target string
		var body []byte
		if err := rows.Scan(&target, &body); err != nil {
			return err
		}
		var state WindowState
		err := json.Unmarshal(body, &state)
		states[target] = state
		return err
	}, "SELECT target, body FROM window_promise")
	if err != nil {
		return nil, fmt.Errorf("reading the promised recovery windows: %w", err)
	}
	return states, nil
}

// updateWindowState changes the state of a target, and returns the result.
func (w *writeTx) updateWindowState(target string, change func(*WindowState)) (WindowState, error) {
	state, err := readWindowState(w.ctx, w.tx, target)
	if err != nil {
		return state, err
	}
	before, err := json.Marshal(state)
	if err != nil {
		return state, err
	}
	change(&state)
	body, err := json.Marshal(state)
	if err != nil || slices.Equal(before, body) {
		return state, err
	}
	_, err = w.exec("INSERT INTO window_promise (target, body) VALUES (?, ?) ON CONFLICT (target) DO UPDATE SET body = excluded.body", target, string(body))
	return state, err
}

// LongestPromise returns the longest window that an apply has promised on a target, or 0. l may be nil.
func (l *Ledger) LongestPromise(ctx context.Context, target string) (time.Duration, error) {
	if l == nil {
		return 0, nil
	}
	state, err := readWindowState(ctx, l.state, target)
	return state.longestPromise(), err
}

func (s WindowState) longestPromise() (longest time.Duration) {
	for _, p := range s.Promises {
		longest = max(longest, p.Window())
	}
	return longest
}

// promiseHistory returns the rows for the promises on a target's log, in the ledger and in the sidecar.
// l may be nil. If the ledger fails, the result still has those of the sidecar.
func (l *Ledger) promiseHistory(ctx context.Context, target string, sidecar Sidecar, now time.Time, sameLog []string) ([]agentstate.Observation, error) {
	var own WindowState
	var listed []recovery.Promise
	var err error
	if l != nil {
		own, listed, err = l.promisesOfLog(ctx, target, sameLog)
	}
	promises := own.Promises
	for _, p := range sidecar.Promises {
		if !p.IsEnded && sidecar.GivenUpBefore.After(p.At) { // it has outlived that give-up, and covers the later backups
			p.At = sidecar.GivenUpBefore
		}
		if p.At.After(now) && !now.IsZero() {
			p.At = now
		}
		if !p.IsPassedBy(own.GivenUp.Passes) { // the file may be an older one, or could not be written
			promises = append(promises, p)
		}
	}
	var history []agentstate.Observation
	for _, p := range promises {
		p.IsGivenUp = p.IsPassedBy(listed)
		if row := agentstate.FromPromise(p); !slices.Contains(history, row) {
			history = append(history, row)
		}
	}
	if released := releasedElsewhere(own, sidecar, now); !released.IsZero() {
		history = append(history, agentstate.Observation{At: released.UTC(), Kind: agentstate.ReleasedElsewhereKind})
	}
	return history, err
}

// releasedElsewhere returns the value of [recovery.BackupHistory.ReleasedElsewhere]. Another host may remove
// the log that an operator has given up there, and that which has left the window that this ledger has promised.
func releasedElsewhere(own WindowState, sidecar Sidecar, now time.Time) time.Time {
	var released time.Time
	if len(own.Promises) > 0 && !now.IsZero() {
		released = slices.MinFunc([]time.Time{sidecar.ReleasedBefore, now.Add(-own.longestPromise())}, time.Time.Compare)
	}
	givenUp := sidecar.GivenUpBefore
	if givenUp.After(released) && givenUp.After(own.GivenUp.Before) && !givenUp.After(now) {
		return givenUp
	}
	return released
}

// promisesOfLog returns the state of a target with the promises of the other targets that have its log. listed
// has the promises that the target's give-ups pass, unless they are taken back.
func (l *Ledger) promisesOfLog(ctx context.Context, target string, sameLog []string) (state WindowState, listed []recovery.Promise, err error) {
	state, err = readWindowState(ctx, l.state, target)
	if err != nil {
		return state, nil, err
	}
	for _, name := range sameLog {
		other, err := readWindowState(ctx, l.state, name)
		if err != nil {
			return state, nil, err
		}
		state.Promises = append(state.Promises, withoutPassed(other.Promises, state.GivenUp.Passes)...)
	}
	notes, err := listedGiveUps(ctx, l.db, target)
	return state, passedBy(notes), err
}

func withoutPassed(promises, passes []recovery.Promise) []recovery.Promise {
	return slices.DeleteFunc(slices.Clone(promises), func(p recovery.Promise) bool { return p.IsPassedBy(passes) })
}

// Renewal is what an apply records about the recovery window of a log.
type Renewal struct {
	// Targets has the target of the apply, and then the others with its log.
	Targets []string
	// Seen are the promises that the apply has read, including those of the sidecar.
	Seen []recovery.Promise
	// SeenGiveUp is the give-up by which the apply has planned its deletions, if any.
	SeenGiveUp recovery.GiveUp
	// Renew returns the promises as the apply leaves them; see [recovery.RenewPromises].
	Renew func([]recovery.Promise) []recovery.Promise
	// ActsOnGiveUps ends the target's give-up notes, and keeps their effect for good.
	ActsOnGiveUps bool
	Run, By       string
}

// RenewPromises records a renewal in one transaction, and returns the new state of its target.
func (l *Ledger) RenewPromises(ctx context.Context, r Renewal) (WindowState, error) {
	target := r.Targets[0]
	var state WindowState
	var notes []Note
	err := l.update(ctx, "recording the recovery window of "+target, func(w *writeTx) (err error) {
		notes, err = listedGiveUps(w.ctx, w.tx, target)
		if err != nil {
			return err
		}
		stored, err := readWindowState(w.ctx, w.tx, target)
		if err != nil {
			return err
		}
		if err := checkNotTakenBack(r.SeenGiveUp, stored, notes); err != nil {
			return err
		}
		promises := slices.Concat(stored.Promises, r.Seen)
		for i, p := range promises { // a give-up may have been taken back since the apply has read it
			promises[i].IsGivenUp = p.IsPassedBy(passedBy(notes))
		}
		if r.ActsOnGiveUps {
			promises = withoutPassed(promises, passedBy(notes))
			if err := w.completeGiveUps(notes, r.Run, r.By); err != nil {
				return err
			}
		}
		promises = r.Renew(promises)
		for _, name := range slices.Backward(r.Targets) {
			state, err = w.updateWindowState(name, func(s *WindowState) { s.Promises = promises })
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil || !r.ActsOnGiveUps || len(notes) == 0 {
		return state, err
	}
	return state, l.updateHead(ctx)
}
