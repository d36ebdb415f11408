package ibmi

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

func localTime(text string) mq.Timestamp {
	s, err := mq.ParseTimestamp("2026-10-25 " + text)
	if err != nil {
		panic(err)
	}
	return s
}

func berlinClock(t *testing.T) wallClock {
	t.Helper()
	zone, err := time.LoadLocation("Europe/Berlin")
	if err != nil {
		t.Fatal(err)
	}
	return wallClock{zone}
}

// lifetimesFrom returns consecutive lifetimes with these start times. The last is open.
func lifetimesFrom(starts ...string) []lifetime {
	lifetimes := make([]lifetime, len(starts))
	for i, start := range starts {
		lifetimes[i].start = localTime(start)
		if i > 0 {
			lifetimes[i-1].end = localTime(start)
		}
	}
	return lifetimes
}

// In Berlin, 02:00 to 03:00 occurs twice on 25 October 2026.
func TestBounds(t *testing.T) {
	utc := func(text string) time.Time { return localTime(text).Time }
	tests := []struct{ stamp, earliest, latest string }{
		{"01:59:59", "23:59:59", "23:59:59"}, // of the day before
		{"02:00:00", "00:00:00", "01:00:00"},
		{"02:59:59", "00:59:59", "01:59:59"},
		{"03:00:00", "02:00:00", "02:00:00"},
		{"12:00:00", "11:00:00", "11:00:00"},
	}
	for _, test := range tests {
		want := [2]time.Time{utc(test.earliest), utc(test.latest)}
		if test.stamp == "01:59:59" {
			want[0], want[1] = want[0].AddDate(0, 0, -1), want[1].AddDate(0, 0, -1)
		}
		earliest, latest := berlinClock(t).bounds(localTime(test.stamp))
		if !earliest.Equal(want[0]) || !latest.Equal(want[1]) {
			t.Errorf("%s: %v to %v", test.stamp, earliest.UTC(), latest.UTC())
		}
		if earliest, latest = (wallClock{}).bounds(localTime(test.stamp)); !earliest.Equal(utc(test.stamp)) || !latest.Equal(utc(test.stamp)) {
			t.Errorf("%s without a zone: %v to %v", test.stamp, earliest, latest)
		}
	}
}

// oldestMatch must return the index of the oldest receiver that may contain a journal
// entry with the given local time, or -1. starts holds the attach times. If zoned is set,
// the zone is Berlin, where 02:00 to 03:00 occurs twice on the test day.
func TestOldestMatch(t *testing.T) {
	tests := []struct {
		name   string
		starts []string
		entry  string
		zoned  bool
		want   int
	}{
		{"in the middle", []string{"10:00:00", "11:00:00", "12:00:00"}, "11:30:00", false, 1},
		{"in the last", []string{"10:00:00", "11:00:00", "12:00:00"}, "12:30:00", false, 2},
		{"in the first", []string{"10:00:00", "11:00:00", "12:00:00"}, "10:30:00", false, 0},
		{"older than all", []string{"10:00:00", "11:00:00"}, "09:59:59.999", false, -1},
		{"in the second of the first attach", []string{"10:00:00", "11:00:00"}, "10:00:00.5", false, 0},
		{"in the second of an attach: the older one", []string{"10:00:00", "11:00:00", "12:00:00"}, "11:00:00.900", false, 0},
		{"a second later", []string{"10:00:00", "11:00:00", "12:00:00"}, "11:00:01", false, 1},
		{"only one", []string{"10:00:00"}, "10:30:00", false, 0},
		{"only one, older", []string{"10:00:00"}, "09:30:00", false, -1},
		{"the clock went back along the chain", []string{"00:30:00", "01:30:00", "02:50:00", "02:10:00", "05:00:00"}, "02:30:00", false, 1},
		{"the same with the zone", []string{"00:30:00", "01:30:00", "02:50:00", "02:10:00", "05:00:00"}, "02:30:00", true, 1},
		{"after the repeated hour", []string{"00:30:00", "01:30:00", "02:50:00", "02:10:00", "05:00:00"}, "05:30:00", true, 4},
		{"repeated hour within one lifetime", []string{"01:00:00", "04:00:00"}, "02:30:00", true, 0},
		{"attached in the first pass, entry perhaps before it", []string{"01:00:00", "02:30:00", "04:00:00"}, "02:40:00", true, 0},
		{"a receiver whose own times show the step", []string{"01:50:00", "02:50:00", "02:20:00", "04:00:00"}, "02:55:00", false, 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			clock := wallClock{}
			if test.zoned {
				clock = berlinClock(t)
			}
			if got := clock.oldestMatch(lifetimesFrom(test.starts...), localTime(test.entry)); got != test.want {
				t.Errorf("got %d, want %d", got, test.want)
			}
		})
	}
	if got := (wallClock{}).oldestMatch(nil, localTime("10:00:00")); got != -1 {
		t.Errorf("an empty chain: %d", got)
	}
}

