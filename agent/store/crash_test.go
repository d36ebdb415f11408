package store

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"syscall"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var errPower = errors.New("power failure")

// failPowerAfter makes every file system operation fail after the given number of
// operations have succeeded.
func failPowerAfter(disk *crashtest.Disk, after int) {
	disk.Fault(func(crashtest.Op) error {
		after--
		if after < 0 {
			return errPower
		}
		return nil
	})
}

// crashDisk simulates a power failure and reboot. Depending on seed, the writes that were
// not yet synced are all lost, survive up to a random point, or survive at random.
func crashDisk(disk *crashtest.Disk, seed int) {
	disk.Fault(nil)
	switch r := rand.New(rand.NewPCG(uint64(seed), 2)); seed % 3 {
	case 0:
		disk.Crash()
	case 1:
		disk.CrashAfter(r.Int64N(disk.Unsynced() + 1))
	default:
		disk.CrashScattered(r)
	}
}

// assertCopiesIntact checks that every listed copy is verified and has the content that
// contents gives for its segment name. It returns the number of copies.
func assertCopiesIntact(t *testing.T, repo *Repository, contents map[string][]byte) int {
	t.Helper()
	copies, errs := listAll(repo, "ORDERS")
	if len(errs) != 0 {
		t.Fatalf("List: %v", errs)
	}
	for _, c := range copies {
		got, err := readCopy(repo, c)
		if !c.Verified || err != nil || !bytes.Equal(got, contents[c.Segment.Name]) {
			t.Fatalf("copy %+v is not intact: read %d bytes, %v", c, len(got), err)
		}
	}
	return len(copies)
}

// After a power failure at any file system operation of Put, the copy is either intact or
// not listed. If Put succeeded, it is listed.
func TestPowerLostAtEveryOperation(t *testing.T) {
	for _, compress := range []bool{false, true} {
		t.Run(fmt.Sprintf("compress=%t", compress), func(t *testing.T) {
			content, seeds := randomBytes(5, blockSize+99), testrun.Pick(3, 12)
			if compress { // compression writes a single block, and its setup is slow
				content, seeds = content[:3000], 3
			}
			contents := map[string][]byte{"AMQA000006": content, "AMQA000007": content}
			finished := false
			for after := 0; !finished; after++ {
				for seed := range seeds {
					files := crashtest.New()
					put(t, newStoreOn(files, withCompressionIf(compress)), receiver("AMQA000006"), testMetadata(), content)
					failPowerAfter(files, after)
					_, err := newStoreOn(files, withCompressionIf(compress)).Put(t.Context(), receiver("AMQA000007"), testMetadata(), bytes.NewReader(content))
					finished = err == nil
					crashDisk(files, seed)
					repo := newStoreOn(files, withCompressionIf(compress))
					if n := assertCopiesIntact(t, repo, contents); n < 1 || finished && n != 2 {
						t.Fatalf("power failure after %d operations: got %d copies (Put returned %v), want 2, or 1 if Put failed", after, n, err)
					}
					put(t, repo, receiver("AMQA000007"), testMetadata(), content)
					assertNoLeftovers(t, files, 2)
				}
			}
		})
	}
}

// assertNoLeftovers checks that the directory of ORDERS holds exactly two files (manifest
// and content) for each of the given number of copies, and no temporary file.
func assertNoLeftovers(t *testing.T, files fsys.FS, copies int) {
	t.Helper()
	names, err := copyFiles(files)
	if err != nil || len(names) != 2*copies || strings.Contains(strings.Join(names, " "), tempSuffix) {
		t.Fatalf("got files %v, error %v; want only one manifest and one content file per copy", names, err)
	}
}

// After a power failure while Put replaces a damaged copy, the copy is either intact or
// listed as unverified.
func TestPowerLostWhileReplacing(t *testing.T) {
	content := randomBytes(6, 5000)
	contents := map[string][]byte{"AMQA000007": content}
	finished := false
	for after := 0; !finished; after++ {
		for seed := range 6 {
			files := crashtest.New()
			repo := newStoreOn(files)
			c := put(t, repo, receiver("AMQA000007"), testMetadata(), content[1:])
			damageOnDisk(t, files)
			assertErrorIs(t, repo.Verify(t.Context(), c), ErrDamaged)
			failPowerAfter(files, after)
			_, err := newStoreOn(files).Put(t.Context(), receiver("AMQA000007"), testMetadata(), bytes.NewReader(content))
			finished = err == nil
			crashDisk(files, seed)
			repo = newStoreOn(files)
			if current := onlyCopy(t, repo); current.Verified {
				assertCopiesIntact(t, repo, contents)
			} else if finished {
				t.Fatalf("Put succeeded, but the copy is unverified: %+v", current)
			}
			put(t, repo, receiver("AMQA000007"), testMetadata(), content)
			assertNoLeftovers(t, files, 1)
		}
	}
}

// damageOnDisk flips a bit in every uncompressed content file.
func damageOnDisk(t *testing.T, files *crashtest.Disk) {
	t.Helper()
	names, err := files.List("ORDERS.qm")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range names {
		if strings.HasSuffix(name, ".segment") {
			b, err := files.Contents("ORDERS.qm/" + name)
			if err != nil {
				t.Fatal(err)
			}
			files.Put("ORDERS.qm/"+name, flipBit(b))
		}
	}
}

