package disk

import (
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/humanize"
)

const (
	// A forecast is critical if the disk will be full within criticalWithin, and then stays critical
	// while it will be full within stillCriticalWithin.
	criticalWithin      = 24 * time.Hour
	stillCriticalWithin = 36 * time.Hour
	// maxForecast limits the forecast for log that is kept until further notice.
	maxForecast = 365 * day

	mebibyte = 1 << 20
)

// KeptLog describes the log that a recovery window, a hold or a note keeps on its disk, as one plan
// has seen it. The zero value means that none of them does. Sizes are in bytes.
type KeptLog struct {
	Reason string    `json:"reason"` // says what keeps the log, and until when
	At     time.Time `json:"at"`     // the time of the plan, from which the durations count

	// Removable is what the plan would free, unless it has been applied.
	Removable int64 `json:"removable,omitzero"`
	// Releases says when mqhk may remove the rest of the present log, earliest first.
	Releases []Release `json:"releases,omitzero"`
	// Duration is the time until mqhk may remove new log too. If IsOpenEnded is set, that time is
	// unknown, and Duration is at least a week.
	Duration    time.Duration `json:"duration"`
	IsOpenEnded bool          `json:"is_open_ended,omitzero"`
	// ImageBytes is the room that media images need before the log can be removed.
	ImageBytes int64 `json:"image_bytes,omitzero"`

	// Wait is the time until the window has released its oldest log, and the holds and notes have ended. One
	// without an end counts as a week. ExpectedUse is the usage by then if the days are average, and decides
	// whether a warning begins. Both are 0 if the next nightly run frees log.
	Wait        time.Duration `json:"wait,omitzero"`
	ExpectedUse int64         `json:"expected_use,omitzero"`
	// These are bounds for the log of a busy day. They correct the measured growth of the disk, which
	// may be from a quiet week, or include other files.
	MinBytesPerDay int64 `json:"min_bytes_per_day,omitzero"`
	MaxBytesPerDay int64 `json:"max_bytes_per_day,omitzero"`

	// LastSeverity is set by the agent. It is the result of [LogDisk.Severity] at the last measurement.
	LastSeverity finding.Severity `json:"last_severity,omitzero"`
}

// Release is log that mqhk may remove after some time.
type Release struct {
	After time.Duration `json:"after"`
	Bytes int64         `json:"bytes"`
}

// LogDisk is the disk of a log, with all that says when it will be full.
type LogDisk struct {
	Disk
	Measured time.Time
	History  History
	Kept     KeptLog
}

// Alarm is what is wrong with the space on the disk of a log.
type Alarm struct {
	finding.Finding
	// need is the space to free now, and enlargement the space to add instead. The latter is 0 without a forecast.
	need, enlargement int64
	isOpenEnded       bool // the enlargement lasts only for some time
	isProvisional     bool // the measurements may not include a busy day yet
}

// Alarm returns the one alarm for a disk that is too full, or that the kept log will fill, or both.
// warningPercent is as for [Disk.Judge].
func (l LogDisk) Alarm(target string, warningPercent int, now time.Time) (Alarm, bool) {
	if f, ok := l.Fault(target); ok { // deleting log is not its remedy
		return Alarm{Finding: f}, true
	}
	f, isTooFull := l.Judge(target, warningPercent)
	alarm := Alarm{Finding: f}
	if !l.Has(Log) || l.Replica || l.Size == 0 {
		return alarm, isTooFull
	}
	if isTooFull {
		alarm.need = max(l.Excess(percentToEndAlarm(warningPercent)), 1)
	}
	severity := l.Severity(now)
	if severity == finding.Info {
		return alarm, isTooFull
	}

	if !isTooFull {
		alarm.Finding = l.filling(target, "").WithSeverity(severity)
	}
	alarm.Severity = max(alarm.Severity, severity)
	busiest := l.busiestDay()
	perDay := int64(busiest.total())
	alarm.Message = fmt.Sprintf("%s, and grows by up to %s a day; %s", l.describeUsage(), humanize.Bytes(perDay), l.Kept.Reason)
	if full := l.announcedTime(severity); !full.IsZero() {
		alarm.Message = fmt.Sprintf("expected to be full at about %s: %s", full.UTC().Truncate(time.Minute).Format(time.RFC3339), alarm.Message)
	}
	if target != "" {
		alarm.Finding = alarm.For(target)
	}

	toEndCritical := max(busiest.within(now, stillCriticalWithin), evenDay(perDay).within(now, stillCriticalWithin)) - l.Free
	// What the present policy frees is part of the forecast, so that alone must not count as enough.
	alarm.need = max(alarm.need, toEndCritical, l.Kept.Removable+1)
	alarm.isOpenEnded = l.Kept.IsOpenEnded
	alarm.isProvisional = !l.History.coversWorkingDay()
	// Above its threshold, a disk gets media images less often, and a recovery window then keeps more log.
	alarm.enlargement = max(sizeFor(max(l.peakUse(), l.Used()), percentToEndAlarm(warningPercent))-l.Size, 1)
	return alarm, true
}

