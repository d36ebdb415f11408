package sizing_test

import (
	"errors"
	"math"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/sizing"
)

// Puts, media images and checkpoints use the expected number of log bytes. The expected
// values were calculated by hand from IBM's table in "Calculating the size of the log".
//
// A put costs 750 bytes plus the message length. A message longer than 15,700 bytes
// (261,844 since MQ 9) is logged in parts, which IBM calls segments, and each part costs
// 300 bytes more. An image costs 800 bytes plus its data, and 300 per part of 260,000
// bytes. A checkpoint costs 750 bytes plus 200 per active unit of work.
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
		{"", 300_000, 301_350}, // an unknown release is treated as the newest
	} {
		if got := sizing.OverheadOf(c.release).PutBytes(c.length); got != c.want {
			t.Errorf("%s: a put of %d bytes takes %d, want %d", c.release, c.length, got, c.want)
		}
	}
	o := sizing.OverheadOf("8.0")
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
	// pages is the size of a log file (LogFilePages); primary and secondary are numbers of
	// files.
	for _, c := range []struct {
		release                   string
		windows, linear           bool
		primary, secondary, pages int
		ok                        bool
	}{
		{release: "9.4.0", primary: 3, secondary: 2, pages: 4096, ok: true},
		{release: "9.4.0", linear: true, primary: 510, secondary: 1, pages: 65535, ok: true},
		{release: "9.4.0", linear: true, primary: 510, secondary: 2, pages: 65535}, // more than 511 files in total
		{release: "9.4.0", primary: 2, secondary: 509, pages: 64, ok: true},
		{release: "9.4.0", primary: 2, secondary: 510, pages: 64},  // more than 511 files in total
		{release: "9.4.0", primary: 1, secondary: 5, pages: 64},    // too few primary files
		{release: "9.4.0", primary: 5, secondary: 0, pages: 64},    // too few secondary files
		{release: "9.4.0", primary: 3, secondary: 2, pages: 65536}, // too many pages
		{release: "7.5", windows: true, primary: 254, secondary: 1, pages: 32, ok: true},
		{release: "7.5", windows: true, primary: 254, secondary: 2, pages: 32}, // more than 255 files in total
		{release: "7.5", windows: true, primary: 2, secondary: 253, pages: 31}, // too few pages
		{release: "5.3", primary: 60, secondary: 3, pages: 1024, ok: true},
		{release: "5.3", primary: 60, secondary: 4, pages: 1024},                            // more than 63 files in total
		{release: "5.3", linear: true, primary: 600, secondary: 400, pages: 1024, ok: true}, // the limit applies only to circular logs
		{release: "6.0", windows: true, primary: 3, secondary: 2, pages: 16385},             // too many pages
	} {
		err := sizing.LogLimitsOf(c.release, c.windows).Check(c.linear, c.primary, c.secondary, c.pages)
		if c.ok != (err == nil) || err != nil && !errors.Is(err, sizing.ErrLimits) {
			t.Errorf("%+v: %v", c, err)
		}
	}
	for release, want := range map[string]int{"5.2": 1024, "6.0.2": 1024, "7.0": 4096, "9.4.4.0": 4096} {
		if got := sizing.LogLimitsOf(release, false).DefaultPages; got != want {
			t.Errorf("%s: LogFilePages %d, want %d", release, got, want)
		}
	}
	if got := sizing.LogLimitsOf("5.3", true).DefaultPages; got != 256 {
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
// 45,590 is the sum of the first two lines. The longest unit of work takes 60 s, and a
// checkpoint takes 4950 bytes. The restart span is the log that a restart may read.
// size.go has the formulas.
var office = sizing.Workload{Puts: 10, Gets: 10, MessageLength: 2048, LongestUnitOfWork: time.Minute}

// bank is a heavy workload, with long units of work and a peak of three times its typical
// rate:
//
//	messages:     100 x 10,990 + 100 x 260 + 200 x 750      = 1,275,000 bytes per second
//	peak rate:    3 x 1,275,000 + 120,950 / 16.667 s        = 3,832,257 bytes per second
//	restart span: (3600 + 16.667 + 1) x 3,832,257 + 120,950 = 13,863,949,357 bytes
//	active log:   2 x 3601 x 3,832,257                      = 27,599,914,914 bytes
var bank = sizing.Workload{Puts: 100, Gets: 100, MessageLength: 10_240, LongestUnitOfWork: time.Hour, PeakFactor: 3}

func modified(l sizing.Workload, change func(*sizing.Workload)) sizing.Workload {
	change(&l)
	return l
}

// Calculate agrees with the calculations for office and bank above. Each case gives the
// workload; the expected pages per file and numbers of primary and secondary files; and
// the expected peak rate, restart span and active log size in bytes. In the comments,
// "+1" is the extra file that is needed because the restart span starts in the middle of
// a file.
func TestWorkedExamples(t *testing.T) {
	for name, c := range map[string]struct {
		load                                  sizing.Workload
		pages, primary, secondary             int
		peakRate, restartSpan, activeLogBytes int64
	}{
		// 25.6 MB needs 2+1 files of 16 MiB, which the defaults cover.
		"office": {office, 4096, 3, 2, 45_590, 25_580_940, 25_580_940},
		// The restart span needs 7+1 primary files of 4 MiB, and there are half as many
		// secondary files.
		"office on MQ 5.3": {modified(office, func(l *sizing.Workload) { l.Release = "5.3" }), 1024, 8, 4, 45_590, 25_580_940, 25_580_940},
		// The default of 1 MiB would need 26 files, so the size is quadrupled.
		"office on MQ 5.3 for Windows": {modified(office, func(l *sizing.Workload) { l.Release, l.Windows = "5.3", true }), 1024, 8, 4, 45_590, 25_580_940, 25_580_940},
		// Checkpoints add 4950/10 bytes per second, over a span of 71 seconds.
		"office with frequent checkpoints": {modified(office, func(l *sizing.Workload) { l.CheckpointInterval = 10 * time.Second }), 4096, 3, 2,
			46_075, 71*46_075 + 4950, 2 * 61 * 46_075},
		// At the maximum file size, a restart needs 52+1 files and the active log 104.
		"bank": {bank, 65535, 53, 51, 3_832_257, 13_863_949_357, 27_599_914_914},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := sizing.CalculateLog(c.load)
			if err != nil {
				t.Fatal(err)
			}
			if s.FilePages != c.pages || s.Primary != c.primary || s.Secondary != c.secondary {
				t.Errorf("LogFilePages %d, %d and %d files; want %d, %d and %d", s.FilePages, s.Primary, s.Secondary, c.pages, c.primary, c.secondary)
			}
			if s.PeakRate != c.peakRate || s.RestartSpan != c.restartSpan || s.ActiveLogBytes != c.activeLogBytes {
				t.Errorf("peak %d, span %d, need %d; want %d, %d, %d", s.PeakRate, s.RestartSpan, s.ActiveLogBytes, c.peakRate, c.restartSpan, c.activeLogBytes)
			}
			// Each file has two pages of overhead.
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
	s, err := sizing.CalculateLog(modified(office, func(l *sizing.Workload) {
		l.Linear, l.QueueDepth, l.ImageInterval, l.ExtentRetention = true, 1000, time.Hour, 2*time.Hour
	}))
	if err != nil {
		t.Fatal(err)
	}
	if s.AverageRate != 46_369 || s.PeakRate != 45_590 || s.RestartSpan != 25_580_940+2_802_100 {
		t.Errorf("average %d, peak %d, span %d", s.AverageRate, s.PeakRate, s.RestartSpan)
	}
	// The 30.02 extents are rounded up and one is added. The other two files are the
	// secondary files. Each file has 4096 + 2 pages of 4096 bytes.
	if s.Files != 32+2 || s.FileSystemBytes != 34*4098*4096 {
		t.Errorf("%d files of %d bytes together", s.Files, s.FileSystemBytes)
	}
	circular, err := sizing.CalculateLog(modified(office, func(l *sizing.Workload) { l.QueueDepth, l.ImageInterval = 1000, time.Hour }))
	if err != nil || circular.AverageRate != 45_590 {
		t.Errorf("a circular log has no images: %d, %v", circular.AverageRate, err)
	}
}

// An invalid workload and a workload that no log can hold are errors.
func TestInvalidLoad(t *testing.T) {
	for name, l := range map[string]sizing.Workload{
		"zero rates":           {MessageLength: 100},
		"negative rate":        {Puts: -1, Gets: 2},
		"NaN":                  {Puts: math.NaN(), Gets: 1},
		"huge rate":            {Puts: 1e300},
		"peak factor below 1":  {Puts: 1, PeakFactor: 0.5},
		"negative length":      {Puts: 1, MessageLength: -5},
		"negative time":        {Puts: 1, LongestUnitOfWork: -time.Second},
		"negative queue depth": {Puts: 1, QueueDepth: -1},
	} {
		if _, err := sizing.CalculateLog(l); !errors.Is(err, sizing.ErrInvalidWorkload) {
			t.Errorf("%s: got %v, want ErrInvalidWorkload", name, err)
		}
	}
	_, err := sizing.CalculateLog(modified(bank, func(l *sizing.Workload) { l.LongestUnitOfWork = 100 * time.Hour }))
	if !errors.Is(err, sizing.ErrTooLarge) || !strings.Contains(err.Error(), "511 files") {
		t.Errorf("a 100-hour unit of work: got %v, want ErrTooLarge with the limit of 511 files", err)
	}
}

// Calculate explains its result as a list of steps. Every step has all its fields, and
// none contains a formatting error ("%!").
func TestStepsAreComplete(t *testing.T) {
	s, err := sizing.CalculateLog(modified(bank, func(l *sizing.Workload) { l.Linear, l.QueueDepth, l.ImageInterval = true, 10, time.Hour }))
	if err != nil {
		t.Fatal(err)
	}
	for _, step := range s.Steps {
		if step.Quantity == "" || step.Formula == "" || step.Numbers == "" || step.Result == "" || step.Rule == "" || strings.Contains(step.Numbers, "%!") {
			t.Errorf("incomplete step: %+v", step)
		}
		t.Log(step.Quantity, "=", step.Formula, "=", step.Numbers, "=", step.Result)
	}
}

// Any load yields a size within the limits, or a documented error.
func TestAnyLoad(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		rate := rapid.Float64Range(-1, 1e10)
		nanoseconds := rapid.Int64Range(-1, 1<<62)
		l := sizing.Workload{
			Puts: rate.Draw(t, "puts"), Gets: rate.Draw(t, "gets"), CommitsPerSecond: rate.Draw(t, "units"), PeakFactor: rapid.Float64Range(0, 1e10).Draw(t, "burst"),
			MessageLength: rapid.Int64Range(0, 1<<40).Draw(t, "length"), QueueDepth: rapid.Int64Range(0, 1<<40).Draw(t, "depth"),
			LongestUnitOfWork: time.Duration(nanoseconds.Draw(t, "longest")), CheckpointInterval: time.Duration(nanoseconds.Draw(t, "checkpoint")),
			ImageInterval: time.Duration(nanoseconds.Draw(t, "images")), ExtentRetention: time.Duration(nanoseconds.Draw(t, "keep")),
			Linear: rapid.Bool().Draw(t, "linear"), Release: rapid.SampledFrom([]string{"5.3", "8.0", "9.4.0"}).Draw(t, "release"),
		}
		s, err := sizing.CalculateLog(l)
		if err != nil {
			if !errors.Is(err, sizing.ErrInvalidWorkload) && !errors.Is(err, sizing.ErrTooLarge) {
				t.Fatalf("unexpected error: %v", err)
			}
			return
		}
		if err := sizing.LogLimitsOf(l.Release, false).Check(l.Linear, s.Primary, s.Secondary, s.FilePages); err != nil {
			t.Fatal(err)
		}
		if s.Secondary >= s.Primary || int64(s.Primary+s.Secondary)*int64(s.FilePages)*sizing.PageSize < s.ActiveLogBytes || s.FileSystemBytes <= 0 {
			t.Fatalf("want fewer secondary than primary files, enough space and a positive file system size; got %+v", s)
		}
	})
}
