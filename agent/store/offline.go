package store

import (
	"context"
	"errors"
	"io/fs"
	"sync"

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

// isOffline asks the bucket once for each object, because a run lists the store several times.
func (b *bucketStorage) isOffline(ctx context.Context, object Object) (bool, error) {
	b.mu.Lock()
	isOffline, isKnown := b.offline[object]
	b.mu.Unlock()
	if isKnown {
		return isOffline, nil
	}
	body, _, err := b.bucket.Get(ctx, object.Key)
	stall.Progress(ctx)
	switch {
	case err == nil:
		_ = body.Close() // the response has shown that it can be read
	case !errors.Is(err, ErrOffline) && !errors.Is(err, fs.ErrNotExist):
		return false, err
	}
	isOffline = errors.Is(err, ErrOffline)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.offline[object] = isOffline
	return isOffline, nil
}