// announcedTime returns when the disk is expected to be full, or the zero time. While today is far busier
// than any earlier day, those days say nothing about its remaining hours. A critical alarm then assumes that
// the present growth goes on.
func (l LogDisk) announcedTime(severity finding.Severity) time.Time {
	full := l.fullAt(l.expectedDay(), l.Measured.Add(maxForecast))
	if severity < finding.Critical {
		return full
	}
	if sooner := l.fullAt(evenDay(24*l.History.surgePerHour()), full); !sooner.IsZero() {
		return sooner
	}
	return full
}

// IsForecast reports whether the kept log is part of the alarm.
func (a Alarm) IsForecast() bool { return a.enlargement > 0 }

// WithNextStep returns the finding with a remedy that leads to "mqhk plan --need".
func (a Alarm) WithNextStep() finding.Finding {
	return a.withRemedy(fmt.Sprintf("Run `mqhk plan --target {target} --need %dMiB`, which shows the ways to free space.", (a.need+mebibyte-1)/mebibyte))
}

// WithWaysToFree returns f with a remedy that leads to "mqhk plan --need" for so many bytes.
func WithWaysToFree(f finding.Finding, bytes int64) finding.Finding {
	return Alarm{Finding: f, need: bytes}.WithNextStep()
}

// WithOptions returns the finding for the report of "mqhk plan --need" itself.
func (a Alarm) WithOptions() finding.Finding {
	return a.withRemedy("This report shows the ways to free space.")
}

func (a Alarm) withRemedy(step string) finding.Finding {
	switch {
	case a.need == 0:
		return a.Finding
	case !a.IsForecast():
		return a.WithRemedy("%s Or enlarge the disk. Do not delete log by hand.", step)
	}
	step += fmt.Sprintf(" Enlarge the disk by at least %s if you take none of them.", humanize.BytesUp(a.enlargement))
	if a.isOpenEnded {
		step += " That is enough for another week."
	}
	if a.isProvisional {
		step += " If mqhk has not yet measured a working day, look at the amount again after one."
	}
	return a.WithRemedy("%s Do not delete log by hand.", step)
}

// Severity returns the severity of the forecast alone, which is [finding.Info] if the kept log fits.
func (l LogDisk) Severity(now time.Time) finding.Severity {
	switch {
	case l.Size == 0:
		return finding.Info
	case l.isFullSoon(l.expectedDay(), now):
		return finding.Critical
	case l.isFullSoon(l.busiestDay(), now): // another batch would not fit
		return finding.Warning
	case l.Kept.ExpectedUse > l.Used()-l.Excess(finding.CriticalPercent):
		return finding.Warning
	case l.Kept.LastSeverity > finding.Info && !l.fullAt(l.busiestDay(), l.Kept.At.Add(l.Kept.Wait)).IsZero():
		return finding.Warning // a quiet weekend lowers the average, but is no evidence that the log fits
	}
	return finding.Info
}

// MayBeCritical reports whether the forecast would be critical if all that the disk has grown since the
// plan were log. Only a new plan measures the log again.
func (l LogDisk) MayBeCritical(now time.Time) bool {
	l.Kept.MaxBytesPerDay += l.History.growthSince(l.Kept.At)
	return l.isFullSoon(l.expectedDay(), now)
}

