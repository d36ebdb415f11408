package alarms

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
)

// fillingDiskCase describes a generated site of [TestFillingDisks]. Its workload has office hours and weekends.
type fillingDiskCase struct {
	Platform mq.Platform
	Keeper   string // "window", "hold" or "note"
	HasAgent bool   // otherwise cron starts a run each night
	FirstDay int    // 0 is a Tuesday
	FreeDays float64
	// Enlarges is set if the operator enlarges the disk by the amount in the first alarm.
	Enlarges bool
}

const (
	// keptDays is the length of the window and of the hold.
	keptDays = 12
	// maxForecastError is how far the time in a critical alarm may be from the real one. A nightly
	// measurement cannot show in which hours of the day the log is written.
	maxForecastError = 12 * time.Hour
)

// bytesPerWorkingDay is about what the workload "quiet" logs.
var bytesPerWorkingDay = map[mq.Platform]float64{mq.Multiplatforms: 1300 << 10, mq.IBMi: 700 << 10}

func drawFillingDiskCase(r *rand.Rand) fillingDiskCase {
	return fillingDiskCase{
		Platform: oneOf(r, mq.Multiplatforms, mq.IBMi),
		Keeper:   oneOf(r, "window", "window", "hold", "note"),
		HasAgent: r.IntN(3) == 0,
		FirstDay: r.IntN(7),
		FreeDays: 3 + 2*r.Float64(),
		Enlarges: r.IntN(3) == 0,
	}
}

var (
	announcedTime = regexp.MustCompile(`^QM1: expected to be full at about (\S+):`)
	enlargement   = regexp.MustCompile(`Enlarge the disk by at least ([\d.]+ \w+)`)
)

// TestFillingDisks lets a window, a hold or a note fill a disk, and looks at the status each hour. The alarm
// must be critical before the queue manager finds the disk full, it must not end, and a channel must hear of it
// at most twice. A disk that is enlarged as the alarm says must not fill. The test logs the error of each forecast.
func TestFillingDisks(t *testing.T) {
	for _, n := range diskSiteNumbers(t, 60, 51, 52) {
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			c := drawFillingDiskCase(testrun.Rand(n))
			t.Logf("%+v", c)
			c.test(newDiskSite(t, c.Platform, "", c.policy(), c.FirstDay))
		})
	}
}

func (c fillingDiskCase) policy() string {
	window := zeroWindow
	if c.Keeper == "window" {
		window = fmt.Sprintf(`recovery_window = "%dd"`, keptDays)
	}
	schedule := ""
	if c.HasAgent {
		schedule = "schedule {\ncron = \"0 2 * * *\"\ntimezone = \"Etc/UTC\"\n}"
	}
	return fmt.Sprintf("policy \"site\" {\nextends = \"conservative\"\nmode = \"apply\"\n%s\n%s\n}\n", window, schedule)
}

// passHour lets an hour pass, with the runs and watches of that hour.
func (c fillingDiskCase) passHour(s diskSite) {
	if c.HasAgent {
		s.do("sim advance 55m; ? sim advance --agent 5m")
		return
	}
	s.do("sim advance 1h")
	if s.now().Hour() == 2 {
		s.do("? run --apply")
	}
}

// isFull reports whether the queue manager has said that it cannot write its log.
func (s diskSite) isFull() bool {
	if s.platform == mq.IBMi {
		return strings.Contains(s.do(`sim cl QM1 "DSPMSG MSGQ(QSYSOPR)"`), "CPA7090")
	}
	errorLogs, err := filepath.Glob(s.path("estate/systems/*/var/mqm/qmgrs/QM1/errors/AMQERR*.LOG"))
	s.check(err)
	return slices.ContainsFunc(errorLogs, func(path string) bool {
		text, err := os.ReadFile(path)
		s.check(err)
		return strings.Contains(string(text), "AMQ6708")
	})
}

