package account

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/internal/guard"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Readiness says whether a kind of recovery can start immediately ("immediate"), needs
// archived segments to be restored first, or is impossible. For each kind of recovery,
// the readiness found after a run is compared with the one that the policy guarantees. A
// better or unknown readiness is not a violation.
func TestGuaranteeViolation(t *testing.T) {
	const atOnce, restoreFirst, impossible = "immediate", "restore-first", "impossible"
	tests := []struct {
		guaranteed, found [3]string // restart, media recovery, damaged startup object
		want              string
	}{
		{[3]string{atOnce, atOnce, atOnce}, [3]string{atOnce, atOnce, atOnce}, ""},
		{[3]string{atOnce, atOnce, restoreFirst}, [3]string{atOnce, atOnce, atOnce}, ""},
		{[3]string{restoreFirst, restoreFirst, restoreFirst}, [3]string{restoreFirst, atOnce, restoreFirst}, ""},
		{[3]string{atOnce, atOnce, atOnce}, [3]string{"unknown", "unknown", "unknown"}, ""},
		{[3]string{"unknown", "unknown", "unknown"}, [3]string{restoreFirst, impossible, restoreFirst}, ""},
		{[3]string{atOnce, atOnce, restoreFirst}, [3]string{restoreFirst, atOnce, restoreFirst}, `restart: the policy guarantees "immediate", but it is now "restore-first"`},
		{[3]string{atOnce, atOnce, atOnce}, [3]string{atOnce, restoreFirst, atOnce}, `media recovery: the policy guarantees "immediate"`},
		{[3]string{atOnce, atOnce, atOnce}, [3]string{atOnce, atOnce, restoreFirst}, `restart with a damaged startup object: the policy guarantees "immediate"`},
		{[3]string{restoreFirst, restoreFirst, restoreFirst}, [3]string{restoreFirst, impossible, restoreFirst}, `media recovery: the policy guarantees "restore-first", but it is now "impossible"`},
	}
	for _, test := range tests {
		guarantee := record.Guarantee{Restart: test.guaranteed[0], MediaRecovery: test.guaranteed[1], StartupDamage: test.guaranteed[2]}
		var found record.Readiness
		found.Restart.State, found.MediaRecovery.State, found.StartupDamage.State = test.found[0], test.found[1], test.found[2]
		if got := guaranteeViolation(guarantee, found); (got == "") != (test.want == "") || !strings.HasPrefix(got, test.want) {
			t.Errorf("guaranteed %v, found %v: %q, want %q", test.guaranteed, test.found, got, test.want)
		}
	}
}

// extentInventory returns a log of six extents. The media recovery point is in the third.
func extentInventory() recovery.Inventory {
	inv := decisionOf("a:keep b:keep c:keep d:keep e:keep f:keep").Managers[0].Inventory
	inv.Segments[5].State = recovery.Current
	inv.Required = []recovery.RequiredRange{{Kind: recovery.Restart, From: 5}, {Kind: recovery.Media, From: 3}}
	return inv
}

// The record of a queue-sharing group has the readiness of its worst member, wherever that
// member is listed and whether or not the plan is blocked.
func TestGroupRecoverabilityIsTheWorst(t *testing.T) {
	healthy := extentInventory()
	damaged := extentInventory()
	unknown := extentInventory()
	damaged.Segments[2].State = recovery.Absent // holds the media recovery point
	unknown.Required = unknown.Required[:1]     // has no media recovery point
	for i, test := range []struct {
		members []recovery.Inventory
		want    recovery.Readiness
	}{
		{[]recovery.Inventory{healthy, healthy}, recovery.Immediate},
		{[]recovery.Inventory{damaged, healthy}, recovery.Impossible},
		{[]recovery.Inventory{unknown, healthy}, recovery.ReadinessUnknown},
		{[]recovery.Inventory{unknown, damaged, unknown, healthy}, recovery.Impossible},
	} {
		plan := sdk.Plan{Decision: recovery.Decide(test.members, recovery.RetentionRule{Strategy: recovery.Conservative})}
		for _, checked := range []guard.Result{{Plan: plan}, guard.Result{Plan: plan}.Block(finding.New(finding.FirstRun, "first run"))} {
			round := NewRound(guard.Task{}, checked, test.members)
			if got := round.Recovery.Readiness.MediaRecovery.State; got != test.want.String() {
				t.Errorf("case %d, blocked %t: media recovery is %q, want %q", i, checked.IsBlocked(), got, test.want)
			}
		}
	}
}
