package ledger

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/ledger/internal/sqlite"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// These tests make their own ledgers of version 9. TestUpgrade in tests/recovery has those of the real builds.

// optionalTables are the tables that a ledger of version 9 may lack.
var optionalTables = []string{"agent_config", "backup_point", "checksum", "console_excerpt", "known_segment", "log_location", "unneeded_segment", "watch", "window_promise"}

// oldLedger returns a ledger of version 9 with all tables. It stays open, as that of a running agent does.
func oldLedger(t *testing.T) (l *Ledger, dir string) {
	t.Helper()
	dir = stateDir(t)
	l = mustOpen(t, dir, Options{})
	tables := "SELECT name FROM sqlite_schema WHERE type = 'table'"
	if l.shared {
		tables = "SELECT tablename FROM pg_tables WHERE schemaname = current_schema() AND tablename <> 'mqhk_schema_version'"
	}
	var statements []string
	for _, table := range queryStrings(t, l, tables) {
		if table != "audit_log" {
			statements = append(statements, "DROP TABLE "+table)
		}
	}
	mustExec(t, l, "BEGIN; "+strings.Join(statements, "; ")+"; "+l.dialect.firstSchema+fmt.Sprintf(l.dialect.setVersion, sqlite.FirstVersion)+"; COMMIT")
	return l, dir
}

func mustExec(t *testing.T, l *Ledger, statement string, args ...any) {
	t.Helper()
	_, err := l.db.ExecContext(t.Context(), statement, args...)
	must(t, err)
}

func mustOpenReadOnly(t *testing.T, dir string) *Ledger {
	t.Helper()
	l, err := OpenReadOnly(t.Context(), dir, backendOptions(t, dir, Options{}))
	must(t, err)
	t.Cleanup(func() { must(t, l.Close()) })
	return l
}

func storedVersion(t *testing.T, l *Ledger) int {
	t.Helper()
	version, err := l.dialect.readVersion(t.Context(), l.db)
	must(t, err)
	return version
}

// addOldRow appends a row with the given body, and returns its sequence number.
func addOldRow(t *testing.T, l *Ledger, r row, body string) (seq int64) {
	t.Helper()
	r.Body = []byte(body)
	must(t, l.update(t.Context(), "adding an old row", func(w *writeTx) (err error) {
		seq, err = w.appendRow(r)
		return err
	}))
	return seq
}

// readAndMigrate calls check with a reader of an old ledger, and then with the migrated ledger.
func readAndMigrate(t *testing.T, dir string, check func(*Ledger)) {
	t.Helper()
	reader := mustOpenReadOnly(t, dir)
	check(reader)
	if version := storedVersion(t, reader); version != sqlite.FirstVersion {
		t.Errorf("a reader has changed the version to %d", version)
	}
	check(mustOpen(t, dir, Options{}))
}

// readEveryStateTable fails if a reader of one of the [stateTables] does.
func readEveryStateTable(t *testing.T, l *Ledger) {
	t.Helper()
	ctx := t.Context()
	must(t, errorOf(l.Agents(ctx)))
	must(t, errorOf(l.PromisedSegments(ctx, "QM1")))
	must(t, errorOf(l.Checksums(ctx, "QM1", []string{"S0000000.LOG"})))
	must(t, errorOf(l.ConsoleExcerpt(ctx, "SYS1")))
	must(t, errorOf(l.knownSegments(ctx, "QM1")))
	must(t, errorOf(l.Loss(ctx, "QM1")))
	must(t, errorOf(l.ExtentChecksums(ctx, "QM1")))
	must(t, errorOf(l.LogLocation(ctx, "QM1")))
	must(t, errorOf(l.Watches(ctx)))
	must(t, errorOf(l.RetiredWatches(ctx)))
	must(t, errorOf(l.otherPrefixes(ctx, "QSG1")))
	must(t, errorOf(l.LongestPromise(ctx, "QM1")))
	must(t, errorOf(l.GivenUpSince(ctx)))
}

func tablesAndColumns(t *testing.T, l *Ledger) []string {
	t.Helper()
	if l.shared {
		return queryStrings(t, l, "SELECT table_name || '.' || column_name FROM information_schema.columns WHERE table_schema = current_schema() ORDER BY 1")
	}
	return queryStrings(t, l, "SELECT s.name || '.' || c.name FROM sqlite_schema s, pragma_table_info(s.name) c WHERE s.type = 'table' ORDER BY 1")
}

