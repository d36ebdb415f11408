package contract

import (
	"fmt"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// scenario is a simulated system and a task that changes it.
type scenario struct {
	name        string
	setup       []string // mqhk commands, with "|" between the arguments
	target      string   // the target's block, without its connection and closing brace
	store       string   // the settings of the store, without its path
	task        string
	actions     []string // the methods of connect.Writer that the task uses
	connections []string // the connections to compare with "sim"; the last one is remote
	restores    bool     // the task deletes segments that media recovery needs
}

const (
	multiplatformsTarget = "queue_manager \"QM1\" {\nplatform = \"multiplatforms\""
	groupTarget          = "sharing_group \"QSG1\" {\nmembers = [\"QM01\", \"QMBK\"]\nbackup_queue_manager = \"QMBK\""
	directoryStore       = `kind = "directory"`
)

func task(plugin, strategy, settings string) string {
	return fmt.Sprintf("task %q \"t\" {\ntargets = [\"*/*\"]\nstrategy = %q\n%s\n}", plugin, strategy, settings)
}

func multiplatformsSetup(management string) []string {
	return []string{
		"sim|init|QM1|--platform=multiplatforms|--pages=64|--primaries=10|--no-sync|--management=" + management,
		"sim|workload|QM1|office|--seed=7", "sim|advance|80m", "sim|workload|QM1|stop",
	}
}

func groupSetup(then ...string) []string {
	setup := []string{"sim|init|QSG1|--platform=zos|--members=QM01|--backup-member=QMBK|--active-logs=3|--log-size=256KiB|--no-sync"}
	for range 6 {
		setup = append(setup, "sim|mqsc|QM01|ARCHIVE LOG", "sim|advance|15m")
	}
	return append(setup, then...)
}

func scenarios() []scenario {
	const (
		save   = "store = \"vault\"\nunsaved = \"save\"\n"
		images = "config {\nrecord_images = true\n}"
	)
	backedUp := groupSetup("sim|mqsc|QMBK|BACKUP CFSTRUCT(*)", "sim|advance|15m", "note|pageset-backup|QSG1|tape 1")
	journal := []string{"sim|init|QM1|--threshold=256KiB|--no-sync", "sim|workload|QM1|office|--seed=7", "sim|advance|2h", "sim|workload|QM1|stop"}
	const ibmiTarget, saveFileStore = "queue_manager \"QM1\" {\nplatform = \"ibmi\"", "kind = \"directory\"\nlibrary = \"QGPL\""
	return []scenario{
		{name: "extents", setup: multiplatformsSetup("manual"), target: multiplatformsTarget, store: directoryStore,
			task: task("archive", "conservative", save+images), actions: []string{"Do", "Save", "Remove"}, connections: []string{"local", "ssh"}},
		{name: "restored extents", setup: multiplatformsSetup("manual"), target: multiplatformsTarget, store: directoryStore,
			task: task("archive", "fast-startup", save), restores: true, connections: []string{"local", "ssh"}},
		{name: "managed extents", setup: multiplatformsSetup("archive"), target: multiplatformsTarget, store: directoryStore,
			task: task("archive", "conservative", save), actions: []string{"MarkArchived"}, connections: []string{"local", "ssh"}},
		{name: "receivers", setup: journal, target: ibmiTarget, store: saveFileStore,
			task: task("journal", "conservative", save+images), actions: []string{"Do", "Save", "Remove"}, connections: []string{"ssh"}},
		{name: "restored receivers", setup: journal, target: ibmiTarget, store: saveFileStore,
			task: task("journal", "aggressive", save), restores: true, connections: []string{"ssh"}},
		{name: "structure backups", setup: groupSetup(), target: groupTarget, store: directoryStore,
			task: task("cfbackup", "conservative", "config {\nbackup_window = \"03:00-03:01\"\n}"), actions: []string{"Do"}, connections: []string{"mqweb+zosmf", "mqweb-ltpa", "mqweb"}},
		{name: "deleted archive logs", setup: backedUp, target: groupTarget, store: directoryStore,
			task: task("archive", "conservative", `allow = ["delete-archive-logs"]`), actions: []string{"Remove"}, connections: []string{"mqweb+zosmf"}},
		{name: "migrated archive logs", setup: backedUp, target: groupTarget, store: directoryStore,
			task: task("archive", "fast-startup", `allow = ["migrate-archive-logs"]`), actions: []string{"Migrate"}, connections: []string{"mqweb+zosmf"}},
	}
}

// decisions is the part of a plan that must not depend on the connection.
type decisions struct {
	Error    string
	Segments []record.Segment
	Recovery record.Recovery
	Actions  []string
	Warnings []string
}

// ignoredFindings depend on the connection. Connections "local" and "ssh" compare the age of
// extents with the real clock.
var ignoredFindings = []finding.Code{finding.RestartPointNotMoving, finding.MediaPointNotMoving, finding.RecoveryPointPinned}

func decisionsOf(plan record.Target) decisions {
	d := decisions{Error: plan.Error, Segments: plan.Segments, Recovery: plan.Recovery, Actions: describeActions(plan)}
	for _, f := range plan.Findings {
		if f.Severity != finding.Info && !slices.Contains(ignoredFindings, f.Code) {
			d.Warnings = append(d.Warnings, string(f.Code)+": "+f.Message)
		}
	}
	return d
}

var restoreAll = service.RestoreRequest{Target: "QM1", Needed: true}

// outcome is what a scenario produces through one connection.
type outcome struct {
	Plan                decisions
	Applied             []string
	State, AfterRestore state
}

// uncutRun is a scenario's run through one connection, with the traffic of each step.
type uncutRun struct {
	outcome
	connection    string
	before        state
	plan, restore traffic
	calls         map[string][]traffic // of the apply, by action
}

func (s *system) runScenario(t *testing.T, connection string) (o uncutRun) {
	t.Helper()
	s.reset(t)
	before, c := s.observe(t), s.connect(t, connection)
	o.connection, o.before = connection, before
	o.Plan = decisionsOf(c.plan(t))
	o.plan = trafficSince(c.proxy, traffic{})
	if diff := cmp.Diff(before, s.observe(t)); diff != "" {
		t.Errorf("planning changed the system:\n%s", diff)
	}
	if c.https != nil {
		for _, request := range c.https.Requests() {
			if request.Changes {
				t.Errorf("planning sent %+v", request)
			}
		}
	}
	var rec record.Record
	if c.proxy == nil {
		rec = c.apply(t, nil)
	} else {
		rec, o.calls = c.applyWithCut(t, cut{})
	}
	o.Applied, o.State = describeActions(rec.Targets[0]), s.observe(t)
	isUnfinished := func(a record.Action) bool { return a.Outcome != "done" }
	if rec.Run.Outcome != record.Done || slices.ContainsFunc(rec.Targets[0].Actions, isUnfinished) || cmp.Equal(before, o.State) {
		t.Fatalf("the run failed or changed nothing:\n%s", describeRun(rec))
	}
	if s.restores {
		start := trafficSince(c.proxy, traffic{})
		restored, err := c.Restore(t.Context(), restoreAll)
		must(t, err)
		o.restore = trafficSince(c.proxy, start)
		if o.AfterRestore = s.observe(t); len(restored) == 0 || o.AfterRestore.Readiness.MediaRecovery.State != "immediate" {
			t.Fatalf("after restoring %d segments: %+v", len(restored), o.AfterRestore)
		}
	}
	c.disconnect(t)
	return o
}

// alwaysCut are the scenarios that an ordinary run cuts too: a delete on each platform.
var alwaysCut = []string{"extents", "receivers", "deleted archive logs"}

// The same system yields the same plan, and the same state after apply and restore, through
// every connection. The remote connection is then cut; see cuts_linux_test.go.
func TestConnectionContract(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for i, s := range scenarios() {
		t.Run(s.name, func(t *testing.T) {
			t.Parallel()
			sys := newSystem(t, s)
			want := sys.runScenario(t, "sim")
			var otherTools []string
			if s.target == multiplatformsTarget && (testrun.Nightly() || s.restores) {
				otherTools = testrun.Pick([]string{"ssh aix"}, []string{"ssh aix", "ssh posix", "ssh busybox", "remote-prefix"})
			}
			for position, connection := range slices.Concat(s.connections, otherTools) {
				t.Run(connection, func(t *testing.T) {
					got := sys.runScenario(t, connection)
					if diff := cmp.Diff(want.outcome, got.outcome); diff != "" {
						t.Fatalf("-sim +%s:\n%s", connection, diff)
					}
					if position >= len(s.connections)-1 && (testrun.Nightly() || slices.Contains(alwaysCut, s.name)) {
						sys.checkCuts(t, got, i)
					}
				})
			}
		})
	}
}
