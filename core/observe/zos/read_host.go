package zos

import (
	"bytes"
	"fmt"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// hostTable asks the host one of its questions. No block is no rows; what can't
// be read is a finding, and no rows.
func (r *reader) hostTable(language mq.Language, name, question string, columns ...string) []mq.Row {
	if t := r.hostAnswer(language, name, question, columns...); t != nil {
		return t.Rows()
	}
	return nil
}

// hostAnswer gives the table itself; nil: there are no rows.
func (r *reader) hostAnswer(language mq.Language, name, question string, columns ...string) *mq.Table {
	body, err := r.ask(language, name, question)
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
		r.open(finding.FactsUnreadable, "%s %s: %s: %v", language, name, shortened(question), err)
		return nil
	}
	return t
}

// readNotes reads what the site's own jobs did, on the group and on its members.
func (r *reader) readNotes() {
	for _, name := range r.everyone(r.names()) {
		for _, row := range r.hostTable(mq.Note, name, observe.NotesQuestion, "ID", "AT", "KIND") {
			at, err := time.Parse(time.RFC3339Nano, row.Text("AT"))
			if err != nil {
				r.open(finding.FactsUnreadable, "note of %s in line %d: %q is no time with an offset", name, row.Line, row.Text("AT"))
				continue
			}
			n := Note{
				On: name, ID: row.Text("ID"), Kind: strings.ToLower(row.Text("KIND")), At: at,
				Segment: strings.ToUpper(row.Text("SEGMENT")), Position: strings.ToUpper(row.Text("POSITION")),
				Text: row.Text("TEXT"), Line: row.Line,
			}
			if n.Of(r.target.Name) {
				r.group.Notes = append(r.group.Notes, n)
			}
		}
	}
}

// readHolds reads what operators hold, of the group and of its members. A hold
// that has ended is none.
func (r *reader) readHolds() {
	for _, name := range r.everyone(r.names()) {
		for _, row := range r.hostTable(mq.HoldOn, name, observe.HoldsQuestion, "ID", "UNTIL", "SEGMENT", "REASON") {
			h := Hold{
				On: name, ID: row.Text("ID"), Segment: strings.ToUpper(row.Text("SEGMENT")), Reason: row.Text("REASON"), Line: row.Line,
			}
			if text := row.Text("UNTIL"); text != "" {
				until, err := time.Parse(time.RFC3339Nano, text)
				if err != nil {
					r.open(finding.FactsUnreadable, "hold %s of %s: until: %q is no time with an offset", h.ID, name, text) // kept, without an end
				}
				h.Until = until
			}
			if h.Until.IsZero() || r.observed.IsZero() || r.observed.Before(h.Until) {
				r.group.Holds = append(r.group.Holds, h)
			}
		}
	}
}
