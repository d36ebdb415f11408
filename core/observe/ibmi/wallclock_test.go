package ibmi

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// These tests check which journal receiver can contain an entry, given only local times.
// A receiver's lifetime runs from its attach time to its detach time.
//
// All times are on 25 October 2026, when daylight saving time ends in Berlin: at 03:00
// the clock goes back to 02:00. The hour from 02:00 to 03:00, which occurs twice, is the
// "repeated hour".

// localTime returns the given time of day on 25 October 2026.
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

// lifetimesFrom returns the lifetimes of consecutive receivers with these attach times.
// The last receiver is still attached.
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

// bounds returns the earliest and latest UTC instants that a local time can denote. They
// differ only in the repeated hour.
func TestBounds(t *testing.T) {
	utc := func(text string) time.Time { return localTime(text).Time }
	tests := []struct{ local, earliest, latest string }{
		{"01:59:59", "23:59:59", "23:59:59"}, // these UTC times are on 24 October
		{"02:00:00", "00:00:00", "01:00:00"},
		{"02:59:59", "00:59:59", "01:59:59"},
		{"03:00:00", "02:00:00", "02:00:00"},
		{"12:00:00", "11:00:00", "11:00:00"},
	}
	for _, test := range tests {
		want := [2]time.Time{utc(test.earliest), utc(test.latest)}
		if test.local == "01:59:59" {
			want[0], want[1] = want[0].AddDate(0, 0, -1), want[1].AddDate(0, 0, -1)
		}
		earliest, latest := berlinClock(t).bounds(localTime(test.local))
		if !earliest.Equal(want[0]) || !latest.Equal(want[1]) {
			t.Errorf("bounds(%s) = %v, %v; want %v, %v", test.local, earliest.UTC(), latest.UTC(), want[0], want[1])
		}
		if earliest, latest = (wallClock{}).bounds(localTime(test.local)); !earliest.Equal(utc(test.local)) || !latest.Equal(utc(test.local)) {
			t.Errorf("bounds(%s) without a zone = %v, %v; want the time unchanged", test.local, earliest, latest)
		}
	}
}

// oldestMatch must return the index of the oldest receiver that may contain a journal
// entry with the given local time, or -1 if the entry may be older than all receivers.
func TestOldestMatch(t *testing.T) {
	tests := []struct {
		name        string
		attachTimes []string
		entry       string
		// if false, the time zone is unknown
		inBerlin bool
		want     int
	}{
		{"entry is in the middle receiver", []string{"10:00:00", "11:00:00", "12:00:00"}, "11:30:00", false, 1},
		{"entry is in the newest receiver", []string{"10:00:00", "11:00:00", "12:00:00"}, "12:30:00", false, 2},
		{"entry is in the oldest receiver", []string{"10:00:00", "11:00:00", "12:00:00"}, "10:30:00", false, 0},
		{"entry is older than all receivers", []string{"10:00:00", "11:00:00"}, "09:59:59.999", false, -1},
		{"entry is less than a second after the oldest attach time", []string{"10:00:00", "11:00:00"}, "10:00:00.5", false, 0},
		{"entry less than a second after an attach may be in the previous receiver", []string{"10:00:00", "11:00:00", "12:00:00"}, "11:00:00.900", false, 0},
		{"entry a full second after an attach is in that receiver", []string{"10:00:00", "11:00:00", "12:00:00"}, "11:00:01", false, 1},
		{"entry is in the only receiver", []string{"10:00:00"}, "10:30:00", false, 0},
		{"entry is older than the only receiver", []string{"10:00:00"}, "09:30:00", false, -1},
		{"entry in the repeated hour fits several receivers, zone unknown", []string{"00:30:00", "01:30:00", "02:50:00", "02:10:00", "05:00:00"}, "02:30:00", false, 1},
		{"entry in the repeated hour fits several receivers, zone known", []string{"00:30:00", "01:30:00", "02:50:00", "02:10:00", "05:00:00"}, "02:30:00", true, 1},
		{"entry is after the repeated hour", []string{"00:30:00", "01:30:00", "02:50:00", "02:10:00", "05:00:00"}, "05:30:00", true, 4},
		{"one receiver spans the whole repeated hour", []string{"01:00:00", "04:00:00"}, "02:30:00", true, 0},
		{"entry and attach are both in the repeated hour, so either may be first", []string{"01:00:00", "02:30:00", "04:00:00"}, "02:40:00", true, 0},
		{"entry is in a receiver attached at 02:50 and detached at 02:20", []string{"01:50:00", "02:50:00", "02:20:00", "04:00:00"}, "02:55:00", false, 1},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			clock := wallClock{}
			if test.inBerlin {
				clock = berlinClock(t)
			}
			if got := clock.oldestMatch(lifetimesFrom(test.attachTimes...), localTime(test.entry)); got != test.want {
				t.Errorf("got %d, want %d", got, test.want)
			}
		})
	}
	if got := (wallClock{}).oldestMatch(nil, localTime("10:00:00")); got != -1 {
		t.Errorf("oldestMatch without receivers = %d, want -1", got)
	}
}

