package logmap

import (
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos"
)

// ArchiveRate describes how fast a member's log inventory (BSDS) fills up. The BSDS holds
// a fixed number of archive log entries and then overwrites the oldest. Recovery cannot
// use an archive log whose entry was overwritten (IBM topic q006070_).
type ArchiveRate struct {
	Capacity  zos.Number // entries per log copy: the MAXARCH parameter, at most 1000
	PerHour   float64    // archive logs written per hour and log copy, over the last day
	RateKnown bool
}

// ArchiveRateOf returns the BSDS capacity and the archiving rate of m. The rate comes
// from the times of the archive logs in the BSDS. If now is not zero, the rate is
// corrected for a member that has written almost no logs in the 24 hours before now.
func ArchiveRateOf(m *zos.Member, now time.Time) ArchiveRate {
	const day = 24 * time.Hour
	var rate ArchiveRate
	if capacity := m.ArchiveCapacity(); capacity.Known {
		rate.Capacity = zos.KnownNumber(min(max(capacity.Value, 0), bsds.MaxArchives))
	}
	if m.BSDS == nil {
		return rate
	}
	const firstCopy = 1 // MQ can write each archive log twice, as copy 1 and copy 2
	rate.PerHour, rate.RateKnown = m.BSDS.ArchivesPerHour(firstCopy, day)
	if now.IsZero() {
		return rate
	}
	inLastDay := 0
	for _, log := range m.BSDS.Archive[firstCopy-1] {
		if log.EndTime.After(now.Add(-day)) {
			inLastDay++
		}
	}
	if !rate.RateKnown || inLastDay < 2 { // the member is nearly idle, so the rate from the BSDS would be too high
		rate.PerHour, rate.RateKnown = float64(inLastDay)/day.Hours(), true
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

// Expires returns the expiration date in the catalog entry of a data set, which is the
// first day on which the data set may be deleted. It returns false if entry is nil or has
// no expiration date.
func Expires(entry *idcams.NonVSAM) (time.Time, bool) {
	if entry == nil {
		return time.Time{}, false
	}
	e := entry.Expiration
	return e.Day, e.Known && !e.Never && !e.Day.IsZero()
}
