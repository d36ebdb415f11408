package store

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"time"

	"golang.org/x/time/rate"

	"github.com/mqhk/mqhk/agent/internal/localdisk"
	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/recovery"
)

// MeasureFunc returns the file system of an existing file or directory.
type MeasureFunc func(path string) (disk.Disk, error)

// Config configures a [Repository].
type Config struct {
	// Name is the name of the store in the configuration.
	Name string
	// Path is the directory of the manifests. The first Put creates it with mode
	// 0700. An existing directory must not be accessible to other users.
	Path string
	// Timeout is how long the file system of Path may take to respond. Zero means DefaultTimeout.
	Timeout time.Duration
	// Measure measures the file system of Path. Nil means [localdisk.Measure].
	Measure MeasureFunc
	// Bucket, if not nil, is used instead of Path.
	Bucket Bucket
	// Backend holds the content. If nil, content is stored in files next to the
	// manifests.
	Backend Backend
	// Compress enables zstd compression if Backend is nil.
	Compress bool
	// Keys enables encryption and authentication if Backend is nil.
	Keys *Keys
	// RequiresKey makes a repository without Keys refuse new copies and documents with [ErrUnencrypted].
	RequiresKey bool
	// Sequential allows only one Backend.Write at a time.
	Sequential bool
	// Form is the kind of content that Put assumes if its Metadata names none: the
	// segment itself (Plain) or an IBM i save file. Empty means Plain.
	Form Form
	// Rate limits how fast segments are read, in bytes per second over all concurrent
	// Puts. Zero means 100 MiB/s for a local log (one on the same machine as mqhk), and
	// no limit for a remote log.
	Rate int64
	// FullSpeed disables the default rate limit. It also disables the low priority
	// (Linux only) at which local logs are copied and copies are verified.
	FullSpeed bool
	// CheckLog, if not nil, is called by Put with the local path of the log
	// (Metadata.LogPath). If it returns an error, Put fails.
	CheckLog func(logPath string) error
	// GracePeriod is how long a copy must stay marked before Prune removes it.
	GracePeriod time.Duration
	// Ledger, if not nil, records and compares the checksums of copies.
	Ledger Ledger
	// Now returns the current time. Nil means time.Now.
	Now func() time.Time
}

// Repository is a store that keeps a [Manifest] for each copy in a local directory or
// a [Bucket]. The manifest identifies the segment and records its size and digest. The
// content of the copies is held by a [Backend].
type Repository struct {
	name          string
	path          string // Config.Path
	storage       storage
	backend       Backend
	keys          *Keys
	requiresKey   bool
	ledger        Ledger        // may be nil
	writeSlots    chan struct{} // semaphore for Backend.Write
	defaultForm   Form
	remoteLimiter *rate.Limiter // for remote logs; nil means no limit
	localLimiter  *rate.Limiter // for local logs
	fullSpeed     bool
	gracePeriod   time.Duration
	checkLog      func(logPath string) error
	now           func() time.Time
	from          string // see storage.list
	hasDocuments  bool   // this view has the documents instead of the segments

	acceptUnauthenticated bool
}

var _ Catalog = (*Repository)(nil)

// NewRepository returns a repository. It does not access the file system.
func NewRepository(config Config) (*Repository, error) {
	if config.Name == "" || config.Path == "" && config.Bucket == nil {
		return nil, errors.New("a store requires a name and a path")
	}
	if config.Bucket != nil {
		return newRepository(config, newBucketStorage(config.Bucket)), nil
	}
	path, err := filepath.Abs(config.Path)
	if err != nil {
		return nil, fmt.Errorf("store %s: %w", config.Name, err)
	}
	config.Path = path
	if config.Measure == nil {
		config.Measure = localdisk.Measure
	}
	return newRepository(config, newDirectory(path, cmp.Or(config.Timeout, DefaultTimeout), config.Measure)), nil
}

