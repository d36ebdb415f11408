package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/time/rate"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Config configures a [Repository].
type Config struct {
	// Name is the name of the store in the configuration.
	Name string
	// Path is the directory of the manifests. The first Put creates it with mode
	// 0700. An existing directory must not be accessible to other users.
	Path string
	// Backend holds the content. If nil, content is stored in files next to the
	// manifests.
	Backend Backend
	// Compress enables zstd compression if Backend is nil.
	Compress bool
	// Sequential allows only one Backend.Write at a time.
	Sequential bool
	// Form is the default form of archived content. Empty means Plain.
	Form Form
	// Rate limits how fast segments are read, in bytes per second over all
	// concurrent Puts. Zero means 100 MiB/s for local logs and no limit otherwise.
	Rate int64
	// FullSpeed disables the default rate limit. It also disables the low priority
	// (Linux only) at which local logs are copied and copies are verified.
	FullSpeed bool
	// CheckLog, if not nil, can reject a Put based on the path of the log.
	CheckLog func(logPath string) error
	// Now returns the current time. Nil means time.Now.
	Now func() time.Time
}

// Repository is a store that records its copies in manifests in a local directory
// and leaves their content to a [Backend].
type Repository struct {
	name         string
	path         string  // absolute
	files        fsys.FS // rooted at path
	backend      Backend
	locks        *folders
	writeSlots   chan struct{} // semaphore for Backend.Write
	defaultForm  Form
	limiter      *rate.Limiter // for remote logs; nil means no limit
	localLimiter *rate.Limiter // for local logs
	fullSpeed    bool
	checkLog     func(logPath string) error
	now          func() time.Time
}

var _ Catalogue = (*Repository)(nil)

// NewRepository returns a repository. It does not access the file system.
func NewRepository(config Config) (*Repository, error) {
	if config.Name == "" || config.Path == "" {
		return nil, errors.New("a store requires a name and a path")
	}
	path, err := filepath.Abs(config.Path)
	if err != nil {
		return nil, fmt.Errorf("store %s: %w", config.Name, err)
	}
	config.Path = path
	return newRepository(config, newFolder(path), lockIn(path)), nil
}

func newRepository(config Config, files fsys.FS, lock locker) *Repository {
	r := &Repository{
		name: config.Name, path: config.Path, files: files, backend: config.Backend, locks: newFolders(lock),
		writeSlots: engine.turns, defaultForm: cmp.Or(config.Form, Plain), limiter: newLimiter(config.Rate),
		fullSpeed: config.FullSpeed, checkLog: config.CheckLog, now: config.Now,
	}
	r.localLimiter = r.limiter
	if r.limiter == nil && !config.FullSpeed {
		r.localLimiter = newLimiter(defaultLogRate)
	}
	if r.backend == nil {
		backend := keptFiles{files: files}
		if config.Compress {
			backend.frame = frameBytes
		}
		r.backend = backend
	}
	if config.Sequential {
		r.writeSlots = make(chan struct{}, 1)
	}
	if r.now == nil {
		r.now = time.Now
	}
	return r
}

// Path returns the absolute path of the repository's directory.
func (r *Repository) Path() string { return r.path }

// Pruner implements [Store].
func (r *Repository) Pruner() (Pruner, bool) {
	if !r.backend.CanRemove() {
		return nil, false
	}
	return r, true
}

// Entry is a copy with all that its manifest says.
type Entry struct {
	Manifest Manifest
	Copy     recovery.Copy
	// Problem says why the copy counts as none; nil: it is verified.
	Problem error
}

// Name gives the store's name.
func (c *Repository) Name() string { return c.name }

// CheckExists implements [Catalogue].
func (c *Repository) CheckExists(queueManager string) error {
	dirs := []string{c.path}
	if queueManager != "" { // an empty mount point exists too
		dirs = append(dirs, filepath.Join(c.path, folderOf(queueManager)))
	}
	for _, dir := range dirs {
		if _, err := os.Stat(dir); errors.Is(err, fs.ErrNotExist) {
			return fmt.Errorf(`store %q %w: directory %s does not exist; mount it or correct "path" in the store block`, c.name, ErrMissing, dir)
		}
	}
	if folders, err := c.folders(queueManager); err == nil && len(folders) == 0 {
		return fmt.Errorf("store %q %w or unused: directory %s has no copies; check that it is mounted", c.name, ErrMissing, c.path)
	}
	return nil
}

// List gives the copies of one queue manager, or of all when none is named.
func (c *Repository) List(ctx context.Context, queueManager string) iter.Seq2[recovery.Copy, error] {
	return func(yield func(recovery.Copy, error) bool) {
		for entry, err := range c.Entries(ctx, queueManager) {
			if !yield(entry.Copy, err) {
				return
			}
		}
	}
}

// Entries is List with what the manifests say beside. An error names the file
// and wraps ErrManifest where that is damaged; the sequence goes on after it.
func (c *Repository) Entries(ctx context.Context, queueManager string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		folders, err := c.folders(queueManager)
		if err != nil {
			yield(Entry{}, fmt.Errorf("store %s: listing: %w", c.name, err))
			return
		}
		for _, folder := range folders {
			if !c.entriesOf(ctx, folder, yield) {
				return
			}
		}
	}
}

