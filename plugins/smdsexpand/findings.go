package smdsexpand

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sizing"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/internal/recoverypoint"
)

// This file produces the findings about shared message data sets (SMDS) and their
// structures. A structure holds the shared queues of a z/OS queue-sharing group in
// memory, and offloads (moves) message data to its data sets on disk. It has one data set
// per member; that member, the owner, is the only one that writes to it.
//
// A data set expands when it is 90% full. Each expansion takes one or
// more extents, which are contiguous areas of disk, and their number is limited;
// growth.go has the details. The attribute DSEXPAND says whether the data set expands
// automatically, and EXPANDST whether an expansion has failed or reached the limit.
//
// The check methods return nothing; they add their findings to a findingList.

// findingList collects the findings of one plan.
type findingList struct {
	group string // name of the queue-sharing group
	list  []finding.Finding
}

// add adds a finding about a data set or structure.
func (fl *findingList) add(code finding.Code, object, format string, args ...any) {
	fl.list = append(fl.list, finding.New(code, "%s: %s: %s", fl.group, object, fmt.Sprintf(format, args...)))
}

// addResolved adds a finding about a failure that has since ended, and lowers its
// severity to warning.
func (fl *findingList) addResolved(code finding.Code, object, format string, args ...any) {
	fl.add(code, object, format, args...)
	fl.list[len(fl.list)-1].Severity = finding.Warning
}

// expandedAfter reports whether the data set's owner logged a successful expansion after
// the message e.
func (s *dataSetState) expandedAfter(e zos.Event) bool {
	return slices.ContainsFunc(s.events.expansions, func(later zos.Event) bool { return !e.At.IsZero() && later.At.After(e.At.Time) })
}

// checkDataSet adds a data set's findings and records their highest severity in s, which
// decides whether the data set is charted.
func (fl *findingList) checkDataSet(s *dataSetState, history seriesMap, g *zos.Group, c config) {
	before := len(fl.list)
	fl.checkAccess(s)
	fl.checkExpansions(s, history, g)
	fl.checkUsage(s, c)
	fl.checkExtents(s, c)
	fl.checkDemand(s, c)
	s.maxSeverity, s.hasFindings = finding.MaxSeverity(fl.list[before:])
	fl.checkBuffers(s, c) // not counted in the severity, because charts do not show buffers
}

// checkExpansions reports successful and failed expansions.
func (fl *findingList) checkExpansions(s *dataSetState, history seriesMap, g *zos.Group) {
	for _, e := range s.events.expansions {
		fl.add(finding.DataSetExpanded, dataSetKey(s.DataSet), "it expanded %s by %s pages to %s in all; %s", formatEventTime(e), formatNumber(e.Number("PAGES")), formatNumber(e.Number("TOTAL")), s.describeExtents())
	}
	// If no message reports an expansion, a higher extent count than in the last run
	// still reveals one.
	if previous, ok := history.lastBefore(zos.ExtentCount, s.DataSet, g.Observed); ok && s.headroom.known && len(s.events.expansions) == 0 && s.headroom.extents > previous.value {
		fl.add(finding.DataSetExpanded, dataSetKey(s.DataSet), "it had %d extents at %s and has %d now, although no expansion message was seen",
			previous.value, previous.at.Format("2006-01-02 15:04"), s.headroom.extents)
	}
	unresolvedFailures := 0
	for _, e := range s.events.failures {
		if s.expandedAfter(e) {
			fl.addResolved(finding.ExpansionFailed, dataSetKey(s.DataSet), "an expansion failed %s (%s); a later one succeeded", formatEventTime(e), e.ID)
			continue
		}
		unresolvedFailures++
		advice := expandAgainAdvice(s.DataSet)
		if e.ID == msgMaxExtents {
			advice = reallocateAdvice(s.DataSet)
		}
		fl.add(finding.ExpansionFailed, dataSetKey(s.DataSet), "an expansion failed %s (%s); %s", formatEventTime(e), e.ID, advice)
	}
	switch status := s.expandStatus(); {
	case unresolvedFailures > 0: // already reported from the console message
	case status == "FAILED":
		fl.add(finding.ExpansionFailed, dataSetKey(s.DataSet), "EXPANDST(FAILED); %s", expandAgainAdvice(s.DataSet))
	case status == "MAXIMUM":
		fl.add(finding.ExpansionFailed, dataSetKey(s.DataSet), "EXPANDST(MAXIMUM); %s", reallocateAdvice(s.DataSet))
	}
}

