package ledger

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/internal/fsys"
)

// headFileName is the default name of the head file, which records the end of the audit
// log outside the database. Each row of the audit log carries a hash that covers the
// previous row. That chain of hashes cannot show that rows were removed from the end of
// the log, but a comparison with the head file can.
const headFileName = "ledger.head"

// headMagic is the first line of the head file.
const headMagic = "mqhk ledger head v1"

// Head identifies the end of the audit log at some time: the number of rows and the last
// row's hash in hex. A head kept elsewhere, such as in a ticket or on a log server, can
// later be compared with the audit log.
type Head struct {
	Rows int64  `json:"rows"`
	Sum  string `json:"sum"`

	holdsSum string // the row's HoldsSum in hex, which can be checked after the row has expired
}

// headFile is the location of the head file.
type headFile struct {
	files fsys.FS
	name  string
}

// read returns the recorded head, or false if the file does not exist.
func (h headFile) read() (Head, bool, error) {
	text, err := fsys.ReadAll(h.files, h.name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Head{}, false, nil
	case err != nil:
		return Head{}, false, fmt.Errorf("reading the head file: %w", err)
	}
	recorded, err := parseHead(text)
	return recorded, err == nil, err
}

// parseHead parses a head file, which has two lines: headMagic, and the row count and
// two hashes separated by blanks. It accepts only the exact text that encode writes.
func parseHead(text []byte) (Head, error) {
	lines := strings.Split(string(text), "\n")
	if len(lines) != 3 || lines[0] != headMagic || lines[2] != "" {
		return Head{}, &IntegrityError{Detail: "the head file has an invalid format"}
	}
	count, sums, _ := strings.Cut(lines[1], " ")
	sum, holdsSum, _ := strings.Cut(sums, " ")
	rowCount, err := strconv.ParseInt(count, 10, 64)
	raw, hexErr := hex.DecodeString(sum + holdsSum)
	recorded := Head{rowCount, sum, holdsSum}
	if err != nil || hexErr != nil || rowCount < 1 || len(raw) != 2*sha256.Size || !bytes.Equal(recorded.encode(), text) {
		return Head{}, &IntegrityError{Detail: "the head file has an invalid row count or hash"}
	}
	return recorded, nil
}

func (h Head) encode() []byte {
	return fmt.Appendf(nil, "%s\n%d %s %s\n", headMagic, h.Rows, h.Sum, h.holdsSum)
}

// head returns the Head that identifies this row. Rows are numbered from 1, so the last
// row's sequence number is also the number of rows that were written.
func (t chainTip) head() Head {
	return Head{t.Seq, hex.EncodeToString(t.Sum), hex.EncodeToString(t.HoldsSum)}
}

// isNewLedger reports whether the audit log has no rows after the one that is written
// when a ledger is created.
func (t chainTip) isNewLedger() bool { return t.Seq <= 1 }

// initialize writes the head file of a new ledger, and does nothing for any other ledger.
// It runs whenever a ledger is opened, because the process that created the ledger may
// have crashed before writing the head file. A host that joins a shared ledger starts
// with the current end of the audit log.
func (h headFile) initialize(ctx context.Context, l *Ledger) error {
	_, exists, err := h.read()
	if exists || errors.As(err, new(*IntegrityError)) {
		return nil // Verify and updateHead report an invalid head; opening must not fail
	}
	if err != nil {
		return err
	}
	return l.withWriteLock(ctx, func(tip chainTip, _ querier) error {
		if !tip.isNewLedger() && !l.shared {
			return nil // the head file was lost, which Verify must report
		}
		return fsys.Replace(h.files, h.name, tip.head().encode())
	})
}

// updateHead writes the current end of the audit log to the head file. If the existing
// head file does not match the log, the file is preserved as evidence and updateHead
// returns an *IntegrityError.
//
// The head file is written only after the rows are durable, so after a crash it may name
// an earlier row, but never a row that does not exist. The write lock keeps another
// process from replacing it with an older head.
func (l *Ledger) updateHead(ctx context.Context) error {
	err := l.withWriteLock(ctx, func(tip chainTip, q querier) error {
		recorded, hasHeadFile, err := l.head.read()
		if err != nil {
			return err
		}
		if err := l.checkHead(ctx, q, tip, recorded, hasHeadFile); err != nil {
			return err
		}
		return fsys.Replace(l.head.files, l.head.name, tip.head().encode())
	})
	var mismatch *IntegrityError
	if l.shared && errors.As(err, &mismatch) {
		if reportErr := l.reportMismatch(ctx, mismatch); reportErr != nil {
			err = fmt.Errorf("%w; %w", err, reportErr)
		}
	}
	if err != nil {
		return fmt.Errorf("updating the head file: %w", err)
	}
	return nil
}

