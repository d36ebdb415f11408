package logsize_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/logsize"
)

// Puts, media images and checkpoints use the expected number of log bytes. The expected
// values were calculated by hand from IBM's table in "Calculating the size of the log". A
// put costs 750 bytes plus the message length, and 300 more per segment if the message is
// split.
func TestOverhead(t *testing.T) {
	for _, c := range []struct {
		release string
		length  int64
		want    int64
	}{
		{"5.3", 0, 750},
		{"5.3", 2048, 2798},
		{"5.3", 15_700, 16_450},             // one record
		{"5.3", 15_701, 15_701 + 750 + 600}, // two segments
		{"5.3", 100_000, 102_850},           // seven segments
		{"9.4.0", 100_000, 100_750},
		{"9.4.0", 300_000, 301_350},
		{"", 300_000, 301_350},
	} {
		if got := logsize.OverheadOf(c.release).PutBytes(c.length); got != c.want {
			t.Errorf("%s: a put of %d bytes takes %d, want %d", c.release, c.length, got, c.want)
		}
	}
	o := logsize.OverheadOf("8.0")
	if got := o.ImageBytes(600_000); got != 800+600_000+3*300 {
		t.Errorf("an image takes %d", got)
	}
	if got := o.ImageBytes(0); got != 800 {
		t.Errorf("an empty image takes %d", got)
	}
	if got := o.CheckpointBytes(5); got != 1750 {
		t.Errorf("a checkpoint takes %d", got)
	}
}

