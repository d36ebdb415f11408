package ledger

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// smdsRecord returns the record of a run on a queue-sharing group in which the shared
// message data set (SMDS) of QMA1 had the given number of blocks in use.
func smdsRecord(id string, at time.Time, used int) record.Record {
	r := testRecord(id, at)
	r.Targets = r.Targets[:1]
	t := &r.Targets[0]
	t.Name, t.Platform, t.Observed, t.Segments = "QSG1", "zos", at.Format(time.RFC3339), nil
	t.Gauges = []sdk.Gauge{
		{Kind: "data-set", Attribute: "used_blocks", History: "smds-used"},
		{Kind: "data-set", Attribute: "extents", History: "smds-extents"},
		{Kind: "data-set", Attribute: "used_percent", Trend: sdk.Trend{Name: "smds-use"}},
	}
	t.Objects = []record.Object{
		{Kind: "data-set", Name: "APPSTR1", Owner: "QMA1", Attributes: map[string]string{"used_blocks": fmt.Sprint(used), "extents": "3", "name": "MQP.QMA1.APPSTR1.SMDS"}},
		{Kind: "structure", Name: "APPSTR1", Attributes: map[string]string{"size_used": "43"}},
		{Kind: "member", Name: "QMA1", Attributes: map[string]string{"log_switches": "7"}},
		{Kind: "data-set", Name: "APPSTR1", Owner: "QMA2", Attributes: map[string]string{"used_blocks": "not known", "buffers": "100"}},
	}
	return r
}

// historyLines returns the CSV rows of the target's history, without the header. For a
// sample (one measurement; see sample.go), the columns are time, metric, coupling
// facility structure, group member and value. In the header they are called AT, KIND,
// LIBRARY, SEGMENT and POSITION, because other rows of the history describe log segments.
func historyLines(t *testing.T, l *Ledger, target string) []string {
	t.Helper()
	response, err := l.Query(t.Context(), mq.Query{Language: mq.History, QueueManager: target, Text: agentstate.SegmentsQuery})
	must(t, err)
	lines := strings.Split(strings.TrimSpace(strings.ReplaceAll(string(response.Body), ",\n", "\n")), "\n") // samples have no lineage
	return lines[1:]
}

// All samples of the last two days are kept, and one for each earlier day.
func TestSampleRetention(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	begin := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	for hour := range 4 * 24 {
		at := begin.Add(time.Duration(hour) * time.Hour)
		addRun(t, l, smdsRecord(fmt.Sprint("run-", hour), at, 1000+hour%24))
	}
	var used []string
	for _, line := range historyLines(t, l, "QSG1") {
		if strings.Contains(line, ",smds-used,") {
			used = append(used, line)
		}
	}
	if len(used) != 2+49 { // 2 daily samples and 49 hourly ones (48 hours, including both ends)
		t.Errorf("got %d samples, want 51; the first are %v", len(used), used[:min(9, len(used))])
	}
	if used[0] != "2026-05-01T12:00:00Z,smds-used,APPSTR1,QMA1,1012" {
		t.Errorf("the first sample is %s, want the one from noon of the first day", used[0])
	}
	if last := used[len(used)-1]; last != "2026-05-04T23:00:00Z,smds-used,APPSTR1,QMA1,1023" {
		t.Errorf("the last sample is %s, want the one from the last hour", last)
	}
}

// For a forecast, the daily sample is the one nearest to noon. For a chart of SMDS use, it is
// the highest of the day and of all members.
func TestDailySample(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	begin := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	used := []int{500, 900, 100, 300}
	for hour := range 5 * 24 {
		r := smdsRecord(fmt.Sprint("run-", hour), begin.Add(time.Duration(hour)*time.Hour+50*time.Minute), used[hour%4])
		r.Targets[0].Objects[0].Attributes["used_percent"] = fmt.Sprint(used[hour%4] / 10)
		r.Targets[0].Objects[3].Attributes["used_percent"] = "40"
		addRun(t, l, r)
	}
	if got, want := strings.Join(historyLines(t, l, "QSG1"), "\n"), "2026-05-01T11:50:00Z,smds-used,APPSTR1,QMA1,300\n"; !strings.Contains(got, want) {
		t.Errorf("missing sample %s", want)
	}
	got, err := l.Trends(t.Context(), "QSG1", "smds-use")
	must(t, err)
	if len(got) != 3+49 || got[0].Value != 90 || got[51].Value != 40 {
		t.Errorf("got %v, want 3 daily and 49 hourly samples, from 90 to 40", got)
	}
}

