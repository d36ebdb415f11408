package disk

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
)

// monday is the start of the first measured week.
var monday = time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)

// officeWeek is the growth in MiB per hour on each day from Monday. The busiest day has
// 240 MiB, and the average day less than 100 MiB.
var officeWeek = []int64{4, 6, 10, 4, 4, 0, 0}

// measure returns the history of hourly measurements, given the MiB per hour on each day.
func measure(days ...int64) History {
	h := History{}.Add(monday, 0)
	for _, perHour := range days {
		for range 24 {
			h = h.Add(h.End.Add(time.Hour), perHour*mebibyte)
		}
	}
	return h
}

// newLogDisk returns a disk of 1000 MiB, on which a window keeps all log for another ten days.
func newLogDisk(freeMiB int64, h History) LogDisk {
	return LogDisk{
		Disk:     New(Log, "/log", Space{Size: 1000 * mebibyte, Free: freeMiB * mebibyte}, nil),
		Measured: h.End,
		History:  h,
		Kept:     KeptLog{Reason: "the window keeps the log", At: h.End, Duration: 10 * day, MaxBytesPerDay: 1000 * mebibyte},
	}
}

func TestAlarm(t *testing.T) {
	const none = finding.Severity(0)
	willFill := func(l *LogDisk) { l.Kept.ExpectedUse = l.Size }
	wasCritical := func(l *LogDisk) {
		willFill(l)
		l.Kept.LastSeverity = finding.Critical
	}
	// The weekend has lowered the average, so that ExpectedUse no longer calls for a warning.
	afterWeekend := func(last finding.Severity, wait time.Duration) func(*LogDisk) {
		return func(l *LogDisk) {
			l.Kept.LastSeverity = last
			l.Kept.Wait = wait
		}
	}
	measuredFor := func(period time.Duration) func(*LogDisk) {
		return func(l *LogDisk) {
			willFill(l)
			l.History = History{}.Add(l.Measured.Add(-period), 0).Add(l.Measured, 480*mebibyte)
		}
	}
	releaseAfter := func(after time.Duration) func(*LogDisk) {
		return func(l *LogDisk) { l.Kept.Releases = []Release{{After: after, Bytes: 120 * mebibyte}} }
	}
	// The disk is measured at 00:00 on 8 June, after the weekend of officeWeek.
	for name, test := range map[string]struct {
		freeMiB int64
		change  func(*LogDisk)
		want    finding.Severity
		fullAt  string // empty if the alarm has no forecast
	}{
		"enough room":                   {500, nil, none, ""},
		"full within a day":             {230, nil, finding.Critical, "2026-06-08T23:00"},
		"full after a day":              {250, willFill, finding.Warning, "2026-06-09T01:00"},
		"was critical, 35 hours":        {350, wasCritical, finding.Critical, "2026-06-09T11:00"},
		"was critical, 37 hours":        {370, wasCritical, finding.Warning, "2026-06-09T13:00"},
		"a warning stays":               {500, afterWeekend(finding.Warning, 3*day), finding.Warning, "2026-06-10T02:00"},
		"busy days would fit too":       {500, afterWeekend(finding.Warning, 2*day), none, ""},
		"there was no warning":          {500, afterWeekend(none, 3*day), none, ""},
		"half a day of measurements":    {200, measuredFor(12 * time.Hour), finding.Warning, "2026-06-08T17:00"},
		"a day of measurements":         {200, measuredFor(day), finding.Critical, "2026-06-08T10:00"},
		"other files have grown":        {230, func(l *LogDisk) { l.Kept.MaxBytesPerDay = 120 * mebibyte }, none, ""},
		"the last week was quiet":       {300, func(l *LogDisk) { l.Kept.MinBytesPerDay = 480 * mebibyte }, finding.Critical, "2026-06-08T15:00"},
		"release before the disk fills": {200, releaseAfter(12 * time.Hour), none, ""},
		"release comes too late":        {200, releaseAfter(22 * time.Hour), finding.Critical, "2026-06-08T20:00"},
		"the plan frees enough":         {200, func(l *LogDisk) { l.Kept.Removable = 120 * mebibyte }, none, ""},
		"the hold ends in time":         {200, func(l *LogDisk) { l.Kept.Duration = 12 * time.Hour }, none, ""},
		"threshold only":                {90, func(l *LogDisk) { l.Kept = KeptLog{} }, finding.Warning, ""},
		"threshold and forecast":        {90, nil, finding.Critical, "2026-06-08T09:00"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLogDisk(test.freeMiB, measure(officeWeek...))
			if test.change != nil {
				test.change(&l)
			}
			alarm, isAlarm := l.Alarm("QM1", 90, l.Measured)
			if isAlarm != (test.want != none) || alarm.Severity != test.want || alarm.IsForecast() != (test.fullAt != "") {
				t.Fatalf("got %+v, %t; want severity %v, full at %q", alarm, isAlarm, test.want, test.fullAt)
			}
			if test.fullAt != "" && !strings.HasPrefix(alarm.Text("QM1"), "expected to be full at about "+test.fullAt) {
				t.Errorf("got %q, want it to begin with the time %s", alarm.Text("QM1"), test.fullAt)
			}
		})
	}
}

