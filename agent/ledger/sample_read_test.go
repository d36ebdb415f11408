package ledger

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
)

// Parts of the history, from the days of which one sample is kept and from the last two.
func TestSelections(t *testing.T) {
	l := openAt(t, folder(t), Options{})
	for day, used := range []int{10, 90, 30, 40, 50, 20} {
		r := measuredRecord(fmt.Sprint("run-", day), time.Date(2026, 5, 1+day, 2, 0, 0, 0, time.UTC), used)
		r.Targets[0].Objects[3].Facts["used_blocks"] = fmt.Sprint(day)
		newRecord(t, l, r)
	}
	other := measuredRecord("other", time.Date(2026, 5, 3, 1, 0, 0, 0, time.UTC), 999)
	other.Targets[0].Name = "QSG2"
	newRecord(t, l, other)
	for text, want := range map[string][]string{
		"smds-used:largest":                     {"02 QMA1 90", "06 QMA2 5"},
		"smds-used:largest SMDS-USED:LARGEST":   {"02 QMA1 90", "06 QMA2 5"},
		"smds-used:before:2026-05-06T02:00:00Z": {"05 QMA1 50", "05 QMA2 4"},
		"smds-used:before:2026-05-03T02:00:00Z": {"02 QMA1 90", "02 QMA2 1"},
		"smds-used:before:9999-01-01T00:00:00Z": {"06 QMA1 20", "06 QMA2 5"},
		"smds-used:before:0001-01-01T00:00:00Z": nil,
		"smds-used:of:APPSTR1/QMA1":             {"01 QMA1 10", "02 QMA1 90", "03 QMA1 30", "04 QMA1 40", "05 QMA1 50", "06 QMA1 20"},
		"structure-used:all":                    {"01  43", "02  43", "03  43", "04  43", "05  43", "06  43"},
		"smds-used:of:APPSTR2/QMA1 x:largest":   nil,
	} {
		answer, err := l.Ask(t.Context(), mq.Question{Language: mq.History, QueueManager: "QSG1", Text: "samples " + text})
		must(t, err)
		table, err := mq.ReadTable(answer.Body)
		must(t, err)
		var got []string
		for _, row := range table.Rows() {
			got = append(got, row.Text("AT")[8:10]+" "+row.Text("SEGMENT")+" "+row.Text("POSITION"))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", text, diff)
		}
	}
}

// A run on an old transcript hides none of the days since, and a moment that is measured
// again has one value.
func TestOldObservationAgain(t *testing.T) {
	l := openAt(t, folder(t), Options{})
	first := time.Date(2026, 5, 1, 2, 0, 0, 0, time.UTC)
	for day := range 6 {
		newRecord(t, l, measuredRecord(fmt.Sprint("run-", day), first.AddDate(0, 0, day), 111))
	}
	want := strings.Replace(strings.Join(historyOf(t, l, "QSG1"), "\n"), ",111", ",222", 1)
	newRecord(t, l, measuredRecord("again", first, 222))
	if diff := cmp.Diff(want, strings.Join(historyOf(t, l, "QSG1"), "\n")); diff != "" {
		t.Error(diff)
	}
	newRecord(t, l, measuredRecord("next", first.AddDate(0, 0, 6), 111))
	if got := strings.Join(historyOf(t, l, "QSG1"), "\n"); !strings.HasPrefix(got, want) {
		t.Errorf("when only one of that day is kept:\n%s", got)
	}
}

// That buffers were waited for on a day is not forgotten when that moment is measured again.
func TestWorstOfADayStays(t *testing.T) {
	l := openAt(t, folder(t), Options{})
	first := time.Date(2026, 5, 1, 2, 0, 0, 0, time.UTC)
	for i, step := range []struct {
		days       int
		free, want string
	}{{0, "-9", "-9"}, {0, "45", "45"}, {5, "50", "-9 50"}} {
		r := measuredRecord(fmt.Sprint("run-", i), first.AddDate(0, 0, step.days), 1)
		r.Targets[0].Objects[0].Facts["lowest_free"] = step.free
		newRecord(t, l, r)
		var got []string
		for _, line := range historyOf(t, l, "QSG1") {
			if _, value, ok := strings.Cut(line, "smds-lowest-free,APPSTR1,QMA1,"); ok {
				got = append(got, value)
			}
		}
		if strings.Join(got, " ") != step.want {
			t.Errorf("after run %d: %v, want %s", i, got, step.want)
		}
	}
}
