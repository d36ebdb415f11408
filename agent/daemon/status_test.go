package daemon

import (
	"context"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
)

// A run that exceeds its schedule's timeout leaves RECOVERABLE alone if its task is custom.
func TestTimeoutOfCustomTaskKeepsRecoverability(t *testing.T) {
	for plugin, want := range map[string]monitor.Recoverability{"watcher": monitor.NotAssessed, "journal": monitor.RecoverabilityUnknown} {
		d := &Daemon{ledger: openLedger(t, t.TempDir())}
		defer d.ledger.Close()
		tasks := nightlyTasksOf(t, plugin, "timezone = \"UTC\"\ncron = \"0 1 * * *\"")
		d.recordFailure(t.Context(), ScheduledRun{Task: &tasks[0], Target: orders}, time.Now(), context.DeadlineExceeded)
		runs, err := d.ledger.Runs(t.Context(), ledger.Filter{})
		if err != nil || len(runs) != 1 {
			t.Fatalf("got %d runs, and the error %v", len(runs), err)
		}
		rec, err := d.ledger.Run(t.Context(), runs[0].ID)
		if got := monitor.RecoverabilityOf(rec.Targets...); err != nil || got != want {
			t.Errorf("%s: got %s and the error %v, want %s", plugin, got, err, want)
		}
	}
}
