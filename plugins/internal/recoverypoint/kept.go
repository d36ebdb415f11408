package recoverypoint

import (
	"cmp"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/humanize"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// releaseInterval limits the number of releases if runs are frequent. Those within it count as one.
const releaseInterval = 3 * time.Hour

// keptLog describes the log that the recovery window, the holds and the notes keep on the disk after
// the given number of removals.
func (p Planner) keptLog(window windowForecast, holds holdForecast, plan sdk.SpacePlan, removals int) disk.KeptLog {
	if p.Disk.Size == 0 || window.length == 0 && holds.wait == 0 {
		return disk.KeptLog{}
	}
	inventory := p.inventory()
	gain := plan.Decision.NetGain()
	used := max(p.Disk.Size-p.Disk.Free-gain, 0)
	kept := disk.KeptLog{
		At:             cmp.Or(inventory.Backups.Now, inventory.Observed), // holds and windows end by the agent's clock
		Removable:      max(gain, 0),
		Releases:       p.releases(window, holds, removals),
		MinBytesPerDay: max(window.bytesPerDay, p.busiestSample(plan.Images.LogSamples)),
		MaxBytesPerDay: p.maxLogPerDay(plan.Images.LogSamples),
	}
	if window.length > 0 {
		kept.Duration = window.length + day // the next run records the point from which the window counts
		kept.Reason = fmt.Sprintf("the recovery window of %s keeps the log", humanize.Duration(window.length))
	}
	if window.wait > day {
		kept.Wait = window.wait
		kept.Reason = "the recovery window releases no log until about " + FormatTimeAfter(kept.At, window.wait)
		if window.growth() > 0 {
			kept.ExpectedUse = used + window.growth()
		}
	}
	if holds.wait == 0 {
		return kept
	}

	kept.Duration = max(kept.Duration, holds.wait)
	kept.Wait = max(kept.Wait, holds.wait)
	kept.IsOpenEnded = !holds.hasEnd
	kept.MinBytesPerDay = max(kept.MinBytesPerDay, holds.bytesPerDay)
	kept.ImageBytes = p.laterImages(plan)
	if holds.growth() > 0 {
		kept.ExpectedUse = max(kept.ExpectedUse, used+holds.growth()+kept.ImageBytes)
	}
	if kept.Reason != "" {
		kept.Reason += ", and "
	}
	if holds.hasEnd {
		kept.Reason += holds.keeper + " keeps the log until about " + FormatTimeAfter(kept.At, holds.wait)
	} else {
		kept.Reason += holds.keeper + " keeps the log until further notice"
	}
	if kept.ImageBytes > 0 {
		kept.Reason += fmt.Sprintf("; media images then need up to %s before that log can be deleted", humanize.BytesUp(plan.Images.Bytes))
	}
	return kept
}

// releases returns when the window and the holds let go of the segments that stay after the given
// number of removals. It leaves out those that something else keeps, or that are kept without an end.
func (p Planner) releases(window windowForecast, holds holdForecast, removals int) []disk.Release {
	backups := p.inventory().Backups
	var releases []disk.Release
	var point recovery.BackupPoint
	var ofWindow, firstOfRelease time.Duration
	for _, s := range p.inventory().Segments {
		if s.State == recovery.Absent || !hasRecords(s) {
			continue
		}
		removals--
		if removals >= 0 {
			continue
		}
		if window.length > 0 && s.To >= point.KeepFrom {
			var age time.Duration
			point, age = backups.FirstAfter(s.To)
			ofWindow = window.length - age
			if point.At.IsZero() { // a recovery still needs it, so it stays as long as new log does
				break
			}
		}
		after := ofWindow
		if holds.wait > 0 && s.To >= holds.from {
			if !holds.hasEnd {
				break
			}
			after = max(after, holds.wait)
		}
		if after <= 0 {
			continue
		}
		if len(releases) == 0 || after > firstOfRelease+releaseInterval {
			releases = append(releases, disk.Release{})
			firstOfRelease = after
		}
		last := &releases[len(releases)-1]
		last.After = after
		last.Bytes += s.Bytes
	}
	return releases
}

// busiestSample returns the most log that applications have written on one of the last seven days. The disk
// may have grown by less, while the queue manager was filling extents that it had created in advance.
func (p Planner) busiestSample(samples []sdk.LogSample) int64 {
	var most int64
	for _, sample := range samples {
		if p.inventory().Observed.Sub(sample.End) < 7*day {
			most = max(most, int64(float64(sample.Bytes)/max(sample.Period, day).Hours()*24))
		}
	}
	return most
}

// maxLogPerDay returns the most log that one of the last seven days can have had. A day lies within two
// samples in a row, so that is all log on the disk from the start of one sample to the end of the next,
// including media images. For log that has since been removed, it is the largest sample.
func (p Planner) maxLogPerDay(samples []sdk.LogSample) int64 {
	if len(samples) == 0 {
		return p.logBetween("", "")
	}
	startOf := func(sample int) string {
		if sample < 1 {
			return p.restartSegmentAt(samples[0].End.Add(-samples[0].Period))
		}
		return samples[sample-1].EndedIn
	}
	most := p.logBetween(startOf(len(samples)-1), "") // the last sample, and the log that no sample has yet
	for i, sample := range samples {
		most = max(most, int64(float64(sample.Bytes)/max(sample.Period, minLogSample).Hours()*24))
		_, isListed := findSegment(p.inventory(), sample.EndedIn)
		if isListed && p.inventory().Observed.Sub(sample.End) < 7*day {
			most = max(most, p.logBetween(startOf(i-1), sample.EndedIn))
		}
	}
	return most
}

// logBetween returns the size of the segments from first to last. A name that is not listed sets no limit. A
// segment with a copy does not count, because it may have been restored, which is no growth.
func (p Planner) logBetween(first, last string) int64 {
	hasCopy := map[recovery.SegmentID]bool{}
	for _, c := range p.inventory().Copies {
		hasCopy[c.Segment] = true
	}
	var total int64
	for _, s := range p.inventory().Segments {
		if s.ID.Name == first {
			total = 0
		}
		if !hasCopy[s.ID] {
			total += s.Bytes
		}
		if s.ID.Name == last {
			break
		}
	}
	return total
}

// laterImages returns the room that media images need when a hold or note has ended, beyond the
// space that its end frees.
func (p Planner) laterImages(plan sdk.SpacePlan) int64 {
	if plan.Decision.Images.IsTaken() {
		return 0
	}
	bytes := plan.Images.Bytes
	for _, s := range superfluousSegments(p.inventory()) {
		bytes -= s.Bytes
	}
	return max(bytes, 0)
}
