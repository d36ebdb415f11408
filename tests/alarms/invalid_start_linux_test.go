package alarms

import (
	"bytes"
	"database/sql"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/internal/sqlitedriver"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// invalidFiles is one way to make the configuration of [harness.NewAgentDir] invalid.
type invalidFiles struct {
	file     string      // in the configuration directory
	old, new string      // without old, new is appended; {hook} is a URL that must get no message
	mode     os.FileMode // if set, the file's mode until the correction
	reason   string      // part of the error

	isUnwatched bool // the target cannot be read
	hasNoLedger bool
}

const unknownSetting = "policy \"other\" {\nextends = \"conservative\"\nkeep_for = \"3d\"\n}\n"

var kindsOfInvalidFiles = map[string]invalidFiles{
	"setting beside the target":  {file: "site.hcl", old: "strategy", new: "keep_for = \"3d\"\nstrategy", reason: "keep_for"},
	"setting beside the channel": {file: "notify.hcl", new: unknownSetting, reason: "keep_for"},
	"syntax":                     {file: "more.hcl", new: "policy {", reason: "more.hcl:1"},
	"target":                     {file: "site.hcl", old: `"ibmi"`, new: `"vms"`, reason: "vms", isUnwatched: true},
	"connection":                 {file: "more.hcl", new: "queue_manager \"QM2\" {\nplatform = \"ibmi\"\nconnection \"transcript\" { path = \"lost.mqt\" }\n}\n", reason: "lost.mqt"},
	"store":                      {file: "more.hcl", new: `store "vault" { kind = "directory" }`, reason: "missing path"},
	"channel":                    {file: "notify.hcl", new: "notify \"pager\" {\nkind = \"webhook\"\nurl = \"{hook}\"\non = [\"urgent\"]\n}\n", reason: "urgent"},
	"secret of a channel":        {file: "notify.hcl", new: "notify \"pager\" {\nkind = \"webhook\"\nurl = env(\"MQHK_UNSET\")\n}\n", reason: "MQHK_UNSET"},
	"plugin":                     {file: "site.hcl", old: `"journal"`, new: `"diary"`, reason: "unknown plugin"},
	"config of a plugin":         {file: "site.hcl", old: "strategy", new: "config { colour = 1 }\nstrategy", reason: "colour"},
	"lock file":                  {file: "plugins.lock.hcl", new: "plugin {", reason: "lock.hcl"},
	"no matching task":           {file: "site.hcl", old: "ibmi/*", new: "zos/*", reason: "no scheduled task matches"},
	"untrusted file":             {file: "more.hcl", new: "notify \"pager\" {\nkind = \"webhook\"\nurl = \"{hook}\"\n}\n", mode: 0o666, reason: "not trusted"},
	"secret of the ledger":       {file: "more.hcl", new: `ledger { url = env("MQHK_UNSET") }`, reason: "MQHK_UNSET", hasNoLedger: true},
	"misspelled ledger":          {file: "more.hcl", new: `legder { url = env("MQHK_UNSET") }`, reason: "legder", hasNoLedger: true},
	"URL of the ledger":          {file: "more.hcl", new: `ledger { url = env("PATH") }`, reason: "is not valid", hasNoLedger: true},
}

// An agent that starts with invalid files raises the alarm, watches what it can, and begins its
// work when they are corrected.
func TestAgentStartsWithInvalidFiles(t *testing.T) {
	t.Parallel()
	for name, invalid := range kindsOfInvalidFiles {
		t.Run(name, func(t *testing.T) {
			if name != "setting beside the target" {
				testrun.Integration(t)
			}
			t.Parallel()
			testInvalidStart(t, invalid)
		})
	}
}

func testInvalidStart(t *testing.T, invalid invalidFiles) {
	s := &harness.Site{T: t, Home: harness.NewAgentDir(t)}
	messages := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m notify.Message
		if err := json.NewDecoder(r.Body).Decode(&m); err != nil || r.URL.Path != "/chat" {
			t.Errorf("%s has received %q (error %v)", r.URL.Path, m.Text, err)
		}
		messages <- m.Text
	}))
	defer server.Close()
	harness.WriteFile(t, s.Path("mqhk.d", "notify.hcl"), fmt.Sprintf("notify \"chat\" {\nkind = \"webhook\"\nurl = \"%s/chat\"\n}\n", server.URL))
	s.Run("hold", "ORDERS", "--reason", "case 4711")
	l := withEarlierAlarms(s)

	path := s.Path("mqhk.d", invalid.file)
	valid, _ := os.ReadFile(path) // it may be new
	text := string(valid) + invalid.new
	if invalid.old != "" {
		text = strings.Replace(string(valid), invalid.old, invalid.new, 1)
	}
	harness.WriteFile(t, path, strings.ReplaceAll(text, "{hook}", server.URL+"/pager"))
	if invalid.mode != 0 {
		s.Must(os.Chmod(path, invalid.mode))
	}

	agent := s.StartAgent("--listen", "127.0.0.1:0", "--metrics-file", s.Path("mqhk.prom"))
	address := agent.WaitForLog(t, "serving the dashboard and metrics")["url"].(string)
	if started := agent.WaitForLog(t, "agent started"); started["tasks"] != 0.0 {
		t.Errorf("the agent has tasks: %v", started)
	}
	expectPage := func(path string, wantStatus int, want string) {
		t.Helper()
		response, err := http.Get(strings.TrimSuffix(address, "/") + path)
		s.Must(err)
		defer response.Body.Close()
		body, err := io.ReadAll(response.Body)
		if err != nil || response.StatusCode != wantStatus || !bytes.Contains(body, []byte(want)) {
			t.Errorf("%s: status %d and error %v, want %d and %q in:\n%s", path, response.StatusCode, err, wantStatus, want, body)
		}
	}
	alarm := testrun.Receive(t, messages)
	if !strings.Contains(alarm, "CRITICAL: config-invalid") || !strings.Contains(alarm, invalid.reason) || strings.Contains(alarm, "ORDERS:") || strings.Contains(alarm, "RESOLVED") {
		t.Errorf("want only an alarm about %q, but got:\n%s", invalid.reason, alarm)
	}
	const metric = `mqhk_findings{code="config-invalid",severity="critical",target="",task=""} 1`
	if file, err := os.ReadFile(s.Path("mqhk.prom")); !bytes.Contains(file, []byte(metric)) {
		t.Errorf("the metrics file lacks the alarm (error %v):\n%s", err, file)
	}
	expectPage("/metrics", http.StatusOK, metric)
	expectPage("/livez", http.StatusOK, "ok")
	expectPage("/readyz", http.StatusServiceUnavailable, invalid.reason)
	expectPage("/", http.StatusOK, "config-invalid")
	if status, out := s.Try("status"); status == 0 || !strings.Contains(out, invalid.reason) {
		t.Errorf("mqhk status exits with %d, want an error about %q:\n%s", status, invalid.reason, out)
	}
	switch {
	case invalid.hasNoLedger:
		expectPage("/runs", http.StatusServiceUnavailable, "cannot open its ledger")
		if agents, err := l.Agents(t.Context()); len(agents) > 0 || err != nil {
			t.Errorf("the agent uses SQLite, which may not be the site's ledger: %v, %v", agents, err)
		}
	case !invalid.isUnwatched:
		testrun.Until(t, "the target is watched", func() bool {
			watch, err := l.Watch(t.Context(), "ORDERS")
			return err == nil && watch.Interval > 0
		})
		if watch, err := l.Watch(t.Context(), "ORDERS"); watch.Disks.Of(disk.Store("vault")).Size == 0 {
			t.Errorf("the watch has dropped the disk of a store, which ends its alarm: %v, %v", watch.Disks, err)
		}
		expectPage("/targets/ORDERS", http.StatusOK, "case 4711")
	}
	if alarms, err := l.Alarms(t.Context()); len(alarms) != 1 {
		t.Errorf("the alarm of a channel that may still exist has ended: %v, %v", alarms, err)
	}

	// The ledger block of the corrected files counts, even if a ledger is open already.
	if invalid.mode != 0 {
		harness.WriteFile(t, path, `ledger { retention = "90d" }`)
		s.Must(os.Chmod(path, 0o600))
	} else if len(valid) > 0 {
		harness.WriteFile(t, path, string(valid))
	} else {
		s.Must(os.Remove(path))
	}
	s.Must(agent.Process.Signal(syscall.SIGHUP))
	if run := agent.WaitForLog(t, "run completed", "run failed"); run["msg"] != "run completed" || run["late"] == nil {
		t.Errorf("the missed run was not made up: %v", run)
	}
	for end := ""; !strings.Contains(end, "config-invalid"); {
		end = testrun.Receive(t, messages)
		if strings.Contains(end, "CRITICAL: config-invalid") {
			t.Errorf("the alarm was repeated:\n%s", end)
		}
	}
	expectPage("/readyz", http.StatusOK, "ok")
	expectPage("/targets/ORDERS", http.StatusOK, "case 4711")
	agent.Stop(t)
}

