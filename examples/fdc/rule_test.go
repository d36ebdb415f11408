package main

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/observe"
)

// planTime is the current time in all tests.
var planTime = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)

// listedFile returns a regular file of the given age at planTime.
func listedFile(name string, age time.Duration) observe.ListedFile {
	return observe.ListedFile{Name: name, Bytes: 100, Modified: planTime.Add(-age), Owner: "mqm:mqm", Mode: "-rw-rw----"}
}

// kindOf recognizes the names of removable files, and returns "" for all other names.
func TestKinds(t *testing.T) {
	for name, want := range map[string]string{
		"AMQ12345.0.FDC":             kindFDC,
		"AMQ1.17.FDC":                kindFDC,
		"AMQ12345.0.TRC":             kindTrace,
		"AMQ12345.0.TRS":             kindTrace,
		"AMQ12345.0.FMT":             kindTrace,
		"AMQERR01.LOG.20260501":      kindErrorLogCopy,
		"AMQERR03.json-20260501.gz":  kindErrorLogCopy,
		"AMQERR02.LOG.1":             kindErrorLogCopy,
		"AMQERR01.LOG":               "", // live error log
		"AMQERR02.LOG":               "",
		"AMQERR03.LOG":               "",
		"AMQERR01.json":              "",
		"AMQERR01.LOG.":              "",
		"AMQERR01.LOG.keep":          "",
		"AMQERR04.LOG.1":             "",
		"amq12345.0.fdc":             "", // names are case-sensitive
		"AMQ12345.0.FDC.case12345":   "", // renamed to keep it for IBM support
		"AMQ12345.FDC":               "",
		"AMQ.0.FDC":                  "",
		"AMQ12345.0.FDC\n":           "",
		"../AMQ12345.0.FDC":          "",
		"S0000000.LOG":               "",
		"amqhlctl.lfh":               "",
		"AMQ12345678901234567.0.FDC": "",
	} {
		if got := kindOf(name); got != want {
			t.Errorf("%q is of kind %q, want %q", name, got, want)
		}
	}
}

// The rule gives the expected verdict and reason for a single file.
func TestVerdicts(t *testing.T) {
	with := func(f observe.ListedFile, change func(*observe.ListedFile)) observe.ListedFile {
		change(&f)
		return f
	}
	old := listedFile("AMQ1.0.FDC", 40*day)
	reportsOnly := rule{kinds: []string{kindFDC}, minAge: 30 * day}
	for _, test := range []struct {
		name     string
		rule     rule
		file     observe.ListedFile
		eligible bool
		reason   string
	}{
		{"older than min_age", reportsOnly, old, true, "40 days"},
		{"exactly min_age", reportsOnly, listedFile("AMQ1.0.FDC", 30*day), true, "30 days"},
		{"just under min_age", reportsOnly, listedFile("AMQ1.0.FDC", 30*day-1), false, "29 days ago; min_age is 30 days"},
		{"among the newest", rule{kinds: []string{kindFDC}, minAge: 30 * day, keepNewest: 1}, old, false, "number 1 of the newest 1"},
		{"traces not selected", reportsOnly, listedFile("AMQ1.0.TRC", 40*day), false, "kind trace"},
		{"copies not selected", reportsOnly, listedFile("AMQERR01.LOG.1", 40*day), false, "kind error-log-copies"},
		{"written after it was listed", reportsOnly, listedFile("AMQ1.0.FDC", -time.Second), false, "in the future"},
		{"a link", reportsOnly, with(old, func(f *observe.ListedFile) { f.Mode = "lrwxrwxrwx" }), false, "regular"},
		{"a directory", reportsOnly, with(old, func(f *observe.ListedFile) { f.Mode = "drwxrwx---" }), false, "regular"},
		{"no mode", reportsOnly, with(old, func(f *observe.ListedFile) { f.Mode = "" }), false, "regular"},
		{"no time", reportsOnly, with(old, func(f *observe.ListedFile) { f.Modified = time.Time{} }), false, "age is unknown"},
	} {
		decisions := test.rule.decide([]observe.ListedFile{test.file}, planTime)
		if len(decisions) != 1 || decisions[0].eligible != test.eligible || !strings.Contains(decisions[0].reason, test.reason) {
			t.Errorf("%s: %+v, want eligible = %v because of %q", test.name, decisions, test.eligible, test.reason)
		}
	}
	if list := reportsOnly.decide([]observe.ListedFile{old}, time.Time{}); list[0].eligible {
		t.Error("a file is eligible although the current time is unknown")
	}
}

// A file is eligible if and only if it is a regular file of a selected kind, old enough,
// and not among the newest.
func TestRule(t *testing.T) {
	if err := flag.Set("rapid.seed", cmp.Or(os.Getenv("MQHK_SEED"), "1")); err != nil {
		t.Fatal(err)
	}
	rapid.Check(t, func(t *rapid.T) {
		kinds := rapid.SliceOfDistinct(rapid.SampledFrom([]string{kindFDC, kindTrace, kindErrorLogCopy}), rapid.ID[string]).Draw(t, "kinds")
		r := rule{
			kinds:      kinds,
			minAge:     time.Duration(rapid.Int64Range(int64(day), int64(100*day)).Draw(t, "age")),
			keepNewest: rapid.IntRange(0, 5).Draw(t, "newest"),
		}
		var files []observe.ListedFile
		for i := range rapid.IntRange(0, 30).Draw(t, "files") {
			name := fmt.Sprintf(rapid.SampledFrom([]string{"AMQ%d.0.FDC", "AMQ%d.0.TRC", "AMQERR01.LOG.%d", "AMQERR0%d.LOG", "other%d"}).Draw(t, "name"), i)
			f := listedFile(name, time.Duration(rapid.Int64Range(-int64(day), int64(200*day)).Draw(t, "written")))
			f.Mode = rapid.SampledFrom([]string{"-rw-rw----", "-rw-rw----", "lrwxrwxrwx", ""}).Draw(t, "mode")
			files = append(files, f)
		}
		decisions := r.decide(files, planTime)
		for _, got := range decisions {
			// Count the newer files of the same kind. For equal times, the smaller name
			// is newer.
			newer := 0
			for _, f := range files {
				if kindOf(f.Name) == got.kind && (f.Modified.After(got.Modified) || f.Modified.Equal(got.Modified) && f.Name < got.Name) {
					newer++
				}
			}
			want := slices.Contains(kinds, got.kind) && got.Mode == "-rw-rw----" && planTime.Sub(got.Modified) >= r.minAge && newer >= r.keepNewest
			if got.eligible != want || got.reason == "" {
				t.Fatalf("%s: eligible = %v (%s), want %v", got.Name, got.eligible, got.reason, want)
			}
		}
	})
}
