package run

import (
	"context"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/zosdriver"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/zossim"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/archive"
	"github.com/mqhk/mqhk/plugins/cfbackup"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/smdsexpand"
	"github.com/mqhk/mqhk/policies"
)

// groupPolicies are the policies that tests on a groupFixture run by name:
//
//   - "backup" backs up the coupling facility structures.
//   - "delete" deletes archive logs, and "migrate" migrates them (has the system move
//     them off disk). Both keep the logs that any page set backup needs. A page set is a
//     data set in which a member stores messages.
//   - "newest-backup" deletes archive logs that the newest page set backup does not need.
//   - "one-each" is like "delete", with max_deletes = 1.
//   - "report" does not allow deleting archive logs, so it only reports them.
const groupPolicies = `
policy "backup" {
  mode = "apply"
  task "cfbackup" "structures" {
    targets  = ["zos/*"]
    strategy = "conservative"
  }
}
policy "delete" {
  mode = "apply"
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "conservative"
    allow    = ["delete-archive-logs"]
  }
}
policy "migrate" {
  mode = "apply"
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "fast-startup"
    allow    = ["migrate-archive-logs"]
  }
}
policy "newest-backup" {
  mode = "apply"
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "aggressive"
    allow    = ["delete-archive-logs"]
    config {
      page_set_generations = 1
    }
  }
}
policy "one-each" {
  mode = "apply"
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "conservative"
    allow    = ["delete-archive-logs"]
    limits {
      max_deletes = 1
    }
  }
}
policy "report" {
  mode = "apply"
  task "smdsexpand" "data-sets" {
    targets  = ["zos/*"]
    strategy = "conservative"
  }
  task "archive" "archives" {
    targets  = ["zos/*"]
    strategy = "conservative"
  }
}
`

// groupFixture is the test fixture for z/OS: a simulated queue-sharing group with a
// ledger. It embeds journalFixture only for the fields and helpers that all platforms
// share.
type groupFixture struct {
	*journalFixture
	editPlan func(*sdk.Plan) // changes the archive plugin's plan
	system   *faultySystem   // if set, it receives all commands other than MQSC

	mu      sync.Mutex
	queries map[mq.Query]int // how often each query was sent to the group
}

// newGroupFixture returns a group whose members, QM01 and QMBK, each have seven archive
// logs in two copies. The coupling facility (CF) structures and the page sets were backed
// up while log 6 was written. Page set recovery may read three earlier logs, so only logs
// 1 and 2 are no longer required. Archive logs expire after retentionDays days.
func newGroupFixture(t *testing.T, retentionDays int) *groupFixture {
	t.Helper()
	root := filepath.Join(t.TempDir(), "site")
	fixture := &groupFixture{journalFixture: &journalFixture{t: t, dir: filepath.Join(root, "estate")}, queries: map[mq.Query]int{}}
	open := func() {
		fixture.withOpenEstate(func(e *sim.Estate) { fixture.target = e.Targets()[0] })
		var err error
		fixture.ledger, err = ledger.Open(t.Context(), filepath.Join(root, "state"), ledger.Options{})
		fixture.must(err)
	}
	testrun.Fixture(t, fmt.Sprint("group ", retentionDays), root, func() {
		fixture.must(os.Mkdir(root, 0o700))
		e, err := sim.Create(t.Context(), fixture.dir, sim.Settings{Zone: "UTC", Start: time.Date(2026, 6, 1, 6, 0, 0, 0, time.UTC), NoSync: true})
		fixture.must(err)
		fixture.must(e.Add(t.Context(), sim.ZOS{Spec: zossim.Spec{Name: "QSG1", Members: []string{"QM01"}, BackupMember: "QMBK", ActiveLogs: 3, LogSize: 256 << 10, Retention: retentionDays}}))
		fixture.must(e.Close(t.Context()))
		fixture.switchLogs(5)
		fixture.runMQSC("BACKUP CFSTRUCT(*) CMDSCOPE(QMBK)")
		open()
		fixture.notePageSets()
		fixture.switchLogs(2)
		fixture.run(connect.Plan, "backup") // the first run on a target never applies
		fixture.must(fixture.ledger.Close())
	})
	open()
	fixture.runs = 1
	t.Cleanup(func() { _ = fixture.ledger.Close() })
	return fixture
}