// Check accepts exactly the file counts and sizes that a release allows.
func TestLimits(t *testing.T) {
	for _, c := range []struct {
		release                   string
		windows, linear           bool
		primary, secondary, pages int
		ok                        bool
	}{
		{"9.4.0", false, false, 3, 2, 4096, true},
		{"9.4.0", false, true, 510, 1, 65535, true},
		{"9.4.0", false, true, 510, 2, 65535, false}, // more than 511 files in total
		{"9.4.0", false, false, 2, 509, 64, true},
		{"9.4.0", false, false, 2, 510, 64, false},
		{"9.4.0", false, false, 1, 5, 64, false},
		{"9.4.0", false, false, 5, 0, 64, false},
		{"9.4.0", false, false, 3, 2, 65536, false},
		{"7.5", true, false, 254, 1, 32, true},
		{"7.5", true, false, 254, 2, 32, false},
		{"7.5", true, false, 2, 253, 31, false},
		{"5.3", false, false, 60, 3, 1024, true},
		{"5.3", false, false, 60, 4, 1024, false},  // more than 63 files in total
		{"5.3", false, true, 600, 400, 1024, true}, // the limit applies only to circular logs
		{"6.0", true, false, 3, 2, 16385, false},
	} {
		err := logsize.LimitsOf(c.release, c.windows).Check(c.linear, c.primary, c.secondary, c.pages)
		if c.ok != (err == nil) || err != nil && !errors.Is(err, logsize.ErrLimits) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	for release, want := range map[string]int{"5.2": 1024, "6.0.2": 1024, "7.0": 4096, "9.4.4.0": 4096} {
		if got := logsize.LimitsOf(release, false).DefaultPages; got != want {
			t.Errorf("%s: LogFilePages %d, want %d", release, got, want)
		}
	}
	if got := logsize.LimitsOf("5.3", true).DefaultPages; got != 256 {
		t.Errorf("5.3 on Windows: LogFilePages %d", got)
	}
}

// office is a light workload. It puts and gets 10 messages of 2 KiB per second, each in
// its own unit of work. A put uses 2798 log bytes, a get 260 and a commit 750:
//
//	messages:     10 x 2798 + 10 x 260 + 20 x 750 = 45,580 bytes per second
//	checkpoints:  (750 + 21 x 200) every 500 s    = 9.9 bytes per second
//	restart span: (60 + 500 + 1) x 45,590 + 4950  = 25,580,940 bytes
//	active log:   2 x (60 + 1) x 45,590           = 5,561,980 bytes
//
// The restart span is the log that a restart may read. size.go has the formulas.
var office = logsize.Workload{Puts: 10, Gets: 10, MessageLength: 2048, LongestUnitOfWork: time.Minute}

// bank is a heavy workload, with long units of work and a peak of three times its typical
// rate:
//
//	messages:     100 x 10,990 + 100 x 260 + 200 x 750      = 1,275,000 bytes per second
//	peak rate:    3 x 1,275,000 + 120,950 / 16.667 s        = 3,832,257 bytes per second
//	restart span: (3600 + 16.667 + 1) x 3,832,257 + 120,950 = 13,863,949,357 bytes
//	active log:   2 x 3601 x 3,832,257                      = 27,599,914,914 bytes
var bank = logsize.Workload{Puts: 100, Gets: 100, MessageLength: 10_240, LongestUnitOfWork: time.Hour, PeakFactor: 3}

func modified(l logsize.Workload, change func(*logsize.Workload)) logsize.Workload {
	change(&l)
	return l
}

// Calculate agrees with the calculations above. In the comments, "+1" is the extra file
// that is needed because the restart span starts in the middle of a file.
func TestWorkedExamples(t *testing.T) {
	for name, c := range map[string]struct {
		load                      logsize.Workload
		pages, primary, secondary int
		peak, span, need          int64
	}{
		// 25.6 MB needs 2+1 files of 16 MiB, which the defaults cover.
		"office": {office, 4096, 3, 2, 45_590, 25_580_940, 25_580_940},
		// The restart span needs 7+1 primary files of 4 MiB, and there are half as many
		// secondary files.
		"office on MQ 5.3": {modified(office, func(l *logsize.Workload) { l.Release = "5.3" }), 1024, 8, 4, 45_590, 25_580_940, 25_580_940},
		// The default of 1 MiB would need 26 files, so the size is quadrupled.
		"office on MQ 5.3 for Windows": {modified(office, func(l *logsize.Workload) { l.Release, l.Windows = "5.3", true }), 1024, 8, 4, 45_590, 25_580_940, 25_580_940},
		// Checkpoints add 4950/10 bytes per second, over a span of 71 seconds.
		"office with frequent checkpoints": {modified(office, func(l *logsize.Workload) { l.CheckpointInterval = 10 * time.Second }), 4096, 3, 2,
			46_075, 71*46_075 + 4950, 2 * 61 * 46_075},
		// At the maximum file size, a restart needs 52+1 files and the active log 104.
		"bank": {bank, 65535, 53, 51, 3_832_257, 13_863_949_357, 27_599_914_914},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := logsize.Calculate(c.load)
			if err != nil {
				t.Fatal(err)
			}
			if s.FilePages != c.pages || s.Primary != c.primary || s.Secondary != c.secondary {
				t.Errorf("LogFilePages %d, %d and %d files; want %d, %d and %d", s.FilePages, s.Primary, s.Secondary, c.pages, c.primary, c.secondary)
			}
			if s.PeakRate != c.peak || s.RestartSpan != c.span || s.ActiveLogBytes != c.need {
				t.Errorf("peak %d, span %d, need %d; want %d, %d, %d", s.PeakRate, s.RestartSpan, s.ActiveLogBytes, c.peak, c.span, c.need)
			}
			if want := int64(c.primary+c.secondary) * int64(c.pages+2) * 4096; s.FileSystemBytes != want {
				t.Errorf("file system of %d bytes, want %d", s.FileSystemBytes, want)
			}
		})
	}
}

// Media images add to the log, and the extents for media recovery add to the file
// system size. Here 1000 messages of 2048 + 750 bytes are imaged every hour:
//
//	800 + 2,798,000 + 11 x 300           = 2,802,100 an image
//	45,580 + 9.9 + 2,802,100 / 3600      = 46,369 a second
//	(46,369 x 3 h + 2,802,100) / 16 MiB  = 30.02 extents
func TestLinearLogIncludesMediaImages(t *testing.T) {
	s, err := logsize.Calculate(modified(office, func(l *logsize.Workload) {
		l.Linear, l.QueueDepth, l.ImageInterval, l.ExtentRetention = true, 1000, time.Hour, 2*time.Hour
	}))
	if err != nil {
		t.Fatal(err)
	}
	if s.AverageRate != 46_369 || s.PeakRate != 45_590 || s.RestartSpan != 25_580_940+2_802_100 {
		t.Errorf("average %d, peak %d, span %d", s.AverageRate, s.PeakRate, s.RestartSpan)
	}
	if s.Files != 32+2 || s.FileSystemBytes != 34*4098*4096 {
		t.Errorf("%d files of %d bytes together", s.Files, s.FileSystemBytes)
	}
	circular, err := logsize.Calculate(modified(office, func(l *logsize.Workload) { l.QueueDepth, l.ImageInterval = 1000, time.Hour }))
	if err != nil || circular.AverageRate != 45_590 {
		t.Errorf("a circular log has no images: %d, %v", circular.AverageRate, err)
	}
}

