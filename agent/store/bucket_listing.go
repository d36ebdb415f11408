package store

import (
	"context"
	"errors"
	"io/fs"
	"sync"

	"golang.org/x/sync/errgroup"
)

// maxConcurrentGets is how many manifests one listing fetches at a time.
const maxConcurrentGets = 16

// bucketListing is the [listing] of one directory of a bucket. A listing is not atomic, so
// it asks the bucket about anything that it lacks.
type bucketListing struct {
	storage   *bucketStorage
	dir, from string
	objects   map[string]Object
	manifests map[string][]byte // the last that were prefetched
	cache     *manifestCache    // nil until a manifest is needed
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

func (l *bucketListing) prefetch(ctx context.Context, names []string) error {
	if l.cache == nil && len(names) > 0 {
		l.cache = loadManifestCache(memoryOf(ctx), cacheName(l.storage.bucket.Location(), l.dir))
		l.cache.chooseSamples(l.objects)
	}
	l.manifests = make(map[string][]byte, len(names))
	var missing []Object
	for _, name := range names {
		object, isListed := l.objects[name]
		if text := l.cache.get(object); text != nil && !l.cache.samples[name] {
			l.manifests[name] = text
		} else if isListed && object.Size <= maxPrefetchBytes {
			missing = append(missing, object)
		}
	}
	var mu sync.Mutex
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(maxConcurrentGets)
	for _, object := range missing {
		group.Go(func() error {
			text, kmsKey, err := l.fetch(ctx, object.Key)
			if errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrBadManifest) || errors.Is(err, ErrOffline) || len(text) > maxPrefetchBytes {
				return nil // read again, and reported, in its turn
			}
			if err != nil {
				return err
			}
			mu.Lock()
			defer mu.Unlock()
			l.manifests[object.Key] = text
			l.cache.add(object, text, kmsKey)
			return nil
		})
	}
	return group.Wait()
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
	if text := l.manifests[name]; text != nil {
		return text, nil
	}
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
