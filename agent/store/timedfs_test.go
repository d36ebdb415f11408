package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// hangingFS blocks the calls that hangs selects until repaired is closed. They then take effect.
type hangingFS struct {
	fsys.FS
	hangs    func(op string) bool
	repaired chan struct{}
}

func (h hangingFS) await(op string) fsys.FS {
	if h.hangs(op) {
		<-h.repaired
	}
	return h.FS
}

func (h hangingFS) wrap(f fsys.File, err error) (fsys.File, error) { return hangingFile{f, h}, err }
func (h hangingFS) Create(name string) (fsys.File, error) {
	return h.wrap(h.await("create").Create(name))
}
func (h hangingFS) Open(name string) (fsys.File, error) { return h.wrap(h.await("open").Open(name)) }
func (h hangingFS) Rename(from, to string) error        { return h.await("rename").Rename(from, to) }
func (h hangingFS) Remove(name string) error            { return h.await("remove").Remove(name) }
func (h hangingFS) List(dir string) ([]string, error)   { return h.await("list").List(dir) }
func (h hangingFS) MkdirAll(dir string) error           { return h.await("mkdir").MkdirAll(dir) }
func (h hangingFS) SyncDir(dir string) error            { return h.await("sync").SyncDir(dir) }

type hangingFile struct {
	fsys.File
	fs hangingFS
}

func (f hangingFile) await(op string) fsys.File {
	f.fs.await(op)
	return f.File
}

func (f hangingFile) ReadAt(b []byte, off int64) (int, error) { return f.await("read").ReadAt(b, off) }
func (f hangingFile) WriteAt(b []byte, off int64) (int, error) {
	return f.await("write").WriteAt(b, off)
}
func (f hangingFile) Size() (int64, error) { return f.await("stat").Size() }
func (f hangingFile) Sync() error          { return f.await("sync").Sync() }
func (f hangingFile) Close() error         { return f.await("close").Close() }

func newHangingStore(hangs func(op string) bool, options ...func(*Config)) (repo *Repository, repair func()) {
	files := hangingFS{crashtest.New(), hangs, make(chan struct{})}
	repo = newStoreOn(files, options...)
	repo.storage.(*directory).files.watchdog = &stall.Watchdog{Timeout: DefaultTimeout}
	return repo, func() { close(files.repaired) }
}

// lifeOfCopy archives, lists, verifies, reads and prunes a copy.
func lifeOfCopy(ctx context.Context, repo *Repository, number int, content []byte) error {
	c, err := repo.Put(ctx, receiver(fmt.Sprintf("AMQA%06d", number)), testMetadata(), bytes.NewReader(content))
	if err != nil {
		return err
	}
	for entry, err := range repo.Entries(ctx, c.Segment.QueueManager) {
		if err != nil {
			return err
		}
		if entry.Problem != nil {
			return errors.New("listed as unusable: " + entry.Problem.Error())
		}
	}
	if err := repo.Verify(ctx, c); err != nil {
		return err
	}
	got, err := readCopy(repo, c)
	if err != nil {
		return err
	}
	if !bytes.Equal(got, content) {
		return fmt.Errorf("read %d bytes of other content", len(got))
	}
	return repo.Prune(ctx, c, time.Now())
}

func TestHangAtEveryCall(t *testing.T) {
	defer func(p *pool) { sharedPool = p }(sharedPool)
	content := bytes.Repeat([]byte("log "), 500)
	for _, compress := range []bool{false, true} {
		hasHung := true
		for working := int64(0); hasHung; working++ {
			synctest.Test(t, func(t *testing.T) {
				sharedPool = newPool(2) // its channels must belong to the bubble
				var calls atomic.Int64
				repo, repair := newHangingStore(func(string) bool { return calls.Add(1) > working }, withCompressionIf(compress))
				start := time.Now()
				err := lifeOfCopy(t.Context(), repo, 1, content)
				hasHung = calls.Load() > working
				if errors.Is(err, stall.ErrHung) != hasHung || errors.Is(err, ErrDamaged) || time.Since(start) > DefaultTimeout {
					t.Errorf("hang after %d calls: got %v after %s, want one timeout", working, err, time.Since(start))
				}
				repair()
				synctest.Wait()
				must(t, lifeOfCopy(t.Context(), repo, 1, content))
			})
		}
	}
}

func TestAbandonedReadLeavesBufferAlone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		repo, repair := newHangingStore(func(op string) bool { return op == "read" })
		f, err := repo.storage.(*directory).files.Create("file")
		must(t, err)
		_, err = f.WriteAt([]byte("late"), 0)
		must(t, err)
		buffer := []byte("mine")
		_, err = f.ReadAt(buffer, 0)
		assertErrorIs(t, err, stall.ErrHung)
		repair()
		synctest.Wait()
		if string(buffer) != "mine" {
			t.Errorf("the buffer has %q", buffer)
		}
	})
}

// After "umount -l" and a new mount, the calls on the old one may never return.
func TestRemountedStoreIsTriedAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int64
		repo, repair := newHangingStore(func(string) bool { return calls.Add(1) == 1 })
		defer repair()
		for range 2 {
			assertErrorIs(t, lifeOfCopy(t.Context(), repo, 1, []byte("log")), stall.ErrHung)
		}
		time.Sleep(2 * DefaultTimeout)
		must(t, lifeOfCopy(t.Context(), repo, 1, []byte("log")))
	})
}

func TestHungStoreDelaysNoOther(t *testing.T) {
	defer func(p *pool) { sharedPool = p }(sharedPool)
	synctest.Test(t, func(t *testing.T) {
		sharedPool = newPool(2) // its channels must belong to the bubble
		content := make([]byte, 20<<10)
		hung, repair := newHangingStore(func(op string) bool { return op == "write" }, withCompression)
		defer repair()
		var wg sync.WaitGroup
		defer wg.Wait()
		for i := range 2 * MaxConcurrentPuts {
			wg.Go(func() { assertErrorIs(t, lifeOfCopy(t.Context(), hung, i+1, content), stall.ErrHung) })
		}
		synctest.Wait()
		start := time.Now()
		must(t, lifeOfCopy(t.Context(), newStoreOn(crashtest.New(), withCompression), 1, content))
		if waited := time.Since(start); waited > 0 {
			t.Errorf("the other store waited for %s", waited)
		}
	})
}
