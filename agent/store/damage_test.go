package store

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// flipBit flips one bit in the middle of b.
func flipBit(b []byte) []byte {
	b[len(b)/2] ^= 1
	return b
}

// Verify and Open detect a flipped bit in a content file, the file that holds the data of
// an archived segment (a "copy"). The copy is listed as unverified until it verifies
// again. The case names are the file name extensions of uncompressed and compressed
// content. See helpers_test.go for put, globStore and the other helpers.
func TestVerifyDetectsFlippedBit(t *testing.T) {
	for name, configure := range map[string]func(*Config){"segment": func(*Config) {}, "zst": withCompression} {
		t.Run(name, func(t *testing.T) {
			repo := newStore(t, configure)
			content := randomBytes(3, 1<<20)
			c := put(t, repo, receiver("AMQA000007"), testMetadata(), content)
			file := globStore(t, repo, "*."+name+"*")[0]
			editFile(t, file, flipBit)
			assertErrorIs(t, repo.Verify(t.Context(), c), ErrDamaged)
			_, err := readCopy(repo, c)
			assertErrorIs(t, err, ErrDamaged)
			if onlyCopy(t, repo).Verified {
				t.Error("a damaged copy is listed as verified")
			}
			for e := range repo.Entries(t.Context(), "ORDERS") {
				assertErrorIs(t, e.Problem, ErrDamaged)
			}
			editFile(t, file, flipBit) // undo the damage
			if err := repo.Verify(t.Context(), c); err != nil || !onlyCopy(t, repo).Verified {
				t.Errorf("after the repair: Verify returned %v, want nil and a verified copy", err)
			}
		})
	}
}

// Each kind of damage to a content file makes Verify and Open fail with ErrDamaged.
// Archiving the segment again replaces the damaged file.
func TestDamagedContent(t *testing.T) {
	tests := map[string]func(t *testing.T, path string){
		"missing":   func(t *testing.T, path string) { removeFile(t, path) },
		"truncated": func(t *testing.T, path string) { editFile(t, path, func(b []byte) []byte { return b[:len(b)-1] }) },
		"longer":    func(t *testing.T, path string) { editFile(t, path, func(b []byte) []byte { return append(b, 0) }) },
		"empty":     func(t *testing.T, path string) { editFile(t, path, func([]byte) []byte { return nil }) },
		"only zeros": func(t *testing.T, path string) {
			editFile(t, path, func(b []byte) []byte { return make([]byte, len(b)) })
		},
		"not zstd": func(t *testing.T, path string) { editFile(t, path, func(b []byte) []byte { return bytes.ToUpper(b) }) },
	}
	for name, damage := range tests {
		for _, configure := range []func(*Config){func(*Config) {}, withCompression} {
			t.Run(name, func(t *testing.T) {
				repo := newStore(t, configure)
				content := randomBytes(4, 100_000)
				copy(content, "lower case") // so that the case "not zstd" changes the content
				c := put(t, repo, receiver("AMQA000007"), testMetadata(), content)
				damage(t, globStore(t, repo, "*.segment*")[0])
				assertErrorIs(t, repo.Verify(t.Context(), c), ErrDamaged)
				if onlyCopy(t, repo).Verified {
					t.Error("the damaged copy is listed as verified")
				}
				if _, err := readCopy(repo, c); !errors.Is(err, ErrDamaged) {
					t.Errorf("reading the damaged copy returned %v, want ErrDamaged", err)
				}
				again := put(t, repo, receiver("AMQA000007"), testMetadata(), content) // repairs the copy
				if err := repo.Verify(t.Context(), again); err != nil || !onlyCopy(t, repo).Verified {
					t.Errorf("after a second Put: Verify returned %v, want nil and a verified copy", err)
				}
				if got := globStore(t, repo, "*.segment*"); len(got) != 1 {
					t.Errorf("got content files %v, want one", got)
				}
			})
		}
	}
}

