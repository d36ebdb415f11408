package store

import (
	"archive/tar"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"iter"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// lyingBucket lists count manifests of extents, or endlessly if count is negative, and
// claims that each has one byte.
type lyingBucket struct {
	Bucket
	count   int
	content func(Manifest) io.Reader
}

func (lyingBucket) Location() string { return "liar" }

func plantedManifest(number int) Manifest {
	return Manifest{QueueManager: "QM1", Segment: fmt.Sprintf("S%07d.LOG", number), Form: Plain, Bytes: 1, SHA256: digestOf(nil)}
}

func (b lyingBucket) List(_ context.Context, prefix, _ string) iter.Seq2[Object, error] {
	return func(yield func(Object, error) bool) {
		key := "QM1.qm/again"
		for i := 0; i != b.count && prefix == "QM1.qm/"; i++ {
			if b.count > 0 {
				key = plantedManifest(i).copyID().manifestPath()
			}
			if !yield(Object{Key: key, Size: 1, Version: "1"}, nil) {
				return
			}
		}
	}
}

func (b lyingBucket) Get(_ context.Context, key string) (Download, error) {
	var number int
	if _, err := fmt.Sscanf(key, "QM1.qm/=.S%d", &number); err != nil {
		return Download{}, fs.ErrNotExist
	}
	return Download{ReadCloser: io.NopCloser(b.content(plantedManifest(number))), Size: 1}, nil
}

type endlessReader struct{}

func (endlessReader) Read(b []byte) (int, error) { return len(b), nil }

// What a caller can collect from a listing is bounded, and includes the usual manifests.
func TestListingIsBounded(t *testing.T) {
	testrun.Integration(t)
	encoded := func(change func(*Manifest)) func(Manifest) io.Reader {
		return func(m Manifest) io.Reader {
			if m.Segment != "S0000039.LOG" {
				change(&m)
			}
			text, _ := m.encode(nil)
			return bytes.NewReader(text)
		}
	}
	long := strings.Repeat("x", 1_000_000)
	for name, test := range map[string]struct {
		bucket  lyingBucket
		entries int
		want    error
	}{
		"endless listing":  {lyingBucket{count: -1}, 0, ErrTooManyFiles},
		"endless manifest": {lyingBucket{count: 2, content: func(Manifest) io.Reader { return endlessReader{} }}, 0, ErrBadManifest},
		"large manifests":  {lyingBucket{count: 40, content: encoded(func(m *Manifest) { m.Origin = long })}, 35, errTooManyLarge},
		"long errors":      {lyingBucket{count: 500, content: encoded(func(m *Manifest) { m.ContentID = long[:5000] })}, 1, ErrBadManifest},
	} {
		repo, err := NewRepository(Config{Name: "vault", Bucket: test.bucket})
		must(t, err)
		copies, errs := listAll(repo, "QM1")
		err = errors.Join(errs...)
		if len(copies) != test.entries || !errors.Is(err, test.want) || len(err.Error()) > 100<<10 {
			t.Errorf("%s: got %d copies and %d errors: %.200v", name, len(copies), len(errs), err)
		}
	}
}

// A receiver that reads only the announced size must not get all of a wrong content.
func TestWrongContentIsNeverComplete(t *testing.T) {
	reader := NewVerifyingReader(io.NopCloser(strings.NewReader("fake")), Manifest{Bytes: 4, SHA256: digestOf([]byte("real"))})
	_, err := io.ReadFull(reader, make([]byte, 4))
	assertErrorIs(t, err, ErrDamaged)
}

// readLimit is what reading one copy twice may allocate, including the buffers of the pool.
const readLimit = 128 << 20

// A forger can compute the checksum of the envelope, so this target does too. Only the
// original manifest is authentic.
func FuzzForgedManifest(f *testing.F) {
	keys, err := ParseKeys(testIdentity, nil)
	must(f, err)
	original, err := json.Marshal(saveFileManifest(f))
	must(f, err)
	f.Add(original, 0, "", uint32(0))
	f.Add(original, 1, `"mode":"0666",`, uint32(1))
	f.Add([]byte(`{"recovery_points":[{}]}`), 20, "{},", uint32(300_000))
	f.Add([]byte(`{"recovery_points":[1e999,0]}`), 26, "0,", uint32(500_000))
	f.Add([]byte(`{"sha256":""}`), 11, "x", uint32(900_000))
	f.Fuzz(func(t *testing.T, manifest []byte, at int, filler string, count uint32) {
		at = min(max(at, 0), len(manifest))
		filler = strings.Repeat(filler, min(int(count), maxManifestBytes/max(len(filler), 1)))
		manifest = fmt.Appendf(nil, "%s%s%s", manifest[:at], filler, manifest[at:])
		key := keys.macKeys[0]
		text := fmt.Appendf(nil, `{"schema":%q,"manifest":%s,"sha256":%q,"hmac":%q,"hmac_key_id":%q}`, Schema, manifest, digestOf(manifest), key.sum(original), key.id)
		testrun.LimitAllocation(t, 64<<20, func() {
			m, err := parseManifest(text, keys)
			if (m.mac == macValid) != bytes.Equal(manifest, original) {
				t.Errorf("got HMAC state %d, %v", m.mac, err)
			}
			if err != nil && (!errors.Is(err, ErrBadManifest) || len(err.Error()) > 5*maxErrorLen) {
				t.Errorf("got an error of %d bytes: %.100v", len(err.Error()), err)
			}
		})
	})
}

// Whatever the content file and the sizes in its manifest, the result is the content or damage.
// hole extends the file, and encrypt wraps it in valid encryption.
func FuzzContent(f *testing.F) {
	keys, err := ParseKeys(testIdentity, nil)
	must(f, err)
	encoder, err := zstd.NewWriter(nil)
	must(f, err)
	content := []byte("content")
	const magic = "\x28\xb5\x2f\xfd"
	bomb := magic + "\x00\x58" + strings.Repeat("\x02\x00\x10x", 8000) // blocks of 128 KiB
	for _, encrypt := range []bool{false, true} {
		f.Add(encoder.EncodeAll(content, nil), int64(len(content)), int64(0), uint32(0), encrypt)
		f.Add([]byte(bomb), int64(1<<20), int64(0), uint32(0), encrypt)
		f.Add([]byte(magic+"\x00\x98\x02\x00\x10x"), int64(1<<20), int64(0), uint32(0), encrypt)             // a window of 512 MiB
		f.Add([]byte(magic+"\xa0\x00\x00\x00\x20\x02\x00\x10x"), int64(1<<20), int64(0), uint32(0), encrypt) // a single segment as large
	}
	f.Add([]byte("age-encryption.org/v1\n-> X25519 "), int64(1<<30), int64(0), uint32(1<<29), false)
	f.Add([]byte{}, int64(1<<30), int64(32), uint32(1<<29), false) // a seek table of 256 MiB
	f.Fuzz(func(t *testing.T, file []byte, size, frameSize int64, hole uint32, encrypt bool) {
		if encrypt {
			var encrypted bytes.Buffer
			must(t, keys.encrypt(&encrypted, func(w io.Writer) error {
				_, err := w.Write(file)
				return err
			}))
			file = encrypted.Bytes()
		}
		m := Manifest{
			QueueManager: "QM1", Segment: "S0000001.LOG", Form: Plain, Encoding: Zstd, SHA256: digestOf(content),
			Bytes: size, FrameBytes: frameSize, StoredBytes: int64(len(file)) + int64(hole), StoredCRC32C: "00000000",
		}
		if bytes.HasPrefix(file, []byte("age")) {
			m.Recipients = keys.names
		}
		if m.validate() != nil {
			return
		}
		repo := newStore(t, func(config *Config) { config.Keys = keys })
		path := filepath.Join(repo.path, m.contentPath())
		must(t, os.MkdirAll(filepath.Dir(path), 0o700))
		must(t, os.WriteFile(path, file, 0o600))
		must(t, os.Truncate(path, m.StoredBytes))
		testrun.LimitAllocation(t, readLimit, func() {
			var read int64
			opened, err := repo.backend.Open(t.Context(), m)
			if err == nil {
				read, err = io.Copy(io.Discard, opened)
				must(t, opened.Close())
			}
			for _, err := range []error{err, repo.backend.Verify(t.Context(), m, false)} {
				if read > size || err == nil && read != int64(len(content)) || err != nil && !errors.Is(err, ErrDamaged) {
					t.Errorf("read %d of %d bytes: %v", read, size, err)
				}
			}
		})
	})
}

// Any tar file is extracted as a bounded number of plain files, or leaves nothing.
func FuzzExtract(f *testing.F) {
	seed := func(count int, header tar.Header) {
		var file bytes.Buffer
		w := tar.NewWriter(&file)
		for i := range count {
			numbered := header
			numbered.Name = fmt.Sprint(header.Name, i)
			must(f, w.WriteHeader(&numbered))
		}
		f.Add(file.Bytes())
	}
	seed(2, tar.Header{Name: "a"})
	seed(sdk.MaxDocumentFiles+1, tar.Header{Name: "a"})
	seed(1, tar.Header{Name: "../a"})
	seed(1, tar.Header{Name: "a", Size: 1 << 50})
	seed(1, tar.Header{Name: "a", Typeflag: tar.TypeSymlink, Linkname: "/"})
	f.Fuzz(func(t *testing.T, file []byte) {
		if len(file) == 0 {
			return
		}
		documents := newStoreOn(crashtest.New()).Documents()
		m := Manifest{QueueManager: "QM1", Form: Tar, Document: &Document{DocumentID: testDocument}, Incarnation: testDocument.incarnation()}
		must(t, documents.put(t.Context(), &m, bytes.NewReader(file)))
		dir := t.TempDir()
		var err error
		testrun.LimitAllocation(t, readLimit, func() { err = documents.Extract(t.Context(), m.toCopy("vault", true), filepath.Join(dir, "out")) })
		files, _ := os.ReadDir(filepath.Join(dir, "out"))
		outside, _ := os.ReadDir(dir)
		if len(files) > sdk.MaxDocumentFiles || len(outside) > 1 || err != nil && len(outside) > 0 {
			t.Errorf("got %d files in %v, %v", len(files), outside, err)
		}
		for _, entry := range files {
			if !entry.Type().IsRegular() {
				t.Errorf("extracted %v", entry)
			}
		}
	})
}
