package store

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// suiteOption, if set, changes the configuration of every store that newStore returns.
var suiteOption func(*testing.T, *Config)

// RunConformance repeats, on stores that option configures, the tests that hold for every
// kind of storage. They damage copies through the files below Config.Path, which must
// therefore be the directory in which a bucket's server keeps the objects.
func RunConformance(t *testing.T, option func(*testing.T, *Config)) {
	t.Helper()
	suiteOption = option
	defer func() { suiteOption = nil }()
	t.Run("PutListVerifyOpen", TestPutListVerifyOpen)
	t.Run("PutValidation", TestPutValidation)
	t.Run("CanceledContext", TestCanceledContext)
	t.Run("PutIsIdempotent", TestPutIsIdempotent)
	t.Run("ReusedSegmentNames", TestReusedSegmentNames)
	t.Run("SaveFileIsNotCompared", TestSaveFileIsNotCompared)
	t.Run("ConcurrentPutGoroutines", TestConcurrentPutGoroutines)
	t.Run("HostileNames", TestHostileNames)
	t.Run("VerifyDetectsFlippedBit", TestVerifyDetectsFlippedBit)
	t.Run("DamagedContent", TestDamagedContent)
	t.Run("LostContentIsNotVerified", TestLostContentIsNotVerified)
	t.Run("DamagedManifest", TestDamagedManifest)
	t.Run("NewerManifestIsNotOverwritten", TestNewerManifestIsNotOverwritten)
	t.Run("CopyNotFound", TestCopyNotFound)
	t.Run("RemoveDamagedCopy", TestRemoveDamagedCopy)
	t.Run("Prune", TestPruneWaitsForGracePeriod)
	t.Run("ManifestsResponse", TestManifestsResponse)
	t.Run("From", TestFrom)
	t.Run("DocumentVersions", TestDocumentVersions)
	t.Run("IncompleteDocument", TestIncompleteDocumentIsNotSaved)
}

func TestFrom(t *testing.T) {
	repo := newStore(t)
	for _, name := range []string{"S0000009.LOG", "S0000010.LOG", "S0000011.LOG"} {
		put(t, repo, extent(name), Metadata{}, []byte(name))
	}
	copies, errs := listAll(repo.From("S0000010.LOG"), "")
	if len(errs) > 0 || len(copies) != 2 || copies[0].Segment.Name != "S0000010.LOG" || !copies[0].Verified {
		t.Errorf("got %v, %v; want the last two copies", copies, errs)
	}
}

// countingFS counts the files that are opened or listed.
type countingFS struct {
	fsys.FS
	count int
}

func (c *countingFS) Open(name string) (fsys.File, error) {
	c.count++
	return c.FS.Open(name)
}

func (c *countingFS) List(dir string) ([]string, error) {
	names, err := c.FS.List(dir)
	c.count += len(names)
	return names, err
}

// Archiving and removing one segment touch the same number of files in a small store as
// in a large one.
func TestCostDoesNotGrowWithDirectory(t *testing.T) {
	cost := func(copies int) int {
		files := &countingFS{FS: crashtest.New()}
		for i := range copies {
			put(t, newStoreOn(files), extent(fmt.Sprintf("S%07d.LOG", i)), Metadata{}, []byte("content"))
		}
		files.count = 0
		repo := newStoreOn(files)
		c, err := repo.Put(t.Context(), extent("S9000000.LOG"), Metadata{}, strings.NewReader("content"))
		if err == nil {
			err = repo.Prune(t.Context(), c, time.Now())
		}
		if err != nil {
			t.Fatal(err)
		}
		return files.count
	}
	if small, large := cost(1), cost(100); small != large {
		t.Errorf("touched %d files in a store with 1 copy, but %d in one with 100", small, large)
	}
}
