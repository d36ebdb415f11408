package mq

import (
	"strings"
	"time"
)

// Pick says which samples of a kind are wanted.
type Pick string

// The picks. A series is the samples of one kind, LIBRARY and SEGMENT.
const (
	PickAll     Pick = "all"     // all of every series
	PickOf      Pick = "of"      // all of one series
	PickLargest Pick = "largest" // of every series one with the largest value
	PickBefore  Pick = "before"  // of every series the last before a moment
)

// Selection names a part of what runs have measured. The whole HISTORY of a large
// group has millions of rows, of which a plan looks at few.
type Selection struct {
	Kind             string // as in the column KIND
	Pick             Pick
	Library, Segment string    // of PickOf; either may be empty, none has a blank or a slash
	Before           time.Time // of PickBefore
}

// String gives the word that stands for the selection in a question.
func (s Selection) String() string {
	word := s.Kind + ":" + string(s.Pick)
	switch s.Pick {
	case PickOf:
		return word + ":" + s.Library + "/" + s.Segment
	case PickBefore:
		return word + ":" + s.Before.UTC().Format(time.RFC3339Nano)
	default:
		return word
	}
}

const samplesWord = "samples"

// SamplesQuestion gives the text that asks HISTORY for parts of what [SegmentsQuestion]
// gives (docs/transcript.md). The answer has the rows of each selection, in any order.
// Where a transcript is played or recorded it has all rows of their kinds, and maybe
// others: who asks takes those that it needs.
func SamplesQuestion(parts ...Selection) string {
	words := []string{samplesWord}
	for _, s := range parts {
		words = append(words, s.String())
	}
	return strings.Join(words, " ")
}

// Selections gives the parts that a [SamplesQuestion] names, kinds in small letters and
// names in capitals; none where the question is another, or can't be read.
func (q Question) Selections() []Selection {
	if q.Language != History {
		return nil
	}
	words := strings.Fields(q.Text)
	if len(words) < 2 || !strings.EqualFold(words[0], samplesWord) {
		return nil
	}
	var parts []Selection
	for _, word := range words[1:] {
		s, ok := selectionOf(word)
		if !ok {
			return nil
		}
		parts = append(parts, s)
	}
	return parts
}

func selectionOf(word string) (s Selection, ok bool) {
	kind, rest, _ := strings.Cut(word, ":")
	pick, argument, has := strings.Cut(rest, ":")
	s.Kind, s.Pick = strings.ToLower(kind), Pick(strings.ToLower(pick))
	switch s.Pick {
	case PickAll, PickLargest:
		ok = !has
	case PickOf:
		s.Library, s.Segment, ok = strings.Cut(strings.ToUpper(argument), "/")
	case PickBefore:
		var err error
		s.Before, err = time.Parse(time.RFC3339Nano, strings.ToUpper(argument))
		year := s.Before.UTC().Year() // which an offset may take beyond four digits
		ok = err == nil && year >= 0 && year <= 9999
	}
	return s, ok && kind != ""
}
