package run

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
)

// With an external store, a segment is retained until the site has saved it, and that is
// not a failure. Required segments are never deleted, because mqhk could not restore
// them.
func TestExternalStore(t *testing.T) {
	s := newReadySite(t)
	external := func(order Order) Order {
		order.Stores = map[string]connect.Store{"vault": {Kind: "external"}}
		order.Keepers = map[string]store.Store{"vault": store.NewExternal("vault")}
		return order
	}
	before := s.receivers()
	rec, err := Run(t.Context(), external(s.options(connect.Apply, "fast-startup")))
	s.must(err)
	target := rec.Targets[0]
	if rec.Run.Outcome != Applied || len(target.Actions) > 0 || !hasFinding(target, finding.NotSaved) || rec.Totals.Hold == 0 || len(s.receivers()) != len(before) {
		t.Fatalf("%s, %v\n%s", rec.Run.Outcome, target.Findings, outcomes(target))
	}
	if got := target.Recovery.Outlook.Rebuild.Ready; got != "at once" {
		t.Errorf("media recovery readiness is %s", got)
	}
	// The site saves the two oldest.
	s.cl("CRTSAVF FILE(QGPL/SITE)", "SAVOBJ OBJ("+strings.Join(before[:2], " ")+") LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/SITE)")
	rec, err = Run(t.Context(), external(s.options(connect.Apply, "fast-startup")))
	s.must(err)
	if got := outcomes(rec.Targets[0]); rec.Run.Outcome != Applied || got != "delete "+before[0]+" done\ndelete "+before[1]+" done\n" {
		t.Errorf("%s\n%s", rec.Run.Outcome, got)
	}
}