func removeFile(t *testing.T, path string) {
	t.Helper()
	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
}

// List reports a copy with missing or truncated content as unverified, even if Verify has
// not been called.
func TestLostContentIsNotVerified(t *testing.T) {
	// Each key completes the phrase "a copy without ...".
	for name, damage := range map[string]func(path string){
		"its content file": func(path string) { removeFile(t, path) },
		"its last byte":    func(path string) { editFile(t, path, func(b []byte) []byte { return b[:len(b)-1] }) },
		"any data":         func(path string) { editFile(t, path, func([]byte) []byte { return nil }) },
	} {
		repo := newStore(t)
		put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
		damage(globStore(t, repo, "*.segment*")[0])
		if onlyCopy(t, repo).Verified {
			t.Errorf("a copy without %s is listed as verified", name)
		}
	}
}

// List reports a damaged manifest as an error and still lists the other copy. Archiving
// the segment again replaces the manifest, unless the manifest was renamed.
func TestDamagedManifest(t *testing.T) {
	rename := func(t *testing.T, path string) {
		moved := filepath.Join(filepath.Dir(path), "QMORDERS.AMQA000099.20260527122000.0000000000000000.json")
		if err := os.Rename(path, moved); err != nil {
			t.Fatal(err)
		}
	}
	tests := map[string]func(t *testing.T, path string){
		"truncated":   func(t *testing.T, path string) { editFile(t, path, func(b []byte) []byte { return b[:len(b)/2] }) },
		"empty":       func(t *testing.T, path string) { editFile(t, path, func([]byte) []byte { return nil }) },
		"flipped bit": func(t *testing.T, path string) { editFile(t, path, flipBit) },
		"renamed":     rename,
		"edited size": func(t *testing.T, path string) { editFile(t, path, replaceOnce(`"bytes": 7`, `"bytes": 8`)) },
		"too large": func(t *testing.T, path string) {
			editFile(t, path, func([]byte) []byte { return make([]byte, maxManifestBytes+1) })
		},
	}
	for name, damage := range tests {
		t.Run(name, func(t *testing.T) {
			repo := newStore(t)
			put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
			put(t, repo, receiver("AMQA000008"), testMetadata(), []byte("content"))
			damage(t, globStore(t, repo, "*AMQA000007*.json")[0])
			copies, errs := listAll(repo, "ORDERS")
			if len(copies) != 1 || copies[0].Segment.Name != "AMQA000008" || len(errs) != 1 {
				t.Fatalf("List returned %+v, errors %v; want only AMQA000008 and one error", copies, errs)
			}
			assertErrorIs(t, errs[0], ErrBadManifest)
			if name == "renamed" {
				return
			}
			put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
			if copies, errs := listAll(repo, "ORDERS"); len(copies) != 2 || len(errs) != 0 {
				t.Errorf("after a second Put: List returned %+v, errors %v; want two copies", copies, errs)
			}
		})
	}
}

func replaceOnce(from, to string) func([]byte) []byte {
	return func(b []byte) []byte { return bytes.Replace(b, []byte(from), []byte(to), 1) }
}

// Put does not replace a manifest whose format version is newer than this version of mqhk
// supports.
func TestNewerManifestIsNotOverwritten(t *testing.T) {
	repo := newStore(t)
	put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
	editFile(t, globStore(t, repo, "*.json")[0], replaceOnce("manifest/v", "manifest/v9"))
	_, err := repo.Put(t.Context(), receiver("AMQA000007"), testMetadata(), strings.NewReader("content"))
	assertErrorIs(t, err, ErrBadManifest)
	if _, errs := listAll(repo, "ORDERS"); len(errs) != 1 || strings.Contains(errs[0].Error(), "damaged") {
		t.Errorf("List returned errors %v, want one about the version", errs)
	}
}

