package account

import (
	"slices"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/recovery"
)

// CurrentReadiness returns which recoveries can start if nothing is deleted.
func CurrentReadiness(inventories []recovery.Inventory) record.Readiness {
	return WorstReadiness(currentRecoverability(inventories))
}

// recoverabilityOf returns the recoverability of each queue manager of a decision.
func recoverabilityOf(decision recovery.Decision) []recovery.Recoverability {
	perManager := make([]recovery.Recoverability, len(decision.Managers))
	for i, manager := range decision.Managers {
		perManager[i] = manager.Recoverability
	}
	return perManager
}

// currentRecoverability returns the recoverability of each queue manager if nothing is deleted. The
// zero retention rule keeps all segments.
func currentRecoverability(inventories []recovery.Inventory) []recovery.Recoverability {
	return recoverabilityOf(recovery.Decide(inventories, recovery.RetentionRule{}))
}

// WorstReadiness returns the worst recoverability of several queue managers, separately for each
// kind of recovery. Only an impossible recovery is worse than an unknown one.
func WorstReadiness(all []recovery.Recoverability) record.Readiness {
	bestFirst := []recovery.Readiness{recovery.Immediate, recovery.RestoreFirst, recovery.ReadinessUnknown, recovery.Impossible}
	var worst [3]recovery.Recovery
	for i, o := range all {
		for kind, r := range []recovery.Recovery{o.Restart, o.Media, o.StartupDamage} {
			if i == 0 || slices.Index(bestFirst, r.Readiness) > slices.Index(bestFirst, worst[kind].Readiness) {
				worst[kind] = r
			}
		}
	}
	return record.Readiness{Restart: scenarioRecord(worst[0]), MediaRecovery: scenarioRecord(worst[1]), StartupDamage: scenarioRecord(worst[2])}
}

func scenarioRecord(r recovery.Recovery) record.Scenario {
	return record.Scenario{
		State: r.Readiness.String(), Required: r.Total, OnSystem: r.OnSystem, InStore: r.InStore,
		Missing: r.Missing, First: r.First, Last: r.Last,
	}
}