// An agent whose migration fails raises the alarm, and begins its work when the ledger can be written.
func TestAgentStartsWithoutMigration(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	s := &harness.Site{T: t, Home: harness.NewAgentDir(t)}
	messages := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var m notify.Message
		s.Must(json.NewDecoder(r.Body).Decode(&m))
		messages <- m.Text
	}))
	defer server.Close()
	harness.WriteFile(t, s.Path("mqhk.d", "notify.hcl"), fmt.Sprintf("notify \"chat\" {\nkind = \"webhook\"\nurl = %q\n}\n", server.URL))
	s.Run("hold", "ORDERS", "--reason", "case 4711")
	db, err := sql.Open(sqlitedriver.Name, s.Path("state", service.LedgerDirName, ledger.FileName))
	s.Must(err)
	defer db.Close()
	var version int
	s.Must(db.QueryRowContext(t.Context(), "PRAGMA user_version").Scan(&version))
	setVersion := func(version int) {
		_, err := db.ExecContext(t.Context(), fmt.Sprint("PRAGMA user_version = ", version))
		s.Must(err)
	}

	setVersion(9) // migration 10 then fails, because its column exists
	agent := s.StartAgent()
	agent.WaitForLog(t, "the ledger cannot be written; no task runs until it can")
	if alarm := testrun.Receive(t, messages); !strings.Contains(alarm, "CRITICAL: ledger-broken") || !strings.Contains(alarm, "its migration has failed") {
		t.Errorf("got the alarm:\n%s", alarm)
	}
	setVersion(version)
	s.Must(agent.Process.Signal(syscall.SIGHUP))
	agent.WaitForLog(t, "run completed")
	for end := ""; !strings.Contains(end, "ledger-broken"); {
		end = testrun.Receive(t, messages)
		if strings.Contains(end, "CRITICAL: ledger-broken") {
			t.Errorf("the alarm was repeated:\n%s", end)
		}
	}
	agent.Stop(t)
}

