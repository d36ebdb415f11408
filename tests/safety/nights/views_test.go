package nights

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/agent/service"
)

// runList is the output of mqhk history, and of the dashboard's list of runs.
type runList struct {
	Runs []struct {
		ID     string
		DryRun bool `json:"dry_run"`
		Mode   string
		Totals totals
		Done   struct {
			Deleted      int64
			FilesDeleted int64 `json:"files_deleted"`
			BytesFreed   int64 `json:"bytes_freed"`
		}
	}
}

func (b *books) find(id string) (bookedRun, bool) {
	i := slices.IndexFunc(b.runs, func(r bookedRun) bool { return r.id == id })
	if i < 0 {
		return bookedRun{}, false
	}
	return b.runs[i], true
}

// checkRunList compares the applies of a list with the books. The deletes of a prune are of copies.
func (s *site) checkRunList(view string, list runList) {
	var deleted, pruned int64
	for _, shown := range list.Runs {
		run, isBooked := s.books.find(shown.ID)
		if shown.Mode == "prune" {
			pruned += shown.Done.Deleted
			continue
		}
		deleted += shown.Done.Deleted - shown.Done.FilesDeleted
		if !isBooked || shown.DryRun {
			continue
		}
		where := "run " + run.id
		booked := run.total()
		s.checkTotals(view, where, shown.Totals, booked)
		s.expect(view, "done.deleted", where, exactly(shown.Done.Deleted), booked.deleted.plus(booked.files))
		s.expect(view, "done.files_deleted", where, exactly(shown.Done.FilesDeleted), booked.files)
		s.expect(view, "done.bytes_freed", where, exactly(shown.Done.BytesFreed), booked.allBytesFreed())
	}
	s.expect(view, "deleted segments", "all runs", exactly(deleted), s.books.total("").deleted)
	s.expect(view, "deleted copies", "all prunes", exactly(pruned), s.books.total("").pruned)
}

var (
	deletedInHistory  = regexp.MustCompile(`([\d,]+)(?: of [\d,]+)? deleted`)
	filesInHistory    = regexp.MustCompile(`([\d,]+) other files? deleted`)
	archivedInHistory = regexp.MustCompile(`([\d,]+) (?:archived|migrated)`)
	freedInHistory    = regexp.MustCompile(`([\d.]+ \w+) freed`)
)

// checkHistory compares the lists of all runs and all deletions with the books.
func (s *site) checkHistory() {
	var list runList
	s.decode(s.must("history", "--limit", "0", "--format", "json"), &list)
	s.checkRunList("history", list)

	for line := range strings.Lines(s.must("history", "--all")) {
		line = strings.TrimSpace(line)
		fields := strings.Fields(line)
		if len(fields) < 2 || fields[1] != "apply" {
			continue
		}
		run, isBooked := s.books.find(fields[0])
		if !isBooked {
			continue
		}
		booked := run.total()
		s.expect("history", "deleted", line, s.parseAmount(find(deletedInHistory, line, 1)), booked.deleted)
		s.expect("history", "other files", line, s.parseAmount(find(filesInHistory, line, 1)), booked.files)
		s.expect("history", "archived", line, s.parseAmount(find(archivedInHistory, line, 1)), booked.archived)
		s.expect("history", "freed", line, s.parseAmount(find(freedInHistory, line, 1)), booked.allBytesFreed())
	}
	s.checkDeletions()
}

func (s *site) checkDeletions() {
	var list struct {
		Deletions []struct {
			Kind, Outcome string
			Bytes         int64
		}
	}
	s.decode(s.must("history", "deletions", "--format", "json"), &list)
	counts, sizes := map[string]int64{}, map[string]int64{}
	for _, d := range list.Deletions {
		if d.Outcome == "done" {
			counts[d.Kind]++
			sizes[d.Kind] += d.Bytes
		}
	}
	booked := s.books.total("")
	s.expect("history deletions", "segments", "all runs", exactly(counts["segment"]), booked.deleted)
	s.expect("history deletions", "size of segments", "all runs", exactly(sizes["segment"]), booked.bytesFreed)
	s.expect("history deletions", "files", "all runs", exactly(counts["file"]), booked.files)
	s.expect("history deletions", "size of files", "all runs", exactly(sizes["file"]), booked.fileBytes)
	s.expect("history deletions", "copies", "all runs", exactly(counts["copy"]), booked.pruned)
}

// targetStatus is a target in the output of mqhk status, and in the dashboard.
type targetStatus struct {
	Name     string
	LogBytes int64 `json:"log_bytes"` // only in the dashboard
	Tasks    []struct {
		Name         string
		LastRun      taskRun `json:"last_run"`
		Measurements struct {
			LogBytes    int64 `json:"log_bytes"`
			LogSegments int64 `json:"log_segments"`
		}
	}
}

type taskRun struct {
	ID         string
	BytesFreed int64 `json:"bytes_freed"`
}

func (s *site) checkStatus() {
	var status struct{ Targets []targetStatus }
	output, _ := s.mqhk("status", "--format", "json") // a target may be critical
	s.decode(output, &status)
	for _, t := range status.Targets {
		s.checkTargetStatus("status", t)
	}
}

func (s *site) checkTargetStatus(view string, t targetStatus) {
	log := s.books.logs[t.Name]
	var lastRuns []taskRun
	for _, task := range t.Tasks {
		lastRuns = append(lastRuns, task.LastRun)
		if task.Name == log.task {
			s.expect(view, "log_bytes", t.Name, exactly(task.Measurements.LogBytes), log.bytes)
			s.expect(view, "log_segments", t.Name, exactly(task.Measurements.LogSegments), log.segments)
		}
	}
	// Of an older run under cron, the status may have only some of the tasks.
	newest := s.books.runs[len(s.books.runs)-1].id
	s.checkTaskRuns(view, t.Name, slices.DeleteFunc(lastRuns, func(r taskRun) bool { return !s.hasAgent && r.ID != newest }))
}

// checkTaskRuns checks a list that has an entry for each task of a run.
func (s *site) checkTaskRuns(view, target string, runs []taskRun) {
	freed := map[string]int64{}
	for _, r := range runs {
		freed[r.ID] += r.BytesFreed
	}
	for id, bytes := range freed {
		if run, isBooked := s.books.find(id); isBooked {
			s.expect(view, "bytes_freed", target+" in run "+id, exactly(bytes), run.changes[target].allBytesFreed())
		}
	}
}

func (s *site) get(dashboard http.Handler, path string) string {
	response := httptest.NewRecorder()
	dashboard.ServeHTTP(response, httptest.NewRequestWithContext(s.t.Context(), http.MethodGet, path, nil))
	if response.Code != http.StatusOK {
		s.t.Fatalf("GET %s: status %d: %s", path, response.Code, response.Body)
	}
	return response.Body.String()
}

// checkDashboard compares the dashboard's API with the books, and the reports of these runs too.
func (s *site) checkDashboard(dashboard http.Handler, runs []bookedRun) {
	var all struct{ Targets []targetStatus }
	s.decode(s.get(dashboard, "/api/v1/fleet"), &all)
	for _, t := range all.Targets {
		s.checkTargetStatus("dashboard", t)
		var page struct {
			targetStatus
			Runs []taskRun
		}
		s.decode(s.get(dashboard, "/api/v1/targets/"+t.Name), &page)
		s.checkTargetStatus("dashboard", page.targetStatus)
		s.checkTaskRuns("dashboard", t.Name, page.Runs)
		if log, ok := s.books.logs[t.Name]; ok {
			s.expect("dashboard", "log_bytes of the fleet", t.Name, exactly(t.LogBytes), log.bytes)
			s.expect("dashboard", "log_bytes of the target", t.Name, exactly(page.LogBytes), log.bytes)
		}
	}
	var list runList
	s.decode(s.get(dashboard, "/api/v1/runs?limit=500"), &list)
	s.checkRunList("dashboard", list)
	for _, run := range runs {
		var r report
		s.decode(s.get(dashboard, "/api/v1/runs/"+run.id), &r)
		s.checkJSON("dashboard", r, run)
	}
}