// isFullSoon reports whether days with this growth would fill the disk so soon after now that a person is needed.
func (l LogDisk) isFullSoon(growth dayProfile, now time.Time) bool {
	if l.Size == 0 || l.Kept.Duration == 0 || !l.History.coversDay() {
		return false
	}
	isFullWithin := func(wait time.Duration, growth dayProfile) bool { return !l.fullAt(growth, now.Add(wait)).IsZero() }
	if l.Kept.LastSeverity != finding.Critical {
		return isFullWithin(criticalWithin, growth)
	}
	// A few more free bytes can move the time from one evening to the next morning. That must not end the alarm.
	return isFullWithin(stillCriticalWithin, growth) || isFullWithin(stillCriticalWithin, evenDay(int64(growth.total())))
}

// expectedDay returns the growth of the log that a coming day must have room for. That is the
// busiest day, unless it was a batch that is over.
func (l LogDisk) expectedDay() dayProfile {
	ordinary, hadBatch := l.History.dayWithoutBatch()
	if !hadBatch || l.isUnderstated(l.History.busiestDay()) {
		return l.busiestDay()
	}
	return ordinary.atMost(l.Kept.MaxBytesPerDay)
}

// busiestDay returns the growth of the log on the busiest of the last seven days.
func (l LogDisk) busiestDay() dayProfile {
	busiest := l.History.busiestDay().atMost(l.Kept.MaxBytesPerDay)
	if l.isUnderstated(busiest) {
		return evenDay(l.Kept.MinBytesPerDay)
	}
	return busiest
}

// isUnderstated reports whether the lower bound replaces the measurements of the busiest day. The
// bound is less exact, so the measurements must be clearly below it.
func (l LogDisk) isUnderstated(busiest dayProfile) bool {
	return busiest.total() < 0.75*float64(l.Kept.MinBytesPerDay)
}

// fullAt returns when the disk is full if it grows like this each day, and mqhk removes log as soon
// as it may. The result is zero if that is after the limit.
func (l LogDisk) fullAt(growth dayProfile, limit time.Time) time.Time {
	if end := l.Kept.At.Add(l.Kept.Duration); !l.Kept.IsOpenEnded && end.Before(limit) {
		limit = end
	}
	releases := l.Kept.Releases
	free := float64(max(l.Free+l.Kept.Removable, 0))
	for from := l.Measured; from.Before(limit); {
		step := min(from.Truncate(time.Hour).Add(time.Hour).Sub(from), limit.Sub(from))
		to := from.Add(step)
		for len(releases) > 0 && l.Kept.At.Add(releases[0].After).Before(to) {
			free += float64(releases[0].Bytes)
			releases = releases[1:]
		}
		written := growth[from.UTC().Hour()] * step.Hours()
		if written > free {
			return from.Add(time.Duration(float64(step) * free / written))
		}
		free -= written
		from = to
	}
	return time.Time{}
}

// peakUse returns the most bytes that will be in use if every day is like the busiest, and each
// release waits a day for the next run.
func (l LogDisk) peakUse() int64 {
	perDay := max(l.busiestDay().total(), float64(l.Kept.MinBytesPerDay))
	if !l.History.coversWorkingDay() { // the only working day so far may have been a quiet one
		perDay *= 1.5
	}
	useBefore := func(after time.Duration, released int64) int64 {
		wait := l.Kept.At.Add(after + day).Sub(l.Measured)
		return l.Used() + int64(perDay*wait.Hours()/24) + l.Kept.ImageBytes - released
	}
	peak := l.Kept.ExpectedUse
	released := l.Kept.Removable
	for _, release := range l.Kept.Releases {
		peak = max(peak, useBefore(release.After, released))
		released += release.Bytes
	}
	return max(peak, useBefore(l.Kept.Duration, released))
}

// sizeFor returns the size of a disk of which so many bytes are less than the percentage.
func sizeFor(bytes int64, percent int) int64 { return (bytes/int64(max(percent, 1)) + 1) * 100 }
