package nights

import (
	"bytes"
	"encoding/json"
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

// kinds lists the platforms, with each LogManagement. Those on which mqhk itself deletes come twice.
var kinds = []string{"manual", "ibmi", "archive", "zos", "automatic", "manual", "ibmi"}

var bundledPolicies = []string{"conservative", "fast-startup", "aggressive"}

// design is what is drawn for a site. A number is 0 if the site lacks that setting.
type design struct {
	kind, policy string
	targets      []string
	depth        int // of a queue that keeps its messages, and so the size of the media images
	longUnits    float64

	hasStore, hasWindow, hasHold, hasNote, isTight, savesPlans bool

	hasShortGrace, hasSmallBSDS, hasAgent bool
	hasTrial                              bool // a further policy is in mode plan

	unsaved                                    string
	maxDeletes, maxPercent, keepNewest, margin int
	otherPolicy                                string // the settings of its task, if there is one
}

// drawDesign returns site number n. Any 21 consecutive numbers have each kind with each policy.
func drawDesign(n int, r *rand.Rand) design {
	oneIn := func(times int) bool { return r.IntN(times) == 0 }
	d := design{
		kind: kinds[n%len(kinds)], policy: bundledPolicies[n%len(bundledPolicies)], targets: []string{"QM1"},
		depth: oneOf(r, 3, 3, 30, 120), longUnits: oneOf(r, 0, 0, 0, 3.0),
		hasWindow: oneIn(4), hasHold: oneIn(4), hasNote: oneIn(5), isTight: oneIn(3), savesPlans: oneIn(3),
	}
	if oneIn(3) {
		d.maxDeletes = oneOf(r, 0, 2, 5)
		d.maxPercent = oneOf(r, 0, 0, 50, 90)
		d.keepNewest = oneOf(r, 0, 0, 4)
		d.margin = oneOf(r, 0, 0, 2)
	}
	if oneIn(5) {
		d.otherPolicy = oneOf(r, `recovery_window = "30h"`, "limits { max_deletes = 3 }", "# no further setting")
	}
	if d.kind == "zos" {
		d.isTight = false
		d.hasSmallBSDS = n/len(kinds)%4 == 3
		if d.hasSmallBSDS {
			d.depth = 30
		}
		return d
	}
	d.hasTrial = n%5 == 0
	d.hasShortGrace = n%4 < 2
	d.hasStore = d.policy != "conservative" || oneIn(2)
	if d.hasStore {
		d.unsaved = oneOf(r, "", "save", "delete")
	}
	if d.isTight && oneIn(2) {
		d.targets = append(d.targets, "QM2")
	}
	return d
}

func (d design) platform() string {
	if d.kind == "ibmi" || d.kind == "zos" {
		return d.kind
	}
	return "multiplatforms"
}

// maxArch returns the number of archive logs that a BSDS lists. A small one is enough for the backups that
// the site really takes, but not for those that the interval of its policy would take.
func (d design) maxArch() int {
	if d.hasSmallBSDS {
		return 80
	}
	return 1000
}

// A site is a simulated estate with a configuration, a state directory and a store.
type site struct {
	design
	t     *testing.T
	rand  *rand.Rand
	dir   string
	trace []string // what has been done, for the message of a failure

	linkDir string // see linkReceiver
	books   books
}

func newSite(t *testing.T, d design, r *rand.Rand, checked *tally) *site {
	s := &site{design: d, t: t, rand: r, dir: t.TempDir(), linkDir: t.TempDir(), books: newBooks(checked)}
	if *keepFlag != "" {
		s.dir = filepath.Join(*keepFlag, t.Name())
		s.linkDir = s.dir + ".links"
		s.check(os.MkdirAll(s.linkDir, 0o700))
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("%+v\n%s", d, strings.Join(s.trace, "\n"))
		}
	})
	for i, name := range d.targets {
		s.createTarget(name, i == 0)
	}
	if d.hasStore {
		s.check(os.Mkdir(s.path("vault"), 0o700))
		grace := `grace_period = "14d"`
		if d.hasShortGrace {
			grace = `grace_period = "1h"` // without one, no listing would see a copy that the same command prunes
		}
		s.configure("store.hcl", `store "vault" {`, `kind = "directory"`, `path = "../vault"`, `library = "QGPL"`, grace, "}")
	}
	s.writePolicies()
	s.startWorkload()
	return s
}

func (s *site) createTarget(name string, isFirst bool) {
	args := []string{"init", name, "--platform", s.platform(), "--system", "SYS1", "--configure"}
	switch s.kind {
	case "ibmi":
		args = append(args, "--threshold", "128KiB")
	case "zos":
		args = append(args, "--members", "QM01,QM02", "--backup-member", "QMBK", "--log-size", "64KiB", "--active-logs", "40",
			"--maxarch", fmt.Sprint(s.maxArch()), "--dsblock", "8KiB", "--smds-primary", "4MiB")
	default:
		args = append(args, "--pages", "64", "--primaries", "3", "--secondaries", oneOf(s.rand, "10", "60"), "--management", s.kind)
	}
	if isFirst {
		args = append(args, "--no-sync")
	}
	s.sim(args...)
	if isFirst && s.kind != "zos" && s.rand.IntN(3) == 0 {
		s.sim("fault", name, "old-diagnostics")
	}
}

