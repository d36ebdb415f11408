package web

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/archive"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// site is a daemon that is set up but does not run its schedules. The tests write its runs
// to the ledger themselves.
type site struct {
	tb        testing.TB
	service   *service.Service
	daemon    *daemon.Daemon
	handler   http.Handler
	configDir string
	stop      context.CancelFunc // as a signal does
	runs      int
}

const sitePolicy = `
policy "nightly" {
  mode = "apply"
  schedule {
    cron     = "0 2 * * *"
    timezone = "Europe/Berlin"
  }
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
  }
}
`

func targetName(i int) string { return fmt.Sprintf("QM%05d", i) }

func targetNames(n int) (names []string) {
	for i := range n {
		names = append(names, targetName(i))
	}
	return names
}

func withSite(tb testing.TB, targets []string, test func(*site)) {
	withSiteConfig(tb, "", targets, test)
}

func withSiteConfig(tb testing.TB, extra string, targets []string, test func(*site)) {
	s := &site{tb: tb, configDir: tb.TempDir()}
	var config strings.Builder
	for _, name := range targets {
		fmt.Fprintf(&config, "queue_manager %q {\n platform = \"multiplatforms\"\n zone = \"UTC\"\n connection \"local\" {}\n}\n", name)
	}
	writeFile(tb, filepath.Join(s.configDir, "site.hcl"), extra+config.String()+sitePolicy)
	svc := service.Service{
		ConfigPath: s.configDir,
		StateDir:   filepath.Join(tb.TempDir(), "state"),
		Builtins:   service.Builtins{archive.Name: {Plugin: archive.Plugin{Version: "test"}}},
		Log:        slog.New(slog.DiscardHandler),
	}
	s.service = &svc
	ctx, cancel := context.WithCancel(tb.Context())
	defer cancel()
	s.check(daemon.With(ctx, &svc, service.Selection{}, func(d *daemon.Daemon) error {
		s.daemon, s.handler, s.stop = d, NewHandler(ctx, d, http.NotFoundHandler()), cancel
		test(s)
		return nil
	}))
}

func (s *site) check(err error) {
	s.tb.Helper()
	if err != nil {
		s.tb.Fatal(err)
	}
}

// result returns an apply that has freed 1 GiB, and leaves 3 GiB of log.
func result(target string) record.Target {
	ready := record.Scenario{State: "immediate"}
	return record.Target{
		Name: target, Platform: "multiplatforms", Policy: "nightly", Task: "extents", Plugin: "archive", Observed: "2026-05-01T02:00:00Z",
		Segments:  []record.Segment{{Name: "S0000000.LOG", Result: record.Deleted}},
		Totals:    record.Totals{Segments: 4, Delete: 1, Keep: 3, BytesFreed: 1 << 30, BytesKept: 3 << 30},
		LogBefore: 4 << 30,
		LogSpace:  &disk.Space{Size: 100 << 30, Free: 50 << 30},
		ReadBack:  &record.ReadBack{Segments: 3, Bytes: 3 << 30, Deleted: 1, BytesFreed: 1 << 30, Readiness: record.Readiness{Restart: ready, MediaRecovery: ready, StartupDamage: ready}},
	}
}

func failure(target, message string) record.Target {
	return record.Target{Name: target, Platform: "multiplatforms", Policy: "nightly", Task: "extents", Plugin: "archive", Error: message}
}

// addRun records a recent run that took 5 s, and returns its ID.
func (s *site) addRun(targets ...record.Target) string {
	s.runs++
	started := time.Now().Add(time.Duration(s.runs) * time.Second)
	rec := record.Record{Schema: record.Schema, Targets: targets, Run: record.Run{
		ID: fmt.Sprintf("run-%06d", s.runs), Mode: "apply", Outcome: "done", Host: "mq1",
		Started: started.Format(time.RFC3339), Finished: started.Add(5 * time.Second).Format(time.RFC3339),
	}}
	for _, t := range targets {
		s.check(s.daemon.Ledger().UpdateWatch(s.tb.Context(), t.Name, func(w *record.Watch) {
			*w = record.Watch{Target: t.Name, At: started, Disks: disk.List{disk.New(disk.Log, "/var/mqm/log", *cmp.Or(t.LogSpace, &disk.Space{}), nil)}}
		}))
	}
	s.check(s.daemon.Ledger().BeginRun(s.tb.Context(), rec))
	s.check(s.daemon.Ledger().FinishRun(s.tb.Context(), rec))
	return rec.Run.ID
}

func (s *site) request(method, path string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, httptest.NewRequest(method, path, nil))
	return w
}

