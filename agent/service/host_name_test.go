package service

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/policies"
)

// With a shared ledger, only the state directory tells a renamed host from another one.
func TestRenamedHostWithSharedLedger(t *testing.T) {
	t.Setenv("LEDGER_URL", "postgres://127.0.0.1/mqhk")
	dir := t.TempDir()
	if err := os.WriteFile(filepath.Join(dir, "ledger.hcl"), []byte(`ledger { url = env("LEDGER_URL") }`), 0o600); err != nil {
		t.Fatal(err)
	}
	config, err := policies.Load(policies.Checks{}, dir)
	if err != nil {
		t.Fatal(err)
	}
	sess := &Session{Service: &Service{StateDir: dir}, Config: config}
	sess.targets.connections = map[string]connection{"QM1": {hostSetting: "mq1", otherHost: errors.New("on mq1")}}
	present, _ := os.Hostname()
	renamed := `{"name": "` + present + `", "former": "mq1", "renamed": "2026-01-05T00:00:00Z"}`
	for _, test := range []struct {
		name, file string
		watchedOn  int // in January 2026
		isDropped  bool
	}{
		{"another host", `{"name": "` + present + `"}`, 4, false},
		{"renamed, before the next run", `{"name": "mq1"}`, 4, true},
		{"renamed, and another target has run since", renamed, 4, true},
		{"a clone whose original goes on", renamed, 6, false},
	} {
		if err := os.WriteFile(filepath.Join(dir, hostNameFile), []byte(test.file), 0o600); err != nil {
			t.Fatal(err)
		}
		why := sess.whyDropped(record.Watch{Target: "QM1", Host: "mq1", At: time.Date(2026, 1, test.watchedOn, 0, 0, 0, 0, time.UTC)})
		if (why != "") != test.isDropped {
			t.Errorf("%s: got %q", test.name, why)
		}
	}
}
