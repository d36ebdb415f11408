package mqini

import (
	"fmt"
	"strings"
)

// File is a parsed configuration file: its stanzas in order, and any invalid or duplicate
// lines.
type File struct {
	Stanzas  []Stanza
	Problems []Problem
}

// Stanza is a section of a file: a header line such as "Log:" followed by attributes.
// Line is the number of the header line, and End the number of the last line before the
// next header; both count from 1. A file can have several stanzas with some names, such
// as ApiExitCommon and Service.
type Stanza struct {
	Name       string
	Line, End  int
	Attributes []Attribute
}

// Attribute is a Name=Value line, without surrounding blanks or quotes.
type Attribute struct {
	Name, Value string
	Line        int
}

// Problem describes an invalid or ambiguous line.
type Problem struct {
	Line int // from 1
	Text string
}

// String returns "line N: text".
func (p Problem) String() string { return fmt.Sprintf("line %d: %s", p.Line, p.Text) }

// All returns the stanzas with the given name, ignoring case.
func (f File) All(name string) []Stanza {
	var found []Stanza
	for _, stanza := range f.Stanzas {
		if strings.EqualFold(stanza.Name, name) {
			found = append(found, stanza)
		}
	}
	return found
}

// Get returns the first stanza with the given name, ignoring case.
func (f File) Get(name string) (Stanza, bool) {
	for _, stanza := range f.Stanzas {
		if strings.EqualFold(stanza.Name, name) {
			return stanza, true
		}
	}
	return Stanza{}, false
}

func (f File) problemsIn(stanza Stanza) []Problem {
	var found []Problem
	for _, problem := range f.Problems {
		if stanza.Line <= problem.Line && problem.Line <= stanza.End {
			found = append(found, problem)
		}
	}
	return found
}

// Get returns the value of the first attribute with the given name, ignoring case, and
// whether it exists.
func (s Stanza) Get(name string) (string, bool) {
	for _, attribute := range s.All(name) {
		return attribute.Value, true
	}
	return "", false
}

// All returns the attributes with the given name, ignoring case. [Parse] reports
// duplicates as problems, because MQ does not document which of them it uses.
func (s Stanza) All(name string) []Attribute {
	var found []Attribute
	for _, attribute := range s.Attributes {
		if strings.EqualFold(attribute.Name, name) {
			found = append(found, attribute)
		}
	}
	return found
}
