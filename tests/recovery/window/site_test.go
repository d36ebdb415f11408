package window

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const (
	day         = 24 * time.Hour
	target      = "QM1"
	zosLogSize  = 128 << 10
	gracePeriod = time.Minute
)

// A kind of target. Its commands are arguments of "mqhk sim".
type kind struct {
	name, platform string
	members        []string // the queue managers
	init           []string
	stop, images   []string
	start          func(member string) []string
	strategies     []string
	clockFaults    []string
	segmentFiles   string // a pattern in the system's directory; MEMBER stands for the queue manager
	missingLog     string // the message of a start that lacks log
}

var allStrategies = []string{"conservative", "fast-startup", "aggressive"}

var kinds = []kind{
	multiplatforms("manual"),
	multiplatforms("archive"),
	{
		name: "ibmi", platform: "ibmi", members: []string{target},
		init:         []string{"--threshold", "128KiB"},
		stop:         []string{"cl", target, "ENDMQM MQMNAME(QM1) OPTION(*IMMED)"},
		images:       []string{"cl", target, "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(QM1) DSPJRNDTA(*YES)"},
		start:        func(string) []string { return []string{"cl", target, "STRMQM MQMNAME(QM1)"} },
		strategies:   allStrategies,
		clockFaults:  []string{"clock-forward"},
		segmentFiles: "QSYS.LIB/QMQM1.LIB/*.JRNRCV",
		missingLog:   "AMQ7432",
	},
	zos("zos-alone", target),
	zos("zos-group", "QM01", "QM02"),
}

func multiplatforms(management string) kind {
	return kind{
		name: "multi-" + management, platform: "multiplatforms", members: []string{target},
		init:         []string{"--pages", "64", "--primaries", "3", "--secondaries", "60", "--management", management},
		stop:         []string{"control", "--", "endmqm", "-i", target},
		images:       []string{"control", "--", "rcdmqimg", "-m", target, "-t", "all", "*"},
		start:        func(string) []string { return []string{"control", "--", "strmqm", target} },
		strategies:   []string{"conservative", "fast-startup"},
		clockFaults:  []string{"clock-forward", "clock-back"},
		segmentFiles: "var/mqm/log/QM1/active/S*.LOG",
		missingLog:   "AMQ7017",
	}
}

func zos(name string, members ...string) kind {
	k := kind{
		name: name, platform: "zos", members: members,
		init:         []string{"--log-size", fmt.Sprint(zosLogSize>>10, "KiB"), "--active-logs", "3", "--maxarch", "1000"},
		start:        func(member string) []string { return []string{"mqsc", member, "START QMGR"} },
		strategies:   allStrategies,
		segmentFiles: "dasd/MQ.MEMBER.ARC?.*.A[0-9]*",
		missingLog:   "CSQJ077E",
	}
	if k.isGroup() {
		k.init = append(k.init, "--members", strings.Join(members, ","), "--dsblock", "8KiB", "--smds-primary", "256KiB")
	}
	return k
}

func (k kind) isZOS() bool      { return k.platform == "zos" }
func (k kind) isGroup() bool    { return len(k.members) > 1 }
func (k kind) needsStore() bool { return k.name == "multi-archive" }

type policy struct {
	window        time.Duration
	lacksWindow   bool          // the file has no such line, and window is 0
	secondWindow  time.Duration // of a second policy in its own file; 0 without that file
	strategy      string
	unsaved       string
	hasStore      bool
	recordsImages bool
}

func (p policy) stated() time.Duration { return max(p.window, p.secondWindow) }
func (p policy) isStated() bool        { return !p.lacksWindow || p.secondWindow > 0 }

// A site is a target with two hosts, which share all but their state directories and their windows.
type site struct {
	kind
	model
	t      *testing.T
	rand   *rand.Rand
	dir    string
	trace  []string      // what has been done, for the message of a failure
	period time.Duration // between two runs
	policy policy

	host, otherHost string
	lostWindow      time.Duration // the secondWindow of a file that is lost
	alwaysNameStore bool          // see forgetStore
	hasOtherLedger  bool          // than at the last run
}