func TestMayContain(t *testing.T) {
	clock := wallClock{}
	closed, open := lifetime{start: localTime("10:00:00"), end: localTime("11:00:00")}, lifetime{start: localTime("10:00:00")}
	steppedBack := lifetime{start: localTime("02:50:00"), end: localTime("02:10:00")}
	tests := []struct {
		name     string
		lifetime lifetime
		entry    string
		want     bool
	}{
		{"before", closed, "09:59:59", false},
		{"in the second of the attach", closed, "10:00:00", true},
		{"within", closed, "10:30:00", true},
		{"in the second of the detach", closed, "11:00:00.999", true},
		{"after", closed, "11:00:01", false},
		{"open", open, "23:00:00", true},
		{"before an open one", open, "09:00:00", false},
		{"back: after the attach", steppedBack, "02:55:00", true},
		{"back: before the detach of the second pass", steppedBack, "02:05:00", true},
		{"back: an hour after the attach", steppedBack, "03:50:00", true},
		{"back: long after the attach", steppedBack, "23:10:01", true},
		{"back: between the detach and the attach", steppedBack, "02:30:00", false},
	}
	for _, test := range tests {
		if got := clock.mayContain(test.lifetime, localTime(test.entry)); got != test.want {
			t.Errorf("%s: %t", test.name, got)
		}
	}
	if closed.wentBack() || open.wentBack() || !steppedBack.wentBack() || (lifetime{start: localTime("10:00:00"), end: localTime("10:00:00.5")}).wentBack() {
		t.Error("wentBack must be true only if the end is in an earlier second than the start")
	}
}

// The clock was set back while AMQA099991 was attached, and the next two receivers are
// not listed. It is unknown how far the clock had run, so an entry with a later time may
// still be in AMQA099991. Found by TestAgainstOracle.
func TestClockWentBackBeforeABreak(t *testing.T) {
	receiver := func(name, attach, detach string) Receiver {
		return Receiver{ID: recovery.SegmentID{Library: "QMQM1", Name: name}, State: recovery.Saved, Attach: localTime(attach), Detach: localTime(detach)}
	}
	last := receiver("AMQA099995", "19:45:42", "20:00:00")
	last.State, last.Detach = recovery.Current, mq.Timestamp{}
	for _, test := range []struct {
		name, detach, entry string
		want                int
	}{
		{"one second after the next attach", "17:11:12", "18:46:18.663", 0},
		{"an hour later", "17:11:12", "19:50:00", 0},
		{"between detach and attach", "17:11:12", "17:30:00", -1},
		{"before both", "17:11:12", "17:00:00", -1},
		{"the clock did not go back", "18:00:00", "18:46:18.663", 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			jr := &journalReader{}
			jr.chain.receivers = []Receiver{receiver("AMQA099991", "17:54:25", test.detach), receiver("AMQA099994", "18:46:17", "19:45:42"), last}
			var lifetimes []lifetime
			for _, s := range jr.presentSlots() {
				lifetimes = append(lifetimes, s.lifetime)
			}
			if got := jr.clock.oldestMatch(lifetimes, localTime(test.entry)); got != test.want {
				t.Errorf("got slot %d, want %d: %+v", got, test.want, lifetimes)
			}
		})
	}
}

