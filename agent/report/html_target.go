package report

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/agent/report/internal/summary"
	"github.com/mqhk/mqhk/internal/repeat"
)

// htmlTarget is a target on the page.
type htmlTarget struct {
	ID             string // of its section; not derived from the name, which is untrusted
	Name, Platform string
	Status         htmlCell
	IsSimulated    bool
	Omitted        bool // the page has no room for its section

	rows        []overviewRow
	plans       []record.Target
	recoverable recoverability
	run         record.Run
	dryRun      bool
	isOnly      bool // the report has no other target
	options     Options
}

// targetSection is the data of the template "target".
type targetSection struct {
	*htmlTarget
	IsShortened bool
	Recoverable htmlCell
	Problems    folded[htmlCell]
	Tasks       []htmlTask
}

// htmlTask shows one task, or several that are alternatives.
type htmlTask struct {
	Title    string
	Observed string
	Lanes    []chart.Lanes
	Graphs   []chart.Graph
	Tables   []htmlBlock // shown before the charts
	Blocks   []htmlBlock // shown after the charts
	Details  []htmlDetails
}

// htmlDetails holds the detailed tables of one plan.
type htmlDetails struct {
	Policy string // set if the task has alternatives
	Open   bool
	Blocks []htmlBlock
}

var platformNames = map[string]string{"ibmi": "IBM i", "multiplatforms": "Multiplatforms", "zos": "z/OS"}

func newHTMLTargets(rec record.Record, o overview, options Options) (targets []*htmlTarget) {
	groups := repeat.Group(o.rows, func(r overviewRow) [2]string { return [2]string{r.name, r.platform} })
	for i, rows := range groups {
		t := &htmlTarget{
			ID: "t" + strconv.Itoa(i+1), Name: rows[0].name, Platform: cmp.Or(platformNames[rows[0].platform], rows[0].platform),
			rows: rows, run: rec.Run, dryRun: rec.DryRun, isOnly: len(groups) == 1, options: options,
		}
		worst := statusOK
		for _, r := range rows {
			t.plans = append(t.plans, r.plans...)
			worst, t.recoverable = max(worst, r.status()), max(t.recoverable, r.recoverable)
		}
		t.IsSimulated = slices.Contains(rec.Run.Simulated, t.Name)
		t.Status = newHTMLCell(worst.cell())
		targets = append(targets, t)
	}
	return targets
}

// section builds the target's section, with or without the detailed tables.
func (t *htmlTarget) section(withDetails bool) targetSection {
	s := targetSection{htmlTarget: t}
	if isOperation(t.run) {
		for _, plan := range t.plans {
			s.Tasks = append(s.Tasks, operationTask(plan))
		}
		return s
	}
	s.IsShortened = !withDetails
	if t.recoverable != notAssessed && len(t.rows) == 1 {
		s.Recoverable = newHTMLCell(t.recoverable.cell())
	}
	if !t.isOnly { // otherwise they are directly above
		var problems []htmlCell
		for _, group := range groupProblems(t.rows) {
			for _, o := range group.occurrences {
				label := group.status.title()
				if o.targets[0] != t.Name {
					label.text += " " + strings.Join(o.targets, ", ")
				}
				problems = append(problems, newHTMLCell(styled(label.tone, label.text+" "+group.code+": "+o.text)))
			}
		}
		s.Problems = fold(problems, 3, 3)
	}
	for _, g := range summary.GroupTargets(t.plans) {
		if t.dryRun {
			s.Tasks = append(s.Tasks, t.task(g, withDetails))
			continue
		}
		for _, plan := range g.Plans { // the tasks of an apply are never alternatives
			s.Tasks = append(s.Tasks, t.task(summary.Group{Plans: []record.Target{plan}}, withDetails))
		}
	}
	return s
}

func (t *htmlTarget) task(g summary.Group, withDetails bool) htmlTask {
	first := g.Plans[0]
	task := htmlTask{Title: "Task " + first.Task + ", policy " + first.Policy}
	var visible document
	if g.HasAlternatives() {
		task.Title = "Task " + first.Task + ": " + strconv.Itoa(len(g.Plans)) + " policies side by side"
		addComparison(&visible, g)
	}
	// Alternatives share one observation, so the first that succeeded stands for all.
	observed := g.Plans[max(slices.IndexFunc(g.Plans, func(p record.Target) bool { return p.Error == "" }), 0)]
	task.Observed, task.Tables = formatTime(observed.Observed), objectTables(observed)
	task.addCharts(g, observed)
	if !t.dryRun && len(observed.Segments) > 0 {
		visible.addParagraph(styled(toneDim, "The timeline shows the plan. The result was:"))
		visible.addTable(rangeSummary(observed, false))
	}
	for _, plan := range g.Plans {
		if plan.Error != "" && t.isOnly {
			visible.addParagraph(styled(toneError, summary.FailureLabel(plan)+": "+plan.Error))
		}
		if plan.Reclaim != nil && g.HasAlternatives() {
			visible.addHeading(2, "Policy "+g.Label(plan))
		}
		addReclaim(&visible, plan)
		if !withDetails {
			continue
		}
		plan.Reclaim = nil
		var d document
		addTarget(&d, plan, t.dryRun, t.options)
		details := htmlDetails{Open: t.isOnly && len(t.plans) == 1, Blocks: newHTMLBlocks(d)}
		if g.HasAlternatives() {
			details.Policy = g.Label(plan)
		}
		task.Details = append(task.Details, details)
	}
	task.Blocks = newHTMLBlocks(visible)
	return task
}