func newRepository(config Config, storage storage) *Repository {
	r := &Repository{
		name: config.Name, path: config.Path, storage: storage, backend: config.Backend, keys: config.Keys, ledger: config.Ledger,
		writeSlots: make(chan struct{}, MaxConcurrentPuts), defaultForm: cmp.Or(config.Form, Plain), remoteLimiter: newLimiter(config.Rate),
		fullSpeed: config.FullSpeed, gracePeriod: config.GracePeriod, checkLog: config.CheckLog, now: config.Now, requiresKey: config.RequiresKey,
	}
	r.localLimiter = r.remoteLimiter
	if r.remoteLimiter == nil && !config.FullSpeed {
		r.localLimiter = newLimiter(defaultLogRate)
	}
	frameSize := int64(frameBytes)
	if config.Bucket != nil {
		// A slow upload must not hold the buffers that directory stores share.
		frameSize = 0
	}
	if r.backend == nil {
		r.backend = fileBackend{storage: storage, compress: config.Compress, frameSize: frameSize, keys: config.Keys, reserve: make(frameSlots, MaxConcurrentPuts)}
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
	if _, ownsContent := r.backend.(fileBackend); !ownsContent {
		return nil, false
	}
	return r, true
}

// Entry is a copy and its manifest.
type Entry struct {
	Manifest Manifest
	Copy     recovery.Copy
	// Problem is the reason the copy is unusable, or nil if it is verified.
	Problem error
	// DeleteAfter is the end of the grace period of a marked copy, and otherwise zero.
	DeleteAfter time.Time
	// IsTrusted means that the manifest can be believed, even if the content has a problem.
	IsTrusted bool
	// Unauthenticated means that the store has a key, and the copy awaits adoption.
	Unauthenticated bool
	// Confirmed means that the ledger has the copy's checksum.
	Confirmed bool
}

// Name implements [Store].
func (r *Repository) Name() string { return r.name }

// These name the calls of package stall. A store that accepts no more data may still have its
// copies, so a timeout of one kind does not prevent the others.
func (r *Repository) listing() string  { return "listing store " + r.name }
func (r *Repository) reading() string  { return "reading from store " + r.name }
func (r *Repository) writing() string  { return "writing to store " + r.name }
func (r *Repository) updating() string { return "updating store " + r.name }

// CheckExists implements [Catalog].
func (r *Repository) CheckExists(ctx context.Context, queueManager string) error {
	dir := ""
	if queueManager != "" {
		dir = encodeName(queueManager) + suffixOfDir(r.hasDocuments)
	}
	err := stall.Do(ctx, r.listing(), func(ctx context.Context) error { return r.storage.checkExists(ctx, dir) })
	if errors.Is(err, stall.ErrHung) {
		return fmt.Errorf("store %q: %w", r.name, err)
	}
	if errors.Is(err, ErrMissing) || errors.Is(err, ErrEmpty) { // after any other error, listing fails too
		return fmt.Errorf("store %q %w", r.name, err)
	}
	return nil
}

// Space implements [Local].
func (r *Repository) Space(ctx context.Context) (disk.Disk, error) {
	var space disk.Disk
	err := stall.Do(ctx, r.listing(), func(ctx context.Context) (err error) {
		space, err = r.storage.space(ctx)
		return err
	})
	if err != nil {
		return disk.Disk{}, fmt.Errorf("store %s: measuring the file system of %s: %w", r.name, r.path, err)
	}
	return space, nil
}

// find returns the manifest of a segment, or ErrNotFound.
func (r *Repository) find(ctx context.Context, id copyID) (checkedManifest, error) {
	var m checkedManifest
	err := stall.Do(ctx, r.listing(), func(ctx context.Context) (err error) {
		m, _, err = loadManifest(ctx, r.storage, id.manifestPath(), r.keys)
		return err
	})
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return m, ErrNotFound
	case err != nil:
		return m, err
	case m.copyID() != id:
		return m, fmt.Errorf("%s: %w: it describes a different segment", id.manifestPath(), ErrBadManifest)
	}
	err = r.compareWithLedger(ctx, &m)
	return m, err
}

func (r *Repository) copyIDOf(cp recovery.Copy) copyID {
	id := copyIDOf(cp)
	id.isDocument = r.hasDocuments
	return id
}

// manifestOf returns the manifest of cp. It returns ErrNotFound if the stored copy has a
// different digest.
func (r *Repository) manifestOf(ctx context.Context, cp recovery.Copy) (checkedManifest, error) {
	m, err := r.find(ctx, r.copyIDOf(cp))
	if err == nil && m.SHA256 != cp.SHA256 {
		err = fmt.Errorf("want SHA-256 %s, found %s: %w", cp.SHA256, m.SHA256, ErrNotFound)
	}
	return m, err
}

// recordVerification sets or clears m.Damage in the manifest file according to result,
// the error from verifying the copy. It writes nothing if the status is unchanged or if
// the verification failed for another reason, such as an I/O error. The returned error
// always includes result, so damage is reported even if it cannot be recorded.
func (r *Repository) recordVerification(ctx context.Context, m checkedManifest, result error) error {
	damaged := errors.Is(result, ErrDamaged)
	// There is nothing to record if the verification was inconclusive, or if the manifest
	// already agrees with its result.
	if !damaged && result != nil || damaged == (m.Damage != nil) {
		return result
	}
	err := r.updateManifest(ctx, m, func(current *Manifest) {
		current.Damage = nil
		if damaged {
			current.Damage = &Damage{Detected: r.now().UTC().Round(0), Reason: result.Error()}
		}
	})
	return errors.Join(result, err)
}