func (s *site) writePolicies() {
	task := map[string]string{"ibmi": `"journal" "receivers"`, "multiplatforms": `"archive" "extents"`, "zos": `"archive" "archives"`}[s.platform()]
	var lines []string
	add := func(isSet bool, format string, args ...any) {
		if isSet {
			lines = append(lines, fmt.Sprintf(format, args...))
		}
	}
	add(true, "policy \"nightly\" {\nextends = %q\nmode = \"apply\"", s.policy)
	add(s.hasWindow, `recovery_window = "%dh"`, oneOf(s.rand, 12, 36))
	add(!s.hasWindow, `recovery_window = "0s"`)
	if s.hasAgent && s.kind == "zos" { // hourly runs would take most of the test's time
		add(true, "task \"cfbackup\" \"structures\" {\nschedule { cron = \"0 */6 * * *\" }\n}")
		add(true, "task \"smdsexpand\" \"data-sets\" {\nschedule { cron = \"0 3 * * *\" }\n}")
	}
	add(true, "task %s {", task)
	add(s.hasStore, `store = "vault"`)
	add(s.unsaved != "", "unsaved = %q", s.unsaved)
	add(s.keepNewest > 0, "keep_newest = %d", s.keepNewest)
	add(s.margin > 0, "margin = %d", s.margin)
	add(s.kind == "zos", `allow = ["delete-archive-logs", "migrate-archive-logs"]`)
	add(s.kind == "zos", "config {\npage_set_generations = 1\ndelete_copy = %d\n}", oneOf(s.rand, 0, 0, 0, 1))
	add(true, "limits {")
	add(s.maxDeletes > 0, "max_deletes = %d", s.maxDeletes)
	add(s.maxPercent > 0, "max_percent = %d", s.maxPercent)
	add(true, "}\n}\n}")
	if s.otherPolicy != "" {
		add(true, "policy \"other\" {\nmode = \"apply\"\nschedule { cron = \"0 4 * * *\" }\ntask %s {\ntargets = [\"%s/*\"]", task, s.platform())
		add(true, "unsaved = \"delete\"\n%s", s.otherPolicy)
		add(s.hasStore, "store = \"vault\"\nstrategy = %q", oneOf(s.rand, "conservative", "aggressive"))
		add(!s.hasStore, `strategy = "conservative"`)
		add(true, "}\n}")
	}
	if s.hasTrial {
		add(true, "policy \"trial\" {\nmode = \"plan\"\nschedule { cron = \"0 1 * * *\" }\ntask %s {\ntargets = [\"%s/*\"]", task, s.platform())
		add(true, "strategy = \"conservative\"\nunsaved = \"delete\"\n}\n}")
	}
	if s.kind == "zos" && s.policy != "conservative" { // their tasks for other platforms name a store
		s.check(os.Mkdir(s.path("vault"), 0o700))
		s.configure("store.hcl", `store "vault" {`, `kind = "directory"`, `path = "../vault"`, "}")
	}
	s.configure("policy.hcl", lines...)
}

// startWorkload starts applications that fill about eight segments a day. The bundled workloads
// would take far more time.
func (s *site) startWorkload() {
	hours := workload.Duration(6 * time.Hour)
	profile := workload.Profile{
		Name:     "nights",
		Messages: workload.Messages{Persistent: oneOf[float64](s.rand, 60, 200, 300)},
		Hours:    slices.Repeat([]float64{1}, 24),
		Weekend:  0.3,
		Sizes:    workload.Distribution{Min: 2000, Typical: 5000, Max: 9000},
		UnitSize: workload.Distribution{Min: 1, Typical: 1, Max: 3},
		Queues: []workload.Queue{
			{Name: "ORDERS", Share: 10, MeanWait: workload.Duration(time.Minute)},
			{Name: "REPORTS", Share: 1, MeanWait: hours, MinDepth: s.depth},
		},
		Long: workload.LongUnits{PerDay: s.longUnits, MeanDuration: hours, InDoubt: 0.3, MeanInDoubt: hours},
	}
	s.note("# a workload with %v messages a day", profile.Messages.Persistent)
	e, err := sim.Open(s.t.Context(), s.path("estate"))
	s.check(err)
	for _, name := range s.targets {
		s.check(e.SetWorkload(name, profile, s.rand.Uint64()))
	}
	s.check(e.Close(s.t.Context()))
}

// limitDisk gives the disk of the log so many KiB of free space, or "none" for no limit.
func (s *site) limitDisk(free string) {
	fault := "file-system"
	if s.kind == "ibmi" {
		fault = "asp"
	}
	s.sim("fault", "QM1", fault, free)
}

func (s *site) status() (status sim.Status) {
	s.decode(s.sim("status", "--format", "json"), &status)
	return status
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) configure(file string, lines ...string) {
	text := strings.Join(lines, "\n") + "\n"
	s.note(`printf '%s' >mqhk.d/%s`, strings.ReplaceAll(text, "\n", `\n`), file)
	harness.WriteFile(s.t, s.path("mqhk.d/"+file), text)
}

func (s *site) sim(args ...string) string {
	s.t.Helper()
	return s.must(append([]string{"sim", "--estate", s.path("estate")}, args...)...)
}

func (s *site) must(args ...string) string {
	s.t.Helper()
	output, err := s.mqhk(args...)
	s.check(err)
	return output
}

func (s *site) mqhk(args ...string) (string, error) {
	args = append([]string{"--config", s.path("mqhk.d"), "--state", s.path("state")}, args...)
	line, _ := shell.Line(args...) // all arguments are printable
	line = strings.ReplaceAll(line, s.dir+string(filepath.Separator), "")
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

func (s *site) decode(text string, value any) {
	s.t.Helper()
	s.check(json.Unmarshal([]byte(text), value))
}

func (s *site) check(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// oneOf draws one of the values. Repeat a value to make it more likely.
func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }
