package fleet_test

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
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
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // puts the ledgers in memory
	"github.com/mqhk/mqhk/policies"
)

const day = 24 * time.Hour

// Settings of a task and its schedule. The clock starts on Saturday, 1 January 2000, at midnight.
const (
	nightly      = "cron = \"0 0 * * *\"\n"
	weekly       = "cron = \"0 0 * * 6\"\n"
	applies      = "mode = \"apply\"\n"
	changeFreeze = "blackout {\nfrom = \"2000-01-01\"\nto = \"2000-01-20\"\n}\n"
)

// task returns a task block. settings are those of its schedule, and may include applies.
func task(plugin, name, settings string) string {
	body := "targets = [\"multiplatforms/*\"]\n"
	if strings.Contains(settings, applies) {
		body += applies
	}
	if plugin == "archive" {
		body += "strategy = \"conservative\"\n"
	}
	if schedule := strings.Replace(settings, applies, "", 1); schedule != "" {
		body += "schedule {\n" + schedule + "}\n"
	}
	return fmt.Sprintf("task %q %q {\n%s}\n", plugin, name, body)
}

func logs(settings string) string { return task("archive", "logs", settings) }

// builtins is what the agent knows of the plugins that the tests name.
var builtins = policies.Checks{
	Allow: map[string]policies.Capabilities{
		"archive":      policies.Actions(policies.AllowDelete),
		"diagnostics":  policies.Actions(policies.AllowDeleteFile),
		"configbackup": policies.Actions(policies.AllowSaveDocument),
	},
	Traits: map[string]policies.PluginTraits{"configbackup": {BacksUp: true}},
}

// site has the policy p and the target "east", whose queue manager is QM1. Every run begins
// with a success on the target "decoy".
type site struct {
	*testing.T
	ledger *ledger.Ledger
	config fleet.Config
	fleet  *fleet.Fleet
	watch  record.Watch // of east, repeated before each status
}

func withSite(t *testing.T, tasks string, test func(*site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &site{T: t, watch: record.Watch{Target: "east", Disks: disk.List{disk.Disk{Name: "/log"}.As(disk.Log)}, Since: time.Now(), Managed: true}}
		path := filepath.Join(t.TempDir(), "site.hcl")
		s.must(os.WriteFile(path, []byte("policy \"p\" {\n"+tasks+"}\n"), 0o600))
		config, err := policies.Load(builtins, path)
		s.must(err)
		s.config.Policies, err = config.Find("p")
		s.must(err)
		s.config.Targets = []mq.Target{{Name: "decoy", Platform: mq.Multiplatforms}, {Name: "east", Manager: "QM1", Platform: mq.Multiplatforms}}
		s.ledger, err = ledger.Open(t.Context(), filepath.Join(t.TempDir(), "state"), ledger.Options{})
		s.must(err)
		defer s.ledger.Close()
		s.fleet = fleet.New(s.ledger, s.config)
		test(s)
	})
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func readiness(state string) record.Recovery {
	scenario := record.Scenario{State: state}
	return record.Recovery{Readiness: record.Readiness{Restart: scenario, MediaRecovery: scenario, StartupDamage: scenario}}
}

func (s *site) claim(target, task, key string) *ledger.Lease {
	lease, err := s.ledger.Claim(s.Context(), ledger.ScheduledRun{Target: target, Task: task, Key: key, Holder: "host", TTL: time.Minute})
	s.must(err)
	return lease
}

// record adds a run of one second. By default, the result is a success of the task "logs".
func (s *site) record(r record.Run, result record.Target) {
	r.ID = rand.Text()
	r.Started = monitor.FormatTime(time.Now())
	time.Sleep(time.Second)
	r.Finished = monitor.FormatTime(time.Now())
	result.Name = "east"
	result.Policy = "p"
	result.Task = cmp.Or(result.Task, "logs")
	if result.Failure == "" {
		result.Observed = cmp.Or(result.Observed, r.Started)
	}
	result.Recovery = readiness(cmp.Or(result.Recovery.Readiness.Restart.State, "immediate"))
	decoy := record.Target{Name: "decoy", Policy: "p", Task: result.Task, Recovery: readiness("immediate")}
	rec := record.Record{Schema: record.Schema, Run: r, DryRun: r.Mode == "plan", Targets: []record.Target{decoy, result}}
	s.must(s.ledger.BeginRun(s.Context(), rec))
	s.must(s.ledger.FinishRun(s.Context(), rec))
	if r.Key != "" {
		for _, t := range rec.Targets {
			s.must(s.claim(t.Name, "p/"+t.Task, r.ID).Release(s.Context(), "done"))
		}
	}
}

func (s *site) plan(result record.Target)  { s.record(record.Run{Mode: "plan"}, result) }
func (s *site) apply(result record.Target) { s.record(record.Run{Mode: "apply"}, result) }
func (s *site) scheduled(mode string)      { s.record(record.Run{Mode: mode, Key: "due"}, found()) }

func found(findings ...finding.Finding) record.Target { return record.Target{Findings: findings} }

func critical(code finding.Code, object string) finding.Finding {
	return finding.Finding{Code: code, Object: object, Severity: finding.Critical}
}

// expect checks the codes of the findings about the agent and east, in upper case if they are
// critical. A running agent and a new process must agree. It returns east, or nil.
func (s *site) expect(codes ...string) (east *fleet.Target) {
	s.Helper()
	s.watch.At = time.Now()
	if s.config.Clocks != nil {
		s.watch.At = s.config.Clocks()["east"]
	}
	s.must(s.ledger.UpdateWatch(s.Context(), "east", func(w *record.Watch) { *w = s.watch }))
	s.fleet.Configure(s.config)
	slices.Sort(codes)
	for _, f := range []*fleet.Fleet{fleet.New(s.ledger, s.config), s.fleet} {
		status := f.Status(s.Context())
		findings := status.Findings
		if i := slices.IndexFunc(status.Targets, func(t *fleet.Target) bool { return t.Name == "east" }); i >= 0 {
			east = status.Targets[i]
			findings = append(findings, fleet.Ungroup(east.Findings...)...)
		}
		var got []string
		for _, problem := range findings {
			code := string(problem.Code)
			if problem.Severity == finding.Critical {
				code = strings.ToUpper(code)
			}
			got = append(got, code)
			state := monitor.StateOf(problem.Severity, true)
			if status.State.Compare(state) > 0 || problem.Target != "" && east.State.Compare(state) > 0 {
				s.Errorf("a state is better than %s", code)
			}
		}
		slices.Sort(got)
		if !slices.Equal(got, codes) {
			s.Errorf("new process: %t: got %v, want %v\n%v", f != s.fleet, got, codes, findings)
		}
	}
	return east
}

func equal[T comparable](s *site, got, want T) {
	s.Helper()
	if got != want {
		s.Errorf("got %v, want %v", got, want)
	}
}
