package recoverypoint

import (
	"math"
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/space"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// openEndedWait is how long a note, or a hold without an end, is expected to last.
const openEndedWait = 7 * day

// holdForecast says how the log grows while a hold, a note, the last good backup or the lack of a recovery
// window keeps it on the disk. Its wait is 0 if none does.
type holdForecast struct {
	windowForecast
	keeper string // describes the hold or note
	hasEnd bool
	from   recovery.Position // the oldest log that any hold or note keeps
}

func (p Planner) forecastHolds(logPerDay int64) holdForecast {
	inventory := p.inventory()
	media, _, known := Oldest(inventory, recovery.Media)
	if !known || inventory.Remover == recovery.ByManager {
		return holdForecast{}
	}
	var forecast holdForecast
	forecast.bytesPerDay = logPerDay
	forecast.from = recovery.AfterLog
	for _, required := range inventory.Required {
		var keepsLog bool
		switch required.Kind {
		case recovery.Hold:
			keepsLog = true
		case recovery.DataBackup:
			keepsLog = inventory.Remover == recovery.ByHousekeeper && !p.Request.Storage.CanArchive
		case recovery.Replay: // only if it has fallen behind
			keepsLog = required.From < p.mediaPointBeforeRun(media)
		}
		wait := openEndedWait
		hasEnd := required.Kind == recovery.Hold && p.Request.Storage.HoldsEndIn > 0
		if hasEnd {
			wait = p.Request.Storage.HoldsEndIn
		}
		if keepsLog {
			forecast.from = min(forecast.from, required.From)
		}
		if keepsLog && wait > forecast.wait {
			forecast.wait = wait
			forecast.keeper = required.Source
			forecast.hasEnd = hasEnd
		}
	}
	if window := p.windowOnDisk(); window > 0 && inventory.Backups.IsForLastBackup(window) {
		forecast.from = min(forecast.from, inventory.Backups.Cutoff(window).From)
		forecast.wait = max(forecast.wait, timeUntilNextBackup(inventory.Backups))
		if forecast.keeper == "" || forecast.hasEnd {
			forecast.keeper = inventory.Backups.LastBackup.String()
		}
		forecast.hasEnd = false
	}
	if p.Request.Retention.LacksWindow {
		forecast.from = 0
		forecast.wait = max(forecast.wait, openEndedWait)
		forecast.keeper = "the lack of a recovery window"
		forecast.hasEnd = false
	}
	return forecast
}

// timeUntilNextBackup returns when a later backup is expected to release the log of the last good one. That
// is after the same interval as before, unless it is more than a day overdue.
func timeUntilNextBackup(history recovery.BackupHistory) time.Duration {
	wait := history.LastBackup.Interval - history.Now.Sub(history.LastBackup.Started)
	if wait < -day {
		return openEndedWait
	}
	return max(wait, day)
}

// mediaPointBeforeRun returns where the media recovery point was before this run's images, or 0 if
// that segment is unknown or gone. Just after images, every note is behind the new point.
func (p Planner) mediaPointBeforeRun(media recovery.RequiredRange) recovery.Position {
	results := ImageResults(p.Request)
	if len(results) == 0 || results[len(results)-1].State == sdk.Retry { // they were not sent
		return media.From
	}
	for _, past := range slices.Backward(p.PastPoints) {
		if past.Kind == recovery.Media && past.Segment != media.Name {
			segment, _ := findSegment(p.inventory(), past.Segment)
			return segment.From
		}
	}
	return 0
}

const (
	// minLogSample is a little less than the time between two nightly runs.
	minLogSample = 20 * time.Hour
	// maxLogSamples covers two weeks, so that neither a weekend nor one busy day decides a forecast.
	maxLogSamples = 14
)

// sampleLog returns the samples with one more if that is due, and the average log of a day. Less
// than a day counts as a whole one, so that a burst is not taken for a rate.
func (p Planner) sampleLog(samples []sdk.LogSample) (_ []sdk.LogSample, bytesPerDay int64) {
	var previous sdk.LogSample
	if len(samples) > 0 {
		previous = samples[len(samples)-1]
	}
	latest := p.applicationLogAfter(previous)
	total := latest
	for _, sample := range samples {
		total.Bytes += sample.Bytes
		total.Period += sample.Period
	}
	if latest.Period >= minLogSample {
		samples = slices.Concat(samples[max(len(samples)+1-maxLogSamples, 0):], []sdk.LogSample{latest})
	}
	return samples, int64(float64(total.Bytes) / max(total.Period, day).Hours() * 24)
}

// applicationLogAfter measures the log that follows a sample, without media images, as far back as
// runs have seen it and its segments are still listed. The growth of the disk would include the images.
//
// Images begin at a media recovery point, and end at the restart point that a run first saw with
// it. From there to the next images, the log is that of applications.
func (p Planner) applicationLogAfter(previous sdk.LogSample) sdk.LogSample {
	inventory := p.inventory()
	sample := sdk.LogSample{End: inventory.Observed, EndedIn: currentSegment(inventory)}
	media, _, _ := Oldest(inventory, recovery.Media)
	laterImages := media.Name
	end := recovery.Position(math.MaxInt64)
	for _, past := range slices.Backward(p.PastPoints) {
		if past.Kind != recovery.Media {
			continue
		}
		if images, ok := findSegment(inventory, laterImages); ok && past.Segment != laterImages {
			end = min(end, images.From)
		}
		began := past.At
		beganIn := p.restartSegmentAt(began)
		reachesPrevious := !began.After(previous.End)
		if reachesPrevious {
			began = previous.End
			beganIn = previous.EndedIn
		}
		start, ok := findSegment(inventory, beganIn)
		size := logSizeFrom(inventory, start.From+1)
		if !ok || size == space.Unknown {
			break
		}
		sample.Bytes += size - logSizeFrom(inventory, max(end, start.From)+1)
		sample.Period = max(inventory.Observed.Sub(began), 0)
		if reachesPrevious || sample.Period >= openEndedWait {
			break
		}
		end = start.From
		laterImages = past.Segment
	}
	return sample
}

// restartSegmentAt returns the segment in which runs had last seen the restart point at a time, or "".
func (p Planner) restartSegmentAt(at time.Time) string {
	for _, past := range slices.Backward(p.PastPoints) {
		if past.Kind == recovery.Restart && !past.At.After(at) {
			return past.Segment
		}
	}
	return ""
}
