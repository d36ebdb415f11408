package ledger

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
)

// Errors for saved plans.
var (
	ErrNoPlan       = errors.New("no saved plan has this ID")
	ErrPlanExists   = errors.New("a plan with this ID has already been saved")
	ErrPlanConsumed = errors.New("this plan has already been used; a saved plan can run only once")
)

// SavePlan stores a plan in the audit log, so that it can be reviewed
// and run later. The plan's ID is stored in the column "run". SavePlan returns
// ErrPlanExists if the ID has been used before.
func (l *Ledger) SavePlan(ctx context.Context, id string, plan []byte) error {
	op := "saving plan " + id
	if err := validateField("plan ID", id, requiredField); err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	body, err := compress(plan)
	if err != nil {
		return fmt.Errorf("%s: %w", op, err)
	}
	err = l.update(ctx, op, func(w *writeTx) error {
		if _, err := w.findPlan(id); err == nil {
			return ErrPlanExists
		} else if !errors.Is(err, ErrNoPlan) {
			return err
		}
		_, err := w.appendRow(row{Kind: kindSavePlan, Run: id, Body: body})
		return err
	})
	if err != nil {
		return err
	}
	return l.updateHead(ctx)
}

// ConsumePlan returns a saved plan and marks it as used in the audit log; by names the
// user who runs it. Every later call returns ErrPlanConsumed, even in another process or
// after a crash. It returns ErrNoPlan for an unknown ID.
func (l *Ledger) ConsumePlan(ctx context.Context, id, by string) ([]byte, error) {
	op := "starting saved plan " + id
	if err := validateField("by", by, requiredField); err != nil {
		return nil, fmt.Errorf("%s: %w", op, err)
	}
	var plan []byte
	err := l.update(ctx, op, func(w *writeTx) error {
		saved, err := w.findPlan(id)
		if err != nil {
			return err
		}
		uses, err := queryAll(w.ctx, w.tx, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE ref_seq = ? AND kind = ?", saved.Seq, kindConsumePlan)
		if err != nil {
			return err
		}
		if len(uses) > 0 {
			return consumedError(uses[0])
		}
		plan, err = decompress(saved.Body)
		if err != nil {
			return err
		}
		_, err = w.appendJSON(row{Kind: kindConsumePlan, Run: id, RefSeq: saved.Seq}, consumeBody{by})
		return err
	})
	if err != nil {
		return nil, err
	}
	return plan, l.updateHead(ctx)
}

// PlanConsumed reports whether a saved plan has been used.
func (l *Ledger) PlanConsumed(ctx context.Context, id string) (bool, error) {
	var consumed bool
	err := l.db.QueryRowContext(ctx, "SELECT EXISTS (SELECT 1 FROM audit_log WHERE run = ? AND kind = '"+kindConsumePlan+"')", id).Scan(&consumed)
	if err != nil {
		return false, fmt.Errorf("checking whether plan %s has been used: %w", id, sqlite.Classify(err))
	}
	return consumed, nil
}

// consumeBody is the body of the row that marks a saved plan as used.
type consumeBody struct {
	By string `json:"by"`
}

// consumedError returns ErrPlanConsumed with the user and time from r, the row that
// marked the plan as used.
func consumedError(r row) error {
	var body consumeBody
	if err := json.Unmarshal(r.Body, &body); err != nil {
		return ErrPlanConsumed
	}
	return fmt.Errorf("%w (used by %s at %s)", ErrPlanConsumed, body.By, r.At)
}

// findPlan returns the row of a saved plan, or ErrNoPlan.
func (w *writeTx) findPlan(id string) (row, error) {
	found, err := queryAll(w.ctx, w.tx, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE run = ? AND kind = '"+kindSavePlan+"'", id)
	if err != nil {
		return row{}, err
	}
	if len(found) == 0 {
		return row{}, ErrNoPlan
	}
	return found[0], nil
}
