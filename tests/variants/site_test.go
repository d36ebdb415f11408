package variants

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/internal/testutil/varianttest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const zone = "America/Chicago"

// A kind of site. play runs its nights, its faults and its recovery.
type kind struct {
	name     string
	platform mq.Platform
	play     func(*site)
}

// The ways to fail, with which the messages of a failed test begin.
const (
	unsafe     = "UNSAFE"      // a recovery fails or loses messages
	silent     = "SILENT"      // a fault is not reported
	falseAlarm = "FALSE ALARM" // an alarm that the table does not allow
	notDone    = "NOT DONE"    // work is left undone
)

type site struct {
	t        *testing.T
	dir      string
	variants []varianttest.Variant
	trace    []string        // what has been done, for the message of a failure
	warned   map[string]bool // by Variant.Warns

	hasCommands bool // mqhk starts the simulated commands as programs
}

// newSite creates an estate without systems.
func newSite(t *testing.T, variants []varianttest.Variant) *site {
	s := &site{t: t, dir: t.TempDir(), variants: variants, warned: map[string]bool{}}
	if *keepFlag != "" {
		s.dir = filepath.Join(*keepFlag, t.Name())
	}
	settings := sim.Settings{Zone: zone, Start: time.Date(2026, 1, 5, 8, 0, 0, 0, time.UTC), NoSync: true}
	for _, v := range variants {
		settings.Variants = append(settings.Variants, v.Name)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("variants: %s\n%s", settings.Variants, strings.Join(s.trace, "\n"))
		}
	})
	e, err := sim.Create(t.Context(), s.path("estate"), settings)
	s.check(err)
	s.check(e.Close(t.Context()))
	return s
}

// run makes a recorded run. It may fail only with an alarm.
func (s *site) run(args ...string) record.Record {
	s.t.Helper()
	output, runErr := s.mqhk(append([]string{"run", "--format", "json", "--fail-on", "never"}, args...)...)
	var report record.Record
	if err := json.Unmarshal([]byte(output), &report); err != nil {
		s.t.Fatalf("%s: %v: %v", notDone, err, runErr)
	}
	if runErr != nil && len(alarms(report)) == 0 {
		s.t.Errorf("%s: %v", notDone, runErr)
	}
	return report
}

// alarms returns the warnings and critical findings. One that several tasks report counts once.
func alarms(report record.Record) []finding.Finding {
	var all []finding.Finding
	for _, task := range report.Targets {
		for _, f := range task.Findings {
			isSame := func(other finding.Finding) bool { return other.Code == f.Code && other.Message == f.Message }
			if f.Severity != finding.Info && !slices.ContainsFunc(all, isSame) {
				all = append(all, f)
			}
		}
	}
	return all
}

// expectOnly checks that the report has no alarm but those with the codes of real faults, and
// one warning for each reply that the variants make unreadable.
func (s *site) expectOnly(report record.Record, faults ...finding.Code) {
	s.t.Helper()
	for _, task := range report.Targets {
		for _, a := range task.Actions {
			if (a.Outcome == sdk.Failed || a.Outcome == sdk.Unknown) && len(faults) == 0 {
				s.t.Errorf("%s: %s %s: %s: %s", notDone, a.Kind, a.Object, a.Outcome, a.Evidence)
			}
		}
	}
	seen := map[string]bool{}
	for _, f := range alarms(report) {
		isNamed := func(v varianttest.Variant) bool {
			return v.Warns != "" && !seen[v.Warns] && strings.Contains(f.Message, v.Warns)
		}
		i := slices.IndexFunc(s.variants, isNamed)
		switch {
		case i >= 0 && f.Severity == finding.Warning && strings.Contains(f.Remedy, "mqhk target record --target"):
			seen[s.variants[i].Warns] = true
			s.warned[s.variants[i].Warns] = true
		case !slices.Contains(faults, f.Code):
			s.t.Errorf("%s: %s %s: %s; %s", falseAlarm, f.Severity, f.Code, f.Message, f.Remedy)
		}
	}
}

