package run

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/connect/simconn"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/platform/ibmidriver"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/run/operation"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/policies"
)

// journalFixture is the test fixture for IBM i: a simulated queue manager named ORDERS,
// with a real store and ledger. The fixtures for the other platforms embed it to share
// its fields and helpers.
type journalFixture struct {
	t           *testing.T
	dir         string // directory of the estate (the simulated systems)
	policyText  string
	target      mq.Target
	ledger      *ledger.Ledger
	store       store.Store
	storeDir    string
	plugin      Plugin                              // if set, replaces the journal plugin
	wrapDialer  func(connect.Dialer) connect.Dialer // if set, wraps the connection; see dialers_fixture_test.go
	now         func() time.Time
	after       func(time.Duration) <-chan time.Time // used as Config.After
	constraints func(mq.Target) []Constraint         // if set, returns the constraints of other policies
	allow       map[string]policies.Capabilities     // if set, replaces defaultAllow
	runs        int                                  // counts the runs, to make their IDs unique
}

// journalPolicies are the policies that tests on a journalFixture run by name. The policy
// "unsaved" deletes receivers without archiving them; the others archive them to the
// store "vault" first.
const journalPolicies = `
store "vault" {
  kind = "directory"
  path = "vault"
}
policy "conservative" {
  mode = "apply"
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    store    = "vault"
    unsaved  = "save"
  }
}
policy "unsaved" {
  mode = "apply"
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    unsaved  = "delete"
    allow    = ["command:CHGJRN", "command:RCDMQMIMG", "archive", "delete", "alert"]
  }
}
policy "fast-startup" {
  mode = "apply"
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "fast-startup"
    store    = "vault"
    unsaved  = "save"
  }
}
policy "aggressive" {
  mode = "apply"
  task "journal" "receivers" {
    targets  = ["ibmi/*"]
    strategy = "aggressive"
    store    = "vault"
    unsaved  = "save"
  }
}
`

// newJournalFixture returns a fixture whose queue manager has run for the given number of
// simulated hours. Its receivers are small, so that there are many of them.
func newJournalFixture(t *testing.T, hours int) *journalFixture {
	t.Helper()
	fixture := &journalFixture{t: t, dir: filepath.Join(t.TempDir(), "estate"), policyText: journalPolicies, now: time.Now}
	// The estate is built once for each value of hours; later tests get a copy of it.
	testrun.Fixture(t, fmt.Sprint("station ", hours), fixture.dir, func() {
		start := time.Date(2026, 6, 1, 6, 0, 0, 0, time.UTC)
		e, err := sim.Create(t.Context(), fixture.dir, sim.Settings{Zone: "Europe/Berlin", Start: start, NoSync: true})
		fixture.must(err)
		fixture.must(e.Add(t.Context(), sim.IBMi{Spec: ibmisim.Spec{Name: "ORDERS", Threshold: 64}}))
		profile, err := workload.BundledProfile("office")
		fixture.must(err)
		profile.Messages.Persistent, profile.Messages.NonPersistent = 200, 10
		fixture.must(e.SetWorkload("ORDERS", profile, 7))
		_, err = e.Advance(t.Context(), time.Duration(hours)*time.Hour, nil)
		fixture.must(err)
		fixture.must(e.Close(t.Context()))
		fixture.runCommands("CRTLIB LIB(MQVAULT)")
	})
	return fixture.open(newStateDir(t))
}

// open gives a fixture whose estate exists its store and ledger.
func (s *journalFixture) open(stateDir string) *journalFixture {
	s.target = mq.Target{Name: "ORDERS", Platform: mq.IBMi, Library: "QMORDERS", Zone: "Europe/Berlin"}
	var err error
	s.storeDir = filepath.Join(s.t.TempDir(), "vault")
	s.store, err = dirstore.New(dirstore.Config{Name: "vault", Path: s.storeDir, SameFilesystem: true, Form: store.SaveFile})
	s.must(err)
	s.ledger, err = ledger.Open(s.t.Context(), stateDir, ledger.Options{Clock: func() time.Time { return s.now() }})
	s.must(err)
	opened := s.ledger // a test may replace it
	s.t.Cleanup(func() { _ = errors.Join(opened.Close(), s.ledger.Close()) })
	return s
}

