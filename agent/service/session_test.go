package service

import (
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/policies"
)

// The retention rule of a task constrains other runs if the task is in mode apply and matches
// the target. It needs neither a schedule nor the permission to delete.
func TestRetentionConstraints(t *testing.T) {
	file := filepath.Join(t.TempDir(), "site.hcl")
	text := `
policy "night" {
  mode = "apply"
  schedule {
    cron     = "0 2 * * *"
    timezone = "Europe/Berlin"
  }
  task "journal" "orders" {
    targets  = ["ibmi/ORDERS"]
    strategy = "conservative"
  }
  task "journal" "watched" {
    targets  = ["ibmi/*"]
    strategy = "fast-startup"
    mode = "plan"
    schedule {
      cron     = "@daily"
      timezone = "UTC"
    }
  }
  task "journal" "deletes-none" {
    targets  = ["ibmi/STOCK"]
    strategy = "conservative"
    allow    = ["command:CHGJRN", "archive", "alert"]
  }
}
policy "by-hand" {
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
  task "journal" "cron" {
    targets  = ["ibmi/CRON"]
    strategy = "conservative"
    mode     = "apply"
  }
}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	deletingPlugin := Builtin{Plugin: journal.Plugin{}, Allow: policies.Actions(policies.AllowArchive, policies.AllowDelete)}
	checks := (&Service{Builtins: Builtins{journal.Name: deletingPlugin}}).Checks()
	config, err := policies.Load(checks, file)
	if err != nil {
		t.Fatal(err)
	}
	sess := &Session{Service: &Service{Log: slog.New(slog.DiscardHandler)}, Config: config}
	options := sess.RunOptions(connect.Apply)
	for name, want := range map[string]string{"ORDERS": "night", "STOCK": "night", "CRON": "by-hand", "PAY": ""} {
		got := ""
		for _, c := range options.Constraints(mq.Target{Name: name, Platform: mq.IBMi}) {
			got += c.Policy
		}
		if got != want {
			t.Errorf("the constraints on %s are from %q, want %q", name, got, want)
		}
	}
}

// A policy that extends a bundled one constrains other runs by its own mode and targets.
func TestRetentionConstraintsOfExtendingPolicy(t *testing.T) {
	file := filepath.Join(t.TempDir(), "policy.hcl")
	text := `
policy "live" {
  extends = "conservative"
  mode    = "apply"
  targets = ["ORDERS"]
}
policy "trial" {
  extends = "aggressive"
}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	config, err := policies.Load(policies.Checks{Allow: map[string]policies.Capabilities{journal.Name: policies.Actions(policies.AllowDelete)}}, file)
	if err != nil {
		t.Fatal(err)
	}
	constraints := (&Session{Config: config}).retentionConstraints
	if got := constraints(mq.Target{Name: "ORDERS", Platform: mq.IBMi}); len(got) != 1 || got[0].Policy != "live" || got[0].Rule.Strategy != recovery.Conservative {
		t.Errorf("constraints on ORDERS: %+v, want one conservative constraint of policy live", got)
	}
	if got := constraints(mq.Target{Name: "PAY", Platform: mq.IBMi}); len(got) != 0 {
		t.Errorf("constraints on PAY: %+v, want none", got)
	}
}
