package metrics

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

const (
	rulesFile     = "../../deploy/prometheus/alerts.yml"
	rulesTestFile = "../../deploy/prometheus/alerts_test.yml"
	dashboardFile = "../../deploy/grafana/dashboard.json"
	ledgerDown    = `mqhk_findings{code="ledger-broken",severity="critical",target="",task=""} 1`
	manualPage    = "../../docs/reference/metrics.md"
	statusPage    = "../../docs/reference/status.md"
	guidePage     = "../../docs/guides/monitoring.md"
)

func TestMain(m *testing.M) {
	ledgerTimeout = time.Minute // a busy machine is not an unreachable ledger
	os.Exit(m.Run())
}

// started is when the agent and all its runs start: 02:00, or 1779933600 in Unix time.
var started = time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)

// testSource has the task night/logs, which applies at 02:00 with a timeout of one hour.
type testSource struct {
	ledger *ledger.Ledger
	*fleet.Fleet
}

func (s *testSource) Version() string { return "1.2.3" }

func must(tb testing.TB, err error) {
	tb.Helper()
	if err != nil {
		tb.Fatal(err)
	}
}

func newSource(tb testing.TB, names ...string) *testSource {
	tb.Helper()
	return newSourceWith(tb, ledger.Options{}, names...)
}

func newSourceWith(tb testing.TB, options ledger.Options, names ...string) *testSource {
	tb.Helper()
	l, err := ledger.Open(tb.Context(), filepath.Join(tb.TempDir(), "ledger"), options)
	must(tb, err)
	tb.Cleanup(func() { l.Close() })
	var targets []mq.Target
	for _, name := range names {
		targets = append(targets, mq.Target{Name: name, Platform: mq.IBMi})
	}
	config := fleet.Config{Policies: []policies.Policy{{
		Name: "night", Schedule: &policies.Schedule{Cron: "0 2 * * *", Timezone: "UTC", Mode: policies.Apply, Timeout: time.Hour},
		Tasks: []policies.Task{{Name: "logs", Targets: []string{"ibmi/*"}}},
	}}, Targets: targets}
	return &testSource{l, fleet.New(l, config)}
}

// apply records a successful run that has a value for every metric.
func (s *testSource) apply(tb testing.TB, id string, names ...string) {
	tb.Helper()
	rec := record.Record{Schema: record.Schema, Run: record.Run{
		ID: id, Mode: "apply", Started: started.Format(time.RFC3339), Finished: started.Add(time.Minute).Format(time.RFC3339),
	}}
	for _, name := range names {
		rec.Targets = append(rec.Targets, record.Target{
			Name: name, Policy: "night", Task: "logs", Observed: rec.Run.Started,
			ReadBack: &record.ReadBack{Segments: 2, Bytes: 200, BytesFreed: 700},
			Totals:   record.Totals{BytesFreed: 700},
			LogSpace: &disk.Space{Size: 1000, Free: 250},
			Findings: []finding.Finding{{Code: finding.NotSaved, Severity: finding.Warning}},
			Gauges: []sdk.Gauge{
				{Kind: "structure", Attribute: "backup_age_seconds", Unit: sdk.UnitAge, Metric: sdk.Metric{Name: "cf_backup", Label: "structure", Help: "The last backup."}},
				{Kind: "data-set", Attribute: "extents_left", Metric: sdk.Metric{Name: "smds_extents_left", Label: "structure", Lowest: true, Help: "Extents left."}},
			},
			Objects: []record.Object{
				{Kind: "structure", Name: "APP1", Attributes: map[string]string{"backup_age_seconds": "660"}},
				{Kind: "data-set", Name: "APP1", Owner: "QM01", Attributes: map[string]string{"extents_left": "7"}},
				{Kind: "data-set", Name: "APP1", Owner: "QM02", Attributes: map[string]string{"extents_left": "200"}},
			},
		})
	}
	must(tb, s.ledger.BeginRun(tb.Context(), rec))
	must(tb, s.ledger.FinishRun(tb.Context(), rec))
}

type fixedSource fleet.Status

func (s fixedSource) Status(context.Context) fleet.Status { return fleet.Status(s) }
func (fixedSource) Version() string                       { return "" }

