package cmdstore

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"

	"go.uber.org/goleak"

	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/recovery"
)

// TestMain also lets the test binary act as the archive product; see fakeArchive.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == fakeArchiveArg {
		os.Exit(fakeArchive(os.Args[2:]))
	}
	goleak.VerifyTestMain(m)
}

// testSegment and testMetadata describe the IBM i journal receiver that the tests
// archive.
var (
	testSegment  = recovery.Segment{ID: recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA000007"}, State: recovery.Online}
	testMetadata = store.Metadata{Opened: "2026-05-27-12.20.00.000000", Closed: "2026-05-27-13.59.00.000000", First: "9120044", Last: "9531915"}
)

func testManifest() store.Manifest {
	return store.Manifest{
		QueueManager: "ORDERS", Library: "QMORDERS", Segment: "AMQA000007", Opened: testMetadata.Opened, Closed: testMetadata.Closed,
		Bytes: 102821888, SHA256: digestOf([]byte("content")),
	}
}

func digestOf(b []byte) string { return fmt.Sprintf("%x", sha256.Sum256(b)) }

// put archives content as testSegment and fails the test on an error.
func put(t *testing.T, s store.Store, content []byte) recovery.Copy {
	t.Helper()
	c, err := s.Put(t.Context(), testSegment, testMetadata, bytes.NewReader(content))
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func readCopy(s store.Store, c recovery.Copy) ([]byte, error) {
	content, err := s.Open(context.Background(), c)
	if err != nil {
		return nil, err
	}
	b, err := io.ReadAll(content)
	return b, errors.Join(err, content.Close())
}

func listAll(s store.Store, queueManager string) (copies []recovery.Copy, errs []error) {
	for c, err := range s.List(context.Background(), queueManager) {
		if err != nil {
			errs = append(errs, err)
		} else {
			copies = append(copies, c)
		}
	}
	return copies, errs
}

// onlyCopy returns the copy in a store that must have exactly one.
func onlyCopy(t *testing.T, s store.Store) recovery.Copy {
	t.Helper()
	copies, errs := listAll(s, "ORDERS")
	if len(copies) != 1 || len(errs) != 0 {
		t.Fatalf("List returned %+v, errors %v; want exactly one copy", copies, errs)
	}
	return copies[0]
}

func assertErrorIs(t *testing.T, err, want error) {
	t.Helper()
	if !errors.Is(err, want) {
		t.Errorf("got %v, want %v", err, want)
	}
}
