package run

import (
	"os"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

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
	if rec.Run.Outcome != record.Done || len(target.Actions) > 0 || !hasFinding(target, finding.NotSaved) || rec.Totals.Defer == 0 || len(fixture.receivers()) != len(before) {
		t.Fatalf("outcome %s, findings %v\n%s", rec.Run.Outcome, target.Findings, formatActions(target))
	}
	if got := target.Recovery.Readiness.MediaRecovery.State; got != "immediate" {
		t.Errorf("media recovery readiness is %s, want at once", got)
	}
	// The operator saves the two oldest receivers.
	fixture.runCommands("CRTSAVF FILE(QGPL/SITE)", "SAVOBJ OBJ("+strings.Join(before[:2], " ")+") LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/SITE)")
	rec, err = Run(t.Context(), withExternalStore(fixture.options(connect.Apply, "fast-startup")))
	fixture.must(err)
	if got := formatActions(rec.Targets[0]); rec.Run.Outcome != record.Done || got != "delete "+before[0]+" done\ndelete "+before[1]+" done\n" {
		t.Errorf("outcome %s, want applied with the two saved receivers deleted:\n%s", rec.Run.Outcome, got)
	}
}
