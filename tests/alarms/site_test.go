package alarms

import (
	"bytes"
	"encoding/csv"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/notify"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/policies"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// The channels of a site. The chat has the default events, and the pager has no warnings.
const pager, chat = "/pager", "/chat"

const channels = `
notify "pager" {
  kind = "webhook"
  url  = "%[1]s/pager"
  on   = ["critical", "resolved"]
}
notify "chat" {
  kind = "webhook"
  url  = "%[1]s/chat"
}`

// site is a configuration, a ledger and an estate, and the receiver of their notifications.
type site struct {
	*testing.T
	dir    string
	vars   map[string]string // see do
	period time.Duration     // between the scheduled runs, of which one is at 02:00

	mu   sync.Mutex
	open map[string]map[[3]string]notify.Event // sent and not resolved, by channel
	text string                                // of the last message to the chat
	told []notify.Event                        // all events that the chat has received
}

func newSite(t *testing.T) *site {
	dir := t.TempDir()
	return &site{T: t, dir: dir, vars: map[string]string{"dir": dir}, open: map[string]map[[3]string]notify.Event{pager: {}, chat: {}}}
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) write(name, text string) {
	s.check(os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	s.check(os.WriteFile(s.path(name), []byte(text), 0o600))
}

var (
	objectPattern  = regexp.MustCompile(`^(?:unit of work |held: |noted: )?(\S+)`)
	segmentPattern = regexp.MustCompile(`"name": "(AMQA\d{6}|S\d{7}\.LOG)"`)
)

// do runs mqhk commands, which semicolons or newlines separate, and returns the last output.
// A command that begins with "?" may fail. $object is what the last fault, hold or note created, and
// $oldest is the oldest segment at its first use. The command "follow" is [site.followRemedy],
// and "scheduled-run" is [site.awaitScheduledRun].
func (s *site) do(script string) string {
	s.Helper()
	var out bytes.Buffer
	for line := range strings.Lines(strings.ReplaceAll(script, ";", "\n")) {
		line, mayFail := strings.CutPrefix(strings.TrimSpace(line), "? ")
		if line == "scheduled-run" {
			s.awaitScheduledRun()
			continue
		}
		if line == "follow" {
			if !s.followRemedy() {
				s.Fatal("the first remedy has no command")
			}
			continue
		}
		if strings.Contains(line, "$oldest") && s.vars["oldest"] == "" {
			s.vars["oldest"] = segmentPattern.FindStringSubmatch(s.do("plan --format json"))[1]
		}
		words := csv.NewReader(strings.NewReader(os.Expand(line, func(name string) string { return s.vars[name] })))
		words.Comma = ' '
		args, err := words.Read()
		s.check(err)
		if args[0] == "sim" {
			args = slices.Insert(args, 1, "--estate", s.path("estate"))
		}
		out.Reset()
		var stderr bytes.Buffer
		status := harness.Execute(append([]string{"--config", s.path("config"), "--state", s.path("state")}, args...), &out, &stderr)
		if status != 0 && !mayFail {
			s.Fatalf("mqhk %s: exit %d\n%s%s", line, status, &out, &stderr)
		}
		if match := objectPattern.FindStringSubmatch(out.String()); match != nil && (slices.Contains(args, "fault") || strings.Contains(match[0], ": ")) {
			s.vars["object"] = match[1]
		}
	}
	return out.String()
}

// awaitScheduledRun lets the agent make its next run. The agent starts shortly before that,
// because a day of watches and rechecks is slow.
func (s *site) awaitScheduledRun() {
	now := s.now()
	const start = time.Hour + 59*time.Minute
	next := now.Add(-start).Truncate(s.period).Add(s.period + start)
	s.Log(s.do(fmt.Sprintf("sim advance %s; ? sim advance --agent 5m", next.Sub(now))))
}

// now returns the simulated time.
func (s *site) now() time.Time {
	estate, err := sim.OpenReadOnly(s.Context(), s.path("estate"))
	s.check(err)
	now := estate.Now()
	s.check(estate.Close(s.Context()))
	return now
}

// ServeHTTP is the webhook.
func (s *site) ServeHTTP(_ http.ResponseWriter, r *http.Request) {
	var m notify.Message
	if err := json.NewDecoder(r.Body).Decode(&m); err != nil {
		s.Error(err)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if r.URL.Path == chat {
		s.Log(m.Text)
		s.text = m.Text
		s.told = append(s.told, m.Events...)
	}
	for _, e := range m.Events {
		if key := [3]string{e.Task, string(e.Code), e.Object}; e.Type == policies.OnResolved {
			delete(s.open[r.URL.Path], key)
		} else {
			s.open[r.URL.Path][key] = e
		}
	}
}

// notify sends what is pending, as mqhk agent does. That command cannot follow the simulated
// clock, and mqhk sim advance --agent sends nothing.
func (s *site) notify() {
	server := httptest.NewServer(s)
	defer server.Close()
	s.write("config/notify.hcl", fmt.Sprintf(channels, server.URL))
	s.withDaemon(func(d *daemon.Daemon) {
		stop := notify.Start(s.Context(), d, d.Log)
		stop()
	})
}

func (s *site) lastMessage() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.text
}

func (s *site) withDaemon(use func(*daemon.Daemon)) {
	app := mqhktest.NewApp()
	app.ConfigPath, app.StateDir = s.path("config"), s.path("state")
	s.check(daemon.With(s.Context(), app.Service(), service.Selection{}, func(d *daemon.Daemon) error {
		use(d)
		return nil
	}))
}

// alarms returns what a channel has been sent and is not resolved, as "TYPE CODE OBJECT".
func (s *site) alarms(channel string) (list []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for e := range maps.Values(s.open[channel]) {
		list = append(list, fmt.Sprint(e.Type, " ", e.Code, " ", e.Object))
	}
	return list
}

// wantAlarm checks that an alarm begins with want, and that the pager has it if it is critical.
func (s *site) wantAlarm(want string) {
	s.Helper()
	for channel, isWanted := range map[string]bool{chat: true, pager: strings.HasPrefix(want, "critical")} {
		if got := s.alarms(channel); slices.ContainsFunc(got, func(a string) bool { return strings.HasPrefix(a, want) }) != isWanted {
			s.Errorf("the alarm is %q, but %s has %q", want, channel, got)
		}
	}
}

func (s *site) wantQuiet(when string, channels ...string) {
	s.Helper()
	for _, channel := range channels {
		if got := s.alarms(channel); len(got) > 0 {
			s.Fatalf("%s, %s has the alarms %q", when, channel, got)
		}
	}
}
