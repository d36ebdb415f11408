package dmpmqlog

import (
	"io"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys"
)

// BenchmarkDump dumps 256 MiB of log from a real disk, without message data. Each unit of
// work puts and gets 200 messages of 1000 bytes.
func BenchmarkDump(b *testing.B) {
	d := fsys.Dir(b.TempDir())
	l, err := extents.Create(d, logDir, extents.Settings{Kind: extents.Linear, Primary: 40, Secondary: 40, FilePages: 4096})
	if err != nil {
		b.Fatal(err)
	}
	fx := &fixture{t: b, owner: &logOwner{l, b}}
	opts := engine.Options{Disk: d, Dir: "qm", Costs: &costs, PartSize: 15_700, ImagePartSize: 60_000, Detail: true}
	fx.engine, err = engine.Create(b.Context(), fx.owner, opts, l.ID())
	fx.must(err)
	fx.must(fx.engine.Define(b.Context(), engine.Ref{Kind: engine.Queue, Name: "QL.A"}, nil))
	for fx.engine.Status().Log.Bytes < 256<<20 {
		u, err := fx.engine.Begin()
		fx.must(err)
		for range 200 {
			_, err := u.Put(b.Context(), "QL.A", engine.Message{Persistent: true, Body: make([]byte, 1000)})
			fx.must(err)
			_, err = u.Get(b.Context(), "QL.A")
			fx.must(err)
		}
		fx.must(u.Commit(b.Context()))
	}
	log := fx.end()
	logBytes := float64(fx.engine.Status().End - wal.First)
	// Each dump is timed separately, and the median speed is reported.
	var speeds []float64
	for b.Loop() {
		for range 5 {
			began := time.Now()
			// Start at the first extent.
			if err := Dump(b.Context(), io.Discard, log, Options{Extent: "0"}); err != nil {
				b.Fatal(err)
			}
			speeds = append(speeds, logBytes/time.Since(began).Seconds()/1e6)
		}
	}
	slices.Sort(speeds)
	b.ReportMetric(speeds[len(speeds)/2], "MB/s")
}
