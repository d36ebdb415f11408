package agentstate

import (
	"fmt"
	"iter"
	"strings"
	"time"
)

// LineageKind is the kind of the [Observation] that has only the lineage stored beside the log.
// A lineage identifies a Multiplatforms log by its QMID and its timelines.
const LineageKind = "lineage"

// UnneededKind is the kind of the [Observation] with which a run first saw that no recovery needs a
// segment.
const UnneededKind = "unneeded"

// Observation is what an earlier run saw. Kind says that the segment was "unneeded", or that
// it held the "restart" or "media" recovery point. Any other kind is a sample: Library and
// Segment then name the measured object, and Position is the value.
type Observation struct {
	At       time.Time // zero for [LineageKind]
	Kind     string
	Library  string
	Segment  string
	Position string
	Lineage  string // empty if unknown
}

var historyColumns = []string{"AT", "KIND", "LIBRARY", "SEGMENT", "POSITION", "LINEAGE"}

// EncodeHistory returns the response to a HISTORY query.
func EncodeHistory(history iter.Seq[Observation]) []byte {
	var times timeCache
	var cells []string
	return encodeTable(historyColumns, history, func(o Observation) []string {
		cells = append(cells[:0], times.encode(o.At), o.Kind, o.Library, o.Segment, o.Position, o.Lineage)
		return cells
	})
}

// DecodeHistory reads the response to a HISTORY query, which can have millions of rows. It
// yields either an observation or a problem.
func DecodeHistory(body []byte) iter.Seq2[Observation, error] {
	return func(yield func(Observation, error) bool) {
		table, err := decodeTable(body, "AT", "KIND", "SEGMENT")
		if err != nil {
			yield(Observation{}, err)
			return
		}
		var times timeCache
		for line, cells := range table.Cells(historyColumns...) {
			o := Observation{Kind: strings.ToLower(cells[1]), Library: cells[2], Segment: cells[3], Position: cells[4], Lineage: cells[5]}
			var problem error
			if o.Kind != LineageKind {
				o.At, problem = times.decode(cells[0])
			}
			if problem != nil {
				problem = fmt.Errorf("history in line %d: %w", line, problem)
			}
			if !yield(o, problem) {
				return
			}
		}
	}
}

// timeCache remembers the last time, which consecutive rows often share.
type timeCache struct {
	text string
	time time.Time
}

func (c *timeCache) encode(t time.Time) string {
	if t != c.time { // unlike Equal, this also compares the zones
		*c = timeCache{encodeTime(t), t}
	}
	return c.text
}

func (c *timeCache) decode(text string) (time.Time, error) {
	if text != "" && text == c.text {
		return c.time, nil
	}
	t, err := decodeTime(text)
	if err == nil {
		*c = timeCache{text, t}
	}
	return t, err
}
