package ledger

import (
	"cmp"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// ErrNoHold reports that no active hold has the given ID.
var ErrNoHold = errors.New("no such active hold")

// Hold blocks deletion on a target, either entirely or from one segment onwards, for
// example during a support case, a migration or a recovery. A hold is active until it is
// lifted, that is, ended by an operator or by mqhk.
type Hold struct {
	ID      int64     `json:"id,omitempty"`
	Target  string    `json:"target,omitempty"`
	Key     string    `json:"key"`            // set by AddHold; see [Sidecar]
	Since   time.Time `json:"since"`          // by the agent's clock
	Until   time.Time `json:"until,omitzero"` // by the agent's clock; zero means until lifted
	Library string    `json:"library,omitempty"`
	Segment string    `json:"segment,omitempty"` // empty means the whole target
	Reason  string    `json:"reason"`
	By      string    `json:"by,omitempty"` // who added the hold
	// UntilStart ends the hold at the queue manager's next clean start,
	// unless Until comes first. It protects restored segments during a recovery. Such a
	// hold stays active until a run confirms the start and calls
	// [Ledger.LiftHoldsAfterStart].
	UntilStart bool `json:"until_start,omitempty"`
	// TargetTime is Since by the target's clock, and defaults to it. StartID identifies the
	// start that was current then, if any. Both tell a later start from an earlier one.
	TargetTime time.Time `json:"target_time,omitzero"`
	StartID    string    `json:"start_id,omitempty"`
}

// IsSame reports whether two entries of targets with the same log are one hold; see [Ledger.SameLog].
func (h Hold) IsSame(other Hold) bool { return h.identity().isSame(other.identity()) }

func (h Hold) identity() entryIdentity { return entryIdentity{h.ID, h.Key} }

// Expired reports whether the hold has ended at now, by the agent's clock.
func (h Hold) Expired(now time.Time) bool { return !h.Until.IsZero() && !now.Before(h.Until) }

// Unexpired returns the holds that have not ended at now, by the agent's clock.
func Unexpired(holds []Hold, now time.Time) []Hold {
	return slices.DeleteFunc(slices.Clone(holds), func(h Hold) bool { return h.Expired(now) })
}

// AddHold validates and records a hold and returns it with its ID. Since defaults to the
// current time. Segment may have the form LIBRARY/SEGMENT.
func (l *Ledger) AddHold(ctx context.Context, h Hold) (Hold, error) {
	op := "adding a hold on " + h.Target
	if h.Since.IsZero() {
		h.Since = l.clock()
	}
	h.Since = normalizeTime(h.Since)
	h.Until = normalizeTime(h.Until)
	h.TargetTime = normalizeTime(h.TargetTime)
	h.Key = newKey()
	h.Reason = strings.TrimSpace(h.Reason)
	h.Library, h.Segment = splitSegmentName(h.Library, h.Segment)
	if err := validateField("target", h.Target, requiredField); err != nil {
		return Hold{}, fmt.Errorf("%s: %w", op, InputError{err})
	}
	if err := h.validate(); err != nil {
		return Hold{}, fmt.Errorf("%s: %w", op, InputError{err})
	}
	// A non-zero ID means that the hold was recorded, even if there is an error.
	id, err := l.appendAndUpdateHead(ctx, op, row{Kind: kindHold, Target: h.Target}, h)
	if id == 0 {
		return Hold{}, err
	}
	h.ID = id
	return h, err
}

func (h Hold) validate() error {
	if err := validateField("reason", h.Reason, requiredField); err != nil {
		return err
	}
	if err := validateField("by", h.By, optionalField); err != nil {
		return err
	}
	if !h.Until.IsZero() && !h.Since.Before(h.Until) {
		return fmt.Errorf("the end time %s is not after the start time %s", h.Until.Format(time.RFC3339), h.Since.Format(time.RFC3339))
	}
	return validateSegmentName(h.Library, h.Segment)
}

// HoldTarget returns the target of a hold, whether it is active or not. It returns ErrNoHold if
// the ID is not that of a hold.
func (l *Ledger) HoldTarget(ctx context.Context, id int64) (target string, err error) {
	err = l.db.QueryRowContext(ctx, "SELECT target FROM audit_log WHERE seq = ? AND kind = ?", id, kindHold).Scan(&target)
	if errors.Is(err, sql.ErrNoRows) {
		return "", ErrNoHold
	}
	return target, err
}

// LiftHold ends a hold, with its entries on the targets in sameLog. It returns ErrNoHold if the
// entry with the given ID does not exist or was already lifted.
func (l *Ledger) LiftHold(ctx context.Context, id int64, by string, sameLog ...string) error {
	op := fmt.Sprintf("lifting hold %d", id)
	if err := validateField("by", by, optionalField); err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	err := l.update(ctx, op, func(w *writeTx) error {
		found, err := queryAll(w.ctx, w.tx, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE seq = ? AND "+activeHoldSQL, id)
		switch {
		case err != nil:
			return err
		case len(found) == 0:
			return ErrNoHold
		}
		holds, err := readEntries(w.ctx, w.tx, found[0].Target, sameLog, activeHolds)
		if err != nil {
			return err
		}
		named := holds[slices.IndexFunc(holds, func(h Hold) bool { return h.ID == id })]
		for _, h := range holds {
			if !h.IsSame(named) {
				continue
			}
			if err := w.lift(h.Target, h.ID, liftBody{By: by}); err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	return l.updateHead(ctx)
}

// LiftHoldsAfterStart lifts the UntilStart holds of target and sameLog that were added before the
// queue manager started. started is that start time, by the target's clock, and startID
// identifies the start. It returns the lifted holds, oldest first.
//
// The caller must be sure that startup has completed: lifting a hold too early allows the
// deletion of segments that recovery is still reading.
func (l *Ledger) LiftHoldsAfterStart(ctx context.Context, target string, started time.Time, startID, by string, sameLog ...string) ([]Hold, error) {
	op := "lifting the holds on " + target + " after its start"
	if err := validateField("by", by, optionalField); err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	var lifted []Hold
	err := l.update(ctx, op, func(w *writeTx) error {
		lifted = nil
		holds, err := readEntries(w.ctx, w.tx, target, sameLog, activeHolds)
		if err != nil {
			return err
		}
		for _, h := range holds {
			// If the target's clock was set back, the start before the hold looks later.
			sameStart := h.StartID != "" && h.StartID == startID
			since := cmp.Or(h.TargetTime, h.Since)
			if !h.UntilStart || sameStart || !since.Before(started) {
				continue
			}
			if err := w.lift(h.Target, h.ID, liftBody{By: by, Started: normalizeTime(started)}); err != nil {
				return err
			}
			lifted = append(lifted, h)
		}
		return nil
	})
	if err != nil || len(lifted) == 0 {
		return nil, err
	}
	return distinct(lifted), l.updateHead(ctx)
}

// liftBody is the body of a lift row, the audit log row that ends a hold or note.
type liftBody struct {
	By      string    `json:"by"`
	Started time.Time `json:"started,omitzero"` // the queue manager start that ended a hold
	Text    string    `json:"text,omitempty"`   // reason
	// IsReplaced is set if a backup-done note ends because another takes its place.
	IsReplaced bool `json:"replaced,omitempty"`
}

// lift appends the audit log row that ends the hold or note with the given ID.
func (w *writeTx) lift(target string, id int64, body liftBody) error {
	_, err := w.appendJSON(row{Kind: kindLift, Target: target, RefSeq: id}, body)
	return err
}

// activeHoldSQL selects the holds to which no lift row refers.
const activeHoldSQL = "kind = '" + kindHold + "' AND NOT EXISTS (SELECT 1 FROM audit_log o WHERE o.kind = '" + kindLift + "' AND o.ref_seq = audit_log.seq)"

// Holds returns the target's holds that have not been lifted, oldest first. It includes
// expired holds, because the ledger does not know the time of a simulated target; see
// [Unexpired]. It adds the holds that only the targets in sameLog have; see [Ledger.SameLog].
func (l *Ledger) Holds(ctx context.Context, target string, sameLog ...string) ([]Hold, error) {
	holds, err := readEntries(ctx, l.db, target, sameLog, activeHolds)
	if err != nil {
		return nil, fmt.Errorf("reading the holds of %s: %w", target, err)
	}
	return distinct(holds), nil
}

func activeHolds(ctx context.Context, q querier, target string) ([]Hold, error) {
	return readBodies(ctx, q, target, activeHoldSQL, func(h *Hold, r row) {
		h.ID = r.Seq
		h.Target = r.Target
	})
}
