package archivelogs

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Kinds of report object.
const (
	kindArchives = "archives" // summary for the whole group
	kindLog      = "log"      // one member's log
)

var strategyDescriptions = map[recovery.Strategy]string{
	recovery.Conservative: "keeps all log needed for recovery and one more page set backup than " +
		"the site retains; older archive logs are eligible for deletion",
	recovery.FastStartup: "keeps all log needed for recovery and one more page set backup than the site " +
		"retains; older archive logs are migrated by DFSMShsm, not deleted",
	recovery.Aggressive: "keeps all log needed for recovery and only the page set backups that " +
		"the site retains; older archive logs are eligible for deletion",
}

// dataSetCount is a number of data sets and their total size.
type dataSetCount struct {
	count int
	bytes int64
}

func (t *dataSetCount) add(bytes int64) {
	t.count++
	t.bytes += bytes
}

func (t dataSetCount) String() string {
	return fmt.Sprintf("%s, %s", humanize.Count(t.count, "data set"), humanize.Bytes(t.bytes))
}

// countDataSets counts the data sets of a log that this run deletes or migrates (pruned),
// and those that it keeps although recovery does not need them (unneeded).
func (p *planner) countDataSets(logIndex int) (pruned, unneeded dataSetCount) {
	m := &p.decision.Managers[logIndex]
	for i, verdict := range m.Verdicts {
		s := &m.Inventory.Segments[i]
		dataSet := p.facts.Logs[logIndex].DataSet(i)
		switch {
		case verdict.Kind == recovery.Delete || verdict.Kind == recovery.Archive:
			pruned.add(s.Bytes)
		// Copy is 0 for an entry that stands for the active logs or for a gap in the log.
		case s.State != recovery.Absent && s.State != recovery.BSDSCopy && dataSet.Copy > 0 && !dataSet.Needed:
			unneeded.add(s.Bytes)
		}
	}
	return pruned, unneeded
}

// objects returns the group summary followed by one object per member.
func (p *planner) objects() []sdk.Object {
	summary := sdk.Object{Kind: kindArchives, Name: p.group.Name, Attributes: attributeMap{}}
	all := []sdk.Object{summary}
	var pruned, unneeded dataSetCount
	for i := range p.facts.Logs {
		logPruned, logUnneeded := p.countDataSets(i)
		pruned.count += logPruned.count
		pruned.bytes += logPruned.bytes
		unneeded.count += logUnneeded.count
		unneeded.bytes += logUnneeded.bytes
		all = append(all, p.logObject(i, logPruned, logUnneeded))
	}
	summary.Verdict = p.verdict(pruned)
	summary.Reason = "mqhk runs the statements only if the task opts in (allow); --format script prints them as jobs"
	if i := slices.IndexFunc(p.findings, func(f finding.Finding) bool { return f.BlocksDeletion }); i >= 0 && pruned.count == 0 {
		summary.Reason = recovery.BlockedPrefix + p.findings[i].Message
	}
	attrs := attributeMap(summary.Attributes)
	attrs.add("strategy", cmp.Or(p.request.Retention.Strategy.String(), "none"))
	attrs.add("strategy_description", strategyDescriptions[p.request.Retention.Strategy])
	if p.logCopy > 0 {
		attrs.add("log_copy", fmt.Sprintf("copy %d", p.logCopy))
	}
	attrs.add("eligible", pruned.String())
	attrs.add("unneeded_kept", unneeded.String())
	all[0] = summary
	return all
}

// verdict returns the verdict of a report object: nothing is pruned ("keep"), or
// data sets are eligible for migration ("migrate") or for deletion ("delete").
func (p *planner) verdict(pruned dataSetCount) string {
	switch {
	case pruned.count == 0:
		return "keep"
	case p.migrates():
		return "migrate"
	}
	return "delete"
}

// attributeMap holds the attributes of a report object. Empty values are omitted.
type attributeMap map[string]string

func (m attributeMap) add(name, value string) {
	if value != "" {
		m[name] = value
	}
}

// logObject returns the report object for the log with index logIndex.
func (p *planner) logObject(logIndex int, pruned, unneeded dataSetCount) sdk.Object {
	log := &p.facts.Logs[logIndex]
	attrs := attributeMap{}
	object := sdk.Object{Kind: kindLog, Name: log.Member, Attributes: attrs, Verdict: p.verdict(pruned)}
	attrs.add("eligible", pruned.String())
	attrs.add("unneeded_kept", unneeded.String())
	// The BSDS has room for a limited number of archive logs and then overwrites the
	// oldest entry. lifetime estimates how long an entry lasts.
	lifetime := p.bsdsLifetimes[logIndex]
	if lifetime.Capacity.Known {
		attrs.add("bsds_capacity", strconv.FormatInt(lifetime.Capacity.Value, 10))
	}
	if lifetime.RateKnown {
		attrs.add("archives_a_day", perDay(lifetime.PerHour))
	}
	attrs.add("bsds_lifetime", lifetime.formatLifetime())
	if lifetime.hasBackup {
		attrs.add("oldest_backup", lifetime.oldestBackup)
	}
	rbaWidth := bsds.Width6
	if m, ok := p.group.Member(log.Member); ok {
		attrs.add("restart", m.Usage.Restart.String())
		if m.Usage.HasOffline {
			attrs.add("restart_offline", m.Usage.RestartOffline.String())
		}
		if m.BSDS != nil {
			rbaWidth = addInventoryAttributes(attrs, m.BSDS)
		}
	}
	if len(log.Inventory.Required) > 0 {
		oldest := slices.MinFunc(log.Inventory.Required, func(a, b recovery.RequiredRange) int { return cmp.Compare(a.From, b.From) })
		attrs.add("needed_from", formatRBA(oldest.From, rbaWidth))
		attrs.add("needed_by", describeRange(oldest))
	} else {
		object.Reason = "the start of the required range is unknown"
	}
	return object
}

// addInventoryAttributes adds the number of archive logs in a BSDS, and the oldest and
// newest of them, to attrs. It returns the width of the log positions (RBAs) in that BSDS,
// which is 6 or 8 bytes.
func addInventoryAttributes(attrs attributeMap, report *bsds.Report) bsds.Width {
	width := cmp.Or(report.HighestWritten.Width(), bsds.Width6)
	for logCopy := 1; logCopy <= bsds.Copies; logCopy++ {
		inventory := report.Inventory(logCopy)
		attrs.add(fmt.Sprintf("archives_copy_%d", logCopy), strconv.Itoa(inventory.Entries))
		// The oldest and newest archive logs are shown for copy 1 only.
		if inventory.Entries == 0 || logCopy > 1 {
			continue
		}
		width = inventory.Newest.Start.Width()
		attrs.add("oldest_archive", describeDataSet(inventory.Oldest))
		attrs.add("newest_archive", describeDataSet(inventory.Newest))
	}
	return width
}

// describeDataSet returns a log data set's name, start RBA and start time.
func describeDataSet(log bsds.Log) string {
	text := log.DataSet + " from " + log.Start.String()
	if !log.StartTime.IsZero() {
		text += " at " + log.StartTime.Format(time.RFC3339)
	}
	return text
}

func formatRBA(p recovery.Position, width bsds.Width) string {
	rba, err := bsds.NewRBA(uint64(p), width)
	if err != nil {
		rba, _ = bsds.NewRBA(uint64(p), bsds.Width8) // eight bytes hold any value
	}
	return rba.String()
}
