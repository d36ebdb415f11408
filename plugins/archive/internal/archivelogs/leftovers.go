package archivelogs

import (
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
)

// unlistedFindings reports, for each member, the data sets that are in no BSDS and that this plan
// leaves alone.
func (p *planner) unlistedFindings() []finding.Finding {
	var found []finding.Finding
	for logIndex := range p.facts.Logs {
		log := &p.facts.Logs[logIndex]
		var older, strays []string
		for i, extra := range log.Extras {
			if extra.IsUnlisted && !p.decision.Managers[logIndex].Verdicts[len(log.DataSets)+i].Kind.Deletes() {
				older = append(older, extra.Entry.Name)
			}
		}
		for _, entry := range log.Strays {
			strays = append(strays, entry.Name)
		}
		var parts, remedies []string
		if len(older) > 0 {
			parts = append(parts, describeUnlisted(log, older)+" too old to be in the BSDS of "+log.Member+", so MQ cannot read them")
		}
		var edit finding.Edit
		if len(older) > 0 && !p.request.Retention.DeletesUnlisted {
			edit = allowUnlisted
			remedies = append(remedies, unlistedRemedy)
		}
		if len(strays) > 0 {
			parts = append(parts, describeUnlisted(log, strays)+" catalogued under the archive prefixes of "+log.Member+
				" but not in any BSDS of the group; MQ and mqhk ignore such data sets")
			remedies = append(remedies, "Find out where the ignored data sets came from. Register them with CSQJU003 NEWLOG if a recovery needs them; otherwise delete them manually.")
		}
		if len(parts) == 0 {
			continue
		}
		if len(remedies) == 0 {
			remedies = append(remedies, "`mqhk plan -v` shows what they wait for.")
		}
		found = append(found, p.newFinding(finding.ForeignFiles, "%s", strings.Join(parts, "; ")).
			About(log.Member).WithMeasurement(float64(len(older)+len(strays)), finding.Count).WithSeverity(finding.Info).
			WithRemedy("%s", strings.Join(remedies, " ")).WithEdit(edit))
	}
	return found
}

var allowUnlisted = finding.Set("allow", []string{"delete-unlisted-archive-logs"})

const unlistedRemedy = "If no other queue manager uses the prefix, and the logs are not kept for audit, the edit below lets mqhk delete them. " +
	"See docs/reference/zos.md#logs-that-the-bsds-no-longer-lists."

// describeUnlisted returns the subject and verb of a sentence about some data sets, such as
// "3 archive logs (about 12.0 GiB) and 3 BSDS copies, A to C, are".
func describeUnlisted(log *archives.Log, names []string) string {
	logs := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return bsds.LogName(name) != name })
	var counts []string
	if len(logs) > 0 {
		text := humanize.Count(len(logs), "archive log")
		if size := log.UsualSize(); size > 0 {
			text += " (about " + humanize.Bytes(int64(len(logs))*size) + ")"
		}
		counts = append(counts, text)
	}
	if copies := len(names) - len(logs); copies > 0 {
		counts = append(counts, humanize.Count(copies, "BSDS copy"))
	}
	if len(names) == 1 {
		return fmt.Sprintf("%s, %s, is", counts[0], names[0])
	}
	return fmt.Sprintf("%s, %s to %s, are", strings.Join(counts, " and "), names[0], names[len(names)-1])
}

// permanentReasons has the remedy for each reason to keep a data set that no later run ends.
var permanentReasons = map[recovery.Reason]string{
	archives.ReasonVolumesUnknown:   "Delete them yourself. Please attach their LISTCAT output to a bug report, because mqhk does not understand its volumes.",
	archives.ReasonRetentionUnknown: "Check that the target has the right time zone and that LISTCAT shows their EXPIRATION, or delete them yourself.",
	archives.ReasonRetained:         "Give them an expiration date with the IDCAMS command ALTER, or delete them yourself.",
	archives.ReasonOwnerUnknown:     "Find out whose they are, and delete them yourself. Give each queue manager its own prefixes (ARCPFX1, ARCPFX2).",
	archives.ReasonOldestLogKept:    "The BSDS covers hardly more log than is needed. Raise MAXARCH (SET LOG, CSQ6LOGP), use larger active logs, or keep less log.",
	archives.ReasonNotPermitted:     unlistedRemedy,
	archives.ReasonOtherCopy:        "With the edit below, the runs delete both copies in turn.",
}

