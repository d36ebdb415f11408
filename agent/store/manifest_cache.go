package store

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/gob"
	"io"
	"maps"
	"os"
	"path/filepath"

	"github.com/mqhk/mqhk/agent/internal/cachefile"
)

// maxCacheBytes limits the manifests that are cached for one directory. It is enough for about 50,000.
const maxCacheBytes = 64 << 20

// manifestCache keeps the manifests of one directory of a bucket in a local file, so that a night
// does not fetch one object for each copy. A manifest is taken from the cache only if the bucket
// lists it in this run, with the same ETag, size and time. It is then checked like one that was
// fetched. The cache serves only listings, and it may be lost or damaged at any time.
type manifestCache struct {
	config     CacheConfig
	name       string
	manifests  map[string]cachedManifest // by key
	bytes      int
	hasChanged bool
}

// cachedManifest has exported fields for package gob.
type cachedManifest struct {
	Version  string
	Modified int64
	Text     []byte
}

// loadManifestCache returns an empty cache if the file is missing or damaged.
func loadManifestCache(ctx context.Context, location, dir string) *manifestCache {
	name := cachefile.Dir + "/manifests-" + shortDigest(location+"\x00"+dir) + ".gz"
	c := &manifestCache{name: name, manifests: map[string]cachedManifest{}}
	if memory := memoryOf(ctx); memory != nil {
		c.config = memory.cache
	}
	if c.config.StateDir == "" {
		return c
	}
	if err := c.read(); err != nil {
		clear(c.manifests)
	}
	for _, m := range c.manifests {
		c.bytes += len(m.Text)
	}
	return c
}

func (c *manifestCache) read() error {
	f, err := os.Open(filepath.Join(c.config.StateDir, c.name))
	if err != nil {
		return err
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	data, err := io.ReadAll(z) // reading to the end checks the CRC
	if err != nil {
		return err
	}
	return gob.NewDecoder(bytes.NewReader(data)).Decode(&c.manifests)
}

// get returns the text of a listed manifest, or nil.
func (c *manifestCache) get(object Object) []byte {
	m := c.manifests[object.Key]
	if object.MayBeOffline || object.state() != (fileState{size: int64(len(m.Text)), modified: m.Modified, version: m.Version}) {
		return nil
	}
	return m.Text
}

// add caches a manifest, unless it is damaged: that may have happened on the way, and must not last.
func (c *manifestCache) add(object Object, text []byte) {
	if !c.config.IsWritable || c.config.StateDir == "" || c.bytes+len(text) > maxCacheBytes || object.Version == "" || c.get(object) != nil {
		return
	}
	if _, err := parseManifest(text, nil); err != nil {
		return
	}
	c.bytes += len(text) - len(c.manifests[object.Key].Text)
	c.manifests[object.Key] = cachedManifest{Version: object.Version, Modified: object.state().modified, Text: text}
	c.hasChanged = true
}

// save writes the manifests that may still exist. After an error, the next run only fetches more.
func (c *manifestCache) save(mayExist func(key string) bool) {
	count := len(c.manifests)
	maps.DeleteFunc(c.manifests, func(key string, _ cachedManifest) bool { return !mayExist(key) })
	if !c.config.IsWritable || !c.hasChanged && len(c.manifests) == count {
		return
	}
	var data bytes.Buffer
	z := gzip.NewWriter(&data)
	if gob.NewEncoder(z).Encode(c.manifests) != nil || z.Close() != nil {
		return
	}
	_ = cachefile.Write(c.config.StateDir, c.name, data.Bytes())
}
