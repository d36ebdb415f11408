package multiagent

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
	"github.com/mqhk/mqhk/internal/testutil/pgtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

const (
	hangTimeout     = 3 * time.Minute
	extentsPerRound = 3
	task            = "minutely/extents"
	noFailure       = "!task-failed|action-failed|run-stopped|previous-run-unfinished"
	markingTargets  = "*[13579]" // see newSite
)

const siteConfig = `
ledger { url = env("MQHK_LEDGER_URL") }

store "vault" {
  kind            = "directory"
  path            = "vault"
  same_filesystem = true
}

policy "minutely" {
  mode = "apply"

  recovery_window = "0s"
  schedule {
    cron     = "* * * * *"
    timezone = "UTC"
  }
  task "archive" "extents" {
    targets  = ["multiplatforms/*"]
    strategy = "fast-startup"
    store    = "vault"
    unsaved  = "save"
  }
}

queue_manager "REMOTE" {
  platform = "multiplatforms"
  connection "local" { host = "another-host.example" }
}
`

const targetConfig = `
queue_manager %q {
  platform = "multiplatforms"
  connection "local" {
    host = %q
    bin  = %q
    data = %q
  }
}
`

// site is a configuration with a PostgreSQL ledger and fake queue managers. On half of them
// mqhk deletes extents, and on the others it marks them as archived.
type site struct {
	t      *testing.T
	server *pgtest.Server
	config string
	hosts  map[string]*fakemq.Host // by target
	ledger *ledger.Ledger
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newSite(t *testing.T, targets int) *site {
	t.Helper()
	s := &site{t: t, server: pgtest.Start(t), config: t.TempDir(), hosts: map[string]*fakemq.Host{}}
	t.Setenv("MQHK_LEDGER_URL", s.server.URL)
	hostname, err := os.Hostname()
	must(t, err)
	text := siteConfig
	for i := range targets {
		name := fmt.Sprint("QM", i)
		host, err := fakemq.New(t.TempDir())
		must(t, err)
		_, err = host.Create(fakemq.Manager{Name: name, Management: []string{"Manual", "Archive"}[i%2], Bytes: 4096})
		must(t, err)
		s.hosts[name] = host
		text += fmt.Sprintf(targetConfig, name, hostname, host.Bin, host.Root)
	}
	must(t, os.WriteFile(filepath.Join(s.config, "site.hcl"), []byte(text), 0o600))
	return s
}

// writeLogs gives each target new extents that no recovery needs.
func (s *site) writeLogs() {
	for name, host := range s.hosts {
		must(s.t, host.Advance(name, extentsPerRound))
		must(s.t, host.Change(name, func(m *fakemq.Manager) { m.Media = m.Current }))
	}
}

// pending returns how many old extents of a target are neither deleted nor marked.
func (s *site) pending(target string) int {
	m, err := s.hosts[target].Manager(target)
	must(s.t, err)
	if m.Management == "Archive" {
		return m.Current - len(m.Reported)
	}
	extents, err := m.Extents()
	must(s.t, err)
	return len(extents) - 1
}

// waitForRuns waits until a round is done on at least count targets.
func (s *site) waitForRuns(round, count int) {
	s.t.Helper()
	run := ledger.ScheduledRun{Task: task, Key: roundTime(round).Format(time.RFC3339)}
	testrun.Eventually(s.t, func() string {
		var open []string
		for run.Target = range s.hosts {
			if state, err := s.ledger.ScheduledRunState(s.t.Context(), run); state != ledger.StateDone {
				open = append(open, fmt.Sprintf("%s (%q, %v)", run.Target, state, err))
			}
		}
		if len(s.hosts)-len(open) >= count {
			return ""
		}
		return fmt.Sprintf("round %d was lost on %v", round, open)
	})
}

// finishRound starts a round on the agents, and checks that it does all its work.
func (s *site) finishRound(round int, agents ...*agentProcess) {
	s.t.Helper()
	for _, a := range agents {
		a.send(round)
	}
	s.waitForRuns(round, len(s.hosts))
	for target := range s.hosts {
		if n := s.pending(target); n > 0 && round > 0 { // the first run on a target only plans
			runs, err := s.ledger.Runs(s.t.Context(), ledger.Filter{Target: target, Limit: 1})
			must(s.t, err)
			rec, err := s.ledger.Run(s.t.Context(), runs[0].ID)
			s.t.Fatalf("round %d is done, but left %d extents of %s; its record is %+v, %v", round, n, target, rec, err)
		}
	}
}

// Three agents share 1,000 scheduled runs (in the nightly run; otherwise 30). The database
// crashes, one agent is suspended past its lease and one is killed, each in the middle of
// a plan. Every run is completed once, and no action is repeated.
func TestThreeAgents(t *testing.T) {
	testrun.Integration(t)
	rounds := testrun.Pick(5, 20)
	s := newSite(t, testrun.Pick(4, 50))
	a, b, c := startAgent(t, s.config), startAgent(t, s.config), startAgent(t, s.config)
	agents := []*agentProcess{a, b, c}
	for _, agent := range agents {
		agent.expect("ready")
	}
	var err error
	s.ledger, err = ledger.OpenReadOnly(t.Context(), t.TempDir(), ledger.Options{URL: s.server.URL})
	must(t, err)
	defer s.ledger.Close()

	for round := range rounds {
		s.writeLogs()
		switch round {
		case rounds / 2: // the crash also hits the runs of b and c, wherever they are
			// Extents are marked one by one, but a batch of deletes would end before the pause.
			target := a.pauseIn(round, markingTargets)
			before := s.pending(target)
			b.send(round)
			c.send(round)
			s.waitForRuns(round, 1)
			s.server.Crash(t)
			tookOver := s.pending(target) != before // on a very slow machine
			a.resume()
			if after := s.pending(target); before == 0 || after != before && !tookOver {
				t.Errorf("%s had %d extents to remove, and %d after a run without the database", target, before, after)
			}
			s.server.Resume(t)
		case rounds - 2:
			a.pauseIn(round, "*")
			a.signal(syscall.SIGSTOP)
			b.pauseIn(round, "*")
			b.signal(syscall.SIGKILL)
			agents = []*agentProcess{a, c}
			testrun.Until(t, "their leases have expired", func() bool {
				expired, _ := s.ledger.ExpiredLeases(t.Context())
				return len(expired) >= 4 // on the task and on the target
			})
			s.expectStatus(noFailure)
			s.finishRound(round, c)
			a.signal(syscall.SIGCONT)
			a.resume()
			s.expectStatus(noFailure)
		}
		s.finishRound(round, agents...)
	}
	for target := range s.hosts {
		s.checkNothingRepeated(target, rounds)
	}
	if runs, err := s.ledger.ScheduledRuns(t.Context(), "REMOTE", task, 0); err != nil || len(runs) > 0 {
		t.Errorf("the target on another host has scheduled runs %v, %v; want none", runs, err)
	}
	if open, err := s.ledger.OpenIntents(t.Context(), ""); err != nil || len(open) > 0 {
		t.Errorf("got open intents %v, %v; want none", open, err)
	}
	_, err = s.ledger.Verify(t.Context())
	must(t, err)
}

// checkNothingRepeated checks the commands that a queue manager has received, and the
// audit log.
func (s *site) checkNothingRepeated(target string, rounds int) {
	m, err := s.hosts[target].Manager(target)
	must(s.t, err)
	if m.Management == "Archive" {
		var want []int
		for number := range rounds * extentsPerRound {
			want = append(want, number)
		}
		if !slices.Equal(m.SetLogs, want) {
			s.t.Errorf("%s received SET LOG for extents %v, want %v", target, m.SetLogs, want)
		}
	}
	pgtest.Exec(s.t, s.server.URL, strings.ReplaceAll(fmt.Sprintf(`DO $$ BEGIN
		ASSERT (SELECT count(*) FROM (SELECT convert_from(body, 'UTF8')::json AS body FROM audit_log WHERE kind = 'release' AND target = TARGET AND task = '%s') AS r
			WHERE body->>'abandoned' IS NULL) = %d, 'a scheduled run on ' || TARGET || ' was not completed exactly once';
		END $$`, task, rounds), "TARGET", "'"+target+"'"))
	runs, err := s.ledger.Runs(s.t.Context(), ledger.Filter{Target: target})
	must(s.t, err)
	attempted := map[string]bool{}
	for _, summary := range runs {
		rec, err := s.ledger.Run(s.t.Context(), summary.ID)
		must(s.t, err)
		for _, t := range rec.Targets {
			for _, action := range t.Actions {
				if name := string(action.Kind) + " " + action.Object; action.Outcome == "done" || action.Kind == "delete" && action.Outcome == "failed" {
					if attempted[name] {
						s.t.Errorf("%s: %s was repeated", target, name)
					}
					attempted[name] = true
				}
			}
		}
	}
}
