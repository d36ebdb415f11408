package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/iotest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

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
	if oldExtent.copyID().manifestPath() != extentPath || oldReceiver.copyID().manifestPath() != receiverPath || newReceiver.copyID().manifestPath() == receiverPath {
		t.Errorf("manifest paths changed: %s, %s, %s", oldExtent.copyID().manifestPath(), oldReceiver.copyID().manifestPath(), newReceiver.copyID().manifestPath())
	}
	if newExtent.copyID().stem() == oldExtent.copyID().stem() {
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

// Segments that differ in any one part of their identity have copies of their own.
func TestReusedSegmentNames(t *testing.T) {
	repo := newStore(t)
	segment := receiver("A")
	meta := Metadata{Mode: "0660", Owner: "mqm", Group: "staff", Origin: "/log", Run: "1", RecoveryPoints: testMetadata().RecoveryPoints, Time: testTime}
	fields := []*string{&meta.First, &meta.Last, &meta.Incarnation, &segment.ID.Library, &segment.ID.Name, &meta.Opened, &meta.Closed, &meta.Opened, &meta.Incarnation, &segment.ID.QueueManager}
	var copies []recovery.Copy
	keys := map[string]bool{}
	for i, field := range fields {
		*field = fmt.Sprintf("2026-05-27-12.20.%02d.000000", i)
		if meta.Closed == "" {
			meta.Closed = meta.Opened
		}
		c := put(t, repo, segment, meta, []byte(*field))
		copies = append(copies, c)
		m, err := findManifest(t.Context(), repo, c)
		must(t, err)
		keys[m.Key()] = true
		stored := Metadata{m.Opened, m.Closed, m.First, m.Last, m.Incarnation, m.Mode, m.Owner, m.Group, 0, "", m.Origin, "", 0, m.RecoveryPoints, m.Run, m.Verified}
		if diff := cmp.Diff(meta, stored); diff != "" || len(keys) != len(copies) {
			t.Errorf("field %d: keys %v, metadata %s", i, keys, diff)
		}
	}
	for _, c := range copies {
		must(t, repo.Prune(t.Context(), c, testTime))
	}
}

func TestPutOfAnotherForm(t *testing.T) {
	for first, second := range map[Form]Form{Plain: SaveFile, SaveFile: Plain} {
		repo := newStoreOn(crashtest.New())
		put(t, repo, receiver("A"), Metadata{Form: first}, []byte("real"))
		_, err := repo.Put(t.Context(), receiver("A"), Metadata{Form: second}, strings.NewReader("fake"))
		assertErrorIs(t, err, ErrConflict)
		_, err = repo.Put(t.Context(), receiver("A"), Metadata{}, io.MultiReader(strings.NewReader("real"), iotest.ErrReader(errIO)))
		assertErrorIs(t, err, errIO)
	}
}

func TestLockExcludesOtherProcesses(t *testing.T) {
	repo := saveAs(t, newStore(t), Plain, "ORDERS", "real")
	locked, err := repo.storage.lock(t.Context(), copyID{segment: extent("S0000008.LOG").ID})
	must(t, err)
	defer locked.unlock(nil)
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	assertErrorIs(t, newStoreAt(t, repo.path).Prune(ctx, onlyCopy(t, repo), testTime), ErrBusy)
}
