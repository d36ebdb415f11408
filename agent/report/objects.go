package report

import (
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/record"
)

// objectsPart says in a row each what a plugin makes of the things that it looked
// at. What it learned of them is too much for a row: see factsPart.
func objectsPart(d *document, target record.Target) {
	if len(target.Objects) == 0 {
		return
	}
	t := table{head: []string{"kind", "name", "owner", "verdict", "why"}}
	for _, o := range target.Objects {
		t.rows = append(t.rows, row(o.Kind, o.Name, o.Owner, o.Verdict, o.Reason))
	}
	d.heading(2, "Objects")
	d.table(t)
}

// factsPart has a sheet for each object of which something was learned, under the
// names that the facts have in JSON.
func factsPart(d *document, target record.Target) {
	if !slices.ContainsFunc(target.Objects, func(o record.Object) bool { return len(o.Facts) > 0 }) {
		return
	}
	d.heading(2, "Facts")
	for _, o := range target.Objects {
		s := sheet{title: o.Kind + " " + o.Name}
		if o.Owner != "" {
			s.title += " of " + o.Owner
		}
		for _, name := range slices.Sorted(maps.Keys(o.Facts)) {
			s.facts = append(s.facts, fact{name, o.Facts[name]})
		}
		d.sheet(s)
	}
}