var sample = regexp.MustCompile(`(?m)^(mqhk_\w+)\{target="(\w+)",task="(.*?)"\} (\S+)$`)

// checkMetrics needs an agent that has made all the applies in the books.
func (s *site) checkMetrics(dashboard http.Handler) {
	freed, logBytes := map[string]int64{}, map[string]int64{}
	for _, m := range sample.FindAllStringSubmatch(s.get(dashboard, "/metrics"), -1) {
		name, target, task := m[1], m[2], m[3]
		value, err := strconv.ParseFloat(m[4], 64)
		s.check(err)
		switch {
		case name == "mqhk_freed_bytes_total":
			freed[target] += int64(value)
		case name == "mqhk_log_size_bytes" && task == s.books.logs[target].task:
			logBytes[target] = int64(value)
		}
	}
	for target, log := range s.books.logs {
		s.expect("metrics", "mqhk_freed_bytes_total", target, exactly(freed[target]), s.books.total(target).allBytesFreed())
		s.expect("metrics", "mqhk_log_size_bytes", target, exactly(logBytes[target]), log.bytes)
	}
}

var totalsInSummary = regexp.MustCompile(`([\d,]+) segments? deleted, ([\d.]+ \w+) freed`)

// checkSummary compares a daily summary with the books. The ledger has the real times of the runs, so
// all nights of the site are in the summary of one real day.
func (s *site) checkSummary() {
	if runtime.GOOS == "windows" {
		s.books.checked.add("summary", "left out, because it needs a shell", true)
		return
	}
	dayStart := time.Now().UTC().Add(-12 * time.Hour)
	s.configure("notify.hcl", `notify "file" {`, `kind = "command"`, `on = ["summary"]`,
		fmt.Sprintf(`command = ["/bin/sh", "-c", "cat >\"$0\"", %q]`, s.path("summary.json")),
		fmt.Sprintf("summary_at = %q", dayStart.Format("15:04")), `timezone = "UTC"`, "}")
	svc := s.app().Service()
	s.check(daemon.With(s.t.Context(), svc, service.Selection{}, func(d *daemon.Daemon) error {
		agent := idleAgent{Daemon: d, status: d.Status(s.t.Context())}
		synctest.Test(s.t, func(t *testing.T) { agent.passDay(t, svc, dayStart) })
		return nil
	}))

	text, err := os.ReadFile(s.path("summary.json"))
	s.check(err)
	var message struct {
		Summary struct {
			Deleted    int64
			BytesFreed int64 `json:"bytes_freed"`
		}
	}
	s.decode(string(text), &message)
	booked := s.books.total("")
	s.expect("summary", "deleted", "all runs", exactly(message.Summary.Deleted), booked.deleted)
	s.expect("summary", "bytes_freed", "all runs", exactly(message.Summary.BytesFreed), booked.bytesFreed)
	s.expect("summary", "deleted in the text", "all runs", s.parseAmount(find(totalsInSummary, string(text), 1)), booked.deleted)
	s.expect("summary", "freed in the text", "all runs", s.parseAmount(find(totalsInSummary, string(text), 2)), booked.bytesFreed)
}

// idleAgent is an agent that only sends notifications. It has a ledger of its own, because the
// goroutines of a connection must all use the same clock.
type idleAgent struct {
	*daemon.Daemon
	status fleet.Status
	ledger *ledger.Ledger
}

func (a idleAgent) Status(context.Context) fleet.Status { return a.status }
func (a idleAgent) Ledger() *ledger.Ledger              { return a.ledger }
func (idleAgent) OnReload(func())                       {}

// passDay starts and stops the notifications at the start and at the end of a day on the clock of synctest.
// A stopping agent sends what is due, and a new channel begins with the next summary.
func (a idleAgent) passDay(t *testing.T, svc *service.Service, start time.Time) {
	for _, at := range []time.Time{start, start.Add(24 * time.Hour)} {
		time.Sleep(time.Until(at))
		l, err := svc.OpenLedger(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		a.ledger = l
		stop := notify.Start(t.Context(), a, slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelWarn})))
		stop()
		svc.CloseLedger(l)
	}
}
