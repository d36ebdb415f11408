package agentstate

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// Hold is an operator's request to keep the log of a target.
type Hold struct {
	On      string // the target, or on z/OS the group or a member
	ID      string
	Since   time.Time // zero if unknown
	Until   time.Time // zero if the hold does not expire
	Library string
	Segment string // the first held segment; empty for the whole log
	Reason  string
}

// String identifies the hold in reports.
func (h Hold) String() string {
	if h.Reason == "" {
		return strings.TrimSpace("hold " + h.ID)
	}
	return fmt.Sprintf("hold %s %q", h.ID, h.Reason)
}

// Expired reports whether the hold has ended at now. At an unknown (zero) time, none has.
func (h Hold) Expired(now time.Time) bool {
	return !h.Until.IsZero() && !now.IsZero() && !now.Before(h.Until)
}

// EncodeHolds returns the response to a HOLD query.
func EncodeHolds(holds []Hold) []byte {
	columns := []string{"ID", "SINCE", "UNTIL", "LIBRARY", "SEGMENT", "REASON"}
	return encodeTable(columns, slices.Values(holds), func(h Hold) []string {
		return []string{h.ID, encodeTime(h.Since), encodeTime(h.Until), h.Library, h.Segment, h.Reason}
	})
}

// DecodeHolds reads the response to a HOLD query about the given name. A hold whose end is
// unreadable is a problem, and is returned without an end.
func DecodeHolds(on string, body []byte) (holds []Hold, problems []error) {
	table, err := decodeTable(body, "ID", "UNTIL", "SEGMENT", "REASON")
	if err != nil {
		return nil, []error{err}
	}
	for _, row := range table.Rows() {
		h := Hold{On: on, ID: row.Text("ID"), Reason: row.Text("REASON")}
		h.Library, h.Segment = decodeSegment(row)
		h.Since, _ = decodeTime(row.Text("SINCE")) // no decision depends on it
		if text, ok := row.Get("UNTIL"); ok {
			h.Until, err = decodeTime(text)
			if err != nil {
				problems = append(problems, fmt.Errorf("hold %s: until: %w", h.ID, err))
			}
		}
		holds = append(holds, h)
	}
	return holds, problems
}