func (s *dataSetState) describeExtents() string {
	if !s.headroom.known {
		return "its extent count is unknown"
	}
	return fmt.Sprintf("it has %d of %d extents", s.headroom.extents, s.headroom.maxExtents)
}

// checkUsage reports a data set that is full or filling up, or whose automatic expansion
// is turned off.
func (fl *findingList) checkUsage(s *dataSetState, c config) {
	advice := ""
	if s.structure != nil {
		advice = offloadStateOf(*s.structure).raiseThresholdAdvice(s.Structure)
	}
	for _, e := range s.events.full {
		if s.percentUsed.Known && s.percentUsed.Value < sizing.ExpandPercent {
			fl.addResolved(finding.DataSetFull, dataSetKey(s.DataSet), "it became full %s (CSQE239I); now %d%% is in use", formatEventTime(e), s.percentUsed.Value)
			continue
		}
		fl.add(finding.DataSetFull, dataSetKey(s.DataSet), "%s", joinClauses("it became full "+formatEventTime(e)+" (CSQE239I)", advice))
	}
	blocker := s.expansionBlocker()
	switch {
	case !s.percentUsed.Known:
	case s.percentUsed.Value >= sizing.ExpandPercent && blocker != "":
		fl.add(finding.DataSetFull, dataSetKey(s.DataSet), "%s", joinClauses(fmt.Sprintf("%d%% is in use, and it cannot expand: %s", s.percentUsed.Value, blocker), advice))
		return
	case s.percentUsed.Value >= c.fullPercent:
		fl.add(finding.DataSetFilling, dataSetKey(s.DataSet), "%s", joinClauses(fmt.Sprintf("%d%% is in use", s.percentUsed.Value), s.describeNextExpansion()))
	}
	if s.expands == zos.No && s.expandStatus() != "FAILED" && s.expandStatus() != "MAXIMUM" {
		fl.add(finding.ExpansionOff, dataSetKey(s.DataSet), "DSEXPAND(NO); %s", alterSMDS(s.DataSet, "DSEXPAND(YES)"))
	}
}

// describeNextExpansion says how much the next expansion adds, or why there can be none.
// It returns "" if that is unknown.
func (s *dataSetState) describeNextExpansion() string {
	if blocker := s.expansionBlocker(); blocker != "" {
		return "it cannot expand: " + blocker
	}
	if !s.hasGrowth || !s.size.Known {
		return ""
	}
	increment := s.growth.NextIncrement(s.size.Value)
	text := fmt.Sprintf("the next expansion, at %d%%, adds %s", sizing.ExpandPercent, humanize.Bytes(increment))
	if s.growth.Secondary == 0 { // the secondary quantity is the configured size of an expansion
		text += ", a tenth of its size, since it has no secondary quantity"
	}
	return text
}

// checkExtents reports that few extents are left or that their number is unknown.
func (fl *findingList) checkExtents(s *dataSetState, c config) {
	switch {
	case s.NotCatalogued:
		fl.add(finding.DataSetExtentsUnknown, dataSetKey(s.DataSet), "%s was not found in the catalog", s.Name)
	case s.Catalog != nil && !s.headroom.known:
		fl.add(finding.DataSetExtentsUnknown, dataSetKey(s.DataSet), "the catalog entry of %s does not show an extent count", s.Name)
	case s.headroom.known && s.headroom.left <= c.fewExtents:
		fl.add(finding.DataSetExtentsLow, dataSetKey(s.DataSet), "%d extents left: %s; %s", s.headroom.left, s.describeExtentLimit(c.limits), reallocateAdvice(s.DataSet))
	}
}

func (s *dataSetState) describeExtentLimit(l limits) string {
	return fmt.Sprintf("it has %d of at most %d (%s), enough for %s", s.headroom.extents, s.headroom.maxExtents, s.headroom.extentLimitText, s.describeExpansionsLeft(l))
}

func (s *dataSetState) describeExpansionsLeft(l limits) string {
	fewest, most := s.headroom.minExpansions(l), s.headroom.maxExpansions(l)
	if fewest == most {
		return humanize.Count(most, "expansion")
	}
	return fmt.Sprintf("%d to %d expansions", fewest, most)
}

