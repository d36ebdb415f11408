package logmap

import (
	"cmp"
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
	PerHour   float64    // archive logs written per hour and log copy
	RateKnown bool
}

// ArchiveRateOf returns the BSDS capacity of m, and its average archiving rate over the
// period before now. The period is at least a day, so that a burst counts as the logs that
// it wrote and not as a rate that lasts. If now is zero, the period ends with the newest
// archive log.
func ArchiveRateOf(m *zos.Member, now time.Time, period time.Duration) ArchiveRate {
	var rate ArchiveRate
	if capacity := m.ArchiveCapacity(); capacity.Known {
		rate.Capacity = zos.KnownNumber(min(max(capacity.Value, 0), bsds.MaxArchives))
	}
	if m.BSDS == nil {
		return rate
	}
	const firstCopy = 1 // MQ can write each archive log twice, as copy 1 and copy 2
	inventory := m.BSDS.Inventory(firstCopy)
	if inventory.Newest.EndTime.After(now) { // the BSDS may use local time
		now = inventory.Newest.EndTime
	}
	if now.IsZero() {
		return rate
	}
	period = max(period, day)
	count := m.BSDS.ArchivesSince(firstCopy, now.Add(-period))

	// The BSDS of a young or very busy member covers only a part of the period.
	begin := cmp.Or(inventory.Oldest.StartTime, inventory.Oldest.EndTime)
	period = min(period, max(now.Sub(begin), rate.shortestPeriod(count)))
	rate.PerHour = float64(count) / period.Hours()
	rate.RateKnown = true
	return rate
}

const day = 24 * time.Hour

// shortestPeriod returns the shortest period over which count archive logs are averaged.
// Less than a day gives a rate only if the logs take a tenth of the BSDS, because waiting
// for more data could then lose entries.
func (rate ArchiveRate) shortestPeriod(count int) time.Duration {
	const fewLogs = 5
	capacity := cmp.Or(int(rate.Capacity.Value), bsds.MaxArchives)
	if count <= fewLogs || count < capacity/10 {
		return day
	}
	return time.Minute
}

// Lifetime returns how long an entry stays in the inventory, assuming the largest
// capacity if MAXARCH is unknown. It returns false if no archive logs are written.
func (rate ArchiveRate) Lifetime() (time.Duration, bool) {
	if !rate.Capacity.Known {
		return bsds.EntryLifetime(bsds.MaxArchives, rate.PerHour)
	}
	return bsds.EntryLifetime(int(rate.Capacity.Value), rate.PerHour)
}

// ArchiveExpires is like [Expires] for an archive log. For one that was never catalogued, it
// assumes that the member's present ARCRETN applied. Zero leaves that to the tape management system.
func (m *Map) ArchiveExpires(log *bsds.Log) (time.Time, bool) {
	if !m.IsUncheckable(log) {
		return Expires(m.Entry(log.DataSet))
	}
	days := m.Member.ArchiveRetention().Value
	return m.earliestOffload(log).Truncate(day).AddDate(0, 0, int(days)), days > 0 && !log.EndTime.IsZero()
}

// earliestOffload returns the earliest time at which an archive log can have been written. Its
// entry in the BSDS has that time, unless CSQJU003 may have added the entry for an older data set.
func (m *Map) earliestOffload(log *bsds.Log) time.Time {
	const longestJob = time.Hour
	// Created is a local time, as the expiration date is. West of Greenwich it can be a day before EndTime, which is UTC.
	if !log.Created.IsZero() && (log.Created.Before(log.EndTime) || log.Created.After(m.BSDS.Utility.Add(longestJob))) {
		return log.Created
	}
	return log.EndTime
}

// Expires returns the expiration date in the catalog entry of a data set, which is the
// first day on which the data set may be deleted. It returns false if entry is nil or has
// no expiration date. A data set that expires on the day of its creation has none either: that is
// how ARCRETN(0), which sets no retention period, may appear.
func Expires(entry *idcams.NonVSAM) (time.Time, bool) {
	if entry == nil {
		return time.Time{}, false
	}
	e := entry.Expiration
	return e.Day, e.Known && !e.Never && !e.Day.IsZero() && !e.Day.Equal(entry.Creation)
}