func TestEverythingOfOwnTargetsIsExported(t *testing.T) {
	effect := fleet.Finding{Target: "QSG1", Code: finding.BackupLate, Severity: finding.Critical}
	synctest.Test(t, func(t *testing.T) {
		task := fleet.Task{Name: "b", Measurements: fleet.Measurements{
			LogSpace: &disk.Space{Size: 1000},
			Readings: []fleet.Reading{
				{Metric: sdk.Metric{Name: "cf_backup", Label: "structure"}, Times: map[string]time.Time{"APP1": time.Now(), "APP2": time.Now().Add(-time.Minute)}},
				{Metric: sdk.Metric{Name: "smds_extents_left", Label: "structure"}, Values: map[string]int64{"APP1": 0, "APP2": 1}},
				{Metric: sdk.Metric{Name: "load", Label: "label", OwnerLabel: "member"}, ByOwner: map[string]map[string]float64{"QM01": {"a": 0.25}, "QM02": {"a": 2}}},
			},
		}}
		expectLines(t, scrape(t, fixedSource{Targets: []*fleet.Target{
			{Name: "QM1", State: "critical", OtherHost: true},
			{Name: "QM2", Disks: disk.List{{Roles: []disk.Role{disk.Errors, disk.Trace}, Size: 9, Free: 2}}},
			{Name: "QSG2", SharingGroup: &fleet.SharingGroup{
				Structures: []fleet.Use{{Structure: "APP1", UsedPercent: 7}}, DataSets: []fleet.Use{{Structure: "APP1", Owner: "QM01", UsedPercent: 85}},
			}},
			{Name: "QSG1", State: "critical", Findings: []fleet.Finding{{Related: []fleet.Finding{effect, effect}}}, Tasks: []fleet.Task{{Name: "a"}, task}},
		}}),
			`mqhk_targets{state="critical"} 1`,
			`mqhk_findings{code="backup-late",severity="critical",target="QSG1",task=""} 2`,
			`mqhk_disk_size_bytes{roles="errors, trace",target="QM2"} 9`,
			`mqhk_disk_free_bytes{roles="errors, trace",target="QM2"} 2`,
			`mqhk_log_filesystem_used_ratio{target="QSG1",task="b"} 1`,
			`mqhk_cf_backup_age_seconds{structure="APP1",target="QSG1",task="b"} 0`,
			`mqhk_cf_backup_age_seconds{structure="APP2",target="QSG1",task="b"} 60`,
			`mqhk_cf_structure_used_ratio{structure="APP1",target="QSG2"} 0.07`,
			`mqhk_smds_used_ratio{owner="QM01",structure="APP1",target="QSG2"} 0.85`,
			`mqhk_load{label="a",member="QM01",target="QSG1",task="b"} 0.25`,
			`mqhk_load{label="a",member="QM02",target="QSG1",task="b"} 2`,
			`mqhk_smds_extents_left{structure="APP1",target="QSG1",task="b"} 0`,
			`mqhk_smds_extents_left{structure="APP2",target="QSG1",task="b"} 1`)
	})
}

func scrape(tb testing.TB, s Source) string {
	tb.Helper()
	response := httptest.NewRecorder()
	Handler(s).ServeHTTP(response, httptest.NewRequestWithContext(tb.Context(), http.MethodGet, "/metrics", nil))
	if response.Code != http.StatusOK {
		tb.Fatalf("status %d: %s", response.Code, response.Body)
	}
	return response.Body.String()
}

func expectLines(t *testing.T, text string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if !strings.Contains(text, "\n"+line+"\n") {
			t.Errorf("missing %s in:\n%s", line, strings.Join(regexp.MustCompile(`(?m)^mqhk_.*`).FindAllString(text, -1), "\n"))
		}
	}
}

func TestValues(t *testing.T) {
	s := newSource(t, "QM1", "NEW")
	s.apply(t, "before the start", "QM1")
	expectLines(t, scrape(t, s),
		`mqhk_freed_bytes_total{target="QM1",task="night/logs"} 0`,
		`mqhk_runs_total{outcome="done",task="night/logs"} 0`)

	s.apply(t, "second", "QM1")
	s.apply(t, "third", "QM1")
	expectLines(t, scrape(t, s),
		`mqhk_targets{state="warning"} 2`,
		`mqhk_findings{code="no-evidence",severity="warning",target="NEW",task=""} 1`,
		`mqhk_runs_total{outcome="done",task="night/logs"} 2`,
		`mqhk_last_success_timestamp_seconds{target="NEW",task="night/logs"} 0`,
		`mqhk_last_success_timestamp_seconds{target="QM1",task="night/logs"} 1.77993366e+09`,
		`mqhk_last_run_duration_seconds{target="QM1",task="night/logs"} 60`,
		`mqhk_freed_bytes_total{target="QM1",task="night/logs"} 1400`,
		`mqhk_findings{code="not-saved",severity="warning",target="QM1",task="night/logs"} 1`,
		`mqhk_log_size_bytes{target="QM1",task="night/logs"} 200`,
		`mqhk_log_filesystem_used_ratio{target="QM1",task="night/logs"} 0.75`,
		`mqhk_cf_backup_timestamp_seconds{structure="APP1",target="QM1",task="night/logs"} 1.779933e+09`,
		`mqhk_smds_extents_left{structure="APP1",target="QM1",task="night/logs"} 7`)
}

