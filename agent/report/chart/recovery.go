package chart

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/report/internal/plaintext"
	"github.com/mqhk/mqhk/core/runbook"
)

// recoveryStyles lists the parts of a recovery window chart in drawing order, with the
// character for text and the CSS class for HTML.
var recoveryStyles = [...]struct {
	char           byte
	class, meaning string
}{
	{'-', "span-archive", "archived log"},
	{'x', "delete", "log that is discarded"},
	{'=', "span-needed", "recovery window"},
	{'P', "span-active", "last page set backup"},
	{'S', "span-image", "last BACKUP CFSTRUCT"},
}

// Indexes of recoveryStyles. The last three constants are also the kinds of mark.
const (
	archivedLog = iota
	discardedLog
	recoveryWindow
	pageSetBackup
	structureBackup
	endOfLog
)

// mark is an event on the time line of a queue manager.
type mark struct {
	at   time.Time
	kind int
}

func compareMarks(a, b mark) int { return cmp.Or(a.at.Compare(b.at), a.kind-b.kind) }

// marksOf returns the last backup of each kind, if known, and then the end of the log.
func marksOf(t runbook.Timeline) (marks []mark) {
	for i, events := range [][]runbook.Event{t.PageSetBackups, t.StructureBackups} {
		if len(events) > 0 {
			marks = append(marks, mark{slices.MaxFunc(events, func(a, b runbook.Event) int { return a.At.Compare(b.At) }).At, pageSetBackup + i})
		}
	}
	return append(marks, mark{t.End, endOfLog})
}

// RecoveryLanes lays out a recovery window, with a lane for each queue manager. The events
// are evenly spaced, because some are hours apart and others milliseconds. There are no
// lanes if the end of a log has no time.
func RecoveryLanes(w runbook.Window) Lanes {
	var all []mark
	for _, t := range w.Timelines {
		if t.End.IsZero() {
			return Lanes{}
		}
		all = append(all, marksOf(t)...)
	}
	slices.SortFunc(all, compareMarks)
	all = slices.CompactFunc(all, func(a, b mark) bool { return compareMarks(a, b) == 0 })
	position := func(m mark) Percent {
		i, _ := slices.BinarySearchFunc(all, m, compareMarks)
		return PercentOf(float64(i+1), float64(len(all))+0.2)
	}
	l := Lanes{Notes: []string{"Time runs from left to right, not to scale."}}
	add := func(lane *Lane, from, to Percent, style int) {
		s := recoveryStyles[style]
		lane.Bars = append(lane.Bars, newBar(from, to, s.class, s.meaning))
		l.addLegend(s.class, s.meaning)
	}
	point, opens := position(mark{w.To, endOfLog}), Percent(0)
	for _, t := range w.Timelines {
		lane, marks := Lane{Name: t.Member, Note: "end of log " + t.End.UTC().Format(time.DateTime)}, marksOf(t)
		add(&lane, 0, point, archivedLog)
		if end := position(marks[len(marks)-1]); end > point {
			add(&lane, point, end, discardedLog)
		}
		for _, m := range marks[:len(marks)-1] {
			add(&lane, position(m)-1.2, position(m), m.kind)
			opens = max(opens, position(m))
		}
		l.Lanes = append(l.Lanes, lane)
	}
	if len(l.Lanes) > 0 {
		lane := Lane{Name: "window", Cutoff: point, CutoffLabel: "recovery point"}
		add(&lane, min(opens, point), point, recoveryWindow)
		l.Lanes = append(l.Lanes, lane)
	}
	return l
}

// Recovery draws the result of [RecoveryLanes] in at most width columns.
func Recovery(l Lanes, width int) []string {
	const nameColumns = len("window  ")
	columns := width - nameColumns
	column := func(p Percent) int { return min(int(float64(p)*float64(columns)/100+1e-6), columns-1) }
	var lines, legend []string
	for _, lane := range l.Lanes {
		row, end := []byte(strings.Repeat(" ", columns)), 0
		for _, s := range recoveryStyles {
			if i := slices.IndexFunc(lane.Bars, func(b Bar) bool { return b.Style == s.class }); i >= 0 {
				from, to := column(lane.Bars[i].X), column(lane.Bars[i].X+lane.Bars[i].Width)
				if s.char == 'P' || s.char == 'S' {
					from = to
				}
				copy(row[from:], strings.Repeat(string(s.char), to-from+1))
				end = max(end, to)
			}
		}
		row[end] = 'E'
		if lane.Cutoff > 0 {
			row[end] = 'R'
		}
		lines = append(lines, fmt.Sprintf("%-*s%s", nameColumns, plaintext.ASCII(lane.Name), row))
	}
	for _, s := range recoveryStyles {
		if slices.Contains(l.Legend, LegendItem{s.class, s.meaning}) {
			legend = append(legend, string(s.char)+" "+s.meaning)
		}
	}
	notes := strings.Join(append(legend, "E end of log", "R recovery point. "), "; ") + strings.Join(l.Notes, " ")
	return trimTrailingSpaces(slices.Concat(lines, []string{""}, strings.Split(plaintext.Wrap(notes, width), "\n")))
}