func newSite(t *testing.T, k kind, r *rand.Rand, period time.Duration) *site {
	return newSiteAt(t, k, r, period, drawStart(t, r, period))
}

func newSiteAt(t *testing.T, k kind, r *rand.Rand, period time.Duration, start time.Time) *site {
	s := &site{kind: k, t: t, rand: r, dir: t.TempDir(), period: period, host: "a", otherHost: "b"}
	if *keepFlag != "" {
		s.dir = filepath.Join(*keepFlag, t.Name())
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(strings.Join(s.trace, "\n"))
		}
	})
	zone := start.Location().String()
	block := fmt.Sprintf("queue_manager %q {\nplatform = %q", target, k.platform)
	if k.isGroup() {
		block = fmt.Sprintf("sharing_group %q {\nmembers = [%q, %q]", target, k.members[0], k.members[1])
	}
	s.configure("target.hcl", block, fmt.Sprintf("zone = %q", zone), `connection "sim" { estate = "../estate" }`, "}")
	if !k.isZOS() {
		s.configure("store.hcl", `store "vault" {`, `kind = "directory"`, `path = "../vault"`, `library = "QGPL"`,
			"same_filesystem = true", fmt.Sprintf("grace_period = %q", oneOf(r, 0, gracePeriod)), "}")
		s.check(os.Mkdir(s.path("vault"), 0o700))
	}
	s.must(s.sim(append([]string{"init", target, "--platform", k.platform, "--zone", zone, "--start", start.Format("2006-01-02T15:04:05"), "--no-sync"}, k.init...)...))
	return s
}

// drawStart returns when a site begins, in its zone. If the zone has daylight saving time, one of
// the first runs is due within an hour of its beginning or its end.
func drawStart(t *testing.T, r *rand.Rand, period time.Duration) time.Time {
	zone, err := time.LoadLocation(oneOf(r, "UTC", "Asia/Kolkata", "America/Chicago", "Europe/Berlin", "Australia/Sydney"))
	if err != nil {
		t.Fatal(err)
	}
	begins, ends := harness.ClockChanges(zone)
	if ends.IsZero() {
		return time.Date(2026, time.January, 5, 6, 0, 0, 0, zone)
	}
	run := oneOf(r, begins, ends, ends).Add(time.Duration(r.IntN(120)-60) * time.Minute)
	return run.Add(-time.Duration(2+r.IntN(4)) * period)
}

func (s *site) setPolicy(p policy) {
	s.policy = p
	s.writePolicy("nightly", p)
	if p.secondWindow == 0 {
		s.check(os.RemoveAll(s.path("mqhk.d/production.hcl")))
		return
	}
	p.window = p.secondWindow
	p.lacksWindow = false
	s.writePolicy("production", p)
}

func (s *site) writePolicy(name string, p policy) {
	plugin := "archive"
	if s.platform == "ibmi" {
		plugin = "journal"
	}
	lines := []string{
		fmt.Sprintf("policy %q {", name), `mode = "apply"`,
		fmt.Sprintf(`task %q "logs" {`, plugin),
		fmt.Sprintf(`targets = ["%s/*"]`, s.platform),
		fmt.Sprintf("strategy = %q", p.strategy),
		fmt.Sprintf("unsaved = %q", p.unsaved),
	}
	if !p.lacksWindow {
		lines = append(lines, fmt.Sprintf(`recovery_window = "%.0fh"`, p.window.Hours()))
	}
	if p.hasStore || s.alwaysNameStore {
		lines = append(lines, `store = "vault"`)
	}
	if s.isZOS() {
		lines = append(lines, `allow = ["delete-archive-logs", "migrate-archive-logs"]`)
	} else {
		lines = append(lines, fmt.Sprintf("config { record_images = %t }", p.recordsImages))
	}
	s.configure(name+".hcl", append(lines, "}", "}")...)
}

// startWorkload starts applications that put the given number of messages in each period, and begin
// the given number of long units of work. The bundled workloads would take far more time.
func (s *site) startWorkload(messages, longUnits float64) {
	periodsPerDay := float64(day / s.period)
	halfPeriod := workload.Duration(s.period / 2)
	profile := workload.Profile{
		Name:     "window",
		Messages: workload.Messages{Persistent: messages * periodsPerDay},
		Hours:    slices.Repeat([]float64{1}, 24),
		Weekend:  1,
		Sizes:    workload.Distribution{Min: 2000, Typical: 5000, Max: 9000},
		UnitSize: workload.Distribution{Min: 1, Typical: 1, Max: 3},
		Backouts: 0.05,
		Queues: []workload.Queue{
			{Name: "ORDERS", Share: 10, MeanWait: workload.Duration(time.Minute)},
			{Name: "REPORTS", Share: 1, MeanWait: halfPeriod, MinDepth: 3},
		},
		Long: workload.LongUnits{PerDay: longUnits * periodsPerDay, MeanDuration: halfPeriod, InDoubt: 0.5, MeanInDoubt: halfPeriod},
	}
	s.note("# a workload with %v messages and %v long units of work in %s", messages, longUnits, s.period)
	e, err := sim.Open(s.t.Context(), s.path("estate"))
	s.check(err)
	for _, member := range s.members {
		s.check(e.SetWorkload(member, profile, s.rand.Uint64()))
	}
	s.check(e.Close(s.t.Context()))
}

func (s *site) advance(d time.Duration) {
	s.must(s.sim("advance", fmt.Sprintf("%.0fm", max(d.Minutes(), 1))))
}

// backUp is the site's backup job. On z/OS, its backups are fuzzy.
func (s *site) backUp() {
	if !s.isZOS() {
		s.must(s.sim(s.stop...))
	}
	started := s.now()
	dir := filepath.Join(s.dir, "backups", started.Format("0102-150405"))
	s.must(s.sim("fault", target, "backup", dir))
	s.backups = append(s.backups, backup{dir: dir, started: started, promised: s.promised})
	if !s.isZOS() {
		s.restart()
	}
}

// restart follows docs/will-not-start.md, because the strategy may have archived the restart's log.
func (s *site) restart() {
	if s.startMembers() != nil {
		s.must(s.mqhk("archive", "restore", target, "--for", "restart", "--until", "1h"))
		s.check(s.startMembers())
	}
}

func (s *site) startMembers() error {
	for _, member := range s.members {
		if _, err := s.sim(s.start(member)...); err != nil {
			return err
		}
	}
	return nil
}

func (s *site) inspect(read func(*sim.Estate)) {
	e, err := sim.OpenReadOnly(s.t.Context(), s.path("estate"))
	s.check(err)
	read(e)
	s.check(e.Close(s.t.Context()))
}

func (s *site) now() (now time.Time) {
	s.inspect(func(e *sim.Estate) { now = e.Now().UTC() })
	return now
}

func (s *site) path(name string) string { return filepath.Join(s.dir, "site", name) }

func (s *site) configure(file string, lines ...string) {
	s.note(`printf '%s\n' >mqhk.d/%s`, strings.Join(lines, `\n`), file)
	harness.WriteFile(s.t, s.path("mqhk.d/"+file), strings.Join(lines, "\n")+"\n")
}

func (s *site) sim(args ...string) (string, error) {
	return s.execute(append([]string{"sim", "--estate", s.path("estate")}, args...))
}

func (s *site) mqhk(args ...string) (string, error) {
	return s.execute(append([]string{"--config", s.path("mqhk.d"), "--state", s.path(s.host)}, args...))
}

func (s *site) execute(args []string) (string, error) {
	line, _ := shell.Line(args...) // all arguments are printable
	line = strings.ReplaceAll(line, s.path("")+string(filepath.Separator), "")
	s.note("mqhk %s", line)
	var stdout, stderr bytes.Buffer
	if status := harness.Execute(args, &stdout, &stderr); status != 0 {
		return stdout.String(), fmt.Errorf("mqhk %s: exit %d: %s%.2000s", line, status, &stderr, &stdout)
	}
	return stdout.String(), nil
}

func (s *site) note(format string, args ...any) {
	s.trace = append(s.trace, fmt.Sprintf(format, args...))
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

// oneOf draws one of the values. Repeat a value to make it more likely.
func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }
