package store

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/core/recovery"
)

// From implements [Catalog].
func (r *Repository) From(extent string) Catalog {
	view := *r
	view.from = ""
	if extent != "" {
		view.from = encodeName("") + "." + encodeName(extent) // the start of its stem
	}
	return &view
}

// List implements [Store].
func (r *Repository) List(ctx context.Context, queueManager string) iter.Seq2[recovery.Copy, error] {
	return func(yield func(recovery.Copy, error) bool) {
		var keyErr, trustErr error
		var withoutKey, untrusted int
		for entry, err := range r.Entries(ctx, queueManager) {
			if errors.Is(entry.Problem, ErrUntrusted) {
				untrusted++
				trustErr = fmt.Errorf("%s: %w", entry.Copy.Segment, entry.Problem)
				continue
			}
			if errors.Is(entry.Problem, ErrNoKey) {
				withoutKey++
				if keyErr == nil {
					keyErr = fmt.Errorf("%s: %w", entry.Copy.Segment, entry.Problem)
				}
				if !entry.IsTrusted {
					continue
				}
			}
			if !yield(entry.Copy, err) {
				return
			}
		}
		if untrusted > 1 {
			trustErr = fmt.Errorf("%d copies are ignored, for example %w", untrusted, trustErr)
		}
		if trustErr != nil && !yield(recovery.Copy{}, fmt.Errorf("store %s: %w", r.name, trustErr)) {
			return
		}
		if withoutKey > 1 {
			keyErr = fmt.Errorf("%d copies need a missing key, for example %w", withoutKey, keyErr)
		}
		if keyErr != nil {
			yield(recovery.Copy{}, fmt.Errorf("store %s: %w", r.name, keyErr))
		}
	}
}

// Entries implements [Catalog]. Each error names the file, and wraps ErrBadManifest if
// the manifest is unusable. Iteration continues after such an error.
func (r *Repository) Entries(ctx context.Context, queueManager string) iter.Seq2[Entry, error] {
	return func(yield func(Entry, error) bool) {
		dirs, err := r.queueManagerDirs(ctx, queueManager)
		if err != nil {
			yield(Entry{}, fmt.Errorf("store %s: listing: %w", r.name, err))
			return
		}
		for _, dir := range dirs {
			if !r.yieldEntries(ctx, dir, yield) {
				return
			}
		}
	}
}

// queueManagerDirs returns the directory of queueManager or, if that name is empty, the
// directories of all queue managers.
func (r *Repository) queueManagerDirs(ctx context.Context, queueManager string) ([]string, error) {
	if queueManager != "" {
		return []string{encodeName(queueManager) + suffixOfDir(r.hasDocuments)}, nil
	}
	names, _, err := r.list(ctx, ".", "")
	return slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, suffixOfDir(r.hasDocuments)) }), err
}

func (r *Repository) list(ctx context.Context, dir, from string) (names []string, files listing, err error) {
	err = stall.Do(ctx, r.listing(), func(ctx context.Context) (err error) {
		names, files, err = r.storage.list(ctx, dir, from)
		return err
	})
	return names, files, err
}

// yieldEntries yields the entries in one directory. It returns false if iteration must
// stop.
func (r *Repository) yieldEntries(ctx context.Context, dir string, yield func(Entry, error) bool) bool {
	listCtx, cancel := context.WithTimeout(ctx, maxListingTime)
	defer cancel()
	fail := func(err error) bool {
		return yield(Entry{}, fmt.Errorf("store %s: listing %s: %w", r.name, shorten(dir), err)) && ctx.Err() == nil
	}
	names, files, err := r.list(listCtx, dir, r.from)
	if err != nil {
		return fail(err)
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasSuffix(name, manifestSuffix) })
	if len(names) > maxNames/2 {
		return fail(ErrTooManyFiles)
	}
	defer files.end()
	reader := manifestReader{storage: r.storage, files: files, dir: dir, keys: r.keys, memory: memoryOf(ctx)}
	var errs []error
	var omittedErrs int
	var refusal error
	for part := range slices.Chunk(names, listBatch*parallelBatches) {
		batches, err := r.listBatches(listCtx, &reader, part)
		if err != nil {
			return fail(err)
		}
		for _, batch := range batches {
			for _, entry := range batch.entries {
				if !yield(entry, nil) {
					return false
				}
			}
			reported := min(len(batch.errs), maxListErrors-len(errs))
			errs = append(errs, batch.errs[:reported]...)
			omittedErrs += len(batch.errs) - reported
			if refusal == nil {
				refusal = batch.refusal
			}
		}
	}
	for _, err := range errs {
		if !yield(Entry{}, fmt.Errorf("store %s: %w", r.name, err)) {
			return false
		}
	}
	if refusal != nil {
		return fail(refusal)
	}
	if omittedErrs > 0 {
		return fail(fmt.Errorf("%w in %d more files", ErrBadManifest, omittedErrs))
	}
	return true
}

