package ledger

import (
	"context"
	"errors"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// crashDisk simulates a power failure and reboot. Depending on seed, the writes that were
// not yet synced are all lost, survive up to a random point, or survive at random.
func crashDisk(disk *crashtest.Disk, seed int) {
	disk.Fault(nil)
	switch r := rand.New(rand.NewPCG(uint64(seed), 3)); seed % 3 {
	case 0:
		disk.Crash()
	case 1:
		disk.CrashAfter(r.Int64N(disk.Unsynced() + 1))
	default:
		disk.CrashScattered(r)
	}
}

// The head file records the number and hash of a recent audit log row (see head.go). A
// power failure while it is written leaves either the old or the new file. The ledger
// passes verification with both, and the next write updates the file. failAt is the
// number of disk operations that succeed before the power fails.
func TestHeadAfterCrash(t *testing.T) {
	ctx := context.Background()
	l := mustOpen(t, stateDir(t), Options{})
	addHold := func() error {
		_, err := l.AddHold(ctx, Hold{Target: "ORDERS", Reason: "case 4711"})
		return err
	}
	readHead := func(failAt, seed int) Head {
		t.Helper()
		h, ok, err := l.head.read()
		if err != nil || !ok {
			t.Fatalf("operation %d, seed %d: reading the head: exists %v, error %v", failAt, seed, ok, err)
		}
		return h
	}
	for seed := range 6 {
		done := false
		for failAt := 0; !done; failAt++ {
			disk := crashtest.New()
			l.head = headFile{disk, headFileName}
			// Accept writes the current end of the audit log to the head file, which
			// creates that file on the new disk.
			must(t, l.Accept(ctx, "operator", "a new disk"))
			before := readHead(failAt, seed)
			disk.Fault(crashtest.FailAfter(failAt, crashtest.ErrPower))
			err := addHold()
			if done = err == nil; err != nil && !errors.Is(err, crashtest.ErrPower) {
				t.Fatal(err)
			}
			crashDisk(disk, seed)
			if after := readHead(failAt, seed); done && after.Rows != before.Rows+1 {
				t.Fatalf("operation %d, seed %d: AddHold succeeded, but the head is %+v after %+v", failAt, seed, after, before)
			}
			if _, err := l.Verify(ctx); err != nil {
				t.Fatalf("operation %d, seed %d: %v", failAt, seed, err)
			}
			must(t, addHold())
		}
	}
}

// A power failure at any step of writing a new ledger's first head file is repaired when
// the ledger is next opened. failAt is the number of disk operations that succeed before
// the power fails.
func TestFirstHeadAfterCrash(t *testing.T) {
	ctx := context.Background()
	l := mustOpen(t, stateDir(t), Options{})
	for seed := range 6 {
		done := false
		for failAt := 0; !done; failAt++ {
			disk := crashtest.New()
			l.head = headFile{disk, headFileName}
			disk.Fault(crashtest.FailAfter(failAt, crashtest.ErrPower))
			err := l.head.initialize(ctx, l)
			done = err == nil
			crashDisk(disk, seed)
			must(t, l.head.initialize(ctx, l)) // as the next Open does
			if _, ok, err := l.head.read(); !ok || err != nil {
				t.Fatalf("operation %d, seed %d: reading the head: exists %v, error %v", failAt, seed, ok, err)
			}
		}
	}
}

// A head file that is missing, partly written or does not match the audit log is
// reported, but does not block writes. [Ledger.Accept], by which an operator accepts the
// audit log as it is, repairs the file. A head file that names an earlier row of the log
// is valid.
func TestDamagedHeadFile(t *testing.T) {
	ctx := context.Background()
	for name, test := range map[string]struct {
		damage   func(text string) string // returns "" to delete the file
		wantText string
	}{
		"missing":           {func(string) string { return "" }, "is missing"},
		"truncated":         {func(text string) string { return text[:len(text)/2] }, "head file has an invalid"},
		"zeros":             {func(text string) string { return strings.Repeat("\x00", len(text)) }, "head file has an invalid"},
		"blank":             {func(string) string { return " " }, "head file has an invalid"},
		"names a later row": {func(text string) string { return strings.Replace(text, "\n", "\n9", 1) }, "are missing"},
		"wrong hash":        {func(text string) string { return text[:len(text)-65] + strings.Repeat("0", 64) + "\n" }, "does not match the head file"},
	} {
		t.Run(name, func(t *testing.T) {
			if name == "missing" {
				sqliteOnly(t) // a host may join a shared ledger without a head file
			}
			l, dir := populatedLedger(t)
			path := filepath.Join(dir, headName())
			text, err := os.ReadFile(path)
			must(t, err)
			must(t, os.Remove(path))
			if damaged := test.damage(string(text)); damaged != "" {
				must(t, os.WriteFile(path, []byte(damaged), 0o600))
			}
			must(t, l.Close())
			l = mustOpen(t, dir, Options{})
			if integrityErr := requireIntegrityError(t, l); !strings.Contains(integrityErr.Error(), test.wantText) {
				t.Errorf("got error %v, want %q", integrityErr, test.wantText)
			}
			lease := mustClaim(t, l, scheduledRun("later"))
			must(t, l.RecordIntent(ctx, lease, deleteBatch(50, 2)))
			hold, err := l.AddHold(ctx, Hold{Target: "ORDERS", Reason: "later"})
			if !errors.As(err, new(*IntegrityError)) || hold.ID == 0 {
				t.Errorf("AddHold returned ID %d and error %v, want an ID and an integrity error", hold.ID, err)
			}
			must(t, l.Accept(ctx, "operator", "the disk was replaced"))
			if _, err := l.Verify(ctx); err != nil {
				t.Error(err)
			}
			_, err = l.AddHold(ctx, Hold{Target: "ORDERS", Reason: "after it"})
			must(t, err)
		})
	}
	t.Run("names an earlier row", func(t *testing.T) {
		l, dir := populatedLedger(t)
		tip, err := readTipAt(ctx, l.db, 7)
		must(t, errors.Join(err, os.WriteFile(filepath.Join(dir, headName()), tip.head().encode(), 0o600)))
		if _, err := l.Verify(ctx); err != nil {
			t.Error(err)
		}
		_, err = l.AddHold(ctx, Hold{Target: "ORDERS", Reason: "later"})
		must(t, err)
	})
}

var _ fsys.FS = (*crashtest.Disk)(nil)
