package ibmidriver

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Deletions and queries on two queue managers of one estate can run concurrently.
func TestConcurrentReadersAndWriters(t *testing.T) {
	fx := newFixture(t, "ORDERS", "PAY")
	var wg sync.WaitGroup
	for name, w := range map[string]connect.Writer{"ORDERS": fx.writer("ORDERS"), "PAY": fx.writer("PAY")} {
		wg.Go(func() {
			for n := range 3 {
				if _, state, err := w.Remove(t.Context(), connect.Removal{Segment: receiverID(name, n), Unsaved: true}); state != sdk.Done {
					t.Errorf("deleting a receiver of %s: state %s, error %v; want done", name, state, err)
				}
			}
		})
		wg.Go(func() {
			r, err := fx.gate.Reader(t.Context(), fx.target(name))
			if err != nil {
				t.Error(err)
				return
			}
			for _, text := range []string{"QSYS2.JOURNAL_RECEIVER_INFO", "QSYS2.JOURNAL_INFO", "QSYS2.MESSAGE_QUEUE_INFO"} {
				if _, err := r.Query(t.Context(), mq.Query{Language: mq.SQL, QueueManager: name, Text: text}); err != nil {
					t.Errorf("%s: %v", text, err)
				}
			}
			if _, err := r.Query(t.Context(), mq.Query{Language: mq.Hold, QueueManager: name}); err != nil {
				t.Error(err)
			}
			if err := r.Close(); err != nil {
				t.Error(err)
			}
		})
	}
	testrun.Wait(t, &wg)
}

// A writer cannot be opened while the estate is open elsewhere or for reading only. If
// readers of the same run are the cause, the error says so.
func TestEstateLocking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fx := newFixture(t, "ORDERS")
		other, err := sim.Open(t.Context(), fx.dir)
		fx.must(err)
		if _, err := fx.gate.Writer(t.Context(), fx.target("ORDERS"), anyScope{}); !errors.Is(err, sim.ErrLocked) {
			t.Errorf("while another writer is open: got %v, want ErrLocked", err)
		}
		fx.must(other.Close(t.Context()))
		reader, err := fx.gate.Reader(t.Context(), fx.target("ORDERS"))
		fx.must(err)
		if _, err := fx.gate.Writer(t.Context(), fx.target("ORDERS"), anyScope{}); !errors.Is(err, sim.ErrLocked) || !strings.Contains(err.Error(), "readers of this run that are still open: 1") {
			t.Errorf("while a reader is open: got %v, want ErrLocked with the number of readers", err)
		}
		fx.must(reader.Close())
		canceled, cancel := context.WithCancel(t.Context())
		cancel()
		if _, err := fx.gate.Writer(canceled, fx.target("ORDERS"), anyScope{}); !errors.Is(err, context.Canceled) {
			t.Errorf("canceled context: got %v, want context.Canceled", err)
		}
		w, err := fx.gate.Writer(t.Context(), fx.target("ORDERS"), anyScope{})
		fx.must(err)
		if _, err := sim.Open(t.Context(), fx.dir); !errors.Is(err, sim.ErrLocked) {
			t.Errorf("opening the estate while a writer is open: got %v, want ErrLocked", err)
		}
		fx.must(w.Close())
	})
}

// Different paths to the same estate share one handle, so a second writer is not locked
// out.
func TestEquivalentPathsShareEstate(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	link := filepath.Join(t.TempDir(), "link")
	if err := os.Symlink(fx.dir, link); err != nil {
		t.Skip(err)
	}
	estates := simconn.NewEstates()
	first, err := Dial(estates.Transport(fx.dir, "ORDERS")).Writer(t.Context())
	fx.must(err)
	for _, dir := range []string{link, fx.dir + "/.", filepath.Join(fx.dir, "systems", "..")} {
		w, err := Dial(estates.Transport(dir, "ORDERS")).Writer(t.Context())
		fx.must(err)
		fx.must(w.Close())
	}
	fx.must(first.Close())
	if _, err := Dial(simconn.NewEstates().Transport(t.TempDir(), "ORDERS")).Writer(t.Context()); !errors.Is(err, sim.ErrNoEstate) {
		t.Errorf("empty directory: got %v, want ErrNoEstate", err)
	}
}
