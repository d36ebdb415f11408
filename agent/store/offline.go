package store

import (
	"context"
	"errors"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/mqhk/mqhk/agent/internal/stall"
)

// ErrOffline reports that an object is in a storage class from which it must be retrieved before
// it can be read. The copy is not damaged.
var ErrOffline = errors.New("the object is in offline storage, such as GLACIER or DEEP_ARCHIVE, probably because of a lifecycle rule; " +
	"see docs/guides/stores.md#if-copies-are-offline")

// findOffline tries the objects whose storage class is suspect. The class alone proves nothing,
// because an object keeps it after an administrator has retrieved the object.
func (l *bucketListing) findOffline(ctx context.Context, names []string) (map[string]bool, error) {
	offline := map[string]bool{}
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentGets)
	for _, name := range names {
		object := l.objects[name]
		if !object.MayBeOffline {
			continue
		}
		group.Go(func() error {
			isOffline, err := l.storage.isOffline(ctx, object)
			mu.Lock()
			defer mu.Unlock()
			offline[name] = isOffline
			return err
		})
	}
	err := group.Wait()
	return offline, err
}

// offlineCacheTime is for how long the answer about an object is reused, because a run lists the store
// several times. An agent keeps its stores, and a retrieval or its expiry does not show in a listing.
const offlineCacheTime = 30 * time.Second

// offlineCache has the objects that were tried since a certain time.
type offlineCache struct {
	mu      sync.Mutex
	since   time.Time
	objects map[Object]bool
}

func (c *offlineCache) get(object Object) (isOffline, isKnown bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.since) > offlineCacheTime {
		c.since = time.Now()
		c.objects = map[Object]bool{}
	}
	isOffline, isKnown = c.objects[object]
	return isOffline, isKnown
}

func (c *offlineCache) set(object Object, isOffline bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.objects[object] = isOffline
}

// isOffline tries to open an object. Any refusal counts, so that one object cannot fail a listing.
func (b *bucketStorage) isOffline(ctx context.Context, object Object) (bool, error) {
	if isOffline, isKnown := b.offline.get(object); isKnown {
		return isOffline, nil
	}
	body, err := b.bucket.Get(ctx, object.Key)
	if err != nil && (ctx.Err() != nil || errors.Is(err, stall.ErrHung)) { // it says nothing about the object
		return false, err
	}
	stall.Progress(ctx)
	if err == nil {
		_ = body.Close() // the response has shown that it can be read
	}
	b.offline.set(object, err != nil)
	return err != nil, nil
}
