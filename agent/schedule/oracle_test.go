package schedule

import (
	"fmt"
	"math/bits"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// oracleZones are the time zones in which Next is compared with a brute-force search (the
// test oracle). They include zones whose clocks change at night, at midnight, by half an
// hour, at two weeks' notice or around Ramadan, zones that never change, and zones that
// have abolished daylight saving time.
var oracleZones = []string{"Europe/Berlin", "America/New_York", "Australia/Lord_Howe", "Asia/Beirut", "America/Havana",
	"America/Sao_Paulo", "Pacific/Apia", "Asia/Kathmandu", "Africa/Casablanca", "Asia/Tehran", "UTC"}

// refSchedule is a reference schedule that is defined by bit sets, independently of the
// parser: bit n is set if the value n matches, so hours = 1<<2 means 02:xx. For days and
// weekdays, an empty set means *. expression is the same schedule in cron syntax.
type refSchedule struct {
	minutes, hours, days, weekdays uint64
	wildcardHours                  bool // the hour field is * or */n, so the schedule runs in both passes of a repeated hour
	expression                     string
}

// matchesDay reports whether the schedule runs on day. If both days and weekdays are set,
// either may match.
func (s refSchedule) matchesDay(day time.Time) bool {
	onDay, onWeekday := s.days>>day.Day()&1 == 1, s.weekdays>>day.Weekday()&1 == 1
	switch {
	case s.days == 0 && s.weekdays == 0:
		return true
	case s.days == 0:
		return onWeekday
	case s.weekdays == 0:
		return onDay
	}
	return onDay || onWeekday
}

// matchesMinute reports whether the schedule runs at the given minute of the day.
func (s refSchedule) matchesMinute(minute int) bool {
	return s.hours>>(minute/60)&1 == 1 && s.minutes>>(minute%60)&1 == 1
}

func randomRefSchedule(r *rand.Rand) refSchedule {
	// randomSet returns up to maxCount values between low and high, both as a bit set and
	// as a cron list such as "1,4".
	randomSet := func(low, high, maxCount int) (uint64, string) {
		var set uint64
		for range 1 + r.IntN(maxCount) {
			set |= 1 << (low + r.IntN(high-low+1))
		}
		var list []string
		for rest := set; rest != 0; rest &= rest - 1 { // clears the lowest set bit
			list = append(list, strconv.Itoa(bits.TrailingZeros64(rest)))
		}
		return set, strings.Join(list, ",")
	}
	ref := refSchedule{}
	minutes, hours, days, weekdays := "", "", "*", "*"
	ref.minutes, minutes = randomSet(0, 59, 3)
	ref.hours, hours = randomSet(0, 4, 3) // early hours, because clocks change at night
	switch r.IntN(5) {
	case 0:
		ref.hours, hours, ref.wildcardHours = 1<<24-1, "*", true
	case 1:
		step := 2 + r.IntN(5)
		ref.hours, hours, ref.wildcardHours = 0, fmt.Sprintf("*/%d", step), true
		for hour := 0; hour < 24; hour += step {
			ref.hours |= 1 << hour
		}
	}
	if r.IntN(4) == 0 {
		ref.days, days = randomSet(1, 31, 3)
	}
	if r.IntN(4) == 0 {
		ref.weekdays, weekdays = randomSet(0, 6, 3)
	}
	ref.expression = strings.Join([]string{minutes, hours, days, "*", weekdays}, " ")
	return ref
}

// commonRefSchedules are always tested, in addition to the random ones.
var commonRefSchedules = []refSchedule{
	{minutes: 1 << 30, hours: 1 << 2, expression: "30 2 * * *"},
	{minutes: 1, hours: 1, expression: "0 0 * * *"},
	{minutes: 1, hours: 1 << 3, weekdays: 1, expression: "0 3 * * 0"},
	{minutes: 1 | 1<<15 | 1<<30 | 1<<45, hours: 1<<24 - 1, expression: "*/15 0-23 * * *"},
	{minutes: 1 | 1<<15 | 1<<30 | 1<<45, hours: 1<<24 - 1, wildcardHours: true, expression: "*/15 * * * *"},
	{minutes: 1 << 30, hours: 0x555555, wildcardHours: true, expression: "30 */2 * * *"}, // 0x555555 has the bits of the even hours
}

// findByMinute is the oracle. It finds the occurrences of refs by reading the wall clock
// every minute, without any other knowledge of offsets or clock changes. It calls found
// for each occurrence, with the schedule's index in refs.
func findByMinute(zone *time.Location, from, to time.Time, refs []refSchedule, found func(schedule int, occurrence Occurrence)) {
	var day time.Time // the day that runsToday was computed for
	var runsToday []bool
	// Wall-clock times are counted in minutes since 1970, as the local clock shows them.
	// runsOnDayOf reports for each schedule whether it runs on the day of such a time. It
	// caches the result for one day.
	runsOnDayOf := func(wall int64) []bool {
		if d := time.Unix(wall*60, 0).UTC().Truncate(24 * time.Hour); !d.Equal(day) || runsToday == nil {
			day, runsToday = d, make([]bool, len(refs))
			for i, ref := range refs {
				runsToday[i] = ref.matchesDay(d)
			}
		}
		return runsToday
	}
	wallMinute := func(t time.Time) int64 {
		_, offset := t.Zone()
		return (t.Unix() + int64(offset)) / 60
	}
	// latest is the latest wall-clock minute reached so far.
	latest := int64(-1)
	// The search starts four hours early so that latest is correct even if from is in a
	// repeated hour.
	for t := from.Add(-4 * time.Hour).In(zone); !t.After(to); t = t.Add(time.Minute) {
		wall := wallMinute(t)
		if latest < 0 {
			latest = wall - 1
		}
		if t.Before(from) {
			latest = max(latest, wall)
			continue
		}
		// A schedule with wildcard hours runs whenever the clock shows a matching minute.
		// A day has 1440 minutes.
		for i, ok := range runsOnDayOf(wall) {
			if ok && refs[i].wildcardHours && refs[i].matchesMinute(int(wall%1440)) {
				found(i, Occurrence{t, t.Format("2006-01-02T15:04:05Z07:00")})
			}
		}
		// A schedule with fixed hours runs when the clock first reaches or passes a
		// matching minute. If a clock jump passes several, it runs once, with the key of
		// the last. keys is indexed like refs.
		keys := make(map[int]string)
		for ; latest < wall; latest++ {
			for i, ok := range runsOnDayOf(latest + 1) {
				if ok && !refs[i].wildcardHours && refs[i].matchesMinute(int((latest+1)%1440)) {
					keys[i] = time.Unix((latest+1)*60, 0).UTC().Format("2006-01-02T15:04")
				}
			}
		}
		for i, key := range keys {
			found(i, Occurrence{t, key})
		}
	}
}

// Next agrees with a minute-by-minute search. Normally four zones are checked over one year
// and ten days, a different year for each zone. The nightly test run checks twelve years
// (the second argument of testrun.Pick).
func TestOracle(t *testing.T) {
	for n, name := range testrun.Sample(4, oracleZones...) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			first, last := testrun.Pick(2015+n, 2015), testrun.Pick(2016+n, 2027)
			schedules := testrun.Pick(1, 40)
			checkOracle(t, name, schedules, time.Date(first, 1, 1, 0, 0, 0, 0, time.UTC), time.Date(last, 1, 10, 0, 0, 0, 0, time.UTC))
		})
	}
}

