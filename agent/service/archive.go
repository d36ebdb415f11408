package service

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/progress"
)

// CopyFilter selects archived copies of segments in the stores.
type CopyFilter struct {
	Source           // where the patterns in Targets are looked up
	Targets []string // name patterns; if empty, all queue managers that have copies in the stores
	Store   string   // name of a store; if empty, all stores
}

// CopyList is a list of copies, oldest first.
type CopyList struct {
	Copies   []Copy   `json:"copies"`
	Problems []string `json:"problems"` // missing stores or copies, and unreadable manifests

	// Damaged and Incomplete are set by VerifyCopies. Damaged means that there are
	// problems or a copy differs from its manifest. Incomplete means that a copy
	// could not be checked.
	Damaged    bool `json:"-"`
	Incomplete bool `json:"-"`
}

// Copy describes the copy of a segment in a store.
type Copy struct {
	Store        string    `json:"store"`
	QueueManager string    `json:"queue_manager"`
	Library      string    `json:"library,omitempty"`
	Segment      string    `json:"segment"`
	Opened       string    `json:"opened,omitempty"`      // attach time of a journal receiver, on the target's clock
	Closed       string    `json:"closed,omitempty"`      // detach time of a journal receiver
	Incarnation  string    `json:"incarnation,omitempty"` // distinguishes the logs of a queue manager that was re-created
	Made         string    `json:"made"`                  // when the copy was made, on the clock of the machine that made it
	First        string    `json:"first,omitempty"`       // first log entry in the segment
	Last         string    `json:"last,omitempty"`        // last log entry in the segment
	Bytes        int64     `json:"bytes"`
	SHA256       string    `json:"sha256"`
	Verified     bool      `json:"verified"`
	Problem      string    `json:"problem,omitempty"`
	DeleteAfter  time.Time `json:"delete_after,omitzero"`  // if a prune has marked the copy, the end of its grace period
	LastVerified time.Time `json:"last_verified,omitzero"` // when an apply last read the copy
	Recipients   []string  `json:"recipients,omitempty"`   // public keys to which the copy is encrypted
}

// ListCopies lists copies with the result of their last verification.
func (s *Service) ListCopies(ctx context.Context, filter CopyFilter) (CopyList, error) {
	contents, err := s.readStores(ctx, filter, false /* mustExist */)
	if err != nil {
		return CopyList{}, err
	}
	list := contents.newCopyList()
	for _, e := range contents.entries {
		list.Copies = append(list.Copies, e.toCopy(e.Problem))
	}
	return list, nil
}

// VerifyCopies reads each copy in full and compares it with its manifest, the description
// that was stored with it. Failures appear in [Service.Status] until a later verification
// succeeds.
func (s *Service) VerifyCopies(ctx context.Context, filter CopyFilter) (CopyList, error) {
	contents, err := s.readStores(ctx, filter, true /* mustExist */)
	if err != nil {
		return CopyList{}, err
	}
	list, err := s.verifyContents(ctx, &contents)
	if err == nil {
		s.updateAlarms(ctx, contents.verificationAlarms(filter.Store))
	}
	return list, err
}

// verifyContents verifies each copy, and adds the failures to the problems of contents.
func (s *Service) verifyContents(ctx context.Context, contents *storeContents) (CopyList, error) {
	list := contents.newCopyList()
	list.Damaged = len(list.Problems) > 0
	var total int64
	for _, e := range contents.entries {
		total += e.Manifest.Bytes
	}
	meter := s.Hooks.Progress.Start("verifying", total, progress.Bytes)
	defer meter.Finish()
	for _, e := range contents.entries {
		s.Log.Debug("verifying", "store", e.catalog.Name(), "segment", e.Copy.Segment.String())
		err := e.catalog.Verify(ctx, e.Copy)
		meter.Add(e.Manifest.Bytes)
		switch {
		case ctx.Err() != nil:
			return CopyList{}, ctx.Err()
		case errors.Is(err, store.ErrNotFound) && e.catalog.CheckExists(ctx, e.Manifest.QueueManager) == nil:
			continue // pruned or replaced since it was listed
		case errors.Is(err, store.ErrDamaged), errors.Is(err, store.ErrBadManifest):
			list.Damaged = true
		case err != nil:
			list.Incomplete = true
		}
		list.Copies = append(list.Copies, e.toCopy(err))
		contents.addProblem(e.catalog.Name(), e.target, err)
	}
	return list, nil
}

// verifyCommand is the command name under which [Service.VerifyCopies] records failures
// in the ledger.
const verifyCommand = "archive verify"

