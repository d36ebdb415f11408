package store

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"strings"
	"testing"
	"testing/iotest"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/internal/localdisk"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// A compressed copy is a series of independent zstd frames, followed by a seek table that
// lists their sizes (see frames.go). In a store from newStoreOn, each frame holds 1 KiB of
// content.

// Content must be restored unchanged for sizes around the frame size, however the source
// splits its reads.
func TestFramesRoundTrip(t *testing.T) {
	const frameSize = 1 << 10
	for _, length := range []int{1, frameSize - 1, frameSize, frameSize + 1, 3 * frameSize, 7*frameSize + 13} {
		for name, source := range map[string]func(io.Reader) io.Reader{
			"plain": func(r io.Reader) io.Reader { return r }, "one byte": iotest.OneByteReader, "data with EOF": iotest.DataErrReader,
		} {
			t.Run(fmt.Sprint(length, name), func(t *testing.T) {
				files := crashtest.New()
				repo, content := newStoreOn(files, withCompression), randomBytes(1, length)
				c, err := repo.Put(t.Context(), extent("S0000007.LOG"), Metadata{Bytes: int64(length)}, source(bytes.NewReader(content)))
				if err != nil || c.Bytes != int64(length) || c.SHA256 != digestOf(content) {
					t.Fatalf("Put returned %+v, %v", c, err)
				}
				if err := repo.Verify(t.Context(), c); err != nil {
					t.Error(err)
				}
				if got, err := readCopy(repo, c); err != nil || !bytes.Equal(got, content) {
					t.Errorf("read %d bytes, error %v; want the original content", len(got), err)
				}
			})
		}
	}
}

func readContentFile(tb testing.TB, repo *Repository, m Manifest) []byte {
	tb.Helper()
	f, err := filesOf(repo).Open(m.contentPath())
	if err != nil {
		tb.Fatal(err)
	}
	b, err := io.ReadAll(io.NewSectionReader(f, 0, m.StoredBytes))
	if err := errors.Join(err, f.Close()); err != nil {
		tb.Fatal(err)
	}
	return b
}

// A flipped bit is detected anywhere in the file, including in the seek table and in
// bytes that zstd ignores.
func TestAnyFlippedBitIsDetected(t *testing.T) {
	content := append(randomBytes(4, 5000), make([]byte, 3000)...)
	files := crashtest.New()
	repo := newStoreOn(files, withCompression)
	c := put(t, repo, extent("S0000007.LOG"), Metadata{}, content)
	m, err := findManifest(t.Context(), repo, c)
	if err != nil {
		t.Fatal(err)
	}
	intact := readContentFile(t, repo, m)
	tableOffset := len(intact) - int(seekTableSize(8)) // 8000 bytes of content make 8 frames
	testrun.Checks(t, 30, 300)
	rapid.Check(t, func(rt *rapid.T) {
		bit := rapid.IntRange(0, 8*len(intact)-1).Draw(rt, "bit")
		changed := bytes.Clone(intact)
		changed[bit/8] ^= 1 << (bit % 8)
		files.Put(m.contentPath(), changed)
		for _, err := range []error{repo.Verify(t.Context(), c), errorOf(readCopy(repo, c))} {
			if !errors.Is(err, ErrDamaged) {
				rt.Fatalf("bit %d: got %v", bit, err)
			}
			if bit/8 >= tableOffset && !strings.Contains(err.Error(), "seek table") {
				rt.Fatalf("bit %d is in the seek table, but the error does not say so: %v", bit, err)
			}
		}
	})
	files.Put(m.contentPath(), intact)
	if err := repo.Verify(t.Context(), c); err != nil {
		t.Error(err)
	}
}

// errorOf returns only the error of a call such as readCopy.
func errorOf(_ []byte, err error) error { return err }