// folders gives the folder of a queue manager, or all of them.
func (c *Repository) folders(queueManager string) ([]string, error) {
	if queueManager != "" {
		return []string{folderOf(queueManager)}, nil
	}
	names, err := c.files.List(".")
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	var folders []string
	for _, name := range names {
		if strings.HasSuffix(name, folderSuffix) {
			folders = append(folders, name)
		}
	}
	return folders, nil
}

func (c *Repository) entriesOf(ctx context.Context, folder string, yield func(Entry, error) bool) bool {
	names, err := c.files.List(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return true
	}
	if err != nil {
		return yield(Entry{}, fmt.Errorf("store %s: listing %s: %w", c.name, folder, err))
	}
	for _, name := range names {
		if !strings.HasSuffix(name, manifestSuffix) {
			continue
		}
		if err := ctx.Err(); err != nil {
			yield(Entry{}, fmt.Errorf("store %s: listing %s: %w", c.name, folder, err))
			return false
		}
		m, err := c.read(folder + "/" + name)
		if err != nil {
			err = fmt.Errorf("store %s: %w", c.name, err)
		}
		if !yield(c.entry(m, err)) {
			return false
		}
	}
	return true
}

func (c *Repository) entry(m Manifest, err error) (Entry, error) {
	if err != nil {
		return Entry{}, err
	}
	problem := c.backend.Stat(m)
	if problem == nil && m.Damage != nil {
		problem = fmt.Errorf("%w: found %s: %s", ErrDamaged, m.Damage.Found.Format(time.RFC3339), m.Damage.Why)
	}
	return Entry{m, m.copyIn(c.name, problem == nil), problem}, nil
}

// read reads a manifest and makes sure that it belongs where it lies: one that
// was copied to another name would stand for another segment.
func (c *Repository) read(name string) (Manifest, error) {
	text, err := readText(c.files, name)
	if err != nil {
		return Manifest{}, fmt.Errorf("reading %s: %w", name, err)
	}
	m, err := readManifest(text)
	if err != nil {
		return Manifest{}, fmt.Errorf("%s: %w", name, err)
	}
	if at := m.identity().manifestPath(); at != name {
		return Manifest{}, fmt.Errorf("%s: %w: it belongs to %s", name, ErrManifest, at)
	}
	return m, nil
}

// find gives the manifest of a segment, or ErrNotThere.
func (c *Repository) find(i identity) (Manifest, error) {
	m, err := c.read(i.manifestPath())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return Manifest{}, ErrNotThere
	case err == nil && m.identity() != i:
		return Manifest{}, fmt.Errorf("%s: %w: it is of another segment", i.manifestPath(), ErrManifest)
	}
	return m, err
}

// manifestOf gives the manifest that a copy was listed from.
func (c *Repository) manifestOf(cp recovery.Copy) (Manifest, error) {
	m, err := c.find(identityOf(cp))
	if err == nil && m.SHA256 != cp.SHA256 {
		err = fmt.Errorf("with SHA-256 %s, but one with %s: %w", cp.SHA256, m.SHA256, ErrNotThere)
	}
	return m, err
}

// write makes a manifest durable. The folder is locked.
func (c *Repository) write(m Manifest) error {
	text, err := m.encode()
	if err != nil {
		return err
	}
	if err := writeWhole(c.files, m.identity().manifestPath(), text); err != nil {
		return fmt.Errorf("writing the manifest: %w", err)
	}
	return nil
}

// alone makes the folder of a segment's queue manager, and keeps everybody
// else from the segment until it is released. When no other process and nobody
// of this one is in the folder, what a crash left there is cleared away.
func (c *Repository) alone(ctx context.Context, i identity) (release func() error, err error) {
	folder := folderOf(i.segment.QueueManager)
	if err := c.files.MkdirAll(folder); err != nil {
		return nil, err
	}
	return c.locks.enter(ctx, folder, i.stem(), func() error { return sweep(c.files, folder) })
}

// judge writes down what a whole reading found, when it is not what the
// manifest says already, and gives it back. Damage that can't be written down
// is damage no less.
func (c *Repository) judge(ctx context.Context, m Manifest, found error) error {
	damaged := errors.Is(found, ErrDamaged)
	if !damaged && found != nil || damaged == (m.Damage != nil) {
		return found
	}
	release, err := c.alone(ctx, m.identity())
	if err != nil {
		return errors.Join(found, fmt.Errorf("writing down what was found: %w", err))
	}
	now, err := c.find(m.identity())
	if err == nil && now.SHA256 == m.SHA256 && now.Made.Equal(m.Made) { // else it was put again meanwhile
		now.Damage = nil
		if damaged {
			now.Damage = &Damage{c.now().UTC().Round(0), found.Error()}
		}
		err = c.write(now)
	}
	return errors.Join(found, err, release())
}
