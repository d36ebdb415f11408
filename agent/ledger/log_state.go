package ledger

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
)

// logState is what the ledger knows about the history of a target's log.
type logState struct {
	Loss recovery.Loss `json:"loss,omitzero"`
	// Written is the stamp of the sidecar file that this ledger has written last.
	Written Stamp `json:"written,omitzero"`
}

// Stamp tells the versions of one sidecar file apart, so that the restore of an older one shows.
type Stamp struct {
	// File is random. A file gets another if it is made anew, if its log begins a new timeline, or if
	// mqhk 0.6.0 has rewritten it.
	File string    `json:"file"`
	At   time.Time `json:"at"` // increases with each write, whatever the clocks of the hosts show
}

// maxOverlap is the tolerance for comparing stamps. Writers take no lock, so a slow write can
// replace a file that has a slightly newer stamp.
const maxOverlap = 5 * time.Minute

// IsOlderThan reports whether s precedes written by more than maxOverlap.
func (s Stamp) IsOlderThan(written time.Time) bool { return written.Sub(s.At) > maxOverlap }

// Next returns the stamp of the version that is written now.
func (s Stamp) Next(now time.Time) Stamp {
	if s.File == "" {
		s.File = newKey()
	}
	s.At = s.At.Add(time.Nanosecond)
	if now.After(s.At) {
		s.At = now.UTC()
	}
	return s
}

func readLogState(ctx context.Context, q querier, target string) (logState, error) {
	var state logState
	bodies, err := queryAll(ctx, q, scanText, "SELECT body FROM log_state WHERE target = ?", target)
	if err == nil && len(bodies) > 0 {
		err = json.Unmarshal([]byte(bodies[0]), &state)
	}
	if err != nil {
		return logState{}, fmt.Errorf("reading the state of the log of %s: %w", target, err)
	}
	return state, nil
}

func (w *writeTx) updateLogState(target string, change func(*logState)) error {
	state, err := readLogState(w.ctx, w.tx, target)
	if err != nil {
		return err
	}
	change(&state)
	body, err := json.Marshal(state)
	if err != nil {
		return err
	}
	_, err = w.exec("INSERT INTO log_state (target, body) VALUES (?, ?) ON CONFLICT (target) DO UPDATE SET body = excluded.body", target, string(body))
	return err
}

// Loss returns the loss of a log, given the targets that have that log. l may be nil.
func (l *Ledger) Loss(ctx context.Context, targets ...string) (recovery.Loss, error) {
	var loss recovery.Loss
	if l == nil {
		return loss, nil
	}
	for _, target := range targets {
		state, err := readLogState(ctx, l.state, target)
		if err != nil {
			return loss, err
		}
		loss = loss.Merge(state.Loss, time.Time{})
	}
	return loss, nil
}

// UpdateLoss changes the loss of a target's log. It writes nothing if that stays the same.
func (l *Ledger) UpdateLoss(ctx context.Context, target string, update func(recovery.Loss) recovery.Loss) error {
	stored, err := l.Loss(ctx, target)
	if err != nil || update(stored).Equal(stored) {
		return err
	}
	return l.update(ctx, "recording the lost log of "+target, func(w *writeTx) error {
		return w.updateLogState(target, func(s *logState) { s.Loss = update(s.Loss) })
	})
}

// RecordStamp records that a sidecar file has been written beside a target's log.
func (l *Ledger) RecordStamp(ctx context.Context, target string, stamp Stamp) error {
	return l.update(ctx, "recording the file beside the log of "+target, func(w *writeTx) error {
		return w.updateLogState(target, func(s *logState) { s.Written = stamp })
	})
}

// WrittenFile returns the name in the stamp of the file that this ledger has last written for a target, or "".
func (l *Ledger) WrittenFile(ctx context.Context, target string) (string, error) {
	state, err := readLogState(ctx, l.state, target)
	return state.Written.File, err
}

// WrittenAfter returns when this ledger has written a newer version of the file with the given stamp, for
// any of the targets that have its log. It returns the zero time if it has not. l may be nil.
func (l *Ledger) WrittenAfter(ctx context.Context, stamp Stamp, targets ...string) (time.Time, error) {
	if l == nil || stamp.File == "" {
		return time.Time{}, nil
	}
	for _, target := range targets {
		state, err := readLogState(ctx, l.state, target)
		if err != nil {
			return time.Time{}, err
		}
		if state.Written.File == stamp.File && stamp.IsOlderThan(state.Written.At) {
			return state.Written.At, nil
		}
	}
	return time.Time{}, nil
}