// newStateDir returns a directory with an empty ledger.
func newStateDir(t *testing.T) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "state")
	testrun.Fixture(t, "ledger", dir, func() {
		l, err := ledger.Open(t.Context(), dir, ledger.Options{})
		if err == nil {
			err = l.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
	})
	return dir
}

// shiftableClock gives the fixture a clock that is ahead by the returned offset, in
// nanoseconds. The offset is atomic because a run also reads the clock in the background.
func (s *journalFixture) shiftableClock() *atomic.Int64 {
	offset := new(atomic.Int64)
	// Round(0) drops the monotonic clock reading.
	s.now = func() time.Time { return time.Now().Round(0).Add(time.Duration(offset.Load())) }
	return offset
}

func (s *journalFixture) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// withOpenEstate opens the estate for the duration of do.
func (s *journalFixture) withOpenEstate(do func(*sim.Estate)) {
	s.t.Helper()
	e, err := sim.Open(s.t.Context(), s.dir)
	s.must(err)
	do(e)
	s.must(e.Close(s.t.Context()))
}

// runCommands runs IBM i control language (CL) commands as an operator would.
func (s *journalFixture) runCommands(commands ...string) {
	s.t.Helper()
	s.withOpenEstate(func(e *sim.Estate) {
		job := e.NewJob()
		for _, text := range commands {
			if _, err := e.CL(s.t.Context(), "ORDERS", job, text); err != nil {
				s.t.Fatalf("%s: error %v", text, err)
			}
		}
	})
}

// advanceHours lets the simulated queue manager run its workload for some hours.
func (s *journalFixture) advanceHours(hours int) {
	s.t.Helper()
	s.withOpenEstate(func(e *sim.Estate) {
		_, err := e.Advance(s.t.Context(), time.Duration(hours)*time.Hour, nil)
		s.must(err)
	})
}

// Running changeReceiver and then recordImages moves both recovery points into a new
// receiver, so that the older receivers are no longer required.
const (
	changeReceiver = "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)"
	recordImages   = "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"
)

// receivers returns the names of the receivers on the system, oldest first.
func (s *journalFixture) receivers() []string {
	s.t.Helper()
	e, err := sim.OpenReadOnly(s.t.Context(), s.dir)
	s.must(err)
	defer func() { s.must(e.Close(s.t.Context())) }()
	state, err := ibmi.ReadJournal(s.t.Context(), estateWithoutAgentState{e}, s.target)
	s.must(err)
	var names []string
	for _, r := range state.Receivers {
		names = append(names, r.ID.Name)
	}
	return names
}

// estateWithoutAgentState queries an estate directly. It answers queries about the
// agent's state, such as holds and copies, with no rows.
type estateWithoutAgentState struct{ *sim.Estate }

func (e estateWithoutAgentState) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language.ServedByAgent() {
		return mq.Response{At: e.Now()}, nil
	}
	return e.Estate.Query(ctx, q)
}

// configurations caches the results of [journalFixture.configuration].
var configurations sync.Map

func (s *journalFixture) configuration() *policies.Configuration {
	s.t.Helper()
	allow := s.allow
	if allow == nil {
		allow = defaultAllow
	}
	key := fmt.Sprint(s.policyText, allow)
	if cached, ok := configurations.Load(key); ok {
		return cached.(*policies.Configuration)
	}
	file := filepath.Join(s.t.TempDir(), "site.hcl")
	s.must(os.WriteFile(file, []byte(s.policyText), 0o600))
	loaded, err := policies.Load(policies.Checks{Allow: allow}, file)
	s.must(err)
	configurations.Store(key, loaded)
	return loaded
}

