package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform/drivers"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
)

// This file builds the two report sections on recovery. "Recovery points" lists the
// oldest log position that each kind of recovery reads. "Recovery outlook" says whether
// each kind of recovery would still work after the plan.

// addRecoveryPoints lists the recovery points and their sources. The queue manager column
// appears only if a point belongs to a queue manager other than the target, such as a
// member of a group.
func addRecoveryPoints(d *document, target record.Target) {
	d.addHeading(2, "Recovery points")
	points := summary.RecoveryPoints(target)
	showManager := slices.ContainsFunc(points, func(p summary.NamedPoint) bool {
		return p.Point != nil && p.Point.QueueManager != "" && p.Point.QueueManager != target.Name
	})
	t := table{header: []string{"point", segmentNoun(target.Platform), "oldest entry", "source"}}
	if showManager {
		t.header = slices.Insert(t.header, 1, "queue manager")
	}
	for _, point := range points {
		t.rows = append(t.rows, pointRow(point, showManager))
	}
	d.addTable(t)
	if check := manualCheckHint(target); check != "" {
		d.addParagraph(styled(toneDim, check))
	}
}

func pointRow(p summary.NamedPoint, showManager bool) []cell {
	manager := "-"
	cells := []cell{plain(p.Name), styled(toneWarning, "unknown"), plain("-"), plain("-")}
	if p.Point != nil {
		manager = cmp.Or(p.Point.QueueManager, "-")
		cells = row(p.Name, cmp.Or(p.Point.Segment, "unspecified"), cmp.Or(p.Point.Position, "unspecified"), cmp.Or(p.Point.Source, "unspecified"))
	}
	if showManager {
		cells = slices.Insert(cells, 1, plain(manager))
	}
	return cells
}

// addOutlook compares each recovery guarantee with the expected state after the plan.
func addOutlook(d *document, target record.Target) {
	d.addHeading(2, "Recovery outlook after this plan")
	var rows, items [][]cell
	for _, o := range outlooks(target) {
		rows = append(rows, []cell{plain(o.name), plain(cmp.Or(o.guaranteed, "-")), readinessCell(o.expected.Ready), o.status()})
		items = append(items, row(o.describe(segmentNoun(target.Platform))))
	}
	d.addTable(table{header: []string{"recovery", "guaranteed", "expected", "guarantee"}, rows: rows})
	d.addList(items)
	if n := target.Totals.Waiting; n > 0 {
		d.addParagraph(styled(toneWarning, fmt.Sprintf("The plan cannot be completed until a store is available for "+
			"archiving. Remaining on the system for recovery until then: %s.", humanize.Count(n, segmentNoun(target.Platform)))))
	}
	d.addParagraph(styled(toneDim, recoveryKindsNote))
}

// manualCheckHint returns a sentence that tells an operator how to find the recovery
// points without mqhk, or "" if the platform has no such hint.
func manualCheckHint(target record.Target) string {
	check := drivers.ManualCheck(target.Platform)
	if check == "" {
		return ""
	}
	library := cmp.Or(commonLibrary(target), "the queue manager's library")
	return "To check manually: " + strings.ReplaceAll(check, "{library}", library)
}

// The kinds of recovery that a policy gives a guarantee for, and their explanation.
const (
	restartName       = "restart"
	mediaRecoveryName = "media recovery"
	startupDamageName = "restart with a damaged startup object"
	recoveryKindsNote = "Media recovery re-creates a damaged object. Startup objects are those needed to start the " +
		"queue manager: the queue manager object and queues with uncommitted persistent work."
)

// outlook holds, for one kind of recovery, the readiness that the policy guarantees and
// the readiness that is expected after the plan. Readiness says whether the recovery can
// start at once, needs a restore first, or is impossible.
type outlook struct {
	name        string
	guaranteed  string
	expected    record.Scenario
	awaitsStore bool // no store is available for archiving
}

// outlooks returns the outlook for each kind of recovery, in display order.
func outlooks(t record.Target) []outlook {
	guarantee, expected, awaitsStore := t.Recovery.Guarantee, t.Recovery.Readiness, t.Totals.Waiting > 0
	return []outlook{
		{restartName, guarantee.Restart, expected.Restart, awaitsStore},
		{mediaRecoveryName, guarantee.MediaRecovery, expected.MediaRecovery, awaitsStore},
		{startupDamageName, guarantee.StartupDamage, expected.StartupDamage, awaitsStore},
	}
}

// status returns the cell that shows whether the guarantee is met.
func (o outlook) status() cell {
	guaranteed, expected := recovery.ParseReadiness(o.guaranteed), recovery.ParseReadiness(o.expected.Ready)
	switch {
	case guaranteed == recovery.ReadinessUnknown:
		return styled(toneDim, "none")
	case expected == recovery.ReadinessUnknown:
		return styled(toneWarning, "undetermined")
	case expected > guaranteed: // a greater value is a worse readiness
		return styled(toneError, "NOT MET")
	default:
		return styled(toneGood, "met")
	}
}

// isViolated reports whether the expected readiness is worse than guaranteed.
func (o outlook) isViolated() bool { return o.status().tone == toneError }

func readinessCell(readiness string) cell {
	switch recovery.ParseReadiness(readiness) {
	case recovery.Immediate:
		return styled(toneGood, readiness)
	case recovery.RestoreFirst:
		return styled(toneWarning, readiness)
	case recovery.Impossible:
		return styled(toneError, readiness)
	default:
		return styled(toneWarning, "unknown")
	}
}

// describe states how many segments the recovery reads and where they are: "media
// recovery reads 12 receivers: 4 on the system, 8 in the store, first restore AMQA000044
// .. AMQA000051". noun is the platform's term for a segment. If segments are missing, the
// count is a lower bound, because mqhk cannot know how many are missing.
func (o outlook) describe(noun string) string {
	expected := o.expected
	if recovery.ParseReadiness(expected.Ready) == recovery.ReadinessUnknown {
		return o.name + ": unknown, because the recovery point is unknown"
	}
	atLeast := ""
	if expected.Missing > 0 {
		atLeast = "at least "
	}
	text := fmt.Sprintf("%s reads %s%s: %s", o.name, atLeast, humanize.Count(expected.Needs, noun), o.locations())
	if expected.InStore > 0 && expected.First != "" {
		text += ", first restore " + formatRange(expected.First, cmp.Or(expected.Last, expected.First))
	}
	return text
}

// locations returns a text such as "4 on the system, 8 in the store".
func (o outlook) locations() string {
	expected := o.expected
	parts := []string{fmt.Sprintf("%d on the system", expected.OnSystem)}
	switch {
	case expected.InStore > 0 && o.awaitsStore:
		parts = append(parts, fmt.Sprintf("%d in the store once one is available", expected.InStore))
	case expected.InStore > 0:
		parts = append(parts, fmt.Sprintf("%d in the store", expected.InStore))
	}
	if expected.Missing > 0 {
		parts = append(parts, fmt.Sprintf("at least %d missing", expected.Missing))
	}
	return strings.Join(parts, ", ")
}
