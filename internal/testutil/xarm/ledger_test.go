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

func TestTransactions(t *testing.T) {
	d := crashtest.New()
	l, err := Open(d, "bank", "BANK")
	must(t, err)
	one, two := []byte("one"), []byte("two")
	must(t, l.Add(one, "A", 5))
	must(t, l.Add(two, "A", 100))
	must(t, l.Prepare(t.Context(), one))
	if err := l.Add(one, "A", 1); !errors.Is(err, ErrPrepared) {
		t.Error(err)
	}
	if l.Balance("A") != 0 {
		t.Error(l.Balance("A"))
	}

	d.Crash() // only prepared transactions survive
	l, err = Open(d, "bank", "BANK")
	must(t, err)
	if prepared, err := l.Recover(t.Context()); err != nil || len(prepared) != 1 || string(prepared[0]) != "one" {
		t.Error(prepared, err)
	}
	must(t, l.Prepare(t.Context(), two)) // its changes were lost in the crash
	must(t, l.Commit(t.Context(), two))
	must(t, l.Commit(t.Context(), one))
	must(t, l.Commit(t.Context(), one)) // repeated commit
	if l.Balance("A") != 5 {
		t.Error(l.Balance("A"))
	}

	must(t, l.Add(one, "A", 7))
	must(t, l.Prepare(t.Context(), one))
	must(t, l.Rollback(t.Context(), one))
	must(t, l.Rollback(t.Context(), one))
	must(t, l.Commit(t.Context(), one))
	d.Crash()
	l, err = Open(d, "bank", "BANK")
	must(t, err)
	if prepared, _ := l.Recover(t.Context()); l.Balance("A") != 5 || prepared != nil {
		t.Error(l.Balance("A"), prepared)
	}
}

func TestDamagedFile(t *testing.T) {
	for _, content := range []string{"", "{", `{"Format":2}`, `{"Format":1,"Prepared":{"x":{}}}`} {
		d := crashtest.New()
		d.Put("bank", []byte(content))
		if _, err := Open(d, "bank", "BANK"); err == nil {
			t.Errorf("Open accepted %q", content)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(`{"Format":1,"Balances":{"A":5},"Prepared":{"6f6e65":{"A":-3}}}`))
	f.Fuzz(func(t *testing.T, content []byte) {
		d := crashtest.New()
		d.Put("bank", content)
		l, err := Open(d, "bank", "BANK")
		if err != nil {
			return
		}
		prepared, err := l.Recover(t.Context())
		must(t, err)
		for _, xid := range prepared {
			must(t, l.Commit(t.Context(), xid))
		}
		if prepared, _ := l.Recover(t.Context()); prepared != nil {
			t.Error(prepared)
		}
	})
}
