package store

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

func TestRemove(t *testing.T) {
	for name, encoding := range encodings {
		t.Run(name, func(t *testing.T) {
			repo := newStore(t, func(config *Config) { config.Compress = encoding.compress })
			removed := encoding.put(t, repo, extent("S0000007.LOG"), Metadata{First: "7"}, []byte("content"))
			kept := encoding.put(t, repo, extent("S0000008.LOG"), Metadata{First: "8"}, []byte("content"))
			if err := repo.Remove(t.Context(), removed); err != nil {
				t.Fatal(err)
			}
			if got := onlyCopy(t, repo); got != kept || repo.Verify(t.Context(), kept) != nil {
				t.Errorf("listed %+v", got)
			}
			if leftovers := globStore(t, repo, "*S0000007*"); len(leftovers) != 0 {
				t.Errorf("files in the store: %v", leftovers)
			}
			assertErrorIs(t, repo.Remove(t.Context(), removed), ErrNotFound)
			put(t, repo, extent("S0000007.LOG"), Metadata{First: "7"}, []byte("another content"))
			assertErrorIs(t, repo.Remove(t.Context(), removed), ErrNotFound) // the new copy has a different digest
			if copies, errs := listAll(repo, "ORDERS"); len(copies) != 2 || len(errs) != 0 {
				t.Errorf("List returned %+v, errors %v", copies, errs)
			}
		})
	}
}

// A copy with damaged content can be removed, but not one with a damaged manifest.
func TestRemoveDamagedCopy(t *testing.T) {
	repo := newStore(t)
	missingContent := put(t, repo, extent("S0000007.LOG"), Metadata{}, []byte("content"))
	badManifest := put(t, repo, extent("S0000008.LOG"), Metadata{}, []byte("content"))
	removeFile(t, globStore(t, repo, "*S0000007*.segment")[0])
	editFile(t, globStore(t, repo, "*S0000008*.json")[0], flipBit)
	if err := repo.Remove(t.Context(), missingContent); err != nil {
		t.Error(err)
	}
	assertErrorIs(t, repo.Remove(t.Context(), badManifest), ErrBadManifest)
	if len(globStore(t, repo, "*S0000007*")) != 0 || len(globStore(t, repo, "*S0000008*")) != 2 {
		t.Errorf("files in the store: %v", globStore(t, repo, "*"))
	}
}

func TestRemoveCreatesNothing(t *testing.T) {
	repo := newStore(t)
	c := put(t, repo, extent("S0000007.LOG"), Metadata{}, []byte("content"))
	other := newStore(t)
	assertErrorIs(t, other.Remove(t.Context(), c), ErrNotFound)
	if _, err := os.Stat(other.path); !errors.Is(err, os.ErrNotExist) {
		t.Error("the store directory was created")
	}
	assertErrorIs(t, NewExternal("brms").Remove(t.Context(), c), ErrExternal)
}

// After a power failure at any operation, the copy is either intact or not listed, and
// the next writer completes the removal.
func TestPowerLostWhileRemoving(t *testing.T) {
	content := randomBytes(8, 3000)
	contents := map[string][]byte{"AMQA000006": content, "AMQA000007": content}
	for _, compress := range []bool{false, true} {
		t.Run(fmt.Sprintf("compress=%t", compress), func(t *testing.T) {
			finished := false
			for after := 0; !finished; after++ {
				for seed := range 6 {
					files := crashtest.New()
					repo := newStoreOn(files, withCompressionIf(compress))
					put(t, repo, receiver("AMQA000006"), testMetadata(), content)
					c := put(t, repo, receiver("AMQA000007"), testMetadata(), content)
					failPowerAfter(files, after)
					err := newStoreOn(files, withCompressionIf(compress)).Remove(t.Context(), c)
					finished = err == nil
					crashDisk(files, seed)
					repo = newStoreOn(files, withCompressionIf(compress))
					if n := assertCopiesIntact(t, repo, contents); n < 1 || finished && n != 1 {
						t.Fatalf("after %d operations: %d copies, %v", after, n, err)
					}
					n := assertCopiesIntact(t, repo, contents)
					put(t, repo, receiver("AMQA000006"), testMetadata(), content) // already stored, so this only cleans up
					assertNoLeftovers(t, files, n)
					put(t, repo, receiver("AMQA000007"), testMetadata(), content)
					assertNoLeftovers(t, files, 2)
				}
			}
		})
	}
}