// keepLog starts the workload on a disk with so many free bytes, and adds the hold or the note.
func (c fillingDiskCase) keepLog(s diskSite, free int64) {
	s.do("sim workload QM1 quiet; sim advance 2m")
	s.limitDisk(free)
	switch c.Keeper {
	case "hold":
		s.do(fmt.Sprintf("hold QM1 --reason audit --until %dh", 24*keptDays))
	case "note":
		s.do("note data-backup QM1 yearly")
	}
}

func (c fillingDiskCase) test(s diskSite) {
	c.keepLog(s, int64(c.FreeDays*bytesPerWorkingDay[c.Platform]))

	// The amount to enlarge cannot be right before the first working day is over, and the remedy says so.
	firstWorkingDay := s.now()
	for isWeekend(firstWorkingDay) {
		firstWorkingDay = firstWorkingDay.Add(day)
	}
	var critical, announced time.Time // of the alarm that has turned critical
	var hasWarned bool
	for end := s.now().Add(keptDays * day); ; c.passHour(s) {
		now := s.now()
		if now.After(end) {
			s.Fatal("the disk has not filled")
		}
		if c.HasAgent {
			s.notify()
		}
		alarm, _ := s.diskAlarm()
		mustWait := strings.Contains(alarm.Remedy, "look at the amount again") && now.Sub(firstWorkingDay) < day
		if hasWarned && alarm.Code == "" {
			s.Fatalf("at %s, the warning has ended", now)
		}
		hasWarned = alarm.Code != ""
		if amount := enlargement.FindStringSubmatch(alarm.Remedy); amount != nil && c.Enlarges && !mustWait {
			s.Log(now, alarm.Message, alarm.Remedy)
			c.checkEnlargement(s, s.parseSize(amount[1]))
			return
		}
		if alarm.Severity < finding.Critical {
			// Between two runs from cron, the status assumes a busy day. The next run may find that it was a Saturday.
			if !critical.IsZero() && (c.HasAgent || s.timeIn(alarm).Sub(now) <= 36*time.Hour) {
				s.Fatalf("at %s, the alarm is no longer critical: %s", now, alarm.Message)
			}
			critical = time.Time{}
			if s.isFull() {
				s.Fatalf("at %s, the disk is full without a critical alarm: %s", now, alarm.Message)
			}
			continue
		}
		if critical.IsZero() {
			s.Log(now, alarm.Message)
			announced = s.timeIn(alarm)
			critical = now
		}
		if s.isFull() {
			c.checkForecast(s, critical, announced)
			return
		}
	}
}

// timeIn returns the time with which a forecast must begin.
func (s diskSite) timeIn(alarm fleet.Finding) time.Time {
	match := announcedTime.FindStringSubmatch(alarm.Message)
	if match == nil {
		s.Fatal("the alarm does not begin with a time:", alarm.Message)
	}
	announced, err := time.Parse(time.RFC3339, match[1])
	s.check(err)
	return announced
}

func isWeekend(t time.Time) bool { return t.Weekday() == time.Saturday || t.Weekday() == time.Sunday }

// checkForecast judges the first critical alarm, when the disk has just filled.
func (c fillingDiskCase) checkForecast(s diskSite, critical, announced time.Time) {
	full := s.now()
	late := announced.Sub(full).Round(time.Hour)
	s.Logf("forecast: agent %t, critical %s before the disk was full, error %s", c.HasAgent, full.Sub(critical).Round(time.Hour), late)
	if late > maxForecastError {
		s.Errorf("the disk was full at %s, but the alarm said %s", full, announced)
	}
	// The forecast assumes that every day is like the busiest, so a weekend makes it too early.
	hasWeekend := isWeekend(announced) || isWeekend(full) || full.Weekday() == time.Monday
	if -late > 24*time.Hour && !hasWeekend {
		s.Errorf("the disk lasted until %s, but the alarm said %s", full, announced)
	}

	var heard []policies.Event
	for _, e := range s.told {
		if e.Code == finding.DiskFilling {
			heard = append(heard, e.Type)
		}
	}
	if got := fmt.Sprint(heard); c.HasAgent && got != "[warning critical]" && got != "[critical]" {
		s.Errorf("the chat has heard %s about the disk", got)
	}
}

