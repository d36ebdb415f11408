package store

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
)

// Ledger keeps the checksums of copies where someone who can write to a store cannot change them.
type Ledger interface {
	// Record durably records the checksum of a copy in the named store.
	Record(ctx context.Context, store string, m Manifest) error
	// Compare returns one result for each of the manifests, which are of one queue manager.
	Compare(ctx context.Context, store string, manifests []Manifest) ([]Comparison, error)
}

// Comparison is what a [Ledger] says about the checksum in a manifest.
type Comparison int

// The results of a comparison.
const (
	NotRecorded Comparison = iota
	Confirmed
	Contradicted
)

// macState is the result of checking the HMAC of a manifest.
type macState int

const (
	macAbsent macState = iota // or made with a key that is not configured
	macValid
	macWrong
)

// checkedManifest is a manifest with the evidence for it. A [Repository] uses no other kind.
type checkedManifest struct {
	Manifest
	mac    macState
	ledger Comparison
}

// trust returns an error wrapping ErrUntrusted if the copy must not be used.
func (r *Repository) trust(m checkedManifest) error {
	// A host with another ledger may have replaced a save file or a document that was
	// damaged, and two of those are never identical.
	mayDiffer := m.mac == macValid && m.Form != Plain
	switch {
	case m.mac == macWrong:
		return fmt.Errorf("%w: its manifest was changed without the key; %s", ErrAltered, alteredAdvice)
	case m.ledger == Contradicted && !mayDiffer:
		return fmt.Errorf("%w: the ledger has another checksum; %s", ErrAltered, alteredAdvice)
	case r.needsAdoption(m) && m.ledger != Confirmed && !r.acceptUnauthenticated:
		return fmt.Errorf("%w; %s", ErrUnauthenticated, AdoptionAdvice(r.name))
	}
	return nil
}

// usable returns why the content of a copy must not or cannot be read, or nil.
func (r *Repository) usable(m checkedManifest) error {
	trustErr := r.trust(m)
	if errors.Is(trustErr, ErrAltered) {
		return trustErr
	}
	if err := r.keys.check(m.Manifest); err != nil { // the missing key may authenticate it too
		return err
	}
	return trustErr
}

func (r *Repository) needsAdoption(m checkedManifest) bool {
	return r.keys != nil && m.mac == macAbsent
}

const alteredAdvice = "see docs/guides/stores.md#if-a-copy-was-altered"

// AdoptionAdvice says what to do about the unauthenticated copies in a store.
func AdoptionAdvice(store string) string {
	return fmt.Sprintf("after an upgrade from 0.1.0 or a change of keys, run `mqhk archive adopt --store %s --apply`; "+
		"otherwise suspect a forgery, and see docs/guides/stores.md#adopt-copies", store)
}

// compareWithLedger sets the field ledger of manifests of one queue manager.
func (r *Repository) compareWithLedger(ctx context.Context, checked ...*checkedManifest) error {
	if r.ledger == nil || len(checked) == 0 {
		return nil
	}
	manifests := make([]Manifest, len(checked))
	for i, m := range checked {
		manifests[i] = m.Manifest
	}
	results, err := r.ledger.Compare(ctx, r.name, manifests)
	if err != nil {
		return err
	}
	for i, result := range results {
		checked[i].ledger = result
	}
	return nil
}

// commit writes an authenticated manifest, and records its checksum in the ledger.
func (r *Repository) commit(ctx context.Context, segment lockedSegment, m Manifest) error {
	text, err := m.encode(r.keys)
	if err != nil {
		return err
	}
	defer memoryOf(ctx).forget(r.storage, m.Path())
	if err := segment.writeManifest(ctx, text); err != nil {
		return err
	}
	if r.ledger == nil {
		return nil
	}
	return r.ledger.Record(context.WithoutCancel(ctx), r.name, m)
}

// rewrite writes a manifest that was read from the store, and leaves its trust as it was.
func (r *Repository) rewrite(ctx context.Context, segment lockedSegment, m checkedManifest) error {
	if err := r.trust(m); errors.Is(err, ErrAltered) {
		return err
	}
	var keys *Keys
	if m.mac == macValid {
		keys = r.keys
	}
	text, err := m.encode(keys)
	if err != nil {
		return err
	}
	defer memoryOf(ctx).forget(r.storage, m.Path())
	return segment.writeManifest(ctx, text)
}

// HasKey implements [Catalog].
func (r *Repository) HasKey() bool { return r.keys != nil }

// CheckEncryption implements [Catalog].
func (r *Repository) CheckEncryption() error {
	switch {
	case r.keys != nil:
		return r.keys.encryptErr
	case r.requiresKey:
		return ErrUnencrypted
	}
	return nil
}

// AcceptUnauthenticated implements [Catalog].
func (r *Repository) AcceptUnauthenticated() Catalog {
	view := *r
	view.acceptUnauthenticated = true
	return &view
}

// Adopt implements [Catalog].
func (r *Repository) Adopt(ctx context.Context, cp recovery.Copy) error {
	if err := r.adopt(ctx, cp); err != nil {
		return fmt.Errorf("store %s: adopting %s: %w", r.name, cp.Segment, err)
	}
	return nil
}

func (r *Repository) adopt(ctx context.Context, cp recovery.Copy) (err error) {
	segment, err := r.storage.lock(ctx, r.copyIDOf(cp))
	if err != nil {
		return err
	}
	defer func() { err = segment.unlock(err) }()
	m, err := r.manifestOf(ctx, cp)
	if err != nil {
		return err
	}
	if err := r.usable(m); err != nil && !errors.Is(err, ErrUnauthenticated) {
		return err
	}
	if !r.needsAdoption(m) {
		return nil
	}
	if err := r.backend.Verify(ctx, m.Manifest, !r.fullSpeed); err != nil {
		return err
	}
	m.Damage = nil
	m.Marked = time.Time{} // a forged mark would skip the grace period
	return r.commit(ctx, segment, m.Manifest)
}