// options returns the options of one run.
func (s *journalFixture) options(mode connect.Mode, policy string) Options {
	s.t.Helper()
	selected, err := s.configuration().Find(policy)
	s.must(err)
	selected = slices.Clone(selected)
	selected[0].Tasks = slices.Clone(selected[0].Tasks) // a test may change them
	backends := map[string]store.Store{"vault": s.store}
	dialer := ibmidriver.Dial(simconn.NewEstates().Transport(s.dir, "ORDERS"))
	if s.wrapDialer != nil {
		dialer = s.wrapDialer(dialer)
	}
	clock := func(context.Context) (time.Time, error) { return s.now(), nil }
	s.runs++
	return Options{
		Env: operation.Env{
			ID:        fmt.Sprintf("run-%d-%d", s.runs, time.Now().UnixNano()),
			Host:      "here",
			By:        "a test",
			Stores:    map[string]connect.Store{"vault": {Kind: "directory", Library: "MQVAULT"}},
			Backends:  backends,
			Ledger:    s.ledger,
			Gate:      connect.NewGate(mode, map[string]connect.Dialer{"ORDERS": connect.WithAgentState(dialer, AgentState{Ledger: s.ledger, Stores: backends, Clock: clock})}),
			Simulated: []string{"ORDERS"},
			Log:       slog.New(slog.DiscardHandler),
			Now:       s.now,
		},
		Config: Config{
			Policies:    selected,
			Targets:     []mq.Target{s.target},
			Plugins:     inProcessStarter{s.plugin},
			After:       s.after,
			Constraints: constraintsOrNone(s.constraints),
		},
	}
}

// run runs a policy and fails the test on an error.
func (s *journalFixture) run(mode connect.Mode, policy string) record.Record {
	s.t.Helper()
	rec, err := Run(s.t.Context(), s.options(mode, policy))
	s.must(err)
	return rec
}

// inProcessStarter implements Plugins without starting a process. It returns the given
// plugin, or else the journal plugin.
type inProcessStarter struct{ plugin Plugin }

func (p inProcessStarter) Start(context.Context, string) (Plugin, error) {
	if p.plugin != nil {
		return p.plugin, nil
	}
	return journalAdapter{journal.Plugin{Version: "1"}}, nil
}

// journalAdapter runs the journal plugin in the test process.
type journalAdapter struct{ journal.Plugin }

func (journalAdapter) SHA256() string { return "00" }

func (journalAdapter) Stop() error { return nil }

func (journalAdapter) Check(context.Context, sdk.Request) ([]sdk.Diagnostic, error) {
	return nil, nil
}

func (a journalAdapter) PlanRanges(ctx context.Context, request sdk.Request, querier mq.Querier, progress func(string)) (sdk.Plan, error) {
	return a.Plugin.Plan(ctx, request, testHost{querier, progress})
}

func (a journalAdapter) Confirms() bool {
	_, ok := any(a.Plugin).(sdk.Confirmer)
	return ok
}

func (a journalAdapter) Confirm(ctx context.Context, action sdk.Action, querier mq.Querier, progress func(string)) (sdk.Result, error) {
	confirmer, ok := any(a.Plugin).(sdk.Confirmer)
	if !ok {
		return sdk.Result{}, errors.New("not implemented")
	}
	return confirmer.Confirm(ctx, action, testHost{querier, progress})
}

// testHost implements sdk.Host for a plugin in the test process.
type testHost struct {
	mq.Querier
	progress func(string)
}

func (h testHost) Progress(message string) { h.progress(message) }

func (testHost) Log() *slog.Logger { return slog.New(slog.DiscardHandler) }

// formatActions formats the actions of a record as "delete AMQA000001 done", one per
// line.
func formatActions(t record.Target) string {
	var b strings.Builder
	for _, a := range t.Actions {
		_, name, _ := strings.Cut(a.Object, "/")
		fmt.Fprintf(&b, "%s %s %s\n", a.Kind, name, a.Outcome)
	}
	return b.String()
}

// defaultAllow holds, by plugin name, the actions that a task may plan if it has no allow
// setting. The lists for "journal" and "archive" match those in mqhk itself; "keeper" is
// the name of fakePlugin in plan_test.go.
var defaultAllow = map[string]policies.Capabilities{
	"journal": append(policies.Commands("CHGJRN", "RCDMQMIMG"), policies.Actions(policies.AllowArchive, policies.AllowDelete)...),
	"archive": append(policies.Commands("RCDMQIMG"), policies.Actions(policies.AllowArchive, policies.AllowMarkArchived, policies.AllowDelete)...),
	"keeper":  policies.Actions(policies.AllowDelete),
}

