package window

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
)

// apply makes a run and checks its report. It returns the longest window that the report has, or the zero value.
func (s *site) apply() reportedWindow {
	if s.isGroup() { // the site's own job
		s.must(s.sim("mqsc", s.members[0], "BACKUP CFSTRUCT(*)"))
		s.advance(time.Minute)
	}
	r := run{started: s.now(), logs: s.logs()}
	output, runErr := s.mqhk("run", "--apply", "--format", "json", "--fail-on", "never")
	r.ended = s.now()
	s.runs = append(s.runs, r)

	var report record.Record
	if err := json.Unmarshal([]byte(output), &report); err != nil {
		s.t.Fatal(err, runErr)
	}
	var window record.Window
	var findings []finding.Finding
	for _, task := range report.Targets {
		findings = append(findings, task.Findings...)
		if w := task.Recovery.Window; w != nil && (w.Seconds > window.Seconds || window.UsableSince == "") {
			window = *w
		}
	}
	s.note("# at %s: logs %+v, window %+v, promise %+v", r.started.Format(time.RFC3339), r.logs, window, window.Promise)
	s.checkFindings(findings)
	s.hasOtherLedger = false
	if !finding.Has(findings, finding.FirstRun) { // which skips its actions
		s.check(runErr)
	}

	stated := s.policy.stated()
	if s.policy.isStated() || s.isZOS() {
		s.expire(r.ended, stated)
		s.promised = min(s.promised, stated)
	}
	if !slices.ContainsFunc(findings, func(f finding.Finding) bool { return f.BlocksDeletion || f.Code == finding.FirstRun }) {
		s.promise(stated)
	}
	return s.checkWindow(window, r)
}

func (s *site) checkFindings(findings []finding.Finding) {
	for _, f := range findings {
		if f.Severity == finding.Info {
			continue
		}
		s.note("# %s %s: %s", f.Severity, f.Code, f.Message)
		isAboutWindow := strings.Contains(f.Message, "window")
		switch {
		case f.Code == finding.CopyMarked && s.hasOtherLedger: // it does not know where the window begins, so it rightly keeps more
		case f.Code == finding.WindowMissing && !s.policy.isStated():
		case f.Code == finding.BackupUnusable && s.policy.window == 0: // on z/OS
		case f.Code == finding.SegmentMissing || f.Code == finding.SegmentAtRisk || isAboutWindow:
			s.t.Fatalf("false alarm: %s: %s", f.Code, f.Message)
		}
	}
}

type reportedWindow struct {
	usableSince time.Time
	isPromised  bool // an earlier window binds
}

func (s *site) checkWindow(w record.Window, r run) reportedWindow {
	stated := s.policy.stated()
	window := time.Duration(w.Seconds) * time.Second
	isPromised := w.Promise != nil
	if window < stated || isPromised != (window > stated) || stated > 0 && w.UsableSince == "" {
		s.t.Fatalf("the window of %s is reported as %+v", stated, w)
	}
	if w.UsableSince == "" {
		return reportedWindow{isPromised: isPromised}
	}
	since := s.parseTime(w.UsableSince)
	begin := r.ended.Add(-window)
	if want := later(begin, s.runs[0].ended); since.After(want) {
		s.t.Fatalf("backups are usable only since %s, want %s", since, want)
	}
	if w.HoldsFrom == "" {
		if since.After(begin) {
			s.t.Fatalf("the window %+v is not whole, but does not say when it will be", w)
		}
	} else if from := s.parseTime(w.HoldsFrom); !from.Equal(since.Add(window)) || from.Before(r.started) {
		s.t.Fatalf("the window %+v has a wrong holds_from", w)
	}
	return reportedWindow{since, isPromised}
}

type targetStatus struct {
	State    string
	Findings []finding.Finding
	Window   struct {
		UsableSince time.Time `json:"usable_since"`
	}
}

func (s *site) status() targetStatus {
	var status struct{ Targets []targetStatus }
	s.check(json.Unmarshal([]byte(s.must(s.mqhk("status", "--format", "json", "--fail-on", "never"))), &status))
	s.note("# status: %+v", status.Targets[0])
	return status.Targets[0]
}

// useCopy replaces the site with a copy, until the returned function is called. The copy has the
// site's path, because ledgers record paths.
func (s *site) useCopy() (discard func()) {
	original := filepath.Join(s.dir, "original")
	s.check(os.Rename(s.path(""), original))
	s.check(exec.CommandContext(s.t.Context(), "cp", "-Rp", original, s.path("")).Run()) // with modes and times
	trace := s.trace
	return func() {
		s.trace = trace
		s.check(os.RemoveAll(s.path("")))
		s.check(os.Rename(original, s.path("")))
	}
}

