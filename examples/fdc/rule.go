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

// rule selects the files to remove. Its decisions depend only on a directory listing and
// the current time.
type rule struct {
	kinds      []string      // kinds of file that may be removed; see kindPatterns
	minAge     time.Duration // minimum time since the last modification
	keepNewest int           // number of newest files of each kind that are always kept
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
	newerByKind := make(map[string]int)
	for i := range decisions {
		f := &decisions[i]
		f.eligible, f.reason = r.verdict(*f, newerByKind[f.kind], now)
		newerByKind[f.kind]++
	}
	return decisions
}

// verdict decides one file, given the number of newer files of its kind.
func (r rule) verdict(f decision, newer int, now time.Time) (eligible bool, reason string) {
	age := now.Sub(f.Modified)
	switch {
	case !slices.Contains(r.kinds, f.kind):
		return false, "kind " + f.kind + " is not selected"
	// Mode is as ls -l prints it, where a regular file starts with "-".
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

// formatCount formats n with the singular or plural of noun: "1 file", "2 files".
func formatCount[N int | int64 | time.Duration](n N, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprintf("%d %ss", int64(n), noun)
}

// Kinds of removable file, as named in the kinds setting.
const (
	kindFDC          = "fdc"
	kindTrace        = "trace"
	kindErrorLogCopy = "error-log-copies"
)

// kindPatterns maps file names to kinds. FDC stands for first failure data capture. The
// numbers in FDC and trace file names are the process ID and a sequence number (IBM
// topics "Contents of the FFST files" and "Using trace").
//
// The live error logs AMQERR01 to AMQERR03 (.LOG and .json) never match. The queue
// manager rotates them itself ("Error log directories"). Also, their AMQ7467 and AMQ7468
// messages name the oldest log extents that recovery needs, and there is no other source
// if DISPLAY QMSTATUS does not report those extents. A copy of an error log has a date or
// number after the log's name.
var kindPatterns = []struct {
	kind    string
	pattern *regexp.Regexp
}{
	{kindFDC, regexp.MustCompile(`^AMQ[0-9]{1,10}\.[0-9]{1,10}\.FDC$`)},                                       // AMQ12345.0.FDC
	{kindTrace, regexp.MustCompile(`^AMQ[0-9]{1,10}\.[0-9]{1,10}\.(TRC|TRS|FMT)$`)},                           // AMQ12345.0.TRC
	{kindErrorLogCopy, regexp.MustCompile(`^AMQERR0[1-3]\.(LOG|json)[.-][0-9]{1,14}(\.(gz|Z|bz2|xz|zst))?$`)}, // AMQERR01.LOG.20260501.gz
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
