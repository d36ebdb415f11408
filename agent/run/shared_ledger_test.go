package run

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/prune"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// useSharedLedger replaces the fixture's ledger with a new one in PostgreSQL.
func (s *journalFixture) useSharedLedger(server *pgtest.Server) (url string) {
	s.t.Helper()
	url = server.NewSchema(s.t)
	l, err := ledger.Open(s.t.Context(), filepath.Join(s.t.TempDir(), "state"), ledger.Options{URL: url})
	s.must(err)
	previous := s.ledger
	s.ledger = l
	s.t.Cleanup(func() { _, _ = previous.Close(), l.Close() })
	s.must(l.Accept(s.t.Context(), "a test", "the store may have copies"))
	return url
}

// takeOverAfter makes the database give the target's lease to another agent as soon as an
// audit log row matches an SQL condition. By its own clock, the run still has the lease.
func takeOverAfter(t *testing.T, url, condition string) {
	t.Helper()
	pgtest.Exec(t, url, fmt.Sprintf(`
		CREATE FUNCTION take_over() RETURNS trigger LANGUAGE plpgsql AS
			$$ BEGIN UPDATE lease SET epoch = epoch + 1 WHERE task = '%s'; RETURN NULL; END $$;
		CREATE TRIGGER take_over AFTER INSERT ON audit_log FOR EACH ROW WHEN (%s) EXECUTE FUNCTION take_over()`, operation.ApplyTask, condition))
}

// checkFenced applies a policy and lets another agent take over between the intent and the
// first action of a kind. That action must not be performed.
func checkFenced(t *testing.T, url string, kind sdk.Kind, policy string, run func(connect.Mode, string) record.Record) {
	t.Helper()
	run(connect.Plan, policy) // the first run on a target never applies
	takeOverAfter(t, url, fmt.Sprintf(`NEW.kind = 'intent' AND position('"kind":"%s"'::bytea IN NEW.body) > 0`, kind))
	for _, action := range run(connect.Apply, policy).Targets[0].Actions {
		if action.Kind == kind {
			if action.Outcome == sdk.Done || !strings.Contains(action.Evidence, "taken over") {
				t.Errorf("%s of %s: outcome %s: %s", kind, action.Object, action.Outcome, action.Evidence)
			}
			return
		}
	}
	t.Errorf("the plan has no action of kind %s", kind)
}

// On a shared ledger, the epoch is checked before each destructive step.
func TestSharedLedger(t *testing.T) {
	server := pgtest.Start(t)
	t.Run("delete", func(t *testing.T) {
		fixture := newDeletableFixture(t)
		checkFenced(t, fixture.useSharedLedger(server), sdk.KindDelete, "unsaved", fixture.run)
	})
	t.Run("command", func(t *testing.T) {
		fixture := newDeletableFixture(t)
		plugin := newCommandPlugin(changeReceiver)
		fixture.plugin = plugin
		checkFenced(t, fixture.useSharedLedger(server), sdk.KindCommand, "unsaved", fixture.run)
	})
	t.Run("mark as archived", func(t *testing.T) {
		fixture := newArchiveModeFixture(t)
		checkFenced(t, fixture.useSharedLedger(server), sdk.KindMarkArchived, "saved", fixture.run)
	})
	t.Run("migrate", func(t *testing.T) {
		fixture := newGroupFixture(t, 0)
		url := fixture.useSharedLedger(server)
		fixture.notePageSets()
		checkFenced(t, url, sdk.KindArchive, "migrate", func(mode connect.Mode, policy string) record.Record {
			return fixture.run(mode, policy)
		})
	})
	t.Run("prune", func(t *testing.T) {
		fixture := newArchivedExtentFixture(t)
		takeOverAfter(t, fixture.useSharedLedger(server), "NEW.kind = 'begin'")
		decisions, err := fixture.prune(connect.Apply)
		if text := formatDecisions(decisions); !errors.Is(err, ledger.ErrLeaseLost) || strings.Contains(text, "deleted") {
			t.Errorf("got %s and error %v, want no deletion", text, err)
		}
	})
	t.Run("retire what another host has found running", func(t *testing.T) {
		fixture := newArchiveModeFixture(t)
		fixture.useSharedLedger(server)
		fixture.apply("saved")
		opts := prune.Options{Env: fixture.options(connect.Plan, "saved").Env, Target: fixture.target}
		_, err := opts.WatchTarget(t.Context(), operation.WatchRequest{Target: fixture.target})
		fixture.must(err)
		opts.Host = "standby"
		fixture.clockOffset.Add(int64(47 * time.Hour))
		if _, err := prune.Retire(t.Context(), opts); !errors.Is(err, prune.ErrStillNeeded) {
			t.Errorf("got %v, want a refusal", err)
		}

		// Only the host that has used the store knows that it is not mounted.
		fixture.must(os.RemoveAll(fixture.storeDir))
		for host, isMissing := range map[string]bool{"here": true, "standby": false} {
			opts.Host = host
			if err := opts.CheckMounted(t.Context(), "vault", mq.Target{Name: "QM2"}); (err != nil) != isMissing {
				t.Errorf("host %s: got %v", host, err)
			}
		}
	})
	// A query for the holds fails, which the run reports as missing data. After a second
	// without use, the driver instead notices the closed connection and opens another.
	t.Run("a short outage does not use up a scheduled run", func(t *testing.T) {
		fixture := newArchiveModeFixture(t)
		url := fixture.useSharedLedger(server)
		fixture.run(connect.Plan, "saved")
		fixture.hook.before = func(op string, _ recovery.SegmentID) {
			if op == opOpen {
				pgtest.Exec(t, url, "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = 'mqhk'")
				fixture.hook.before = nil
			}
		}
		for range 2 {
			opts := fixture.options(connect.Apply, "saved")
			opts.Key = "2026-06-02T02:00"
			_, err := Run(t.Context(), opts)
			fixture.must(err)
		}
		if len(fixture.markedExtents()) == 0 {
			t.Error("no extent was marked as archived")
		}
	})
}