// verificationAlarms clears earlier verification alarms for the stores and targets just
// verified, and raises one for the first problem of each target and store.
func (c *storeContents) verificationAlarms(storeFilter string) alarmUpdate {
	var raised []ledger.Alarm
	for _, p := range c.problems {
		if !slices.ContainsFunc(raised, func(r ledger.Alarm) bool { return r.Target == p.Target && r.Store == p.Store }) {
			raised = append(raised, p)
		}
	}
	allTargets := c.targets[0].Name == ""
	wasVerified := func(old ledger.Alarm) bool {
		return old.Command == verifyCommand && (storeFilter == "" || old.Store == storeFilter) &&
			(allTargets || slices.ContainsFunc(c.targets, func(t mq.Target) bool { return t.Name == old.Target }))
	}
	return alarmUpdate{wasVerified, raised}
}

// storeEntry is a copy and the store that holds it.
type storeEntry struct {
	store.Entry
	catalog store.Catalog
	target  string // the label that selected the copy, or else the name of its queue manager
}

// toCopy converts the entry to a Copy. problem is the result of verifying the copy, nil
// if it is intact.
func (e storeEntry) toCopy(problem error) Copy {
	manifest := e.Manifest
	c := Copy{
		Store: e.catalog.Name(), QueueManager: manifest.QueueManager, Library: manifest.Library, Segment: manifest.Segment,
		Opened: manifest.Opened, Closed: manifest.Closed, Incarnation: manifest.Incarnation, Made: manifest.Created.Format(time.RFC3339),
		First: manifest.First, Last: manifest.Last, Bytes: manifest.Bytes, SHA256: manifest.SHA256, Verified: problem == nil,
		DeleteAfter: e.DeleteAfter, LastVerified: manifest.Verified, Recipients: manifest.Recipients,
	}
	if problem != nil {
		c.Problem = problem.Error()
	}
	return c
}

// storeContents is the content of the selected stores for the selected targets.
type storeContents struct {
	targets  []mq.Target    // the selected targets; the zero target selects all copies
	entries  []storeEntry   // oldest first
	problems []ledger.Alarm // missing stores and unreadable manifests
}

// addProblem records err as a problem of the store and target. It does nothing if err is
// nil.
func (c *storeContents) addProblem(storeName, target string, err error) {
	if err != nil {
		c.problems = append(c.problems, ledger.Alarm{Command: verifyCommand, Target: target, Store: storeName, Error: err.Error()})
	}
}

// newCopyList returns a CopyList that contains the problems found while the stores were
// read. The caller adds the copies.
func (c *storeContents) newCopyList() CopyList {
	list := CopyList{Copies: []Copy{}, Problems: []string{}}
	for _, p := range c.problems {
		list.Problems = append(list.Problems, p.Error)
	}
	return list
}

// readStores lists the selected copies.
//
// A store whose directory does not exist is a problem if the ledger shows that the store
// has been used, because its copies are then lost. If mustExist is set, it is also a
// problem if there is no ledger or the filter names the store, and otherwise a warning:
// the first copy creates the directory, so a new installation has none. With mustExist, a
// needed copy that no store has is a problem too.
func (s *Service) readStores(ctx context.Context, filter CopyFilter, mustExist bool) (storeContents, error) {
	contents := storeContents{targets: []mq.Target{{}}}
	config, err := s.LoadConfig()
	if err != nil {
		return contents, err
	}
	stores, err := newStores(config, false /* noRateLimit */)
	if err != nil {
		return contents, err
	}
	storeNames := slices.Sorted(maps.Keys(stores))
	if filter.Store != "" {
		if len(storeNames) == 0 {
			return contents, InvalidErrorf("--store %q: no store is configured", filter.Store)
		}
		if !slices.Contains(storeNames, filter.Store) {
			return contents, InvalidErrorf("--store %q is not one of %s", filter.Store, strings.Join(storeNames, ", "))
		}
		storeNames = []string{filter.Store}
	}
	if len(filter.Targets) > 0 {
		targets, err := s.resolveTargets(ctx, config, filter.Source, filter.Targets)
		if err != nil {
			return contents, err
		}
		contents.targets = targets.list
	}
	state := run.AgentState{Ledger: s.openOptionalLedger(ctx), Stores: stores}
	defer s.CloseLedger(state.Ledger)
	checkExists := func(catalog store.Catalog) error {
		if !mustExist {
			return nil
		}
		absentErr := catalog.CheckExists(ctx, "")
		if absentErr == nil || state.Ledger == nil || filter.Store != "" {
			return absentErr
		}
		if state.CheckStore(ctx, catalog.Name(), mq.Target{}) == nil {
			s.Log.Warn("store not verified: the ledger records no copy in it", "store", catalog.Name(), "err", absentErr)
		}
		return nil
	}
	err = s.listCopies(ctx, &contents, state, storeNames, checkExists)
	if err == nil && mustExist {
		contents.addMissingCopies(ctx, state, storeNames)
	}
	return contents, err
}

