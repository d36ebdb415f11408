package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// tasks groups the plans of a target. A group has several only if they are alternatives.
func (o overview) tasks(t target) (groups []planGroup) {
	if o.DryRun {
		return groupPlans(t.plans)
	}
	for i := range t.plans {
		groups = append(groups, planGroup{Plans: t.plans[i : i+1]})
	}
	return groups
}

// addDetails adds a section for each plan of a target, after the comparison of any
// alternatives.
func (o overview) addDetails(d *document, t target) {
	for _, g := range o.tasks(t) {
		if g.hasAlternatives() && !g.Plans[0].HasNoLog() {
			d.addHeading(fmt.Sprintf("%s (%s): comparison of %d policies", t.name, g.Plans[0].Platform, len(g.Plans)))
			d.addTable(effectTable(g))
		}
		for _, plan := range g.Plans {
			d.addHeading(joinTexts(": policy ", fmt.Sprintf("%s (%s)", plan.Name, plan.Platform), plan.Policy))
			o.addPlan(d, plan)
			o.addReclaim(d, plan)
		}
	}
}

// pairs returns a table of names and values, leaving out the empty values.
func pairs(namesAndValues ...string) (t table) {
	for pair := range slices.Chunk(namesAndValues, 2) {
		if pair[1] != "" {
			t.Rows = append(t.Rows, row(pair...))
		}
	}
	return t
}

// addPlan adds the details of one task of one policy on one target.
func (o overview) addPlan(d *document, plan record.Target) {
	d.addTable(pairs("task", joinTexts(", plugin ", plan.Task, plan.Plugin), "script", plan.Script, "strategy", plan.Strategy, "allow", strings.Join(plan.Allow, ", "),
		"observed", plan.Observed, "policy digest", plan.PolicyDigest))
	d.addListSection("Missing data", plan.Unanswered)
	if hasNoPlan(plan) {
		d.addParagraph(styled(toneError, "The task failed. Nothing was planned or changed."))
		return
	}
	if o.hasCounts() && !plan.HasNoLog() {
		addRecoveryPoints(d, plan)
		addSegments(d, plan, o.IsDryRun(plan))
		if o.IsDryRun(plan) {
			d.addTableSection("Effect of the plan", effectTable(planGroup{Plans: []record.Target{plan}}))
		} else {
			d.addTableSection("Result of the apply", resultTable(plan))
		}
	}
	d.addTableSection("FDC probes", probeTable(plan.Objects))
	plan.Objects = slices.DeleteFunc(slices.Clone(plan.Objects), isProbe)
	d.addTableSection("Objects", objectTable(plan))
	for _, object := range plan.Objects {
		var attributes []string
		for _, name := range slices.Sorted(maps.Keys(object.Attributes)) {
			attributes = append(attributes, strings.ReplaceAll(name, "_", " "), object.Attributes[name])
		}
		d.addTableSection("Attributes of "+object.Kind+" "+joinTexts(" of ", object.Name, object.Owner), pairs(attributes...))
	}
	d.addSubheading("Actions")
	d.addTable(actionTable(plan))
	if len(plan.Actions) == 0 {
		d.addParagraph(plain("None."))
	}
	d.addTableSection("Files", fileTable(plan))
}

// resultTable says what an apply has done to a log, and how it has left the log.
func resultTable(plan record.Target) table {
	n := plan.Totals
	noun := segmentNoun(plan.Platform)
	ifAny := func(count int) string {
		if count == 0 {
			return ""
		}
		return strconv.Itoa(count)
	}
	bytes, segments := plan.LogSize()
	t := pairs(
		"deleted", fmt.Sprintf("%d, freeing %s", n.Delete, humanize.Bytes(n.BytesFreed)),
		"removed by MQ", ifAny(n.RemovedByMQ),
		"archived", strconv.Itoa(n.Archive),
		"eligible, but not deleted", ifAny(n.NotDeleted),
		"deferred", strconv.Itoa(n.Defer-n.NotDeleted),
		"kept", strconv.Itoa(n.Keep),
		"on the system", humanize.Count(segments, noun)+", "+humanize.Bytes(bytes),
		"migrated so far", describeMigrated(n, noun),
	)
	readiness := plan.Recovery.Readiness
	if plan.ReadBack != nil {
		readiness = plan.ReadBack.Readiness
		t.Rows = append(t.Rows, row("read back at", plan.ReadBack.Observed))
	}
	for i, c := range readinessCells(readiness, plan.Recovery.Guarantee) {
		t.Rows = append(t.Rows, []cell{plain(scenarioNames[i]), c})
	}
	return t
}

// describeMigrated returns "" if no log is migrated.
func describeMigrated(n record.Totals, noun string) string {
	if n.Migrated == 0 {
		return ""
	}
	return humanize.Count(n.Migrated, noun) + ", " + humanize.Bytes(n.BytesMigrated)
}

