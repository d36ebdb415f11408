package recovery

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/daemon"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// The agent applies each bundled policy to a simulated z/OS queue-sharing group for one
// or two simulated nights (thirty in the nightly test run). Then the structure APP1
// fails, and RECOVER CFSTRUCT must bring back exactly the persistent messages.
func TestZOSNights(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for _, want := range []struct {
		policy         string
		nights         int           // in a normal test run; kept low, because each structure backup costs about 0.3 CPU seconds
		backupInterval time.Duration // between backups of the structure APP1
		altersSMDS     bool          // whether the policy lets a full SMDS expand
		removeCommand  string        // the command that removes unneeded archive logs; HMIGRATE moves them to cheaper storage
		generations    int           // number of recent page set backups whose archive logs are kept
	}{
		{policy: "conservative", nights: 1, backupInterval: time.Hour, removeCommand: "DELETE", generations: 2},
		{policy: "fast-startup", nights: 1, backupInterval: 30 * time.Minute, altersSMDS: true, removeCommand: "HMIGRATE", generations: 2},
		{policy: "aggressive", nights: 2, backupInterval: 12 * time.Hour, removeCommand: "DELETE", generations: 1},
	} {
		t.Run(want.policy, func(t *testing.T) {
			t.Parallel()
			fixture := newZOSNightsTest(t, want.policy)
			fixture.runAgent(testrun.Pick(want.nights, 30))
			fixture.checkBackups(want.backupInterval)
			if altered := len(fixture.commandsWithPrefix("ALTER SMDS")) > 0; altered != want.altersSMDS {
				t.Errorf("ALTER SMDS was run: %t, want %t", altered, want.altersSMDS)
			}
			fixture.checkArchiveLogs(want.removeCommand, want.generations)
			fixture.failAndRecover()
		})
	}
}

// zosNightsTest is the state of TestZOSNights for one policy.
type zosNightsTest struct {
	*testing.T
	dir     string    // holds the configuration, the agent's state and the estate
	estate  string    // directory of the simulated systems
	start   time.Time // simulated time, as is end
	end     time.Time
	profile workload.Profile
	done    []doneCommand
	// archivesAtBackup is the number of archive logs of QM01 at each page set backup.
	archivesAtBackup []int
}

// doneCommand is a command that the agent ran successfully on a member of the group.
type doneCommand struct {
	at           time.Time
	member, text string
}

// largeQueue is the queue whose large messages fill the SMDS.
const largeQueue = "LARGE"

// newZOSNightsTest creates the group QSG1 with a light workload. Applications use the
// members QM01 and QM02, and the member QMBK takes the backups. The configuration is a
// copy of the bundled policy that is changed to apply its plans and to allow the removal
// of archive logs.
func newZOSNightsTest(t *testing.T, policy string) *zosNightsTest {
	fixture := &zosNightsTest{T: t, dir: t.TempDir(), start: time.Date(2026, 1, 5, 18, 40, 0, 0, time.UTC)}
	fixture.estate = filepath.Join(fixture.dir, "estate")
	fixture.sim("init", "QSG1", "--platform", "zos", "--members", "QM01,QM02", "--backup-member", "QMBK", "--configure", "--no-sync",
		"--zone", "UTC", "--start", fixture.start.Format("2006-01-02T15:04:05"), "--log-size", "64KiB", "--active-logs", "36", "--maxarch", "1000",
		"--dsblock", "8KiB", "--smds-primary", "1MiB")
	fixture.sim("mqsc", "QM01", "ALTER CFSTRUCT(APP1) DSEXPAND(NO)") // a full SMDS does not expand unless the agent allows it

	source, _ := policies.BundledSource(policy)
	for _, edit := range [][2]string{
		{`policy "` + policy + `"`, `policy "site"`},
		{`= "plan"`, `= "apply"`},
		{`page_set_generations = 0`, `page_set_generations = 1`},
		{`task "archive" "archives" {`, `task "archive" "archives" {
    allow = ["delete", "archive", "alert", "delete-archive-logs", "migrate-archive-logs"]`},
	} {
		if !strings.Contains(source, edit[0]) {
			t.Fatalf("policy %s does not contain %s", policy, edit[0])
		}
		source = strings.ReplaceAll(source, edit[0], edit[1])
	}
	if !testrun.Nightly() { // check the data sets only at 19:00 and 20:00 instead of hourly, to save time
		source = regexp.MustCompile(`(?s)(task "smdsexpand".*?cron += ")0 \*`).ReplaceAllString(source, "${1}0 19,20")
	}
	harness.WriteFile(t, filepath.Join(fixture.dir, "mqhk.d", "policy.hcl"), source)

	var err error
	if fixture.profile, err = workload.BundledProfile("quiet"); err != nil {
		t.Fatal(err)
	}
	fixture.profile.Messages = workload.Messages{Persistent: testrun.Pick(5000.0, 1200.0), NonPersistent: 200}
	// The message rate is the same at every hour and on every day, and there are no
	// long-running units of work.
	fixture.profile.Weekend = 1
	fixture.profile.Hours = slices.Repeat([]float64{1}, 24)
	fixture.profile.Long = workload.LongUnits{}
	fixture.profile.Sizes.Typical = 1000
	// One queue always holds some messages, so that there is something to recover.
	reports := &fixture.profile.Queues[2]
	reports.MinDepth, reports.MeanWait = 10, workload.Duration(time.Minute)
	fixture.withEstate(func(e *sim.Estate) error { return e.SetWorkload("QSG1", fixture.profile, 7) }) // 7 is the random seed
	return fixture
}

