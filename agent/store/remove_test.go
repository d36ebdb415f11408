package store

import (
	"bytes"
	"errors"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// A copy with damaged content can be removed, but not one with a damaged manifest.
func TestRemoveDamagedCopy(t *testing.T) {
	repo := newStore(t)
	missingContent := put(t, repo, extent("S0000007.LOG"), Metadata{}, []byte("content"))
	badManifest := put(t, repo, extent("S0000008.LOG"), Metadata{}, []byte("content"))
	removeFile(t, globStore(t, repo, "*S0000007*.segment*")[0])
	editFile(t, globStore(t, repo, "*S0000008*.json")[0], flipBit)
	if err := repo.Prune(t.Context(), missingContent, time.Now()); err != nil {
		t.Error(err)
	}
	assertErrorIs(t, repo.Prune(t.Context(), badManifest, time.Now()), ErrBadManifest)
	if len(globStore(t, repo, "*S0000007*")) != 0 || len(globStore(t, repo, "*S0000008*")) != 2 {
		t.Errorf("got files %v, want none for extent 7 and two for extent 8", globStore(t, repo, "*"))
	}
}

// Removing a copy from a store that was never used fails without creating the store's
// directory.
func TestRemoveCreatesNothing(t *testing.T) {
	repo := newStore(t)
	c := put(t, repo, extent("S0000007.LOG"), Metadata{}, []byte("content"))
	other := newStore(t)
	assertErrorIs(t, other.Prune(t.Context(), c, time.Now()), ErrNotFound)
	if _, err := os.Stat(other.path); !errors.Is(err, os.ErrNotExist) {
		t.Error("the store directory was created")
	}
}

// After a power failure at any file system operation of Remove, the copy is either intact
// or not listed, and the next Put completes the removal. The helpers that simulate power
// failures are in crash_test.go.
func TestPowerLostWhileRemoving(t *testing.T) {
	content := randomBytes(8, 3000)
	contents := map[string][]byte{"AMQA000006": content, "AMQA000007": content}
	finished := false
	for opsBeforeFailure := 0; !finished; opsBeforeFailure++ { // let one more operation succeed each time
		for seed := range 6 { // the seed decides which unsynced writes survive
			files := crashtest.New()
			repo := newStoreOn(files)
			put(t, repo, receiver("AMQA000006"), testMetadata(), content)
			c := put(t, repo, receiver("AMQA000007"), testMetadata(), content)
			failPowerAfter(files, opsBeforeFailure)
			err := newStoreOn(files).Prune(t.Context(), c, time.Now())
			finished = err == nil
			crashDisk(files, seed)
			repo = newStoreOn(files)
			copies := assertCopiesIntact(t, repo, contents)
			if copies < 1 || finished && copies != 1 {
				t.Fatalf("power failure after %d operations: got %d copies (Remove returned %v), want 1, or 2 if Remove failed", opsBeforeFailure, copies, err)
			}
			put(t, repo, receiver("AMQA000006"), testMetadata(), content) // already stored, so this only cleans up
			assertNoLeftovers(t, files, copies)
			put(t, repo, receiver("AMQA000007"), testMetadata(), content)
			assertNoLeftovers(t, files, 2)
		}
	}
}

// A Remove fails halfway, the segment is archived again, and the power fails during that
// Put. When the store later completes the removal, it must not remove the new copy.
func TestPowerLostDuringPutAfterPartialRemove(t *testing.T) {
	content := randomBytes(9, 3000)
	contents := map[string][]byte{"AMQA000007": content}
	finished := false
	for opsBeforeFailure := 0; !finished; opsBeforeFailure++ {
		for seed := range 6 {
			files := crashtest.New()
			repo := newStoreOn(files)
			c := put(t, repo, receiver("AMQA000007"), testMetadata(), content)
			errInjected := errors.New("broken")
			files.Fault(func(op crashtest.Op) error {
				if op.Kind == crashtest.Remove && !strings.HasSuffix(op.Name, manifestSuffix) {
					return errInjected
				}
				return nil
			})
			assertErrorIs(t, repo.Prune(t.Context(), c, time.Now()), errInjected) // fails after removing the manifest
			if n := assertCopiesIntact(t, repo, contents); n != 0 {
				t.Fatalf("got %d copies after the failed Remove, want 0", n)
			}
			failPowerAfter(files, opsBeforeFailure)
			_, err := repo.Put(t.Context(), receiver("AMQA000007"), testMetadata(), bytes.NewReader(content)) // same Repository, without a restart
			finished = err == nil
			crashDisk(files, seed)
			repo = newStoreOn(files)
			if n := assertCopiesIntact(t, repo, contents); finished && n != 1 {
				t.Fatalf("after %d operations: Put succeeded, but the copy is not listed", opsBeforeFailure)
			}
			put(t, repo, receiver("AMQA000008"), testMetadata(), content) // triggers cleanup
			contents["AMQA000008"] = content
			copies := assertCopiesIntact(t, repo, contents)
			if finished && copies != 2 {
				t.Fatalf("after %d operations: cleanup removed the new copy", opsBeforeFailure)
			}
			assertNoLeftovers(t, files, copies)
		}
	}
}

// A full disk is a reason to prune, so Remove needs no free space.
func TestRemoveOnFullDisk(t *testing.T) {
	for _, full := range []error{fsys.ErrDiskFull, fsys.ErrQuotaFull} {
		files := crashtest.New()
		repo := newStoreOn(files)
		c := put(t, repo, extent("S0000007.LOG"), Metadata{}, []byte("content"))
		injectFault(files, crashtest.Create, full)
		if err := repo.Prune(t.Context(), c, time.Now()); err != nil {
			t.Fatal(err)
		}
		assertNoLeftovers(t, files, 0)
	}
}
