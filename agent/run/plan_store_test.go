package run

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/local"
	"github.com/mqhk/mqhk/agent/platform/multi"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/finding"
)

// runWithStrictStore runs a policy with a store that does not set same_filesystem, and so
// refuses to be on the log's file system, as it is in these tests. prefix is the command
// that MQ commands are run through, as for a container.
func (s *extentFixture) runWithStrictStore(mode connect.Mode, prefix []string) record.Record {
	s.t.Helper()
	strict, err := dirstore.New(dirstore.Config{Name: "vault", Path: s.storeDir})
	s.must(err)
	opts := s.options(mode, "saved")
	opts.Backends = map[string]store.Store{"vault": strict}
	dialer := multi.Dial(local.New(local.Settings{Bin: s.host.Bin, DataRoot: s.host.Root, Timeout: time.Minute, Prefix: prefix}))
	opts.Gate = connect.NewGate(mode, map[string]connect.Dialer{s.target.Name: connect.WithAgentState(dialer, AgentState{s.ledger, opts.Backends})})
	rec, err := Run(s.t.Context(), opts)
	s.must(err)
	return rec
}

// A plan reports a store that would reject its copies and counts the deletes that depend
// on them as waiting. An apply skips them, with a single finding.
func TestUnusableStoreIsReported(t *testing.T) {
	checkReported := func(target record.Target) {
		t.Helper()
		var messages []string
		for _, f := range target.Findings {
			if f.Code == finding.StoreUnsuitable {
				messages = append(messages, f.Text)
			}
		}
		if len(messages) != 1 || !strings.Contains(messages[0], "same file system as the log") {
			t.Errorf("findings %v, want one about the unusable store", target.Findings)
		}
		if target.Totals.Waiting != target.Totals.Delete || target.Totals.BytesWaiting != target.Totals.BytesFreed || target.Totals.Delete == 0 {
			t.Errorf("totals %+v", target.Totals)
		}
	}
	s := newExtentFixture(t, managerWithOlderRestartPoint())
	checkReported(s.runWithStrictStore(connect.Plan, nil).Targets[0])
	applied := s.runWithStrictStore(connect.Apply, nil).Targets[0]
	checkReported(applied)
	if got, want := extentOutcomes(applied), forExtents(100, 111, "archive N skipped", "delete N skipped"); got != want {
		t.Errorf("actions\n%s\nwant\n%s", got, want)
	}
	s.checkExtents(100, 130)
	if entries, err := os.ReadDir(s.storeDir); err == nil {
		t.Errorf("the store was made: %v", entries)
	}

	// With a command prefix the log may be in a container. Its file system is then
	// unknown, so nothing is reported.
	for _, f := range s.runWithStrictStore(connect.Plan, []string{"env"}).Targets[0].Findings {
		if f.Code == finding.StoreUnsuitable {
			t.Errorf("in a container: %s", f.Text)
		}
	}
}

// A store that other users can access is reported as a problem of the store, with the
// remedy, and not as missing data from the target.
func TestStoreWithOpenPermissions(t *testing.T) {
	s := newExtentFixture(t, managerWithOlderMediaPoint())
	s.apply("fast-startup")
	s.must(os.Chmod(s.storeDir, 0o755))
	target := s.run(connect.Plan, "fast-startup").Targets[0]
	message := ""
	for _, f := range target.Findings {
		switch f.Code {
		case finding.StoreUnreadable:
			message = f.Text
		case finding.ResponseInvalid:
			t.Errorf("reported as a problem of the target: %s", f.Text)
		}
	}
	if !strings.Contains(message, "vault") || !strings.Contains(message, "change it to 0700") || len(target.Actions) != 0 {
		t.Errorf("%q, actions %s", message, extentOutcomes(target))
	}
	s.must(os.Chmod(s.storeDir, 0o700))
	if target := s.run(connect.Plan, "fast-startup").Targets[0]; hasCriticalFinding(target) {
		t.Errorf("findings %v", target.Findings)
	}
}

// With an external store, the operator's own backup makes the copies. A segment is
// retained until that backup has saved it, which is not a failure. Required segments are
// never deleted, because mqhk could not restore them.
func TestExternalStore(t *testing.T) {
	s := newDeletableFixture(t)
	withExternalStore := func(opts Options) Options {
		opts.Stores = map[string]connect.Store{"vault": {Kind: "external"}}
		opts.Backends = map[string]store.Store{"vault": store.NewExternal("vault")}
		return opts
	}
	before := s.receivers()
	rec, err := Run(t.Context(), withExternalStore(s.options(connect.Apply, "fast-startup")))
	s.must(err)
	target := rec.Targets[0]
	if rec.Run.Outcome != Applied || len(target.Actions) > 0 || !hasFinding(target, finding.NotSaved) || rec.Totals.Hold == 0 || len(s.receivers()) != len(before) {
		t.Fatalf("outcome %s, findings %v\n%s", rec.Run.Outcome, target.Findings, formatActions(target))
	}
	if got := target.Recovery.Outlook.MediaRecovery.Ready; got != "at once" {
		t.Errorf("media recovery readiness is %s", got)
	}
	// The operator saves the two oldest receivers.
	s.runCommands("CRTSAVF FILE(QGPL/SITE)", "SAVOBJ OBJ("+strings.Join(before[:2], " ")+") LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/SITE)")
	rec, err = Run(t.Context(), withExternalStore(s.options(connect.Apply, "fast-startup")))
	s.must(err)
	if got := formatActions(rec.Targets[0]); rec.Run.Outcome != Applied || got != "delete "+before[0]+" done\ndelete "+before[1]+" done\n" {
		t.Errorf("outcome %s\n%s", rec.Run.Outcome, got)
	}
}