// Verify and Open return ErrNotFound for a copy whose attach time (Opened) or digest
// differs from that of the stored copy.
func TestCopyNotFound(t *testing.T) {
	repo := newStore(t)
	c := put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
	others := []struct{ opened, sha string }{{"2026-05-27-12.20.01.000000", c.SHA256}, {c.Opened, digestOf(nil)}}
	for _, other := range others {
		c := c
		c.Opened, c.SHA256 = other.opened, other.sha
		assertErrorIs(t, repo.Verify(t.Context(), c), ErrNotFound)
		_, err := repo.Open(t.Context(), c)
		assertErrorIs(t, err, ErrNotFound)
	}
}

// If a file or directory of the store is replaced by a symbolic link, Put and Verify fail
// and the copy is not listed as verified.
func TestSymlinksAreRejected(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("creating symbolic links requires a privilege on Windows")
	}
	patterns := map[string]string{"content": "*.segment", "manifest": "*.json", "lock": "lock", "directory": ""}
	for name, pattern := range patterns {
		t.Run(name, func(t *testing.T) {
			repo := newStore(t)
			c := put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
			path := filepath.Join(repo.path, "ORDERS.qm")
			if pattern != "" {
				path = globStore(t, repo, pattern)[0]
			}
			outside := filepath.Join(t.TempDir(), "outside")
			if err := errors.Join(os.Rename(path, outside), os.Symlink(outside, path)); err != nil {
				t.Fatal(err)
			}
			_, err := repo.Put(t.Context(), receiver("AMQA000007"), testMetadata(), strings.NewReader("content"))
			assertErrorIs(t, err, ErrIrregularFile)
			if name == "lock" {
				return
			}
			assertErrorIs(t, repo.Verify(t.Context(), c), ErrIrregularFile)
			copies, errs := listAll(repo, "ORDERS")
			if len(copies) == 1 && copies[0].Verified || len(copies)+len(errs) != 1 {
				t.Errorf("List returned %+v, errors %v; want one unverified copy or one error", copies, errs)
			}
		})
	}
}

// On a read-only file system, Put fails, but List and Verify work, and Verify still
// reports damage.
func TestReadOnlyStore(t *testing.T) {
	files := crashtest.New()
	c := put(t, newStoreOn(files), receiver("AMQA000007"), testMetadata(), []byte("content"))
	repo := newStoreOn(fsys.ReadOnly(files))
	_, err := repo.Put(t.Context(), receiver("AMQA000008"), testMetadata(), strings.NewReader("content"))
	assertErrorIs(t, err, fsys.ErrReadOnly)
	if err := repo.Verify(t.Context(), c); err != nil || onlyCopy(t, repo) != c {
		t.Error(err)
	}
	damageOnDisk(t, files)
	err = repo.Verify(t.Context(), c) // the damage cannot be recorded
	assertErrorIs(t, err, ErrDamaged)
	assertErrorIs(t, err, fsys.ErrReadOnly)
}

func readFile(t *testing.T, path string) []byte {
	t.Helper()
	b, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// The checks of zstd and age cannot tell that a well-formed file has the wrong content.
func TestWellFormedWrongContent(t *testing.T) {
	for _, option := range []func(*Config){withCompression, withKeys(t, testIdentity)} {
		repo := saveAs(t, newStoreOn(crashtest.New(), withCompression, option), Plain, "ORDERS", "real")
		for _, change := range []func(*Manifest){
			func(m *Manifest) { m.SHA256 = m.SHA256[:32] + m.SHA256[:32] }, // keeps the file name
			func(m *Manifest) { m.Bytes++ },
			func(m *Manifest) { m.Bytes-- },
		} {
			m := onlyEntry(t, repo).Manifest
			change(&m)
			assertErrorIs(t, repo.backend.Verify(t.Context(), m, false), ErrDamaged)
			content, err := repo.backend.Open(t.Context(), m)
			if err == nil {
				_, err = io.ReadAll(content)
			}
			assertErrorIs(t, err, ErrDamaged)
		}
	}
}
