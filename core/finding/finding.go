// Package finding defines the problems and observations that mqhk reports in addition to
// its verdicts. A finding has a severity, a code and a message.
//
// Alerts and scripts match on codes, so list any change in CHANGELOG.md. [Catalog]
// lists every code with its severity, meaning and remedy, and docs/reference/findings.md is
// generated from it.
package finding

import (
	"fmt"
	"slices"
)

// Severity is the urgency of a finding. Higher values are more urgent.
type Severity uint8

// Severities. A [Critical] finding makes a run exit with status 3. See also
// [Finding.Blocks].
const (
	Info Severity = iota
	Warning
	Critical
)

// String returns "info", "warning" or "critical".
func (s Severity) String() string {
	switch s {
	case Info:
		return "info"
	case Warning:
		return "warning"
	default:
		return "critical"
	}
}

// MarshalText implements encoding.TextMarshaler.
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (s *Severity) UnmarshalText(text []byte) error {
	parsed, err := ParseSeverity(string(text))
	if err == nil {
		*s = parsed
	}
	return err
}

// ParseSeverity parses "info", "warning" or "critical".
func ParseSeverity(word string) (Severity, error) {
	for _, s := range []Severity{Info, Warning, Critical} {
		if s.String() == word {
			return s, nil
		}
	}
	return Critical, fmt.Errorf("unknown severity %q; use info, warning or critical", word)
}

// Code identifies a kind of finding, such as "media-point-not-moving".
type Code string

// Finding is a problem or observation to report to the operator.
type Finding struct {
	Severity Severity `json:"severity"` // info, warning or critical
	Code     Code     `json:"code"`     // see docs/reference/findings.md
	Text     string   `json:"text"`     // the message
}

// nonBlocking lists the critical findings that say nothing against the observed data.
// Blocking deletion for them would only add a full disk to the problem.
var nonBlocking = []Code{NoRoomToRestore, CopyMarked, ExtentDamaged}

// Blocks reports whether the finding blocks all deletion on its target, if it is found
// while the log is observed.
func (f Finding) Blocks() bool {
	return f.Severity == Critical && !slices.Contains(nonBlocking, f.Code)
}

// New returns a finding with the catalog's severity for code. An unknown code is
// critical, to be safe.
func New(code Code, format string, args ...any) Finding {
	severity := Critical
	if entry, ok := Lookup(code); ok {
		severity = entry.Severity
	}
	return Finding{Severity: severity, Code: code, Text: fmt.Sprintf(format, args...)}
}

// ForTarget is like [New] but prefixes the message with the target's name. The name is
// kept out of the format string because it may contain a percent sign.
func ForTarget(target string, code Code, format string, args ...any) Finding {
	return New(code, "%s: %s", target, fmt.Sprintf(format, args...))
}

// MaxSeverity returns the highest severity among the findings, or false if there are
// none.
func MaxSeverity(findings []Finding) (Severity, bool) {
	if len(findings) == 0 {
		return Info, false
	}
	worst := slices.MaxFunc(findings, func(a, b Finding) int { return int(a.Severity) - int(b.Severity) })
	return worst.Severity, true
}
