package archives

import (
	"errors"
	"fmt"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/recovery"
)

// since adds the requirement to keep the log from an LRSN on. An LRSN applies to every
// member, including one that only gets messages.
func (l *line) since(kind recovery.NeedKind, lrsn bsds.LRSN, source string) {
	if len(l.segments) == 0 {
		return // already reported
	}
	switch rba, err := l.logs.FirstRBA(lrsn); {
	case errors.Is(err, logmap.ErrTooOld):
		l.needFrom(kind, -1, source)
	case err != nil:
		l.say(finding.PositionsDiffer, "%s: %v", source, err)
		l.needFrom(kind, 0, source)
	default:
		l.needFrom(kind, min(l.first(position(rba)), len(l.segments)-1), source)
	}
}

// bound is the LRSN from which on recoveries of structures read every log.
type bound struct {
	lrsn   bsds.LRSN
	source string
}

// lower takes an LRSN that is older than the one so far. Of two widths nobody can
// say which is older (reference 3.5).
func (b *builder) lower(so *bound, lrsn bsds.LRSN, source string) {
	if !so.lrsn.Known() {
		*so = bound{lrsn, source}
		return
	}
	switch order, ok := lrsn.Compare(so.lrsn); {
	case !ok:
		b.freeze(finding.PositionsDiffer, "the LRSN of %s has %d bytes, and that of %s %d", source, lrsn.Width(), so.source, so.lrsn.Width())
	case order < 0:
		*so = bound{lrsn, source}
	}
}

// readSince finds the LRSN from which on recoveries of structures read the logs of
// all members, and the images that they begin with: the oldest of what each member
// says of it (CSQI070I, row 3), and of what follows from the place of each backup.
func (b *builder) readSince() {
	var so bound
	for _, l := range b.lines {
		row := l.member.Usage.Structures
		switch {
		case !row.Printed || row.From.Zero():
		case b.group.Standalone:
			b.freeze(finding.ArchivesFrozen, "DISPLAY USAGE shows a CF structure backup (CSQI070I), so %s is in a queue-sharing group; configure the group as the target", l.member.Name)
		case !row.From.Known():
			b.freeze(finding.MarkUnreadable, "DISPLAY USAGE of %s gives no LRSN for the recovery of structures (CSQI070I)", l.member.Name)
		default:
			b.lower(&so, row.From, fmt.Sprintf("CSQI070I CF structure recovery %s on %s", row.From, l.member.Name))
		}
	}
	images := b.readBackups(&so)
	for _, l := range b.lines {
		if l.logs == nil {
			continue
		}
		if so.lrsn.Known() {
			l.since(recovery.Structure, so.lrsn, so.source)
		}
		if image, ok := images[l.member.Name]; ok {
			l.need(recovery.Structure, image.rba, image.source)
		}
	}
}