// Whichever tables a ledger lacks, it can be read, gets the tables of a new one, and keeps its audit log.
func TestMigrationOfEveryForm(t *testing.T) {
	want := tablesAndColumns(t, mustOpen(t, stateDir(t), Options{}))
	random := testrun.Rand(0)
	for n := range testrun.Pick(4, 200) {
		t.Run(strconv.Itoa(n), func(t *testing.T) { // which closes its connections
			old, dir := oldLedger(t)
			must(t, errorOf(old.AddHold(t.Context(), Hold{Target: "QM1", Reason: "audit"})))
			addRun(t, old, testRecord("1", firstNight))
			head, err := old.Verify(t.Context())
			must(t, err)
			for _, table := range optionalTables {
				if n == 0 || random.IntN(2) == 0 {
					mustExec(t, old, "DROP TABLE "+table)
				}
			}
			readAndMigrate(t, dir, func(l *Ledger) {
				readEveryStateTable(t, l)
				if holds, err := l.Holds(t.Context(), "QM1"); len(holds) != 1 {
					t.Errorf("got the holds %v, %v", holds, err)
				}
				if got, err := l.Verify(t.Context()); got != head {
					t.Errorf("the head is %v, want %v (error %v)", got, head, err)
				}
			})
			if diff := cmp.Diff(want, tablesAndColumns(t, old)); diff != "" {
				t.Errorf("the tables differ (-new +migrated): %s", diff)
			}
		})
	}
}

// A second migration would fail, because it adds a column.
func TestConcurrentMigration(t *testing.T) {
	old, dir := oldLedger(t)
	options := backendOptions(t, dir, Options{})
	var wg sync.WaitGroup
	for _, open := range []func(context.Context, string, Options) (*Ledger, error){Open, OpenReadOnly, Open, Open, OpenReadOnly, Open} {
		wg.Go(func() {
			l, err := open(t.Context(), dir, options)
			if err == nil {
				err = errors.Join(errorOf(l.Watches(t.Context())), l.Close())
			}
			if err != nil {
				t.Error(err)
			}
		})
	}
	testrun.Wait(t, &wg)
	if version := storedVersion(t, old); version != newestVersion() {
		t.Errorf("the version is %d", version)
	}
}

// In PostgreSQL, a reader waits for a table that the migration is removing.
func TestReaderDuringMigration(t *testing.T) {
	old, dir := oldLedger(t)
	if !old.shared {
		t.Skip("in SQLite, a snapshot keeps its tables")
	}
	options := backendOptions(t, dir, Options{})
	read := make(chan error, 1)
	migrating := options
	migrating.beforeMigrationCommit = func() {
		go func() {
			l, err := OpenReadOnly(t.Context(), dir, options)
			if err == nil {
				err = errors.Join(errorOf(l.Watches(t.Context())), l.Close())
			}
			read <- err
		}()
		testrun.Until(t, "the reader waits", func() bool {
			return len(queryStrings(t, old, "SELECT mode FROM pg_locks WHERE NOT granted AND relation = 'unneeded_segment'::regclass")) > 0
		})
	}
	l, err := Open(t.Context(), dir, migrating)
	must(t, err)
	must(t, errors.Join(testrun.Receive(t, read), l.Close()))
}

// The disk is full at each page that the migration adds.
func TestMigrationOnFullDisk(t *testing.T) {
	sqliteOnly(t)
	old, dir := oldLedger(t)
	for _, table := range optionalTables {
		mustExec(t, old, "DROP TABLE "+table)
	}
	mustExec(t, old, "VACUUM")
	want := tablesAndColumns(t, old)
	var pages int
	must(t, old.db.QueryRowContext(t.Context(), "PRAGMA page_count").Scan(&pages))
	for limit := pages; ; limit++ {
		l, err := Open(t.Context(), dir, Options{pragmas: []string{fmt.Sprintf("max_page_count(%d)", limit)}})
		if err == nil && limit > pages {
			must(t, l.Close())
			return
		}
		if !errors.Is(err, ErrFull) {
			t.Fatalf("with %d pages: got %v, want ErrFull", limit, err)
		}
		if !slices.Equal(tablesAndColumns(t, old), want) || storedVersion(t, old) != sqlite.FirstVersion {
			t.Fatalf("with %d pages, the ledger has changed", limit)
		}
	}
}

