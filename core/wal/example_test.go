package wal_test

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/mqhk/mqhk/core/wal"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// This example writes two segments, crashes, and restarts from a checkpoint in the second
// segment.
func Example() {
	ctx := context.Background()
	disk := crashtest.New() // use fsys.Dir(dir) for a real disk
	id := wal.ID{1, 2, 3}
	check := func(err error) {
		if err != nil {
			panic(err)
		}
	}

	// Create the log. The start position 0 selects wal.First.
	w, err := wal.Create(disk, wal.Layout{Name: "log/S0000000.LOG", Size: 64 << 10}, id, 0, wal.Options{})
	check(err)
	_, err = w.Commit(ctx, []byte("put 1"))
	check(err)

	// Add a second segment: create its file, add it to the caller's list of segments,
	// switch the writer to it, and then record its start position in the list.
	next := wal.Layout{Name: "log/S0000001.LOG", Size: 64 << 10}
	check(wal.Prepare(disk, next))
	segments := []wal.Segment{{Name: "log/S0000000.LOG", Start: wal.First}, {Name: next.Name}}
	check(w.Rotate(ctx, next))
	segments[1], _ = w.Current()

	checkpoint, err := w.Commit(ctx, []byte("checkpoint"))
	check(err)
	_, err = w.Commit(ctx, []byte("put 2"))
	check(err)
	_, err = w.Append([]byte("put 3, never forced"))
	check(err)
	disk.Crash()

	// Restart: read from the checkpoint to the end. The first segment is not opened.
	open := func(name string) (wal.Source, error) {
		fmt.Println("opening", name)
		return disk.Open(name)
	}
	r, err := wal.NewReader(open, segments, wal.ReadOptions{ID: id, Durable: checkpoint})
	check(err)
	check(r.Seek(checkpoint))
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) {
			break
		}
		check(err)
		fmt.Printf("%s %s\n", rec.LSN, rec.Payload)
	}
	tail, _ := r.Tail()
	fmt.Println("end", tail.LSN, "torn", tail.Torn)
	// Continue writing where the log ends.
	w, err = wal.Resume(disk, tail, wal.Options{})
	check(err)
	_, err = w.Commit(ctx, []byte("put 3"))
	check(err)
	check(w.Close())

	// Output:
	// opening log/S0000001.LOG
	// 0000000000000030 checkpoint
	// 0000000000000050 put 2
	// end 0000000000000070 torn false
}
