package storeadmin

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// CopyList is a list of copies, oldest first.
type CopyList struct {
	Copies    []Copy   `json:"copies"`
	Documents []Copy   `json:"documents"` // the versions of documents
	Problems  []string `json:"problems"`  // missing stores or copies, and unreadable manifests

	Causes map[string]store.Cause `json:"-"` // of each of the problems

	Damaged    bool `json:"-"` // there are problems, or a verification found a damaged copy
	Incomplete bool `json:"-"` // a verification could not check a copy

	Alarms []ledger.Alarm `json:"-"` // the first failure of each code, store and target

	saved        []ledger.SavedVersion  // the configurations that the ledger records
	badManifests []*store.ManifestError // of documents
}

// Copy is the copy of a segment, or a version of a document, in a store.
type Copy struct {
	Store string `json:"store"`
	store.Manifest
	Problem         string    `json:"problem,omitempty"`         // empty if the copy is intact
	DeleteAfter     time.Time `json:"delete_after,omitzero"`     // if a prune has marked the copy, the end of its grace period
	Unauthenticated bool      `json:"unauthenticated,omitempty"` // it awaits adoption
	Offline         bool      `json:"offline,omitempty"`         // it must be retrieved, as from Glacier, before it can be read

	Cause store.Cause `json:"-"` // of Problem

	problem     error // from the listing, or from the verification
	isConfirmed bool
	stored      recovery.Copy
	catalog     verifier
	target      string // the label that selected the copy, or else the name of its queue manager
}

// verifier is a [store.Catalog] or [store.Documents].
type verifier interface {
	Name() string
	Verify(context.Context, recovery.Copy) error
	Adopt(context.Context, recovery.Copy) error
	CheckExists(ctx context.Context, queueManager string) error
}

func newCopy(catalog verifier, e store.Entry, target string) Copy {
	c := Copy{
		Store: catalog.Name(), Manifest: e.Manifest, DeleteAfter: e.DeleteAfter, Unauthenticated: e.Unauthenticated, Offline: e.Copy.Offline,
		problem: e.Problem, isConfirmed: e.Confirmed, stored: e.Copy, catalog: catalog, target: target,
	}
	if e.Problem != nil {
		c.Problem = e.Problem.Error()
		c.Cause = store.CauseOf(c.Store, e.Problem)
	}
	return c
}

func (l *CopyList) addAlarm(code finding.Code, storeName, target string, err error) {
	if slices.ContainsFunc(l.Alarms, func(a ledger.Alarm) bool { return a.Code == code && a.Target == target && a.Store == storeName }) {
		return
	}
	alarm := ledger.Alarm{Command: ledger.VerifyCommand, Code: code, Target: target, Store: storeName, Error: err.Error()}
	if code != finding.TaskFailed { // its object is the operation
		alarm.Object = storeName
	}
	l.Alarms = append(l.Alarms, alarm)
}

// errNoCopy means that a copy was removed together with its manifest.
var errNoCopy = errors.New("no store has a copy")

// addProblem records an error of a listing, if there is one.
func (l *CopyList) addProblem(storeName, target string, err error) {
	if err == nil {
		return
	}
	if l.Causes == nil {
		l.Causes = map[string]store.Cause{}
	}
	l.Problems = append(l.Problems, err.Error())
	l.Causes[err.Error()] = store.CauseOf(storeName, err)
	l.Damaged = true
	code := finding.StoreUnreadable
	if errors.Is(err, errNoCopy) || errors.Is(err, operation.ErrVersionLost) || isDamage(err) {
		code = finding.CopyDamaged
	}
	l.addAlarm(code, storeName, target, err)
}

// catalogs returns the stores that can be listed: all, or only the named one.
func (s Stores) catalogs(only string) (list []store.Catalog) {
	for _, name := range slices.Sorted(maps.Keys(s.ByName)) {
		if catalog, ok := s.ByName[name].(store.Catalog); ok && (only == "" || name == only) {
			list = append(list, catalog)
		}
	}
	return list
}

// documentStores is like catalogs, and includes the state store.
func (s Stores) documentStores(only string) (list []*store.Documents) {
	if s.State != nil && (only == "" || only == StateStoreName) {
		list = append(list, s.State)
	}
	for _, catalog := range s.catalogs(only) {
		list = append(list, catalog.Documents())
	}
	return list
}

// Names returns the names of the stores that can be listed, including the state store.
func (s Stores) Names() []string {
	var names []string
	for _, documents := range s.documentStores("") {
		names = append(names, documents.Name())
	}
	return names
}

