package report

import (
	"cmp"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"fmt"
	"html/template"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/internal/repeat"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// maxHTMLSize is the size in bytes above which an HTML report leaves out the sections
// of further targets. Mail and ticket systems commonly reject attachments of 10 MB.
const maxHTMLSize = 9_500_000

var (
	//go:embed html/*.tmpl
	templateFiles embed.FS
	//go:embed html/report.css
	styleSheet string
	//go:embed html/report.js
	pageScript string
)

// htmlTemplates is parsed on first use, because every plugin process loads this package.
var htmlTemplates = sync.OnceValue(ParseTemplates)

// ParseTemplates returns a new copy of the templates of the HTML report, to which the
// dashboard adds its pages.
func ParseTemplates() *template.Template {
	return template.Must(template.New("").Funcs(template.FuncMap{
		"styleSheet":     func() template.CSS { return template.CSS(styleSheet) },
		"script":         func() template.JS { return template.JS(pageScript) },
		"securityPolicy": SecurityPolicy,
		"manualLocation": func() string { return ManualLocation },
		"recoverability": recoverabilityCell,
		"splitCommands":  finding.SplitCommands,
	}).ParseFS(templateFiles, "html/*.tmpl"))
}

// StyleSheet returns the CSS of the HTML report.
func StyleSheet() string { return styleSheet }

// SecurityPolicy returns the Content-Security-Policy of the HTML report, which allows only
// the page's own style sheet and script. It also forbids style attributes, so the templates
// have none.
func SecurityPolicy() string {
	hash := func(asset string) string {
		sum := sha256.Sum256([]byte(plaintext.EscapeLines(asset))) // as executeTemplate writes it
		return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
	}
	return "default-src 'none'; style-src " + hash(styleSheet) + "; script-src " + hash(pageScript) + "; base-uri 'none'; form-action 'none'"
}

// executeTemplate renders one template. html/template escapes markup. Control characters,
// including those that change the text direction, are escaped in the result, so that no
// field can be missed.
func executeTemplate(name string, data any) (template.HTML, error) {
	var out strings.Builder
	if err := htmlTemplates().ExecuteTemplate(&out, name, data); err != nil {
		return "", err
	}
	return template.HTML(plaintext.EscapeLines(out.String())), nil
}

// htmlPage is the data of the template "page".
type htmlPage struct {
	Run                  record.Run
	DryRun, IsVerbose    bool
	CitesManual          bool
	Title, Mode, Outcome string
	Banner               cell
	Announcements        []string
	Holds                string // empty if no target has a hold
	Links                []Link
	Figures              []keyFigure
	Fleet                []fleetRow
	Problems             []problem
	Sections             []template.HTML   // rendered from the template "target"
	Anchors              map[string]string // ID of the section, by target and by label of a row
	Omitted              int               // targets whose sections do not fit
	RunInfo              document
	UsableBackups        document // if IsVerbose is set, the sections have them
	SimulatedTime        string   // see [record.Record.SimulatedTime]
}

// Time returns when the run started or, if all its targets are simulated, the simulator's time,
// by which the rest of the page is dated.
func (p htmlPage) Time() string {
	if p.SimulatedTime != "" {
		return p.SimulatedTime + " (simulated)"
	}
	return p.Run.Started
}

// SectionsTitle says what the sections of the targets contain.
func (p htmlPage) SectionsTitle() string {
	if p.IsVerbose {
		return "Details"
	}
	return "Changes"
}

// NumberLabels returns the headings of [fleetRow.Numbers].
func (p htmlPage) NumberLabels() []string {
	if p.DryRun {
		return []string{"To delete", "To archive", "Other files", "Space to free", "Other actions"}
	}
	return []string{"Deleted", "Archived", "Other files", "Space freed", "Other actions"}
}

// keyFigure is a number at the top of a page.
type keyFigure struct {
	Label, Value, Note string
	Tone               tone
}

// fleetRow is a row of the table of targets.
type fleetRow struct {
	Name, Policy, Platform, Problem string
	Members                         string // of a group, for the filter
	State, Recoverable              sortableCell
	Numbers                         []sortableCell
}

// sortableCell is a table cell with the number by which its column is sorted.
type sortableCell struct {
	cell
	Key int64
}

// targetSection is the data of the template "target".
type targetSection struct {
	ID             string // not derived from the name, which is untrusted
	Name, Platform string
	State          cell
	Tasks          []taskSection
}

// taskSection shows one task, or several that are alternatives.
type taskSection struct {
	Title  string
	Blocks document
}

// renderHTML renders a self-contained page of at most maxSize bytes, unless the summary
// alone is larger.
func renderHTML(o overview, options Options, maxSize int) (string, error) {
	page := newHTMLPage(o, options)
	groups := slices.Collect(slices.Chunk(o.targets, 1)) // each has one section
	build := func(alike []target, id string) targetSection { return o.section(alike[0], id) }
	if !page.IsVerbose {
		groups = o.changedTargets()
		build = o.changeSection
	}
	for i, alike := range groups {
		for _, name := range anchorNames(alike) {
			page.Anchors[name] = "t" + strconv.Itoa(i+1)
		}
		page.Omitted += len(alike)
	}
	frame, err := executeTemplate("page", page)
	if err != nil {
		return "", err
	}
	room := maxSize - len(frame)
	for _, alike := range groups {
		var section template.HTML
		if room >= 0 {
			section, err = executeTemplate("target", build(alike, page.Anchors[alike[0].name]))
			if err != nil {
				return "", err
			}
		}
		room -= len(section)
		if room >= 0 {
			page.Sections = append(page.Sections, section)
			page.Omitted -= len(alike)
			continue
		}
		for _, name := range anchorNames(alike) {
			delete(page.Anchors, name)
		}
	}
	html, err := executeTemplate("page", page)
	return string(html), err
}

// anchorNames returns the keys of [htmlPage.Anchors] that lead to the section of some targets.
func anchorNames(targets []target) []string {
	var names []string
	for _, t := range targets {
		names = append(names, t.name)
		for _, r := range t.rows {
			names = append(names, r.label())
		}
	}
	return names
}

// newHTMLPage returns the page without the sections of the targets.
func newHTMLPage(o overview, options Options) htmlPage {
	mode, result := o.headline()
	p := htmlPage{
		Run: o.Run, DryRun: o.DryRun, Title: humanize.Count(len(o.targets), "target"), Mode: mode, Outcome: capitalize(result.Text),
		Banner: banner(o.Record), Links: options.Links, Problems: o.summaryProblems(), Anchors: map[string]string{},
		Announcements: o.announcements(), Holds: describeHolds(o.Targets), SimulatedTime: o.SimulatedTime(),
	}
	if len(o.targets) == 1 {
		p.Title = o.targets[0].name
	}
	p.IsVerbose = options.Verbose || isOperation(o.Run)
	p.CitesManual = p.IsVerbose || slices.ContainsFunc(p.Problems, func(p problem) bool { return CitesManual(p.Instructions.After(p.Remedy)) }) ||
		slices.ContainsFunc(o.Targets, func(t record.Target) bool { return t.Reclaim != nil })
	if p.IsVerbose {
		addRunInfo(&p.RunInfo, o.Run)
	} else {
		addShortRunInfo(&p.RunInfo, o.Record)
		o.addUsableBackups(&p.UsableBackups, o.targets...)
	}
	if !o.hasCounts() || len(o.Targets) == 0 {
		return p
	}
	p.Figures = o.keyFigures()
	for _, t := range o.targets {
		for _, r := range t.rows {
			p.Fleet = append(p.Fleet, newFleetRow(r))
		}
	}
	return p
}

// describeHolds names the holds that the plans have obeyed, also if they keep no additional log yet.
func describeHolds(plans []record.Target) string {
	var holds []string
	for _, plan := range plans {
		for _, p := range plan.Recovery.Points {
			text := plan.Name + " (" + p.Source + ")"
			if p.Kind == recovery.Hold.String() && !slices.Contains(holds, text) {
				holds = append(holds, text)
			}
		}
	}
	return abbreviateList(holds)
}

func capitalize(text string) string {
	_, size := utf8.DecodeRuneInString(text)
	return strings.ToUpper(text[:size]) + text[size:]
}

func (r result) platformName() string {
	if len(r.plans) == 0 {
		return ""
	}
	names := map[string]string{"ibmi": "IBM i", "multiplatforms": "Multiplatforms", "zos": "z/OS"}
	return cmp.Or(names[r.plans[0].Platform], r.plans[0].Platform)
}

// members returns the queue managers that the plans name.
func (r result) members() []string {
	var names []string
	for _, plan := range r.plans {
		names = append(names, repeat.Distinct(plan.Segments, func(s record.Segment) string { return s.QueueManager })...)
		names = append(names, repeat.Distinct(plan.Objects, func(o record.Object) string { return o.Owner })...)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

func newFleetRow(r result) fleetRow {
	number := func(exact, bound int64, format func(int64) string) sortableCell {
		if exact+bound == 0 {
			return sortableCell{styled(toneDim, format(0)), 0}
		}
		return sortableCell{plain(upTo(exact, bound, format)), exact + bound}
	}
	c := r.changes
	deleted := sortableCell{plain(c.formatDeleted(humanize.Comma)), int64(c.deleted + c.marked.Removed())}
	if deleted.Key == 0 {
		deleted.Tone = toneDim
	}
	return fleetRow{
		Name: r.name, Policy: cmp.Or(r.policy, strings.Join(policyNames(r.plans), ", ")), Platform: r.platformName(), Problem: r.mainProblem(),
		Members:     strings.Join(r.members(), " "),
		State:       sortableCell{r.stateCell(), int64(monitor.OK.Compare(r.health.State))},
		Recoverable: sortableCell{recoverabilityCell(r.recoverable), int64(r.recoverable)},
		Numbers: []sortableCell{
			deleted, number(int64(c.archived), int64(c.marked.Archive), humanize.Comma),
			number(int64(c.files), 0, humanize.Comma), number(c.freed+c.fileBytes, c.marked.BytesFreed, humanize.Bytes),
			number(int64(c.other+c.documents), 0, humanize.Comma),
		},
	}
}

// keyFigures returns the figures of a plan or apply with at least one target.
func (o overview) keyFigures() []keyFigure {
	worst := o.targets[0]
	state := keyFigure{"Status", strings.ToUpper(worst.stateCell().Text), worst.mainProblem(), worst.stateCell().Tone}
	least := slices.MaxFunc(o.targets, func(a, b target) int { return cmp.Compare(a.recoverable, b.recoverable) })
	recovery := keyFigure{Label: "Recoverable", Value: capitalize(recoverabilityCell(least.recoverable).Text), Tone: recoverabilityCell(least.recoverable).Tone}
	if len(o.targets) > 1 {
		state.Note = o.describeStates()
		recovery.Value, recovery.Note = o.countRecoverable()
	}
	if o.hasAlternatives { // they cannot be added up
		recovery.Note = joinTexts("; ", "under the weakest policy", recovery.Note)
		return []keyFigure{state, recovery}
	}
	labels := []string{"Deleted", "Archived", "Space freed"}
	if o.DryRun {
		labels = []string{"To delete", "To archive", "Space to free"}
	}
	total := o.total()
	noun := humanize.Plural(commonNoun(o.Targets))
	deletedNote := noun
	if n := total.marked.RemoveByMQ; n > 0 {
		deletedNote += " (" + humanize.Comma(n) + " by MQ)"
	}
	if total.files > 0 {
		deletedNote += ", and " + humanize.Count(total.files, "other file")
	}
	return []keyFigure{
		state, recovery,
		{Label: labels[0], Value: upTo(total.deleted, total.marked.Removed(), humanize.Comma), Note: deletedNote},
		{Label: labels[1], Value: upTo(total.archived, total.marked.Archive, humanize.Comma), Note: noun},
		{Label: labels[2], Value: upTo(total.freed+total.fileBytes, total.marked.BytesFreed, humanize.Bytes), Note: "on the targets"},
	}
}

// countRecoverable returns a figure such as "5 of 6", and a note about the targets to which the
// question does not apply. A target whose tasks were all skipped counts as not recoverable.
func (o overview) countRecoverable() (figure, note string) {
	var recoverable, unverified, circular, notAssessed int
	for _, t := range o.targets {
		switch {
		case t.recoverable == monitor.Recoverable, t.recoverable == monitor.RecoverableAfterRestore:
			recoverable++
		case t.recoverable == monitor.RecoverabilityUnverified:
			unverified++
		case t.recoverable != monitor.NotAssessed, len(t.plans) == 0:
		case slices.ContainsFunc(t.plans, record.Target.IsCircular):
			circular++
		default:
			notAssessed++
		}
	}
	if circular > 0 {
		note = humanize.Count(circular, "circular log") + " not counted"
	}
	if notAssessed > 0 {
		note = joinTexts(", ", note, humanize.Comma(notAssessed)+" not assessed")
	}
	if unverified > 0 {
		note = joinTexts(", ", note, humanize.Comma(unverified)+" unverified")
	}
	counted := len(o.targets) - circular - notAssessed
	if counted == 0 {
		return "-", note
	}
	return humanize.Comma(recoverable) + " of " + humanize.Comma(counted), note
}

// section builds the section of a target: for each task its charts, main table and commands, with
// the details folded.
func (o overview) section(t target, id string) targetSection {
	s := targetSection{ID: id, Name: t.name, Platform: t.platformName(), State: t.stateCell()}
	backups := taskSection{Title: "Usable backups"}
	o.addUsableBackups(&backups.Blocks, t)
	if len(backups.Blocks) > 0 {
		s.Tasks = append(s.Tasks, backups)
	}
	for _, g := range o.tasks(t) {
		// Alternatives share one observation, so the first that succeeded stands for all.
		first := g.Plans[max(slices.IndexFunc(g.Plans, func(p record.Target) bool { return p.Error == "" }), 0)]
		task := taskSection{Title: joinTexts(", policy ", "Task "+cmp.Or(first.Task, o.Run.Mode), strings.Join(policyNames(g.Plans), ", "))}
		d := &task.Blocks
		addTimelines(d, g, first)
		addCharts(d, first)
		switch {
		case !o.hasCounts():
			d.addTable(actionTable(first))
		case first.HasNoLog():
			d.addTable(probeTable(first.Objects))
			d.addTable(objectSummary(slices.DeleteFunc(slices.Clone(first.Objects), isProbe)))
		case g.hasAlternatives():
			d.addTable(effectTable(g))
		default:
			d.addTable(segmentSummary(first, o.IsDryRun(first)))
		}
		for _, plan := range g.Plans {
			if o.hasCounts() {
				addCommands(d, plan, g.label(plan))
			}
			o.addReclaim(d, plan)
			details := block{Kind: foldedBlock, cell: plain(joinTexts(" of policy ", "Details", plan.Policy))}
			o.addPlan(&details.Blocks, plan)
			d.add(details)
		}
		s.Tasks = append(s.Tasks, task)
	}
	if problems := groupProblems(t); len(problems) > 0 {
		all := block{Kind: foldedBlock, cell: plain(fmt.Sprintf("All findings (%d)", len(t.health.Findings)))}
		addProblems(&all.Blocks, problems, nil, withAllRemedies)
		s.Tasks = append(s.Tasks, taskSection{Blocks: document{all}})
	}
	return s
}

// changeSection builds the section for one group of [overview.changedTargets].
func (o overview) changeSection(alike []target, id string) targetSection {
	t := alike[0]
	s := targetSection{ID: id, Name: joinNames(alike), Platform: t.platformName(), State: t.stateCell()}
	for _, g := range o.tasks(t) {
		var task taskSection
		o.addTaskChanges(&task.Blocks, g)
		if i := slices.IndexFunc(g.Plans, changesLog); i >= 0 {
			addTimelines(&task.Blocks, g, g.Plans[i])
		}
		if len(task.Blocks) > 0 {
			s.Tasks = append(s.Tasks, task)
		}
	}
	return s
}

// maxSegmentCommands limits the commands for segments, of which a plan can have many thousands.
const maxSegmentCommands = 12

// addCommands lists the commands of a plan in order. It includes the actions that have none,
// so that a delete never appears without the copy that precedes it.
func addCommands(d *document, plan record.Target, policy string) {
	t := table{Header: []string{"outcome", "on", "command"}}
	forSegments := 0
	for _, a := range plan.Actions {
		if isSegmentAction(a) {
			forSegments++
			if forSegments > maxSegmentCommands {
				continue
			}
		}
		command := styled(toneCommand, strings.Join(append(slices.Clone(a.Prepare), a.Command), "\n"))
		if len(a.Files) > 0 {
			command = plain(fmt.Sprintf("%s %s: %s", a.Kind, a.Object, abbreviateList(fileNames(a))))
		} else if a.Command == "" {
			command = plain(fmt.Sprintf("%s %s (by mqhk, without a command)", a.Kind, a.Object))
		}
		t.Rows = append(t.Rows, []cell{outcomeCell(a), plain(a.QueueManager), command})
	}
	d.addTableSection("Commands of policy "+policy, t)
	if more := forSegments - maxSegmentCommands; more > 0 {
		d.addParagraph(styled(toneDim, "Not shown: "+humanize.Count(more, "more action")+". The details below summarize them, and --format json lists all."))
	}
	addCopyWarning(d, plan)
}

// addCopyWarning follows a table with commands for segments that have not been run.
func addCopyWarning(d *document, plan record.Target) {
	if slices.ContainsFunc(plan.Actions, isSegmentAction) && plan.ReadBack == nil {
		warning := "Do not copy these commands: they depend on checks that an apply makes."
		if hasScript(plan) {
			warning += " To work by hand, use --format script."
		}
		d.addParagraph(styled(toneDim, warning))
	}
}

// addTimelines adds a timeline of each log in plan, which is one of the plans in g.
func addTimelines(d *document, g planGroup, plan record.Target) {
	for _, manager := range repeat.Distinct(plan.Segments, func(s record.Segment) string { return s.QueueManager }) {
		isOutsideLog := func(s record.Segment) bool {
			return s.QueueManager != manager || recovery.ParseState(s.State).IsExtra()
		}
		var logs []chart.Log
		for _, p := range g.Plans {
			if own := slices.DeleteFunc(slices.Clone(p.Segments), isOutsideLog); len(own) > 0 {
				logs = append(logs, chart.Log{Name: g.label(p), Segments: own})
			}
		}
		points := slices.DeleteFunc(slices.Clone(plan.Recovery.Points), func(p record.Point) bool { return p.QueueManager != manager })
		d.add(block{Kind: lanesBlock, Lanes: chart.Timeline("Plan for the log of "+manager+", oldest first", segmentNoun(plan.Platform), logs, points)})
	}
}

// addCharts adds the charts of a plan's plugin.
func addCharts(d *document, plan record.Target) {
	graphs := block{Kind: graphsBlock}
	for _, c := range plan.Charts {
		if graph, ok := chart.SeriesGraph(c); ok && c.Kind == sdk.ChartSeries {
			graphs.Graphs = append(graphs.Graphs, graph)
		} else if c.Kind == sdk.ChartWindow {
			d.add(block{Kind: lanesBlock, Lanes: chart.Window(c)})
		}
	}
	d.add(graphs)
}
