// Package querycache lets several readers share the responses of one target, and rejects
// any query that is not read-only.
package querycache

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
)

// Cache holds the responses of one target, so that several policies are planned from the
// same data. Each reader has its own [View]. When a view sends a query for the nth time,
// it gets the nth cached response to that query. The query goes to the target only if the
// cache has no such response yet. The queries of [queries.DescribesQueues] are sent only once.
type Cache struct {
	source mq.Querier

	mu      sync.Mutex // guards entries, and the fields newest, waited, unanswered and refused of each View
	entries map[mq.Query]*entry
}

// entry holds the responses to one query, in the order received.
type entry struct {
	lock      *semaphore.Weighted // guards responses; unlike a mutex, it honours a context
	responses []cachedResponse
}

type cachedResponse struct {
	response mq.Response
	err      error
}

// New returns an empty cache of the responses from source.
func New(source mq.Querier) *Cache {
	return &Cache{source: source, entries: make(map[mq.Query]*entry)}
}

// Source returns the querier that new queries are sent to.
func (c *Cache) Source() mq.Querier { return c.source }

// SetSource replaces the source and keeps the responses. No query may be in flight.
func (c *Cache) SetSource(source mq.Querier) { c.source = source }

// Forget removes the responses to the queries that isOutdated selects. It gets their text as
// [classify.Fold] returns it. No view may be in use.
func (c *Cache) Forget(isOutdated func(mq.Query) bool) {
	maps.DeleteFunc(c.entries, func(q mq.Query, _ *entry) bool {
		q.Text = classify.Fold(q.Text)
		return isOutdated(q)
	})
}

// entryFor returns the entry for a query, and creates it if necessary. MQSC commands
// that differ only in case or white space share an entry, unless they quote a name. Elsewhere case
// matters: the failure to list /VAR/MQM/ERRORS must not be the response about /var/mqm/errors.
func (c *Cache) entryFor(q mq.Query) *entry {
	if q.Language == mq.MQSC && !strings.Contains(q.Text, "'") {
		q.Text = classify.Fold(q.Text)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.entries[q] == nil {
		c.entries[q] = &entry{lock: semaphore.NewWeighted(1)}
	}
	return c.entries[q]
}

// View returns a querier that replays the cache from the beginning.
func (c *Cache) View() *View {
	return &View{cache: c, lock: semaphore.NewWeighted(1), replayed: make(map[*entry]int)}
}

// Live returns a view that sends every query to the target, and keeps no response. It is for a
// script, which may compare two readings, or wait for a change.
func (c *Cache) Live() *View {
	view := c.View()
	view.isLive = true
	return view
}

// Latest returns a querier that repeats the newest cached response to a query. It asks the target
// only if there is none.
func (c *Cache) Latest() mq.Querier { return latestQuerier{c} }

type latestQuerier struct{ cache *Cache }

func (l latestQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	view := l.cache.View()
	e := l.cache.entryFor(q)
	if err := e.lock.Acquire(ctx, 1); err != nil {
		return mq.Response{}, err
	}
	view.replayed[e] = max(len(e.responses)-1, 0)
	e.lock.Release(1)
	return view.Query(ctx, q)
}

// View is one reader's position in a [Cache]. It rejects any query that is not read-only.
type View struct {
	cache      *Cache
	isLive     bool                // see [Cache.Live]
	lock       *semaphore.Weighted // guards replayed
	replayed   map[*entry]int      // how many of each entry's responses this view has returned
	newest     time.Time           // see Newest
	waited     time.Duration       // see Waited
	unanswered []string            // see Unanswered
	refused    []string            // see Refusals
}

// Cache returns the cache that v reads.
func (v *View) Cache() *Cache { return v.cache }

// Query returns the next cached response to q, or queries the target.
func (v *View) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	c := v.cache
	if refused := checkReadOnly(q); refused != nil {
		v.RecordRefusal(refused)
		return mq.Response{}, refused
	}
	start := time.Now()
	cached := v.next(ctx, q)
	c.mu.Lock()
	defer c.mu.Unlock()
	v.waited += time.Since(start)
	if cached.err == nil && cached.response.At.After(v.newest) {
		v.newest = cached.response.At
	}
	// A query that needs another connection is reported as finding.CheckSkipped instead.
	isOptional := q.IsOptional() || queries.IsOptional(q)
	if e, ok := errors.AsType[*mq.NoResponseError](cached.err); ok && e.Needs == "" && !isOptional && !slices.Contains(v.unanswered, q.String()) {
		v.unanswered = append(v.unanswered, q.String())
	}
	return cached.response, cached.err
}

// next returns the view's next response to q. A view has one query in flight at a time,
// to limit the load on the target, and the same query is never in flight twice.
// Different queries from different views run concurrently, so that no plugin spends its
// timeout waiting for another.
func (v *View) next(ctx context.Context, q mq.Query) cachedResponse {
	if err := v.lock.Acquire(ctx, 1); err != nil {
		return cachedResponse{err: err}
	}
	defer v.lock.Release(1)
	if v.isLive {
		response, err := v.cache.source.Query(ctx, q)
		return cachedResponse{response, err}
	}
	e := v.cache.entryFor(q)
	if err := e.lock.Acquire(ctx, 1); err != nil {
		return cachedResponse{err: err}
	}
	defer e.lock.Release(1)
	n := v.replayed[e]
	if n == len(e.responses) {
		response, err := v.cache.source.Query(ctx, q)
		if ctx.Err() != nil {
			return cachedResponse{response, err} // not the target's response, so do not cache it
		}
		e.responses = append(e.responses, cachedResponse{response, err})
	}
	if !queries.DescribesQueues(q) {
		v.replayed[e]++
	}
	return e.responses[n]
}

// checkReadOnly rejects a query that is unknown or not a display command.
func checkReadOnly(q mq.Query) *mq.RefusedError {
	class, _, err := classify.Classify(q.Language, q.Text)
	switch {
	case err != nil:
		return &mq.RefusedError{Query: q, Reason: err.Error()}
	case class != classify.Display:
		return &mq.RefusedError{Query: q, Reason: "it is a " + class.String() + ", not a display"}
	}
	return nil
}

// RecordRefusal records a query that was rejected without being sent.
func (v *View) RecordRefusal(r *mq.RefusedError) {
	v.cache.mu.Lock()
	defer v.cache.mu.Unlock()
	v.refused = append(v.refused, r.Error())
}

// Refusals returns the errors of the rejected queries.
func (v *View) Refusals() []string {
	v.cache.mu.Lock()
	defer v.cache.mu.Unlock()
	return slices.Clone(v.refused)
}

// Newest returns the time of the latest response by the responding system's clock, or
// zero if no response had a time.
func (v *View) Newest() time.Time {
	v.cache.mu.Lock()
	defer v.cache.mu.Unlock()
	return v.newest
}

// Waited returns the time that the queries took.
func (v *View) Waited() time.Duration {
	v.cache.mu.Lock()
	defer v.cache.mu.Unlock()
	return v.waited
}

// Unanswered returns the queries that had no response, in order.
func (v *View) Unanswered() []string {
	v.cache.mu.Lock()
	defer v.cache.mu.Unlock()
	return slices.Clone(v.unanswered)
}

// Once returns a querier that sends each query only once, whatever its language.
func Once(source mq.Querier) mq.Querier { return onceQuerier{New(source)} }

type onceQuerier struct{ cache *Cache }

func (o onceQuerier) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	first := o.cache.View().next(ctx, q)
	return first.response, first.err
}
