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
	member  string
	state   answer
	why     string
	places  []bsds.Place // archives first
	bytes   int64
	counted bool
	risks   []string
	expires map[string]time.Time // data sets that expire before the next backup, by name
}

// readKey identifies a cached logRead.
type readKey struct {
	member string
	from   bsds.LRSN
}

// read checks the log of a member from the start of a recovery on. The answer is yes
// if all log that may be needed is readable, and no only if log that is certainly
// needed is missing.
func (j *judge) read(name string, start logmap.Start) logRead {
	log := j.logs.Members[name]
	if log == nil {
		read := logRead{member: name, state: notKnown, why: "its BSDS was not read"}
		if _, ok := j.group.Member(name); !ok {
			read.why = "the group has no such member any more"
		}
		return read
	}
	read := j.readFrom(log, start.Earliest)
	if read.state != no {
		return read
	}
	certain := j.readFrom(log, start.Latest)
	if read.places == nil && certain.places != nil { // the BSDS does not reach back to Earliest
		why := read.why
		if read = certain; certain.state == yes {
			read.why = why
		}
	}
	if certain.state != no {
		read.state = notKnown
	}
	return read
}

// readFrom checks the log from an LRSN on. Results are cached, because most structures
// are backed up at about the same time.
func (j *judge) readFrom(log *logmap.Map, from bsds.LRSN) logRead {
	key := readKey{log.Member.Name, from}
	if read, ok := j.reads[key]; ok {
		return read
	}
	a := log.FromLRSN(from)
	read := logRead{member: key.member, state: answerOf(a.State), why: a.Reason, places: slices.Concat(a.Archives, a.Actives)}
	end := a.Range.To
	if latest := log.Member.Log.Latest; end.Before(latest) {
		end = latest
	}
	if order, ok := a.Range.From.Compare(end); ok && order <= 0 {
		read.bytes, read.counted = int64(min(end.Value()-a.Range.From.Value(), 1<<62)), true //nolint:gosec // bounded
	}
	j.expiring(log, a.Cover, &read)
	j.reads[key] = read
	return read
}