// Only the declared gauges become samples, and only from a successful observation.
func TestSampledMetrics(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	addRun(t, l, smdsRecord("1", at, 12))
	want := `2026-05-28T02:00:00Z,smds-extents,APPSTR1,QMA1,3
2026-05-28T02:00:00Z,smds-used,APPSTR1,QMA1,12`
	if got := strings.Join(historyLines(t, l, "QSG1"), "\n"); got != want {
		t.Errorf("got samples\n%s", got)
	}
	for name, change := range map[string]func(*record.Target){
		"no observation time": func(t *record.Target) { t.Observed = "" },
		"task failed":         func(t *record.Target) { t.Error = "killed" },
		"no gauges":           func(t *record.Target) { t.Gauges = nil },
	} {
		r := smdsRecord(name, at.Add(time.Hour), 99)
		change(&r.Targets[0])
		addRun(t, l, r)
	}
	if got := strings.Join(historyLines(t, l, "QSG1"), "\n"); got != want {
		t.Errorf("records that must not be sampled changed the samples to\n%s", got)
	}
}

// A query for samples can select a subset of both the daily and the recent samples. For
// each structure and member, METRIC:largest selects the largest value, and
// METRIC:before:TIME the last one before that time. METRIC:of:STRUCTURE/MEMBER selects
// the samples of one data set, and METRIC:all selects all.
//
// Each expected row is "DAY MEMBER VALUE", where DAY is the day of the month.
func TestSampleSelections(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	for day, used := range []int{10, 90, 30, 40, 50, 20} {
		r := smdsRecord(fmt.Sprint("run-", day), time.Date(2026, 5, 1+day, 2, 0, 0, 0, time.UTC), used)
		r.Targets[0].Objects[3].Attributes["used_blocks"] = fmt.Sprint(day) // the data set of QMA2
		addRun(t, l, r)
	}
	other := smdsRecord("other", time.Date(2026, 5, 3, 1, 0, 0, 0, time.UTC), 999)
	other.Targets[0].Name = "QSG2"
	addRun(t, l, other)
	for text, want := range map[string][]string{
		"smds-used:largest":                     {"02 QMA1 90", "06 QMA2 5"},
		"smds-used:largest SMDS-USED:LARGEST":   {"02 QMA1 90", "06 QMA2 5"},
		"smds-used:before:2026-05-06T02:00:00Z": {"05 QMA1 50", "05 QMA2 4"},
		"smds-used:before:2026-05-03T02:00:00Z": {"02 QMA1 90", "02 QMA2 1"},
		"smds-used:before:9999-01-01T00:00:00Z": {"06 QMA1 20", "06 QMA2 5"},
		"smds-used:before:0001-01-01T00:00:00Z": nil,
		"smds-used:of:APPSTR1/QMA1":             {"01 QMA1 10", "02 QMA1 90", "03 QMA1 30", "04 QMA1 40", "05 QMA1 50", "06 QMA1 20"},
		"smds-extents:all":                      {"01 QMA1 3", "02 QMA1 3", "03 QMA1 3", "04 QMA1 3", "05 QMA1 3", "06 QMA1 3"},
		"smds-used:of:APPSTR2/QMA1 x:largest":   nil,
	} {
		response, err := l.Query(t.Context(), mq.Query{Language: mq.History, QueueManager: "QSG1", Text: "samples " + text})
		must(t, err)
		table, err := mq.ReadTable(response.Body)
		must(t, err)
		var got []string
		for _, row := range table.Rows() {
			dayOfMonth := row.Text("AT")[len("2026-05-"):len("2026-05-01")]
			member, value := row.Text("SEGMENT"), row.Text("POSITION")
			got = append(got, dayOfMonth+" "+member+" "+value)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s: %s", text, diff)
		}
	}
}

// A run on an old transcript records samples for a time in the past. These replace the
// stored samples of that time and leave later samples unchanged.
func TestRepeatedOldObservation(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	first := time.Date(2026, 5, 1, 2, 0, 0, 0, time.UTC)
	for day := range 6 {
		addRun(t, l, smdsRecord(fmt.Sprint("run-", day), first.AddDate(0, 0, day), 111))
	}
	want := strings.Replace(strings.Join(historyLines(t, l, "QSG1"), "\n"), ",111", ",222", 1)
	addRun(t, l, smdsRecord("again", first, 222))
	if diff := cmp.Diff(want, strings.Join(historyLines(t, l, "QSG1"), "\n")); diff != "" {
		t.Error(diff)
	}
	addRun(t, l, smdsRecord("next", first.AddDate(0, 0, 6), 111))
	if got := strings.Join(historyLines(t, l, "QSG1"), "\n"); !strings.HasPrefix(got, want) {
		t.Errorf("the replaced daily sample was not kept; got\n%s", got)
	}
}