// An invalid workload and a workload that no log can hold are errors.
func TestInvalidLoad(t *testing.T) {
	for name, l := range map[string]logsize.Workload{
		"zero rates":           {MessageLength: 100},
		"negative rate":        {Puts: -1, Gets: 2},
		"NaN":                  {Puts: math.NaN(), Gets: 1},
		"huge rate":            {Puts: 1e300},
		"peak factor below 1":  {Puts: 1, PeakFactor: 0.5},
		"negative length":      {Puts: 1, MessageLength: -5},
		"negative time":        {Puts: 1, LongestUnitOfWork: -time.Second},
		"negative queue depth": {Puts: 1, QueueDepth: -1},
	} {
		if _, err := logsize.Calculate(l); !errors.Is(err, logsize.ErrInvalidWorkload) {
			t.Errorf("%s: got %v, want ErrInvalidWorkload", name, err)
		}
	}
	_, err := logsize.Calculate(modified(bank, func(l *logsize.Workload) { l.LongestUnitOfWork = 100 * time.Hour }))
	if !errors.Is(err, logsize.ErrTooLarge) || !strings.Contains(err.Error(), "511 files") {
		t.Errorf("a 100-hour unit of work: got %v, want ErrTooLarge with the limit of 511 files", err)
	}
}

// Every step of the explanation has all its fields and no formatting error.
func TestStepsAreComplete(t *testing.T) {
	s, err := logsize.Calculate(modified(bank, func(l *logsize.Workload) { l.Linear, l.QueueDepth, l.ImageInterval = true, 10, time.Hour }))
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range s.Steps {
		if step.What == "" || step.Formula == "" || step.Numbers == "" || step.Result == "" || step.Rule == "" || strings.Contains(step.Numbers, "%!") {
			t.Errorf("incomplete step: %+v", step)
		}
		t.Log(step.What, "=", step.Formula, "=", step.Numbers, "=", step.Result)
	}
}

// Any load yields a size within the limits, or a documented error.
func TestAnyLoad(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate := rapid.Float64Range(-1, 1e10)
		d := rapid.Int64Range(-1, 1<<62)
		l := logsize.Workload{
			Puts: rate.Draw(t, "puts"), Gets: rate.Draw(t, "gets"), CommitsPerSecond: rate.Draw(t, "units"), PeakFactor: rapid.Float64Range(0, 1e10).Draw(t, "burst"),
			MessageLength: rapid.Int64Range(0, 1<<40).Draw(t, "length"), QueueDepth: rapid.Int64Range(0, 1<<40).Draw(t, "depth"),
			LongestUnitOfWork: time.Duration(d.Draw(t, "longest")), CheckpointInterval: time.Duration(d.Draw(t, "checkpoint")),
			ImageInterval: time.Duration(d.Draw(t, "images")), ExtentRetention: time.Duration(d.Draw(t, "keep")),
			Linear: rapid.Bool().Draw(t, "linear"), Release: rapid.SampledFrom([]string{"5.3", "8.0", "9.4.0"}).Draw(t, "release"),
		}
		s, err := logsize.Calculate(l)
		if err != nil {
			if !errors.Is(err, logsize.ErrInvalidWorkload) && !errors.Is(err, logsize.ErrTooLarge) {
				t.Fatalf("unexpected error: %v", err)
			}
			return
		}
		if err := logsize.LimitsOf(l.Release, false).Check(l.Linear, s.Primary, s.Secondary, s.FilePages); err != nil {
			t.Fatal(err)
		}
		if s.Secondary >= s.Primary || int64(s.Primary+s.Secondary)*int64(s.FilePages)*logsize.PageSize < s.ActiveLogBytes || s.FileSystemBytes <= 0 {
			t.Fatalf("want fewer secondary than primary files, enough space and a positive file system size; got %+v", s)
		}
	})
}