// readinessCells returns a cell for each of the [scenarioNames], with the guarantee if that differs.
func readinessCells(readiness record.Readiness, guarantee record.Guarantee) (cells []cell) {
	for i, guaranteed := range []string{guarantee.Restart, guarantee.MediaRecovery, guarantee.StartupDamage} {
		s := scenarios(readiness)[i]
		c := scenarioCell(s)
		if guaranteed != s.State && recovery.ParseReadiness(guaranteed) != recovery.ReadinessUnknown {
			c.Text += "; guaranteed: " + guaranteed
		}
		cells = append(cells, c)
	}
	return cells
}

// addRecoveryPoints lists the recovery points, and how to check them without mqhk.
func addRecoveryPoints(d *document, plan record.Target) {
	t := table{Header: []string{"point", segmentNoun(plan.Platform), "oldest entry", "source"}}
	for _, p := range recoveryPoints(plan) {
		if p.Point == nil {
			t.Rows = append(t.Rows, []cell{plain(p.Name), styled(toneWarning, "unknown"), plain("-"), plain("-")})
			continue
		}
		if mq.Platform(plan.Platform) == mq.ZOS {
			p.Name += " of " + p.Point.QueueManager
		}
		t.Rows = append(t.Rows, row(p.Name, cmp.Or(p.Point.Segment, "-"), cmp.Or(p.Point.Position, "-"), p.Point.Source))
	}
	d.addTableSection("Recovery points", t)
}

// scenarioNames has the names of the results of [scenarios].
var scenarioNames = []string{"restart", "media recovery", "restart with a damaged object"}

func scenarios(r record.Readiness) []record.Scenario {
	return []record.Scenario{r.Restart, r.MediaRecovery, r.StartupDamage}
}

// scenarioCell says whether a recovery can start and where its segments are, as in
// "restore-first: 1 on the system, 2 in the store (AMQA000044 .. AMQA000045)".
func scenarioCell(s record.Scenario) cell {
	if recovery.ParseReadiness(s.State) == recovery.ReadinessUnknown {
		return styled(toneWarning, "unknown")
	}
	text := fmt.Sprintf("%s: %d on the system", s.State, s.OnSystem)
	if s.InStore > 0 {
		text += fmt.Sprintf(", %d in the store (%s)", s.InStore, formatRange(s.First, s.Last))
	}
	if s.Missing > 0 {
		text += fmt.Sprintf(", at least %d missing", s.Missing)
	}
	return styled(recoverabilityCell(monitor.ScenarioRecoverability(s)).Tone, text)
}

// effectTable has a column for each plan, with the space that it frees and its effect on
// recovery.
func effectTable(g planGroup) table {
	t := table{Header: []string{"after the plan"}}
	const waitingRow, markedRow = 1, 2
	names := []string{"eligible for deletion", "waiting for a store", "may be removed afterwards", "to archive", "deferred", "kept", "space still in use"}
	for _, name := range slices.Concat(names, scenarioNames) {
		t.Rows = append(t.Rows, row(name))
	}
	for _, plan := range g.Plans {
		t.flexible = append(t.flexible, len(t.Header))
		t.Header = append(t.Header, g.label(plan))
		n := plan.Totals
		column := row(fmt.Sprintf("%d, freeing %s", n.Delete-n.Waiting, humanize.Bytes(n.BytesFreed-n.BytesWaiting)), strconv.Itoa(n.Waiting),
			describeMarked(n.Afterwards), upTo(n.Archive, n.Afterwards.Archive, strconv.Itoa), strconv.Itoa(n.Defer), strconv.Itoa(n.Keep), describeSpaceInUse(n))
		column = append(column, readinessCells(plan.Recovery.Readiness, plan.Recovery.Guarantee)...)
		for i, c := range column {
			if hasNoPlan(plan) {
				c = styled(toneError, "no plan")
			}
			t.Rows[i] = append(t.Rows[i], c)
		}
	}
	if !slices.ContainsFunc(g.Plans, func(p record.Target) bool { return p.Totals.Afterwards.Removed() > 0 }) {
		t.Rows = slices.Delete(t.Rows, markedRow, markedRow+1)
	}
	if !slices.ContainsFunc(g.Plans, func(p record.Target) bool { return p.Totals.Waiting > 0 }) {
		t.Rows = slices.Delete(t.Rows, waitingRow, waitingRow+1)
	}
	return t
}

func describeMarked(marked record.MarkedTotals) string {
	if marked.Removed() == 0 {
		return "0"
	}
	return fmt.Sprintf("up to %d of those kept or deferred, freeing up to %s", marked.Removed(), humanize.Bytes(marked.BytesFreed))
}

func describeSpaceInUse(n record.Totals) string {
	text := humanize.Bytes(n.BytesKept + n.BytesWaiting)
	if n.Afterwards.BytesFreed > 0 {
		text += " before those removals"
	}
	if n.BytesMigrated > 0 {
		text += "; another " + humanize.Bytes(n.BytesMigrated) + " is already migrated"
	}
	return text
}

// objectTable lists the plugin's verdict on each object that it inspected.
func objectTable(plan record.Target) table {
	t := table{Header: []string{"kind", "name", "owner", "verdict", "reason"}}
	for _, object := range plan.Objects {
		t.Rows = append(t.Rows, row(object.Kind, object.Name, object.Owner, object.Verdict, object.Reason))
	}
	return t
}