// listedBatch is the result for at most listBatch manifests.
type listedBatch struct {
	entries []Entry
	errs    []error // of the manifests that cannot be read
	refusal error   // one of the errors that wrap ErrRefused, which are not in errs
}

// listBatches reads the named manifests, all batches at the same time. An error ends the listing.
func (r *Repository) listBatches(ctx context.Context, reader *manifestReader, names []string) ([]listedBatch, error) {
	chunks := slices.Collect(slices.Chunk(names, listBatch))
	batches := make([]listedBatch, len(chunks))
	group, ctx := errgroup.WithContext(ctx)
	for i, chunk := range chunks {
		group.Go(func() error {
			return stall.Do(ctx, r.listing(), func(ctx context.Context) error {
				copies, err := reader.readBatch(ctx, chunk, &batches[i])
				if err != nil {
					return err
				}
				batches[i].entries, err = r.entriesOf(ctx, reader, copies)
				return err
			})
		})
	}
	err := group.Wait()
	return batches, err
}

func (r *Repository) entriesOf(ctx context.Context, reader *manifestReader, copies []listedCopy) ([]Entry, error) {
	var unconfirmed []*checkedManifest // the ledger may have got their checksums meanwhile
	contents := make([]string, len(copies))
	for i, c := range copies {
		contents[i] = c.content
		if c.manifest.ledger != Confirmed {
			copies[i].manifest = new(*c.manifest)
			unconfirmed = append(unconfirmed, copies[i].manifest)
		}
	}
	if err := r.compareWithLedger(ctx, unconfirmed...); err != nil {
		return nil, err
	}
	offline, err := reader.files.findOffline(ctx, contents)
	if err != nil {
		return nil, err
	}
	entries := make([]Entry, len(copies))
	for i := range copies {
		entry := r.newEntry(ctx, reader.files, &copies[i])
		entry.Copy.Offline = offline[contents[i]]
		if errors.Is(entry.Problem, stall.ErrHung) { // it says nothing about the copy
			return nil, entry.Problem
		}
		entries[i] = entry
	}
	reader.memory.keep(r.storage, copies)
	return entries, nil
}

// listedCopy is what a listing has learnt about a copy.
type listedCopy struct {
	path        string           // of the manifest
	state       fileState        // of the manifest, before it was read
	manifest    *checkedManifest // nil until it is read; listings share it
	textBytes   int
	excessBytes int
	content     string // its path
	hasContent  bool   // this run has opened the content, and it still has the right size
}

// manifestReader reads the manifests of one directory, within the limits of a listing. It is safe
// for concurrent use.
type manifestReader struct {
	storage storage
	files   listing
	dir     string
	keys    *Keys
	memory  *memory // may be nil

	excessBytes atomic.Int64
}

// readBatch returns the readable ones of the named manifests, and notes the others in result. An error ends the listing.
func (r *manifestReader) readBatch(ctx context.Context, names []string, result *listedBatch) ([]listedCopy, error) {
	batch := make([]listedCopy, len(names))
	for i, name := range names {
		batch[i].path = r.dir + "/" + name
	}
	if err := r.recall(ctx, batch); err != nil {
		return nil, err
	}
	var unread []string
	for _, c := range batch {
		if c.manifest == nil {
			unread = append(unread, c.path)
		}
	}
	texts, err := r.files.prefetch(ctx, unread)
	if err != nil {
		return nil, err
	}
	files := prefetched{r.files, texts}
	copies := batch[:0]
	for _, c := range batch {
		var err error
		if c.manifest == nil {
			err = r.read(ctx, files, &c)
		}
		if err == nil {
			err = r.count(c)
		}
		switch {
		case ctx.Err() != nil:
			return nil, ctx.Err()
		case errors.Is(err, stall.ErrHung):
			return nil, err
		case err == nil:
			copies = append(copies, c)
		case errors.Is(err, ErrRefused):
			result.refusal = err
		default:
			result.errs = append(result.errs, &ManifestError{c.path, err})
		}
	}
	return copies, nil
}

