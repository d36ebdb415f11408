package ledger

import (
	"testing"
	"time"
)

func TestChannelLockAndNotified(t *testing.T) {
	ctx, clock := t.Context(), newClock()
	l := mustOpen(t, stateDir(t), Options{Clock: clock.Now})
	wantLock := func(holder string, want bool) {
		t.Helper()
		if got, err := l.LockChannel(ctx, "ops", holder, time.Minute); got != want || err != nil {
			t.Fatalf("LockChannel(%s) = %v, %v; want %v", holder, got, err, want)
		}
	}
	wantLock("a", true)
	wantLock("a", true)
	wantLock("b", false)
	clock.Advance(time.Minute)
	wantLock("b", true)

	key := NotifiedKey{Target: "ORDERS", Task: "nightly/receivers", Object: "Q1"}
	for range 2 {
		clock.Advance(time.Second)
		want := Notified{key, clock.Now().Add(-time.Hour), clock.Now(), "warning"}
		must(t, l.UnlockChannel(ctx, "ops", "a", map[NotifiedKey]*Notified{key: &want}))
		if got, err := l.Notified(ctx, "ops"); err != nil || len(got) != 1 || got[0] != want {
			t.Fatalf("got %v, %v; want %v", got, err, want)
		}
	}
	wantLock("a", false) // only the holder releases the lock
	must(t, l.UnlockChannel(ctx, "ops", "b", map[NotifiedKey]*Notified{key: nil}))
	wantLock("a", true)
	if got, err := l.Notified(ctx, "ops"); err != nil || len(got) != 0 {
		t.Fatalf("got %v, %v; want no entries", got, err)
	}
}
