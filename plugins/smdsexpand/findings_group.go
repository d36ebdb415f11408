package smdsexpand

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/internal/humanize"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// findings returns the findings for all data sets, their structures and the group.
func findings(g *zos.Group, state groupState, c config) []finding.Finding {
	fl := &findingList{group: g.Name}
	for _, s := range state.dataSets {
		fl.checkDataSet(s, state.history.series, g, c)
		if c.mayExpand(s.DataSet) {
			if reason := s.whyNotEnableExpansion(); reason != "" {
				fl.add(finding.ExpansionOff, dataSetKey(s.DataSet), "it is listed in expand_again, but no command is issued: %s", reason)
			}
		}
	}
	for _, s := range state.structures {
		fl.checkStructure(s, c)
	}
	fl.checkInactiveOwners(g, state.dataSets)
	fl.checkHistory(state.dataSets)
	fl.checkEmptyRefreshes(state.emptyRefreshes)
	return fl.list
}

// structureState is a structure with totals over its data sets.
type structureState struct {
	*zos.Structure
	bytes            int64
	hasLargeSpaceMap bool // see exceedsOneMapBlock
	outlook          outlook
}

// forecastNextRule describes when the next offload rule may take effect, or returns "" if
// not within the forecast horizon.
func (s structureState) forecastNextRule(o offload) string {
	if o.next == nil || !s.outlook.hasForecast {
		return ""
	}
	earliest, _ := s.outlook.forecast.Reaches(float64(o.next.threshold))
	if earliest.IsZero() {
		return ""
	}
	return fmt.Sprintf("the forecast reaches that threshold by %s at the earliest (%s)", earliest.Format(time.RFC3339), s.outlook.forecast.Method)
}

// structureStates returns the structures that have data sets. all must be sorted by
// structure.
func structureStates(all []*dataSetState, history series, now time.Time, c config) []structureState {
	var list []structureState
	for _, s := range all {
		if s.structure == nil {
			continue
		}
		if len(list) == 0 || list[len(list)-1].Name != s.Structure {
			list = append(list, structureState{Structure: s.structure, outlook: history.forecastStructure(*s.structure, now, c.horizon)})
		}
		last := &list[len(list)-1]
		last.bytes += s.usedBytes()
		last.hasLargeSpaceMap = last.hasLargeSpaceMap || exceedsOneMapBlock(s.blockSize, s.Usage.Data)
	}
	return list
}

func (fl *findingList) checkStructure(s structureState, c config) {
	if block := s.Defined.DSBlock; block.Known && block.Value < minBlockSize {
		text := "DSBLOCK(%dK) is below the recommended minimum of %dK; it cannot be changed once a data set has been opened"
		if s.hasLargeSpaceMap {
			text += "; the space map of one of its data sets exceeds one block"
		}
		fl.add(finding.BlocksSmall, s.Name, text, block.Value>>10, minBlockSize>>10)
	}
	o := offloadOf(*s.Structure)
	switch {
	case o.active != nil || o.next != nil && o.next.threshold-o.percentUsed.Value <= c.offloadNear:
		fl.add(finding.OffloadRules, s.Name, "it is %d%% full; offloading %s; next rule: %s", o.percentUsed.Value, o.describeActive(), joinClauses(o.describeNext(), s.forecastNextRule(o)))
	case o.lacksRules(s.Defined):
		fl.add(finding.OffloadRules, s.Name, "it is %d%% full, and no rule offloads messages of up to 63 KB; issue ALTER CFSTRUCT(%s) %s", o.percentUsed.Value, s.Name, defaultRules)
	case s.forecastNextRule(o) != "":
		fl.add(finding.OffloadRules, s.Name, "it is %d%% full; next rule: %s; %s", o.percentUsed.Value, o.describeNext(), s.forecastNextRule(o))
	}
	if s.bytes >= c.backupData && s.Defined.Recover == zos.Yes {
		fl.add(finding.BackupCarries, s.Name, "its data sets hold %s; %s", humanize.Bytes(s.bytes), describeLastBackup(s.Backup))
	}
}

func describeLastBackup(b zos.Backup) string {
	switch {
	case !b.Known:
		return "its last backup is unknown"
	case !b.Taken():
		return "it was never backed up"
	}
	return "it was last backed up at " + b.EndedAt.String() + ", " + formatNumber(b.SizeMB) + " MB"
}

// checkInactiveOwners reports the data sets whose usage is unknown because their owner is
// not running. Active owners that do not respond are reported by core/observe/zos.
func (fl *findingList) checkInactiveOwners(g *zos.Group, all []*dataSetState) {
	var names []string
	for _, s := range all {
		if m, ok := g.Member(s.Owner); !s.Usage.Known && (!ok || m.Status != zos.MemberActive) {
			names = append(names, dataSetKey(s.DataSet))
		}
	}
	if len(names) > 0 {
		fl.add(finding.NotChecked, shortList(names), "usage is unknown: only an active owner reports it")
	}
}

// checkHistory reports, in one finding, the data sets with too little history for a
// forecast.
func (fl *findingList) checkHistory(all []*dataSetState) {
	var names []string
	reason := ""
	for _, s := range all {
		if s.outlook.lacksHistory {
			names, reason = append(names, dataSetKey(s.DataSet)), s.outlook.reason
		}
	}
	switch len(names) {
	case 0:
	case 1:
		fl.add(finding.TooLittleHistory, names[0], "%s", reason)
	default:
		fl.add(finding.TooLittleHistory, shortList(names), "%d data sets have too little history for a forecast", len(names))
	}
}

// checkEmptyRefreshes reports, in one finding, CSQE219I messages with zero or negative
// pages added.
func (fl *findingList) checkEmptyRefreshes(refreshes []zos.Event) {
	if len(refreshes) == 0 {
		return
	}
	first, more := refreshes[0], ""
	if others := int64(len(refreshes) - 1); others > 0 {
		more = fmt.Sprintf(" (and %d more like it)", others)
	}
	fl.add(finding.ExtentsRefreshed, first.Structure+"/"+first.Owner, "%s reported %s that %s pages were added%s; this is not an expansion",
		first.Member, formatEventTime(first), first.Values["PAGES"], more)
}