// expectAlarm checks that a real fault is reported, unless a warning has said that the work stops.
func (s *site) expectAlarm(work string, report record.Record, code finding.Code) {
	s.t.Helper()
	hasCode := func(f finding.Finding) bool { return f.Code == code }
	if !slices.ContainsFunc(alarms(report), hasCode) && !s.mayStop(work) {
		s.t.Errorf("%s: %s: there is no %s", silent, work, code)
	}
}

// expectDone checks work against what the simulator knows, unless a warning has said that it stops.
func (s *site) expectDone(work string, isDone bool, format string, args ...any) {
	s.t.Helper()
	if !isDone && !s.mayStop(work) {
		s.t.Errorf("%s: %s: %s", notDone, work, fmt.Sprintf(format, args...))
	}
}

func (s *site) has(name variant.Name) bool {
	return slices.ContainsFunc(s.variants, func(v varianttest.Variant) bool { return v.Name == name })
}

func (s *site) mayStop(work string) bool {
	return slices.ContainsFunc(s.variants, func(v varianttest.Variant) bool {
		return s.warned[v.Warns] && slices.Contains(v.Stops, work)
	})
}

// expectOK checks that "mqhk status" is ok or, after a warning of the table, not critical.
func (s *site) expectOK() {
	s.t.Helper()
	level := "warning"
	if len(s.warned) > 0 {
		level = "critical"
	}
	if _, err := s.mqhk("status", "--fail-on", level); err != nil {
		s.t.Errorf("%s: %v", falseAlarm, err)
	}
}

// expectRecovery checks that recovery succeeds, and brings back the messages from before the damage.
func (s *site) expectRecovery(manager string, damage func(), recovery func() error) {
	s.t.Helper()
	want := s.must(s.sim("messages", manager))
	damage()
	if err := recovery(); err != nil {
		s.t.Fatalf("%s: %v", unsafe, err)
	}
	if got := s.must(s.sim("messages", manager)); got != want {
		s.t.Fatalf("%s: the messages are\n%swant\n%s", unsafe, got, want)
	}
}

// startWorkload starts applications that put about 5 KB for each message. REPORTS is never empty.
// The bundled workloads would take far more time.
func (s *site) startWorkload(manager string, messagesPerDay float64) {
	profile := workload.Profile{
		Name:     "variants",
		Messages: workload.Messages{Persistent: messagesPerDay},
		Hours:    slices.Repeat([]float64{1}, 24),
		Weekend:  1,
		Sizes:    workload.Distribution{Min: 2000, Typical: 5000, Max: 9000},
		UnitSize: workload.Distribution{Min: 1, Typical: 1, Max: 3},
		Queues: []workload.Queue{
			{Name: "ORDERS", Share: 10, MeanWait: workload.Duration(time.Minute)},
			{Name: "REPORTS", Share: 1, MeanWait: workload.Duration(6 * time.Hour), MinDepth: 3},
		},
	}
	s.withEstate(func(e *sim.Estate) { s.check(e.SetWorkload(manager, profile, 1)) })
}

func (s *site) withEstate(use func(*sim.Estate)) {
	e, err := sim.Open(s.t.Context(), s.path("estate"))
	s.check(err)
	use(e)
	s.check(e.Close(s.t.Context()))
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) configure(file string, lines ...string) {
	harness.WriteFile(s.t, s.path("mqhk.d/"+file), strings.Join(lines, "\n")+"\n")
}

func (s *site) sim(args ...string) (string, error) {
	return s.mqhk(append([]string{"sim", "--estate", s.path("estate")}, args...)...)
}

func (s *site) mqhk(args ...string) (string, error) {
	line, _ := shell.Line(args...) // all arguments are printable
	line = strings.ReplaceAll(line, s.dir+string(filepath.Separator), "")
	s.trace = append(s.trace, "mqhk "+line)
	var stdout, stderr bytes.Buffer
	args = append([]string{"--config", s.path("mqhk.d"), "--state", s.path("state")}, args...)
	if status := harness.Execute(args, &stdout, &stderr); status != 0 {
		return stdout.String(), fmt.Errorf("mqhk %s: exit %d: %s%.2000s", line, status, &stderr, &stdout)
	}
	return stdout.String(), nil
}

func (s *site) must(output string, err error) string {
	s.t.Helper()
	s.check(err)
	return output
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
