package archivelogs

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// offloadFindings reports a member with OFFLOAD(NO), if the site relies on its archive logs.
func (p *planner) offloadFindings(log *archives.Log) []finding.Finding {
	m, ok := p.group.Member(log.Member)
	if !ok || !m.SkipsOffload() {
		return nil
	}
	required := log.Inventory.Required
	noted := slices.IndexFunc(required, func(r recovery.RequiredRange) bool { return r.Origin == recovery.OriginNote || r.Kind == recovery.Hold })
	object := m.Name
	var neededBy string
	switch window := p.request.Retention.RecoveryWindow; {
	case window > 0:
		neededBy = "the recovery window of " + humanize.Duration(window)
		object = finding.RecoveryWindow
	case noted >= 0:
		neededBy = required[noted].Source
	case log.Inventory.Requires(recovery.Structure) && p.reusesActiveLogsWithin(m, 2*p.request.Config.Duration(structureIntervalSetting)):
		neededBy = "the recovery of a structure"
	default:
		return nil
	}
	f := p.newFinding(finding.SegmentAtRisk, "%s has OFFLOAD(NO), so it writes no archive logs, and overwrites the log that %s needs", m.Name, neededBy)
	const offload = "Set OFFLOAD=YES in CSQ6LOGP, restart the member, and take new backups. For a test system that needs no such recovery, "
	if object != finding.RecoveryWindow {
		return []finding.Finding{f.About(object).WithRemedy(offload + "end the notes and holds.")}
	}
	f = f.About(object).WithRemedy(offload + "make the edit below, and end the notes and holds. " +
		"The page set backups of all its members are then not protected. If applies have kept the window, the edit applies only to later backups; " +
		"see docs/guides/backups.md#shorten-the-window.")
	return []finding.Finding{f.WithEdit(finding.Set(recovery.SettingWindow, "0s"))}
}

// reusesActiveLogsWithin reports whether all active logs of a member were begun within the given time.
func (p *planner) reusesActiveLogsWithin(m *zos.Member, limit time.Duration) bool {
	if m.BSDS == nil {
		return false
	}
	for _, active := range m.BSDS.Active[0] {
		if p.group.Observed.Sub(active.StartTime) > limit { // also one that was never used
			return false
		}
	}
	return true
}
