package mqini

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// State says whether a [Setting] is absent, unclear or known.
type State uint8

// States of a setting. The zero value is NotGiven.
const (
	NotGiven State = iota // absent
	Unclear               // invalid, or has conflicting values
	Known
)

// String returns the name of the state.
func (s State) String() string { return [...]string{"not given", "unclear", "known"}[min(s, Known)] }

// Setting is the typed value of an attribute. Value is set only if State is [Known].
type Setting[T any] struct {
	Value T
	State State
	Line  int // first occurrence; 0 if absent
}

// Known reports whether the attribute has exactly one valid value.
func (s Setting[T]) Known() bool { return s.State == Known }

// stanzaSet holds stanzas of the same name and the problems found in them.
type stanzaSet struct {
	stanzas  []Stanza
	problems []Problem
}

// findStanzas returns the stanzas with the given name. Duplicates are reported, because
// MQ does not document which one it uses.
func findStanzas(f File, name string) *stanzaSet {
	s := &stanzaSet{stanzas: f.All(name)}
	for i, stanza := range s.stanzas {
		s.problems = append(s.problems, f.problemsIn(stanza)...)
		if i > 0 {
			s.addProblem(stanza.Line, "duplicate stanza %s, first on line %d", stanza.Name, s.stanzas[0].Line)
		}
	}
	return s
}

func (s *stanzaSet) addProblem(line int, format string, args ...any) {
	s.problems = append(s.problems, Problem{line, fmt.Sprintf(format, args...)})
}

// readSetting parses every occurrence of an attribute. The setting is unclear if an
// occurrence is invalid or if two occurrences disagree.
func readSetting[T comparable](s *stanzaSet, name string, parse func(string) (T, error)) Setting[T] {
	var found Setting[T]
	for _, stanza := range s.stanzas {
		for _, attribute := range stanza.All(name) {
			value, err := parse(attribute.Value)
			switch {
			case err != nil:
				s.addProblem(attribute.Line, "%s=%s: %v", attribute.Name, attribute.Value, err)
				found.State = Unclear
			case found.State == NotGiven:
				found.Value = value
				found.State = Known
			case found.State == Known && found.Value != value:
				s.addProblem(attribute.Line, "%s=%s differs from line %d", attribute.Name, attribute.Value, found.Line)
				found.State = Unclear
			}
			if found.Line == 0 {
				found.Line = attribute.Line
			}
		}
	}
	if found.State != Known {
		var zero T
		found.Value = zero
	}
	return found
}

// oneOf returns a parser that accepts the given words, ignoring case.
func oneOf[T ~string](words ...T) func(string) (T, error) {
	return func(text string) (T, error) {
		for _, w := range words {
			if strings.EqualFold(text, string(w)) {
				return w, nil
			}
		}
		return "", fmt.Errorf("not one of %v", words)
	}
}

// intInRange returns a parser that accepts integers from low to high.
func intInRange(low, high int64) func(string) (int64, error) {
	return func(text string) (int64, error) {
		value, err := strconv.ParseInt(text, 10, 64)
		switch {
		case err != nil:
			return 0, errors.New("not an integer")
		case value < low || value > high:
			return 0, fmt.Errorf("not between %d and %d", low, high)
		}
		return value, nil
	}
}

// nonEmpty is a parser that accepts any text except the empty one.
func nonEmpty(text string) (string, error) {
	if text == "" {
		return "", errors.New("no value")
	}
	return text, nil
}
