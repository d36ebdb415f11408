package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// These tests archive IBM i journal receivers (AMQA000007) and log extents (S0000007.LOG).
// Helpers such as newStore, put, receiver and extent are in helpers_test.go.

// An archived segment is listed, passes verification and is read back unchanged.
func TestPutListVerifyOpen(t *testing.T) {
	for name, configure := range map[string]func(*Config){"uncompressed": func(*Config) {}, "compressed": withCompression} {
		for _, size := range []int{1, 511, blockSize, 3*blockSize + 7} {
			t.Run(name, func(t *testing.T) {
				repo := newStore(t, configure)
				content := randomBytes(1, size)
				c := put(t, repo, receiver("AMQA000007"), testMetadata(), content)
				want := recovery.Copy{
					Segment: receiver("AMQA000007").ID, Store: "vault", Opened: testMetadata().Opened, Closed: testMetadata().Closed,
					From: "9120044", To: "9531915", Bytes: int64(size), SHA256: digestOf(content), Verified: true,
				}
				if diff := cmp.Diff(want, c); diff != "" {
					t.Error(diff)
				}
				if diff := cmp.Diff(want, onlyCopy(t, repo)); diff != "" {
					t.Error(diff)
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

func TestEntriesIncludeManifest(t *testing.T) {
	repo := newStore(t)
	put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("x"))
	for e, err := range repo.Entries(t.Context(), "") {
		if err != nil || e.Problem != nil {
			t.Fatal(err, e.Problem)
		}
		if diff := cmp.Diff(testMetadata().RecoveryPoints, e.Manifest.RecoveryPoints); diff != "" || e.Manifest.Run != "run-1" || !e.Manifest.Created.Equal(testTime) {
			t.Errorf("manifest %+v has the wrong run, time or recovery points (-want +got):\n%s", e.Manifest, diff)
		}
	}
}

// A store creates files that only their owner can access, and refuses to work if other
// users can access its directory.
func TestPermissions(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("Windows has no permission bits")
	}
	repo := newStore(t)
	put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("message"))
	err := filepath.Walk(repo.path, func(path string, info os.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if want := map[bool]os.FileMode{true: 0o700, false: 0o600}[info.IsDir()]; info.Mode().Perm() != want {
			t.Errorf("%s has mode %04o, want 0700 for a directory and 0600 for a file", path, info.Mode().Perm())
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(repo.path, 0o750); err != nil { // deliberately insecure
		t.Fatal(err)
	}
	_, err = repo.Put(t.Context(), receiver("AMQA000008"), testMetadata(), strings.NewReader("x"))
	assertErrorIs(t, err, ErrInsecureMode)
	_, errs := listAll(repo, "ORDERS")
	assertErrorIs(t, errors.Join(errs...), ErrInsecureMode)
}

// Put rejects an invalid segment or unreadable content and leaves no file behind. The
// cases that want a nil error are valid.
func TestPutValidation(t *testing.T) {
	modified := func(modify func(*recovery.Segment, *Metadata)) func() (recovery.Segment, Metadata, io.Reader) {
		return func() (recovery.Segment, Metadata, io.Reader) {
			s, meta := receiver("AMQA000007"), testMetadata()
			modify(&s, &meta)
			return s, meta, strings.NewReader("content")
		}
	}
	errInjected := errors.New("broken")
	withContent := func(r io.Reader) func() (recovery.Segment, Metadata, io.Reader) {
		return func() (recovery.Segment, Metadata, io.Reader) { return receiver("AMQA000007"), testMetadata(), r }
	}
	tests := map[string]struct {
		input func() (recovery.Segment, Metadata, io.Reader)
		want  error
	}{
		"segment is still being written": {modified(func(s *recovery.Segment, _ *Metadata) { s.State = recovery.Current }), ErrInvalidSegment},
		"no detach time":                 {modified(func(_ *recovery.Segment, meta *Metadata) { meta.Closed = "" }), ErrInvalidSegment},
		"no attach time":                 {modified(func(_ *recovery.Segment, meta *Metadata) { meta.Opened = "" }), ErrInvalidSegment},
		"invalid time":                   {modified(func(_ *recovery.Segment, meta *Metadata) { meta.Opened = "yesterday" }), ErrInvalidSegment},
		"no queue manager":               {modified(func(s *recovery.Segment, _ *Metadata) { s.ID.QueueManager = "" }), ErrInvalidSegment},
		"no name":                        {modified(func(s *recovery.Segment, _ *Metadata) { s.ID.Name = "" }), ErrInvalidSegment},
		"NUL byte":                       {modified(func(s *recovery.Segment, _ *Metadata) { s.ID.Name = "A\x00B" }), ErrInvalidSegment},
		"not UTF-8":                      {modified(func(s *recovery.Segment, _ *Metadata) { s.ID.Library = "\xff" }), ErrInvalidSegment},
		"name too long":                  {modified(func(s *recovery.Segment, _ *Metadata) { s.ID.Name = strings.Repeat("A", 256) }), ErrInvalidSegment},
		"unknown form":                   {modified(func(_ *recovery.Segment, meta *Metadata) { meta.Form = "tape" }), ErrInvalidSegment},
		"Metadata.Bytes differs from the content's size": {modified(func(_ *recovery.Segment, meta *Metadata) { meta.Bytes = 8 }), ErrInvalidSegment},
		"empty":                             {withContent(strings.NewReader("")), ErrInvalidSegment},
		"read error":                        {withContent(io.MultiReader(strings.NewReader("some"), iotest.ErrReader(errInjected))), errInjected},
		"read timeout":                      {withContent(iotest.TimeoutReader(iotest.OneByteReader(strings.NewReader("some")))), iotest.ErrTimeout},
		"valid: the log is on this machine": {modified(func(_ *recovery.Segment, meta *Metadata) { meta.LogPath = "." }), nil},
		"valid: lower-case library":         {modified(func(s *recovery.Segment, _ *Metadata) { s.ID.Library = "qmorders" }), nil},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			repo := newStore(t)
			segment, meta, content := test.input()
			_, err := repo.Put(t.Context(), segment, meta, content)
			assertErrorIs(t, err, test.want)
			if test.want == nil {
				return
			}
			if copies, errs := listAll(repo, ""); len(copies) != 0 || len(errs) != 0 {
				t.Errorf("List returned %v, errors %v; want nothing", copies, errs)
			}
			if leftovers := globStore(t, repo, "*.*"); len(leftovers) != 0 {
				t.Errorf("got files %v in the store, want none", leftovers)
			}
		})
	}
}

// Put and Verify fail with a canceled context, and the failure does not count as damage.
func TestCanceledContext(t *testing.T) {
	repo := newStore(t)
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := repo.Put(ctx, receiver("AMQA000007"), testMetadata(), strings.NewReader("x"))
	assertErrorIs(t, err, context.Canceled)
	c := put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("x"))
	assertErrorIs(t, repo.Verify(ctx, c), context.Canceled)
	if !onlyCopy(t, repo).Verified {
		t.Error("a canceled Verify marked the copy as damaged")
	}
}

func TestInvalidConfig(t *testing.T) {
	for _, config := range []Config{{}, {Name: "vault"}, {Path: "x"}} {
		if _, err := NewRepository(config); err == nil {
			t.Errorf("%+v was accepted", config)
		}
	}
}

// A second Put of the same segment returns the existing copy if the content is the same,
// and ErrConflict if it differs.
func TestPutIsIdempotent(t *testing.T) {
	repo := newStore(t)
	first := put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("content"))
	meta := testMetadata()
	meta.Opened, meta.Run = "2026-05-27 12:20:00", "run-2" // the same time in another format
	if again := put(t, newStoreAt(t, repo.path), receiver("AMQA000007"), meta, []byte("content")); again != first {
		t.Errorf("got %+v, want %+v", again, first)
	}
	onlyCopy(t, repo)
	_, err := repo.Put(t.Context(), receiver("AMQA000007"), testMetadata(), strings.NewReader("another"))
	assertErrorIs(t, err, ErrConflict)
	if got, err := readCopy(repo, onlyCopy(t, repo)); string(got) != "content" || err != nil {
		t.Errorf("content after the conflict: %q, %v", got, err)
	}
}

func newStoreAt(t *testing.T, path string) *Repository {
	return newStore(t, func(config *Config) { config.Path = path })
}

// Segments with the same name but different times or entries are stored as separate
// copies. Names are reused when receiver or extent numbers wrap, and after a restore.
func TestReusedSegmentNames(t *testing.T) {
	repo := newStore(t)
	later := testMetadata()
	later.Opened, later.Closed = "2029-05-27-12.20.00.000000", "2029-05-27-13.59.00.000000"
	put(t, repo, receiver("AMQA000007"), testMetadata(), []byte("first"))
	put(t, repo, receiver("AMQA000007"), later, []byte("second"))
	// An extent has no times, so the position of its first log record tells two extents
	// of one name apart.
	beforeWrap, afterWrap := Metadata{First: "1:0"}, Metadata{First: "9:0"}
	put(t, repo, receiver("S0000007.LOG"), beforeWrap, []byte("third"))
	put(t, repo, receiver("S0000007.LOG"), afterWrap, []byte("fourth"))
	copies, errs := listAll(repo, "ORDERS")
	if len(copies) != 4 || len(errs) != 0 {
		t.Fatalf("List returned %+v, errors %v", copies, errs)
	}
	seen := map[string]bool{}
	for _, c := range copies {
		b, err := readCopy(repo, c)
		if err != nil || seen[string(b)] {
			t.Errorf("content %q is unreadable or duplicated: %v", b, err)
		}
		seen[string(b)] = true
	}
}

// Two IBM i save files of the same receiver are never byte for byte identical, so a
// second Put keeps the existing copy instead of reporting a conflict.
func TestSaveFileIsNotCompared(t *testing.T) {
	repo := newStore(t, func(config *Config) { config.Form = SaveFile })
	meta := testMetadata()
	meta.Origin = "MQSAVF/AMQA000007"
	first := put(t, repo, receiver("AMQA000007"), meta, []byte("saved on Monday"))
	if again := put(t, repo, receiver("AMQA000007"), meta, []byte("saved on Tuesday")); again != first {
		t.Errorf("second Put returned %+v, want %+v", again, first)
	}
	for e := range repo.Entries(t.Context(), "ORDERS") {
		if e.Manifest.Form != SaveFile || e.Manifest.Origin != meta.Origin {
			t.Errorf("got manifest %+v, want the form and origin of the save file", e.Manifest)
		}
	}
	if len(globStore(t, repo, "*.savf*")) != 1 {
		t.Error("the save file is missing")
	}
}

// putChildArg is the argument that makes the test binary run putChild; see TestMain.
const putChildArg = "put-for-test"

// putChild is the main function of a child process that archives one segment. args holds
// the path of the store, the name of the receiver, and a text that is repeated to form
// the content.
func putChild(args []string) int {
	repo, err := NewRepository(Config{Name: "vault", Path: args[0]})
	if err == nil {
		content := bytes.Repeat([]byte(args[2]), 1<<18)
		_, err = repo.Put(context.Background(), receiver(args[1]), testMetadata(), bytes.NewReader(content))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return 0
}

// Six processes that archive the same segment at once all succeed and leave one intact
// copy.
func TestConcurrentPutProcesses(t *testing.T) {
	binary, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "vault")
	var wg sync.WaitGroup
	for range 6 {
		wg.Go(func() {
			if out, err := exec.CommandContext(t.Context(), binary, putChildArg, path, "AMQA000007", "content").CombinedOutput(); err != nil {
				t.Errorf("%v: %s", err, out)
			}
		})
	}
	testrun.Wait(t, &wg)
	repo := newStoreAt(t, path)
	c := onlyCopy(t, repo)
	if err := repo.Verify(t.Context(), c); err != nil || !c.Verified {
		t.Errorf("copy %+v does not verify: %v", c, err)
	}
	if got := globStore(t, repo, "*"); len(got) != 4 { // manifest, content, lock, pendingDir
		t.Errorf("got files %v in the store, want 4", got)
	}
}

// Twelve goroutines that archive six segments, two for each, all succeed and leave six
// copies.
func TestConcurrentPutGoroutines(t *testing.T) {
	repo := newStore(t)
	var wg sync.WaitGroup
	for i := range 12 {
		wg.Go(func() {
			name := fmt.Sprintf("AMQA%06d", i/2)
			if _, err := repo.Put(t.Context(), receiver(name), testMetadata(), strings.NewReader(name)); err != nil {
				t.Error(err)
			}
		})
	}
	testrun.Wait(t, &wg)
	if copies, errs := listAll(repo, "ORDERS"); len(copies) != 6 || len(errs) != 0 {
		t.Errorf("List returned %+v, errors %v", copies, errs)
	}
}

// Extents have no library or times, so the incarnation (the identity of one lifetime of a
// queue manager's log) distinguishes extents of the same name.
func TestExtentsOfTwoIncarnations(t *testing.T) {
	for name, encoding := range encodings {
		t.Run(name, func(t *testing.T) {
			repo := newStore(t, func(config *Config) { config.Compress = encoding.compress })
			metadata := func(incarnation string) Metadata {
				return Metadata{First: "7", Last: "7", Incarnation: incarnation, Mode: "0660", Owner: "mqm", Group: "mqm"}
			}
			firstIncarnation := "ORDERS_2024-01-09_12.00.00 2024-01-09 12:00:01 /var/mqm/log/ORDERS/active/"
			contents := map[string]string{firstIncarnation: "one", "ORDERS_2026-05-01_08.00.00 " + strings.Repeat("/longer", 200): "another", "": "unknown incarnation"}
			for incarnation, content := range contents {
				c := encoding.put(t, repo, extent("S0000007.LOG"), metadata(incarnation), []byte(content))
				if c.Incarnation != incarnation || c.From != "7" || c.To != "7" {
					t.Errorf("Put returned %+v", c)
				}
			}
			copies, errs := listAll(repo, "ORDERS")
			if len(copies) != len(contents) || len(errs) != 0 {
				t.Fatalf("List returned %+v, errors %v", copies, errs)
			}
			for _, c := range copies {
				got, err := readCopy(repo, c)
				if string(got) != contents[c.Incarnation] || err != nil || repo.Verify(t.Context(), c) != nil {
					t.Errorf("incarnation %q: read %q, error %v; want its own content and a successful Verify", c.Incarnation, got, err)
				}
			}
			for e := range repo.Entries(t.Context(), "ORDERS") {
				if diff := cmp.Diff([]string{"0660", "mqm", "mqm"}, []string{e.Manifest.Mode, e.Manifest.Owner, e.Manifest.Group}); diff != "" {
					t.Error(diff)
				}
			}
			_, err := repo.Put(t.Context(), extent("S0000007.LOG"), metadata(firstIncarnation), strings.NewReader("one and more"))
			assertErrorIs(t, err, ErrConflict)
			if again := put(t, repo, extent("S0000007.LOG"), metadata(firstIncarnation), []byte("one")); again.Incarnation != firstIncarnation {
				t.Errorf("second Put returned %+v", again)
			}
		})
	}
}

// File names must not change, or existing copies would not be found. Copies without an
// incarnation (see Metadata.Incarnation) keep the names that earlier versions gave them.
func TestFileNamesAreStable(t *testing.T) {
	// The old manifests have no incarnation; the new ones have one.
	oldExtent := Manifest{QueueManager: "ORDERS", Segment: "S0000007.LOG", First: "7", Last: "7"}
	oldReceiver := Manifest{QueueManager: "ORDERS", Library: "QMORDERS", Segment: "AMQA000007", Opened: testMetadata().Opened, Closed: testMetadata().Closed}
	newExtent, newReceiver := oldExtent, oldReceiver
	newExtent.Incarnation, newReceiver.Incarnation = "ORDERS_1", "ORDERS_1"
	const extentPath = "ORDERS.qm/=.S0000007=2ELOG.=.5860F667E744383F.json"
	const receiverPath = "ORDERS.qm/QMORDERS.AMQA000007.20260527122000.3DD46BE6BA4BCEA7.json"
	if oldExtent.identity().manifestPath() != extentPath || oldReceiver.identity().manifestPath() != receiverPath || newReceiver.identity().manifestPath() == receiverPath {
		t.Errorf("manifest paths changed: %s, %s, %s", oldExtent.identity().manifestPath(), oldReceiver.identity().manifestPath(), newReceiver.identity().manifestPath())
	}
	if newExtent.identity().stem() == oldExtent.identity().stem() {
		t.Error("the incarnation does not affect an extent's file name")
	}
}

// Put rejects files that are not log extents, extents that are being written or awaiting
// reuse, and invalid incarnations.
func TestInvalidExtents(t *testing.T) {
	for _, name := range []string{
		"R0000007.LOG", "amqhlctl.lfh", "nativeha.ini", "S000007.LOG", "S00000007.LOG", "s0000007.log", "S0000007.LOG.Z", "xS0000007.LOG", "S0000007.LOG\n",
		"S000000٧.LOG", "S-000001.LOG",
	} {
		repo := newStore(t)
		_, err := repo.Put(t.Context(), extent(name), Metadata{}, strings.NewReader("content"))
		assertErrorIs(t, err, ErrInvalidSegment)
	}
	for _, state := range []recovery.State{recovery.Current, recovery.Reuse} {
		s := extent("S0000007.LOG")
		s.State = state
		_, err := newStore(t).Put(t.Context(), s, Metadata{}, strings.NewReader("content"))
		assertErrorIs(t, err, ErrInvalidSegment)
	}
	for _, incarnation := range []string{" ORDERS", "a\x00b", strings.Repeat("x", maxIncarnationLen+1), "\xff"} {
		_, err := newStore(t).Put(t.Context(), extent("S0000007.LOG"), Metadata{Incarnation: incarnation}, strings.NewReader("content"))
		assertErrorIs(t, err, ErrInvalidSegment)
	}
}

// Extent numbers wrap after 9999999. Copies from both sides of the wrap are stored and
// read back like any others.
func TestExtentNumberWraparound(t *testing.T) {
	repo := newStore(t, withCompression)
	for _, number := range []string{"9999998", "9999999", "0000000", "0000001"} {
		put(t, repo, extent("S"+number+".LOG"), Metadata{First: number, Last: number, Incarnation: "ORDERS_1"}, []byte(number))
	}
	copies, errs := listAll(repo, "ORDERS")
	if len(copies) != 4 || len(errs) != 0 {
		t.Errorf("List returned %+v, errors %v", copies, errs)
	}
	for _, c := range copies {
		if got, err := readCopy(repo, c); err != nil || !bytes.Contains([]byte(c.Segment.Name), got) {
			t.Errorf("%s holds %q, %v", c.Segment, got, err)
		}
	}
}