// A process is killed after the last statement of its migration. With so small a cache, SQLite has
// already written pages.
func TestKilledMigration(t *testing.T) {
	old, dir := oldLedger(t)
	must(t, errorOf(old.AddHold(t.Context(), Hold{Target: "QM1", Reason: "audit"})))
	want := tablesAndColumns(t, old)
	migrating := startChild(t, "migrate", dir)
	migrating.readLine(t)
	must(t, migrating.cmd.Process.Kill())
	_ = migrating.cmd.Wait() // it was killed

	if got := tablesAndColumns(t, old); !slices.Equal(got, want) {
		t.Errorf("the tables have changed to %v", got)
	}
	readAndMigrate(t, dir, func(l *Ledger) {
		must(t, errorOf(l.Verify(t.Context())))
		if holds, err := l.Holds(t.Context(), "QM1"); len(holds) != 1 {
			t.Errorf("got the holds %v, %v", holds, err)
		}
	})
}

// pauseMigration makes a migration print a line and wait, when only its commit is left.
func pauseMigration(options *Options) {
	options.pragmas = []string{"cache_size(1)"}
	options.beforeMigrationCommit = func() {
		fmt.Println("migrated")
		_, _ = os.Stdin.Read(make([]byte, 1)) // until the process is killed
	}
}

// claimOf060 is the statement with which mqhk 0.1.0 to 0.6.0 take a lease.
const claimOf060 = `INSERT INTO lease (target, task, epoch, holder, until) VALUES (?, ?, ?, ?, ?)
	ON CONFLICT (target, task) DO UPDATE SET epoch = excluded.epoch, holder = excluded.holder, until = excluded.until`

// An agent that has opened the ledger before the migration loses its lease, and gets no other.
func TestMigrationStopsOlderAgent(t *testing.T) {
	old, dir := oldLedger(t)
	run := scheduledRun("")
	until := time.Now().Add(time.Hour)
	mustExec(t, old, claimOf060, run.Target, run.Task, 1, "old agent", toNanos(until))
	lease := &Lease{ledger: old, run: run, epoch: 1, until: until}
	must(t, lease.Check(t.Context()))

	l := mustOpen(t, dir, Options{})
	if err := old.RecordIntent(t.Context(), lease, deleteBatch(1, 1)); !errors.Is(err, ErrLeaseLost) {
		t.Errorf("its intent: got %v, want ErrLeaseLost", err)
	}
	if _, err := l.Claim(t.Context(), run); !errors.As(err, new(*LeaseHeldError)) {
		t.Errorf("a claim beside its last action: got %v, want a LeaseHeldError", err)
	}
	other := scheduledRun("")
	other.Task = "prune"
	must(t, mustClaim(t, l, other).Release(t.Context(), record.Done))
	for _, task := range []string{run.Task, other.Task, "new"} {
		_, err := old.db.ExecContext(t.Context(), claimOf060, run.Target, task, 5, "old agent", toNanos(until))
		wantError(t, err, "a newer mqhk has migrated the ledger")
	}
}

// An agent that the migration has stopped must not look as if it did its work.
func TestOlderAgentIsLostAfterMigration(t *testing.T) {
	old, dir := oldLedger(t)
	must(t, old.Heartbeat(t.Context(), Agent{ID: "old", Host: "mq1", Version: "0.6.0", State: AgentRunning}))
	mustExec(t, old, `UPDATE agent_config SET body = '{"targets":["QM1"]}'`)
	if agents, err := mustOpenReadOnly(t, dir).Agents(t.Context()); len(agents) != 1 || !agents[0].IsRunning() {
		t.Errorf("before the migration: got %+v, %v", agents, err)
	}
	must(t, mustOpen(t, dir, Options{}).Heartbeat(t.Context(), Agent{ID: "new", Host: "mq2", Version: "next", State: AgentRunning, Config: AgentConfig{Targets: []string{"QM2"}}}))
	agents, err := mustOpenReadOnly(t, dir).Agents(t.Context())
	must(t, err)
	if len(agents) != 2 || !agents[0].IsOutdated || !slices.Equal(agents[0].Unattended, []string{"QM1"}) || !agents[1].IsRunning() {
		t.Errorf("after the migration: got %+v", agents)
	}
}

// This mqhk stops writing when a later one migrates the ledger.
func TestWriteAfterLaterMigration(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	lease := mustClaim(t, l, scheduledRun(""))
	mustExec(t, l, fmt.Sprintf(l.dialect.setVersion, newestVersion()+1))
	wantError(t, l.RecordIntent(t.Context(), lease, deleteBatch(1, 1)), "use the newer mqhk")
	wantError(t, errorOf(l.Claim(t.Context(), scheduledRun("k"))), "use the newer mqhk")
}