// notRemovedFindings reports the unneeded data sets that a task will never remove, although it may
// remove archive logs. The object of a finding is the oldest of them, so that it does not last if
// something else removes that.
func (p *planner) notRemovedFindings() []finding.Finding {
	verb, isAllowed := p.permission()
	if !isAllowed || p.group.Unrecognised.Has(zos.Archives|zos.ArchiveCatalog) { // that has its own warning
		return nil
	}
	var found []finding.Finding
	for logIndex := range p.facts.Logs {
		log := &p.facts.Logs[logIndex]
		if p.whyNeverPruned(log) != "" { // that is a warning already
			continue
		}
		verdicts := p.decision.Managers[logIndex].Verdicts
		isWaiting := p.keepsAllForNow(log)
		var staying []int
		for i, verdict := range verdicts {
			if p.staysForEver(log, i, verdict) && (verdict.Reason != archives.ReasonOldestLogKept || !isWaiting) {
				staying = append(staying, i)
			}
		}
		for _, alike := range repeat.Group(staying, func(i int) recovery.Reason { return verdicts[i].Reason }) {
			if verdicts[alike[0]].Reason == archives.ReasonNotPermitted && p.areFewSecondCopies(log, alike) {
				continue
			}
			var count dataSetCount
			for _, i := range alike {
				count.add(log.Inventory.Segments[i].Bytes)
			}
			// The unlisted logs come last, but are the oldest.
			first := max(slices.IndexFunc(alike, func(i int) bool { return log.Inventory.Segments[i].State == recovery.Unlisted }), 0)
			oldest := log.Inventory.Segments[alike[first]].ID.Name
			verdict := verdicts[alike[first]]
			remedy := permanentReasons[verdict.Reason]
			var edit finding.Edit
			switch {
			case verdict.Reason == archives.ReasonOtherCopy:
				edit = finding.Set("config."+deleteCopySetting, 0)
			case verdict.Reason != archives.ReasonNotPermitted:
			case p.migrates():
				remedy = "Migrate or delete them yourself."
			default:
				edit = allowUnlisted
			}
			if verdict.Reason == archives.ReasonNotPermitted && p.isLimited(log) {
				remedy = "The task's limit on deletions lets logs leave the BSDS before their turn. " + remedy
			}
			found = append(found, p.newFinding(finding.LogNotRemoved, "the task will never %s %s of %s (%s). The oldest, %s, is %s",
				verb, humanize.Count(count.count, "data set"), log.Member, humanize.Bytes(count.bytes), oldest, verdict.Explanation).
				About(oldest).WithMeasurement(float64(count.count), finding.Count).WithRemedy("%s", remedy).WithEdit(edit))
		}
	}
	return found
}

// staysForEver reports whether no later run will change the verdict to keep segment i.
func (p *planner) staysForEver(log *archives.Log, i int, verdict recovery.Verdict) bool {
	extra := log.Extra(i)
	switch {
	case extra != nil && extra.IsUnlisted && log.Inventory.Segments[i].State == recovery.BSDSCopy:
		return false // those that an old clean-up job has left are small, and do not become more
	case verdict.Reason == archives.ReasonOldestLogKept:
		return !extra.Waits(p.group.Now.Time)
	case verdict.Reason == archives.ReasonOtherCopy:
		return p.request.Config.Int(deleteCopySetting) != 0
	case verdict.Reason == archives.ReasonRetained:
		return log.DataSet(i).Expires.Never
	}
	return permanentReasons[verdict.Reason] != ""
}

// keepsAllForNow reports whether a log waits for a hold to end, for a fault to be repaired, or for
// the first recovery window to pass.
func (p *planner) keepsAllForNow(log *archives.Log) bool {
	blocksDeletion := func(f finding.Finding) bool { return f.BlocksDeletion }
	isBlocked := slices.ContainsFunc(log.Inventory.Findings, blocksDeletion) || slices.ContainsFunc(p.decision.Findings, blocksDeletion)
	return isBlocked || log.Inventory.Requires(recovery.Hold) || log.Inventory.Backups.NeedsWholeLog()
}

// areFewSecondCopies reports whether some unlisted logs are few, and each is in only one of two copies. A
// run prunes one copy, and a BSDS that is only just large enough can drop a log before the next run
// prunes the other. That is not worth a warning until it has happened often.
func (p *planner) areFewSecondCopies(log *archives.Log, indexes []int) bool {
	const few = 20
	numbers := map[int]bool{}
	for _, i := range indexes {
		name, _ := bsds.ParseArchiveName(log.Inventory.Segments[i].ID.Name)
		numbers[name.Number] = true
	}
	prunesInTurn := slices.Equal(p.obstacles(log), []string{"", ""}) && p.request.Config.Int(deleteCopySetting) == 0
	return prunesInTurn && !p.isLimited(log) && len(indexes) < few && len(numbers) == len(indexes)
}

// isLimited reports whether max_deletes has left some of a member's logs for a later run.
func (p *planner) isLimited(log *archives.Log) bool {
	return len(finding.Select(p.decision.Findings, []finding.Subject{{Code: finding.LimitReached, Object: log.Member}})) > 0
}