// addCharts lays out the charts of plan, which is one of the plans in g.
func (task *htmlTask) addCharts(g summary.Group, plan record.Target) {
	for _, segments := range repeat.Group(plan.Segments, func(s record.Segment) string { return s.QueueManager }) {
		manager := segments[0].QueueManager
		logs := []chart.Log{{Name: g.Label(plan), Segments: segments}}
		points := slices.DeleteFunc(slices.Clone(plan.Recovery.Needs), func(p record.Point) bool { return p.QueueManager != manager })
		task.Lanes = append(task.Lanes, chart.Timeline("Log of "+manager, segmentNoun(plan.Platform), logs, points))
	}
	for _, spec := range plan.Charts {
		if graph, ok := chart.SeriesGraph(spec); ok {
			task.Graphs = append(task.Graphs, graph)
		} else if len(spec.Rows) > 0 {
			task.Lanes = append(task.Lanes, chart.Window(spec))
		}
	}
}

// operationTask lists the actions of a restore or prune.
func operationTask(plan record.Target) htmlTask {
	var d document
	d.addTable(operationTable(plan))
	addFindings(&d, plan, Options{})
	return htmlTask{Title: "Actions", Blocks: newHTMLBlocks(d)}
}

// operationTable lists the actions of a restore or prune.
func operationTable(plan record.Target) table {
	t := table{header: []string{"object", "outcome", "reason", "evidence"}}
	for _, a := range plan.Actions {
		state := summary.Outcome(a)
		t.rows = append(t.rows, []cell{plain(a.Object), styled(outcomeTone(state), string(state)), plain(a.Reason), plain(a.Evidence)})
	}
	return t
}

// objectTables returns the tables of coupling facility backups and of shared message data
// sets, if the plan has such objects.
func objectTables(plan record.Target) (blocks []htmlBlock) {
	backups := &htmlTable{Caption: "Coupling facility structure backups",
		Header: newHTMLCells(row("structure", "age of backup", "taken by", "log to read", "recoverable", "reason"))}
	dataSets := &htmlTable{Caption: "Shared message data sets",
		Header: newHTMLCells(row("data set", "blocks in use", "extents", "verdict", "reason"))}
	var oldest time.Duration
	for _, o := range plan.Objects {
		oldest = max(oldest, backupAge(o))
	}
	for _, o := range plan.Objects {
		value := func(name string) string { return cmp.Or(o.Attributes[name], "-") }
		switch {
		case o.Kind == "structure" && plan.Plugin == "cfbackup":
			cells := row(o.Name, cmp.Or(describeBackupAge(o), "-"), value("backup_by"), value("log_to_read"), label(o.Verdict), o.Reason)
			cells[4].tone = map[string]tone{"yes": toneGood, "no": toneError, "unknown": toneWarning}[o.Verdict]
			converted := newHTMLCells(cells)
			if age := backupAge(o); age > 0 {
				converted[1].Meter = chart.PercentOf(age.Seconds(), oldest.Seconds()).String()
			}
			backups.Rows = append(backups.Rows, converted)
		case o.Kind == "data-set" && plan.Plugin == "smdsexpand":
			cells := newHTMLCells(row(o.Name+"/"+o.Owner, "-", value("extents"), label(o.Verdict), o.Reason))
			if used, err := strconv.Atoi(o.Attributes["used_percent"]); err == nil {
				cells[1] = htmlCell{Text: strconv.Itoa(used) + "%", Meter: chart.PercentOf(float64(used), 100).String()}
			}
			var extents, limit float64
			if _, err := fmt.Sscan(value("extents")+" "+value("extents_limit"), &extents, &limit); err == nil {
				cells[2] = htmlCell{Text: fmt.Sprintf("%.0f of %.0f", extents, limit), Meter: chart.PercentOf(extents, limit).String()}
			}
			dataSets.Rows = append(dataSets.Rows, cells)
		}
	}
	for _, t := range []*htmlTable{backups, dataSets} {
		if len(t.Rows) > 0 {
			blocks = append(blocks, htmlBlock{Table: t})
		}
	}
	return blocks
}

// backupAge returns the age of a structure's last backup, or 0 if it is unknown.
func backupAge(o record.Object) time.Duration {
	seconds, _ := strconv.ParseInt(o.Attributes["backup_age_seconds"], 10, 64)
	return time.Duration(seconds) * time.Second
}

// describeBackupAge returns, for example, "30 min" or "2 h", or "" if the age is unknown.
func describeBackupAge(o record.Object) string {
	switch age := backupAge(o); {
	case o.Attributes["backup_age_seconds"] == "":
		return ""
	case age < time.Hour:
		return fmt.Sprintf("%.0f min", age.Minutes())
	default:
		return fmt.Sprintf("%g h", age.Round(30*time.Minute).Hours())
	}
}