func TestUnreadableLedger(t *testing.T) {
	s := newSource(t, "QM1")
	s.apply(t, "1", "QM1")
	scrape(t, s)
	must(t, s.ledger.Close())
	expectLines(t, scrape(t, s), ledgerDown, `mqhk_last_success_timestamp_seconds{target="QM1",task="night/logs"} 1.77993366e+09`)

	neverRead := newSource(t, "QM1")
	must(t, neverRead.ledger.Close())
	if text := scrape(t, neverRead); strings.Contains(text, "mqhk_last_success") {
		t.Errorf("a task whose runs are unknown is exported:\n%s", text)
	}
}

// frozenWriter discards its input once frozen is set.
type frozenWriter struct {
	io.Writer
	frozen *atomic.Bool
}

func (w frozenWriter) Write(p []byte) (int, error) {
	if w.frozen.Load() {
		return len(p), nil
	}
	return w.Writer.Write(p)
}

// A scrape ends although the database no longer answers and its connections stay open.
func TestSilentDatabase(t *testing.T) {
	database, err := url.Parse(pgtest.Start(t).NewSchema(t))
	must(t, err)
	proxy, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
	must(t, err)
	defer proxy.Close()
	var frozen atomic.Bool
	query := database.Query()
	socket := filepath.Join(query.Get("host"), ".s.PGSQL."+query.Get("port"))
	go func() {
		for {
			client, err := proxy.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { client.Close() })
			if server, err := new(net.Dialer).DialContext(t.Context(), "unix", socket); err == nil {
				context.AfterFunc(t.Context(), func() { server.Close() })
				go func() { _, _ = io.Copy(server, client) }()
				go func() { _, _ = io.Copy(frozenWriter{client, &frozen}, server) }()
			}
		}
	}()
	query.Del("host")
	query.Del("port")
	query.Set("sslmode", "disable")
	database.Host, database.RawQuery = proxy.Addr().String(), query.Encode()
	s := newSourceWith(t, ledger.Options{URL: database.String()}, "QM1")
	s.apply(t, "1", "QM1")
	must(t, s.Status(t.Context()).Err)
	frozen.Store(true)
	defer func(normal time.Duration) { ledgerTimeout = normal }(ledgerTimeout)
	ledgerTimeout = 100 * time.Millisecond
	expectLines(t, scrape(t, s), strings.Replace(ledgerDown, "broken", "unavailable", 1), `mqhk_last_success_timestamp_seconds{target="QM1",task="night/logs"} 1.77993366e+09`)
}

func TestFile(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, dir := newSource(t, "QM1"), t.TempDir()
		path, log := filepath.Join(dir, "mqhk.prom"), slog.New(slog.DiscardHandler)
		for bad, want := range map[string]string{"mqhk.txt": "ends in .prom", "missing/mqhk.prom": "existing directory"} {
			if _, err := StartFile(s, filepath.Join(dir, bad), log); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("%s: got %v, want %q", bad, err, want)
			}
		}
		stop, err := StartFile(s, path, log)
		must(t, err)
		expectLines(t, readFile(t, path), `mqhk_freed_bytes_total{target="QM1",task="night/logs"} 0`)
		s.apply(t, "1", "QM1")
		time.Sleep(fileInterval + time.Second)
		expectLines(t, readFile(t, path), `mqhk_freed_bytes_total{target="QM1",task="night/logs"} 700`)
		s.apply(t, "2", "QM1")
		stop()
		text := readFile(t, path)
		expectLines(t, text, `mqhk_freed_bytes_total{target="QM1",task="night/logs"} 1400`)
		if foreign := regexp.MustCompile(`(?m)^(go|process|promhttp)_.*`).FindString(text); foreign != "" {
			t.Errorf("node_exporter also exports %s", foreign)
		}
		info, err := os.Stat(path)
		must(t, err)
		if runtime.GOOS != "windows" && info.Mode().Perm() != 0o644 {
			t.Errorf("mode %s: node_exporter runs as another user", info.Mode())
		}
	})
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return string(content)
}

func promtool(t *testing.T, stdin string, args ...string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), program.Require(t, "promtool"), args...)
	cmd.Stdin = strings.NewReader(stdin)
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func scrapeAll(t *testing.T) string {
	t.Helper()
	s := newSource(t, "QM1")
	s.apply(t, "1", "QM1")
	must(t, s.ledger.UpdateWatch(t.Context(), "QM1", func(w *record.Watch) {
		w.Disks = disk.List{disk.New(disk.Log, "/log", disk.Space{Size: 1000, Free: 250}, nil)}
	}))
	status := s.Status(t.Context())
	status.Targets[0].LastBackup = &monitor.LastBackup{State: monitor.BackupReported, Started: started}
	status.Targets[0].SharingGroup = &fleet.SharingGroup{Structures: []fleet.Use{{Structure: "APP1"}}, DataSets: []fleet.Use{{Structure: "APP1", Owner: "QM01"}}}
	measurements := &status.Targets[0].Tasks[0].Measurements
	measurements.Readings = append(measurements.Readings, fleet.Reading{
		Metric:  sdk.Metric{Name: "script_value", Help: "Performance data.", Label: "label", OwnerLabel: "queue_manager"},
		ByOwner: map[string]map[string]float64{"QM1": {"depth": 1}},
	})
	return scrape(t, fixedSource(status))
}

func TestPromtoolMetrics(t *testing.T) { promtool(t, scrapeAll(t), "check", "metrics") }

func TestPromtoolRules(t *testing.T) {
	promtool(t, "", "check", "rules", "--lint-fatal", rulesFile)
	promtool(t, "", "test", "rules", rulesTestFile)
}

func TestEveryRuleIsTested(t *testing.T) {
	tests := readFile(t, rulesTestFile)
	for _, match := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(readFile(t, rulesFile), -1) {
		if !strings.Contains(tests, match[1]) {
			t.Errorf("%s has no test", match[1])
		}
	}
}

// The dashboard's queries are checked as recording rules. They use variables only within
// strings, so they are valid as they are.
func TestPromtoolDashboard(t *testing.T) {
	var dashboard struct {
		Panels []struct {
			Targets []struct{ Expr string }
		}
	}
	must(t, json.Unmarshal([]byte(readFile(t, dashboardFile)), &dashboard))
	rules := "groups:\n- name: dashboard\n  rules:\n"
	for i, panel := range dashboard.Panels {
		for j, target := range panel.Targets {
			rules += fmt.Sprintf("  - {record: panel_%d_%d, expr: %q}\n", i, j, target.Expr)
		}
	}
	if got, want := strings.Count(rules, "record:"), strings.Count(readFile(t, dashboardFile), `"expr"`); got != want || got == 0 {
		t.Fatalf("found %d of %d queries", got, want)
	}
	path := filepath.Join(t.TempDir(), "rules.yml")
	must(t, os.WriteFile(path, []byte(rules), 0o600))
	promtool(t, "", "check", "rules", path)
}

func TestMetricNames(t *testing.T) {
	names := regexp.MustCompile(`mqhk_\w+`)
	exported, manual := map[string]bool{}, readFile(t, manualPage)
	for _, name := range names.FindAllString(scrapeAll(t), -1) {
		exported[name] = true
		if !strings.Contains(manual, "| `"+name+"`") {
			t.Errorf("%s does not list %s", manualPage, name)
		}
	}
	for _, path := range []string{rulesFile, rulesTestFile, dashboardFile, manualPage, statusPage, guidePage} {
		for _, name := range names.FindAllString(readFile(t, path), -1) {
			if !exported[name] {
				t.Errorf("%s names %s, which is not exported", path, name)
			}
		}
	}
}

func BenchmarkScrape(b *testing.B) {
	var names []string
	for i := range testrun.Size(10, 10_000) {
		names = append(names, fmt.Sprintf("QM%05d", i))
	}
	s := newSource(b, names...)
	s.apply(b, "1", names...)
	must(b, s.Status(b.Context()).Err)
	b.ReportAllocs()
	for b.Loop() {
		scrape(b, s)
	}
}
