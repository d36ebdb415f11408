package zossim

import (
	"time"
)

// A log record sequence number (LRSN) is a time stamp: the six high-order bytes of the
// z/OS time-of-day clock, which count units of 16 µs since 1900.
const (
	maxLRSN           = 1<<48 - 1
	secondsBefore1970 = 2208988800
)

func lrsnAt(t time.Time) uint64 { return uint64(t.UnixMicro()+secondsBefore1970*1e6) / 16 }

func lrsnTime(lrsn uint64) time.Time {
	return time.UnixMicro(int64(lrsn*16) - secondsBefore1970*1e6).UTC()
}

// nextLRSN assigns a new LRSN. It is higher than the previous one even if the simulated
// clock has not advanced.
func (g *Group) nextLRSN() uint64 {
	g.LRSN = max(g.LRSN+1, lrsnAt(g.now()))
	return g.LRSN
}
