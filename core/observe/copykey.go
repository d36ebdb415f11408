package observe

import (
	"strconv"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// CopyKey tells the segments of a store apart. Names come again, and where a
// queue manager was put back to an older state so do attach times: only both
// times, to the second (case 2), and both sequence numbers together are one
// receiver. An extent has its number and the incarnation of the log.
type CopyKey struct {
	Segment        recovery.SegmentID
	Opened, Closed int64  // seconds of the wall clock, as if it were UTC; 0: not known
	First, Last    uint64 // 0: not known
	Incarnation    string
}

// KeyOf gives the key of a copy. A time or a number that can't be read is not
// known.
func KeyOf(c recovery.Copy) CopyKey {
	return CopyKey{c.Segment, mq.StampOrZero(c.Opened).UnixOrZero(), mq.StampOrZero(c.Closed).UnixOrZero(), number(c.From), number(c.To), c.Incarnation}
}

// number reads a sequence number of a manifest; 0 where it gives none.
func number(text string) uint64 {
	n, _ := strconv.ParseUint(text, 10, 64) // what is none joins nothing
	return n
}
