package platform

import (
	"context"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/runbook"
)

// RecoverySet describes the logs and backups from which a target is recovered at another
// site.
type RecoverySet struct {
	runbook.Input
	Contents  []string // sentences that say which logs and backups were chosen
	Unchecked []string // assumptions, and data that could not be read
}

// RecoverySetReader is implemented by a driver whose platform has a runbook for recovery at
// another site.
type RecoverySetReader interface {
	// RecoverySet reads the set that ends with the target's newest archive logs.
	RecoverySet(ctx context.Context, querier mq.Querier, target mq.Target, method runbook.Method, history RecoveryHistory) (RecoverySet, error)
}

// RecoveryHistory provides the entries of the ledger that no query returns. Its methods
// return nothing if the ledger is missing or damaged.
type RecoveryHistory interface {
	// EndedNotes returns the ended notes on a queue manager.
	EndedNotes(ctx context.Context, queueManager string) []Note
	// Deletions returns the segments that runs have deleted since a time, and when.
	Deletions(ctx context.Context, since time.Time) map[string]time.Time
}
