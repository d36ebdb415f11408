package logmap

import (
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// ArchiveRate describes how fast the archive log inventory of a BSDS wraps. Recovery
// cannot use an archive log whose entry was overwritten (IBM topic q006070_).
type ArchiveRate struct {
	Capacity  zos.Number // entries per copy: MAXARCH, at most 1000
	PerHour   float64    // archive logs per copy over the last day
	RateKnown bool
}

// ArchiveRateOf returns the BSDS capacity and the archiving rate of m. If now is zero,
// the rate comes from the BSDS alone and does not reflect recent idle time.
func ArchiveRateOf(m *zos.Member, now time.Time) ArchiveRate {
	const day = 24 * time.Hour
	var rate ArchiveRate
	if capacity := m.ArchiveCapacity(); capacity.Known {
		rate.Capacity = zos.KnownNumber(min(max(capacity.Value, 0), bsds.MaxArchives))
	}
	if m.BSDS == nil {
		return rate
	}
	rate.PerHour, rate.RateKnown = m.BSDS.ArchivesPerHour(1, day)
	if now.IsZero() {
		return rate
	}
	recent := 0
	for _, log := range m.BSDS.Archive[0] {
		if log.EndTime.After(now.Add(-day)) {
			recent++
		}
	}
	if !rate.RateKnown || recent < 2 { // a quiet member
		rate.PerHour, rate.RateKnown = float64(recent)/day.Hours(), true
	}
	return rate
}

// Lifetime returns how long an entry stays in the inventory, assuming the largest
// capacity if MAXARCH is unknown. It returns false if no archive logs are written.
func (rate ArchiveRate) Lifetime() (time.Duration, bool) {
	if !rate.Capacity.Known {
		return bsds.EntryLifetime(bsds.MaxArchives, rate.PerHour)
	}
	return bsds.EntryLifetime(int(rate.Capacity.Value), rate.PerHour)
}

// Expires returns the first day on which a data set may be deleted. It returns false if
// entry is nil or has no expiration date.
func Expires(entry *idcams.NonVSAM) (time.Time, bool) {
	if entry == nil {
		return time.Time{}, false
	}
	e := entry.Expiration
	return e.Day, e.Known && !e.Never && !e.Day.IsZero()
}
