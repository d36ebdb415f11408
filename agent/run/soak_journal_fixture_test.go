package run

import (
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"strings"
	"time"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/run/restore"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/agent/store/dirstore"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// soakFixture is the state of one randomly generated sequence of days in TestJournalSoak
// (see soak_journal_test.go). During each day, a simulated IBM i queue manager runs a
// workload and suffers random events. During each night, mqhk applies the policy to its
// journal receivers.
type soakFixture struct {
	*journalFixture
	receiverChain
	rt               *rapid.T
	policy           string
	root             string // contains all other directories
	storeDir         string
	tally            *tally          // the number of the night, and totals over all sequences
	queue            string          // a queue that the workload uses
	openUnits        map[int]int     // maps the number of each open unit of work to the night on which it ends
	saves            int             // number of save files created by simulated operator backups
	hasRemoteJournal bool            // the journal is replicated to another system
	verified         map[uint64]bool // receivers whose copy was verified, by segment number
	occurrences      map[string]int  // how often each event and finding has occurred
	estateTime       time.Time       // the estate's time when it was last read
	estateTimeReadAt time.Time       // the real time at that moment
}

// startTimes are mostly a few days before a daylight saving time change.
var startTimes = []struct{ zone, start string }{
	{"Europe/Berlin", "2026-03-26 06:00:00"},
	{"Europe/Berlin", "2026-10-22 06:00:00"},
	{"Europe/Berlin", "2026-10-22 03:40:00"}, // one run falls in the repeated hour
	{"America/New_York", "2026-10-30 21:00:00"},
	{"Australia/Lord_Howe", "2026-04-01 10:00:00"},
	{"Asia/Kolkata", "2026-06-01 18:30:00"},
}

// newSoakFixture creates a fixture with a random start time, workload, first receiver
// name and record_images setting.
func newSoakFixture(base *journalFixture, rt *rapid.T, policy string, totals *tally) *soakFixture {
	fixture := &soakFixture{
		journalFixture: base, rt: rt, policy: policy, tally: totals, root: base.t.TempDir(),
		openUnits: map[int]int{}, verified: map[uint64]bool{}, occurrences: map[string]int{},
	}
	rt.Cleanup(func() { _ = os.RemoveAll(fixture.root) })
	fixture.dir, fixture.storeDir, fixture.policyText = filepath.Join(fixture.root, "estate"), filepath.Join(fixture.root, "vault"), journalPolicies
	if rapid.Bool().Draw(rt, "records images") {
		fixture.policyText = strings.ReplaceAll(fixture.policyText, `unsaved  = "save"`, "unsaved  = \"save\"\n    config {\n      record_images = true\n    }")
	}
	fixture.useEstateClock()
	fixture.createEstate()
	var err error
	fixture.store, err = dirstore.New(dirstore.Config{Name: "vault", Path: fixture.storeDir, SameFilesystem: true, Form: store.SaveFile})
	fixture.must(err)
	fixture.ledger, err = ledger.Open(fixture.t.Context(), filepath.Join(fixture.root, "state"), ledger.Options{Clock: fixture.now})
	fixture.must(err)
	rt.Cleanup(func() { _ = fixture.ledger.Close() })
	return fixture
}

// useEstateClock makes the agent's clock follow the estate's, and its waits return
// immediately.
func (s *soakFixture) useEstateClock() {
	s.now = func() time.Time { return s.estateTime.Add(time.Since(s.estateTimeReadAt)) }
	s.after = func(time.Duration) <-chan time.Time {
		expired := make(chan time.Time, 1)
		expired <- s.now()
		return expired
	}
}

// syncClock advances the agent's clock to the estate's time.
func (s *soakFixture) syncClock(estate time.Time) {
	if estate.After(s.now()) {
		s.estateTime, s.estateTimeReadAt = estate, time.Now()
	}
}

func (s *soakFixture) createEstate() {
	profile, err := workload.BundledProfile(rapid.SampledFrom(workload.Profiles()).Draw(s.rt, "profile"))
	s.must(err)
	messages := float64(rapid.SampledFrom(messageRates()).Draw(s.rt, "messages a day"))
	profile.Messages.Persistent, profile.Messages.NonPersistent = messages, messages/10
	profile.Weekend = max(profile.Weekend, 0.3)
	if !testrun.Nightly() {
		profile.Sizes.Max = min(profile.Sizes.Max, 5_000)
	}
	for i := range profile.Queues {
		profile.Queues[i].MinDepth = min(profile.Queues[i].MinDepth, messageRates()[0])
	}
	s.queue = profile.Queues[0].Name
	origin := rapid.SampledFrom(startTimes).Draw(s.rt, "start")
	zone, err := time.LoadLocation(origin.zone)
	s.must(err)
	start, err := time.ParseInLocation(time.DateTime, origin.start, zone)
	s.must(err)
	// An empty name selects the default. The other names are close to the points at which
	// receiver numbers roll over.
	first := rapid.SampledFrom([]string{"", "AMQA099995", "AMQA999990"}).Draw(s.rt, "first receiver")
	e, err := sim.Create(s.t.Context(), s.dir, sim.Settings{Zone: origin.zone, Start: start, NoSync: true})
	s.must(err)
	s.must(e.Add(s.t.Context(), sim.IBMi{Spec: ibmi.Spec{Name: "ORDERS", Threshold: 256, FirstReceiver: first}}))
	s.must(e.SetWorkload("ORDERS", profile, rapid.Uint64().Draw(s.rt, "seed")))
	s.target = e.Targets()[0]
	s.estateTime, s.estateTimeReadAt = e.Now(), time.Now()
	s.must(e.Close(s.t.Context()))
	s.runCL("CRTLIB LIB(MQVAULT)", "CRTLIB LIB(SITE)")
	if s.hasRemoteJournal = rapid.IntRange(0, 3).Draw(s.rt, "remote journal") == 0; s.hasRemoteJournal {
		s.runCL("ADDMQMJRN MQMNAME(ORDERS) RMTJRNRDB(OTHERSYS)")
	}
}

func (s *soakFixture) must(err error) {
	s.rt.Helper()
	if err != nil {
		s.rt.Fatal(err)
	}
}

// withEstate opens the estate for the duration of do.
func (s *soakFixture) withEstate(do func(*sim.Estate) error) {
	s.rt.Helper()
	e, err := sim.Open(s.t.Context(), s.dir)
	s.must(err)
	err = do(e)
	s.syncClock(e.Now())
	s.must(errors.Join(err, e.Close(s.t.Context())))
}

// runCL runs CL commands as an operator would.
func (s *soakFixture) runCL(commands ...string) {
	s.rt.Helper()
	s.withEstate(func(e *sim.Estate) error {
		for _, text := range commands {
			if _, err := e.CL(s.t.Context(), "ORDERS", e.NewJob(), text); err != nil {
				return fmt.Errorf("%s: %w", text, err)
			}
		}
		return nil
	})
}

// injectFault injects a fault and returns its description.
func (s *soakFixture) injectFault(name string, args ...string) (description string) {
	s.rt.Helper()
	s.withEstate(func(e *sim.Estate) (err error) {
		description, err = e.InjectFault(s.t.Context(), "ORDERS", name, args...)
		return err
	})
	return description
}

// events are the things that may happen during a simulated day. changeReceiver is the CL
// command that attaches a new receiver, and recordImages the one that records media
// images.
var events = []struct {
	name  string
	oneIn int // once it is drawn, the event happens with probability 1/oneIn
	do    func(*soakFixture)
}{
	{"nothing", 1, func(*soakFixture) {}},
	{"media images in a new receiver", 3, func(fixture *soakFixture) { fixture.runCL(changeReceiver, recordImages) }},
	{"media images without a new receiver", 4, func(fixture *soakFixture) { fixture.runCL(recordImages) }},
	{"new receiver", 1, func(fixture *soakFixture) { fixture.runCL(changeReceiver) }},
	{"queue manager restart", 2, func(fixture *soakFixture) {
		fixture.runCL("ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)")
		fixture.startQueueManager()
	}},
	{"system restart (IPL)", 3, func(fixture *soakFixture) {
		fixture.injectFault("ipl")
		fixture.startQueueManager()
	}},
	{"crash", 2, func(fixture *soakFixture) { fixture.injectFault("crash"); fixture.startQueueManager() }},
	{"long unit of work", 1, (*soakFixture).openUnit},
	{"save by the operator", 2, (*soakFixture).saveAll},
	{"save of one receiver by the operator", 2, (*soakFixture).saveOne},
	{"remote journal", 2, (*soakFixture).changeRemoteLag},
}

// simulateLastDay prepares the final check, in which only the policy's recovery guarantee
// may retain receivers. Afterwards the media recovery point is a few receivers back, the
// restart point is in the receiver before the current one, no unit of work is open, and
// the remote journal has caught up.
func (s *soakFixture) simulateLastDay() {
	s.policyText = journalPolicies // turn record_images off, because new images would move both points
	if s.hasRemoteJournal {
		s.injectFault("remote", "active", "0")
	}
	s.endUnits(math.MaxInt) // all of them
	s.passHours(2)
	s.runCL(changeReceiver, recordImages)
	s.passHours(1)
	s.runCL(changeReceiver)
	s.passHours(13) // get past any period in which local times repeat
	s.injectFault("crash")
	s.startQueueManager()
	s.passHours(1)
	s.runCL(changeReceiver)
}

// simulateDay advances 24 hours with up to three random events, and then ends the units
// of work that are due by the given night.
func (s *soakFixture) simulateDay(night int) {
	hoursLeft := 24
	for range rapid.IntRange(1, 3).Draw(s.rt, "events") {
		hours := rapid.IntRange(1, hoursLeft-1).Draw(s.rt, "hours")
		hoursLeft -= hours
		s.passHours(hours)
		event := rapid.SampledFrom(events).Draw(s.rt, "event")
		if rapid.IntRange(1, event.oneIn).Draw(s.rt, "does it happen") == 1 {
			s.occurrences[event.name]++
			event.do(s)
		}
		if hoursLeft == 1 {
			break
		}
	}
	s.passHours(hoursLeft)
	s.endUnits(night)
}

func (s *soakFixture) passHours(hours int) {
	s.withEstate(func(e *sim.Estate) error {
		_, err := e.Advance(s.t.Context(), time.Duration(hours)*time.Hour, nil)
		return err
	})
}

// startQueueManager starts the queue manager. With the aggressive policy the start may
// fail for lack of receivers, which are then restored as an operator would restore them.
func (s *soakFixture) startQueueManager() {
	s.rt.Helper()
	err := s.tryCommand("STRMQM MQMNAME(ORDERS)")
	if err == nil {
		return
	}
	if s.policy != "aggressive" || !isMissingEntry(err) {
		s.rt.Fatalf("policy %s: starting the queue manager: %v", s.policy, err)
	}
	s.occurrences["start that failed"]++
	list, err := restore.Run(s.t.Context(), restore.Options{Env: s.options(connect.Apply, s.policy).Env(), Target: s.target, Needed: true})
	s.must(err)
	s.tally.add("restored", countRestored(s.rt, list))
	if err := s.tryCommand("STRMQM MQMNAME(ORDERS)"); err != nil {
		s.rt.Fatalf("starting the queue manager after restoring %d receivers: %v", len(list), err)
	}
}

// countRestored counts the restored segments and fails the test if any failed.
func countRestored(rt *rapid.T, list []restore.Result) int {
	rt.Helper()
	done := 0
	for _, result := range list {
		switch result.State {
		case sdk.Done:
			done++
		case sdk.Skipped:
		default:
			rt.Fatalf("%s was not restored: %s: %s", result.Segment, result.State, result.Evidence)
		}
	}
	return done
}

// isMissingEntry reports whether a command failed because a journal entry is unavailable
// (AMQ7432).
func isMissingEntry(err error) bool {
	var e *ibmi.Error
	return errors.As(err, &e) && e.ID == "AMQ7432"
}

// openUnit starts a unit of work and leaves it open, or in doubt, for up to five nights.
func (s *soakFixture) openUnit() {
	args := []string{s.queue}
	if rapid.Bool().Draw(s.rt, "prepared") {
		args = append(args, "prepared")
	}
	var number int
	if _, err := fmt.Sscanf(s.injectFault("open-unit", args...), "unit of work %d", &number); err != nil {
		s.rt.Fatal(err)
	}
	s.openUnits[number] = s.tally.night + rapid.IntRange(0, 5).Draw(s.rt, "nights")
}

// endUnits commits or backs out the units of work that are due by the given night. Errors
// are ignored, because a restart may already have backed a unit out.
func (s *soakFixture) endUnits(night int) {
	for number, end := range s.openUnits {
		if end > night {
			continue
		}
		delete(s.openUnits, number)
		s.withEstate(func(e *sim.Estate) error {
			resolution := []string{"commit", "backout"}[number%2]
			_, _ = e.InjectFault(s.t.Context(), "ORDERS", "end-unit", fmt.Sprint(number), resolution)
			return nil
		})
	}
}

// saveAll saves all receivers, including the attached one, as an operator's backup job
// would.
func (s *soakFixture) saveAll() { s.save("*ALL") }

// saveOne saves the newest detached receiver, which is the one before the current one.
func (s *soakFixture) saveOne() {
	if receivers := s.receivers(); len(receivers) > 1 {
		s.save(receivers[len(receivers)-2])
	}
}

// save saves receivers with SAVOBJ, so that the system marks them as saved, and discards
// the save file.
func (s *soakFixture) save(object string) {
	s.saves++
	s.runCL(fmt.Sprintf("CRTSAVF FILE(SITE/S%d)", s.saves),
		fmt.Sprintf("SAVOBJ OBJ(%s) LIB(QMORDERS) DEV(*SAVF) SAVF(SITE/S%d) OBJTYPE(*JRNRCV)", object, s.saves),
		fmt.Sprintf("DLTF FILE(SITE/S%d)", s.saves))
}

// changeRemoteLag makes the remote journal fall behind or catch up.
func (s *soakFixture) changeRemoteLag() {
	if !s.hasRemoteJournal {
		return
	}
	if rapid.Bool().Draw(s.rt, "catches up") {
		s.injectFault("remote", "active", "0")
		return
	}
	s.injectFault("remote", "inactive", fmt.Sprint(rapid.IntRange(1, 500).Draw(s.rt, "entries behind")))
}

// tryCommand runs a CL command and returns its error.
func (s *soakFixture) tryCommand(command string) (err error) {
	s.withEstate(func(e *sim.Estate) error {
		_, err = e.CL(s.t.Context(), "ORDERS", e.NewJob(), command)
		return nil
	})
	return err
}
