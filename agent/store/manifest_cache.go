package store

import (
	"bytes"
	"compress/gzip"
	"encoding/gob"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"github.com/mqhk/mqhk/agent/internal/cachefile"
)

// maxCacheBytes limits the manifests that are cached for one directory. It is enough for about 50,000.
const maxCacheBytes = 64 << 20

// samplesPerKey is how many of the cached manifests of one KMS key a run fetches nevertheless.
const samplesPerKey = 32

// manifestCache keeps the manifests of one directory of a bucket in a local file, so that a night
// does not fetch one object for each copy. A manifest is taken from the cache only if the bucket
// lists it in this run, with the same ETag, size and time. It is then checked like one that was
// fetched. The cache serves only listings, and it may be lost or damaged at any time.
type manifestCache struct {
	memory     *memory // may be nil
	config     CacheConfig
	name       string
	manifests  map[string]cachedManifest // by key
	samples    map[string]bool           // the keys that are fetched although they are cached
	bytes      int
	hasChanged bool
}

// cachedManifest has exported fields for package gob.
type cachedManifest struct {
	Version  string
	Modified int64
	KMSKey   string
	Text     []byte
}

// cacheName returns the file for one directory of a bucket, relative to the state directory.
func cacheName(location, dir string) string {
	return cachefile.Dir + "/manifests-" + shortDigest(location+"\x00"+dir) + ".gz"
}

// loadManifestCache returns an empty cache if the file is missing or damaged.
func loadManifestCache(m *memory, name string) *manifestCache {
	c := &manifestCache{memory: m, name: name, manifests: map[string]cachedManifest{}, samples: map[string]bool{}}
	if m != nil {
		c.config = m.cache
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

// chooseSamples picks some of the listed manifests of each KMS key, evenly spread from the first to the last.
// A bucket still lists what it refuses to read, as after a permission or one of its keys was withdrawn.
func (c *manifestCache) chooseSamples(listed map[string]Object) {
	if c.config.ReadsCopies {
		return
	}
	byKMSKey := map[string][]string{}
	for key, m := range c.manifests {
		if c.get(listed[key]) != nil {
			byKMSKey[m.KMSKey] = append(byKMSKey[m.KMSKey], key)
		}
	}
	for _, keys := range byKMSKey {
		slices.Sort(keys)
		for i := range samplesPerKey {
			c.samples[keys[i*(len(keys)-1)/(samplesPerKey-1)]] = true
		}
	}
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
func (c *manifestCache) add(object Object, text []byte, kmsKey string) {
	if !c.config.IsWritable || c.config.StateDir == "" || c.bytes+len(text) > maxCacheBytes || object.Version == "" {
		return
	}
	if c.get(object) != nil && c.manifests[object.Key].KMSKey == kmsKey {
		return
	}
	if _, err := parseManifest(text, nil); err != nil {
		return
	}
	c.bytes += len(text) - len(c.manifests[object.Key].Text)
	c.manifests[object.Key] = cachedManifest{Version: object.Version, Modified: object.state().modified, KMSKey: kmsKey, Text: text}
	c.hasChanged = true
}

// save writes the manifests that may still exist. After an error, the next run only fetches more.
func (c *manifestCache) save(mayExist func(key string) bool) {
	count := len(c.manifests)
	maps.DeleteFunc(c.manifests, func(key string, _ cachedManifest) bool { return !mayExist(key) })
	if !c.config.IsWritable || c.memory.isDiscarded(c.name) || !c.hasChanged && len(c.manifests) == count {
		return
	}
	var data bytes.Buffer
	z := gzip.NewWriter(&data)
	if gob.NewEncoder(z).Encode(c.manifests) != nil || z.Close() != nil {
		return
	}
	_ = cachefile.Write(c.config.StateDir, c.name, data.Bytes())
}