// Completing an interrupted removal never removes a newer copy of the segment.
func TestPowerLostDuringPutAfterPartialRemove(t *testing.T) {
	content := randomBytes(9, 3000)
	contents := map[string][]byte{"AMQA000007": content}
	finished := false
	for after := 0; !finished; after++ {
		for seed := range 6 {
			files := crashtest.New()
			repo := newStoreOn(files)
			c := put(t, repo, receiver("AMQA000007"), testMetadata(), content)
			errInjected := errors.New("broken")
			injectFault(files, crashtest.Remove, errInjected)
			assertErrorIs(t, repo.Remove(t.Context(), c), errInjected) // fails after renaming the manifest
			if n := assertCopiesIntact(t, repo, contents); n != 0 {
				t.Fatalf("%d copies", n)
			}
			failPowerAfter(files, after)
			_, err := repo.Put(t.Context(), receiver("AMQA000007"), testMetadata(), bytes.NewReader(content)) // the same process
			finished = err == nil
			crashDisk(files, seed)
			repo = newStoreOn(files)
			if n := assertCopiesIntact(t, repo, contents); finished && n != 1 {
				t.Fatalf("after %d operations: Put succeeded, but the copy is not listed", after)
			}
			put(t, repo, receiver("AMQA000008"), testMetadata(), content) // triggers cleanup
			contents["AMQA000008"] = content
			if n := assertCopiesIntact(t, repo, contents); finished && n != 2 {
				t.Fatalf("after %d operations: cleanup removed the new copy", after)
			} else {
				assertCleanedUp(t, files, n)
			}
		}
	}
}

// assertCleanedUp checks the number of manifests, and that no temporary files or
// manifests marked as removed remain.
func assertCleanedUp(t *testing.T, files *crashtest.Disk, copies int) {
	t.Helper()
	names, err := files.List("ORDERS.qm")
	manifests := 0
	for _, name := range names {
		if strings.HasSuffix(name, manifestSuffix) {
			manifests++
		}
		if strings.HasSuffix(name, tempSuffix) || strings.HasSuffix(name, removedSuffix) {
			t.Fatalf("files in the store: %v", names)
		}
	}
	if err != nil || manifests != copies {
		t.Fatalf("%d copies, left %v, %v", copies, names, err)
	}
}

func TestNextWriterCompletesRemoval(t *testing.T) {
	repo := newStore(t)
	c := put(t, repo, extent("S0000007.LOG"), Metadata{}, []byte("content"))
	manifest := globStore(t, repo, "*.json")[0]
	if err := os.Rename(manifest, strings.TrimSuffix(manifest, manifestSuffix)+removedSuffix); err != nil {
		t.Fatal(err)
	}
	if copies, errs := listAll(repo, "ORDERS"); len(copies)+len(errs) != 0 {
		t.Errorf("a partly removed copy is listed: %+v, %v", copies, errs)
	}
	assertErrorIs(t, repo.Verify(t.Context(), c), ErrNotFound)
	put(t, newStoreAt(t, repo.path), extent("S0000008.LOG"), Metadata{}, []byte("content"))
	if leftovers, err := filepath.Glob(filepath.Join(repo.path, "*.qm", "*S0000007*")); err != nil || len(leftovers) != 0 {
		t.Errorf("files in the store: %v, %v", leftovers, err)
	}
}
