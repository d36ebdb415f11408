package recovery

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"
)

// Applies run at any interval with changing windows, and the operator gives backups up. Once, the agent's
// clock jumps forward by more than a day. Each backup keeps its log for the longest window that an apply has
// had during its life, and in the end only the last window binds.
func TestCutoffKeepsPromises(t *testing.T) {
	const day = 24 * time.Hour
	type backup struct {
		taken    time.Time // by a clock that is right
		position Position
		window   time.Duration
	}
	rapid.Check(t, func(t *rapid.T) {
		interval := rapid.SampledFrom([]time.Duration{2 * time.Hour, day}).Draw(t, "interval")
		jumpAt := upTo(t, 40, "first run with the wrong clock")
		inv := Inventory{Segments: []Segment{{From: 1, To: 1000, State: Current}}}
		history := &inv.Backups
		now := time.Date(2026, 1, 1, 2, 0, 0, 0, time.UTC)
		var window, offset time.Duration
		var backups []backup
		var cutoff Cutoff
		for run := range 45 {
			now = now.Add(interval)
			if run == jumpAt {
				offset = 30 * day
			}
			position := Position(run + 1)
			history.Now = now.Add(offset)
			history.HasPresent = true
			history.Present = BackupPoint{From: position, KeepFrom: position}
			if run < 20 && oneIn(t, 4, "edit") {
				window = time.Duration(upTo(t, 9, "runs in the window")) * interval
			}
			if run < 20 && oneIn(t, 8, "give-up") {
				before := history.Now.Add(-time.Duration(upTo(t, 3, "runs given up")) * interval)
				if giveUp, err := NewGiveUp([]Inventory{inv}, before, window); err == nil {
					inv = giveUp.ApplyTo([]Inventory{inv})[0]
					backups = slices.DeleteFunc(backups, func(b backup) bool { return b.position < giveUp.Points[""].From })
				}
			}

			cutoff = history.Cutoff(window)
			backups = slices.DeleteFunc(backups, func(b backup) bool { return now.Sub(b.taken) >= max(b.window, window) })
			for i, b := range backups {
				if b.position < cutoff.From {
					t.Fatalf("run %d keeps the log from %d, but the backup at %d was promised %s", run, cutoff.From, b.position, b.window)
				}
				backups[i].window = max(b.window, window)
			}
			backups = append(backups, backup{now.Add(time.Minute), position, window})

			giveUps := slices.DeleteFunc(slices.Clone(history.Past), func(p BackupPoint) bool { return !p.IsGiveUp })
			history.Past, _ = PointsToRecord(inv, []RetentionRule{{RecoveryWindow: cutoff.Window}})
			for _, p := range giveUps {
				history.Past = InsertGiveUp(history.Past, p)
			}
			history.Promises = RenewPromises(history.Promises, []Inventory{inv}, window, history.Now)
		}
		if cutoff.Window != window {
			t.Fatalf("%s still binds instead of %s: %+v", cutoff.Window, window, history.Promises)
		}
	})
}

// Runs come at any interval, so that points are thinned out and expire. Backups are noted some runs after
// their start, and then stop. The last good one keeps its log, and no much older log is kept.
func TestCutoffKeepsLastBackup(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		interval := rapid.SampledFrom([]time.Duration{10 * time.Minute, 24 * time.Hour}).Draw(t, "interval")
		window := time.Duration(upTo(t, 3, "runs in the window")) * interval
		inv := Inventory{Segments: []Segment{{From: 1, To: 1000, State: Current}}}
		history := &inv.Backups
		start := time.Date(2026, 1, 1, 2, 0, 0, 0, time.UTC)
		var noted int // the run after which the last good backup was started, plus one
		for run := range 2 * maxSparePoints {
			history.Now = start.Add(time.Duration(run) * interval)
			history.HasPresent = true
			history.Present = BackupPoint{From: Position(run + 1), KeepFrom: Position(run + 1)}
			if run > 3 && run < 30 && oneIn(t, 5, "note") {
				noted = max(noted, run-upTo(t, 3, "runs during the backup"))
				history.LastBackup.Started = start.Add(time.Duration(noted-1)*interval + time.Minute)
			}
			cutoff := history.Cutoff(window)
			oldest := min(noted, run+1-int(window/interval)) - int(pointResolution/interval)
			if noted > 0 && (cutoff.From > Position(noted) || oldest > 0 && cutoff.From < Position(oldest)) {
				t.Fatalf("run %d keeps the log from %d, but the last good backup needs it from %d", run, cutoff.From, noted)
			}
			history.Past, _ = PointsToRecord(inv, []RetentionRule{{RecoveryWindow: cutoff.Window}})
		}
	})
}
