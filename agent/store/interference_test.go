package store

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// copyOperations are the operations that read the manifest of a copy, and then change it.
var copyOperations = map[string]func(context.Context, *Repository, recovery.Copy) error{
	"verify": func(ctx context.Context, r *Repository, c recovery.Copy) error { return r.Verify(ctx, c) },
	"mark":   func(ctx context.Context, r *Repository, c recovery.Copy) error { return r.Mark(ctx, c, testTime) },
	"unmark": func(ctx context.Context, r *Repository, c recovery.Copy) error { return r.Unmark(ctx, c) },
	"set verified": func(ctx context.Context, r *Repository, c recovery.Copy) error {
		return r.SetVerified(ctx, c, testTime)
	},
	"prune": func(ctx context.Context, r *Repository, c recovery.Copy) error {
		return r.Prune(ctx, c, testTime.Add(time.Hour))
	},
	"put another": func(ctx context.Context, r *Repository, c recovery.Copy) error {
		_, err := r.Put(ctx, extent(c.Segment.Name), Metadata{}, strings.NewReader("other"))
		return err
	},
}

func withGraceHour(config *Config) { config.GracePeriod = time.Hour }

func damageAndVerify(t *testing.T, repo *Repository) {
	t.Helper()
	entry := onlyEntry(t, repo)
	must(t, writeAtomic(filesOf(repo), entry.Manifest.contentPath(), []byte("fake")))
	assertErrorIs(t, repo.Verify(t.Context(), entry.Copy), ErrDamaged)
}

// An I/O error at any step says nothing about a copy, which stays intact or damaged.
func TestIOErrorProvesNothing(t *testing.T) {
	for name, operation := range copyOperations {
		for _, isDamaged := range []bool{false, true} {
			if isDamaged && name == "put another" { // it replaces a damaged copy
				continue
			}
			for failing := 1; ; failing++ {
				disk := crashtest.New()
				repo := saveAs(t, newStoreOn(disk, withGraceHour), Plain, "ORDERS", "real")
				if isDamaged {
					damageAndVerify(t, repo)
				}
				before := onlyCopy(t, repo)
				steps := 0
				disk.Fault(func(crashtest.Op) error {
					steps++
					if steps == failing {
						return errors.New("input/output error")
					}
					return nil
				})
				err := operation(t.Context(), repo, before)
				disk.Fault(nil)
				if after := onlyCopy(t, repo); after != before {
					t.Errorf("%s, error at step %d (%v): %+v became %+v", name, failing, err, before, after)
				}
				if steps < failing {
					break
				}
			}
		}
	}
}

// delayedLock lets another host act while this one waits for the lock.
type delayedLock struct {
	storage
	meanwhile func()
}

func (d delayedLock) lock(ctx context.Context, id copyID) (lockedSegment, error) {
	d.meanwhile()
	return d.storage.lock(ctx, id)
}

// No operation acts on what it has read before it had the lock.
func TestChangeWhileWaitingForLock(t *testing.T) {
	unmark := func(t *testing.T, other *Repository) { must(t, other.Unmark(t.Context(), onlyCopy(t, other))) }
	changes := map[string]func(*testing.T, *Repository){
		"unmarked": unmark,
		"found damaged": func(t *testing.T, other *Repository) {
			unmark(t, other)
			damageAndVerify(t, other)
		},
		"replaced": func(t *testing.T, other *Repository) {
			damageAndVerify(t, other)
			saveAs(t, other, Plain, "ORDERS", "new")
		},
	}
	for _, operation := range []string{"prune", "unmark", "set verified"} {
		for name, change := range changes {
			t.Run(operation+"/"+name, func(t *testing.T) {
				disk := crashtest.New()
				other := saveAs(t, newStoreOn(disk, withGraceHour), Plain, "ORDERS", "real")
				c := onlyCopy(t, other)
				must(t, other.Mark(t.Context(), c, testTime))
				var want recovery.Copy
				repo := newStoreOn(disk, withGraceHour)
				repo.storage = delayedLock{repo.storage, func() {
					change(t, other)
					want = onlyCopy(t, other)
				}}
				err := copyOperations[operation](t.Context(), repo, c)
				if got := onlyEntry(t, other); got.Copy != want || !got.DeleteAfter.IsZero() {
					t.Errorf("got %+v, %v; want %+v without a mark", got, err, want)
				}
			})
		}
	}
}

// A mark that was meant for a copy must not land on its replacement.
func TestReplacementIsNotMarked(t *testing.T) {
	for content, created := range map[string]time.Time{"new": testTime, "real": testTime.Add(time.Hour)} {
		disk := crashtest.New()
		repo := saveAs(t, newStoreOn(disk), Plain, "ORDERS", "real")
		other := newStoreOn(disk)
		other.now = func() time.Time { return created }
		repo.storage = delayedLock{repo.storage, func() {
			damageAndVerify(t, other)
			saveAs(t, other, Plain, "ORDERS", content)
		}}
		must(t, repo.Mark(t.Context(), onlyCopy(t, repo), testTime))
		if e := onlyEntry(t, other); !e.DeleteAfter.IsZero() {
			t.Errorf("%s is marked", content)
		}
	}
}