// runMQSC issues MQSC commands on the group's console, ten simulated minutes apart.
func (g *groupFixture) runMQSC(commands ...string) {
	g.t.Helper()
	g.withOpenEstate(func(e *sim.Estate) {
		for _, text := range commands {
			result, err := e.Console(g.t.Context(), "QSG1", []byte(text))
			if err != nil || result.ExitCode != 0 {
				g.t.Fatalf("%s: error %v\n%s", text, err, result.Stdout)
			}
			_, err = e.Advance(g.t.Context(), 10*time.Minute, nil)
			g.must(err)
		}
	})
}

// switchLogs makes each member archive its active log n times.
func (g *groupFixture) switchLogs(n int) {
	g.t.Helper()
	g.runMQSC(slices.Repeat([]string{"ARCHIVE LOG CMDSCOPE(QM01)\nARCHIVE LOG CMDSCOPE(QMBK)\n"}, n)...)
}

// injectFault injects a kind of simulator fault into the named group or member.
func (g *groupFixture) injectFault(name, kind string, args ...string) {
	g.t.Helper()
	g.withOpenEstate(func(e *sim.Estate) {
		_, err := e.InjectFault(g.t.Context(), name, kind, args...)
		g.must(err)
	})
}

// readGroup observes the current state of the group.
func (g *groupFixture) readGroup() (group zos.Group) {
	g.t.Helper()
	g.withOpenEstate(func(e *sim.Estate) {
		var err error
		group, err = zos.Read(g.t.Context(), estateWithoutAgentState{e}, g.target, zos.Structures|zos.Backups|zos.Usage|zos.Archives|zos.BSDS|zos.ArchiveCatalog)
		g.must(err)
	})
	return group
}

// notePageSets records in the ledger, as an operator would with "mqhk note", that the
// page sets of every member have just been backed up.
func (g *groupFixture) notePageSets() {
	g.t.Helper()
	group := g.readGroup()
	for _, m := range group.Members {
		_, err := g.ledger.AddNote(g.t.Context(), ledger.Note{Target: m.Name, At: group.Observed, Kind: ledger.PageSetBackup, Position: m.Usage.Restart.String(), By: "a test"})
		g.must(err)
	}
}