// Next is correct in Apia (Samoa), which skipped a whole day at the end of 2011.
func TestOracleSkippedDay(t *testing.T) {
	checkOracle(t, "Pacific/Apia", 20, time.Date(2011, 12, 20, 0, 0, 0, 0, time.UTC), time.Date(2012, 1, 10, 0, 0, 0, 0, time.UTC))
}

// After the last year that a zone file lists, clock changes follow a recurring rule, and
// time.ZoneBounds is wrong on the last day of a leap year. Next must be correct in such
// years too.
func TestOracleFutureYears(t *testing.T) {
	for _, name := range testrun.Sample(4, oracleZones...) {
		checkOracle(t, name, 5, time.Date(2040, 12, 10, 0, 0, 0, 0, time.UTC), time.Date(2041, 1, 10, 0, 0, 0, 0, time.UTC))
		checkOracle(t, name, 5, time.Date(2048, 2, 25, 0, 0, 0, 0, time.UTC), time.Date(2048, 4, 10, 0, 0, 0, 0, time.UTC))
	}
}

// checkOracle compares Next with findByMinute in the named zone between from and to, for
// commonRefSchedules and randomCount random schedules.
func checkOracle(t *testing.T, name string, randomCount int, from, to time.Time) {
	t.Helper()
	testrun.Integration(t)
	zone, err := time.LoadLocation(name)
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(uint64(from.Year()), uint64(len(name))))
	refs := append([]refSchedule(nil), commonRefSchedules...)
	for range randomCount {
		refs = append(refs, randomRefSchedule(r))
	}
	// cursors[i] is the last occurrence found for schedule i, from which Next continues.
	schedules, cursors := make([]Schedule, len(refs)), make([]time.Time, len(refs))
	for i, ref := range refs {
		if schedules[i], err = Parse(ref.expression, name); err != nil {
			t.Fatal(err)
		}
		cursors[i] = from.Add(-1)
	}
	count := 0
	findByMinute(zone, from, to, refs, func(i int, want Occurrence) {
		count++
		got, ok := schedules[i].Next(cursors[i])
		if !ok || !got.At.Equal(want.At) || got.Key != want.Key {
			t.Fatalf("%s: Next(%v) = %v, want %v", schedules[i], cursors[i].In(zone), got, want)
		}
		// Every time between the previous occurrence and this one gives the same result,
		// also in the second pass of a repeated hour.
		between := cursors[i].Add(time.Duration(r.Int64N(int64(got.At.Sub(cursors[i])))))
		if again, _ := schedules[i].Next(between); again != got {
			t.Fatalf("%s: Next(%v) = %v, but Next(%v) = %v", schedules[i], cursors[i].In(zone), got, between.In(zone), again)
		}
		cursors[i] = got.At
	})
	for i, s := range schedules {
		if got, ok := s.Next(cursors[i]); !ok || !got.At.After(to) {
			t.Errorf("%s: Next(%v) = %v, want none in the period", s, cursors[i].In(zone), got)
		}
	}
	if count < 1000 {
		t.Errorf("only %d occurrences were compared, want at least 1000", count)
	}
}
