package extents

import (
	"slices"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/wal"
)

// rescanRing adds the extents of a circular log that are newer than an out-of-date
// control file. Each overwritten file drops its old entry, and all older ones, from the
// list. If the ring has wrapped completely, the list becomes the chain that ends at the
// newest extent, and restart checks that it reaches back far enough. A newer extent that
// continues nothing means a gap, or a log that was restored to an older state.
func (l *Log) rescanRing() error {
	chain, err := l.newestChain()
	if err != nil || len(chain) == 0 {
		return err
	}
	list := l.state.list
	begun := len(list)
	for begun > 0 && list[begun-1].start == 0 {
		begun--
	}
	if begun == 0 {
		l.state.list = chain
		return nil
	}
	last, newest := list[begun-1], chain[len(chain)-1]
	if i := slices.Index(chain, last); i >= 0 {
		if since := chain[i+1:]; len(since) > 0 {
			l.state.list = append(dropOverwritten(list[:begun], since), since...)
		}
		return nil
	}
	head, err := l.headerOrZero(last.number)
	switch {
	case err != nil:
		return err
	case newest.start <= last.start, head.Start == 0 || head.ID != l.state.id:
		return nil // restart reports the missing or damaged extent
	case head.Start == last.start:
		return l.gapError("newer extent %s exists, but its predecessor is missing", newest.name())
	}
	l.state.list = chain
	return nil
}

// dropOverwritten returns the part of list after the last entry whose file was reused for
// an entry in newer.
func dropOverwritten(list, newer []entry) []entry {
	for i := len(list) - 1; i >= 0; i-- {
		if slices.ContainsFunc(newer, func(e entry) bool { return e.number == list[i].number }) {
			return slices.Clone(list[i+1:])
		}
	}
	return slices.Clone(list)
}

// newestChain returns the consecutive extents in active/ that end with this log's newest
// one, oldest first.
func (l *Log) newestChain() ([]entry, error) {
	existing, err := l.listNumbers(mq.LogExtent)
	if err != nil {
		return nil, err
	}
	heads := map[uint64]wal.Head{} // by sequence number
	numbers := map[uint64]int{}
	newest := uint64(0)
	for _, number := range existing {
		head, err := l.headerOrZero(number)
		if err != nil {
			return nil, err
		}
		if head.Start == 0 || head.ID != l.state.id {
			continue
		}
		heads[head.Sequence], numbers[head.Sequence] = head, number
		newest = max(newest, head.Sequence)
	}
	var chain []entry
	for at := newest; ; at-- {
		head, ok := heads[at]
		if !ok || at < newest && !heads[at+1].Follows(head) {
			break
		}
		chain = append(chain, entry{number: numbers[at], start: head.Start})
		if at == 0 {
			break
		}
	}
	slices.Reverse(chain)
	return chain, nil
}
