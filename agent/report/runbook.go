package report

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/core/runbook"
)

// Runbook is the result of "mqhk recover runbook".
type Runbook struct {
	Target      string   `json:"target"`
	RecoverySet []string `json:"recovery_set,omitempty"` // the logs and backups that the runbook uses
	runbook.Runbook
	JobFiles map[int]string `json:"job_files,omitempty"` // by step number, from 1
}

// Title returns the heading of the runbook.
func (r Runbook) Title() string {
	return fmt.Sprintf("Recovery of %s at an alternative site", r.Target)
}

func formatUTC(t time.Time) string {
	if t.IsZero() {
		return "unknown"
	}
	return t.UTC().Format("2006-01-02 15:04:05.000")
}

func formatSeconds(s float64) string { return strconv.FormatFloat(s, 'f', 3, 64) + " seconds" }

func (r Runbook) facts() []keyFigure {
	facts := []keyFigure{{Label: "Method", Value: string(r.Method), Note: "for " + strings.Join(r.Members, ", ")}}
	if r.DataLoss == nil {
		return facts
	}
	point := keyFigure{Label: "Recovery point", Value: "ENDRBA=" + r.RecoveryPoint.EndRBA.String(), Note: "time " + formatUTC(r.RecoveryPoint.At)}
	if r.Group != "" {
		point.Value = "ENDLRSN=" + r.RecoveryPoint.EndLRSN.String()
	}
	loss := keyFigure{Label: "Data-loss period", Value: "unknown", Note: "give the time of the disaster with --lost-at"}
	switch {
	case r.RecoveryPoint.At.IsZero():
		loss.Note = "the recovery point has no time"
	case r.DataLoss.TotalSeconds != nil:
		until := r.RecoveryPoint.At.Add(time.Duration(*r.DataLoss.TotalSeconds * float64(time.Second))).Round(time.Millisecond)
		loss.Value = formatSeconds(*r.DataLoss.TotalSeconds)
		loss.Note = "if the primary site is lost at " + formatUTC(until)
	case r.Group != "":
		loss.Value = "at least " + formatSeconds(r.DataLoss.DiscardedSeconds)
	}
	facts = append(facts, point, loss)
	if r.Group != "" {
		facts = append(facts, keyFigure{
			Label: "Shipped log discarded",
			Value: formatSeconds(r.DataLoss.DiscardedSeconds),
			Note:  "from the recovery point to the latest end of log",
		})
	}
	return facts
}

func (r Runbook) addNotes(d *document) {
	// Warnings come first, because one of them can say not to use the runbook.
	d.addListSection("Warnings", r.Warnings)
	d.addListSection("Assumed or not checked", r.Unchecked)
	d.addListSection("Recovery set", r.RecoverySet)
	d.addListSection("Must be the same at both sites", r.MustMatch)
}

// eventTable lists the events of the recovery period with their times.
func (r Runbook) eventTable() table {
	t := table{Header: []string{"Queue manager", "Time", "Event"}}
	for _, line := range r.Window.Timelines {
		for _, e := range line.PageSetBackups {
			t.Rows = append(t.Rows, row(line.Member, formatUTC(e.At), "backup of "+e.Name))
		}
		for _, e := range line.StructureBackups {
			t.Rows = append(t.Rows, row(line.Member, formatUTC(e.At), "BACKUP CFSTRUCT("+e.Name+")"))
		}
		end := strings.TrimSuffix(fmt.Sprintf("end of log: RBA %s, LRSN %s", line.EndRBA, line.EndLRSN), ", LRSN ")
		t.Rows = append(t.Rows, row(line.Member, formatUTC(line.End), end))
	}
	return t
}

func (r Runbook) lanes() chart.Lanes {
	l := chart.RecoveryPeriod(r.Window)
	if r.Window.From.IsZero() {
		l.Notes = append(l.Notes, "The times of the backups are unknown; the period in the chart starts at the end of the last backup.")
	}
	return l
}

// runbookPart holds the steps for one site.
type runbookPart struct {
	Title string
	Steps []numberedStep
}

type numberedStep struct {
	runbook.Step
	Number int
}

func (r Runbook) parts() []runbookPart {
	parts := []runbookPart{{Title: "At the primary site, before a disaster"}, {Title: "At the alternative site"}}
	for i, step := range r.Steps {
		part := &parts[1]
		if step.Primary {
			part = &parts[0]
		}
		part.Steps = append(part.Steps, numberedStep{step, i + 1})
	}
	return parts
}

// Text renders the runbook as plain text. A job that is in JobFiles is named, not printed.
func (r Runbook) Text() string {
	var d document
	d.addHeading(r.Title())
	var summary table
	for _, f := range r.facts() {
		summary.Rows = append(summary.Rows, row(f.Label, f.Value+" ("+f.Note+")"))
	}
	d.addTable(summary)
	d.addParagraph(plain("mqhk runs none of these steps. Times are in UTC."))
	r.addNotes(&d)
	d.addSubheading("Contents")
	for _, part := range r.parts() {
		d.addParagraph(plain(part.Title))
		for _, s := range part.Steps {
			d.addCode(fmt.Sprintf("%4d. %s", s.Number, s.Title))
		}
	}
	d.addTableSection("Recovery period", r.eventTable())
	for _, part := range r.parts() {
		d.addHeading(part.Title)
		for _, s := range part.Steps {
			s.addTo(&d, r.JobFiles[s.Number])
		}
	}
	return strings.TrimPrefix(renderText(d, Options{}), "\n")
}

func (s numberedStep) addTo(d *document, jobFile string) {
	title := fmt.Sprintf("Step %d. %s", s.Number, s.Title)
	if s.Destructive {
		title += "  [DESTRUCTIVE]"
	}
	d.addSubheading(title)
	d.addParagraph(plain(s.Text))
	addLines := func(label string, lines []string) {
		if len(lines) > 0 {
			d.addParagraph(plain(label))
		}
		for _, text := range lines {
			d.addCode(indent + text)
		}
	}
	addLines("Data sets:", s.DataSets)
	addLines("Enter at the console:", s.Commands)
	addLines("Expect:", s.Expect)
	addLines("Stop if you see:", s.StopOn)
	if s.Job == nil {
		return
	}
	d.addParagraph(plain(fmt.Sprintf("Submit %s. Stop if a return code is above %d.", cmp.Or(jobFile, "this job"), s.Job.MaxReturnCode)))
	if jobFile == "" {
		d.addBreak() // ends the indentation: JCL starts in column 1
		d.addCode(strings.Split(strings.TrimSuffix(s.Job.JCL, "\n"), "\n")...)
	}
}

// HTML renders the runbook as a self-contained page.
func (r Runbook) HTML() (string, error) {
	var notes, events document
	r.addNotes(&notes)
	events.addTable(r.eventTable())
	page, err := executeTemplate("runbook", map[string]any{
		"Title": r.Title(), "Facts": r.facts(), "Notes": notes, "Events": events, "Chart": r.lanes(), "Parts": r.parts(),
	})
	return string(page), err
}