// rollForward recovers a copy of the site from each backup in turn. After an error, the copy stays.
func (s *site) rollForward(backups ...backup) error {
	discard := s.useCopy()
	want := s.messages()
	for _, b := range backups {
		s.must(s.sim("fault", target, "crash"))
		s.must(s.sim("fault", target, "restore", b.dir, "data"))
		if len(s.storedSegments()) > 0 {
			s.note("%s", s.must(s.mqhk("archive", "restore", target, "--needed")))
		}
		if err := s.startMembers(); err != nil {
			return fmt.Errorf("the backup of %s does not roll forward: %w", b.started, err)
		}
		if got := s.messages(); got != want {
			return fmt.Errorf("the backup of %s rolls forward to\n%swant\n%s", b.started, got, want)
		}
		s.recoveries++
		if !slices.Contains(s.recovered, b.dir) {
			s.recovered = append(s.recovered, b.dir)
		}
	}
	discard()
	return nil
}

func (s *site) messages() string {
	var all strings.Builder
	for _, member := range s.members {
		queues := s.must(s.sim("messages", member))
		if !strings.Contains(queues, "REPORTS") {
			s.t.Fatalf("%s has no messages to recover", member)
		}
		all.WriteString(queues)
	}
	return all.String()
}

// checkBounded checks the log after the given runs, which must span the window and two more runs.
func (s *site) checkBounded(runs []run) {
	last := runs[len(runs)-1]
	lastBeforeWindowOf := func(of run) int {
		begin := of.started.Add(-s.policy.stated())
		return slices.IndexFunc(runs, func(r run) bool { return r.ended.After(begin) }) - 1
	}
	beforeWindow := lastBeforeWindowOf(last)
	// The runs are not evenly spaced, so the previous run's window may reach back one run further.
	beforePreviousWindow := min(beforeWindow-1, lastBeforeWindowOf(runs[len(runs)-2]))
	for i, member := range s.members {
		const imageLag = 2 // the default of images_when_behind
		if needed := last.logs[i].needed; needed < runs[0].logs[i].current-imageLag {
			s.t.Errorf("the recovery points of %s stay in segment %d", member, needed)
		}
		onSystem := runs[beforeWindow].logs[i].needed
		inStore := runs[beforePreviousWindow].logs[i].needed // a prune first marks a copy
		if s.isZOS() {
			const margin = 3            // the earlier logs that IBM advises to keep
			onSystem = inStore - margin // a run deletes one of the two copies
		}
		files := "estate/systems/*/" + strings.ReplaceAll(s.segmentFiles, "MEMBER", member)
		if kept := s.segments(files); len(kept) == 0 || kept[0] < onSystem {
			s.t.Errorf("%s has the segments %v, but needs those from %d", member, kept, onSystem)
		}
		if kept := s.storedSegments(); len(kept) > 0 && kept[0] < inStore {
			s.t.Errorf("the store has the segments %v, but needs only those from %d", kept, inStore)
		}
	}
}

func (s *site) logs() (logs []logState) {
	s.inspect(func(e *sim.Estate) {
		status := e.Status().QueueManagers[0]
		switch s.platform {
		case "zos":
			for _, m := range status.ZOS.Members {
				logs = append(logs, logState{int(m.LogBytes/zosLogSize) + 1, int(m.RestartRBA/zosLogSize) + 1})
			}
		case "ibmi": // the status does not name a receiver that is only in the store
			m, err := e.IBMiManager(target)
			s.check(err)
			current := s.segmentNumber(status.Attached)
			behind := m.Attached().Segment - min(m.Startup.Segment, m.Media.Segment)
			logs = append(logs, logState{current, current - int(behind)})
		default:
			needed := min(status.Log.Restart, status.Log.Media)
			logs = append(logs, logState{s.segmentNumber(status.Log.Current), s.segmentNumber(needed)})
		}
	})
	return logs
}

func (s *site) storedSegments() []int { return s.segments("vault/*/*.zst") }

// segments returns the sorted numbers of the segments whose files match a pattern.
func (s *site) segments(pattern string) []int {
	files, err := filepath.Glob(s.path(pattern))
	s.check(err)
	var numbers []int
	for _, file := range files {
		numbers = append(numbers, s.segmentNumber(filepath.Base(file)))
	}
	slices.Sort(numbers)
	return numbers
}

var segmentName = regexp.MustCompile(`[SA]\d{6,7}\b`)

func (s *site) segmentNumber(name string) int {
	n, err := strconv.Atoi(strings.TrimLeft(segmentName.FindString(name), "SA"))
	s.check(err)
	return n
}

func (s *site) parseTime(text string) time.Time {
	t, err := time.Parse(time.RFC3339, text)
	s.check(err)
	return t
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}
