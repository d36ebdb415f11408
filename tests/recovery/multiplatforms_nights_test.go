package recovery

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// Each policy is applied once per simulated night to a busy simulated Multiplatforms
// queue manager, for a few nights normally and for thirty in the nightly CI run. After
// each apply, both a restart after a crash and the media recovery of all queues must
// bring back every committed persistent message. Under the policy "conservative" the log
// on the system must be enough; under the others, extents may be restored from the
// store. "fast-startup" records no media images here, so that this is necessary.
func TestMultiplatformsNights(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for _, policy := range []string{"conservative", "fast-startup", "aggressive"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			nights := testrun.Pick(4, 30)
			fixture := newMultiplatformsNightsTest(t, policy)
			for night := range nights {
				fixture.simulateDay(night)
				fixture.apply(night)
				fixture.checkRestart()
				fixture.checkMediaRecovery()
			}
			fixture.checkTotals()
		})
	}
}

// multiplatformsNightsTest is the state of TestMultiplatformsNights for one policy.
type multiplatformsNightsTest struct {
	*testing.T
	policy         string
	dir            string
	estate         string
	random         *rand.Rand
	deletedExtents int
	restoreCount   int // media recoveries that needed a restore
}

func newMultiplatformsNightsTest(t *testing.T, policy string) *multiplatformsNightsTest {
	n := &multiplatformsNightsTest{T: t, policy: policy, dir: t.TempDir(), random: rand.New(rand.NewPCG(1, uint64(len(policy))))}
	n.estate = filepath.Join(n.dir, "estate")
	n.mqhk("sim", "init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--secondaries", "10",
		"--zone", "Europe/Berlin", "--no-sync", "--configure")
	store := "store \"vault\" {\n  kind = \"directory\"\n  path = \"../vault\"\n  same_filesystem = true\n}\n"
	if policy == "fast-startup" { // in mode apply, it would also constrain the others
		store += harness.WithoutImages(policy)
	} else {
		store += harness.ZeroWindow
	}
	if err := os.WriteFile(filepath.Join(n.dir, "mqhk.d", "store.hcl"), []byte(store), 0o600); err != nil {
		t.Fatal(err)
	}
	profile, err := workload.BundledProfile("office")
	if err != nil {
		t.Fatal(err)
	}
	profile.Messages.Persistent, profile.Messages.NonPersistent = 1200, 100
	n.withEstate(func(e *sim.Estate) error { return e.SetWorkload("QM1", profile, 7) }) // 7 is the random seed
	return n
}

// withDirs adds the flags for the test's directories to a command line.
func (n *multiplatformsNightsTest) withDirs(args ...string) []string {
	switch args[0] {
	case "sim":
		args = append([]string{"sim", "--estate", n.estate}, args[1:]...)
	default:
		args = append(args, "--state", filepath.Join(n.dir, "state"))
	}
	return append([]string{"--log-level", "error", "--config", filepath.Join(n.dir, "mqhk.d")}, args...)
}

// mqhk runs a command line and fails the test if it fails.
func (n *multiplatformsNightsTest) mqhk(args ...string) string {
	n.Helper()
	return harness.Run(n.T, n.withDirs(args...)...)
}

// control runs an IBM MQ control command, such as strmqm, on the simulator and returns
// its output and exit code.
func (n *multiplatformsNightsTest) control(argv ...string) (string, int) {
	n.Helper()
	var out bytes.Buffer
	code := harness.Execute(n.withDirs(append([]string{"sim", "control", "--"}, argv...)...), &out, &out)
	return out.String(), code
}

// mustControl runs a control command and fails the test if it fails.
func (n *multiplatformsNightsTest) mustControl(argv ...string) {
	n.Helper()
	if out, code := n.control(argv...); code != 0 {
		n.Fatalf("%q: exit code %d: %s", argv, code, out)
	}
}

// WithEstate opens the estate, calls fn and closes it.
func (n *multiplatformsNightsTest) withEstate(fn func(*sim.Estate) error) {
	n.Helper()
	e, err := sim.Open(n.Context(), n.estate)
	if err != nil {
		n.Fatal(err)
	}
	if err := fn(e); err != nil {
		n.Fatal(err)
	}
	if err := e.Close(n.Context()); err != nil {
		n.Fatal(err)
	}
}

// simulateDay advances the clock by one day, with at most one random event. Media images
// are recorded (rcdmqimg) only every third night, so that media recovery needs older
// extents than a restart does.
func (n *multiplatformsNightsTest) simulateDay(night int) {
	hours := 1 + n.random.IntN(22)
	n.mqhk("sim", "advance", fmt.Sprintf("%dh", hours))
	switch n.random.IntN(5) {
	case 0: // leave a unit of work (transaction) open
		n.mqhk("sim", "fault", "QM1", "open-unit", "ORDERS.IN")
	case 1: // leave a unit of work in doubt
		n.mqhk("sim", "fault", "QM1", "open-unit", "ORDERS.OUT", "prepared")
	case 2: // restart the queue manager
		n.mustControl("endmqm", "-i", "QM1")
		n.mustControl("strmqm", "QM1")
	case 3: // start a new extent
		n.mqhk("sim", "mqsc", "QM1", "RESET QMGR TYPE(ADVANCELOG)")
	}
	n.mqhk("sim", "advance", fmt.Sprintf("%dh", 24-hours))
	if night%3 == 2 {
		n.mustControl("rcdmqimg", "-m", "QM1", "-t", "all", "*")
		n.mqhk("sim", "advance", "10m")
	}
}