// cataloguedLogs returns the names of the archive logs that are in the z/OS catalog and
// have not been migrated.
func (g *groupFixture) cataloguedLogs() (names []string) {
	g.t.Helper()
	for _, m := range g.readGroup().Members {
		for _, entry := range m.Archives.NonVSAM {
			if !entry.Migrated() && strings.Contains(entry.Name, ".A000") { // archive log names end in A and a number, as in .A0000001
				names = append(names, entry.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// archiveLog returns the data set name of a member's archive log, given its log copy (1
// or 2) and its number.
func (g *groupFixture) archiveLog(member string, logCopy, number int) string {
	g.t.Helper()
	for _, name := range g.cataloguedLogs() {
		if strings.HasPrefix(name, fmt.Sprintf("MQ.%s.ARC%d.", member, logCopy)) && strings.HasSuffix(name, fmt.Sprintf(".A%07d", number)) {
			return name
		}
	}
	g.t.Fatalf("%s has no archive log %d of copy %d in %v", member, number, logCopy, g.cataloguedLogs())
	return ""
}

// removeDataSet deletes a data set's file directly, as if the data set had been lost.
func (g *groupFixture) removeDataSet(name string) {
	g.t.Helper()
	g.must(filepath.WalkDir(g.dir, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.Name() == name {
			return os.Remove(path)
		}
		return err
	}))
}

// options returns the options for a new run of the named policies on the group.
func (g *groupFixture) options(mode connect.Mode, policyNames ...string) Options {
	g.t.Helper()
	file := filepath.Join(g.t.TempDir(), "site.hcl")
	g.must(os.WriteFile(file, []byte(groupPolicies), 0o600))
	configuration, err := policies.Load(policies.Checks{Allow: map[string]policies.Capabilities{
		archive.Name: defaultAllow[archive.Name], cfbackup.Name: policies.Commands("BACKUP CFSTRUCT"), smdsexpand.Name: policies.Commands("ALTER SMDS"),
	}}, file)
	g.must(err)
	var selected []policies.Policy
	for _, name := range policyNames {
		found, err := configuration.Find(name)
		g.must(err)
		selected = append(selected, found...)
	}
	var transport connect.SubmitTransport = simconn.NewEstates().Transport(g.dir, "QSG1")
	if g.system != nil {
		g.system.SubmitTransport = transport
		transport = connect.Combine(transport, g.system)
	}
	dialer := connect.WithAgentState(countingDialer{zosdriver.Dial(transport), g}, AgentState{Ledger: g.ledger})
	g.runs++
	return Options{
		Env: operation.Env{
			ID:     fmt.Sprint("run-", g.runs),
			Host:   "here",
			Ledger: g.ledger,
			Gate:   connect.NewGate(mode, map[string]connect.Dialer{"QSG1": dialer}),
			Log:    slog.New(slog.DiscardHandler),
			Now:    time.Now,
		},
		Config: Config{
			Policies:    selected,
			Targets:     []mq.Target{g.target},
			Plugins:     g,
			Constraints: constraintsOrNone(g.constraints),
			After: func(time.Duration) <-chan time.Time {
				g.t.Error("the run slept instead of advancing the simulated clock")
				return time.After(0)
			},
		},
	}
}

func (g *groupFixture) run(mode connect.Mode, policyNames ...string) record.Record {
	g.t.Helper()
	rec, err := Run(g.t.Context(), g.options(mode, policyNames...))
	g.must(err)
	return rec
}

// countingDialer counts queries in groupFixture.queries.
type countingDialer struct {
	connect.Dialer
	fixture *groupFixture
}

func (d countingDialer) Reader(ctx context.Context) (connect.Reader, error) {
	reader, err := d.Dialer.Reader(ctx)
	return countingReader{reader, d.fixture}, err
}

type countingReader struct {
	connect.Reader
	fixture *groupFixture
}

func (r countingReader) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	r.fixture.mu.Lock()
	if q.Language != mq.Sidecar { // refused without being sent
		r.fixture.queries[q]++
	}
	r.fixture.mu.Unlock()
	return r.Reader.Query(ctx, q)
}

// Start implements Plugins. It runs the built-in z/OS plugins in the test process.
func (g *groupFixture) Start(_ context.Context, name string) (Plugin, error) {
	switch name {
	case cfbackup.Name:
		return groupPlugin{plugin: cfbackup.Plugin{}}, nil
	case smdsexpand.Name:
		return groupPlugin{plugin: smdsexpand.Plugin{}}, nil
	}
	return groupPlugin{plugin: archive.Plugin{}, editPlan: g.editPlan}, nil
}

// groupPlugin runs a z/OS plugin in the test process.
type groupPlugin struct {
	journalAdapter // supplies the methods that do not depend on the plugin
	plugin         interface {
		sdk.Plugin
		sdk.Confirmer
	}
	editPlan func(*sdk.Plan)
}

func (p groupPlugin) Describe() sdk.Description { return p.plugin.Describe() }

func (p groupPlugin) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	plan, err := p.plugin.Plan(ctx, request, testHost{querier, progress})
	if p.editPlan != nil {
		p.editPlan(&plan)
	}
	return plan, err
}

func (p groupPlugin) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, progress func(string)) (sdk.Result, error) {
	return p.plugin.Confirm(ctx, action, testHost{querier, progress})
}

// countOutcomes counts the actions of a task by outcome, as in "[done:1 skipped:1]".
func countOutcomes(t record.Target) string {
	counts := map[string]int{}
	for _, a := range t.Actions {
		counts[string(a.Outcome)]++
	}
	return strings.TrimPrefix(fmt.Sprint(counts), "map")
}
