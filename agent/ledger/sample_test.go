package ledger

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// measuredRecord is a run on a group that saw how full a data set was.
func measuredRecord(id string, at time.Time, used int) record.Record {
	r := testRecord(id, at)
	r.Targets = r.Targets[:1]
	t := &r.Targets[0]
	t.Name, t.Platform, t.Observed, t.Segments = "QSG1", "zos", at.Format(time.RFC3339), nil
	t.Objects = []record.Object{
		{Kind: "data-set", Name: "APPSTR1", Owner: "QMA1", Facts: map[string]string{"used_blocks": fmt.Sprint(used), "extents": "3", "name": "MQP.QMA1.APPSTR1.SMDS"}},
		{Kind: "structure", Name: "APPSTR1", Facts: map[string]string{"size_used": "43"}},
		{Kind: "member", Name: "QMA1", Facts: map[string]string{"log_switches": "7"}},
		{Kind: "data-set", Name: "APPSTR1", Owner: "QMA2", Facts: map[string]string{"used_blocks": "not known", "buffers": "100"}},
	}
	return r
}

func historyOf(t *testing.T, l *Ledger, target string) []string {
	t.Helper()
	answer, err := l.Ask(t.Context(), mq.Question{Language: mq.History, QueueManager: target, Text: observe.SegmentsQuestion})
	must(t, err)
	lines := strings.Split(strings.TrimSpace(string(answer.Body)), "\n")
	return lines[1:]
}

// All that was measured in the last two days is kept, of each day before that
// what was in use nearest to noon.
func TestSamples(t *testing.T) {
	l := openAt(t, folder(t), Options{})
	begin := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	for hour := range 10 * 24 {
		at := begin.Add(time.Duration(hour) * time.Hour)
		newRecord(t, l, measuredRecord(fmt.Sprint("run-", hour), at, 1000+hour%24))
	}
	var used []string
	for _, line := range historyOf(t, l, "QSG1") {
		if strings.Contains(line, ",smds-used,") {
			used = append(used, line)
		}
	}
	if len(used) != 8+49 { // the last 48 hours have 49 ends
		t.Errorf("%d samples: %v", len(used), used[:min(9, len(used))])
	}
	if used[0] != "2026-05-01T12:00:00Z,smds-used,APPSTR1,QMA1,1012" {
		t.Errorf("the first day: %s", used[0])
	}
	if last := used[len(used)-1]; last != "2026-05-10T23:00:00Z,smds-used,APPSTR1,QMA1,1023" {
		t.Errorf("the last hour: %s", last)
	}
}

// Of each day before the last two one is kept, with its time: what was in use nearest
// to noon, however much it was at another hour, and the fewest buffers that were free.
func TestOneOfADay(t *testing.T) {
	l := openAt(t, folder(t), Options{})
	begin := time.Date(2026, 5, 1, 0, 0, 0, 0, time.UTC)
	used, free := []int{500, 900, 100, 300}, []string{"45", "-12", "3", "0"}
	for hour := range 5 * 24 {
		r := measuredRecord(fmt.Sprint("run-", hour), begin.Add(time.Duration(hour)*time.Hour+50*time.Minute), used[hour%4])
		r.Targets[0].Objects[0].Facts["lowest_free"] = free[hour%4]
		newRecord(t, l, r)
	}
	got := strings.Join(historyOf(t, l, "QSG1"), "\n")
	for _, want := range []string{
		"2026-05-01T01:50:00Z,smds-lowest-free,APPSTR1,QMA1,-12", "2026-05-01T11:50:00Z,smds-used,APPSTR1,QMA1,300",
		"2026-05-02T01:50:00Z,smds-lowest-free,APPSTR1,QMA1,-12",
	} {
		if !strings.Contains(got, want+"\n") {
			t.Errorf("no %s", want)
		}
	}
	for _, kind := range []string{"smds-used", "smds-lowest-free"} {
		if n := strings.Count(got, ","+kind+","); n != 3+49 { // the last 48 hours have 49 ends
			t.Errorf("%d of %s, want one of each of three days and the last two whole", n, kind)
		}
	}
}

func TestSamplesAreWhatIsMeasured(t *testing.T) {
	l := openAt(t, folder(t), Options{})
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	newRecord(t, l, measuredRecord("1", at, 12))
	want := `2026-05-28T02:00:00Z,log-switches,,QMA1,7
2026-05-28T02:00:00Z,smds-extents,APPSTR1,QMA1,3
2026-05-28T02:00:00Z,smds-used,APPSTR1,QMA1,12
2026-05-28T02:00:00Z,structure-used,APPSTR1,,43`
	if got := strings.Join(historyOf(t, l, "QSG1"), "\n"); got != want {
		t.Errorf("got\n%s", got)
	}
	for name, change := range map[string]func(*record.Target){
		"nobody says when":   func(t *record.Target) { t.Observed = "" },
		"it was not planned": func(t *record.Target) { t.Error = "killed" },
		"another platform":   func(t *record.Target) { t.Platform = "ibmi" },
	} {
		r := measuredRecord(name, at.Add(time.Hour), 99)
		change(&r.Targets[0])
		newRecord(t, l, r)
	}
	if got := strings.Join(historyOf(t, l, "QSG1"), "\n"); got != want {
		t.Errorf("then\n%s", got)
	}
}

// A ledger from before there were samples can be looked at as it is; it keeps
// none until it is opened to be written.
func TestOlderLedgerIsReadAsItIs(t *testing.T) {
	dir := folder(t)
	l := openAt(t, dir, Options{})
	if _, err := l.db.ExecContext(t.Context(), "DROP TABLE sample; DROP TABLE sample_day; PRAGMA user_version = 1"); err != nil {
		t.Fatal(err)
	}
	old, err := OpenReadOnly(t.Context(), dir, Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer old.Close()
	answer, err := old.Ask(t.Context(), mq.Question{Language: mq.History, QueueManager: "QSG1", Text: observe.SegmentsQuestion})
	if err != nil || len(answer.Body) == 0 {
		t.Errorf("%q, %v", answer.Body, err)
	}
}
