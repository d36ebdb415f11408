package store

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// model pairs a store with its expected state, for the property-based test TestModel. Its
// methods are the operations from which the test library (rapid) builds random sequences.
// Each applies an operation to the store and updates the expected state.
type model struct {
	files  *crashtest.Disk
	store  *Repository
	copies map[string]modelCopy // expected copies, by segment name and attach time

	compress bool
}

// modelCopy is the expected state of one copy.
type modelCopy struct {
	copy           recovery.Copy
	content        []byte
	damaged        bool
	damageDetected bool // Verify has seen the damage
}

// put archives one of a few segments with one of two contents, so that repeated and
// conflicting Puts are frequent.
func (m *model) put(t *rapid.T) {
	name := rapid.SampledFrom([]string{"AMQA000001", "AMQA000002", "amqa000001"}).Draw(t, "name")
	meta := testMetadata()
	meta.Opened = fmt.Sprintf("2026-05-27-%02d.00.00.000000", rapid.IntRange(1, 2).Draw(t, "hour"))
	content := randomBytes(uint64(rapid.IntRange(0, 1).Draw(t, "content")), 2000)
	key := name + meta.Opened
	c, err := m.store.Put(t.Context(), receiver(name), meta, bytes.NewReader(content))
	existing, ok := m.copies[key]
	if ok && !existing.damaged && !bytes.Equal(existing.content, content) {
		requireErrorIs(t, err, ErrConflict)
		return
	}
	if err != nil {
		t.Fatal(err)
	}
	m.copies[key] = modelCopy{copy: c, content: content}
}

// damage flips a bit in the content of a copy.
func (m *model) damage(t *rapid.T) {
	if len(m.copies) == 0 {
		t.Skip("the store is empty")
	}
	key := rapid.SampledFrom(slices.Sorted(maps.Keys(m.copies))).Draw(t, "which")
	stored := m.copies[key]
	if stored.damaged {
		t.Skip("a second flip would undo the damage")
	}
	manifest, err := findManifest(t.Context(), m.store, stored.copy)
	if err != nil {
		t.Fatal(err)
	}
	b, err := m.files.Contents(manifest.contentPath())
	if err != nil {
		t.Fatal(err)
	}
	m.files.Put(manifest.contentPath(), flipBit(b))
	stored.damaged, stored.damageDetected = true, false
	m.copies[key] = stored
}

func (m *model) verify(t *rapid.T) {
	for _, key := range slices.Sorted(maps.Keys(m.copies)) {
		stored := m.copies[key]
		err := m.store.Verify(t.Context(), stored.copy)
		if stored.damaged {
			requireErrorIs(t, err, ErrDamaged)
		} else if err != nil {
			t.Fatal(err)
		}
		stored.damageDetected = stored.damaged
		m.copies[key] = stored
	}
}

func (m *model) remove(t *rapid.T) {
	if len(m.copies) == 0 {
		t.Skip("the store is empty")
	}
	key := rapid.SampledFrom(slices.Sorted(maps.Keys(m.copies))).Draw(t, "which")
	if err := m.store.Prune(t.Context(), m.copies[key].copy, time.Now()); err != nil {
		t.Fatal(err)
	}
	delete(m.copies, key)
}

// crash simulates a power failure and restart, which must not change any copy.
func (m *model) crash(t *rapid.T) {
	crashDisk(m.files, rapid.IntRange(0, 1000).Draw(t, "seed"))
	m.store = newStoreOn(m.files, withCompressionIf(m.compress))
}

// check compares the listed copies, their content and the number of files with the
// expected state.
func (m *model) check(t *rapid.T) {
	copies, errs := listAll(m.store, "ORDERS")
	if len(copies) != len(m.copies) || len(errs) != 0 {
		t.Fatalf("List returned %d copies, want %d; errors %v", len(copies), len(m.copies), errs)
	}
	for _, c := range copies {
		want := m.copies[c.Segment.Name+c.Opened]
		if wantVerified := !want.damageDetected; c.Verified != wantVerified || c.SHA256 != digestOf(want.content) {
			t.Fatalf("List returned %+v, want %+v", c, want)
		}
		got, err := readCopy(m.store, c)
		if want.damaged {
			requireErrorIs(t, err, ErrDamaged)
		} else if err != nil || !bytes.Equal(got, want.content) {
			t.Fatalf("read %d bytes, error %v; want the original content", len(got), err)
		}
	}
	if names, err := copyFiles(m.files); err != nil || len(names) != 2*len(m.copies) || strings.Contains(fmt.Sprint(names), tempSuffix) {
		t.Fatalf("got files %v, error %v; want only one manifest and one content file per copy", names, err)
	}
}

func requireErrorIs(t *rapid.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Fatalf("got %v, want %v", err, want)
	}
}

// TestModel runs random sequences of operations on a store and compares it with the model
// after each one: rapid calls the function with the empty name after every operation.
func TestModel(t *testing.T) {
	testrun.Checks(t, 6, 300)
	rapid.Check(t, func(t *rapid.T) {
		m := &model{files: crashtest.New(), copies: map[string]modelCopy{}, compress: rapid.Bool().Draw(t, "compress")}
		m.store = newStoreOn(m.files, withCompressionIf(m.compress))
		t.Repeat(map[string]func(*rapid.T){"put": m.put, "damage": m.damage, "verify": m.verify, "remove": m.remove, "crash": m.crash, "": m.check})
	})
}