// mayContain reports whether a journal entry may have been written during a lifetime. If
// the detach time is before the attach time, the clock went back in between, and only the
// times between the two are ruled out.
func TestMayContain(t *testing.T) {
	clock := wallClock{}
	detached, stillAttached := lifetime{start: localTime("10:00:00"), end: localTime("11:00:00")}, lifetime{start: localTime("10:00:00")}
	clockWentBack := lifetime{start: localTime("02:50:00"), end: localTime("02:10:00")}
	tests := []struct {
		name     string
		lifetime lifetime
		entry    string
		want     bool
	}{
		{"entry is before the attach", detached, "09:59:59", false},
		{"entry is at the attach time", detached, "10:00:00", true},
		{"entry is between attach and detach", detached, "10:30:00", true},
		{"entry is less than a second after the detach", detached, "11:00:00.999", true},
		{"entry is a full second after the detach", detached, "11:00:01", false},
		{"still attached, entry is after the attach", stillAttached, "23:00:00", true},
		{"still attached, entry is before the attach", stillAttached, "09:00:00", false},
		{"clock went back, entry is just after the attach time", clockWentBack, "02:55:00", true},
		{"clock went back, entry is just before the detach time", clockWentBack, "02:05:00", true},
		{"clock went back, entry is an hour after the attach time", clockWentBack, "03:50:00", true},
		{"clock went back, entry is many hours after the attach time", clockWentBack, "23:10:01", true},
		{"clock went back, entry is after the detach but before the attach time", clockWentBack, "02:30:00", false},
	}
	for _, test := range tests {
		if got := clock.mayContain(test.lifetime, localTime(test.entry)); got != test.want {
			t.Errorf("%s: mayContain = %t, want %t", test.name, got, test.want)
		}
	}
	if detached.showsClockGoingBack() || stillAttached.showsClockGoingBack() || !clockWentBack.showsClockGoingBack() ||
		(lifetime{start: localTime("10:00:00"), end: localTime("10:00:00.5")}).showsClockGoingBack() {
		t.Error("showsClockGoingBack must be true only if the end is in an earlier second than the start")
	}
}

// The clock was set back while AMQA099991 was attached, and the next two receivers are no
// longer on the system. It is unknown what time the clock had reached before it was set
// back, so an entry with any later time may still be in AMQA099991.
func TestClockSetBackBeforeMissingReceivers(t *testing.T) {
	receiver := func(name, attach, detach string) Receiver {
		return Receiver{ID: recovery.SegmentID{Library: "QMQM1", Name: name}, State: recovery.Saved, Attach: localTime(attach), Detach: localTime(detach)}
	}
	last := receiver("AMQA099995", "19:45:42", "20:00:00")
	last.State, last.Detach = recovery.Current, mq.Timestamp{}
	for _, test := range []struct {
		name   string
		detach string // detach time of AMQA099991, which was attached at 17:54:25
		entry  string
		want   int // 0 for AMQA099991, 1 for AMQA099994, -1 for neither
	}{
		{"entry is just after AMQA099994 was attached", "17:11:12", "18:46:18.663", 0},
		{"entry is after AMQA099995 was attached", "17:11:12", "19:50:00", 0},
		{"entry is between the detach and attach times of AMQA099991", "17:11:12", "17:30:00", -1},
		{"entry is before both times of AMQA099991", "17:11:12", "17:00:00", -1},
		{"the clock was not set back", "18:00:00", "18:46:18.663", 1},
	} {
		t.Run(test.name, func(t *testing.T) {
			jr := &journalReader{}
			jr.chain.receivers = []Receiver{receiver("AMQA099991", "17:54:25", test.detach), receiver("AMQA099994", "18:46:17", "19:45:42"), last}
			var lifetimes []lifetime
			for _, s := range jr.presentSlots() {
				lifetimes = append(lifetimes, s.lifetime)
			}
			if got := jr.clock.oldestMatch(lifetimes, localTime(test.entry)); got != test.want {
				t.Errorf("oldestMatch = %d, want %d; lifetimes %+v", got, test.want, lifetimes)
			}
		})
	}
}