// An I/O error at any read of a compressed file is returned as it is, and does not mark
// the copy as damaged.
func TestFrameReadErrorIsNotDamage(t *testing.T) {
	files, errInjected := crashtest.New(), errors.New("broken")
	repo := newStoreOn(files, withCompression)
	c := put(t, repo, extent("S0000007.LOG"), Metadata{}, randomBytes(6, 6<<10))
	for reads := range 7 { // Verify reads the seek table and six frames.
		remaining := reads
		files.Fault(func(op crashtest.Op) error {
			if op.Kind != crashtest.Read || strings.HasSuffix(op.Name, manifestSuffix) {
				return nil
			}
			if remaining--; remaining < 0 {
				return errInjected
			}
			return nil
		})
		err := repo.Verify(t.Context(), c)
		if !errors.Is(err, errInjected) || errors.Is(err, ErrDamaged) {
			t.Errorf("read error after %d reads: Verify returned %v, want that error and not ErrDamaged", reads, err)
		}
		files.Fault(nil)
	}
	if !onlyCopy(t, repo).Verified {
		t.Error("a read error marked the copy as damaged")
	}
}

func FuzzParseSeekTable(f *testing.F) {
	f.Add(seekTable{}.encode())
	f.Add(seekTable{{1, 2}, {3, 4}}.encode())
	f.Add([]byte("^*M\x18")) // only the magic number of the zstd frame that holds the table
	f.Fuzz(func(t *testing.T, text []byte) {
		table, err := parseSeekTable(text)
		if err == nil && (!bytes.Equal(table.encode(), text) || seekTableSize(int64(len(table))) != int64(len(text))) {
			t.Errorf("%d bytes were parsed as %v, which does not round-trip", len(text), table)
		}
	})
}

// Any file either decodes to the content in the manifest or is reported as damaged.
func FuzzFrames(f *testing.F) {
	content := randomBytes(7, 2500)
	files := crashtest.New()
	repo := newStoreOn(files, withCompression)
	c := put(f, repo, extent("S0000007.LOG"), Metadata{}, content)
	m, err := findManifest(f.Context(), repo, c)
	if err != nil {
		f.Fatal(err)
	}
	intact := readContentFile(f, repo, m)
	f.Add(intact)
	f.Add(intact[:len(intact)/2])
	f.Add(append(bytes.Clone(intact[10:]), intact[:10]...))
	f.Fuzz(func(t *testing.T, file []byte) {
		files := crashtest.New()
		files.Put("file", file)
		m := m
		m.StoredBytes = int64(len(file)) // pass the size check
		backend := fileBackend{storage: &directory{files: timedFS{files: files}, measure: localdisk.Measure}}
		opened, _, err := backend.openFile(t.Context(), m, "file")
		if err == nil {
			var got []byte
			got, err = io.ReadAll(opened)
			if err == nil && !bytes.Equal(got, content) {
				t.Errorf("read %d bytes of wrong content", len(got))
			}
			err = errors.Join(err, opened.Close())
		}
		verifyErr := backend.verifyFile(t.Context(), m, "file", false /* lowPriority */)
		if (err == nil) != (verifyErr == nil) || err != nil && !errors.Is(err, ErrDamaged) {
			t.Errorf("reading returned %v and verifying returned %v; want both to succeed or both to report damage", err, verifyErr)
		}
	})
}

// Copies from a bucket have no frames.
func TestDirectoryReadsSingleStream(t *testing.T) {
	disk := crashtest.New()
	repo := newStoreOn(disk, withCompression)
	setFrameSize(repo, 0)
	c := put(t, repo, extent("S0000007.LOG"), Metadata{}, []byte("content"))
	must(t, newStoreOn(disk, withCompression).Verify(t.Context(), c))
}

// Base64 has no repetitions, and the fastest level of zstd would leave such data as it is.
func TestBase64IsCompressed(t *testing.T) {
	random := make([]byte, 1<<20)
	_, _ = rand.NewChaCha8([32]byte{}).Read(random)
	repo := newStore(t, withCompression)
	put(t, repo, extent("S0000001.LOG"), Metadata{}, base64.StdEncoding.AppendEncode(nil, random))
	if m := onlyEntry(t, repo).Manifest; m.StoredBytes > m.Bytes*4/5 {
		t.Errorf("%d bytes are stored as %d", m.Bytes, m.StoredBytes)
	}
}