// Verify records damage in the copy's manifest. Once Verify has reported the damage, that
// record survives a crash, and a crash while it is written leaves a valid manifest.
func TestPowerLostWhileRecordingDamage(t *testing.T) {
	for after := range 40 {
		files := crashtest.New()
		repo := newStoreOn(files)
		c := put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
		damageOnDisk(t, files)
		failPowerAfter(files, after)
		err := repo.Verify(t.Context(), c)
		crashDisk(files, after)
		if current := onlyCopy(t, newStoreOn(files)); current.Verified && errors.Is(err, ErrDamaged) && !errors.Is(err, errPower) {
			t.Errorf("power failure after %d operations: Verify returned %v, but the copy is still listed as verified", after, err)
		}
	}
}

// Put is repeated with more and more free space until it succeeds. Each failed Put
// returns ENOSPC, lists no new copy, and succeeds when it is retried with enough space.
func TestDiskFull(t *testing.T) {
	content := randomBytes(7, 10_000)
	for limit := int64(1); ; limit += 97 {
		files := crashtest.New()
		put(t, newStoreOn(files), receiver("AMQA000006"), testMetadata(), []byte("x"))
		used := int64(1500) // approximate size of the files of the first copy
		files.Limit(used + limit)
		repo := newStoreOn(files)
		_, err := repo.Put(t.Context(), receiver("AMQA000007"), testMetadata(), bytes.NewReader(content))
		contents := map[string][]byte{"AMQA000006": []byte("x"), "AMQA000007": content}
		n := assertCopiesIntact(t, repo, contents)
		if err == nil {
			if n != 2 {
				t.Fatal("Put succeeded, but the copy is not listed")
			}
			return
		}
		if assertErrorIs(t, err, syscall.ENOSPC); n != 1 {
			t.Fatalf("%d bytes free: got %d copies after the failed Put, want 1", limit, n)
		}
		put(t, reopenWithoutDiskLimit(files), receiver("AMQA000007"), testMetadata(), content)
		assertNoLeftovers(t, files, 2)
	}
}

func reopenWithoutDiskLimit(files *crashtest.Disk) *Repository {
	files.Limit(0)
	return newStoreOn(files)
}

// injectFault makes every operation of the given kind fail with err.
func injectFault(files *crashtest.Disk, kind crashtest.Kind, err error) {
	files.Fault(func(op crashtest.Op) error {
		if op.Kind == kind {
			return err
		}
		return nil
	})
}

// corruptingFS silently corrupts writes to selected files.
type corruptingFS struct {
	fsys.FS
	affects func(name string) bool
	corrupt func(b []byte) []byte
}

func (c *corruptingFS) Create(name string) (fsys.File, error) {
	f, err := c.FS.Create(name)
	if err != nil || !c.affects(name) {
		return f, err
	}
	return corruptingFile{f, c.corrupt}, nil
}

type corruptingFile struct {
	fsys.File
	corrupt func(b []byte) []byte
}

func (f corruptingFile) WriteAt(b []byte, off int64) (int, error) {
	if _, err := f.File.WriteAt(f.corrupt(bytes.Clone(b)), off); err != nil {
		return 0, err
	}
	return len(b), nil
}

// Put detects a write that silently corrupts the content or the manifest, and does not
// list the copy. mqhk therefore never deletes a segment because of such a copy.
func TestSilentWriteCorruption(t *testing.T) {
	files := map[string]func(name string) bool{
		"content":  func(name string) bool { return !strings.Contains(name, manifestSuffix) },
		"manifest": func(name string) bool { return strings.Contains(name, manifestSuffix) },
	}
	corruptions := map[string]func(b []byte) []byte{
		"flipped bit": flipBit,
		"only zeros":  func(b []byte) []byte { return make([]byte, len(b)) },
		"truncated":   func(b []byte) []byte { return b[:len(b)-1] },
		"extra byte":  func(b []byte) []byte { return append(b, b[len(b)-1]) },
	}
	for file, affects := range files {
		for name, corrupt := range corruptions {
			for _, compress := range []bool{false, true} {
				t.Run(file+" "+name, func(t *testing.T) {
					disk := crashtest.New()
					faulty := &corruptingFS{FS: disk, affects: affects, corrupt: corrupt}
					repo := newStoreOn(faulty, withCompressionIf(compress))
					content := randomBytes(9, 10_000)
					_, err := repo.Put(t.Context(), receiver("AMQA000007"), testMetadata(), bytes.NewReader(content))
					assertErrorIs(t, err, ErrDamaged)
					if copies, errs := listAll(repo, "ORDERS"); len(copies) != 0 || len(errs) != 0 {
						t.Errorf("List returned %v, errors %v; want nothing", copies, errs)
					}
					faulty.affects = func(string) bool { return false } // the disk is replaced
					c := put(t, repo, receiver("AMQA000007"), testMetadata(), content)
					if got, err := readCopy(repo, c); err != nil || !bytes.Equal(got, content) {
						t.Errorf("after a second Put: read %d bytes, error %v; want the original content", len(got), err)
					}
					assertNoLeftovers(t, disk, 1)
				})
			}
		}
	}
}
