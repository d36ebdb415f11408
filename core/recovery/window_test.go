package recovery

import (
	"testing"
	"time"

	"pgregory.net/rapid"
)

// addBackupPoint adds a point of the given age in segment i.
func addBackupPoint(inv *Inventory, age time.Duration, i int) {
	from := inv.Segments[i].From
	inv.Backups.Now = inv.Observed
	inv.Backups.Past = append(inv.Backups.Past, BackupPoint{At: inv.Observed.Add(-age), From: from, KeepFrom: from})
}

// A site runs at any interval, and has one outage. Once, the agent's own clock jumps by more than
// a day, and may be corrected later. The window never keeps less than the true time requires, and
// afterwards at most two runs and an hour more.
func TestWindowUnderWrongClock(t *testing.T) {
	const day = 24 * time.Hour
	rapid.Check(t, func(t *rapid.T) {
		interval := rapid.SampledFrom([]time.Duration{20 * time.Minute, time.Hour, day, 7 * day}).Draw(t, "interval")
		window := time.Duration(1+upTo(t, 9, "runs in the window")) * interval
		jump := time.Duration(2+upTo(t, 40, "jump")) * day
		if oneIn(t, 3, "back") {
			jump = -jump
		}
		outageAt := upTo(t, 20, "run after the outage")
		jumpAt := upTo(t, 20, "first run with the wrong clock")
		correctedAt := jumpAt + 1 + upTo(t, 20, "runs with the wrong clock")

		inv := Inventory{Segments: []Segment{{From: 1, To: 1000, State: Current}}}
		now := time.Date(2026, 1, 1, 2, 0, 0, 0, time.UTC)
		var times []time.Time // the run with index i sees the position i+1
		for run := range 70 {
			now = now.Add(interval)
			if run == outageAt {
				now = now.Add(30 * day)
			}
			times = append(times, now)
			inv.Backups.Now = now
			if run >= jumpAt && run < correctedAt {
				inv.Backups.Now = now.Add(jump)
			}
			from := inv.Backups.keptFrom(window)
			if from > 0 && now.Sub(times[from-1]) < window {
				t.Fatalf("run %d keeps the log of only %s", run, now.Sub(times[from-1]))
			}
			if run > 60 && (from == 0 || now.Sub(times[from-1]) > window+2*interval+time.Hour) {
				t.Fatalf("run %d still keeps the log from position %d", run, from)
			}
			inv.Backups.HasPresent = true
			inv.Backups.Present = BackupPoint{From: Position(run + 1), KeepFrom: Position(run + 1)}
			inv.Backups.Past, _ = PointsToRecord(inv, []RetentionRule{{RecoveryWindow: window}})
		}
	})
}

// A window that cannot hold promises nothing, but must still let a prune delete older copies.
func TestWindowWithoutPromisesFindsItsStart(t *testing.T) {
	const window = 3 * time.Hour
	inv := Inventory{Remover: ByManager, Backups: BackupHistory{Now: time.Unix(0, 0), Longest: window, HasPresent: true}}
	for from := Position(1); from <= 10; from++ {
		inv.Segments = []Segment{{From: from, To: from, State: Current}}
		inv.Backups.Now = inv.Backups.Now.Add(time.Hour)
		inv.Backups.Present = BackupPoint{From: from, KeepFrom: from}
		inv.Backups.Past, _ = PointsToRecord(inv, []RetentionRule{{RecoveryWindow: window}})
	}
	if h := inv.Backups; h.NeededFrom() != 7 || h.PromisedFrom() != AfterLog {
		t.Errorf("got %+v, want no promise and a start at position 7", h.Past)
	}
}
