package store

import (
	"context"
	"errors"
	"io/fs"
	"sync"

	"golang.org/x/sync/errgroup"
)

// maxConcurrentGets is how many objects one batch of a listing fetches at a time.
const maxConcurrentGets = 8

// bucketListing is the [listing] of one directory of a bucket. A listing is not atomic, so
// it asks the bucket about anything that it lacks.
type bucketListing struct {
	storage   *bucketStorage
	dir, from string
	objects   map[string]Object

	mu    sync.Mutex     // guards the cache, and the results of prefetch
	cache *manifestCache // nil until a manifest is needed
}

// state is zero if the server gives objects no version.
func (o Object) state() fileState {
	if o.Version == "" {
		return fileState{}
	}
	return fileState{size: o.Size, modified: o.Modified.UnixNano(), version: o.Version}
}

func (l *bucketListing) states(_ context.Context, names []string) ([]fileState, error) {
	states := make([]fileState, len(names))
	for i, name := range names {
		states[i] = l.objects[name].state()
	}
	return states, nil
}

// cached returns the named manifests that the cache has, and those that are worth fetching together.
func (l *bucketListing) cached(ctx context.Context, names []string) (manifests map[string][]byte, missing []Object) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cache == nil && len(names) > 0 {
		l.cache = loadManifestCache(memoryOf(ctx), cacheName(l.storage.bucket.Location(), l.dir))
		l.cache.chooseSamples(l.objects)
	}
	manifests = make(map[string][]byte, len(names))
	for _, name := range names {
		object, isListed := l.objects[name]
		if text := l.cache.get(object); text != nil && !l.cache.samples[name] {
			manifests[name] = text
		} else if isListed && object.Size <= maxPrefetchBytes {
			missing = append(missing, object)
		}
	}
	return manifests, missing
}

func (l *bucketListing) prefetch(ctx context.Context, names []string) (map[string][]byte, error) {
	manifests, missing := l.cached(ctx, names)
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentGets)
	for _, object := range missing {
		group.Go(func() error {
			text, kmsKey, err := l.fetch(ctx, object.Key)
			if errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrBadManifest) || errors.Is(err, ErrOffline) || len(text) > maxPrefetchBytes {
				return nil // read again, and reported, in its turn
			}
			if errors.Is(err, ErrRefused) && memoryOf(ctx).readsCopies() {
				return nil // likewise
			}
			if err != nil {
				return err
			}
			l.mu.Lock()
			defer l.mu.Unlock()
			manifests[object.Key] = text
			l.cache.add(object, text, kmsKey)
			return nil
		})
	}
	err := group.Wait()
	return manifests, err
}

func (l *bucketListing) fetch(ctx context.Context, key string) (text []byte, kmsKey string, err error) {
	download, err := l.storage.get(ctx, key)
	if err != nil {
		return nil, "", err
	}
	text, err = readManifestFile(storedFile{ReadCloser: download.ReadCloser, size: download.Size})
	return text, download.KMSKey, err
}

func (l *bucketListing) readManifest(ctx context.Context, name string) ([]byte, error) {
	return l.storage.readManifest(ctx, name)
}

func (l *bucketListing) size(ctx context.Context, name string) (int64, error) {
	if object, ok := l.objects[name]; ok {
		return object.Size, nil
	}
	return l.storage.size(ctx, name)
}

func (l *bucketListing) end() {
	if l.cache == nil {
		return
	}
	l.cache.save(func(key string) bool {
		_, isListed := l.objects[key]
		return isListed || key < l.dir+"/"+l.from
	})
}