// expect checks the status of a response and that it contains the given texts.
func (s *site) expect(path string, status int, texts ...string) string {
	s.tb.Helper()
	w := s.request(http.MethodGet, path)
	body := w.Body.String()
	if w.Code != status || slices.ContainsFunc(texts, func(text string) bool { return !strings.Contains(body, text) }) {
		s.tb.Errorf("GET %s: want status %d and %q, got %d:\n%s", path, status, texts, w.Code, body)
	}
	return body
}

func getJSON[T any](s *site, path string) (data T) {
	s.tb.Helper()
	s.check(json.Unmarshal([]byte(s.expect(path, http.StatusOK)), &data))
	return data
}

func TestFleetOrderAndPages(t *testing.T) {
	withSite(t, targetNames(12), func(s *site) {
		s.addRun(result("QM00000"), failure("QM00007", "no route to host"))
		if page := s.expect("/", 200); strings.Contains(page, "simulated") {
			t.Error("real targets are shown as simulated")
		}
		pages := func(path string) (pages []string) {
			for path != "" {
				data := getJSON[fleetData](s, path)
				var names []string
				for _, target := range data.Targets {
					names = append(names, strings.TrimPrefix(target.Name, "QM000"))
				}
				pages, path = append(pages, strings.Join(names, " ")), data.Next
			}
			return pages
		}
		for query, want := range map[string]string{
			"limit=5":              "07 01 02 03 04|05 06 08 09 10|11 00",
			"q=qm0001&limit=1":     "10|11",
			"state=ok":             "00",
			"offset=99":            "",
			"state=critical&q=001": "",
		} {
			if got := strings.Join(pages("/api/v1/fleet?"+query), "|"); got != want {
				t.Errorf("%s: got %q, want %q", query, got, want)
			}
		}
		s.check(s.daemon.Ledger().Heartbeat(t.Context(), ledger.Agent{ID: "a", Host: "mq2", State: ledger.AgentRunning}))
		s.expect("/?limit=5&offset=5", 200, `critical</span><dd>1<`, "6 to 10 of 12 targets", `href="/?limit=5&amp;offset=0"`, "mq2")
	})
}

func TestRunPages(t *testing.T) {
	withSite(t, targetNames(2), func(s *site) {
		for i := range 5 {
			s.addRun(result(targetName(i % 2)))
		}
		for query, want := range map[string]string{"limit=2": "54|32|1|", "limit=5": "54321|", "limit=2&target=QM00000": "53|1|"} {
			got := ""
			for path := "/api/v1/runs?" + query; path != ""; got += "|" {
				data := getJSON[runsData](s, path)
				for _, r := range data.Runs {
					got += strings.TrimPrefix(r.ID, "run-00000")
				}
				path = data.Next
			}
			if got != want {
				t.Errorf("%s: got %q, want %q", query, got, want)
			}
		}
		id := s.addRun(result("QM00000"), result("QM00001"))
		if rec := getJSON[record.Record](s, "/api/v1/runs/"+id+"?target=QM00001"); len(rec.Targets) != 1 || rec.Targets[0].Name != "QM00001" {
			t.Errorf("got the targets %+v, want only QM00001", rec.Targets)
		}
		s.expect("/runs/"+id, 200, `<a href="/runs">Runs</a>`)
		s.expect("/runs/"+id+"?target=other", 404)
	})
}

func TestLatestRuns(t *testing.T) {
	withSite(t, targetNames(2), func(s *site) {
		s.addRun(result("QM00000"))
		s.addRun(failure("QM00001", "timeout"), result("QM00000"))
		s.addRun(failure("QM00000", "timeout"))
		s.addRun(result("QM00001"))
		runs := getJSON[targetData](s, "/api/v1/targets/QM00000").Runs
		if len(runs) != 3 || runs[0].ID != "run-000003" || runs[0].Measurements.LogBytes != 0 {
			t.Fatalf("got %+v, want three runs, first the failed one without a log size", runs)
		}
		if r := runs[1]; r.Measurements.LogBytes != 3<<30 || r.BytesFreed != 1<<30 {
			t.Errorf("got %d bytes of log and %+v, want the values that were confirmed after the apply", r.Measurements.LogBytes, r)
		}
		s.expect("/targets/QM00000", 200, "task-failed", "Correct the cause")
	})
}

// nightly returns the result of a night in May.
func nightly(target string, night int) record.Target {
	r := result(target)
	r.Observed = fmt.Sprintf("2026-05-%02dT02:00:00Z", night+1)
	return r
}

