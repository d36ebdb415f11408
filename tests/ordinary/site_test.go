package ordinary

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/monitor"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var (
	sitesFlag  = flag.String("sites", "", "the `FIRST-LAST` sites of each platform, instead of the sample")
	binaryFlag = flag.String("binary", "", "test this mqhk `program` instead of the checkout")
	keepFlag   = flag.String("keep", "", "write the policies and transcripts to this `directory`")
)

func TestMain(m *testing.M) { harness.Main(m) }

// A site is what a generator returns: the input of a dry run, and its expected result.
type site struct {
	description string // what was drawn, for the message of a failure
	transcript  string
	tasks       string // what the manual adds to a policy that extends "conservative"

	// unneeded names the segments that no recovery needs and that mqhk is able to delete.
	// A healthy site deletes exactly these. A site with a fault may delete fewer.
	unneeded []string
	// optional names the segments that only a margin may keep, so either verdict is right.
	optional []string
	// due and notDue are parts of commands that the plan must and must not contain.
	due, notDue []string
	// obstacles are the settings that really prevent the work, such as "ARCRETN". A warning must
	// name each, and a healthy site has no other.
	obstacles []string
	// minorObstacles prevent only a part of the work, or none yet. A warning may name them.
	minorObstacles []string
	// hasUncataloguedTapes is set if mqhk cannot look for any copy of the archive logs.
	hasUncataloguedTapes bool

	fault string       // what is wrong; empty for a healthy site
	alarm finding.Code // the warning or critical finding that the fault must cause
}

// A generator returns a healthy site, and the same site with one fault.
type generator func(r *rand.Rand, now time.Time) (healthy, faulty site)

// drawTime returns the time of a site's run, in the site's zone. Of six sites in a row, the first
// runs around the hour that repeats when daylight saving time ends, the second just after the hour
// that is skipped when it begins, and the third on the day after either change.
func drawTime(r *rand.Rand, number int) time.Time {
	// Santiago changes at midnight, and Lord Howe Island by half an hour.
	names := []string{"Europe/Berlin", "America/New_York", "America/Chicago", "Australia/Sydney", "America/Santiago", "Australia/Lord_Howe"}
	kind := (number - 1) % 6
	if kind >= 3 {
		names = append(names, "UTC", "UTC", "Asia/Tokyo", "Asia/Kolkata")
	}
	zone, err := time.LoadLocation(oneOf(r, names...))
	if err != nil {
		panic(err)
	}
	within := func(d time.Duration) time.Duration { return time.Duration(r.Int64N(int64(d))).Truncate(time.Second) }
	begins, ends := harness.ClockChanges(zone)
	switch kind {
	case 0:
		return ends.Add(within(150*time.Minute) - 30*time.Minute)
	case 1:
		return begins.Add(within(2 * time.Hour))
	case 2:
		return oneOf(r, begins, ends).Add(within(26 * time.Hour))
	}
	return time.Date(2026, 1, 1+r.IntN(365), 2, 0, r.IntN(60), 0, time.UTC).In(zone)
}

// readings returns the first and the last instant at which a clock shows the same as at t. They
// differ in the hour that repeats.
func readings(t time.Time) (first, last time.Time) {
	first, last = t, t
	for _, shift := range []time.Duration{30 * time.Minute, time.Hour} {
		if earlier := t.Add(-shift); earlier.Format(time.DateTime) == t.Format(time.DateTime) {
			first = earlier
		}
		if later := t.Add(shift); later.Format(time.DateTime) == t.Format(time.DateTime) {
			last = later
		}
	}
	return first, last
}

// checkSites checks the sites of one platform. The sample has the given size in CI.
func checkSites(t *testing.T, sample int, generate generator) {
	if !testrun.RunsIntegration() {
		sample = 3
	}
	first, last := 1, testrun.Pick(sample, 1000)
	if *sitesFlag != "" {
		if _, err := fmt.Sscanf(*sitesFlag, "%d-%d", &first, &last); err != nil {
			t.Fatalf("-sites %s: %v; use FIRST-LAST", *sitesFlag, err)
		}
	}
	var passed, caught int
	for number := first; number <= last; number++ {
		r := testrun.Rand(number)
		healthy, faulty := generate(r, drawTime(r, number))
		if t.Run(fmt.Sprint(number, "/healthy"), func(t *testing.T) { checkHealthy(t, healthy) }) {
			passed++
		}
		if t.Run(fmt.Sprint(number, "/faulty"), func(t *testing.T) { checkFaulty(t, faulty) }) {
			caught++
		}
	}
	t.Logf("of %d sites, %d were ok and cleaned, and %d had the alarm of their fault", last-first+1, passed, caught)
}

