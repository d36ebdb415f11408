package main

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/observe"
)

// rule selects the files to remove. It is a pure function of its inputs.
type rule struct {
	kinds      []string
	minAge     time.Duration
	keepNewest int // per kind
}

// decision is the rule's verdict on one file.
type decision struct {
	observe.ListedFile
	kind     string
	eligible bool
	reason   string
}

// decide applies the rule to the files of one directory. Files of no known kind are
// omitted. The result is sorted by kind, then newest first.
func (r rule) decide(files []observe.ListedFile, now time.Time) []decision {
	var decisions []decision
	for _, f := range files {
		if kind := kindOf(f.Name); kind != "" {
			decisions = append(decisions, decision{ListedFile: f, kind: kind})
		}
	}
	slices.SortFunc(decisions, func(a, b decision) int {
		return cmp.Or(strings.Compare(a.kind, b.kind), b.Modified.Compare(a.Modified), strings.Compare(a.Name, b.Name))
	})
	rank := make(map[string]int)
	for i := range decisions {
		f := &decisions[i]
		f.eligible, f.reason = r.verdict(*f, rank[f.kind], now)
		rank[f.kind]++
	}
	return decisions
}

// verdict decides one file, given the number of newer files of its kind.
func (r rule) verdict(f decision, newer int, now time.Time) (eligible bool, reason string) {
	age := now.Sub(f.Modified)
	switch {
	case !slices.Contains(r.kinds, f.kind):
		return false, "kind " + f.kind + " is not selected"
	case f.Mode == "" || f.Mode[0] != '-':
		return false, "not known to be a regular file"
	case f.Modified.IsZero() || now.IsZero():
		return false, "its age is unknown"
	case age < 0:
		return false, "its modification time is in the future"
	case age < r.minAge:
		return false, fmt.Sprintf("modified %s ago; min_age is %s", formatAge(age), formatAge(r.minAge))
	case newer < r.keepNewest:
		return false, fmt.Sprintf("number %d of the newest %d of its kind", newer+1, r.keepNewest)
	}
	return true, fmt.Sprintf("not modified for %s; newer files of its kind: %d", formatAge(age), newer)
}

// formatAge formats an age in minutes, hours or days.
func formatAge(age time.Duration) string {
	switch {
	case age < time.Minute:
		return "less than a minute"
	case age < 2*time.Hour:
		return formatCount(age/time.Minute, "minute")
	case age < 2*day:
		return formatCount(age/time.Hour, "hour")
	}
	return formatCount(age/day, "day")
}

// formatCount formats n with a noun in the matching number.
func formatCount[N int | int64 | time.Duration](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", int64(n), noun)
}

// Kinds of removable file, as named in the kinds setting.
const (
	kindReport = "fdc"
	kindTrace  = "trace"
	kindCopy   = "error-log-copies"
)

// kindPatterns maps file names to kinds. FDC is first failure data capture; the numbers
// are the process ID and a sequence number (IBM topics "Contents of the FFST files" and
// "Using trace").
//
// The live error logs AMQERR01 to AMQERR03 (.LOG and .json) never match. The queue
// manager rotates them itself ("Error log directories"), and their AMQ7467 and AMQ7468
// messages are the only source of recovery points where DISPLAY QMSTATUS does not report
// them. A copy has a date or number after such a name.
var kindPatterns = []struct {
	kind    string
	pattern *regexp.Regexp
}{
	{kindReport, regexp.MustCompile(`^AMQ[0-9]{1,10}\.[0-9]{1,10}\.FDC$`)},
	{kindTrace, regexp.MustCompile(`^AMQ[0-9]{1,10}\.[0-9]{1,10}\.(TRC|TRS|FMT)$`)},
	{kindCopy, regexp.MustCompile(`^AMQERR0[1-3]\.(LOG|json)[.-][0-9]{1,14}(\.(gz|Z|bz2|xz|zst))?$`)},
}

// kindOf returns the kind of a file, or "" if it must not be removed.
func kindOf(file string) string {
	for _, k := range kindPatterns {
		if k.pattern.MatchString(file) {
			return k.kind
		}
	}
	return ""
}
