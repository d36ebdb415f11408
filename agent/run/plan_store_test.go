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
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// This file tests plans whose store is unusable or external. See extents_fixture_test.go
// and journal_fixture_test.go for the fixtures and their policies. forExtents(100, 101,
// "delete N done") stands for "delete 100 done, delete 101 done".

// runWithStrictStore runs a policy with a store that does not set same_filesystem. Such a
// store refuses to be on the log's file system, which is where all test directories are.
// If prefix is set, MQ commands are run through that command, as for a container.
func (s *extentFixture) runWithStrictStore(mode connect.Mode, prefix []string) record.Record {
	s.t.Helper()
	if len(prefix) > 0 {
		testrun.Linux(s.t)
	}
	strict, err := dirstore.New(dirstore.Config{Name: "vault", Path: s.storeDir})
	s.must(err)
	opts := s.options(mode, "saved")
	opts.Backends = map[string]store.Store{"vault": strict}
	dialer := multi.Dial(local.New(local.Settings{Bin: s.host.Bin, DataRoot: s.host.Root, Timeout: time.Minute, Prefix: prefix}))
	opts.Gate = connect.NewGate(mode, map[string]connect.Dialer{s.target.Name: connect.WithAgentState(dialer, AgentState{Ledger: s.ledger, Stores: opts.Backends})})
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
			if f.Code == finding.StoreUnusable {
				messages = append(messages, f.Message)
			}
		}
		if len(messages) != 1 || !strings.Contains(messages[0], "same file system as the log") {
			t.Errorf("findings %v, want one about the unusable store", target.Findings)
		}
		if target.Totals.Waiting != target.Totals.Delete || target.Totals.BytesWaiting != target.Totals.BytesFreed || target.Totals.Delete == 0 {
			t.Errorf("totals %+v, want all deletes counted as waiting", target.Totals)
		}
	}
	fixture := newExtentFixture(t, managerWithOlderRestartPoint())
	checkReported(fixture.runWithStrictStore(connect.Plan, nil).Targets[0])
	applied := fixture.runWithStrictStore(connect.Apply, nil).Targets[0]
	checkReported(applied)
	if got, want := extentOutcomes(applied), forExtents(100, 111, "archive N skipped", "delete N skipped"); got != want {
		t.Errorf("actions\n%s\nwant\n%s", got, want)
	}
	fixture.checkExtents(100, 130) // no extent was deleted
	if entries, err := os.ReadDir(fixture.storeDir); err == nil {
		t.Errorf("the store's directory was created, with entries %v", entries)
	}

	// With a command prefix the log may be in a container. Its file system is then
	// unknown, so nothing is reported.
	for _, f := range fixture.runWithStrictStore(connect.Plan, []string{"env"}).Targets[0].Findings {
		if f.Code == finding.StoreUnusable {
			t.Errorf("with a command prefix: unexpected finding %s", f.Message)
		}
	}
}

// A store that other users can access is reported as a problem of the store, with the
// remedy, and not as missing data from the target.
func TestStoreWithOpenPermissions(t *testing.T) {
	testrun.Unix(t) // file modes
	fixture := newExtentFixture(t, managerWithOlderMediaPoint())
	fixture.apply("fast-startup")
	fixture.must(os.Chmod(fixture.storeDir, 0o755))
	target := fixture.run(connect.Plan, "fast-startup").Targets[0]
	message := ""
	for _, f := range target.Findings {
		switch f.Code {
		case finding.StoreUnreadable:
			message = f.Message
		case finding.ResponseInvalid:
			t.Errorf("reported as a problem of the target: %s", f.Message)
		}
	}
	if !strings.Contains(message, "vault") || !strings.Contains(message, "change it to 0700") || len(target.Actions) != 0 {
		t.Errorf("finding %q, actions %s; want the store and the remedy named, and no actions", message, extentOutcomes(target))
	}
	fixture.must(os.Chmod(fixture.storeDir, 0o700))
	if target := fixture.run(connect.Plan, "fast-startup").Targets[0]; hasCriticalFinding(target) {
		t.Errorf("findings %v, want no critical one after the permissions were corrected", target.Findings)
	}
}

// With an external store, the operator's own backup makes the copies. A segment is
// retained until that backup has saved it, which is not a failure. Required segments are
// never deleted, because mqhk could not restore them.
func TestExternalStore(t *testing.T) {
	fixture := newDeletableFixture(t)
	withExternalStore := func(opts Options) Options {
		opts.Stores = map[string]connect.Store{"vault": {Kind: "external"}}
		opts.Backends = map[string]store.Store{"vault": store.NewExternal("vault")}
		return opts
	}
	before := fixture.receivers()
	rec, err := Run(t.Context(), withExternalStore(fixture.options(connect.Apply, "fast-startup")))
	fixture.must(err)
	target := rec.Targets[0]
	if rec.Run.Outcome != Done || len(target.Actions) > 0 || !hasFinding(target, finding.NotSaved) || rec.Totals.Defer == 0 || len(fixture.receivers()) != len(before) {
		t.Fatalf("outcome %s, findings %v\n%s", rec.Run.Outcome, target.Findings, formatActions(target))
	}
	if got := target.Recovery.Readiness.MediaRecovery.State; got != "immediate" {
		t.Errorf("media recovery readiness is %s, want at once", got)
	}
	// The operator saves the two oldest receivers.
	fixture.runCommands("CRTSAVF FILE(QGPL/SITE)", "SAVOBJ OBJ("+strings.Join(before[:2], " ")+") LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/SITE)")
	rec, err = Run(t.Context(), withExternalStore(fixture.options(connect.Apply, "fast-startup")))
	fixture.must(err)
	if got := formatActions(rec.Targets[0]); rec.Run.Outcome != Done || got != "delete "+before[0]+" done\ndelete "+before[1]+" done\n" {
		t.Errorf("outcome %s, want applied with the two saved receivers deleted:\n%s", rec.Run.Outcome, got)
	}
}