// If the time zone is unknown, any journal entry written between 22:00 and 04:00 may be
// in a repeated hour. The search for the entry's receiver must then also try the time two
// hours earlier, which earlierSearchTime returns. This is unnecessary if the receivers'
// attach times already show when the clock went back.
func TestEarlierSearchTime(t *testing.T) {
	increasingTimes := lifetimesFrom("00:10:00", "01:10:00", "02:10:00", "03:10:00")
	timesGoBack := lifetimesFrom("00:30:00", "01:30:00", "02:50:00", "02:10:00", "05:00:00")
	tests := []struct {
		name        string
		clock       wallClock
		lifetimes   []lifetime
		entry       string
		wantEarlier bool
	}{
		{"entry at 02:30 may be in a repeated hour", wallClock{}, increasingTimes, "02:30:00", true},
		{"entry just before 04:00 may be in a repeated hour", wallClock{}, increasingTimes, "03:59:59", true},
		{"entry at 04:00 is too late for a repeated hour", wallClock{}, increasingTimes, "04:00:00", false},
		{"entry just before 22:00 is too early for a repeated hour", wallClock{}, increasingTimes, "21:59:59", false},
		{"entry at 23:40 may be in a repeated hour, as in Chile", wallClock{}, increasingTimes, "23:40:00", true},
		{"the time zone is known", berlinClock(t), increasingTimes, "02:30:00", false},
		{"the attach times show when the clock went back", wallClock{}, timesGoBack, "02:30:00", false},
	}
	for _, test := range tests {
		got, ok := test.clock.earlierSearchTime(test.lifetimes, localTime(test.entry))
		want := localTime(test.entry)
		if test.wantEarlier {
			want = mq.Timestamp{Time: want.Add(-2 * time.Hour)}
		}
		if ok != test.wantEarlier || !got.Equal(want.Time) {
			t.Errorf("%s: earlierSearchTime = %s, %t; want %s, %t", test.name, got, ok, want, test.wantEarlier)
		}
	}
	twoDaysEarlier := timesGoBack
	for i := range twoDaysEarlier {
		twoDaysEarlier[i].start = mq.Timestamp{Time: twoDaysEarlier[i].start.AddDate(0, 0, -2)}
		if !twoDaysEarlier[i].end.IsZero() {
			twoDaysEarlier[i].end = mq.Timestamp{Time: twoDaysEarlier[i].end.AddDate(0, 0, -2)}
		}
	}
	if _, ok := (wallClock{}).earlierSearchTime(twoDaysEarlier, localTime("02:30:00")); !ok {
		t.Error("the clock went back two days before the entry: got no earlier time, want one")
	}
}

// mayFollow reports whether the second event may have happened at or after the first,
// even though its local time is earlier. In an unknown zone, the clock may go back by up
// to two hours between 22:00 and 04:00.
func TestMayFollow(t *testing.T) {
	tests := []struct {
		second, first string
		inBerlin      bool
		want          bool
	}{
		{"12:00:00", "11:00:00", false, true},
		{"12:00:00", "12:00:00", false, true},
		{"11:59:59", "12:00:00", false, false},
		{"02:10:00", "02:50:00", false, true}, // the clock may have gone back in between
		{"00:50:00", "02:50:00", false, true},
		{"00:49:59", "02:50:00", false, false},
		{"23:10:00", "23:40:00", false, true},
		{"21:00:00", "21:40:00", false, false},
		{"02:10:00", "02:50:00", true, true},
		{"01:59:00", "02:50:00", true, false},
		{"03:10:00", "03:50:00", true, false}, // 03:00 to 04:00 does not repeat in Berlin
		{"03:10:00", "03:50:00", false, true},
		{"04:10:00", "04:50:00", false, false},
	}
	for _, test := range tests {
		clock := wallClock{}
		if test.inBerlin {
			clock = berlinClock(t)
		}
		if got := clock.mayFollow(localTime(test.second), localTime(test.first)); got != test.want {
			t.Errorf("mayFollow(%s, %s) with inBerlin=%t = %t, want %t", test.second, test.first, test.inBerlin, got, test.want)
		}
	}
	if !(wallClock{}).mayFollow(localTime("00:00:00"), mq.Timestamp{}) {
		t.Error("any time must follow the zero time")
	}
}