func (n *zosNightsTest) mqhk(args ...string) string {
	n.Helper()
	return harness.Run(n.T, append([]string{"--config", filepath.Join(n.dir, "mqhk.d"), "--state", filepath.Join(n.dir, "state")}, args...)...)
}

func (n *zosNightsTest) sim(args ...string) string {
	n.Helper()
	return n.mqhk(append([]string{"sim", "--estate", n.estate}, args...)...)
}

func (n *zosNightsTest) withEstate(do func(*sim.Estate) error) {
	n.Helper()
	if err := mqhktest.UpdateEstate(n.Context(), mqhktest.NewApp(), n.estate, do); err != nil {
		n.Fatal(err)
	}
}

// runAgent runs the agent until shortly after the last night's archive task. Meanwhile,
// external jobs back up the page sets several times a day, and on the first evening they
// keep the SMDS of QM01 over 80% full for two hours.
func (n *zosNightsTest) runAgent(nights int) {
	n.end = n.start.AddDate(0, 0, nights-1).Add(7*time.Hour + 45*time.Minute) // 02:25
	simulation := mqhktest.AgentSimulation{App: mqhktest.NewApp(), Estate: n.estate, Until: n.end, OnRun: n.collectRun}
	addJob := func(after time.Duration, do func()) {
		simulation.Jobs = append(simulation.Jobs, mqhktest.ExternalJob{At: n.start.Add(after), Run: func(context.Context) error { do(); return nil }})
	}
	addJob(time.Minute, n.fillDataSet)
	addJob(5*time.Minute, n.backUpPageSets)
	addJob(2*time.Hour, func() { n.sim("fault", "QSG1", "drain", largeQueue) })
	firstRepeat := testrun.Pick(3*time.Hour, 6*time.Hour) + 5*time.Minute // the second values apply in the nightly test run
	backupInterval := testrun.Pick(3*time.Hour, 12*time.Hour)
	for after := firstRepeat; n.start.Add(after).Before(n.end); after += backupInterval {
		addJob(after, n.backUpPageSets)
	}
	simulation.App.ConfigPath, simulation.App.StateDir = filepath.Join(n.dir, "mqhk.d"), filepath.Join(n.dir, "state")
	if err := simulation.Run(n.Context()); err != nil {
		n.Fatal(err)
	}
}

// fillDataSet puts large messages until the shared message data set (SMDS) of QM01 is 82%
// full.
func (n *zosNightsTest) fillDataSet() {
	n.withEstate(func(e *sim.Estate) error {
		err := e.Group("QSG1").Connect("QSG1").Define(n.Context(), largeQueue)
		for err == nil && e.Group("QSG1").Status().Structures[0].DataSets[0].PercentUsed < 82 {
			err = e.Group("QSG1").Connect("QM01").Put(n.Context(), largeQueue, engine.Message{Body: make([]byte, 70<<10)})
		}
		return err
	})
}

// backUpPageSets records a page set backup with "mqhk note", as a backup job would.
func (n *zosNightsTest) backUpPageSets() {
	n.sim("mqsc", "QMBK", "ARCHIVE LOG") // takes a checkpoint, so that each backup is recorded with a different log position (RBA)
	harness.RunNote(n.T, "--config", filepath.Join(n.dir, "mqhk.d"), "--state", filepath.Join(n.dir, "state"), "note", "pageset-backup", "QSG1")
	n.withEstate(func(e *sim.Estate) error {
		n.archivesAtBackup = append(n.archivesAtBackup, e.Group("QSG1").Status().Members[0].Archives)
		return nil
	})
}

