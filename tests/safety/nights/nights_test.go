package nights

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var (
	sitesFlag = flag.String("sites", "", "the `FIRST-LAST` sites, instead of the sample")
	keepFlag  = flag.String("keep", "", "leave the files of the sites in this new `directory`")
)

const nightsPerSite = 6

func TestMain(m *testing.M) { harness.Main(m) }

// siteNumbers returns the sites to play. Site number n depends only on n and the seed.
func siteNumbers(t *testing.T, sample []int, nightly int) []int {
	first, last := 1, nightly
	switch {
	case *sitesFlag != "":
		if _, err := fmt.Sscanf(*sitesFlag, "%d-%d", &first, &last); err != nil {
			t.Fatalf("-sites %s: %v; use FIRST-LAST", *sitesFlag, err)
		}
	case !testrun.Nightly():
		return sample
	}
	var numbers []int
	for n := first; n <= last; n++ {
		numbers = append(numbers, n)
	}
	return numbers
}

// smallBSDSSite is the number of the first site with a small MAXARCH.
const smallBSDSSite = 24

func TestPlanCoversApply(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	checked := newTally(t, "JSON report", "plan", "text report", "verbose report", "markdown report", "html report",
		"history", "history deletions", "status", "summary", "resolved")
	var mu sync.Mutex
	counts := map[string]int{}
	t.Cleanup(func() {
		for _, kind := range nightKinds {
			t.Logf("%5d %s", counts[kind.name], kind.name)
			if counts[kind.name] == 0 && kind.name != "wrong" && *sitesFlag == "" {
				t.Errorf("the sample has no night of the kind %q", kind.name)
			}
		}
	})
	for _, number := range siteNumbers(t, []int{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, smallBSDSSite}, 200) {
		t.Run(fmt.Sprint(number), func(t *testing.T) {
			t.Parallel()
			r := testrun.Rand(number)
			s := newSite(t, drawDesign(number, r), r, checked)
			for i := range nightsPerSite {
				s.passDay(i)
				n := s.playNight()
				n.check()
				mu.Lock()
				for _, kind := range nightKinds {
					if kind.includes(n) {
						counts[kind.name]++
					}
				}
				mu.Unlock()
				if len(n.faults) > 0 {
					t.Fatalf("night %d: %s\n%s", i+1, strings.Join(n.faults, "\n"), n.text)
				}
				s.checkBooksOf(n)
				s.stopIfWrong(i + 1)
			}
			s.checkHistory()
			s.checkSummary()
			s.stopIfWrong(nightsPerSite)
		})
	}
}

// checkBooksOf compares the figures of a night under cron with its files.
func (s *site) checkBooksOf(n *night) {
	if !n.hasWaited {
		s.checkPlannedSize(n.plan, n.before)
	}
	if n.apply.Run.ID == "" { // there was nothing to save
		return
	}
	run := s.book(n.apply, n.before, n.after)
	s.checkJSON("JSON report", n.apply, run)
	s.checkPrunes(n.apply, run)
	s.checkReports(run)
	s.checkStatus()
}

// nightKinds are counted. Each night is of one of the first three kinds. The others show that the checks
// have had something to check.
var nightKinds = []struct {
	name     string
	includes func(*night) bool
}{
	{"exact", func(n *night) bool { return len(n.faults) == 0 && !n.hasMarks() }},
	{"bounded", func(n *night) bool { return len(n.faults) == 0 && n.hasMarks() }},
	{"wrong", func(n *night) bool { return len(n.faults) > 0 }},
	{"with a bound that must be useful", func(n *night) bool { return n.mustBeUseful }},
	{"with new copies", func(n *night) bool { return len(n.after.copies) > len(n.before.copies) }},
	{"on which copies were pruned", func(n *night) bool { return len(n.before.copies.without(n.after.copies)) > 0 }},
	{"on which MQ has removed marked extents", func(n *night) bool { return !n.isDeletedByMQHK() && n.removesMarked() }},
	{"on which marked archive logs were removed", func(n *night) bool { return n.kind == "zos" && n.removesMarked() }},
	{"on which a saved plan has removed marked segments hours later", func(n *night) bool { return n.hasWaited && n.removesMarked() }},
}

// A chore is work of the site's operators, some hours after the start of a day.
type chore struct {
	hour int
	do   func()
}

