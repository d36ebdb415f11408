package cfbackup

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// simGroup is the simulated queue-sharing group QSG1. Its members QM01 and QM02 run the
// applications, and QMBK is reserved for structure backups.
type simGroup struct {
	*sim.Estate
	t   *testing.T
	dir string
}

func newSimGroup(t *testing.T, spec zossim.Spec) simGroup {
	t.Helper()
	g := simGroup{t: t, dir: t.TempDir()}
	var err error
	// Daylight saving time starts during the first night.
	g.Estate, err = sim.Create(t.Context(), g.dir, sim.Settings{Zone: "Europe/Berlin", Start: time.Date(2026, time.March, 28, 16, 0, 0, 0, time.UTC), NoSync: true})
	g.must(err)
	t.Cleanup(g.Abandon)
	spec.Name, spec.Members, spec.BackupMember = "QSG1", []string{"QM01", "QM02"}, "QMBK"
	g.must(g.Add(t.Context(), sim.ZOS{Spec: spec}))
	return g
}

func (g simGroup) must(err error) {
	g.t.Helper()
	if err != nil {
		g.t.Fatal(err)
	}
}

// Query passes queries to the simulator. Queries for the agent's ledger get an empty
// response.
func (g simGroup) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() {
		return mq.Response{}, nil
	}
	return g.Estate.Query(ctx, q)
}

func (g simGroup) advance(d time.Duration) {
	g.t.Helper()
	_, err := g.Advance(g.t.Context(), d, nil)
	g.must(err)
}

func (g simGroup) injectFault(target, name string, args ...string) {
	g.t.Helper()
	_, err := g.InjectFault(g.t.Context(), target, name, args...)
	g.must(err)
}

// runMQSC issues a command and reports whether it succeeded.
func (g simGroup) runMQSC(member, format string, args ...any) bool {
	g.t.Helper()
	result, err := g.Group("QSG1").MQSC(member, fmt.Sprintf(format, args...))
	g.must(err)
	return result.OK
}

func (g simGroup) plan(settings map[string]any) sdk.Plan {
	g.t.Helper()
	config, err := schema.New(Plugin{}.Describe().Schema, withBackupMember(settings))
	g.must(err)
	plan, err := Plugin{}.Plan(g.t.Context(), sdk.Request{Target: g.Targets()[0], Config: config, Round: 1}, plantest.NewHost(g))
	g.must(err)
	return plan
}

// apply issues the commands of a plan and requires the plugin to confirm each.
func (g simGroup) apply(plan sdk.Plan) {
	g.t.Helper()
	for _, action := range plan.Actions {
		g.runMQSC(action.QueueManager, "%s", action.Command.Text)
		g.advance(2 * time.Minute)
		result, err := Plugin{}.Confirm(g.t.Context(), action, plantest.NewHost(g))
		if err != nil || result.State != sdk.Done {
			g.t.Fatalf("%s: %+v, %v", action.Command.Text, result, err)
		}
	}
}

// A structure that holds more messages than fit in the active logs is not backed up.
// Backups must resume once its queue is drained, although its last backup was too large.
// The queue BACKLOG is in the structure APP1.
func TestBackupsResumeAfterBacklog(t *testing.T) {
	g := newSimGroup(t, zossim.Spec{LogSize: 1 << 20})
	g.must(g.Group("QSG1").Connect("QSG1").Define(t.Context(), "BACKLOG"))
	g.apply(g.plan(nil))
	// Put 60 messages of 128 KB on the queue.
	g.injectFault("QSG1", "spike", "BACKLOG", "60", "128")
	g.advance(5 * time.Minute)
	g.apply(g.plan(nil))
	if got := formatCommands(g.plan(nil)); strings.Contains(got, "(APP1)") {
		t.Errorf("a 7 MiB image was planned for 6 MiB of active logs: %s", got)
	}
	g.injectFault("QSG1", "drain", "BACKLOG")
	if plan := g.plan(nil); !strings.Contains(formatCommands(plan), "(APP1)") {
		t.Errorf("the drained structure is not backed up:\n%s", dumpPlan(plan))
	}
}

// simStructures lists the recoverable structures of the simulated group.
var simStructures = []string{"APP1", "CSQSYSAPPL"}

