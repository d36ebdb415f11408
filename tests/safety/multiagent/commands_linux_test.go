package multiagent

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// mqhk runs a command line with a state directory, and checks its exit status and output.
func (s *site) mqhk(state, command string, wantSuccess bool, wantText string) string {
	s.t.Helper()
	path := filepath.Join(s.t.TempDir(), "output")
	file, err := os.Create(path)
	must(s.t, err)
	defer file.Close()
	code := harness.Execute(append([]string{"--config", s.config, "--state", state}, strings.Fields(command)...), file, file)
	output, err := os.ReadFile(path)
	must(s.t, err)
	if text := string(output); (code == 0) != wantSuccess || !strings.Contains(text, wantText) || strings.Contains(text, pgtest.Password) {
		s.t.Errorf("mqhk %s: want success = %v and %q, without the password; got exit status %d and\n%s", command, wantSuccess, wantText, code, text)
	}
	return string(output)
}

func TestMoveAndRestoreDatabase(t *testing.T) {
	testrun.Integration(t)
	s := newSite(t, 1)
	state := t.TempDir()
	local, err := ledger.Open(t.Context(), filepath.Join(state, service.LedgerDirName), ledger.Options{})
	must(t, err)
	_, err = local.AddNote(t.Context(), ledger.Note{Target: "QM0", Kind: ledger.DataBackup, Segment: "S0000001.LOG"})
	must(t, err)
	promise := func([]recovery.Promise) []recovery.Promise {
		return []recovery.Promise{{Seconds: 3600, At: time.Now()}}
	}
	_, err = local.RenewPromises(t.Context(), ledger.Renewal{Targets: []string{"QM0"}, Renew: promise})
	must(t, err)
	must(t, local.Close())
	s.writeLogs()
	s.mqhk(state, "plan", false, "run mqhk history import")
	s.mqhk(state, "history import", true, "imported: 1")
	s.mqhk(t.TempDir(), "history import", false, "otherwise there is nothing to import")
	s.mqhk(state, "note list", true, "S0000001.LOG")
	s.mqhk(state, "plan --format json", true, `"stated_seconds": 0`)

	s.mqhk(state, "hold QM0 --reason lost", true, `is "url" in the ledger block right?`)
	pgtest.Exec(t, s.server.URL, "DELETE FROM audit_log WHERE kind = 'hold'")
	s.mqhk(state, "hold QM0 --reason again", true, "warning: deletion is blocked")
	s.mqhk(state, "note data-backup QM0 --segment S0000002.LOG", true, "warning: deletion is blocked")
	s.mqhk(state, "hold list", true, "this list may be incomplete")
	s.mqhk(state, "note list", true, "this list may be incomplete")
	s.mqhk(state, "history verify", false, "restored from a backup")
	s.mqhk(state, "history accept --reason restored", true, "is accepted")
	s.mqhk(state, "hold list", true, "again")
}

// The state directories stand for hosts.
func TestCommands(t *testing.T) {
	testrun.Integration(t)
	s := newSite(t, 1)
	s.writeLogs()
	one, two, unused := t.TempDir(), t.TempDir(), t.TempDir()
	const database = "PostgreSQL database mqhk"

	s.mqhk(unused, "plan", true, "QM0")
	pgtest.Exec(t, s.server.URL, "DO $$ BEGIN ASSERT NOT EXISTS (SELECT FROM pg_tables WHERE schemaname = 'public'); END $$")
	s.mqhk(one, "run", true, "QM0")
	s.mqhk(one, "hold QM0 --reason case-4711", true, database)
	s.mqhk(two, "hold list", true, "case-4711")
	s.mqhk(two, "run --apply", true, "QM0")
	if s.pending("QM0") != extentsPerRound {
		t.Error("a hold from another host was ignored")
	}
	s.mqhk(two, "status QM0", true, "case-4711")
	s.mqhk(two, "history verify", true, "")

	const wrongHost = `REMOTE is on host "another-host.example"`
	s.mqhk(one, "run --apply --target REMOTE --target QM0", false, wrongHost)
	s.mqhk(one, "hold REMOTE --reason remote", false, "recorded in the ledger in "+database) // no host has run it yet

	// Neither an unset variable nor a missing block leads to an SQLite ledger.
	t.Setenv("MQHK_LEDGER_URL", "")
	s.mqhk(unused, "hold QM0 --reason lost", false, "MQHK_LEDGER_URL")
	s.mqhk(unused, "history", false, "MQHK_LEDGER_URL")
	t.Setenv("MQHK_LEDGER_URL", s.server.URL)
	s.mqhk(one, "history --config "+t.TempDir(), false, "has no ledger block")
	if entries, err := os.ReadDir(unused); err != nil || len(entries) > 0 {
		t.Errorf("the state directory has %v, %v; want nothing", entries, err)
	}

	daemonService := &service.Service{ConfigPath: s.config, StateDir: one, Builtins: mqhktest.ProcessBuiltins(), Log: slog.New(slog.DiscardHandler)}
	must(t, daemon.With(t.Context(), daemonService, service.Selection{}, func(d *daemon.Daemon) error {
		d.Reload(t.Context())
		must(t, d.ConfigError())
		t.Setenv("MQHK_LEDGER_URL", s.server.URL+"&search_path=other")
		d.Reload(t.Context())
		if err := d.ConfigError(); err == nil || !strings.Contains(err.Error(), "restart the agent") {
			t.Errorf("reloading a changed ledger block: got %v", err)
		}
		t.Setenv("MQHK_LEDGER_URL", s.server.URL)
		holds, err := d.Ledger().Holds(t.Context(), "QM0")
		must(t, err)
		if len(holds) != 1 {
			t.Fatalf("got holds %v, want one", holds)
		}
		return d.Ledger().LiftHold(t.Context(), holds[0].ID, "a test")
	}))
	s.mqhk(two, "run --apply", true, "QM0")
	if s.pending("QM0") != 0 {
		t.Fatal("the extents were not deleted")
	}

	s.server.Crash(t)
	s.writeLogs()
	s.mqhk(two, "run --apply", false, ledger.ErrUnavailable.Error())
	output := s.mqhk(two, "archive restore QM0 S0000002.LOG", true, "this restore is not recorded")
	if strings.Count(output, "not available") != 1 || !strings.Contains(output, database) {
		t.Errorf("want one warning, which names the database; got\n%s", output)
	}
	if got := s.pending("QM0"); got != extentsPerRound+1 {
		t.Errorf("without the database, %d old extents exist, want the new ones and the restored one", got)
	}
}
