package workload

import (
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
)

// messagesOnly removes long units of work, bursts and backouts from p.
func messagesOnly(p Profile) Profile {
	p.Long, p.Bursts, p.Backouts = LongUnits{}, Bursts{}, 0
	return p
}

// countPuts runs a workload and counts its puts, grouped by the result of calling key
// with the time of each put.
func countPuts[K comparable](t *testing.T, p Profile, from, until time.Time, key func(time.Time) K) map[K]float64 {
	t.Helper()
	m := newFakeManager(t, from.Location())
	counts := map[K]float64{}
	m.onPut = func(string, engine.Message) { counts[key(m.Now())]++ }
	mustRun(t, New(p, 11, from), m, until)
	return counts
}

// checkNear checks that got is within a relative tolerance of want.
func checkNear(t *testing.T, label any, got, want, tolerance float64) {
	t.Helper()
	if math.Abs(got-want) > tolerance*want {
		t.Errorf("%v: %.1f, want %.1f", label, got, want)
	}
}

// The puts of five working days, 80000 a day, are distributed over the hours according to
// Profile.Hours.
func TestHourlyWeights(t *testing.T) {
	p := messagesOnly(mustProfile(t, "office"))
	p.Messages = Messages{Persistent: 60000, NonPersistent: 20000}
	p.UnitSize = Distribution{Min: 1, Typical: 3, Max: 20}
	p.Hours[12] = 0
	monday := time.Date(2026, 6, 1, 0, 0, 0, 0, berlin(t))
	const days = 5
	counts := countPuts(t, p, monday, monday.AddDate(0, 0, days), time.Time.Hour)
	sum := 0.0
	for _, w := range p.Hours {
		sum += w
	}
	total := 0.0
	for hour, w := range p.Hours {
		want := 80000 * days * w / sum
		// The tolerance is wider for hours with few messages, where chance matters more.
		checkNear(t, hour, counts[hour], want, 0.04+5/math.Sqrt(want+1))
		total += counts[hour]
	}
	checkNear(t, "all", total, 80000*days, 0.01)
}

// Profile.Weekend scales the number of puts on Saturday and Sunday.
func TestWeekend(t *testing.T) {
	p := messagesOnly(mustProfile(t, "office"))
	p.Weekend = 0.25
	friday := time.Date(2026, 6, 5, 0, 0, 0, 0, time.UTC)
	counts := countPuts(t, p, friday, friday.AddDate(0, 0, 4), time.Time.Weekday)
	// The office profile has 30000 messages on a weekday.
	checkNear(t, "Friday", counts[time.Friday], 30000, 0.05)
	checkNear(t, "Saturday", counts[time.Saturday], 7500, 0.08)
	checkNear(t, "Sunday", counts[time.Sunday], 7500, 0.08)
	checkNear(t, "Monday", counts[time.Monday], 30000, 0.05)
	p.Weekend = 0
	counts = countPuts(t, p, friday, friday.AddDate(0, 0, 4), time.Time.Weekday)
	if counts[time.Saturday]+counts[time.Sunday] != 0 {
		t.Errorf("got %v, want no puts at the weekend", counts)
	}
}

// On the 23-hour and 25-hour days of a daylight saving change, the message rate follows
// the local hour. The fake queue manager checks that time never goes backward.
func TestDaylightSaving(t *testing.T) {
	p := messagesOnly(mustProfile(t, "office"))
	p.Weekend = 1
	for i := range p.Hours {
		p.Hours[i] = 1
	}
	p.Hours[2] = 5 // skipped in March and repeated in October
	zone := berlin(t)
	// The profile has 30000 messages a day, and the hourly weights add up to 28.
	perUnitWeight := 30000.0 / 28
	cases := []struct {
		day   time.Time
		hours int
		// expected puts between 02:00 and 03:00 local time
		wantAtTwo float64
	}{
		{time.Date(2026, 3, 29, 0, 0, 0, 0, zone), 23, 0},
		{time.Date(2026, 10, 25, 0, 0, 0, 0, zone), 25, 10 * perUnitWeight}, // the hour with weight 5 occurs twice
		{time.Date(2026, 10, 24, 0, 0, 0, 0, zone), 24, 5 * perUnitWeight},
	}
	for _, c := range cases {
		end := c.day.AddDate(0, 0, 1)
		if got := end.Sub(c.day); got != time.Duration(c.hours)*time.Hour {
			t.Fatalf("day %s lasts %s", c.day, got)
		}
		byHour := countPuts(t, p, c.day, end, time.Time.Hour)
		checkNear(t, c.day, byHour[2], c.wantAtTwo, 0.08)
		checkNear(t, c.day, byHour[3], perUnitWeight, 0.2)
		utc := countPuts(t, p, c.day, end, func(at time.Time) time.Time { return at.UTC().Truncate(time.Hour) })
		if len(utc) != c.hours {
			t.Errorf("%s: work in %d hours, want %d", c.day, len(utc), c.hours)
		}
	}
}

