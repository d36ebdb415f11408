package store

import (
	"archive/tar"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

var testDocument = DocumentID{Name: "configuration", Target: "QM1", QMID: "QM1_2026-01-01_10.00.00"}

type addFunc = func(sdk.File, io.Reader) error

func addText(add addFunc, name, text string) error {
	return add(sdk.File{Name: name, Bytes: int64(len(text))}, strings.NewReader(text))
}

// saveVersion always saves the same files. want is the versions that the store then has.
func saveVersion(t *testing.T, repo *Repository, id DocumentID, now time.Time, keep sdk.Keep, want ...int) {
	t.Helper()
	m, err := repo.Documents().Save(t.Context(), "QM1", id, Metadata{Time: now}, func(add addFunc) error {
		addText(add, "qm.ini", "Log:")
		return addText(add, "empty", "")
	})
	if err == nil {
		_, err = repo.Documents().Expire(t.Context(), m, keep)
	}
	var got []int
	for e, err := range repo.Documents().Entries(t.Context(), "") {
		if err == nil {
			got = append(got, e.Manifest.Document.Version)
		}
	}
	if err != nil || !slices.Equal(got, want) {
		t.Fatalf("got versions %v, %v; want %v", got, err, want)
	}
}

func flipLastBit(b []byte) []byte {
	b[len(b)-1] ^= 1
	return b
}

func TestDocumentVersions(t *testing.T) {
	repo, keep := newStore(t, withCompression), sdk.Keep{Versions: 2}
	saveVersion(t, repo, testDocument, testTime, keep, 1)
	saveVersion(t, repo, testDocument, testTime, keep, 1, 2)
	saveVersion(t, repo, testDocument, testTime.AddDate(-1, 0, 0), keep, 2, 3)
	editFile(t, globStore(t, repo, "*_000003.*.tar*")[0], flipLastBit)
	saveVersion(t, repo, testDocument, testTime, keep, 2, 3, 4)
	saveVersion(t, repo, testDocument, testTime, keep, 4, 5)
	editFile(t, globStore(t, repo, "*_000005.*.json")[0], func([]byte) []byte { return []byte("{") })
	saveVersion(t, repo, testDocument, testTime, keep, 4, 6)

	for _, queueManager := range []string{"", "QM1"} {
		if copies, errs := listAll(repo, queueManager); len(copies)+len(errs) > 0 {
			t.Errorf("documents are listed as segments: %v, %v", copies, errs)
		}
	}
	if _, isDirectory := repo.storage.(*directory); isDirectory {
		assertErrorIs(t, repo.CheckExists(t.Context(), "QM1"), ErrMissing)
	}
}

func TestDocumentsOfOthersDoNotExpire(t *testing.T) {
	repo, keep := newStore(t), sdk.Keep{Versions: 1}
	saveVersion(t, repo, testDocument, testTime, keep, 1)
	saveVersion(t, repo, DocumentID{"configuration", "test", testDocument.QMID}, testTime, keep, 1, 1)
	saveVersion(t, repo, DocumentID{"configuration", "QM1", "another"}, testTime, keep, 1, 1, 2)
	saveVersion(t, repo, DocumentID{"configuration", "QM1", ""}, testTime, keep, 1, 1, 2, 3)
	saveVersion(t, repo, DocumentID{"configuration", "QM1", ""}, testTime, keep, 1, 1, 2, 3, 4)
	saveVersion(t, repo, DocumentID{"diagnostics", "QM1", testDocument.QMID}, testTime, keep, 1, 1, 2, 3, 4, 1)
	saveVersion(t, repo, testDocument, testTime, keep, 1, 2, 3, 4, 5, 1)
}

func TestDocumentAgeWithWrongClock(t *testing.T) {
	repo := newStore(t)
	onDay := func(day int, want ...int) {
		t.Helper()
		saveVersion(t, repo, testDocument, testTime.AddDate(0, 0, day), sdk.Keep{For: 30 * 24 * time.Hour}, want...)
	}
	onDay(0, 1)
	onDay(-365, 1, 2)
	onDay(365, 1, 2, 3)
	onDay(1, 1, 2, 3, 4)     // removes the marks
	onDay(31, 1, 2, 3, 4, 5) // marks 1 and 2 again
	onDay(44, 1, 2, 3, 4, 5, 6)
	onDay(45, 3, 4, 5, 6, 7)
	onDay(500, 3, 4, 5, 6, 7, 8)
	// A longer retention saves the versions whose marks are due.
	saveVersion(t, repo, testDocument, testTime.AddDate(0, 0, 600), sdk.Keep{For: 900 * 24 * time.Hour}, 3, 4, 5, 6, 7, 8, 9)
}

func TestIncompleteDocumentIsNotSaved(t *testing.T) {
	for want, write := range map[string]WriteFunc{
		"no file": func(addFunc) error { return nil },
		"connection lost": func(add addFunc) error {
			addText(add, "a", "text")
			return fmt.Errorf("connection lost: %w", io.EOF)
		},
		"short: ": func(add addFunc) error {
			add(sdk.File{Name: "short", Bytes: 2}, bytes.NewReader([]byte{1}))
			return nil
		},
		"different names": func(add addFunc) error {
			addText(add, "a", "text")
			return addText(add, "a", "text")
		},
		"plain file name": func(add addFunc) error { return addText(add, "../a", "text") },
	} {
		repo := newStore(t, withCompression)
		if _, err := repo.Documents().Save(t.Context(), "QM1", testDocument, Metadata{}, write); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
		if files := globStore(t, repo, "*CONFIG*"); len(files) > 0 {
			t.Errorf("%s: left %v", want, files)
		}
	}
}

func TestExtractLeavesNothingOfBadDocument(t *testing.T) {
	for _, header := range []tar.Header{
		{Name: "../escaped"}, {Name: "/absolute"}, {Name: `a\b`}, {Name: "a\nb"}, {Name: "first"},
		{Name: "link", Typeflag: tar.TypeSymlink, Linkname: ".."}, {Name: "damaged"},
	} {
		var content bytes.Buffer
		archive := tar.NewWriter(&content)
		repo, parent := newStore(t), t.TempDir()
		m := Manifest{QueueManager: "QM1", Incarnation: testDocument.incarnation(), Form: Tar, Document: &Document{DocumentID: testDocument}}
		err := errors.Join(archive.WriteHeader(&tar.Header{Name: "first"}), archive.WriteHeader(&header), archive.Close(),
			content.WriteByte(0), repo.Documents().put(t.Context(), &m, &content))
		if err != nil {
			t.Fatal(err)
		}
		if header.Name == "damaged" { // after the end of the tar file, so only the digest shows it
			editFile(t, globStore(t, repo, "*.tar")[0], flipLastBit)
		}
		err = repo.Documents().Extract(t.Context(), m.toCopy("vault", true), filepath.Join(parent, "out"))
		if left, _ := os.ReadDir(parent); len(left) > 0 || !errors.Is(err, ErrDamaged) && !errors.Is(err, fs.ErrExist) {
			t.Errorf("%q: got %v, and left %v", header.Name, err, left)
		}
	}
}

func saveDocument(t *testing.T, repo *Repository, id DocumentID) (Manifest, error) {
	return repo.Documents().Save(t.Context(), "QM1", id, Metadata{Time: testTime}, func(add addFunc) error { return addText(add, "qm.ini", "Log:") })
}

// Only the marked versions of a document whose newest trusted version is marked are retired.
func TestRetiredDocuments(t *testing.T) {
	s := newFaultyStore(false)
	for _, history := range []string{"marked kept marked", "marked kept", "kept altered"} {
		for state := range strings.FieldsSeq(history) {
			m, err := saveDocument(t, s.Repository, DocumentID{"configuration", "QM1", history})
			must(t, err)
			if state != "kept" {
				must(t, s.Documents().view.Mark(t.Context(), m.toCopy("", true), testTime))
			}
			if state == "altered" {
				s.memoryLedger[m.Key()] = "other"
			}
		}
	}
	got := s.Documents().Retired(t.Context(), "QM1")
	if len(got) != 2 || got[0].Manifest.Document.Version != 1 || got[1].Manifest.Document.Version != 3 {
		t.Errorf("got %+v, want versions 1 and 3", got)
	}
}

func TestOnlyEarlierUsableVersionsExpire(t *testing.T) {
	disk := crashtest.New()
	ledger := memoryLedger{}
	repo := newStoreOn(disk, func(c *Config) { c.Ledger = ledger })
	saveAs(t, newStoreOn(disk, withKeys(t, testIdentity)), Tar, "QM1", "encrypted")
	_, err := saveDocument(t, repo, testDocument)
	assertErrorIs(t, err, ErrNoKey)
	m := onlyEntry(t, &repo.Documents().view).Manifest
	for range 4 {
		must(t, repo.Documents().put(t.Context(), &m, strings.NewReader("plain")))
		if m.Document.Version == 2 {
			ledger[m.Key()] = "altered"
		}
	}
	m.Document.Version = 4 // another host has saved the fifth since
	for versions, want := range []int{0, 1} {
		m.Created = testTime
		removed, err := repo.Documents().Expire(t.Context(), m, sdk.Keep{Versions: versions})
		if err != nil || len(removed) != want || slices.Contains(slices.Collect(maps.Values(intact(t, &repo.Documents().view))), true) {
			t.Errorf("keeping %d: removed %v, %v; want %d removed and none marked", versions, removed, err, want)
		}
	}
}

func TestExtractKeepsExistingFile(t *testing.T) {
	repo := saveAs(t, newStoreOn(crashtest.New()), Tar, "QM1", "old")
	path := filepath.Join(t.TempDir(), "qm.ini")
	must(t, os.WriteFile(path, []byte("live"), 0o600))
	assertErrorIs(t, repo.Documents().Extract(t.Context(), onlyEntry(t, repo).Copy, filepath.Dir(path)), fs.ErrExist)
	if got := readFile(t, path); string(got) != "live" {
		t.Errorf("the file now has %q", got)
	}
}

func TestTruncatedDocumentIsNotExtracted(t *testing.T) {
	repo := saveAs(t, newStoreOn(crashtest.New()), Tar, "QM1", "content")
	m := onlyEntry(t, repo).Manifest
	whole := readContentFile(t, repo, m)
	for _, size := range []int{100, bytes.Index(whole, []byte("tent"))} {
		must(t, repo.Documents().put(t.Context(), &m, bytes.NewReader(whole[:size])))
		assertErrorIs(t, repo.Documents().Extract(t.Context(), m.toCopy("", true), t.TempDir()), io.ErrUnexpectedEOF)
	}
}
