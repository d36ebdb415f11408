package web

import (
	"context"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/agent/internal/drivers"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/storeadmin"
)

const (
	maxPoints = 30 // a queue-sharing group has one for each page set and structure
	// storeWait is how long a page waits for the stores.
	storeWait = 3 * time.Second
	// listingTimeout limits a listing, and how long its result waits for a request.
	listingTimeout = 5 * time.Minute
)

// restoreData is what can be restored of a target.
type restoreData struct {
	RecoveryPoints *recoveryPoints                   `json:"recovery_points,omitempty"`
	Stores         []storeadmin.Contents             `json:"stores,omitempty"`
	Versions       []storeadmin.ConfigurationVersion `json:"configuration_versions,omitempty"` // newest first
}

type recoveryPoints struct {
	Run         string         `json:"run"` // that observed them
	Started     time.Time      `json:"started"`
	SimulatedAt time.Time      `json:"-"`
	Points      []record.Point `json:"points"`
	Omitted     int            `json:"omitted,omitempty"`
}

// HasCopies reports whether a store has copies of the log.
func (d restoreData) HasCopies() bool {
	return slices.ContainsFunc(d.Stores, func(s storeadmin.Contents) bool { return len(s.Copies) > 0 })
}

// HasVersionOf reports whether one of the versions was saved by a run.
func (d restoreData) HasVersionOf(run string) bool {
	return slices.ContainsFunc(d.Versions, func(v storeadmin.ConfigurationVersion) bool { return v.Run == run })
}

// restorable takes the recovery points from the first of the runs that has any.
func (h *handler) restorable(ctx context.Context, target *fleet.Target, runs []*fleet.Run) restoreData {
	var data restoreData
	for _, r := range runs {
		if shown := min(len(r.Points), maxPoints); shown > 0 {
			data.RecoveryPoints = &recoveryPoints{Run: r.ID, Started: r.Started, SimulatedAt: r.SimulatedAt, Points: r.Points[:shown], Omitted: len(r.Points) - shown}
			break
		}
	}
	if drivers.TraitsOf(target.Platform).Migrates {
		return data
	}
	data.Stores = h.stores.read(ctx, h.daemon.StoreNames(), target.Name)
	for _, s := range data.Stores {
		data.Versions = append(data.Versions, s.Versions...)
	}
	slices.SortFunc(data.Versions, func(a, b storeadmin.ConfigurationVersion) int { return b.Compare(a) })
	return data
}

type listFunc func(ctx context.Context, store, target string) storeadmin.Contents

// storeReader lists stores in the background, because a network file system can hang for ever and
// a large bucket takes minutes. A result that comes too late for one request serves the next.
type storeReader struct {
	list listFunc

	mu       sync.Mutex
	listings map[listingKey]*listing        // those that no page has shown yet
	turns    map[string]*semaphore.Weighted // by store; one listing at a time limits memory and hung threads
}

type listingKey struct{ store, target string }

type listing struct {
	expires  time.Time
	done     chan struct{}
	contents storeadmin.Contents
}

func newStoreReader(list listFunc) *storeReader {
	return &storeReader{list: list, listings: map[listingKey]*listing{}, turns: map[string]*semaphore.Weighted{}}
}

func (r *storeReader) read(ctx context.Context, stores []string, target string) []storeadmin.Contents {
	ctx, cancel := context.WithTimeout(ctx, storeWait)
	defer cancel()
	results := make([]storeadmin.Contents, len(stores))
	var waiting sync.WaitGroup
	for i, store := range stores {
		key := listingKey{store, target}
		l := r.start(ctx, key)
		waiting.Go(func() {
			select {
			case <-l.done:
				results[i] = l.contents
				r.mu.Lock()
				defer r.mu.Unlock()
				delete(r.listings, key)
			case <-ctx.Done():
				results[i] = unanswered(store)
			}
		})
	}
	waiting.Wait()
	return results
}

func unanswered(store string) storeadmin.Contents {
	return storeadmin.Contents{Name: store, Problem: "it has not answered yet; load this page again"}
}

// start returns the pending listing, or a new one.
func (r *storeReader) start(ctx context.Context, key listingKey) *listing {
	r.mu.Lock()
	defer r.mu.Unlock()
	if l := r.listings[key]; l != nil && time.Now().Before(l.expires) {
		return l
	}
	if r.turns[key.store] == nil {
		r.turns[key.store] = semaphore.NewWeighted(1)
	}
	turn := r.turns[key.store]
	l := &listing{expires: time.Now().Add(listingTimeout), done: make(chan struct{}), contents: unanswered(key.store)}
	r.listings[key] = l
	go func() {
		defer close(l.done)
		ctx, cancel := context.WithDeadline(context.WithoutCancel(ctx), l.expires)
		defer cancel()
		if turn.Acquire(ctx, 1) == nil {
			defer turn.Release(1)
			l.contents = r.list(ctx, key.store, key.target)
		}
	}()
	return l
}
