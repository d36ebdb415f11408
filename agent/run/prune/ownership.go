package prune

import (
	"context"
	"iter"
	"maps"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/format/qmconfig"
	"github.com/mqhk/mqhk/core/recovery"
)

// storedCopy is the copy of a segment, or a version of a document, under the name of a
// retired queue manager. The queue manager cannot be asked which of these are its own, so the
// ledger must prove it.
type storedCopy struct {
	store.Entry
	pruner store.Pruner // nil if another product expires the store's copies
	isOwn  bool
	// user describes another queue manager that may need an own copy, if there is one: a
	// clone, or the same queue manager under another label or ledger.
	user string
	// unidentified is a configured target that may be the same queue manager, if there is one.
	unidentified string
}

// listing is the segments or the documents of a store.
type listing interface {
	Entries(ctx context.Context, queueManager string) iter.Seq2[store.Entry, error]
	Pruner() (store.Pruner, bool)
}

// storedCopies returns all that the stores have under the name of the target's queue manager. If
// liveQMID is not empty, it leaves out what may belong to that queue manager.
func (p *Options) storedCopies(ctx context.Context, liveQMID string) ([]storedCopy, error) {
	var listings []listing
	for _, name := range slices.Sorted(maps.Keys(p.Backends)) {
		if !p.ReadsAnything.Selects(ctx, p.Target, name) {
			continue
		}
		if err := operation.CheckStore(ctx, p.Ledger, p.Backends, name, p.Target); err != nil {
			return nil, err
		}
		if catalog, ok := p.Backends[name].(store.Catalog); ok {
			listings = append(listings, catalog, catalog.Documents())
		}
	}
	if p.StateStore != nil {
		listings = append(listings, p.StateStore)
	}
	var copies []storedCopy
	for _, l := range listings {
		pruner, canPrune := l.Pruner()
		if !canPrune {
			pruner = nil
		}
		for entry, err := range l.Entries(ctx, p.Target.ManagerName()) {
			if err != nil {
				return nil, err
			}
			if liveQMID == "" || drivers.StoredComparer().SameManager(entry.Manifest.Incarnation, "qmid="+liveQMID) == recovery.Different {
				copies = append(copies, storedCopy{Entry: entry, pruner: pruner})
			}
		}
	}
	provenance, err := p.Ledger.Provenance(ctx, p.Target.Name, p.Target.ManagerName())
	if err != nil {
		return nil, err
	}
	findOwn(copies, p.Target.Name, provenance)
	others, err := p.otherLogs(ctx, copies)
	if err != nil {
		return nil, err
	}
	incarnations := slices.Sorted(maps.Keys(others))
	for i, c := range copies {
		if k := slices.IndexFunc(incarnations, c.belongsTo); k >= 0 {
			copies[i].user = others[incarnations[k]]
		}
	}
	for _, target := range p.SameName {
		known, err := p.identify(ctx, target, copies, provenance)
		if err != nil {
			return nil, err
		}
		for i, c := range copies {
			if len(known) == 0 {
				copies[i].unidentified = target
			} else if slices.ContainsFunc(known, c.mayBelongTo) {
				copies[i].user = "target " + target
			}
		}
	}
	return copies, nil
}

// identify returns the incarnations with a QMID that the ledger has for another target. On IBM i,
// it records no log location, so only what the target has saved shows them.
func (p *Options) identify(ctx context.Context, target string, copies []storedCopy, provenance ledger.Provenance) ([]string, error) {
	location, err := p.Ledger.LogLocation(ctx, target)
	if err != nil {
		return nil, err
	}
	if !lacksQMID(location.Incarnation) {
		return []string{location.Incarnation}, nil
	}
	versions, err := p.Ledger.SavedVersions(ctx, target, qmconfig.Document)
	if err != nil {
		return nil, err
	}
	var known []string
	if len(versions) > 0 {
		known = append(known, "qmid="+versions[0].QMID)
	}
	for _, c := range copies {
		if c.IsTrusted && !c.isOwn && slices.Contains(provenance.Archivers[c.Manifest.SHA256], target) {
			known = append(known, c.Manifest.Incarnation)
		}
	}
	slices.Sort(known)
	return slices.DeleteFunc(slices.Compact(known), lacksQMID), nil
}

// lacksQMID also recognises the placeholder that is recorded for a stopped queue manager.
func lacksQMID(incarnation string) bool {
	return drivers.StoredComparer().SameManager(incarnation, "qmid=unknown") != recovery.Different
}

// findOwn sets isOwn. A copy is the target's if the ledger shows that it was made for that target
// alone. Where the ledger is silent, because the run was killed or has expired, the QMID decides.
func findOwn(copies []storedCopy, target string, provenance ledger.Provenance) {
	own := slices.Clone(provenance.Lineages)
	var undecided []*storedCopy
	for i := range copies {
		c := &copies[i]
		m := c.Manifest
		madeFor := provenance.Archivers[m.SHA256]
		if m.Document != nil {
			madeFor = []string{m.Document.Target}
		}
		isForTarget := slices.Contains(madeFor, target)
		isForOthers := slices.ContainsFunc(madeFor, func(name string) bool { return name != target })
		switch {
		case !c.IsTrusted, isForOthers && !isForTarget:
		case provenance.Runs[m.Run] && isForTarget && !isForOthers:
			c.isOwn = true
			own = append(own, m.Incarnation)
		case provenance.Runs[m.Run], m.Created.Before(provenance.Expired):
			undecided = append(undecided, c)
		}
	}
	slices.Sort(own)
	own = slices.Compact(own)
	for _, c := range undecided {
		c.isOwn = slices.ContainsFunc(own, c.belongsTo)
	}
}

// belongsTo reports whether the copy is known to be of the log, or the document of the queue
// manager, that has the given incarnation.
func (c storedCopy) belongsTo(incarnation string) bool {
	return c.match(incarnation) == recovery.Same
}

func (c storedCopy) mayBelongTo(incarnation string) bool {
	return c.match(incarnation) != recovery.Different
}

func (c storedCopy) match(incarnation string) recovery.Match {
	m := c.Manifest
	comparer := drivers.StoredComparer()
	if m.Document != nil {
		return comparer.SameManager(m.Incarnation, incarnation)
	}
	return comparer.SameLog(m.Incarnation, incarnation, m.Segment)
}

// otherLogs describes, by incarnation, the logs that are in use elsewhere: those of the
// ledger's other targets, and those that were saved to a store after the target's last copy.
func (p *Options) otherLogs(ctx context.Context, copies []storedCopy) (map[string]string, error) {
	var lastOwn string // run IDs sort by time
	for _, c := range copies {
		if c.isOwn {
			lastOwn = max(lastOwn, c.Manifest.Run)
		}
	}
	others := map[string]string{}
	for _, c := range copies {
		if !c.isOwn && c.DeleteAfter.IsZero() && c.Manifest.Run >= lastOwn {
			others[c.Manifest.Incarnation] = "another target or host, which has saved newer copies,"
		}
	}
	locations, err := p.Ledger.OtherLogLocations(ctx, p.Target.Name)
	if err != nil {
		return nil, err
	}
	watches, err := p.Ledger.Watches(ctx)
	if err != nil {
		return nil, err
	}
	for _, location := range locations {
		if watches[location.Target].Retired == nil {
			others[location.Incarnation] = "target " + location.Target
		}
	}
	return others, nil
}
