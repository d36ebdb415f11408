package cfbackup

import (
	"slices"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
)

// answerOf converts the state of a log range to an answer.
func answerOf(state logmap.State) answer {
	switch state {
	case logmap.Readable:
		return yes
	case logmap.Missing:
		return no
	default:
		return notKnown
	}
}

// logRead is the part of one member's log that a recovery reads.
type logRead struct {
	member   string
	state    answer
	reason   string
	places   []bsds.Place // archives first
	bytes    int64
	hasBytes bool
	risks    []string
	expires  map[string]time.Time // data sets that expire before the next backup, by name
}

// readKey identifies a cached logRead.
type readKey struct {
	member string
	from   bsds.LRSN
}

// checkLog checks a member's log from the start of a recovery. The answer is yes if all
// log that may be needed is readable, and no only if log that is certainly needed is
// missing.
func (rc *readinessChecker) checkLog(name string, start logmap.Start) logRead {
	log := rc.logs.Members[name]
	if log == nil {
		read := logRead{member: name, state: notKnown, reason: "its BSDS was not read"}
		if _, ok := rc.group.Member(name); !ok {
			read.reason = "the member is no longer in the group"
		}
		return read
	}
	read := rc.checkLogFrom(log, start.Earliest)
	if read.state != no {
		return read
	}
	certain := rc.checkLogFrom(log, start.Latest)
	if read.places == nil && certain.places != nil { // the BSDS does not reach back to Earliest
		reason := read.reason
		if read = certain; certain.state == yes {
			read.reason = reason
		}
	}
	if certain.state != no {
		read.state = notKnown
	}
	return read
}

// checkLogFrom checks the log from an LRSN. Results are cached, because most structures
// are backed up at about the same time.
func (rc *readinessChecker) checkLogFrom(log *logmap.Map, from bsds.LRSN) logRead {
	key := readKey{log.Member.Name, from}
	if read, ok := rc.reads[key]; ok {
		return read
	}
	a := log.FromLRSN(from)
	read := logRead{member: key.member, state: answerOf(a.State), reason: a.Reason, places: slices.Concat(a.Archives, a.Actives)}
	end := a.Range.To
	if latest := log.Member.Log.Latest; end.Before(latest) {
		end = latest
	}
	if order, ok := a.Range.From.Compare(end); ok && order <= 0 {
		read.bytes, read.hasBytes = int64(min(end.Value()-a.Range.From.Value(), 1<<62)), true //nolint:gosec // bounded
	}
	rc.checkExpiration(log, a.Cover, &read)
	rc.reads[key] = read
	return read
}
