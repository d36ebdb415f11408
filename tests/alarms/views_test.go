package alarms

import (
	"encoding/json"
	"html"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/web"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// maxEntries is how many entries one fault may cause in a view.
const maxEntries = 3

var (
	textEntry       = regexp.MustCompile(`(?m)^(mqhk: )?(CRITICAL|WARNING)`)
	statusRemedy    = regexp.MustCompile(`(?m)^  (\S.*)`)
	messageRemedy   = regexp.MustCompile(`What to do: (.*)`)
	dashboardEntry  = regexp.MustCompile(`<article class="problem">`)
	dashboardRemedy = regexp.MustCompile(`Remedy:</b> (.*?)</p>`)
)

func (s *site) status() *fleet.Target {
	var status fleet.Status
	s.check(json.Unmarshal([]byte(s.do("? status --format json")), &status))
	return status.Targets[0]
}

// get returns a page of the dashboard.
func (s *site) get(path string) string {
	response := httptest.NewRecorder()
	s.withDaemon(func(d *daemon.Daemon) {
		request := httptest.NewRequestWithContext(s.Context(), http.MethodGet, path, nil)
		web.NewHandler(s.Context(), d, http.NotFoundHandler()).ServeHTTP(response, request)
	})
	return response.Body.String()
}

// dashboard returns the problems on the page of a target.
func (s *site) dashboard(target string) string {
	problems, _, _ := strings.Cut(s.get("/targets/"+target), `<section id="promises">`)
	return html.UnescapeString(strings.NewReplacer("<kbd>", "`", "</kbd>", "`").Replace(problems))
}

// wantOneStep checks that each view is short and begins with the remedy, and that all
// remedies follow the rule.
func (s *site) wantOneStep(remedy string) {
	s.Helper()
	target := s.status()
	if len(target.Findings) > maxEntries || len(s.alarms(chat)) > maxEntries {
		s.Errorf("there are %d findings, and the alarms %q", len(target.Findings), s.alarms(chat))
	}
	status := s.do("? status")
	s.Log(status)
	for _, view := range []struct {
		name, text    string
		entry, remedy *regexp.Regexp
	}{
		{"status", status, textEntry, statusRemedy},
		{"dashboard", s.dashboard(target.Name), dashboardEntry, dashboardRemedy},
		{"notification", s.lastMessage(), textEntry, messageRemedy},
	} {
		if n := len(view.entry.FindAllString(view.text, -1)); n == 0 || n > maxEntries {
			s.Errorf("the %s has %d entries:\n%s", view.name, n, view.text)
		}
		first := view.remedy.FindStringSubmatch(view.text)
		if first == nil || first[1] != target.Findings[0].Remedy || remedy == "" || !strings.Contains(first[1], remedy) {
			s.Errorf("the first remedy in the %s is %q, want %q", view.name, first, remedy)
		}
	}
	if strings.Contains(status, "RECOVER would succeed: yes") && target.Recoverability != monitor.Recoverable {
		s.Errorf("RECOVER would succeed, but recoverable is %q", target.Recoverability)
	}

	for _, f := range fleet.Ungroup(target.Findings...) {
		checkRemedy(s.T, f.Finding)
	}
	var plan record.Record
	s.check(json.Unmarshal([]byte(s.do("? plan --format json")), &plan))
	for _, task := range plan.Targets {
		for _, f := range task.Findings {
			checkRemedy(s.T, f)
		}
	}
}

func TestSecondFaultHasItsOwnAlarm(t *testing.T) {
	testrun.Integration(t)
	p := platforms[mq.ZOS]
	s := p.newHealthySite(t)
	s.do("sim fault QSG1 fail-structure APP1")
	s.runOnce()
	s.do("sim fault QM02 crash; sim fault QM01 offline-page-set")
	s.runOnce()
	s.wantAlarm("critical structure-failed APP1")
	s.wantAlarm("critical queue-manager-not-running QM02")
	s.wantAlarm("critical object-damaged QM01")
}

func TestAlarmDoesNotEndUnderALaterCause(t *testing.T) {
	testrun.Integration(t)
	p := platforms[mq.Multiplatforms]
	s := p.newHealthySite(t)
	s.do("sim fault QM1 incomplete-dump on")
	s.runOnce()
	s.do("sim fault QM1 crash")
	s.runOnce()
	s.wantAlarm("critical queue-manager-not-running")
	s.wantAlarm("warning backup-incomplete")
}

// Here cfbackup causes the failure, so it is the last task to report it.
func TestProblemIsSentOnceForAllTasks(t *testing.T) {
	testrun.Integration(t)
	p := platforms[mq.ZOS]
	s := p.newHealthySite(t)
	s.do(loseOffloadedMessage)
	s.runOnce()
	first := s.lastMessage()
	s.runOnce()
	if second := s.lastMessage(); second != first {
		t.Errorf("a second message was sent:\n%s", second)
	}
}

func TestDashboardShowsUsableBackups(t *testing.T) {
	testrun.Integration(t)
	s := newSite(t)
	s.write("config/policy.hcl", "policy \"nightly\" {\nextends = \"conservative\"\nrecovery_window = \"2d\"\n}\n")
	s.do(platforms[mq.Multiplatforms].create + "; run")
	want := s.status().Window
	if page := s.dashboard("QM1"); want == nil || want.UsableSince.IsZero() || !strings.Contains(page, want.String()) {
		t.Errorf("want the date of %q in:\n%s", want, page)
	}
}
