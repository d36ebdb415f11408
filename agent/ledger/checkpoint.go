package ledger

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"time"

	"github.com/mqhk/mqhk/agent/ledger/sqlite"
)

// fullVerifyInterval is how long [Ledger.VerifyIncrementally] relies on a verification of the
// whole audit log.
const fullVerifyInterval = 24 * time.Hour

// checkpoint describes the verified part of the audit log.
type checkpoint struct {
	tip chainTip
	// holdsSum is a hash over the rows that add or end a hold or note; see [affectsHolds].
	holdsSum []byte

	verifiedAt  time.Time // when the whole audit log was last read
	withIndexes bool      // whether the index tables were checked at that time
}

func affectsHolds(r row) bool { return r.Kind == kindHold || r.Kind == kindNote || r.Kind == kindLift }

// VerifyIncrementally is for a process that verifies the ledger before each of many runs.
// Its first call, and one call a day, is [Ledger.Verify] or, without withIndexes,
// [Ledger.VerifyChain].
//
// The other calls check the head file, the new rows, and all rows of holds and notes, which
// decide what may be deleted. They do not detect a change to other old rows or to an index
// table.
func (l *Ledger) VerifyIncrementally(ctx context.Context, withIndexes bool) error {
	select {
	case l.checkpointLock <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-l.checkpointLock }()
	now := l.clock()
	if age := now.Sub(l.checkpoint.verifiedAt); age >= 0 && age < fullVerifyInterval && (l.checkpoint.withIndexes || !withIndexes) {
		// After a mismatch, the full verification below finds the row and gives advice.
		if err := l.advanceCheckpoint(ctx); !errors.As(err, new(*IntegrityError)) {
			return l.verifyError(err, "")
		}
	}
	var err error
	if l.checkpoint, err = l.verify(ctx, verifyOptions{head: true, indexes: withIndexes}); err != nil {
		return err
	}
	l.checkpoint.verifiedAt, l.checkpoint.withIndexes = now, withIndexes
	return nil
}

// advanceCheckpoint moves l.checkpoint to the end of the audit log. It returns an
// *IntegrityError if the log is not a continuation of the verified part.
func (l *Ledger) advanceCheckpoint(ctx context.Context) error {
	recordedHead, hasHeadFile, err := l.head.read() // before the snapshot, as in verify
	if err != nil {
		return err
	}
	tx, err := l.db.BeginTx(ctx, &sql.TxOptions{ReadOnly: true})
	if err != nil {
		return sqlite.Classify(err)
	}
	defer rollback(tx)
	next, err := walkChain(ctx, tx, l.checkpoint, nil)
	if err != nil {
		return err
	}
	tip, err := readTip(ctx, tx)
	if err != nil {
		return err
	}
	holdsSum, err := readHoldsSum(ctx, tx)
	if err != nil {
		return err
	}
	if !bytes.Equal(tip.Sum, next.tip.Sum) || !bytes.Equal(holdsSum, next.holdsSum) {
		return &IntegrityError{Detail: "verified rows have changed"}
	}
	if err := l.checkHead(ctx, tx, tip, recordedHead, hasHeadFile); err != nil {
		return err
	}
	l.checkpoint = next
	return nil
}

// readHoldsSum computes checkpoint.holdsSum from the rows that a query by kind finds, which
// is how holds and notes are read.
func readHoldsSum(ctx context.Context, q querier) ([]byte, error) {
	rows, err := queryAll(ctx, q, scanRow, "SELECT "+rowColumns+" FROM audit_log WHERE kind IN ('"+kindHold+"', '"+kindNote+"', '"+kindLift+"') ORDER BY seq")
	var sum []byte
	for _, r := range rows {
		sum = r.digest(sum)
	}
	return sum, err
}