func isProbe(object record.Object) bool { return object.Kind == sdk.ObjectProbe }

// probeTable lists the probe IDs of the FDC files.
func probeTable(objects []record.Object) table {
	t := table{Header: []string{"probe", "count", "first", "last", "details"}, Numeric: numeric(1)}
	for _, o := range objects {
		if a := o.Attributes; isProbe(o) {
			details := joinTexts(", ", a[sdk.AttributeComponent], a[sdk.AttributeError], a[sdk.AttributeFile])
			t.Rows = append(t.Rows, row(o.Name, a[sdk.AttributeCount], a[sdk.AttributeFirst], a[sdk.AttributeLast], details))
		}
	}
	return t
}

// fileNames returns the names of an action's files, with the reason if one was skipped.
func fileNames(a record.Action) (names []string) {
	for _, f := range a.Files {
		if f.Skipped != "" {
			f.Name += " (skipped: " + f.Skipped + ")"
		}
		names = append(names, f.Name)
	}
	return names
}

// fileTable names all the files of each action.
func fileTable(plan record.Target) table {
	t := table{Header: []string{"action", "files"}}
	for _, a := range plan.Actions {
		if len(a.Files) > 0 {
			t.Rows = append(t.Rows, row(string(a.Kind), joinTexts(": ", a.Directory, strings.Join(fileNames(a), ", "))))
		}
	}
	return t
}

// isSegmentAction reports whether an action handles one segment.
func isSegmentAction(a record.Action) bool {
	return a.Kind == sdk.KindArchive || a.Kind == sdk.KindMarkArchived || a.Kind == sdk.KindDelete
}

func outcomeCell(a record.Action) cell {
	tones := map[sdk.State]tone{
		sdk.Done:    toneGood,
		sdk.Failed:  toneError,
		sdk.Unknown: toneError,
		sdk.Pending: toneWarning,
		sdk.Retry:   toneWarning,
		sdk.Skipped: toneWarning,
	}
	return styled(tones[a.Outcome], string(outcomeOf(a)))
}

// actionTable lists the actions. Those on segments share a row if they have the same kind
// and outcome, unless they need attention.
func actionTable(plan record.Target) table {
	t := table{Header: []string{"action", "object", "count", "outcome", "details"}, Numeric: numeric(2)}
	for _, alike := range repeat.Group(plan.Actions, func(a record.Action) [4]string {
		if !isSegmentAction(a) || outcomeCell(a).Tone == toneError {
			return [4]string{a.ID, a.Object}
		}
		return [4]string{"", a.QueueManager, string(a.Kind), string(a.Outcome)}
	}) {
		first, last := alike[0], alike[len(alike)-1]
		details := joinTexts("; ", first.Command, first.Reason, first.Evidence)
		if len(alike) > 1 {
			details = "first: " + details
		}
		objects := formatRange(first.Object, last.Object)
		if isSegmentAction(first) { // the command has the directory or library
			objects = formatRange(baseName(first.Object), baseName(last.Object))
		}
		t.Rows = append(t.Rows, append(row(string(first.Kind), objects, strconv.Itoa(max(len(alike), len(first.Files)))), outcomeCell(first), plain(details)))
	}
	return t
}

// baseName returns the name of a segment without its directory or library.
func baseName(path string) string {
	_, name := mq.SplitPath(path)
	return name
}

// addRunInfo identifies the run and the plugins that it used.
func addRunInfo(d *document, run record.Run) {
	due := run.Key
	if run.Late {
		due += ", late: catching up on a missed run"
	}
	info := pairs("run", cmp.Or(run.ID, "(not recorded)"), "mode", run.Mode, "outcome", string(run.Outcome), "started", run.Started, "finished", run.Finished,
		"host", run.Host, "user", run.User, "due", due, "triggered", run.Trigger, "saved plan", run.Plan, "saved plan expires", run.PlanExpires)
	for _, p := range run.Plugins {
		label := "plugin " + p.Name
		text := joinTexts(", SHA-256 ", p.Version, p.SHA256)
		if p.IsScript {
			label = "script " + p.Name
			text = "SHA-256 " + p.SHA256
		}
		info.Rows = append(info.Rows, row(label, text))
	}
	d.addTable(info)
	addSandboxes(d, run)
}

// addSandboxes says how far the scripts and third-party plugins were confined.
func addSandboxes(d *document, run record.Run) {
	confined := slices.DeleteFunc(slices.Clone(run.Plugins), func(p record.Plugin) bool { return p.Sandbox == nil })
	for _, status := range repeat.Distinct(confined, func(p record.Plugin) string { return p.Sandbox.String() }) {
		var names []string
		tone := toneWarning
		for _, p := range confined {
			if p.Sandbox.String() != status {
				continue
			}
			names = append(names, p.Name)
			if p.Sandbox.InForce {
				tone = toneDim
			}
		}
		d.addParagraph(styled(tone, fmt.Sprintf("Sandbox of %s: %s.", strings.Join(names, ", "), status)))
	}
}
