package engine_test

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// examplePlatform is a minimal [engine.Platform]. It numbers the log's segments and keeps
// the list of them in memory.
type examplePlatform struct {
	disk     *crashtest.Disk
	segments []wal.Segment
}

func (p *examplePlatform) Now() time.Time { return time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC) }

func (p *examplePlatform) Segments() []wal.Segment { return p.segments }

func (p *examplePlatform) Open(name string) (wal.Source, error) { return p.disk.Open(name) }

func (p *examplePlatform) NextSegment(context.Context) (wal.Layout, error) {
	// Add a segment, unless the last one was added but never started (Start is still 0).
	if n := len(p.segments); n == 0 || p.segments[n-1].Start != 0 {
		p.segments = append(p.segments, wal.Segment{Name: fmt.Sprintf("log/S%07d.LOG", n)})
	}
	return wal.Layout{Name: p.segments[len(p.segments)-1].Name, Size: 64 << 10}, nil
}

func (p *examplePlatform) SegmentStarted(s wal.Segment, _ uint64) error {
	p.segments[len(p.segments)-1] = s
	return nil
}

func (p *examplePlatform) CheckpointCompleted(points engine.RecoveryPoints) {
	fmt.Println("restart point", points.Restart.LSN)
}

func (p *examplePlatform) ImageRecorded(object engine.Ref, points engine.RecoveryPoints) {
	fmt.Println("image of", object, "media recovery point", points.Media.LSN)
}

// After a crash, a queue manager fails to start until a missing segment is restored.
func Example() {
	ctx := context.Background()
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}
	d := crashtest.New() // use fsys.Dir(dir) for a real disk
	platform := &examplePlatform{disk: d}
	opts := engine.Options{Disk: d, Dir: "qmgr"}

	e, err := engine.Create(ctx, platform, opts, wal.ID{1, 2, 3})
	check(err)
	check(e.Define(ctx, engine.Ref{Kind: engine.Queue, Name: "ORDERS"}, nil))
	u, err := e.Begin()
	check(err)
	_, err = u.Put(ctx, "ORDERS", engine.Message{Persistent: true, Body: []byte("an order")})
	check(err)
	check(u.Commit(ctx))
	// Simulate a power failure and lose the only log segment. Keep a copy of the segment.
	d.Crash()

	segment, err := d.Contents("log/S0000000.LOG")
	check(err)
	check(d.Remove("log/S0000000.LOG"))
	_, _, err = engine.Start(ctx, platform, opts)
	var missing *engine.LogError
	if errors.As(err, &missing) && errors.Is(err, fs.ErrNotExist) {
		fmt.Println(missing.Purpose, "needs", missing.Segment, "from", missing.From.LSN)
	}

	// Restore the segment. The start now succeeds and finds the committed message.
	d.Put("log/S0000000.LOG", segment)
	e, _, err = engine.Start(ctx, platform, opts)
	check(err)
	m, err := e.Get(ctx, "ORDERS")
	check(err)
	fmt.Printf("%s\n", m.Body)
	check(e.End(ctx))

	// Output:
	// restart point 0000000000000010
	// restart needs log/S0000000.LOG from 0000000000000010
	// restart point 00000000000000F0
	// an order
	// restart point 0000000000000190
}