func TestOldWatches(t *testing.T) {
	old, dir := oldLedger(t)
	const insert = "INSERT INTO watch (target, body) VALUES (?, ?)"
	mustExec(t, old, insert, "QM1", `{"target":"QM1","disk":"/log","space":{"bytes":100,"free_bytes":1},"data_disk_percent":97}`)
	mustExec(t, old, insert, "QSG1", `{"target":"QSG1","platform":"zos","checked":[{"code":"log-full","object":"QM01"}],
		"follow_ups":{"p/t":{"make_up":{"due":"2026-05-28T02:00:00Z"}}}}`)
	mustExec(t, old, insert, "QM2", `damaged`)
	readAndMigrate(t, dir, func(l *Ledger) {
		watches, err := l.Watches(t.Context())
		must(t, err)
		disks := watches["QM1"].Disks
		if disks.Of(disk.Log).Percent() != 99 || !disks.Of(disk.Data).HasFailed() {
			t.Errorf("QM1 has the disks %+v", disks)
		}
		group := watches["QSG1"]
		if makeUp := group.FollowUps["p/t"].MakeUp; !slices.Equal(group.SeenRunning, []string{"QM01"}) || !makeUp.Scheduled.Equal(makeUp.Due) {
			t.Errorf("got the watch %+v", group)
		}
	})
}

// A target of 0.1.0 cannot leave the configuration unnoticed.
func TestWatchesOfOldRuns(t *testing.T) {
	old, dir := oldLedger(t)
	addRun(t, old, testRecord("1", firstNight))
	mustExec(t, old, "DROP TABLE watch")
	readAndMigrate(t, dir, func(l *Ledger) {
		if watch, err := l.Watch(t.Context(), "ORDERS"); !watch.Managed || watch.Host != "host1" {
			t.Errorf("got %+v, %v", watch, err)
		}
	})
}

// The points of a target with a label are stored under its queue manager, so that the next run replaces them.
func TestUnneededSegmentsBecomeBackupPoints(t *testing.T) {
	old, dir := oldLedger(t)
	rec := testRecord("1", firstNight)
	rec.Targets[0].Name = "label"
	addRun(t, old, rec)
	for segment, after := range map[string]time.Duration{"AMQA000001": time.Hour, "AMQA000002": time.Hour, "AMQA000003": 2 * time.Hour} {
		mustExec(t, old, "INSERT INTO unneeded_segment VALUES ('label', 'QMORDERS', ?, '', ?)", segment, toNanos(firstNight.Add(after)))
	}
	check := func(l *Ledger, want ...string) {
		points, err := l.backupPoints(t.Context(), "label")
		must(t, err)
		var got []string
		for _, p := range points {
			got = append(got, fmt.Sprint(p.At.Sub(firstNight), " ", p.Segment))
		}
		if !slices.Equal(got, want) {
			t.Errorf("got the points %q, want %q", got, want)
		}
	}
	readAndMigrate(t, dir, func(l *Ledger) { check(l, "1h0m0s AMQA000002", "2h0m0s AMQA000003") })
	must(t, old.RecordBackupPoints(t.Context(), "label", map[string][]recovery.BackupPoint{"ORDERS": {{At: firstNight, Segment: "AMQA000009"}}}))
	check(old, "0s AMQA000009")
}

// The window of the last apply, and those of the hosts of a shared ledger, become promises. A loss that such
// a host has recorded stays an alarm, because its backup points count as reported again.
func TestOldWindowsBecomePromises(t *testing.T) {
	const day = 24 * time.Hour
	old, dir := oldLedger(t)
	removed := testRecord("removed", firstNight.Add(-20*day))
	removed.Targets[0].Policy = "removed"
	removed.Targets[0].Observed = removed.Run.Started
	removed.Targets[0].Recovery.Window = &record.Window{Seconds: int64((60 * day).Seconds())}
	addRun(t, old, removed)
	for i, window := range []time.Duration{30 * day, 16 * day, 90 * day} {
		rec := testRecord(fmt.Sprint(i), firstNight.Add(time.Duration(i)*day))
		rec.DryRun = i == 2
		rec.Targets[0].Observed = rec.Run.Started
		rec.Targets[0].Recovery.Window = &record.Window{Seconds: int64(window.Seconds())}
		addRun(t, old, rec)
	}
	points := []recovery.BackupPoint{{At: firstNight.Add(-day), Segment: "S0000001.LOG"}, {At: firstNight, Segment: "S0000002.LOG"}}
	must(t, old.RecordBackupPoints(t.Context(), "east", map[string][]recovery.BackupPoint{"QM1": points}))
	mustExec(t, old, "INSERT INTO window_promise VALUES ('east', ?)",
		fmt.Sprintf(`[{"window": %d, "hosts": [{"name": "mq1", "renewed": %q}], "logs": {"QM1": {"since": %[2]q}}}]`, 4*day, firstNight.Format(time.RFC3339)))

	readAndMigrate(t, dir, func(l *Ledger) {
		for target, want := range map[string]time.Duration{"ORDERS": 16 * day, "east": 4 * day} {
			if got, err := l.LongestPromise(t.Context(), target); got != want || err != nil {
				t.Errorf("%s has a promise of %s (error %v), want %s", target, got, err, want)
			}
		}
		if got, err := l.PromisedSegments(t.Context(), "east"); !slices.Equal(got, []string{"S0000002.LOG"}) || err != nil {
			t.Errorf("the promised backups begin in %v (error %v)", got, err)
		}
	})
}

