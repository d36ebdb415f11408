package objects

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/mqhk/mqhk/core/sim/multi/mqversion"
)

// ValueType is the type of an attribute's values.
type ValueType uint8

// Value types.
const (
	Text   ValueType = iota // up to Length characters
	Number                  // from Min to Max, or one of Keywords
	Enum                    // one of Keywords
	Flag                    // one of two keywords, written without a value: SHARE, NOSHARE
	List                    // up to Max comma-separated strings of up to Length characters
)

// Attribute describes an attribute of an object type, such as MAXDEPTH of a local queue.
//
// Some object types have subtypes. For example, the attribute CHLTYPE makes a channel a
// sender or a receiver. That attribute is called the selector; see Class.Selector.
type Attribute struct {
	Name string
	// Negation is the negative keyword of a flag, such as NOSHARE.
	Negation string
	Type     ValueType
	Keywords []string
	// Min and Max bound a number. Length limits a string, or each string in a list.
	Min, Max int64
	Length   int
	// Default is the value in a new object. DefaultBySubtype overrides it for certain
	// subtypes.
	Default          string
	DefaultBySubtype map[string]string
	// Subtypes lists the subtypes that have the attribute. Nil means that all have it.
	Subtypes []string
	// Since is the first release with the attribute. Zero means that every release has
	// it.
	Since mqversion.Level
	// ReadOnly attributes cannot be set. DefineOnly attributes can be set only by DEFINE.
	ReadOnly, DefineOnly bool
}

func (a *Attribute) existsAt(level mqversion.Level) bool {
	return level.AtLeast(a.Since.Version, a.Since.Release, a.Since.Modification)
}

func (a *Attribute) defaultFor(subtype string) string {
	if value, ok := a.DefaultBySubtype[subtype]; ok {
		return value
	}
	return a.Default
}

// Check validates the values that an MQSC command gives as NAME(value, ...) and returns
// the value to store. A value of only spaces is treated as empty.
func (a *Attribute) Check(values []string) (string, error) {
	switch {
	case a.Type == List:
		return a.checkList(values)
	case len(values) == 0:
		values = []string{""}
	case len(values) > 1 && a.Type == Text && a.Length > 0:
		values = []string{strings.Join(values, ",")} // the commas are part of the text, as in CONNAME(host1,host2)
	case len(values) > 1:
		return "", fmt.Errorf("%s takes one value", a.Name)
	}
	value := strings.TrimRight(values[0], " ")
	switch a.Type {
	case Text:
		if utf8.RuneCountInString(value) > a.Length {
			return "", fmt.Errorf("%s takes at most %d characters", a.Name, a.Length)
		}
		return value, nil
	case Number:
		n, err := strconv.ParseInt(value, 10, 64)
		if err == nil && n >= a.Min && n <= a.Max {
			return strconv.FormatInt(n, 10), nil
		}
	}
	if slices.Contains(a.Keywords, value) {
		return value, nil
	}
	return "", fmt.Errorf("%s: invalid value %q", a.Name, value)
}

func (a *Attribute) checkList(values []string) (string, error) {
	var valid []string
	for _, value := range values {
		value = strings.TrimSpace(value)
		switch {
		case value == "":
			continue
		case len(value) > a.Length || strings.Contains(value, ","):
			return "", fmt.Errorf("%s: invalid value %q", a.Name, value)
		}
		valid = append(valid, value)
	}
	if len(valid) > int(a.Max) {
		return "", fmt.Errorf("%s takes at most %d values", a.Name, a.Max)
	}
	return strings.Join(valid, ","), nil
}

// The functions below build the tables in the attributes_*.go files.

// text describes a string attribute of up to length characters.
func text(name string, length int) Attribute {
	return Attribute{Name: name, Type: Text, Length: length}
}

// objectName describes an attribute that names an object.
func objectName(name string) Attribute { return text(name, 48) }

// number describes an attribute that is a number in a range or one of the keywords.
func number(name string, defaultValue, lowest, highest int64, keywords ...string) Attribute {
	return Attribute{Name: name, Type: Number, Default: strconv.FormatInt(defaultValue, 10), Min: lowest, Max: highest, Keywords: keywords}
}

// enum describes an attribute that is one of the keywords. The first is the default.
func enum(name string, keywords ...string) Attribute {
	return Attribute{Name: name, Type: Enum, Default: keywords[0], Keywords: keywords}
}

// flag describes an attribute that is written as one of two keywords without a value,
// such as SHARE or NOSHARE. The first keyword is the default.
func flag(defaultValue, other string) Attribute {
	name, negation := defaultValue, other
	if strings.HasPrefix(defaultValue, "NO") {
		name, negation = other, defaultValue
	}
	return Attribute{Name: name, Negation: negation, Type: Flag, Default: defaultValue, Keywords: []string{name, negation}}
}

func list(name string, length int, maxItems int64) Attribute {
	return Attribute{Name: name, Type: List, Length: length, Max: maxItems}
}

// readOnly describes an attribute that only the queue manager sets.
func readOnly(name, defaultValue string) Attribute {
	return Attribute{Name: name, Type: Text, Default: defaultValue, ReadOnly: true}
}

func (a Attribute) withDefault(defaultValue string) Attribute {
	a.Default = defaultValue
	return a
}

// withDefaultFor sets the default for one subtype.
func (a Attribute) withDefaultFor(subtype, defaultValue string) Attribute {
	defaults := map[string]string{subtype: defaultValue}
	for k, v := range a.DefaultBySubtype {
		defaults[k] = v
	}
	a.DefaultBySubtype = defaults
	return a
}

// onlyFor restricts the attribute to objects of the given subtypes.
func (a Attribute) onlyFor(subtype ...string) Attribute {
	a.Subtypes = subtype
	return a
}

// since sets the first release that has the attribute.
func (a Attribute) since(version, release, modification int) Attribute {
	a.Since = mqversion.Level{Version: version, Release: release, Modification: modification}
	return a
}

func (a Attribute) defineOnly() Attribute {
	a.DefineOnly = true
	return a
}
