package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
)

// addTarget adds the section for one task of one policy on one target. The parts about
// recovery, segments and totals are omitted if the task does not manage a log, for
// example if it only inspects queues.
func addTarget(d *document, target record.Target, isDryRun bool, options Options) {
	d.addHeading(1, fmt.Sprintf("%s (%s): policy %s", target.Name, target.Platform, target.Policy))
	d.addTable(table{rows: [][]cell{
		row("task", fmt.Sprintf("%s, plugin %s", target.Task, target.Plugin)),
		row("strategy", cmp.Or(target.Strategy, "(none)")),
		row("observed", summary.ObservedAt(target)),
		row("policy digest", target.PolicyDigest),
	}})
	if len(target.Allow) > 0 {
		d.addParagraph(plain("This task allows its plugin to plan only: " + strings.Join(target.Allow, ", ") + "."))
	}
	if target.Error != "" {
		d.addParagraph(styled(toneError, summary.FailureLabel(target)+": "+target.Error))
	}
	if target.Error != "" && len(target.Actions) == 0 {
		d.addParagraph(plain("Nothing was planned or changed on this target."))
		addFindings(d, target, options)
		addMissingData(d, target)
		return
	}
	addCriticalNotice(d, target)
	if summary.HasNoLog(target) {
		addObjects(d, target)
		addAttributes(d, target)
	} else {
		addRecoveryPoints(d, target)
		addOutlook(d, target)
		addSegments(d, target, isDryRun, options)
		addObjects(d, target)
		addAttributes(d, target)
	}
	addActions(d, "Actions", target, options)
	addVerification(d, target)
	addReclaim(d, target)
	addFindings(d, target, options)
	addMissingData(d, target)
	if summary.HasNoLog(target) {
		return
	}
	d.addHeading(2, "Totals")
	addReplanNote(d, []record.Target{target})
	d.addTable(totalsTable(target.Totals, segmentNoun(target.Platform), lacksStore(target)))
	d.addParagraph(styled(toneDim, sizesNote))
}

// addCriticalNotice explains the effect of critical findings. If the task does not manage
// a log, its findings do not block deletion: another task on the same target may still
// delete segments.
func addCriticalNotice(d *document, target record.Target) {
	switch {
	case summary.CountCritical(target) == 0:
	case summary.HasNoLog(target):
		d.addParagraph(styled(toneError, "CRITICAL: read the findings below first."))
	default:
		d.addParagraph(styled(toneError, "CRITICAL: deletion is blocked on this target until the critical findings below are resolved."))
	}
}

// noneManagesLog reports whether none of the plans manages a log. (A record.Target holds
// the plan of one task on one target.) Failed plans are ignored, but at least one plan
// must be known not to manage a log.
func noneManagesLog(plans []record.Target) bool {
	return slices.ContainsFunc(plans, summary.HasNoLog) &&
		!slices.ContainsFunc(plans, func(p record.Target) bool { return p.Error == "" && !summary.HasNoLog(p) })
}

// addFindings lists the findings, most severe first. A finding whose code is in mqhk's
// catalogue (package finding) is shown with its remedy. For other codes, the report
// refers to the plugin's documentation.
func addFindings(d *document, target record.Target, options Options) {
	if len(target.Findings) == 0 {
		return
	}
	d.addHeading(2, "Findings")
	sorted := slices.Clone(target.Findings)
	slices.SortStableFunc(sorted, func(a, b finding.Finding) int { return int(b.Severity) - int(a.Severity) })
	var items [][]cell
	var uncataloguedCodes []string
	for _, alike := range repeat.Group(sorted, func(f finding.Finding) finding.Finding {
		if options.Detail < EverySegment {
			f.Message = repeat.Pattern(f.Message)
		}
		return f
	}) {
		found := alike[0]
		if len(alike) > 1 {
			found.Message += fmt.Sprintf(" (and %d similar; -vv lists them)", len(alike)-1)
		}
		tonesBySeverity := []tone{finding.Info: toneDim, finding.Warning: toneWarning, finding.Critical: toneError}
		severityTone := tonesBySeverity[min(found.Severity, finding.Critical)]
		item := []cell{styled(severityTone, fmt.Sprintf("%s %s: %s", strings.ToUpper(found.Severity.String()), found.Code, found.Message))}
		if entry, ok := finding.Lookup(found.Code); ok {
			item = append(item, plain("Remedy: "+entry.Remedy))
		} else if code := string(found.Code); !slices.Contains(uncataloguedCodes, code) {
			uncataloguedCodes = append(uncataloguedCodes, code)
		}
		items = append(items, item)
	}
	d.addList(items)
	if len(uncataloguedCodes) > 0 {
		d.addParagraph(plain("For these codes see the documentation of plugin " + target.Plugin + ": " + strings.Join(uncataloguedCodes, ", ") + "."))
	}
}

// addMissingData lists the queries that got no response.
func addMissingData(d *document, target record.Target) {
	if len(target.Unanswered) == 0 {
		return
	}
	d.addHeading(2, "Missing data")
	var items [][]cell
	for _, query := range target.Unanswered {
		items = append(items, row(query))
	}
	d.addList(items)
}

// addObjects lists the plugin's verdict on each object it inspected.
func addObjects(d *document, target record.Target) {
	if len(target.Objects) == 0 {
		return
	}
	t := table{header: []string{"kind", "name", "owner", "verdict", "reason"}}
	for _, object := range target.Objects {
		t.rows = append(t.rows, row(object.Kind, object.Name, object.Owner, label(object.Verdict), object.Reason))
	}
	d.addHeading(2, "Objects")
	d.addTable(t)
}

// addAttributes lists the attributes of each object.
func addAttributes(d *document, target record.Target) {
	if !slices.ContainsFunc(target.Objects, func(o record.Object) bool { return len(o.Attributes) > 0 }) {
		return
	}
	d.addHeading(2, "Attributes")
	for _, object := range target.Objects {
		props := propertyList{title: object.Kind + " " + object.Name}
		if object.Owner != "" {
			props.title += " of " + object.Owner
		}
		for _, name := range slices.Sorted(maps.Keys(object.Attributes)) {
			props.properties = append(props.properties, property{attributeLabel(name), label(object.Attributes[name])})
		}
		d.addProperties(props)
	}
}

// addVerification shows the state of the target as observed after the apply.
func addVerification(d *document, target record.Target) {
	readBack := target.ReadBack
	if readBack == nil {
		return
	}
	d.addHeading(2, "Verification after apply")
	rows := [][]cell{
		row("observed", readBack.Observed),
		row("confirmed deleted", fmt.Sprintf("%d, freeing %s", readBack.Deleted, exactSize(readBack.BytesFreed))),
		row("on the system", fmt.Sprintf("%s, %s", humanize.Count(readBack.Segments, segmentNoun(target.Platform)), exactSize(readBack.Bytes))),
	}
	afterApply := target
	afterApply.Recovery.Readiness = readBack.Readiness
	for _, outlook := range outlooks(afterApply) {
		rows = append(rows, []cell{plain(outlook.name), readinessCell(outlook.expected.Ready)})
	}
	d.addTable(table{rows: rows})
}