// newDeletableFixture returns a fixture on which the next apply deletes receivers: some
// are eligible for deletion, and the mandatory first dry run has been done.
func newDeletableFixture(t *testing.T) *journalFixture {
	t.Helper()
	root := filepath.Join(t.TempDir(), "site")
	fixture := &journalFixture{t: t, dir: filepath.Join(root, "estate"), policyText: journalPolicies, now: time.Now}
	// The clock of a synctest bubble is in another year, so it needs its own ledger.
	testrun.Fixture(t, fmt.Sprint("deletable ", time.Now().Year()), root, func() {
		original := newJournalFixture(t, 1)
		original.runCommands(slices.Repeat([]string{changeReceiver, recordImages}, 6)...)
		fixture.must(os.Mkdir(root, 0o700))
		fixture.must(os.Rename(original.dir, fixture.dir))
		fixture.open(filepath.Join(root, "state")).run(connect.Plan, "unsaved")
		fixture.must(fixture.ledger.Close())
	})
	fixture.runs = 1
	return fixture.open(filepath.Join(root, "state"))
}

// actionOutcomes returns the outcomes of the first target's actions, separated by spaces.
func actionOutcomes(rec record.Record) string {
	var list []string
	for _, a := range rec.Targets[0].Actions {
		list = append(list, string(a.Outcome))
	}
	return strings.Join(list, " ")
}

// newStoreOnlyFixture returns a fixture in which all detached receivers have been
// archived and deleted, so that they exist only in the store. It also returns their
// names, oldest first, and the store's directory.
func newStoreOnlyFixture(t *testing.T) (fixture *journalFixture, deleted []string, storeDir string) {
	t.Helper()
	fixture = newJournalFixture(t, 12)
	storeDir = filepath.Join(t.TempDir(), "vault")
	var err error
	fixture.store, err = dirstore.New(dirstore.Config{Name: "vault", Path: storeDir, SameFilesystem: true, Form: store.SaveFile})
	fixture.must(err)
	fixture.runCommands(changeReceiver) // a manual change takes no checkpoint, so the restart point stays in the previous receiver
	fixture.run(connect.Plan, "aggressive")
	before := fixture.receivers()
	rec := fixture.run(connect.Apply, "aggressive")
	after := fixture.receivers()
	if len(after) != 1 || len(before) < 4 {
		t.Fatalf("%d receivers before, %d after: %v", len(before), len(after), rec.Targets[0].Findings)
	}
	return fixture, before[:len(before)-1], storeDir
}

// restoreRequired restores all missing receivers that a recovery requires.
func (s *journalFixture) restoreRequired(mode connect.Mode) ([]restore.Result, error) {
	s.t.Helper()
	return restore.Run(s.t.Context(), restore.Options{Env: s.options(mode, "aggressive").Env, Target: s.target, Needed: true})
}

// restoreNamed restores the receivers given by name or range.
func (s *journalFixture) restoreNamed(mode connect.Mode, segments ...string) ([]restore.Result, error) {
	s.t.Helper()
	return restore.Run(s.t.Context(), restore.Options{Env: s.options(mode, "aggressive").Env, Target: s.target, Segments: segments})
}

func (s *journalFixture) holds() []ledger.Hold {
	s.t.Helper()
	holds, err := s.ledger.Holds(s.t.Context(), "ORDERS")
	s.must(err)
	return holds
}

func (s *journalFixture) countOpenIntents() int {
	s.t.Helper()
	open, err := s.ledger.OpenIntents(s.t.Context(), s.target.Name)
	s.must(err)
	return len(open)
}

// leaveCrashedRun writes to the ledger what a crashed process would leave behind: leases
// that are still held and, for the given actions, an intent without a result.
func (s *journalFixture) leaveCrashedRun(actions ...sdk.Action) {
	s.t.Helper()
	// A run holds two leases: one for its own task, and one that all applies on the
	// target share.
	for _, task := range []string{"unsaved/receivers", operation.ApplyTask} {
		lease, err := s.ledger.Claim(s.t.Context(), ledger.ScheduledRun{Target: "ORDERS", Task: task, Policy: "unsaved", Run: "died", Holder: "a test", TTL: operation.DefaultLeaseDuration})
		s.must(err)
		if task == operation.ApplyTask && len(actions) > 0 {
			s.must(s.ledger.RecordIntent(s.t.Context(), lease, actions))
		}
	}
}

// ibmiManager returns an IBM i queue manager that is known to exist.
func ibmiManager(e *sim.Estate, name string) *ibmisim.Manager {
	m, _ := e.IBMiManager(name)
	return m
}