func TestDiskUse(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		for night, used := range []int64{40, 45} { // GiB of 100
			r := nightly("QM00000", night)
			r.LogSpace.Free = (100 - used) << 30
			s.addRun(r)
		}
		s.expect("/", 200, "</svg>45%")
		s.expect("/targets/QM00000", 200, "Last measured: 45 GiB", "full at 100", "Last measured: 3 GiB", "The latest was 4 GiB")
	})
}

// Each apply leaves the same, but the disk is fuller before each one.
func TestDiskChartShowsPeaks(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		r := nightly("QM00000", 0)
		for night, before := range []int64{60, 70, 80} {
			r = nightly("QM00000", night)
			r.LogSpace.Free = 90 << 30
			r.UsedBefore = before << 30
			s.addRun(r)
		}
		r.UsedBefore = 0 // a dry run just afterwards
		s.addRun(r)
		s.expect("/targets/QM00000", 200, "Last measured: 10 GiB", "The latest was 80 GiB")
	})
}

func TestStructureCharts(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		for night := range 2 {
			r := nightly("QM00000", night)
			r.Platform = "zos"
			r.Gauges = []sdk.Gauge{
				{Kind: "structure", Attribute: "backup_age_seconds", Unit: sdk.UnitAge, Trend: sdk.Trend{Name: "backup-age", Title: "Backup age"}},
				{Kind: "data-set", Attribute: "used_percent", Unit: sdk.UnitPercent, Trend: sdk.Trend{Name: "smds-use", Title: "Fullest SMDS", Full: 100}},
			}
			for i := range 5 {
				name := fmt.Sprint("APP", i)
				r.Objects = append(r.Objects,
					record.Object{Kind: "structure", Name: name, Attributes: map[string]string{"backup_age_seconds": fmt.Sprint(i * 3600)}},
					record.Object{Kind: "data-set", Name: name, Owner: "QM01", Attributes: map[string]string{"used_percent": fmt.Sprint(70 + i)}})
			}
			s.addRun(r)
		}
		if strings.Contains(s.expect("/targets/QM00000", 200, "Backup age of APP4", "Last measured: 4 hours", "Last measured: 74 %"), "APP0") {
			t.Error("the structure with the lowest values has a chart")
		}
	})
}

func TestRecoverabilityAndFindings(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		s.expect("/api/v1/fleet", 200, `"recoverable": "unknown"`, `"state": "unproved"`)
		r, ready := result("QM00000"), record.Scenario{State: "immediate"}
		r.Findings = []finding.Finding{finding.New(finding.CheckSkipped, "a notice").WithSeverity(finding.Info).WithRemedy("Its remedy.")}
		for _, step := range [][2]string{{"impossible", ">NO<"}, {"restore-first", ">after restore<"}, {"immediate", ">yes<"}} {
			state, want := step[0], step[1]
			r.ReadBack.Readiness = record.Readiness{Restart: ready, MediaRecovery: record.Scenario{State: state}, StartupDamage: ready}
			s.addRun(r)
			s.expect("/", 200, want)
			s.expect("/targets/QM00000", 200, want, "a notice", "Its remedy.")
		}
		s.addRun(failure("QM00000", "timeout"))
		s.expect("/api/v1/fleet", 200, `"recoverable": "unknown"`)
	})
}

func TestPagesSayWhichRecoveryNeedsRestore(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		r := result("QM00000")
		inStore := record.Scenario{State: "restore-first"}
		for _, step := range []struct{ restart, text, restoreFor string }{
			{"immediate", "only a damaged object needs a restore", "media"},
			{"restore-first", "a restart would fail without a restore", "restart"},
		} {
			r.ReadBack.Readiness = record.Readiness{Restart: record.Scenario{State: step.restart}, MediaRecovery: inStore, StartupDamage: inStore}
			s.addRun(r)
			s.expect("/", 200, step.text)
			s.expect("/targets/QM00000", 200, step.text)
			s.expect("/api/v1/fleet", 200, `"for": "`+step.restoreFor+`"`)
		}
	})
}

// A task that does not check recovery must not make the answer look newer.
func TestRecoverableIsDatedByItsEvidence(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		s.addRun(result("QM00000"))
		checked := getJSON[targetSummary](s, "/api/v1/targets/QM00000").LastRun
		s.runs += 3600 // seconds
		s.addRun(record.Target{Name: "QM00000", Platform: "multiplatforms", Policy: "hourly", Task: "files", Plugin: "diagnostics", NoLog: true})
		s.expect("/targets/QM00000", 200, `>yes</span><dd class="note">as of `+formatTime(checked))
	})
}