// Every alarm of an old version can be ended.
func TestOldAlarms(t *testing.T) {
	old, dir := oldLedger(t)
	addOldRow(t, old, row{Kind: kindAlarm}, `{"command":"archive prune QM1","target":"QM1","error":"full"}`)
	addOldRow(t, old, row{Kind: kindAlarm}, `{"command":"disk check for nightly/extents","target":"QM1","task":"nightly/extents","error":"down"}`)
	readAndMigrate(t, dir, func(l *Ledger) {
		if alarms, err := l.Alarms(t.Context()); len(alarms) != 1 || alarms[0].Command != PruneCommand || alarms[0].Object != PruneCommand {
			t.Errorf("got %+v, %v", alarms, err)
		}
	})
}

// Up to 0.2.0, a delete that the system refused made a run unsuccessful. Its index entry is still intact.
func TestVerifyRunThatOlderRulesHaveJudged(t *testing.T) {
	old, dir := oldLedger(t)
	rec := testRecord("1", firstNight)
	rec.Targets[0].Actions[0].Outcome = sdk.Skipped
	rec.Targets[0].Findings = []finding.Finding{{Code: finding.DeletionRefused, Severity: finding.Warning}}
	run, targets, err := indexRowsOf(rec)
	must(t, err)
	text, err := json.Marshal(rec)
	must(t, err)
	body, err := compress(text)
	must(t, err)
	run.beginSeq = addOldRow(t, old, row{Kind: kindBegin, Run: run.id}, string(body))
	run.finishSeq = addOldRow(t, old, row{Kind: kindFinish, Run: run.id, RefSeq: run.beginSeq}, string(body))
	targets[0].succeeded = false
	must(t, old.update(t.Context(), "indexing", func(w *writeTx) error { return w.indexRun(run, targets) }))
	readAndMigrate(t, dir, func(l *Ledger) { must(t, errorOf(l.Verify(t.Context()))) })

	// For a run of this version, the same entry is a modification.
	rec.Run.ID = "2"
	addRun(t, old, rec)
	mustExec(t, old, "UPDATE run_target SET succeeded = ?", false)
	wantError(t, errorOf(old.Verify(t.Context())), "the index entry of run 2 does not match")
}

// Only a record without the version of its ledger is converted.
func TestOldRecord(t *testing.T) {
	l := mustOpen(t, stateDir(t), Options{})
	rec := testRecord("1", firstNight)
	rec.Targets[0].Segments[0].Result = ""
	rec.Targets[0].Actions[0].QueueManager = "ORDERS"
	rec.Targets[0].Totals = record.Totals{}
	rec.Targets = append(rec.Targets, record.Target{Name: "QSG1", Plugin: "cfbackup", NoLog: true, Error: "down"})
	var current bytes.Buffer
	must(t, writeRecord(&current, rec))
	old, err := json.Marshal(rec)
	must(t, err)
	for body, isOld := range map[string]bool{current.String(): false, string(old): true} {
		compressed, err := compress([]byte(body))
		must(t, err)
		got, err := l.RunAt(t.Context(), addOldRow(t, l, row{Kind: kindFinish, RefSeq: int64(len(body))}, string(compressed)))
		must(t, err)
		if (got.Totals.BytesFreed == 100) != isOld || got.Targets[1].ReportsOnRecovery() != isOld {
			t.Errorf("old: %t; got %+v", isOld, got)
		}
	}
}