// checkDemand reports a data set that will need more space, according to the forecast or
// to the task's "expect" setting. The finding depends on whether the data set can grow
// that far.
func (fl *findingList) checkDemand(s *dataSetState, c config) {
	demand, ok := s.expectedDemand(c)
	switch {
	case !ok || !s.headroom.known:
	case demand.fits:
		fl.add(finding.ExpansionExpected, dataSetKey(s.DataSet), "%s; %s", demand, preallocateAdvice)
	default:
		reason := s.expansionBlocker()
		if reason == "" {
			reason = s.headroom.firstLimit(c.limits, s.growth, s.size.Value)
		}
		fl.add(finding.DataSetCapacityLow, dataSetKey(s.DataSet), "%s; its remaining extents allow %s (%s); %s", demand, s.describeExpansionsLeft(c.limits), reason, reallocateAdvice(s.DataSet))
	}
}

// checkBuffers reports a buffer pool that is too small or too large.
func (fl *findingList) checkBuffers(s *dataSetState, c config) {
	if resize, ok := s.pool.recommendResize(c.bufferStorage); ok {
		fl.add(finding.TooFewBuffers, dataSetKey(s.DataSet), "%s", s.bufferAdvice(resize))
	}
	if storage := s.pool.storage(); storage.Known && storage.Value > c.bufferStorage {
		fl.add(finding.BuffersTooLarge, dataSetKey(s.DataSet), "DSBUFS(%d) of %s each use %s, but buffer_storage allows %s",
			s.pool.buffers.Value, recoverypoint.BytesRoundedUp(s.pool.blockSize.Value), recoverypoint.BytesRoundedUp(storage.Value), recoverypoint.BytesRoundedUp(c.bufferStorage))
	}
}

// checkAccess reports a failed data set and members that cannot use it.
func (fl *findingList) checkAccess(s *dataSetState) {
	if s.hasFailed() {
		fl.add(finding.DataSetFailed, dataSetKey(s.DataSet), "STATUS(%s) ACCESS(%s)", s.Status, s.Access)
	} else if s.Access == "DISABLED" {
		fl.add(finding.DataSetUnavailable, dataSetKey(s.DataSet), "ACCESS(DISABLED)")
	}
	membersByStatus := map[string][]string{}
	var statuses []string
	for _, c := range s.Connections {
		if !c.IsUnusable() {
			continue
		}
		status := fmt.Sprintf("STATUS(%s) AVAIL(%s)", c.Status, c.Available)
		if membersByStatus[status] == nil {
			statuses = append(statuses, status)
		}
		membersByStatus[status] = append(membersByStatus[status], c.Member)
	}
	for _, status := range statuses {
		fl.add(finding.DataSetUnavailable, dataSetKey(s.DataSet), "%s on %s; after removing the cause, issue on each of them: START SMDSCONN(%s) CFSTRUCT(%s)",
			status, shortList(membersByStatus[status]), s.Owner, s.Structure)
	}
}

// findings returns the findings for all data sets, their structures and the group.
func findings(g *zos.Group, stateDir groupState, c config) []finding.Finding {
	fl := &findingList{group: g.Name}
	for _, s := range stateDir.dataSets {
		fl.checkDataSet(s, stateDir.history.seriesMap, g, c)
		if c.isListedInExpandAgain(s.DataSet) { // the task's expand_again setting asks to turn expansion on again
			if reason := s.whyNotEnableExpansion(); reason != "" {
				fl.add(finding.ExpansionOff, dataSetKey(s.DataSet), "it is listed in expand_again, but no command is issued: %s", reason)
			}
		}
	}
	for _, s := range stateDir.structures {
		fl.checkStructure(s, c)
	}
	fl.checkInactiveOwners(g, stateDir.dataSets)
	fl.checkHistory(stateDir.dataSets)
	fl.checkEmptyRefreshes(stateDir.emptyRefreshes)
	return fl.list
}

// structureState is a structure with totals over its data sets.
type structureState struct {
	*zos.Structure
	usedBytes        int64
	hasLargeSpaceMap bool    // a data set has small blocks and a space map (its index of free blocks) of several blocks
	outlook          outlook // forecast of the structure's usage
}

// describeNextRuleForecast describes when the next offload rule may take effect. A rule
// offloads messages above a certain size once the structure's usage reaches the rule's
// threshold; see offload.go. The result is "" if the forecast does not reach that
// threshold.
func (s structureState) describeNextRuleForecast(o offloadState) string {
	if o.next == nil || !s.outlook.hasForecast {
		return ""
	}
	earliest, _ := s.outlook.forecast.Reaches(float64(o.next.threshold))
	if earliest.IsZero() {
		return ""
	}
	return fmt.Sprintf("the forecast reaches that threshold by %s at the earliest (%s)", earliest.Format(time.RFC3339), s.outlook.forecast.Method)
}