// withEarlierAlarms opens the site's ledger. It records the disk of a store, an alarm about that
// disk as sent, and a failed delivery to another channel.
func withEarlierAlarms(s *harness.Site) *ledger.Ledger {
	ctx := s.T.Context()
	l, err := ledger.Open(ctx, s.Path("state", service.LedgerDirName), ledger.Options{})
	s.Must(err)
	s.T.Cleanup(func() { s.Must(l.Close()) })
	vault := disk.Disk{Name: "/vault", Size: 1 << 40, Free: 1 << 39}.As(disk.Store("vault"))
	s.Must(l.UpdateWatch(ctx, "ORDERS", func(w *record.Watch) { *w = record.Watch{Target: "ORDERS", Disks: disk.List{vault}} }))
	_, err = l.LockChannel(ctx, "chat", "earlier", time.Minute)
	s.Must(err)
	key := ledger.NotifiedKey{Target: "ORDERS", Code: "disk-filling", Object: "store vault"}
	yesterday := time.Now().Add(-24 * time.Hour)
	sent := &ledger.Notified{NotifiedKey: key, Since: yesterday, At: yesterday, Event: "critical"}
	s.Must(l.UnlockChannel(ctx, "chat", "earlier", map[ledger.NotifiedKey]*ledger.Notified{key: sent}))
	s.Must(l.SetAlarm(ctx, ledger.Alarm{Command: notify.AlarmName("pager")}, io.ErrUnexpectedEOF))
	return l
}