// chores returns the work of a day, in order. No operator records images.
func (s *site) chores(day int) []chore {
	var chores []chore
	switch {
	case day == 0:
		chores = append(chores, chore{12, func() { _, _ = s.mqhk("run") }}) // the first run, whatever it finds
	case s.hasHold && day == 2:
		chores = append(chores, chore{12, func() { _, _ = s.mqhk(s.holdCommand()...) }}) // a queue manager that removes extents itself causes a warning
	case s.hasNote && day == 1 && s.kind != "zos":
		chores = append(chores, chore{12, func() { _, _ = s.mqhk("note", "data-backup", "QM1", "weekly") }}) // likewise
	}
	if s.kind == "zos" { // with a spare one too, the structure backups of the last run are the oldest need
		backUp := func() { s.must("note", "pageset-backup", "QM1") }
		chores = append(chores, chore{22, backUp}, chore{24, backUp})
	}
	return chores
}

// passDay lets the day before a night pass.
func (s *site) passDay(day int) {
	hour := 0
	advanceTo := func(later int) {
		if later > hour {
			s.sim("advance", fmt.Sprint(later-hour, "h"))
		}
		hour = later
	}
	for _, c := range s.chores(day) {
		advanceTo(c.hour)
		c.do()
	}
	advanceTo(24)
	if s.isTight {
		s.tightenDisk()
	}
}

func (s *site) tightenDisk() {
	s.limitDisk(fmt.Sprint(oneOf(s.rand, 60, 150, 300, 600, 1200, 2500, 5000)))
}

func (s *site) holdCommand() []string {
	args := []string{"hold", "QM1", "--reason", "case", "--until", "40h"}
	if s.kind != "zos" && s.rand.IntN(2) == 0 {
		args = append(args, "--segment", pointsOf(s.status().QueueManagers[0]).current)
	}
	return args
}

// playNight makes a plan, and then an apply.
func (s *site) playNight() *night {
	n := &night{design: s.design, isSaved: s.savesPlans && s.rand.IntN(2) == 0}
	plan := []string{"plan", "--fail-on", "never"}
	apply := []string{"run", "--apply", "--format", "json"}
	if n.isSaved {
		plan = append(plan, "--policy", "nightly")
	}
	n.text = s.must(plan...)
	if n.isSaved {
		plan = append(plan, "-o", s.path("tonight.plan"))
		apply = append(apply, "--plan", s.path("tonight.plan"))
		defer os.Remove(s.path("tonight.plan"))
	}
	n.before = s.listFiles()
	output, _ := s.mqhk(append(plan, "--format", "json")...) // there may be nothing to save
	s.decode(output, &n.plan)
	if now := s.listFiles(); len(n.before.segments.without(now.segments)) > 0 {
		s.t.Fatal("the dry run has removed segments")
	}
	n.planned = s.status()
	if n.isSaved && !s.isTight && s.rand.IntN(2) == 0 {
		n.hasWaited = true
		wait := 5 * time.Hour
		if run := n.plan.Run; !run.PlanExpires.IsZero() { // by the real clock, unlike the estate's time
			wait = min(wait, run.PlanExpires.Sub(run.Started))
		}
		s.sim("advance", wait.String())
		n.before = s.listFiles()
	}

	if _, err := os.Stat(s.path("tonight.plan")); err == nil || !n.isSaved {
		output, _ = s.mqhk(apply...) // a finding may be critical; checkFailures looks for the other causes
		s.decode(output, &n.apply)
	}
	n.after = s.listFiles()
	n.applied = s.status()
	if s.isTight {
		s.limitDisk("none")
	}
	return n
}

// points names the segments of a queue manager's recovery points and of the end of its log, as the
// simulator knows them. The names sort in the order of the log.
type points struct{ restart, media, current string }

func pointsOf(m sim.ManagerStatus) points {
	switch {
	case m.Log != nil:
		return points{m.Log.Restart, m.Log.Media, m.Log.Current}
	case m.ZOS == nil:
		return points{m.Startup.Receiver, m.Media.Receiver, m.Attached}
	}
	return points{}
}

func backupTimes(m sim.ManagerStatus) (times []string) {
	if m.ZOS == nil {
		return nil
	}
	for _, structure := range m.ZOS.Structures {
		times = append(times, fmt.Sprint(structure.BackupTime))
	}
	return times
}
