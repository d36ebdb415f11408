package operation

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
)

// A run that has waited does not rely on the verification of an earlier run of its batch.
func TestLedgerCheckExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := filepath.Join(t.TempDir(), "ledger")
		l, err := ledger.Open(t.Context(), dir, ledger.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer l.Close()
		var check LedgerCheck
		env := Env{Ledger: l, Gate: connect.NewGate(connect.Apply, nil)}
		if err := errors.Join(check.verify(t.Context(), env), os.WriteFile(filepath.Join(dir, "ledger.head"), nil, 0o600)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if err := check.verify(t.Context(), env); !errors.As(err, new(*ledger.IntegrityError)) {
			t.Errorf("got error %v, want an integrity error", err)
		}
	})
}
