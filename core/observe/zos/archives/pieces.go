package archives

import (
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// piece is an archive data set of the BSDS, with all of its volumes.
type piece struct {
	log      bsds.Log
	copy     int
	from, to recovery.Position
	state    logmap.State
	entry    *idcams.NonVSAM
}

// pieces gives the archive data sets of both copies, in the order of the print. One
// on several volumes has an entry for each of them.
func (l *line) pieces() []piece {
	inventory := l.logs.Print
	count := len(inventory.Archive[0]) + len(inventory.Archive[1])
	pieces := make([]piece, 0, count)
	named := make(map[string]int, count)
	for c := range bsds.Copies {
		for i := range inventory.Archive[c] {
			log := &inventory.Archive[c][i]
			if !l.placed(log) {
				continue
			}
			name := strings.ToUpper(log.DataSet)
			at, again := named[name]
			if again {
				l.join(&pieces[at], log, c+1)
				continue
			}
			named[name] = len(pieces)
			p := piece{
				log: *log, copy: c + 1, from: position(log.Start), to: position(log.End), state: l.logs.Archive(log), entry: l.logs.Entry(log.DataSet),
			}
			if logmap.Recreated(p.entry, log) {
				l.say(finding.NotChecked, "%s was made on %s by the catalog, after the log that the BSDS has in it: whether it is that log is not known", log.DataSet, p.entry.Creation.Format(time.DateOnly))
			}
			pieces = append(pieces, p)
		}
	}
	return pieces
}

// placed tells whether a log data set of the BSDS has a range that can be compared
// with the others. Addresses of two widths can't be of one BSDS.
func (l *line) placed(log *bsds.Log) bool {
	if l.width == 0 {
		l.width = log.Start.Width()
	}
	switch order, ok := log.Start.Compare(log.End); {
	case !log.Start.Known() || !log.End.Known():
		l.say(finding.FactsUnreadable, "the BSDS gives no range of %s", log.DataSet)
	case !ok || log.Start.Width() != l.width:
		l.say(finding.PositionsDiffer, "the range of %s in the BSDS has %d bytes, where others have %d", log.DataSet, log.Start.Width(), l.width)
	case order > 0:
		l.say(finding.FactsUnreadable, "the log in %s ends before it begins", log.DataSet)
	default:
		return true
	}
	return false
}

// join adds a volume to a data set. What does not go on where the others end is no
// volume of it.
func (l *line) join(p *piece, log *bsds.Log, side int) {
	from, to := position(log.Start), position(log.End)
	if p.copy != side || from > behind(p.to) || behind(to) < p.from {
		l.say(finding.FactsUnreadable, "%s stands twice in the BSDS, with ranges that are not of one data set", log.DataSet)
	}
	if from < p.from {
		p.from, p.log.Start, p.log.StartLRSN, p.log.StartTime = from, log.Start, log.StartLRSN, log.StartTime
	}
	if to > p.to {
		p.to, p.log.End, p.log.EndLRSN, p.log.EndTime = to, log.End, log.EndLRSN, log.EndTime
	}
	if log.Volume != "" && !strings.Contains(p.log.Volume, log.Volume) {
		p.log.Volume = strings.TrimPrefix(p.log.Volume+","+log.Volume, ",")
	}
}

// add adds an archive data set to the line. An archive log is itself the copy that
// was saved of an active one: one that no recovery needs waits for no other.
func (l *line) add(p *piece) {
	s := recovery.Segment{ID: l.id(p.log.DataSet), From: p.from, To: p.to, Opened: opened(&p.log), Fingerprint: p.fingerprint()}
	set := DataSet{Log: p.log, Copy: p.copy, Other: -1, Entry: p.entry}
	switch p.state {
	case logmap.Readable:
		s.State, s.Bytes = recovery.Saved, size(p.from, p.to)
	case logmap.Missing:
		s.State = recovery.Absent
	}
	if p.entry != nil {
		set.Tape, set.Migrated, set.Expires = p.entry.OnTape(), p.entry.Migrated(), p.entry.Expiration
	}
	l.segments = append(l.segments, s)
	l.sets = append(l.sets, set)
}

// fingerprint is what must be unchanged when the data set is deleted: its range,
// when it was made, and where it lies.
func (p *piece) fingerprint() string {
	const room, hexadecimal = 80, 16
	text := make([]byte, 0, room)
	text = strconv.AppendUint(text, uint64(p.from), hexadecimal)
	text = append(text, '-')
	text = strconv.AppendUint(text, uint64(p.to), hexadecimal)
	if !p.log.Created.IsZero() {
		text = p.log.Created.AppendFormat(append(text, ' '), "2006-01-02T15:04")
	}
	if p.entry != nil {
		text = p.entry.Creation.AppendFormat(append(text, " catalogued "...), time.DateOnly)
		for _, v := range p.entry.Volumes {
			text = append(append(text, ' '), v.Serial...)
		}
	} else if p.log.Volume != "" {
		text = append(append(text, ' '), p.log.Volume...)
	}
	return string(text)
}

// opened gives when the log in a data set begins, as the BSDS has it; empty: not
// told.
func opened(log *bsds.Log) string {
	if log.StartTime.IsZero() {
		return ""
	}
	return log.StartTime.Format(time.RFC3339)
}

// actives gives the active logs of both copies that were written to.
func (l *line) actives() []*bsds.Log {
	var actives []*bsds.Log
	for c := range bsds.Copies {
		for i := range l.logs.Print.Active[c] {
			log := &l.logs.Print.Active[c][i]
			if log.Status == bsds.New || log.Start.Zero() && log.End.Zero() {
				continue
			}
			if l.placed(log) {
				actives = append(actives, log)
			}
		}
	}
	return actives
}
