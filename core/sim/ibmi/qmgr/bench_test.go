package qmgr

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/internal/fsys"
)

// BenchmarkUnits simulates a busy application: each unit of work puts and gets ten
// persistent 500-byte messages, and the journal is forced to disk after every hundredth
// unit. The goal is a million messages in under 30 seconds.
func BenchmarkUnits(b *testing.B) {
	ctx := b.Context()
	clock := &fakeClock{now: time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)}
	sys, err := os400.Create(os400.Options{Disk: fsys.Dir(b.TempDir()), Now: clock.tick}, os400.Settings{Name: "PAY1"})
	var m *Manager
	if err == nil {
		m, err = Create(ctx, sys, Spec{Name: "TEST"})
	}
	if err == nil {
		_, err = m.Start(ctx)
	}
	if err == nil {
		err = m.DefineQueue(ctx, "A", nil)
	}
	message := sizedMessage(500)
	for n := 0; b.Loop() && err == nil; n++ {
		var u *Unit
		u, err = m.Begin("BATCH")
		for i := 0; i < 10 && err == nil; i++ {
			if _, err = u.Put(ctx, "A", message); err == nil {
				_, err = u.Get(ctx, "A")
			}
		}
		if err == nil {
			err = u.CommitAsync(ctx)
		}
		if err == nil && n%100 == 0 {
			err = m.Force(ctx)
		}
	}
	if err != nil {
		b.Fatal(err)
	}
	b.ReportMetric(float64(b.N*10)/b.Elapsed().Seconds(), "messages/s")
}