// During a burst, the message rate is Bursts.Factor times the normal rate.
func TestBursts(t *testing.T) {
	p := messagesOnly(mustProfile(t, "busy"))
	p.Bursts = Bursts{PerDay: 24, Factor: 20, MeanDuration: Duration(10 * time.Minute)}
	for i := range p.Hours {
		p.Hours[i] = 1
	}
	from := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	counts := countPuts(t, p, from, from.AddDate(0, 0, 2), func(at time.Time) time.Time { return at.Truncate(time.Minute) })
	// The profile has 130000 messages a day.
	perMinute := 130000.0 / 24 / 60
	var burstMinutes, normalMinutes []float64
	for _, n := range counts {
		switch {
		case n > 10*perMinute:
			burstMinutes = append(burstMinutes, n)
		case n < 3*perMinute:
			normalMinutes = append(normalMinutes, n)
		}
	}
	if len(burstMinutes) < 150 || len(burstMinutes) > 600 {
		t.Errorf("%d minutes of bursts, want 150 to 600", len(burstMinutes))
	}
	slices.Sort(burstMinutes)
	slices.Sort(normalMinutes)
	checkNear(t, "median puts per minute in a burst", burstMinutes[len(burstMinutes)/2], 20*perMinute, 0.2)
	checkNear(t, "median puts per minute outside bursts", normalMinutes[len(normalMinutes)/2], perMinute, 0.2)
}

// Message sizes stay within Profile.Sizes and have its median and mean.
func TestSizes(t *testing.T) {
	p := messagesOnly(mustProfile(t, "office"))
	p.Sizes = Distribution{Min: 100, Typical: 1000, Max: 5000}
	m := newFakeManager(t, time.UTC)
	var sizes []int
	m.onPut = func(_ string, m engine.Message) { sizes = append(sizes, len(m.Body)) }
	from := time.Date(2026, 6, 1, 0, 0, 0, 0, time.UTC)
	r := mustRun(t, New(p, 5, from), m, from.AddDate(0, 0, 1))
	slices.Sort(sizes)
	if sizes[0] < 100 || sizes[len(sizes)-1] > 5000 {
		t.Errorf("sizes range from %d to %d, want 100 to 5000", sizes[0], sizes[len(sizes)-1])
	}
	checkNear(t, "median", float64(sizes[len(sizes)/2]), 1000, 0.03)
	checkNear(t, "mean", float64(r.Bytes)/float64(r.Puts), p.Sizes.mean(), 0.02)
	if r.Puts != len(sizes) {
		t.Errorf("the report counts %d puts, but the queue manager saw %d", r.Puts, len(sizes))
	}
}

// Drawn values stay within Min and Max, and their average matches Distribution.mean.
func TestDistribution(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	// Each distribution is {Min, Typical, Max}.
	for _, dist := range []Distribution{{1, 1, 1}, {1, 1, 10}, {10, 10, 10}, {1, 10, 10}, {1, 2, 50}, {20, 200, 2000}} {
		sum := 0
		for range 200000 {
			n := dist.draw(rng)
			if n < dist.Min || n > dist.Max {
				t.Fatalf("%+v: drew %d", dist, n)
			}
			sum += n
		}
		checkNear(t, dist, float64(sum)/200000, dist.mean(), 0.01)
	}
}