// listCopies adds to contents the copies of its targets in the named stores. A missing
// store is a problem if the ledger shows that it has been used, or if the optional
// checkExists returns an error.
func (s *Service) listCopies(ctx context.Context, contents *storeContents, state run.AgentState, storeNames []string, checkExists func(store.Catalog) error) error {
	for _, name := range storeNames {
		catalog, ok := state.Stores[name].(store.Catalog)
		if !ok {
			s.Log.Info("cannot list an external store: the site manages its copies", "store", name)
			continue
		}
		var absentErr error
		if checkExists != nil {
			absentErr = checkExists(catalog)
		}
		listed := make(map[string]bool) // targets of the same name have one list of copies
		for _, target := range contents.targets {
			contents.addProblem(name, target.Name, cmp.Or(state.CheckStore(ctx, name, target), absentErr))
			if listed[target.ManagerName()] {
				continue
			}
			listed[target.ManagerName()] = true
			for e, err := range catalog.Entries(ctx, target.ManagerName()) {
				contents.addProblem(name, target.Name, err)
				if err == nil {
					contents.entries = append(contents.entries, storeEntry{e, catalog, cmp.Or(target.Name, e.Manifest.QueueManager)})
				}
			}
		}
	}
	sortOldestFirst(contents.entries)
	return ctx.Err()
}

// sortOldestFirst sorts copies in the order in which their segments were written.
// Receivers are sorted by attach time. Extents of the same log are sorted by number,
// allowing for numbers that wrap around. Different logs are ordered by the time at which
// their first copy was made.
func sortOldestFirst(entries []storeEntry) {
	type logID struct{ queueManager, incarnation string }
	logOf := func(e storeEntry) logID { return logID{e.Manifest.QueueManager, e.Manifest.Incarnation} }
	firstCopied := make(map[logID]storeEntry)
	for _, e := range entries {
		if other, ok := firstCopied[logOf(e)]; !ok || e.Manifest.Created.Before(other.Manifest.Created) {
			firstCopied[logOf(e)] = e
		}
	}
	// extentOffset returns the distance of an extent from the first copied extent of its
	// log.
	extentOffset := func(e storeEntry) int {
		_, base, baseErr := mq.ParseExtent(firstCopied[logOf(e)].Manifest.Segment)
		_, number, err := mq.ParseExtent(e.Manifest.Segment)
		if baseErr != nil || err != nil {
			return 0
		}
		return mq.ExtentDistance(base, number)
	}
	slices.SortStableFunc(entries, func(x, y storeEntry) int {
		// Only receivers have an attach time (Opened). The other criteria are for
		// extents.
		order := strings.Compare(x.Manifest.Opened, y.Manifest.Opened)
		if order != 0 || x.Manifest.Opened != "" {
			return order
		}
		return cmp.Or(
			firstCopied[logOf(x)].Manifest.Created.Compare(firstCopied[logOf(y)].Manifest.Created),
			strings.Compare(x.Manifest.QueueManager, y.Manifest.QueueManager),
			strings.Compare(x.Manifest.Incarnation, y.Manifest.Incarnation),
			cmp.Compare(extentOffset(x), extentOffset(y)),
			x.Manifest.Created.Compare(y.Manifest.Created),
		)
	})
}

// VerifyCopies is like [Service.VerifyCopies] for the session's targets. Problems also lists
// the copies that failed.
func (s *Session) VerifyCopies(ctx context.Context, only string) (CopyList, error) {
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.state.Stores)), func(name string) bool { return only != "" && name != only })
	contents := storeContents{targets: s.targets.list}
	if err := s.listCopies(ctx, &contents, s.state, names, nil); err != nil {
		return CopyList{}, err
	}
	contents.addMissingCopies(ctx, s.state, names)
	list, err := s.verifyContents(ctx, &contents)
	if err == nil {
		s.replaceAlarms(ctx, contents.verificationAlarms(only))
		list.Problems = contents.newCopyList().Problems
	}
	return list, err
}