// collectRun adds the commands of a run to n.done, and returns an error if the run did
// not succeed. It ignores the first run on the target, which is a dry run.
func (n *zosNightsTest) collectRun(scheduled daemon.ScheduledRun, record record.Record) error {
	if err := mqhktest.CheckRun(record); err != nil {
		return err
	}
	isFirstRun := func(f finding.Finding) bool { return f.Code == finding.FirstRun }
	if t := record.Targets[0]; !slices.ContainsFunc(t.Findings, isFirstRun) {
		for _, a := range t.Actions {
			if a.Outcome == sdk.Done {
				n.done = append(n.done, doneCommand{scheduled.At, a.QueueManager, a.Command})
			}
		}
	}
	return nil
}

func (n *zosNightsTest) commandsWithPrefix(prefix string) []doneCommand {
	return slices.DeleteFunc(slices.Clone(n.done), func(c doneCommand) bool { return !strings.HasPrefix(c.text, prefix) })
}

// checkBackups checks that the structure APP1 was backed up on the member QMBK at every
// interval.
func (n *zosNightsTest) checkBackups(interval time.Duration) {
	backups := n.commandsWithPrefix("BACKUP CFSTRUCT(APP1)")
	if due := int(n.end.Sub(n.start) / interval); len(backups) < max(due-1, 1) { // the first run is a dry run
		n.Fatalf("%d backups, want about %d", len(backups), due)
	}
	for i, b := range backups {
		if b.member != "QMBK" || i > 0 && b.at.Sub(backups[i-1].at) != interval {
			n.Fatalf("backup %d of %v is not on QMBK, %s after the previous one", i, backups, interval)
		}
	}
}

// archiveOfQM01 matches the quoted name of an archive log of QM01, which ends in, for
// example, .A0000012. The second submatch is that number; archive logs are numbered
// consecutively.
var archiveOfQM01 = lazyregexp.New(`'(\S*QM01\S*\.A(\d{7}))'`)

// checkArchiveLogs checks that the archive logs of QM01 were removed with the given
// command, and only those older than the page set backups that the policy keeps.
// generations is the number of those backups.
func (n *zosNightsTest) checkArchiveLogs(command string, generations int) {
	removed := n.commandsWithPrefix(command)
	if all := len(n.commandsWithPrefix("DELETE")) + len(n.commandsWithPrefix("HMIGRATE")); all != len(removed) {
		n.Errorf("%d of %d archive logs were not removed with %s", all-len(removed), all, command)
	}
	newestRemoved := 0
	for _, c := range removed {
		if m := archiveOfQM01.FindStringSubmatch(c.text); m != nil {
			number, _ := strconv.Atoi(m[2])
			newestRemoved = max(newestRemoved, number)
		}
	}
	// The newest removed log must lie between the oldest kept page set backup and the
	// backup before it.
	archivesAt := append([]int{0}, n.archivesAtBackup...)
	oldestKept := len(archivesAt) - generations
	if newestRemoved <= archivesAt[oldestKept-1] || newestRemoved > archivesAt[oldestKept] {
		n.Errorf("archive logs were removed up to number %d, want between %d and %d; page set backups were at %v",
			newestRemoved, archivesAt[oldestKept-1], archivesAt[oldestKept], n.archivesAtBackup)
	}
	n.Logf("%d backups of APP1, %d archive logs removed", len(n.commandsWithPrefix("BACKUP CFSTRUCT(APP1)")), len(removed))
}

// failAndRecover makes the structure APP1 fail and checks that RECOVER CFSTRUCT brings
// back the persistent messages and no others.
func (n *zosNightsTest) failAndRecover() {
	browse := func(persistentOnly bool) (all []string) {
		n.withEstate(func(e *sim.Estate) error {
			for _, q := range n.profile.Queues {
				messages, err := e.Group("QSG1").Connect("QSG1").Browse(q.Name)
				if err != nil {
					return err
				}
				for _, m := range messages {
					if m.Persistent || !persistentOnly {
						all = append(all, fmt.Sprintf("%s %d %x", q.Name, m.Sequence, m.Body))
					}
				}
			}
			return nil
		})
		return all
	}
	n.withEstate(func(e *sim.Estate) error {
		return e.Group("QSG1").Connect("QM02").Put(n.Context(), n.profile.Queues[0].Name, engine.Message{Body: []byte("nonpersistent")})
	})
	const persistentOnly, allMessages = true, false
	want := browse(persistentOnly)
	n.sim("fault", "QSG1", "fail-structure", "APP1")
	n.sim("mqsc", "QMBK", "RECOVER CFSTRUCT(APP1)")
	if got := browse(allMessages); len(want) == 0 || !slices.Equal(got, want) {
		n.Errorf("the %d messages after RECOVER are not the %d persistent ones before the failure", len(got), len(want))
	}
}