// prefetched is an index that already has the texts of some manifests.
type prefetched struct {
	index
	texts map[string][]byte
}

func (p prefetched) readManifest(ctx context.Context, name string) ([]byte, error) {
	if text := p.texts[name]; text != nil {
		return text, nil
	}
	return p.index.readManifest(ctx, name)
}

// recall fills in the copies that this run has already read, if their manifests are unchanged.
// It looks up the content of each again, so that a loss during the run is noticed.
func (r *manifestReader) recall(ctx context.Context, batch []listedCopy) error {
	if r.memory == nil {
		return nil
	}
	paths := make([]string, len(batch))
	for i, c := range batch {
		paths[i] = c.path
	}
	states, err := r.files.states(ctx, paths)
	if err != nil {
		return err
	}
	var known []*listedCopy
	var contents []string
	for i := range batch {
		c := &batch[i]
		c.state = states[i]
		if r.memory.recall(r.storage, c) && c.hasContent {
			known = append(known, c)
			contents = append(contents, c.content)
		}
	}
	states, err = r.files.states(ctx, contents)
	if err != nil {
		return err
	}
	for i, c := range known {
		c.hasContent = states[i].size == c.manifest.StoredBytes
	}
	return nil
}

func (r *manifestReader) isFull() bool { return r.excessBytes.Load() > maxExcessBytes }

// read still reads the usual manifests after too many large ones, so that a restore finds them.
func (r *manifestReader) read(ctx context.Context, files index, c *listedCopy) error {
	if r.isFull() {
		if size, err := files.size(ctx, c.path); err == nil && size > 4*usualManifestBytes { // leaves room for post-quantum keys
			return fmt.Errorf("%s: %w", shorten(c.path), errTooManyLarge)
		}
	}
	m, text, err := loadManifest(ctx, files, c.path, r.keys)
	if m.mac != macValid {
		c.excessBytes = excessBytes(text, m.Manifest)
	}
	if err != nil {
		if limitErr := r.count(*c); limitErr != nil {
			return limitErr
		}
		return err
	}
	c.manifest = &m
	c.content = m.contentPath()
	c.textBytes = len(text)
	return nil
}

// count adds a manifest to the total of those that are unusually large.
func (r *manifestReader) count(c listedCopy) error {
	if r.isFull() && c.excessBytes > 0 {
		return fmt.Errorf("%s: %w", shorten(c.path), errTooManyLarge)
	}
	r.excessBytes.Add(int64(c.excessBytes))
	return nil
}

func (r *Repository) newEntry(ctx context.Context, files index, c *listedCopy) Entry {
	m := *c.manifest
	problem := r.usable(m)
	if _, ownsContent := r.backend.(fileBackend); ownsContent && problem == nil && !c.hasContent {
		size, err := files.size(ctx, c.content)
		stall.Progress(ctx)
		problem = checkStoredSize(m.Manifest, size, err)
		c.hasContent = problem == nil
	}
	if problem == nil && m.Damage != nil {
		problem = damageError(*m.Damage)
	}
	return Entry{
		Manifest: m.Manifest, Copy: m.toCopy(r.name, problem == nil), Problem: problem, DeleteAfter: r.deleteAfter(m.Manifest),
		IsTrusted: r.trust(m) == nil, Unauthenticated: r.needsAdoption(m), Confirmed: m.ledger == Confirmed,
	}
}

// damageError is an [ErrDamaged] that an earlier verification found.
type damageError Damage

func (e damageError) Error() string {
	return shorten(e.Reason) + " (detected " + e.Detected.Format(time.RFC3339) + ")"
}

func (damageError) Unwrap() error { return ErrDamaged }