// checkEnlargement enlarges the disk, and then waits for as long as that must last.
func (c fillingDiskCase) checkEnlargement(s diskSite, bytes int64) {
	s.do("? run") // it measures the free space
	s.limitDisk(s.statusOfQM1().LogSpace.Free + bytes)
	s.do("? run")
	if alarm, ok := s.diskAlarm(); ok {
		s.Errorf("the disk has been enlarged, but the alarm stays: %s", alarm.Message)
	}
	days := keptDays + 7
	if c.Keeper == "note" { // it has no end, and the amount is for a week
		days = 7
	}
	fullest := 0
	for range days {
		s.do("sim advance 24h; ? run")
		fullest = max(fullest, s.statusOfQM1().LogSpace.Percent())
		if s.isFull() {
			s.Fatalf("the enlarged disk is full at %s", s.now())
		}
		s.do("? run --apply")
	}
	s.Logf("enlargement: the disk was then at most %d%% full", fullest)
}

// TestSuddenGrowth lets a disk grow within hours by far more than the log of any day before.
// If that is log, the alarm must be critical before the disk reaches its threshold, and have the right time.
// If it is another file, which does not grow any further, there must be no alarm.
func TestSuddenGrowth(t *testing.T) {
	testrun.Integration(t)
	quietSite := func(t *testing.T, platform mq.Platform, free int64, days int) diskSite {
		c := fillingDiskCase{Platform: platform, Keeper: "window", HasAgent: true}
		s := newDiskSite(t, platform, "", c.policy(), 0)
		c.keepLog(s, free)
		for range days - 1 {
			s.do("sim advance 24h; ? run --apply")
		}
		s.do("sim advance 23h; sim advance --agent 5h")
		if alarm, ok := s.diskAlarm(); ok {
			t.Fatalf("the quiet site has an alarm: %s", alarm.Message)
		}
		return s
	}
	for _, platform := range []mq.Platform{mq.Multiplatforms, mq.IBMi} {
		t.Run("log on "+string(platform), func(t *testing.T) {
			s := quietSite(t, platform, int64(40*bytesPerWorkingDay[platform]), 7) // it fills before the office closes
			s.do("sim workload QM1 office")
			for range 4 * 24 {
				s.do("sim advance --agent 15m")
				alarm, _ := s.diskAlarm()
				if percent := s.statusOfQM1().LogSpace.Percent(); percent >= 80 {
					t.Fatalf("the disk is %d%% full, and the alarm has not been critical: %s", percent, alarm.Message)
				}
				if alarm.Severity == finding.Critical {
					t.Log(s.now(), alarm.Message)
					announced := s.timeIn(alarm)
					for !s.isFull() {
						s.do("sim advance 30m")
					}
					if announced.Sub(s.now()).Abs() > 3*time.Hour {
						t.Errorf("the disk was full at %s", s.now())
					}
					return
				}
			}
			t.Fatal("the disk has not filled")
		})
	}
	t.Run("another file", func(t *testing.T) {
		// The file leaves room for many days of log, but not for as much again as ten days have written.
		s := quietSite(t, mq.Multiplatforms, 34<<20, 10)
		dirs, err := filepath.Glob(s.path("estate/systems/*/var/mqm/qmgrs/QM1"))
		s.check(err)
		s.check(os.WriteFile(filepath.Join(dirs[0], "dump"), make([]byte, 14<<20), 0o600))
		for range 24 { // including the next night's run
			s.do("sim advance 50m; sim advance --agent 10m")
			if alarm, ok := s.diskAlarm(); ok {
				t.Fatal(s.now(), alarm.Message)
			}
		}
		if free := s.statusOfQM1().LogSpace.Free; free > 12<<20 {
			t.Errorf("%d bytes are free, so the file is not on the disk of the log", free)
		}
	})
}
