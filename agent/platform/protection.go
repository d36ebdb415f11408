package platform

import (
	"context"
	"errors"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// ProtectionChecker is implemented by a [Driver] whose queue managers can remove segments
// themselves. They know nothing of holds and notes.
type ProtectionChecker interface {
	// CheckProtection tells whether the log that a new hold or note needs will survive.
	CheckProtection(ctx context.Context, source ProtectionSource, target mq.Target, inventory recovery.Inventory) Protection
}

// Protection is the result of [ProtectionChecker.CheckProtection]. With the zero value, only mqhk
// removes segments.
type Protection struct {
	Warnings    []string // what the operator must do so that the log survives
	Unprotected string   // why the log can be lost in any case; empty if it cannot
}

// ErrNoCopyingTask is an error of [ProtectionSource.CopyingRule].
var ErrNoCopyingTask = errors.New("no task copies them to a store")

// ProtectionSource gives a [ProtectionChecker] access to the configuration and the target.
type ProtectionSource interface {
	// CopyingRule returns the rule of a task in mode apply that copies the target's segments. It
	// fails if there is none, or if its store is unusable.
	CopyingRule() (recovery.RetentionRule, error)
	// Query calls read with a read-only connection.
	Query(ctx context.Context, read func(context.Context, mq.Querier) error) error
}
