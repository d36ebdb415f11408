package rehearse

import (
	_ "embed"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/agent/report/chart"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

//go:embed rehearsal.tmpl
var pageTemplate string

// lineStyles is the number of the classes series-0, series-1 and so on in the style sheet.
const lineStyles = 6

// page is the data of the template.
type page struct {
	*result
	Axis    chart.Graph // supplies the labels of the vertical axis
	Lines   []line
	Nights  []chart.Tick
	Marks   []chart.Tick // the failures
	Bars    []barChart
	Failure []failureRow
}

// line is the disk use of one policy.
type line struct {
	Policy, Points string
	Style          int
}

// barChart compares one measurement.
type barChart struct {
	Title string
	Bars  []bar
}

type bar struct {
	Policy, Value string
	Width         chart.Percent
}

// failureRow has one cell for each policy.
type failureRow struct {
	Night int
	Name  string
	Cells []failureCell
}

type failureCell struct{ Class, Text string }

func (r *result) writeHTML(a *cliutil.App) error {
	p := page{result: r, Failure: r.failureRows(), Bars: []barChart{
		r.barChart("Peak disk use", func(p policyResult) int64 { return p.PeakDiskBytes }),
		r.barChart("Typical disk use", func(p policyResult) int64 { return p.TypicalDiskBytes }),
		r.barChart("Archive volume", func(p policyResult) int64 { return p.ArchiveBytes }),
		r.barChart("Log read by all recoveries", func(p policyResult) int64 { return p.LogReadBytes }),
	}}
	p.layOutDiskUse()
	var out strings.Builder
	templates, err := report.ParseTemplates().Parse(pageTemplate)
	if err == nil {
		err = templates.ExecuteTemplate(&out, "rehearsal", p)
	}
	if err != nil {
		return cliutil.Failed(fmt.Errorf("writing the HTML page: %w", err))
	}
	return a.Print(out.String())
}

// layOutDiskUse lays out one graph for each policy, all with the same axes.
func (p *page) layOutDiskUse() {
	const mib = 1 << 20
	nights := p.scenario.Nights
	at := func(night int) time.Time { return startTime.Add(time.Duration(night) * day) }
	x := func(night int) chart.Percent { return chart.PercentOf(float64(night-1), float64(nights-1)) }
	var peak int64
	for _, policy := range p.Policies {
		peak = max(peak, policy.PeakDiskBytes)
	}
	for i, policy := range p.Policies {
		// The limit fixes the vertical axis. The line of a trial that ended early is padded
		// to fix the horizontal one, and cut off afterwards.
		series := sdk.Chart{Limits: []sdk.ChartLimit{{Value: float64(peak) / mib}}}
		for n := range nights {
			series.Values = append(series.Values, sdk.ChartValue{At: at(n), Value: float64(policy.DiskBytes[min(n, len(policy.DiskBytes)-1)]) / mib})
		}
		p.Axis, _ = chart.SeriesGraph(series)
		p.Lines = append(p.Lines, line{policy.Label(), strings.Join(strings.Fields(p.Axis.Measured)[:len(policy.DiskBytes)], " "), i % lineStyles})
	}
	for night := 1; night <= nights; night += 7 * (1 + nights/100) {
		p.Nights = append(p.Nights, chart.Tick{At: x(night), Label: fmt.Sprint(night)})
	}
	for _, f := range p.failures() {
		p.Marks = append(p.Marks, chart.Tick{At: x(f.night), Label: fmt.Sprintf("Night %d: %s", f.night, f.Name)})
	}
}

func (r *result) barChart(title string, value func(policyResult) int64) barChart {
	longest := int64(1)
	for _, p := range r.Policies {
		longest = max(longest, value(p))
	}
	c := barChart{Title: title}
	for _, p := range r.Policies {
		c.Bars = append(c.Bars, bar{p.Label(), humanize.Bytes(value(p)), chart.PercentOf(float64(value(p)), float64(longest))})
	}
	return c
}

func (r *result) failureRows() []failureRow {
	var rows []failureRow
	for i, f := range r.failures() {
		row := failureRow{Night: f.night, Name: f.Name}
		for _, p := range r.Policies {
			cell := failureCell{"dim", "not reached"}
			if i < len(p.Recoveries) {
				cell = p.Recoveries[i].cell(r.Platform.SegmentNoun())
			}
			row.Cells = append(row.Cells, cell)
		}
		rows = append(rows, row)
	}
	return rows
}

func (r recoveryResult) cell(noun string) failureCell {
	read := "read " + humanize.Bytes(r.LogReadBytes)
	switch {
	case r.Error != "":
		return failureCell{"bad", "recovery failed; lost " + humanize.Count(r.MessagesLost, "message")}
	case r.MessagesLost > 0:
		return failureCell{"bad", "lost " + humanize.Count(r.MessagesLost, "message")}
	case r.SegmentsRestored > 0:
		return failureCell{"warn", "restored " + humanize.Count(r.SegmentsRestored, noun) + ", " + read}
	}
	return failureCell{"", read}
}
