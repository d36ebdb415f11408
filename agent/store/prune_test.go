package store

import (
	"testing"
	"time"
)

// Prune removes only a copy that has been marked, without interruption, for the grace period.
func TestPruneWaitsForGracePeriod(t *testing.T) {
	repo := newStore(t, func(c *Config) { c.GracePeriod = time.Hour })
	start := time.Date(2026, 1, 5, 0, 0, 0, 0, time.UTC)
	at := func(minutes int) time.Time { return start.Add(time.Duration(minutes) * time.Minute) }
	archive := func() { put(t, repo, extent("S0000001.LOG"), Metadata{Time: start}, []byte("1")) }
	archive()
	c, ctx := onlyCopy(t, repo), t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	assertErrorIs(t, repo.Prune(ctx, c, at(600)), ErrNotDue)

	must(repo.Mark(ctx, c, at(-600))) // by a clock that is behind
	assertErrorIs(t, repo.Prune(ctx, c, at(59)), ErrNotDue)
	archive()
	assertErrorIs(t, repo.Prune(ctx, c, at(600)), ErrNotDue)

	must(repo.Mark(ctx, c, at(600))) // by a clock that is ahead
	must(repo.Mark(ctx, c, at(0)))
	must(repo.SetVerified(ctx, c, at(-5)))
	if e := onlyEntry(t, repo); !e.DeleteAfter.Equal(at(660)) || !e.Manifest.Verified.Equal(at(-5)) {
		t.Errorf("due at %s, verified at %s", e.DeleteAfter, e.Manifest.Verified)
	}
	assertErrorIs(t, repo.Prune(ctx, c, at(659)), ErrNotDue)
	must(repo.Unmark(ctx, c))
	assertErrorIs(t, repo.Prune(ctx, c, at(660)), ErrNotDue)

	must(repo.Mark(ctx, c, at(0)))
	must(repo.Prune(ctx, c, at(60)))
	if files := globStore(t, repo, "*S0000001*"); len(files) > 0 {
		t.Errorf("files remain: %v", files)
	}
}
