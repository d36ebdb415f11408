package mq

import (
	"strings"
	"time"
)

// Selector chooses which samples a [Selection] returns. A sample is a measurement that an
// earlier run recorded, such as the usage of a coupling facility structure. A [History]
// query returns samples as rows with the columns KIND (what was measured), LIBRARY and
// SEGMENT. The last two name the measured object, even if it is not a log segment.
type Selector string

// Selectors. A series is the set of samples with the same KIND, LIBRARY and SEGMENT.
const (
	SelectAll     Selector = "all"     // all samples of every series
	SelectSeries  Selector = "of"      // all samples of one series
	SelectLargest Selector = "largest" // the largest sample of every series
	SelectBefore  Selector = "before"  // the last sample of every series before a given time
)

// Selection identifies a subset of the samples that earlier runs recorded. The full
// history of a large queue-sharing group has millions of rows, and a plan needs few of
// them.
type Selection struct {
	Kind             string // as in the column KIND
	Selector         Selector
	Library, Segment string    // for SelectSeries; may be empty, must not contain a blank or slash
	Before           time.Time // for SelectBefore
}

// String formats the selection as one word of a query: kind:selector[:argument]. Examples
// are "extents:largest" and "extents:before:2026-05-28T02:00:00Z".
func (s Selection) String() string {
	word := s.Kind + ":" + string(s.Selector)
	switch s.Selector {
	case SelectSeries:
		return word + ":" + s.Library + "/" + s.Segment
	case SelectBefore:
		return word + ":" + s.Before.UTC().Format(time.RFC3339Nano)
	default:
		return word
	}
}

const samplesKeyword = "samples"

// SamplesQuery returns the text of a HISTORY query for the selected samples: the word
// "samples", followed by each [Selection.String]. The response has the rows of each
// selection in any order. A response that is replayed from or recorded to a transcript
// may have other rows too, so callers must filter it.
func SamplesQuery(selections ...Selection) string {
	words := []string{samplesKeyword}
	for _, s := range selections {
		words = append(words, s.String())
	}
	return strings.Join(words, " ")
}

// Selections parses a [SamplesQuery]. It converts kinds to lower case, and library and
// segment names to upper case. It returns nil for any other or malformed query.
func (q Query) Selections() []Selection {
	if q.Language != History {
		return nil
	}
	words := strings.Fields(q.Text)
	if len(words) < 2 || !strings.EqualFold(words[0], samplesKeyword) {
		return nil
	}
	var selections []Selection
	for _, word := range words[1:] {
		s, ok := parseSelection(word)
		if !ok {
			return nil
		}
		selections = append(selections, s)
	}
	return selections
}

func parseSelection(word string) (s Selection, ok bool) {
	kind, rest, _ := strings.Cut(word, ":")
	selector, argument, hasArgument := strings.Cut(rest, ":")
	s.Kind = strings.ToLower(kind)
	s.Selector = Selector(strings.ToLower(selector))
	switch s.Selector {
	case SelectAll, SelectLargest:
		ok = !hasArgument
	case SelectSeries:
		s.Library, s.Segment, ok = strings.Cut(strings.ToUpper(argument), "/")
	case SelectBefore:
		var err error
		s.Before, err = time.Parse(time.RFC3339Nano, strings.ToUpper(argument))
		year := s.Before.UTC().Year() // an offset can move the year beyond four digits
		ok = err == nil && year >= 0 && year <= 9999
	}
	return s, ok && kind != ""
}
