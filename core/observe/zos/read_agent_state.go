package zos

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// This file reads the data that the agent itself stores about a group: notes (operators'
// records of backups), holds (operators' requests to keep logs) and the history of
// samples (measurements from earlier runs).

// agentRows is like agentTable but returns the rows.
func (r *reader) agentRows(language mq.Language, name, query string, columns ...string) []mq.Row {
	if t := r.agentTable(language, name, query, columns...); t != nil {
		return t.Rows()
	}
	return nil
}

// agentTable queries the agent's notes, holds or history about the named group or member.
// It returns nil if the response is empty, invalid or lacks one of the columns. The last
// two cases add a finding.
func (r *reader) agentTable(language mq.Language, name, query string, columns ...string) *mq.Table {
	body, err := r.query(language, name, query)
	if err == nil && len(bytes.TrimSpace(body)) == 0 {
		return nil
	}
	var t *mq.Table
	if err == nil {
		t, err = mq.ReadTable(body)
	}
	if err == nil {
		if missing := t.Missing(columns...); len(missing) > 0 {
			err = fmt.Errorf("the columns %s are missing", strings.Join(missing, ", "))
		}
	}
	if err != nil {
		r.report(finding.New(finding.ResponseInvalid, "%s %s: %s: %v", language, name, truncateQuery(query), err).About(name))
		return nil
	}
	return t
}

// readNotes reads the notes on the group and its members.
func (r *reader) readNotes() {
	for _, name := range r.groupAndMembers(r.memberNames()) {
		for _, row := range r.agentRows(mq.Note, name, observe.NotesQuery, "ID", "AT", "KIND") {
			at, err := time.Parse(time.RFC3339Nano, row.Text("AT"))
			if err != nil {
				r.report(finding.New(finding.ResponseInvalid, "note on %s, line %d: %q is not a time with a UTC offset", name, row.Line, row.Text("AT")).
					About(name))
				continue
			}
			n := Note{
				On: name, ID: row.Text("ID"), Kind: strings.ToLower(row.Text("KIND")), At: at,
				Segment: strings.ToUpper(row.Text("SEGMENT")), Position: strings.ToUpper(row.Text("POSITION")),
				Text: row.Text("TEXT"), Line: row.Line,
			}
			if n.AppliesTo(r.target.Name) {
				r.group.Notes = append(r.group.Notes, n)
			}
		}
	}
}

// readHolds reads the unexpired holds on the group and its members.
func (r *reader) readHolds() {
	for _, name := range r.groupAndMembers(r.memberNames()) {
		for _, row := range r.agentRows(mq.Hold, name, observe.HoldsQuery, "ID", "UNTIL", "SEGMENT", "REASON") {
			h := Hold{
				On: name, ID: row.Text("ID"), Segment: strings.ToUpper(row.Text("SEGMENT")), Reason: row.Text("REASON"), Line: row.Line,
			}
			if text := row.Text("UNTIL"); text != "" {
				until, err := time.Parse(time.RFC3339Nano, text)
				if err != nil {
					r.report(finding.New(finding.ResponseInvalid, "hold %s on %s: UNTIL %q is not a time with a UTC offset", h.ID, name, text).About(name)) // the hold stays active
				}
				h.Until = until
			}
			if h.Until.IsZero() || r.observed.IsZero() || r.observed.Before(h.Until) {
				r.group.Holds = append(r.group.Holds, h)
			}
		}
	}
}

// Kinds of [Sample] for z/OS. They measure a shared message data set (SMDS),
// which holds large messages for a coupling facility structure and is owned by one
// member.
//
// The history table is shared with other platforms, so its column names do not fit z/OS:
// KIND holds the kind, LIBRARY the structure, SEGMENT the member that owns the data set,
// and POSITION the value.
const (
	UsedBlocks  = "smds-used"    // data blocks that hold messages
	ExtentCount = "smds-extents" // number of extents of the data set
)

// ReadSamples returns the history samples that match the selections, in no particular
// order. Each loop over the result runs the query again. A querier that replays a
// transcript ignores the selections and returns all samples. Problems are added to
// g.Findings.
func (g *Group) ReadSamples(ctx context.Context, querier mq.Querier, selections ...mq.Selection) iter.Seq[Sample] {
	return func(yield func(Sample) bool) {
		if len(selections) == 0 {
			return
		}
		r := newReader(ctx, querier, mq.Target{Name: g.Name})
		r.group.Findings = g.Findings
		r.querySamples(mq.SamplesQuery(selections...))(yield)
		g.Findings = r.group.Findings
	}
}

// readHistory reads the group's whole history, which can have millions of rows.
func (r *reader) readHistory() {
	r.group.History = slices.SortedStableFunc(r.querySamples(observe.SegmentsQuery), func(a, b Sample) int { return a.At.Compare(b.At) })
}

// querySamples runs a history query and returns its rows as samples.
func (r *reader) querySamples(query string) iter.Seq[Sample] {
	t := r.agentTable(mq.History, r.target.Name, query, "AT", "KIND", "SEGMENT")
	return func(yield func(Sample) bool) {
		if t == nil {
			return
		}
		var at time.Time
		atText := "" // the text that at was parsed from; consecutive rows often have the same time
		for line, cells := range t.Cells("AT", "KIND", "LIBRARY", "SEGMENT", "POSITION") {
			if cells[0] != atText || atText == "" {
				var err error
				if at, err = time.Parse(time.RFC3339Nano, cells[0]); err != nil {
					r.addFinding(finding.ResponseInvalid, "history, line %d: %q is not a time with a UTC offset", line, cells[0])
					atText = ""
					continue
				}
				atText = cells[0]
			}
			if !yield(Sample{
				At: at, Kind: r.intern(strings.ToLower(cells[1])), Structure: r.intern(strings.ToUpper(cells[2])),
				Owner: r.intern(strings.ToUpper(cells[3])), Value: parseNumber(cells[4]),
			}) {
				return
			}
		}
	}
}

// Series returns the samples of one kind, oldest first. owner is the member whose data
// set was measured, or empty for samples of the structure itself.
func (g *Group) Series(kind, structure, owner string) []Sample {
	var result []Sample
	for _, s := range g.History {
		if s.Kind == kind && s.Structure == structure && s.Owner == owner && s.Value.Known {
			result = append(result, s)
		}
	}
	return result
}
