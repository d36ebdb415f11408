package xarm

import (
	"errors"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// In a two-phase commit, a transaction is first prepared and then committed or rolled
// back; an XID identifies it. Only a commit changes a balance. Prepared transactions
// survive a crash, and others do not. Repeating a commit or a rollback has no effect.
func TestTransactions(t *testing.T) {
	d := crashtest.New()
	ledger, err := Open(d, "bank", "BANK")
	must(t, err)
	xid1, xid2 := []byte("one"), []byte("two")
	must(t, ledger.Add(xid1, "A", 5))
	must(t, ledger.Add(xid2, "A", 100))
	must(t, ledger.Prepare(t.Context(), xid1))
	if err := ledger.Add(xid1, "A", 1); !errors.Is(err, ErrPrepared) {
		t.Errorf("got error %v, want ErrPrepared", err)
	}
	if ledger.Balance("A") != 0 {
		t.Errorf("balance before the commit is %v, want 0", ledger.Balance("A"))
	}

	d.Crash() // only prepared transactions survive
	ledger, err = Open(d, "bank", "BANK")
	must(t, err)
	if prepared, err := ledger.Recover(t.Context()); err != nil || len(prepared) != 1 || string(prepared[0]) != "one" {
		t.Errorf("Recover after the crash = %v, %v; want only the prepared transaction", prepared, err)
	}
	must(t, ledger.Prepare(t.Context(), xid2)) // its changes were lost in the crash
	must(t, ledger.Commit(t.Context(), xid2))
	must(t, ledger.Commit(t.Context(), xid1))
	must(t, ledger.Commit(t.Context(), xid1)) // repeated commit
	if ledger.Balance("A") != 5 {
		t.Errorf("balance after the commits is %v, want 5", ledger.Balance("A"))
	}

	must(t, ledger.Add(xid1, "A", 7))
	must(t, ledger.Prepare(t.Context(), xid1))
	must(t, ledger.Rollback(t.Context(), xid1))
	must(t, ledger.Rollback(t.Context(), xid1))
	must(t, ledger.Commit(t.Context(), xid1)) // has no effect after the rollback
	d.Crash()
	ledger, err = Open(d, "bank", "BANK")
	must(t, err)
	if prepared, _ := ledger.Recover(t.Context()); ledger.Balance("A") != 5 || prepared != nil {
		t.Errorf("after the rollback: balance %v, prepared %v; want 5 and none", ledger.Balance("A"), prepared)
	}
}

func TestOpenRejectsDamagedFile(t *testing.T) {
	for _, content := range []string{"", "{", `{"Format":2}`, `{"Format":1,"Prepared":{"x":{}}}`} {
		d := crashtest.New()
		d.Put("bank", []byte(content))
		if _, err := Open(d, "bank", "BANK"); err == nil {
			t.Errorf("Open accepted %q", content)
		}
	}
}

// If Open accepts a file, all of its prepared transactions can be committed.
func FuzzParse(f *testing.F) {
	f.Add([]byte(`{"Format":1,"Balances":{"A":5},"Prepared":{"6f6e65":{"A":-3}}}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		d := crashtest.New()
		d.Put("bank", content)
		ledger, err := Open(d, "bank", "BANK")
		if err != nil {
			return
		}
		prepared, err := ledger.Recover(t.Context())
		must(t, err)
		for _, xid := range prepared {
			must(t, ledger.Commit(t.Context(), xid))
		}
		if prepared, _ := ledger.Recover(t.Context()); prepared != nil {
			t.Errorf("still prepared after committing all transactions: %+v", prepared)
		}
	})
}
