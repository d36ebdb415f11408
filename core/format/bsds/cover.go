package bsds

import (
	"cmp"
	"slices"
)

// Range is a part of a log, both ends included.
type Range struct{ From, To RBA }

// Cover says which log data sets hold a part of the log of one member.
type Cover struct {
	Range    Range
	Archives []Place // all that hold any of it
	Actives  []Place
	Gaps     []Range // what none of them holds
}

// Whole tells whether every byte is in some log data set of the inventory.
func (c Cover) Whole() bool { return c.Range.From.Known() && len(c.Gaps) == 0 }

// Cover gives the log data sets that hold a part of the log. Either copy is
// enough to read it. False when the range can't be compared with the inventory:
// then nothing is known of it.
func (p *Print) Cover(from, to RBA) (Cover, bool) {
	if order, ok := from.Compare(to); !ok || order > 0 {
		return Cover{}, false
	}
	cover := Cover{Range: Range{from, to}}
	var holding []spot
	for s := range p.logs {
		start, ok := s.log.Start.Compare(to)
		end, too := s.log.End.Compare(from)
		switch {
		case !ok || !too:
			return Cover{}, false
		case start > 0 || end < 0:
			continue
		case s.archived:
			cover.Archives = append(cover.Archives, s.place())
		default:
			cover.Actives = append(cover.Actives, s.place())
		}
		holding = append(holding, s)
	}
	cover.Gaps = gaps(cover.Range, holding)
	return cover, true
}

// gaps gives what of a range no place holds.
func gaps(whole Range, holding []spot) []Range {
	slices.SortStableFunc(holding, func(a, b spot) int { return cmp.Compare(a.log.Start.value, b.log.Start.value) })
	var gaps []Range
	next, end := whole.From, whole.To
	for _, s := range holding {
		if next.Before(s.log.Start) {
			before, _ := s.log.Start.Sub(1) // above next, so above zero
			gaps = append(gaps, Range{next, before})
		}
		if s.log.End.Before(next) {
			continue
		}
		if !s.log.End.Before(end) {
			return gaps
		}
		next, _ = s.log.End.Add(1) // below end, so there is one
	}
	return append(gaps, Range{next, end})
}