// updateManifest changes the manifest of the copy that m describes, unless that copy was
// replaced since m was read.
func (r *Repository) updateManifest(ctx context.Context, m checkedManifest, change func(*Manifest)) error {
	return r.withLock(ctx, m.copyID(), func(segment lockedSegment) error {
		current, err := r.find(ctx, m.copyID())
		if err == nil && current.SHA256 == m.SHA256 && current.Created.Equal(m.Created) {
			change(&current.Manifest)
			err = r.rewrite(ctx, segment, current)
		}
		return err
	})
}

// withLock changes the files of an existing copy.
func (r *Repository) withLock(ctx context.Context, id copyID, change func(lockedSegment) error) error {
	return stall.Do(ctx, r.updating(), func(ctx context.Context) error {
		segment, err := r.storage.lock(ctx, id)
		if err != nil {
			return err
		}
		return segment.unlock(change(segment))
	})
}

// SetVerified implements [Catalog].
func (r *Repository) SetVerified(ctx context.Context, cp recovery.Copy, at time.Time) error {
	m, err := r.manifestOf(ctx, cp)
	if err == nil {
		err = r.updateManifest(ctx, m, func(m *Manifest) { m.Verified = at.UTC() })
	}
	if err != nil {
		return fmt.Errorf("store %s: recording the verification of %s: %w", r.name, cp.Segment, err)
	}
	return nil
}

// Put archives a segment. Once it returns nil, the copy survives a power failure.
//
// If an intact copy exists, Put compares content with that copy and returns the copy, or
// ErrConflict if they differ. IBM i save files are not compared, because two saves of one
// journal receiver are never identical. A damaged copy is replaced.
//
// Truncated content is detected only if Metadata.Bytes is set.
//
// Put may be called for many segments at once; calls beyond the concurrency limit wait.
// It may read content from another goroutine, but not after it has returned.
func (r *Repository) Put(ctx context.Context, segment recovery.Segment, meta Metadata, content io.Reader) (recovery.Copy, error) {
	if meta.Form == "" {
		meta.Form = r.defaultForm
	}
	m, err := newManifest(segment, meta, r.now())
	if err == nil && r.checkLog != nil {
		err = stall.Do(ctx, r.writing(), func(context.Context) error { return r.checkLog(meta.LogPath) })
	}
	if err == nil {
		opts := WriteOptions{Size: meta.Bytes, Reserve: meta.Reserve, LowPriority: r.isLowPriority(meta.LogPath)}
		err = stall.Do(ctx, r.writing(), func(ctx context.Context) error {
			return runWithPriority(opts.LowPriority, func() (err error) {
				m, err = r.put(ctx, m, opts, &throttledReader{ctx: ctx, src: content, limiter: r.limiterFor(meta.LogPath)})
				return err
			})
		})
	}
	if err != nil {
		return recovery.Copy{}, fmt.Errorf("store %s: archiving %s: %w", r.name, segment.ID, err)
	}
	return m.toCopy(r.name, true), nil
}

// ReadLog implements [Catalog].
func (r *Repository) ReadLog(ctx context.Context, dst io.Writer, content io.Reader, logPath string) error {
	return Pace{r.limiterFor(logPath), r.isLowPriority(logPath)}.Copy(ctx, dst, content)
}

// Pace implements [Catalog].
func (r *Repository) Pace() Pace { return Pace{r.localLimiter, !r.fullSpeed} }

func (r *Repository) isLowPriority(logPath string) bool { return logPath != "" && !r.fullSpeed }

func (r *Repository) limiterFor(logPath string) *rate.Limiter {
	if logPath != "" {
		return r.localLimiter
	}
	return r.remoteLimiter
}

// put stores src as the content of the copy that m describes, unless an intact copy
// exists. It returns the manifest of the new or existing copy.
func (r *Repository) put(ctx context.Context, m Manifest, opts WriteOptions, src io.Reader) (_ Manifest, err error) {
	segment, err := r.storage.lock(ctx, m.copyID())
	if err != nil {
		return m, err
	}
	defer func() { err = segment.unlock(err) }()
	existing, err := r.findIntact(ctx, m, opts.LowPriority)
	switch {
	case err != nil:
		return m, err
	case existing != nil:
		return r.reuse(ctx, segment, *existing, m, src)
	}
	if err := r.writeContent(ctx, &m, opts, src); err != nil {
		return m, err
	}
	if err := r.commit(ctx, segment, m); err != nil {
		return m, err
	}
	return m, segment.removeStale(ctx, m)
}

// writeContent waits until the concurrency limit allows another write, and then passes
// the content to the backend.
func (r *Repository) writeContent(ctx context.Context, m *Manifest, opts WriteOptions, src io.Reader) error {
	if err := r.CheckEncryption(); err != nil {
		return err
	}
	defer stall.Pause(ctx)() // waiting for other copies is no fault
	release, err := acquireSlot(ctx, r.writeSlots)
	if err != nil {
		return err
	}
	defer release()
	return stall.Do(ctx, r.writing(), func(ctx context.Context) error {
		return r.backend.Write(ctx, m, opts, src)
	})
}