func TestForecastAfterBatch(t *testing.T) {
	for name, test := range map[string]struct {
		days []int64 // MiB per hour
		want finding.Severity
	}{
		"the batch has just ended":   {[]int64{1, 1, 1, 1, 20}, finding.Critical},
		"an ordinary day since":      {[]int64{1, 1, 1, 1, 20, 1}, finding.Warning},
		"two batches":                {[]int64{1, 20, 1, 1, 20, 1}, finding.Critical},
		"an ordinary day is too big": {[]int64{15, 15, 15, 15, 40, 15}, finding.Critical},
		"a weekend":                  {[]int64{18, 20, 18, 0, 0}, finding.Critical},
		"the only working day":       {[]int64{20, 0, 0}, finding.Critical},
	} {
		l := newLogDisk(340, measure(test.days...))
		l.Kept.MinBytesPerDay = 24 * slices.Max(test.days) * mebibyte
		l.Kept.LastSeverity = finding.Critical
		if got := l.Severity(l.Measured); got != test.want {
			t.Errorf("%s: got %v, want %v", name, got, test.want)
		}
	}
}

// The agent makes rechecks for as long as MayBeCritical is true.
func TestNewPlanEndsDoubtAboutGrowth(t *testing.T) {
	l := newLogDisk(200, measure(1, 1, 10))
	l.Kept.MaxBytesPerDay = 48 * mebibyte
	if l.MayBeCritical(l.Measured) {
		t.Error("a plan has just seen that the growth is not log, but it may still be critical")
	}
	l.Kept.At = l.Measured.Add(-day)
	if !l.MayBeCritical(l.Measured) || l.Severity(l.Measured) == finding.Critical {
		t.Error("the disk has grown since the plan: want a doubt, and no alarm")
	}
}

// Findings with the same subject are one problem, of which a channel hears once.
func TestThresholdAndForecastAreOneAlarm(t *testing.T) {
	l := newLogDisk(400, measure(officeWeek...))
	l.Kept.ExpectedUse = l.Size
	forecast, _ := l.Alarm("QM1", 90, l.Measured)
	both, _ := l.Alarm("QM1", 50, l.Measured)
	threshold, _ := l.Judge("QM1", 50)
	if forecast.Subject() != threshold.Subject() || both.Subject() != threshold.Subject() {
		t.Errorf("subjects %v and %v, want %v", forecast.Subject(), both.Subject(), threshold.Subject())
	}
	f := both.WithNextStep()
	if !strings.Contains(f.Message, "expected to be full") || !strings.Contains(f.Message, "60% full") {
		t.Errorf("message %q, want the forecast and the usage", f.Message)
	}
	if strings.Count(f.Remedy, "mqhk plan") != 1 || !strings.Contains(f.Remedy, "--need") || strings.Contains(f.Remedy, "percent") {
		t.Errorf("remedy %q, want plan --need as the only next step", f.Remedy)
	}
}

// The amount goes into a storage ticket, so a quiet weekend must not make it too small.
func TestEnlargementAssumesBusiestDay(t *testing.T) {
	enlargementAfter := func(days int) int64 {
		l := newLogDisk(400, measure(officeWeek[:days]...))
		l.Kept.ExpectedUse = l.Size
		l.Kept.IsOpenEnded = true // the time to be covered stays the same
		alarm, _ := l.Alarm("QM1", 90, l.Measured)
		return alarm.enlargement
	}
	friday := enlargementAfter(5)
	if want := int64(10*240-400) * mebibyte; friday < want {
		t.Errorf("on Friday: %d bytes, want at least %d for ten busy days", friday, want)
	}
	if sunday := enlargementAfter(7); sunday < friday {
		t.Errorf("fell from %d to %d bytes over the weekend", friday, sunday)
	}
}

func TestHistoryAdd(t *testing.T) {
	start := History{}.Add(monday.Add(30*time.Minute), 999) // there is no earlier measurement to compare with
	for name, test := range map[string]struct {
		after time.Duration
		want  []int64
	}{
		"same time":     {0, []int64{1200}},
		"same hour":     {10 * time.Minute, []int64{1200}},
		"several hours": {2 * time.Hour, []int64{300, 600, 300}},
	} {
		if got := start.Add(start.End.Add(test.after), 1200); !slices.Equal(got.Hours, test.want) {
			t.Errorf("%s: got %v, want %v", name, got.Hours, test.want)
		}
	}
	if !slices.Equal(start.Hours, []int64{0}) {
		t.Errorf("the original history has become %v", start.Hours)
	}
}

// The agent and a run may measure at the same moment, and the earlier measurement may be stored last.
func TestHistorySurvivesLateMeasurement(t *testing.T) {
	h := measure(officeWeek...)
	if got := h.Add(h.End.Add(-time.Second), 0); !got.coversDay() || got.busiestDay() != h.busiestDay() {
		t.Errorf("a second earlier: got %+v, want the history to stay", got)
	}
	if got := h.Add(h.End.Add(-day), 0); got.coversDay() {
		t.Errorf("a day earlier: got %+v, want a new history, because the clock was wrong", got)
	}
}

func TestHistoryBusiestDay(t *testing.T) {
	for name, test := range map[string]struct {
		history History
		wantMiB float64
	}{
		"no measurements":       {History{}, 0},
		"after a weekend":       {measure(officeWeek...), 240},
		"seven days are kept":   {measure(10, 1, 1, 1, 1, 1, 1), 240},
		"older days are not":    {measure(10, 1, 1, 1, 1, 1, 1, 1, 1), 24},
		"deletions count as 0":  {measure(-10, 2, -10), 48},
		"a month without a run": {measure(10).Add(monday.Add(31*day), 30*24*mebibyte), 24},
	} {
		if got := test.history.busiestDay().total() / mebibyte; got != test.wantMiB {
			t.Errorf("%s: got %v MiB, want %v", name, got, test.wantMiB)
		}
	}
}