// List lists the copies and documents in all stores, or only in the named one.
func (s Stores) List(ctx context.Context, only string) CopyList {
	list := s.listSegments(ctx, only)
	s.addDocuments(ctx, &list, only)
	s.addLostConfigurations(ctx, &list, only)
	return list
}

// listSegments lists the targets' copies. A missing store is a problem if the ledger shows
// that it has been used.
func (s Stores) listSegments(ctx context.Context, only string) CopyList {
	list := CopyList{Copies: []Copy{}, Documents: []Copy{}, Problems: []string{}}
	for _, catalog := range s.catalogs(only) {
		listed := make(map[string]bool) // targets of the same name have one list of copies
		for _, target := range s.Targets {
			if !s.Reads.Selects(ctx, target, catalog.Name()) {
				continue
			}
			list.addProblem(catalog.Name(), target.Name, operation.CheckStore(ctx, s.Ledger, s.ByName, catalog.Name(), target))
			if listed[target.ManagerName()] {
				continue
			}
			listed[target.ManagerName()] = true
			for e, err := range catalog.Entries(ctx, target.ManagerName()) {
				if err != nil {
					list.addProblem(catalog.Name(), target.Name, err)
					continue
				}
				list.Copies = append(list.Copies, newCopy(catalog, e, cmp.Or(target.Name, e.Manifest.QueueManager)))
			}
		}
	}
	sortOldestFirst(list.Copies)
	return list
}

// sortOldestFirst sorts receivers by attach time, and extents by number, which may wrap
// around. Different logs are ordered by the time of their first copy.
func sortOldestFirst(copies []Copy) {
	logOf := func(c Copy) string { return c.QueueManager + " " + c.Incarnation }
	first := make(map[string]Copy)
	for _, c := range copies {
		if other, ok := first[logOf(c)]; !ok || c.Created.Before(other.Created) {
			first[logOf(c)] = c
		}
	}
	offset := func(c Copy) int {
		_, base, _ := mq.ParseExtent(first[logOf(c)].Segment) // both are 0 for receivers
		_, number, _ := mq.ParseExtent(c.Segment)
		return mq.ExtentDistance(base, number)
	}
	slices.SortStableFunc(copies, func(x, y Copy) int {
		if x.Opened != "" || y.Opened != "" {
			return cmp.Compare(x.Opened, y.Opened)
		}
		byLog := cmp.Or(first[logOf(x)].Created.Compare(first[logOf(y)].Created), cmp.Compare(logOf(x), logOf(y)))
		return cmp.Or(byLog, cmp.Compare(offset(x), offset(y)), x.Created.Compare(y.Created))
	})
}

// addDocuments adds the versions of the targets' documents to list, each document's oldest first.
func (s Stores) addDocuments(ctx context.Context, list *CopyList, only string) {
	list.saved = s.savedConfigurations(ctx) // first, because a run may add a version meanwhile
	for _, documents := range s.documentStores(only) {
		for _, target := range s.Targets {
			if documents != s.State && !s.Reads.Selects(ctx, target, documents.Name()) {
				continue
			}
			addProblem := func(err error) {
				if err != nil && !slices.Contains(list.Problems, err.Error()) { // listing the segments may have failed alike
					list.addProblem(documents.Name(), target.Name, err)
				}
			}
			if documents != s.State { // each host of a shared ledger has its own
				addProblem(operation.CheckDocuments(ctx, s.Ledger, documents, target))
			}
			for e, err := range documents.Entries(ctx, target.ManagerName()) {
				if bad, ok := errors.AsType[*store.ManifestError](err); ok {
					if list.isReplaced(documents.Name(), bad.Path) {
						continue
					}
					list.badManifests = append(list.badManifests, bad)
				}
				addProblem(err)
				if err == nil && (target.Name == "" || target.Name == e.Manifest.Document.Target) {
					list.Documents = append(list.Documents, newCopy(documents, e, e.Manifest.Document.Target))
				}
			}
		}
	}
	slices.SortFunc(list.Documents, func(a, b Copy) int {
		x, y := a.Document, b.Document
		return cmp.Or(cmp.Compare(a.Store, b.Store), cmp.Compare(x.Target, y.Target), cmp.Compare(x.Name, y.Name), cmp.Compare(x.QMID, y.QMID), cmp.Compare(x.Version, y.Version))
	})
}