// If the time zone is unknown, a journal entry written at night may be in the hour that
// repeats when daylight saving ends. earlierReading must then return a time two hours
// earlier to search for as well, unless the receivers' attach times already show when the
// clock went back.
func TestEarlierReading(t *testing.T) {
	rising := lifetimesFrom("00:10:00", "01:10:00", "02:10:00", "03:10:00")
	withStep := lifetimesFrom("00:30:00", "01:30:00", "02:50:00", "02:10:00", "05:00:00")
	tests := []struct {
		name      string
		clock     wallClock
		lifetimes []lifetime
		entry     string
		want      bool
	}{
		{"small hours", wallClock{}, rising, "02:30:00", true},
		{"03:59", wallClock{}, rising, "03:59:59", true},
		{"04:00", wallClock{}, rising, "04:00:00", false},
		{"21:59", wallClock{}, rising, "21:59:59", false},
		{"the hour before midnight, as in Chile", wallClock{}, rising, "23:40:00", true},
		{"zone known", berlinClock(t), rising, "02:30:00", false},
		{"shown by the chain", wallClock{}, withStep, "02:30:00", false},
	}
	for _, test := range tests {
		got, ok := test.clock.earlierReading(test.lifetimes, localTime(test.entry))
		want := localTime(test.entry)
		if test.want {
			want = mq.Timestamp{Time: want.Add(-2 * time.Hour)}
		}
		if ok != test.want || !got.Equal(want.Time) {
			t.Errorf("%s: %s, %t", test.name, got, ok)
		}
	}
	twoDaysEarlier := withStep
	for i := range twoDaysEarlier {
		twoDaysEarlier[i].start = mq.Timestamp{Time: twoDaysEarlier[i].start.AddDate(0, 0, -2)}
		if !twoDaysEarlier[i].end.IsZero() {
			twoDaysEarlier[i].end = mq.Timestamp{Time: twoDaysEarlier[i].end.AddDate(0, 0, -2)}
		}
	}
	if _, ok := (wallClock{}).earlierReading(twoDaysEarlier, localTime("02:30:00")); !ok {
		t.Error("a step two days earlier must not count")
	}
}

func TestMayFollow(t *testing.T) {
	tests := []struct {
		second, first string
		zoned         bool
		want          bool
	}{
		{"12:00:00", "11:00:00", false, true},
		{"12:00:00", "12:00:00", false, true},
		{"11:59:59", "12:00:00", false, false},
		{"02:10:00", "02:50:00", false, true}, // may be the second pass
		{"00:50:00", "02:50:00", false, true},
		{"00:49:59", "02:50:00", false, false},
		{"23:10:00", "23:40:00", false, true},
		{"21:00:00", "21:40:00", false, false},
		{"02:10:00", "02:50:00", true, true},
		{"01:59:00", "02:50:00", true, false},
		{"03:10:00", "03:50:00", true, false}, // the zone rules it out
		{"03:10:00", "03:50:00", false, true},
		{"04:10:00", "04:50:00", false, false},
	}
	for _, test := range tests {
		clock := wallClock{}
		if test.zoned {
			clock = berlinClock(t)
		}
		if got := clock.mayFollow(localTime(test.second), localTime(test.first)); got != test.want {
			t.Errorf("%s after %s (zone known: %t): %t", test.second, test.first, test.zoned, got)
		}
	}
	if !(wallClock{}).mayFollow(localTime("00:00:00"), mq.Timestamp{}) {
		t.Error("any time must follow the zero time")
	}
}
