package service

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
)

func TestLedgerOnNetwork(t *testing.T) {
	t.Setenv("LEDGER_URL", "postgres://127.0.0.1/mqhk")
	t.Cleanup(func() { kindOfFileSystem = fsys.KindOf })
	for _, test := range []struct {
		kind   fsys.Kind
		config string
		want   int
	}{
		{fsys.NFS, "", 1},
		{fsys.SMB, "", 1},
		{fsys.Local, "", 0},
		{fsys.FUSE, "", 0},
		{fsys.NFS, `ledger { url = env("LEDGER_URL") }`, 0},
	} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, "ledger.hcl"), []byte(test.config), 0o600); err != nil {
			t.Fatal(err)
		}
		kindOfFileSystem = func(string) fsys.Kind { return test.kind }
		s := &Service{ConfigPath: dir, StateDir: filepath.Join(dir, "state")}
		if got := s.networkLedgerFindings(); len(got) != test.want {
			t.Errorf("%q with %q: got %v", test.kind, test.config, got)
		}
	}
}