func (r *Repository) verifyContent(ctx context.Context, m Manifest, lowPriority bool) error {
	return stall.Do(ctx, r.reading(), func(ctx context.Context) error { return r.backend.Verify(ctx, m, lowPriority) })
}

// findIntact returns the manifest of an existing, intact copy of the segment of wanted. It returns
// nil if the copy is missing, damaged or forged and may be replaced. A manifest in an unsupported
// format version and a missing key are errors, because the copy must not be overwritten.
func (r *Repository) findIntact(ctx context.Context, wanted Manifest, lowPriority bool) (*checkedManifest, error) {
	m, err := r.find(ctx, wanted.copyID())
	if err == nil {
		err = r.usable(m)
	}
	// An untrusted extent may be the only copy of another host's, so it is compared instead of
	// replaced. Only a wrong HMAC proves that mqhk did not write it.
	if errors.Is(err, ErrUntrusted) && m.mac != macWrong && wanted.Form == Plain && m.Form == Plain {
		err = r.keys.check(m.Manifest)
	}
	if err == nil {
		err = r.verifyContent(ctx, m.Manifest, lowPriority)
	}
	switch {
	case errors.Is(err, errSchema):
		return nil, err
	case errors.Is(err, ErrNotFound), errors.Is(err, ErrBadManifest), errors.Is(err, ErrDamaged), errors.Is(err, ErrUntrusted):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return &m, nil
}

// reuse returns the manifest of an existing copy that has just passed verification, or
// ErrConflict if it differs from src. wanted is the manifest that a new copy would have.
func (r *Repository) reuse(ctx context.Context, segment lockedSegment, existing checkedManifest, wanted Manifest, src io.Reader) (Manifest, error) {
	isComparable := wanted.Form != SaveFile || existing.Form != SaveFile
	var compareErr error
	if isComparable {
		compareErr = compareContent(existing.Manifest, src)
	}
	if isComparable && compareErr == nil && (r.needsAdoption(existing) || existing.ledger == Contradicted) {
		m := wanted.withContentOf(existing.Manifest) // nothing else in the old manifest is proven
		return m, r.commit(ctx, segment, m)
	}
	if existing.Damage != nil || !existing.Marked.IsZero() {
		existing.Damage = nil
		existing.Marked = time.Time{}
		if err := r.rewrite(ctx, segment, existing); err != nil {
			return existing.Manifest, err
		}
	}
	return existing.Manifest, compareErr
}

// compareContent returns ErrConflict if src differs from the copy that m describes.
func compareContent(m Manifest, src io.Reader) error {
	sum := countingHash{hash: sha256.New()}
	if _, err := io.CopyBuffer(onlyWriter{&sum}, onlyReader{src}, make([]byte, blockSize)); err != nil {
		return fmt.Errorf("reading the segment to compare it with the existing copy: %w", err)
	}
	if sum.bytes != m.Bytes || sum.digest() != m.SHA256 {
		return fmt.Errorf("%w: %d bytes with SHA-256 %s; archived %s: %d bytes with %s",
			ErrConflict, sum.bytes, sum.digest(), m.Created.Format(time.RFC3339), m.Bytes, m.SHA256)
	}
	return nil
}

// Verify implements [Store]. It records damage in the manifest, and clears the record if
// the copy verifies again.
func (r *Repository) Verify(ctx context.Context, cp recovery.Copy) error {
	m, err := r.manifestOf(ctx, cp)
	if err == nil {
		err = r.usable(m)
	}
	if err == nil {
		result := runWithPriority(!r.fullSpeed, func() error { return r.verifyContent(ctx, m.Manifest, !r.fullSpeed) })
		err = r.recordVerification(ctx, m, result)
	}
	if err != nil {
		return fmt.Errorf("store %s: verifying %s: %w", r.name, cp.Segment, err)
	}
	return nil
}

// Open implements [Store].
func (r *Repository) Open(ctx context.Context, cp recovery.Copy) (io.ReadCloser, error) {
	m, err := r.manifestOf(ctx, cp)
	if err == nil {
		err = r.usable(m)
	}
	var content io.ReadCloser
	if err == nil {
		err = stall.Do(ctx, r.reading(), func(ctx context.Context) (err error) {
			content, err = r.backend.Open(ctx, m.Manifest)
			return err
		})
	}
	if err != nil {
		return nil, fmt.Errorf("store %s: opening %s: %w", r.name, cp.Segment, err)
	}
	return stall.Reader(ctx, r.reading(), content), nil
}