func checkHealthy(t *testing.T, s site) {
	p := dryRun(t, s)
	for _, f := range p.alarms {
		isNamed := func(setting string) bool { return mentions(f, setting) }
		if f.Severity == finding.Critical || !slices.ContainsFunc(slices.Concat(s.obstacles, s.minorObstacles), isNamed) {
			t.Errorf("false alarm: %s %s: %s", f.Severity, f.Code, f.Message)
		}
	}
	isUnverified := p.recoverability == monitor.RecoverabilityUnverified && s.hasUncataloguedTapes
	if p.recoverability > monitor.Recoverable && !isUnverified {
		t.Errorf("recoverable: %s", p.recoverability)
	}
	for _, setting := range s.obstacles {
		if !slices.ContainsFunc(p.alarms, func(f finding.Finding) bool { return mentions(f, setting) }) {
			t.Errorf("no warning names %s", setting)
		}
	}
	if kept := without(s.unneeded, p.deletes); len(kept) > 0 {
		t.Errorf("keeps %d unneeded segments, such as %s: %s", len(kept), kept[0], p.explanations[kept[0]])
	}
	for _, command := range s.due {
		if !strings.Contains(p.commands, command) {
			t.Errorf("does not plan %s", command)
		}
	}
	for _, command := range s.notDue {
		if strings.Contains(p.commands, command) {
			t.Errorf("plans %s, which is not due", command)
		}
	}
}

func checkFaulty(t *testing.T, s site) {
	p := dryRun(t, s)
	var codes []finding.Code
	for _, f := range p.alarms {
		codes = append(codes, f.Code)
	}
	if !slices.Contains(codes, s.alarm) {
		t.Errorf("%s: no alarm %s, but %v", s.fault, s.alarm, codes)
	}
}

func mentions(f finding.Finding, setting string) bool {
	return strings.Contains(f.Message, setting) || strings.Contains(f.Remedy, setting)
}

// without returns the names that are not among the others.
func without(names, others []string) []string {
	isOther := map[string]bool{}
	for _, name := range others {
		isOther[name] = true
	}
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool { return isOther[name] })
}

// A plan is the result of a dry run, for all tasks together.
type plan struct {
	alarms       []finding.Finding // warning or critical
	deletes      []string
	explanations map[string]string // by segment
	commands     string

	recoverability monitor.Recoverability // the worst
}

// dryRun plans a site, and checks that the plan deletes no segment that is needed.
func dryRun(t *testing.T, s site) plan {
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(s.description)
		}
	})
	dir := t.TempDir()
	if *keepFlag != "" {
		dir = filepath.Join(*keepFlag, t.Name())
	}
	policy := filepath.Join(dir, "policy.hcl")
	transcript := filepath.Join(dir, "site.mqt")
	writeFile(t, policy, "policy \"nightly\" {\nrecovery_window = \"0s\"\n  extends = \"conservative\"\n  mode = \"apply\"\n"+s.tasks+"\n}\n")
	writeFile(t, transcript, s.transcript)
	report := execute(t, "plan", "--policy", policy, "--transcript", transcript, "--format", "json", "--fail-on", "never")

	p := plan{explanations: map[string]string{}}
	for _, task := range report.Targets {
		if task.Error != "" {
			t.Errorf("task %s: %s", task.Task, task.Error)
		}
		p.recoverability = max(p.recoverability, monitor.RecoverabilityOf(task))
		for _, f := range task.Findings {
			if f.Severity != finding.Info {
				p.alarms = append(p.alarms, f)
			}
		}
		for _, segment := range task.Segments {
			p.explanations[segment.Name] = segment.Explanation
			if strings.Contains(segment.Verdict, "delete") {
				p.deletes = append(p.deletes, segment.Name)
			}
		}
		for _, action := range task.Actions {
			p.commands += action.Command + "\n"
		}
	}
	if lost := without(p.deletes, slices.Concat(s.unneeded, s.optional)); len(lost) > 0 {
		t.Errorf("deletes %d segments that must stay, such as %s", len(lost), lost[0])
	}
	return p
}

func execute(t *testing.T, args ...string) record.Record {
	var stdout, stderr bytes.Buffer
	if *binaryFlag == "" {
		harness.Execute(args, &stdout, &stderr)
	} else {
		cmd := exec.CommandContext(t.Context(), *binaryFlag, args...)
		cmd.Stdout = &stdout
		cmd.Stderr = &stderr
		if err := cmd.Run(); err != nil {
			t.Log(err)
		}
	}
	var report record.Record
	if err := json.Unmarshal(stdout.Bytes(), &report); err != nil {
		t.Fatalf("no report: %v: %s", err, stderr.String())
	}
	return report
}

func writeFile(t *testing.T, path, content string) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}

// oneOf draws one of the values. Repeat a value, such as a default, to make it more likely.
func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// chance returns true in the given percentage of draws.
func chance(r *rand.Rand, percent int) bool { return r.IntN(100) < percent }

// between draws from a range of positive values, so that each order of magnitude is equally likely.
func between[T ~int | ~int64](r *rand.Rand, low, high T) T {
	ratio := float64(high+1) / float64(low)
	return min(T(float64(low)*math.Pow(ratio, r.Float64())), high)
}