func TestRenamedPolicy(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		r := result("QM00000")
		r.Policy = "former"
		id := s.addRun(r)
		for path, want := range map[string][]string{
			"/":                {"3.0 GiB"},
			"/targets/QM00000": {"3.0 GiB", "/runs/" + id, "former/extents", "not under this name"},
		} {
			if page := s.expect(path, 200, want...); strings.Contains(page, "never") {
				t.Errorf("%s denies the run of the former policy", path)
			}
		}
	})
}

func TestHolds(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		since := time.Now().Add(-2 * time.Hour)
		for reason, until := range map[string]time.Time{"case 4711": {}, "expired case": since.Add(time.Hour)} {
			_, err := s.daemon.Ledger().AddHold(t.Context(), ledger.Hold{Target: "QM00000", Since: since, Until: until, Reason: reason, By: "ops"})
			s.check(err)
		}
		s.expect("/", 200, ">1 hold<")
		for _, path := range []string{"/targets/QM00000", "/api/v1/targets/QM00000"} {
			if strings.Contains(s.expect(path, 200, "case 4711"), "expired case") {
				t.Errorf("%s shows an expired hold", path)
			}
		}
	})
}

func TestUndeliveredNotifications(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		s.check(s.daemon.Ledger().ReplaceAlarms(t.Context(), nil, []ledger.Alarm{{Command: "archive verify"}, {Command: notify.AlarmName("chat")}}))
		s.expect("/", 200, "notify chat failed")
		s.expect("/targets/QM00000", 200, "notify chat failed")
	})
}

// Only a shared ledger has the runs of a target on another host.
func TestTargetOnOtherHost(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	const block = "queue_manager %q {\n platform = \"multiplatforms\"\n zone = \"UTC\"\n connection \"local\" { host = %q }\n}\n"
	targets := fmt.Sprintf(block+block, "NEAR", host, "FAR", "other.invalid")
	withSiteConfig(t, targets, nil, func(s *site) { s.expect("/targets/FAR", 404) })
	t.Setenv("MQHK_TEST_LEDGER", pgtest.Start(t).NewSchema(t))
	withSiteConfig(t, targets+`ledger { url = env("MQHK_TEST_LEDGER") }`+"\n", nil, func(s *site) {
		s.addRun(failure("FAR", "disk failure"))
		s.expect("/", 200, "of 2 targets", "disk failure")
		s.expect("/api/v1/targets/FAR", 200, `"other_host": true`)
		s.expect("/targets/FAR", 200, "disk failure")

		// Each host reports only the targets that have left its own configuration.
		s.check(s.daemon.Ledger().UpdateWatch(t.Context(), "OWN", func(w *record.Watch) { *w = record.Watch{Target: "OWN", Host: host, Managed: true} }))
		s.check(s.daemon.Ledger().UpdateWatch(t.Context(), "OTHER", func(w *record.Watch) { *w = record.Watch{Target: "OTHER", Host: "other.invalid", Managed: true} }))
		s.addRun(result("NEAR"))
		s.expect("/targets/OWN", 200, "no longer in the configuration")
		s.expect("/targets/OTHER", 404)
	})
}

func TestErrors(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		for path, status := range map[string]int{
			"/targets/other": 404, "/runs/other": 404, "/other": 404, "/runs?limit=501": 400, "/runs?limit=0": 400, "/runs?limit=x": 400,
		} {
			s.expect(path, status, "<h1>"+http.StatusText(status))
			s.expect(apiPrefix+path, status, `"error": "`)
		}
		s.expect("/api/v1/fleet?state=bad", 400, "must be one of")
		for _, path := range []string{"/", "/api/v1/fleet", "/metrics", "/livez"} {
			if w := s.request(http.MethodPost, path); w.Code != http.StatusMethodNotAllowed {
				t.Errorf("POST %s: status %d", path, w.Code)
			}
		}
		for _, path := range []string{"/", "/runs/" + s.addRun(result("QM00000"))} {
			w := s.request(http.MethodHead, path)
			if policy := w.Header().Get("Content-Security-Policy"); w.Code != 200 || !strings.HasPrefix(policy, "default-src 'none'") || !strings.HasSuffix(policy, noFraming) {
				t.Errorf("HEAD %s: status %d, policy %q", path, w.Code, policy)
			}
		}
	})
}

func TestFailedReload(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		s.expect("/readyz", 200, "ok")
		t.Setenv("MQHK_TEST_SECRET", password)
		file := filepath.Join(s.configDir, "new.hcl")
		writeFile(t, file, "ledger {\n url = env(\"MQHK_TEST_SECRET\")\n unknown = \""+password+"\"\n}\n")
		s.daemon.Reload(t.Context())
		for _, body := range []string{
			s.expect("/readyz", 503, "configuration is invalid", "new.hcl"),
			s.expect("/", 200, "deletions are suspended", "new.hcl"),
			s.expect("/api/v1/fleet", 200, `"config_error"`),
		} {
			if strings.Contains(body, password) {
				t.Errorf("the response contains a secret:\n%s", body)
			}
		}
		s.expect("/livez", 200, "ok")

		s.check(os.Remove(file))
		s.daemon.Reload(t.Context())
		s.expect("/readyz", 200, "ok")
		s.stop()
		s.expect("/readyz", 503, "stopping")
	})
}

func TestReloadWithoutOwnPolicies(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		file := filepath.Join(s.configDir, "site.hcl")
		config, err := os.ReadFile(file)
		s.check(err)
		writeFile(t, file, strings.TrimSuffix(string(config), sitePolicy))
		s.daemon.Reload(t.Context())
		s.expect("/readyz", 503, "restore the policy file")
		s.expect("/api/v1/targets/QM00000", 200, `"nightly/extents": "2`)

		writeFile(t, file, strings.Replace(string(config), "nightly", "renamed", 1))
		s.daemon.Reload(t.Context())
		s.expect("/readyz", 200, "ok")
	})
}

func TestLedgerMoved(t *testing.T) {
	if runtime.GOOS == "windows" {
		t.Skip("an open file cannot be moved")
	}
	withSite(t, targetNames(1), func(s *site) {
		dir := s.daemon.Ledger().Location()
		s.check(os.Rename(dir, dir+".old"))
		s.expect("/readyz", 503, "was moved or replaced", "restart")
	})
}

func TestLedgerUnreachable(t *testing.T) {
	withSite(t, targetNames(1), func(s *site) {
		s.addRun(failure("QM00000", "no route to host"))
		s.expect("/", 200, "no route to host")
		s.check(s.daemon.Ledger().Close())
		s.expect("/", 200, "the ledger cannot be read", "no route to host", "holds unknown")
		s.expect("/readyz", 503, "the ledger cannot be read")
		s.expect("/livez", 200, "ok")
		s.expect("/targets/QM00000", 500)
		s.expect("/api/v1/runs", 500, `"error": "`)
	})
}

// BenchmarkFleetPage requests the fleet page. Every target has a run of its own, and one in
// ten has failed. "after-run" includes the cost of reading one new run for each request.
func BenchmarkFleetPage(b *testing.B) {
	for _, targets := range testrun.Size([]int{100}, []int{100, 10_000}) {
		withSite(b, targetNames(targets), func(s *site) {
			for i := range targets {
				if i%10 == 0 {
					s.addRun(failure(targetName(i), "no route to host"))
				} else {
					s.addRun(result(targetName(i)))
				}
			}
			s.check(s.daemon.Status(b.Context()).Err)
			for _, test := range []struct{ name, path string }{{"first", "/"}, {"search", "/?q=qm000"}, {"after-run", "/"}} {
				b.Run(fmt.Sprintf("%s/targets=%d", test.name, targets), func(b *testing.B) {
					s.expect(test.path, 200, "1 to 50 of")
					fastest := time.Hour // unlike the mean, it is not affected by other load
					for b.Loop() {
						if test.name == "after-run" {
							b.StopTimer()
							s.addRun(result(targetName(1)))
							b.StartTimer()
						}
						start := time.Now()
						s.request(http.MethodGet, test.path)
						fastest = min(fastest, time.Since(start))
					}
					b.ReportMetric(float64(fastest), "min-ns/op")
				})
			}
		})
	}
}

func TestTargetPageShowsProbesAndConfiguration(t *testing.T) {
	withSite(t, []string{"QM1"}, func(s *site) {
		run := result("QM1")
		run.Objects = []record.Object{
			{Kind: "probe", Name: "XC130003", Attributes: map[string]string{"count": "7", "file": "AMQ1.0.FDC"}},
			{Kind: "change", Name: "QLOCAL(PAY)", Verdict: "changed", Reason: "DESCR <b>"},
		}
		id := s.addRun(run)
		for _, path := range []string{"/targets/QM1", "/runs/" + id} {
			s.expect(path, http.StatusOK, "FDC probes", "XC130003", "AMQ1.0.FDC", "QLOCAL(PAY)", "DESCR &lt;b&gt;")
		}
	})
}
