package sim_test

import (
	"bytes"
	"encoding/csv"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
)

// Estate.CLDeferred runs an IBM i command without syncing its changes to disk, and
// Estate.Force syncs ("forces") them. These tests defer deletions of journal receivers.

// deleteDeferred deletes the receiver with the given number, without forcing the deletion
// to disk.
func deleteDeferred(t *testing.T, e *sim.Estate, job *os400.Job, receiver int) {
	t.Helper()
	_, err := e.CLDeferred(t.Context(), "ORDERS", job, fmt.Sprintf("DLTJRNRCV JRNRCV(QMORDERS/AMQA%06d) DLTOPT(*IGNINQMSG)", receiver))
	must(t, err)
}

func oldestReceiver(t *testing.T, e *sim.Estate) string {
	t.Helper()
	resp, err := e.Query(t.Context(), mq.Query{Language: mq.SQL, QueueManager: "ORDERS", Text: "QSYS2.JOURNAL_RECEIVER_INFO"})
	must(t, err)
	rows, err := csv.NewReader(bytes.NewReader(resp.Body)).ReadAll()
	must(t, err)
	return rows[1][slices.Index(rows[0], "JOURNAL_RECEIVER_NAME")]
}

// A deferred deletion becomes durable only when it is forced to disk, either by Force or
// by any later command that is not deferred. After the process dies, forced deletions
// persist and the others are undone. The clock never goes back.
func TestDeferredDeletesAfterCrash(t *testing.T) {
	for _, c := range []struct {
		name        string
		beforeCrash func(*sim.Estate) error // after four deletions, of which two were forced
		want        string                  // the oldest receiver after the crash
	}{
		{"no further action", func(*sim.Estate) error { return nil }, "AMQA000002"},
		{"Force is called", (*sim.Estate).Force, "AMQA000004"},
		{"another command succeeds", func(e *sim.Estate) error {
			_, err := e.CL(t.Context(), "ORDERS", e.NewJob(), "CRTJRNRCV JRNRCV(QMORDERS/OTHER)")
			return err
		}, "AMQA000004"},
		{"another command is rejected", func(e *sim.Estate) error {
			_, err := e.CL(t.Context(), "ORDERS", e.NewJob(), "DLTJRNRCV JRNRCV(QMORDERS/NONE)")
			if !errors.As(err, new(*os400.Error)) {
				return fmt.Errorf("not refused: %w", err)
			}
			return nil
		}, "AMQA000004"},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			createBacklog(t, dir, 6)
			e, err := sim.Open(t.Context(), dir)
			must(t, err)
			job := e.NewJob()
			for n := range 4 {
				if n == 2 {
					must(t, e.Force())
				}
				deleteDeferred(t, e, job, n)
			}
			if got := oldestReceiver(t, e); got != "AMQA000004" {
				t.Fatalf("oldest receiver before the crash = %s, want AMQA000004", got)
			}
			must(t, c.beforeCrash(e))
			crashTime := e.Now()
			e.Abandon()
			reopened, err := sim.Open(t.Context(), dir)
			must(t, err)
			if got := oldestReceiver(t, reopened); got != c.want {
				t.Errorf("oldest receiver after the crash = %s, want %s", got, c.want)
			}
			if reopened.Now().Before(crashTime) {
				t.Errorf("the clock went back from %s to %s", crashTime, reopened.Now())
			}
			must(t, reopened.Close(t.Context()))
		})
	}
}

// Close forces deferred deletions and does not advance the clock.
func TestCloseForcesDeferredDeletes(t *testing.T) {
	dir := t.TempDir()
	createBacklog(t, dir, 3)
	var closed time.Time
	withEstate(t, dir, func(e *sim.Estate) {
		begin := e.Now()
		job := e.NewJob()
		deleteDeferred(t, e, job, 0)
		deleteDeferred(t, e, job, 1)
		if closed = e.Now(); closed.Sub(begin) != 4*time.Second {
			t.Errorf("two commands took %s, want 4s", closed.Sub(begin))
		}
	})
	withEstate(t, dir, func(e *sim.Estate) {
		if got := oldestReceiver(t, e); got != "AMQA000002" || !e.Now().Equal(closed) {
			t.Errorf("oldest receiver = %s at %s; the estate was closed at %s", got, e.Now(), closed)
		}
	})
}

func TestForceFreesDeletedStorage(t *testing.T) {
	dir := t.TempDir()
	createBacklog(t, dir, 2)
	exists := func() bool {
		_, err := os.Stat(filepath.Join(dir, "systems/SYS1/QSYS.LIB/QMORDERS.LIB/AMQA000000.JRNRCV"))
		return err == nil
	}
	withEstate(t, dir, func(e *sim.Estate) {
		deleteDeferred(t, e, e.NewJob(), 0)
		if !exists() {
			t.Error("the receiver's file was removed before Force")
		}
		must(t, e.Force())
		if exists() {
			t.Error("the receiver's file still exists after Force")
		}
	})
}