// checkHead checks that the head recorded in the head file is a row of the audit log,
// whose last row is tip. Only a new or shared ledger may lack a head file.
func (l *Ledger) checkHead(ctx context.Context, q querier, tip chainTip, recorded Head, hasHeadFile bool) error {
	if l.shared {
		if err := checkNoMismatch(ctx, q); err != nil {
			return err
		}
	}
	if !hasHeadFile {
		if !tip.isNewLedger() && !l.shared {
			return &IntegrityError{Row: tip.Seq, Detail: "the head file is missing; a ledger that was moved or restored must be accepted once"}
		}
		return nil
	}
	if recorded.Rows > tip.Seq {
		return &IntegrityError{Row: tip.Seq + 1, replaced: true,
			Detail: fmt.Sprintf("the latest rows are missing: the audit log had %d rows and now has %d", recorded.Rows, tip.Seq)}
	}
	found, err := readTipAt(ctx, q, recorded.Rows)
	if err != nil {
		return err
	}
	// Later rows may have been forged, so their HoldsSum must be a continuation of the head's.
	found.HoldsSum = tip.HoldsSum
	if tip.head().holdsSum != recorded.holdsSum {
		sum, err := readHoldsSum(ctx, q, recorded.Rows)
		if err != nil {
			return err
		}
		found.HoldsSum = sum
	}
	if l.shared && found.Seq < recorded.Rows && found.head().holdsSum == recorded.holdsSum {
		if last, err := lastExpiry(ctx, q); err != nil || recorded.Rows < last.Through {
			return err // nil if the row expired while this host did not use the ledger
		}
	}
	if found.head() != recorded {
		return &IntegrityError{Row: recorded.Rows, replaced: true, Detail: fmt.Sprintf("audit log row %d does not match the head file", recorded.Rows)}
	}
	return nil
}

// withWriteLock calls fn with the last row of the audit log (its tip) while no process
// can append to it. l.writeLock excludes other goroutines, and the transaction excludes
// other processes. withWriteLock does not modify the database.
func (l *Ledger) withWriteLock(ctx context.Context, fn func(chainTip, querier) error) error {
	select {
	case l.writeLock <- struct{}{}:
	case <-ctx.Done():
		return ctx.Err()
	}
	defer func() { <-l.writeLock }()
	tx, err := l.db.BeginTx(ctx, nil)
	if err != nil {
		return sqlite.Classify(err)
	}
	defer rollback(tx)
	tip, err := readTip(ctx, tx)
	if err != nil {
		return err
	}
	return fn(tip, tx)
}

// Accept resolves a mismatch between the head file and the audit log. It records who
// accepted the log and why, and writes the current end of the log to the head file. Use
// it after a ledger was restored from a backup or moved without its head file. If rows
// within the log were changed or deleted, it returns an *IntegrityError.
func (l *Ledger) Accept(ctx context.Context, acceptedBy, reason string) error {
	if err := validateField("by", acceptedBy, requiredField); err != nil {
		return err
	}
	if err := validateField("reason", reason, requiredField); err != nil {
		return InputError{err}
	}
	// Verify everything except the head file.
	if _, err := l.verify(ctx, verifyOptions{all: true}); err != nil {
		return err
	}
	oldHead, _ := fsys.ReadAll(l.head.files, l.head.name)
	err := l.update(ctx, "accepting the audit log", func(w *writeTx) error {
		_, err := w.appendJSON(row{Kind: kindAccepted}, map[string]string{"by": acceptedBy, "reason": reason, "replaced_head": string(oldHead)})
		return err
	})
	if err != nil {
		return err
	}
	return l.withWriteLock(ctx, func(tip chainTip, _ querier) error {
		return fsys.Replace(l.head.files, l.head.name, tip.head().encode())
	})
}
