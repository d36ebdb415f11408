package service

import (
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/archive"
	"github.com/mqhk/mqhk/policies"
)

// A change freeze of one instance goes on after a failover. That of a clone does not count.
func TestBlackoutOfOtherInstance(t *testing.T) {
	file := filepath.Join(t.TempDir(), "policy.hcl")
	text := `
policy "night" {
  mode = "apply"
  task "archive" "extents" {
    targets  = ["multiplatforms/pod1"]
    strategy = "conservative"
  }
}
policy "frozen" {
  mode = "apply"
  schedule {
    cron     = "0 2 * * *"
    timezone = "UTC"
    blackout {
      from = "2026-01-01"
      to   = "2026-01-07"
    }
  }
  task "archive" "extents" {
    targets  = ["multiplatforms/pod0"]
    strategy = "conservative"
  }
}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	svc := &Service{Builtins: Builtins{archive.Name: {Plugin: archive.Plugin{}, Allow: policies.Actions(policies.AllowDelete)}}}
	config, err := policies.Load(svc.Checks(), file)
	if err != nil {
		t.Fatal(err)
	}
	l, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger"), ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	sess := &Session{Service: svc, Config: config}
	sess.state.Ledger = l
	target := mq.Target{Name: "pod1", Manager: "QM1", Platform: mq.Multiplatforms}
	task := tasksOn(target, config.Policies...)[0]

	for _, test := range []struct {
		name        string
		peer        record.Peer
		day         int
		wantObjects bool
	}{
		{"instance in its blackout", record.Peer{QMID: "id"}, 3, true},
		{"instance after its blackout", record.Peer{QMID: "id"}, 9, false},
		{"clone in its blackout", record.Peer{QMID: "id", IsClone: true}, 3, false},
	} {
		if err := l.UpdateWatch(t.Context(), "pod1", func(w *record.Watch) { w.SetPeer("pod0", test.peer) }); err != nil {
			t.Fatal(err)
		}
		why, err := sess.Objection(t.Context(), "night", task, nil, target, time.Date(2026, 1, test.day, 2, 0, 0, 0, time.UTC))
		if err != nil || (why != "") != test.wantObjects {
			t.Errorf("%s: got the objection %q and the error %v", test.name, why, err)
		}
	}
}
