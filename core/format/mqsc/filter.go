package mqsc

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// Filter is the condition of WHERE(attribute operator value).
type Filter struct {
	Attribute string
	value     string
	operator  func(value, wanted string) bool
}

// ParseFilter parses the values of a WHERE parameter. It returns nil unless
// there are three and the second is an operator.
func ParseFilter(values []string) *Filter {
	if len(values) != 3 || operators[values[1]] == nil {
		return nil
	}
	return &Filter{Attribute: values[0], value: values[2], operator: operators[values[1]]}
}

// Match reports whether a value of the attribute satisfies the condition.
func (f *Filter) Match(value string) bool { return f.operator(value, f.value) }

// MatchName reports whether name equals pattern or, if pattern ends with an
// asterisk, starts with the rest of it.
func MatchName(pattern, name string) bool {
	if stem, generic := strings.CutSuffix(pattern, "*"); generic {
		return strings.HasPrefix(name, stem)
	}
	return pattern == name
}

// operators are the comparisons that WHERE supports (IBM topic "DISPLAY QUEUE"). In each
// function, a is the value of the attribute and b is the value in the filter. LK means
// "like" and NL "not like". CT (contains) and EX (excludes) apply to comma-separated
// lists, and CTG and EXG do the same with a pattern.
var operators = map[string]func(value, wanted string) bool{
	"EQ":  func(a, b string) bool { return compareValues(a, b) == 0 },
	"NE":  func(a, b string) bool { return compareValues(a, b) != 0 },
	"LT":  func(a, b string) bool { return compareValues(a, b) < 0 },
	"GT":  func(a, b string) bool { return compareValues(a, b) > 0 },
	"LE":  func(a, b string) bool { return compareValues(a, b) <= 0 },
	"GE":  func(a, b string) bool { return compareValues(a, b) >= 0 },
	"LK":  func(a, b string) bool { return MatchName(b, a) },
	"NL":  func(a, b string) bool { return !MatchName(b, a) },
	"CT":  listContains,
	"EX":  func(a, b string) bool { return !listContains(a, b) },
	"CTG": listMatches,
	"EXG": func(a, b string) bool { return !listMatches(a, b) },
}

func listContains(list, wanted string) bool { return slices.Contains(strings.Split(list, ","), wanted) }

func listMatches(list, pattern string) bool {
	return slices.ContainsFunc(strings.Split(list, ","), func(item string) bool { return MatchName(pattern, item) })
}

// compareValues compares two numbers numerically and anything else as text.
func compareValues(a, b string) int {
	x, errX := strconv.ParseInt(a, 10, 64)
	y, errY := strconv.ParseInt(b, 10, 64)
	if errX == nil && errY == nil {
		return cmp.Compare(x, y)
	}
	return strings.Compare(a, strings.TrimSpace(b))
}
