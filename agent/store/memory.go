package store

import (
	"context"
	"os"
	"path/filepath"
	"sync"
)

// maxRememberedBytes limits the manifests that one run remembers, by the size of their files.
const maxRememberedBytes = 64 << 20

// CacheConfig says where the manifests of buckets are kept between runs; see [manifestCache].
type CacheConfig struct {
	StateDir   string // empty for no cache
	IsWritable bool
	// ReadsCopies is for a restore or a verification, which find out for themselves what can be read. Their
	// listings take no samples, and report [ErrRefused] only after all copies that are not refused.
	ReadsCopies bool
}

// Remember returns a context in which listings read each manifest only once, because a run lists a
// store about ten times. A later listing still looks up both files of every copy, and reads a
// manifest again if it has changed. All other operations, such as Verify and Prune, always read the
// manifest. The context must not outlast a run, so that the next run notices a manifest that has
// decayed. A context that already remembers is returned unchanged.
func Remember(ctx context.Context, cache CacheConfig) context.Context {
	if memoryOf(ctx) != nil {
		return ctx
	}
	return context.WithValue(ctx, memoryKey{}, &memory{cache: cache, copies: map[copyKey]listedCopy{}, discarded: map[string]bool{}})
}

type memoryKey struct{}

func memoryOf(ctx context.Context) *memory {
	m, _ := ctx.Value(memoryKey{}).(*memory)
	return m
}

// memory has the copies that one run has listed. A nil memory keeps nothing.
type memory struct {
	cache CacheConfig

	mu        sync.Mutex
	copies    map[copyKey]listedCopy
	bytes     int
	discarded map[string]bool // the names of cache files that this run must not write again
}

type copyKey struct {
	storage storage
	path    string
}

// recall fills in c, if a manifest with its path and state is known.
func (m *memory) recall(s storage, c *listedCopy) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	known, ok := m.copies[copyKey{s, c.path}]
	if !ok || known.state != c.state || c.state == (fileState{}) {
		return false
	}
	*c = known
	return true
}

// keep remembers copies. When it is full, it starts afresh: most of what it has is then of targets
// that the run has finished.
func (m *memory) keep(s storage, copies []listedCopy) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, c := range copies {
		if m.bytes > maxRememberedBytes {
			clear(m.copies)
			m.bytes = 0
		}
		key := copyKey{s, c.path}
		m.bytes += c.weight() - m.copies[key].weight()
		m.copies[key] = c
	}
}

// forget is called for a manifest that the run writes, because some file systems keep times only to the second.
func (m *memory) forget(s storage, path string) {
	if m == nil {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	key := copyKey{s, path}
	m.bytes -= m.copies[key].weight()
	delete(m.copies, key)
}

// discardCache removes the file of a [manifestCache], if the run may write it.
func (m *memory) discardCache(name string) {
	if m == nil || !m.cache.IsWritable || m.cache.StateDir == "" {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.discarded[name] = true
	_ = os.Remove(filepath.Join(m.cache.StateDir, name)) // the caller reports the refusal
}

func (m *memory) readsCopies() bool { return m != nil && m.cache.ReadsCopies }

func (m *memory) isDiscarded(name string) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.discarded[name]
}

func (c listedCopy) weight() int { return c.textBytes + c.excessBytes }