// runRandomHistory runs traffic, backups, log switches and member failures for about a
// day. QM01 and QM02 each fill a log data set in 15 to 60 minutes.
func (g simGroup) runRandomHistory(r *rand.Rand) {
	profile, err := workload.BundledProfile("quiet")
	g.must(err)
	// Use the same message rate at all hours and on weekends.
	profile.Messages.Persistent, profile.Weekend = 6000, 1
	for hour := range profile.Hours {
		profile.Hours[hour] = 1
	}
	g.must(g.SetWorkload("QSG1", profile, r.Uint64()))
	g.advance(20 * time.Minute)
	g.apply(g.plan(map[string]any{"exceed_active_logs": true}))
	members := g.Targets()[0].Members
	for range 4 + r.IntN(12) {
		g.advance(time.Duration(1+r.IntN(240)) * time.Minute)
		// Perform a random operation or, for 6 and 7, none.
		switch member := members[r.IntN(len(members))]; r.IntN(8) {
		case 0, 1:
			g.runMQSC("QMBK", "BACKUP CFSTRUCT(*)")
		case 2, 3:
			// EXCLINT is the number of seconds of recent activity that the backup leaves
			// out.
			g.runMQSC(member, "BACKUP CFSTRUCT(%s) EXCLINT(%d)", simStructures[r.IntN(2)], 30+r.IntN(571))
		case 4:
			g.runMQSC(member, "ARCHIVE LOG")
		case 5:
			g.injectFault(member, "crash")
			g.advance(time.Duration(r.IntN(60)) * time.Minute)
			g.runMQSC(member, "START QMGR")
		}
	}
	g.advance(time.Duration(2+r.IntN(240)) * time.Minute)
	if r.IntN(5) == 0 {
		g.injectFault("QM02", "crash")
	}
}

// removeArchives deletes archive log files at random: the oldest ones, as a retention
// period would, and a few others in one or both log copies.
func (g simGroup) removeArchives(r *rand.Rand) {
	for _, member := range g.Targets()[0].Members {
		var copies [2][]string
		for c := range copies {
			var err error
			copies[c], err = filepath.Glob(filepath.Join(g.dir, "*", "*", "dasd", fmt.Sprintf("MQ.%s.ARC%d.*.A*", member, c+1)))
			g.must(err)
		}
		// The number of oldest archive logs to delete. It is 0 at least half of the time.
		expired := r.IntN(len(copies[0])+1) * r.IntN(2)
		for i := range copies[0] {
			inBothCopies := i < expired || r.IntN(40) == 0
			for c := range copies {
				if inBothCopies || r.IntN(12) == 0 {
					g.must(os.Remove(copies[c][i]))
				}
			}
		}
	}
}

// After random activity and the loss of some archive logs, the plugin's verdict on
// whether a structure can be recovered must match the result of RECOVER CFSTRUCT in the
// simulator. The figures in docs/development/performance.md come from this test.
func TestVerdictMatchesSimulatedRecover(t *testing.T) {
	testrun.Integration(t)
	type outcome struct {
		verdict   string // the plugin's prediction: yes, no or unknown
		recovered bool   // RECOVER CFSTRUCT succeeded
	}
	count := map[outcome]int{}
	histories := testrun.Pick(8, 200)
	for history := range histories {
		t.Run(fmt.Sprint(history), func(t *testing.T) {
			r := testrun.Rand(history)
			// The log data sets have 32, 64 or 128 KiB.
			g := newSimGroup(t, zossim.Spec{LogSize: 32 << 10 << r.IntN(3), ActiveLogs: 3 + r.IntN(2), MaxArchives: []int{10, 500, 500}[r.IntN(3)]})
			g.runRandomHistory(r)
			g.removeArchives(r)
			plan := g.plan(nil)
			for _, name := range simStructures {
				report := findObject(t, plan, kindStructure, name)
				g.injectFault("QSG1", "fail-structure", name)
				got := outcome{report.Verdict, g.runMQSC("QMBK", "RECOVER CFSTRUCT(%s)", name)}
				count[got]++
				if got == (outcome{yes.String(), false}) || got == (outcome{no.String(), true}) {
					t.Errorf("%s: the report says %s (%s), but RECOVER succeeded: %t", name, report.Verdict, report.Reason, got.recovered)
				}
				if report.Verdict == unknown.String() {
					t.Logf("%s: not known, recovered: %t: %s", name, got.recovered, report.Reason)
				}
			}
		})
	}
	t.Logf("%d histories: %v", histories, count)
	recoveredAsPredicted, recoveredButNotKnown := count[outcome{yes.String(), true}], count[outcome{unknown.String(), true}]
	if recoveredAsPredicted == 0 || count[outcome{no.String(), false}] == 0 {
		t.Error("the histories do not include both outcomes")
	}
	// At most 5% of the successful recoveries may be reported as not known. One is always
	// allowed, because the default sample is small.
	if recoveredButNotKnown > max(1, (recoveredAsPredicted+recoveredButNotKnown)/20) {
		t.Errorf("%d of %d successful recoveries were reported as not known; the limit is 5%%", recoveredButNotKnown, recoveredAsPredicted+recoveredButNotKnown)
	}
}