// apply applies the policy and checks which extents it deleted.
func (n *multiplatformsNightsTest) apply(night int) {
	before := n.extents()
	wantCode := 0
	if night == 0 {
		wantCode = harness.ExitCritical // the first run on a target is only a dry run, which may be reported as critical
	}
	var out, stderr bytes.Buffer
	code := harness.Execute(n.withDirs("run", "--policy", n.policy, "--apply"), &out, &stderr)
	if code != wantCode && !(night == 0 && code == 0) {
		n.Fatalf("night %d: exit %d: %s\n%s", night, code, stderr.String(), out.String())
	}
	after := n.extents()
	deleted := slices.DeleteFunc(slices.Clone(before), func(name string) bool { return slices.Contains(after, name) })
	n.deletedExtents += len(deleted)
	n.checkNotNeeded(deleted)
}

// checkNotNeeded checks that the deleted extents are older than the current extent
// (CurrLog) and than the oldest extents that a restart (RecLog) and media recovery
// (MediaLog) need. The policy "fast-startup" may move the extents for media recovery to
// the store.
func (n *multiplatformsNightsTest) checkNotNeeded(deleted []string) {
	n.withEstate(func(e *sim.Estate) error {
		status := e.MultiManager("QM1").LogStatus()
		recoveryPoints := []string{status.Restart, status.Current}
		if n.policy == "conservative" {
			recoveryPoints = append(recoveryPoints, status.Media)
		}
		for _, name := range deleted {
			_, number, err := mq.ParseExtent(name)
			if err != nil {
				return err
			}
			for _, needed := range recoveryPoints {
				if _, from, err := mq.ParseExtent(needed); err != nil || mq.ExtentDistance(from, number) >= 0 {
					n.Errorf("%s was deleted although %s is needed", name, needed)
				}
			}
		}
		return nil
	})
}

// extents returns the names of the extents on the system.
func (n *multiplatformsNightsTest) extents() []string {
	names, err := filepath.Glob(filepath.Join(n.estate, "systems", "SYS1", "var", "mqm", "log", "QM1", "active", "S*.LOG"))
	if err != nil {
		n.Fatal(err)
	}
	for i := range names {
		names[i] = filepath.Base(names[i])
	}
	return names
}

// checkRestart crashes the queue manager and checks that a restart recovers all messages.
func (n *multiplatformsNightsTest) checkRestart() {
	before := n.committedMessages()
	n.mqhk("sim", "fault", "QM1", "crash")
	n.mustControl("strmqm", "QM1")
	if diff := cmp.Diff(before, n.committedMessages()); diff != "" {
		n.Fatalf("before the crash (-) and after the restart (+):\n%s", diff)
	}
}

// checkMediaRecovery damages and re-creates every queue, and checks the messages. If an
// extent is missing (AMQ6767), it is restored from the store.
func (n *multiplatformsNightsTest) checkMediaRecovery() {
	before := n.committedMessages()
	for _, queue := range slices.Sorted(maps.Keys(before)) {
		n.mqhk("sim", "fault", "QM1", "damage", queue)
	}
	recreate := []string{"rcrmqobj", "-m", "QM1", "-t", "qlocal", "*"}
	out, code := n.control(recreate...)
	if code != 0 && n.policy != "conservative" && strings.Contains(out, "AMQ6767") {
		n.restoreCount++
		n.mqhk("archive", "restore", "QM1", "--for", "media", "--until", "1h")
		out, code = n.control(recreate...)
	}
	if code != 0 {
		n.Fatalf("exit code %d: %s", code, out)
	}
	if diff := cmp.Diff(before, n.committedMessages()); diff != "" {
		n.Fatalf("before the damage (-) and re-created (+):\n%s", diff)
	}
}

// committedMessages returns the committed persistent messages of each application queue.
// It first backs out (rolls back) open units of work, as a restart would, and commits
// those that are in doubt.
func (n *multiplatformsNightsTest) committedMessages() map[string][]string {
	all := map[string][]string{}
	n.withEstate(func(e *sim.Estate) error {
		qm := e.MultiManager("QM1").Engine()
		for _, unit := range qm.Units() {
			end := unit.Backout
			if unit.Prepared {
				end = unit.Commit
			}
			if err := end(); err != nil {
				return err
			}
		}
		for _, q := range qm.Objects() {
			if q.Kind != engine.Queue || strings.HasPrefix(q.Name, "SYSTEM.") {
				continue
			}
			messages, err := qm.Committed(q.Name)
			if err != nil {
				return err
			}
			all[q.Name] = []string{}
			for _, msg := range messages {
				all[q.Name] = append(all[q.Name], fmt.Sprintf("%s %s", msg.PutTime.Format(time.RFC3339Nano), msg.Body))
			}
		}
		return nil
	})
	return all
}

// checkTotals checks that the test exercised deletion and restore as intended.
func (n *multiplatformsNightsTest) checkTotals() {
	switch {
	case n.deletedExtents < testrun.Pick(25, 50):
		n.Errorf("only %d extents were ever deleted", n.deletedExtents)
	case n.policy == "fast-startup" && n.restoreCount == 0:
		n.Error("no media recovery needed a restore, so restoring was not tested")
	}
	n.Logf("%d extents deleted, %d media recoveries needed a restore, %d extents left", n.deletedExtents, n.restoreCount, len(n.extents()))
}