// structureStates returns the structures that have data sets. dataSets must be sorted by
// structure.
func structureStates(dataSets []*dataSetState, history seriesMap, now time.Time, c config) []structureState {
	var list []structureState
	for _, s := range dataSets {
		if s.structure == nil {
			continue
		}
		if len(list) == 0 || list[len(list)-1].Name != s.Structure {
			list = append(list, structureState{Structure: s.structure, outlook: history.forecastStructure(*s.structure, now, c.horizon)})
		}
		last := &list[len(list)-1]
		last.usedBytes += s.usedBytes()
		last.hasLargeSpaceMap = last.hasLargeSpaceMap || exceedsOneMapBlock(s.blockSize, s.Usage.Data)
	}
	return list
}

// checkStructure reports a block size that is too small, offload rules that are or will
// soon be in effect, and data sets that are large enough to need more frequent backups.
func (fl *findingList) checkStructure(s structureState, c config) {
	if block := s.Defined.DSBlock; block.Known && block.Value < sizing.MinRecommendedBlockSize {
		text := "DSBLOCK(%dK) is below the recommended minimum of %dK; it cannot be changed once a data set has been opened"
		if s.hasLargeSpaceMap {
			text += "; the space map of one of its data sets exceeds one block"
		}
		fl.add(finding.BlockSizeSmall, s.Name, text, block.Value>>10, sizing.MinRecommendedBlockSize>>10)
	}
	offload := offloadStateOf(*s.Structure)
	switch {
	case offload.active != nil || offload.next != nil && offload.next.threshold-offload.percentUsed.Value <= c.offloadNear: // a rule is in effect, or the next is close
		fl.add(finding.OffloadRules, s.Name, "it is %d%% full; offloading %s; next rule: %s", offload.percentUsed.Value, offload.describeActive(), joinClauses(offload.describeNext(), s.describeNextRuleForecast(offload)))
	case offload.lacksRules(s.Defined):
		fl.add(finding.OffloadRules, s.Name, "it is %d%% full, and no rule offloads messages of up to 63 KB; issue ALTER CFSTRUCT(%s) %s", offload.percentUsed.Value, s.Name, defaultRules)
	case s.describeNextRuleForecast(offload) != "":
		fl.add(finding.OffloadRules, s.Name, "it is %d%% full; next rule: %s; %s", offload.percentUsed.Value, offload.describeNext(), s.describeNextRuleForecast(offload))
	}
	if s.usedBytes >= c.backupAdviceBytes && s.Defined.Recover == zos.Yes {
		fl.add(finding.BackupLarge, s.Name, "its data sets hold %s; %s", humanize.Bytes(s.usedBytes), describeLastBackup(s.Backup))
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
func (fl *findingList) checkInactiveOwners(g *zos.Group, dataSets []*dataSetState) {
	var names []string
	for _, s := range dataSets {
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
func (fl *findingList) checkHistory(dataSets []*dataSetState) {
	var names []string
	reason := ""
	for _, s := range dataSets {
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

// checkEmptyRefreshes reports, in one finding, the "extents refreshed" messages
// (CSQE219I) in which the number of added pages is zero or negative. They look like
// expansions, but the data set has not grown.
func (fl *findingList) checkEmptyRefreshes(refreshes []zos.Event) {
	if len(refreshes) == 0 {
		return
	}
	first, more := refreshes[0], ""
	if others := int64(len(refreshes) - 1); others > 0 {
		more = fmt.Sprintf(" (and %d more like it)", others)
	}
	fl.add(finding.DataSetExtentsRefreshed, first.Structure+"/"+first.Owner, "%s reported %s that %s pages were added%s; this is not an expansion",
		first.Member, formatEventTime(first), first.Values["PAGES"], more)
}

const notKnown = "not known"

func formatNumber(n zos.Number) string {
	if !n.Known {
		return notKnown
	}
	return strconv.FormatInt(n.Value, 10)
}

// shortList joins the first few names and counts the rest.
func shortList(names []string) string {
	const maxListed = 4
	if len(names) <= maxListed {
		return strings.Join(names, ", ")
	}
	return fmt.Sprintf("%s and %d more", strings.Join(names[:maxListed], ", "), len(names)-maxListed)
}
