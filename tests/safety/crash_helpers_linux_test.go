package safety

import (
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/agent/storeadmin"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmisim"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// crashTest is a fixture (see harness.Site) with a simulated IBM i queue manager, on which
// applies are killed or suspended. It tracks what is needed to check the result afterwards.
// A trigger is a function that a test polls to find the moment for the interruption.
//
// The tests use three policies. "images" deletes unneeded journal receivers without a copy,
// "saves" copies them first, and "least" copies and deletes even those that a restart needs.
//
// An apply writes these rows to the ledger's audit log: a "claim" when it takes the lease
// on the target, an intent before an action, an outcome after it, and a "finish" at the
// end. See auditRow.
type crashTest struct {
	*harness.Site
	rand             *rand.Rand
	applyDuration    time.Duration   // duration of an uninterrupted apply
	messagesBefore   map[string]bool // persistent messages before the apply
	rowsPerApply     int64           // audit log rows that an apply adds
	startSeq         int64           // sequence number of the last audit log row before the apply
	restoreSeq       int64           // sequence number of the last audit log row of the latest restore
	killsByPhase     map[string]int  // number of kills in each phase of an apply; see killPhase
	knownReceivers   map[string]bool // every receiver that has existed
	manualImageCount int             // number of times that images were recorded manually after an unknown outcome
}

func newCrashTest(f *harness.Site) *crashTest {
	return &crashTest{Site: f, killsByPhase: map[string]int{}, knownReceivers: map[string]bool{}}
}

// runWorkload runs the simulated applications and starts a new journal receiver three
// times. It then records the messages, receivers and audit log position before the next
// apply.
func (ct *crashTest) runWorkload() {
	ct.T.Helper()
	ct.WithEstate(func(e *sim.Estate) {
		if ct.Policy == "least" { // so that a restore needs only a few receivers
			ct.recordImages(e)
		}
		for range 3 {
			_, err := e.Advance(ct.T.Context(), 10*time.Minute, nil)
			ct.Must(err)
			_, err = e.CL(ct.T.Context(), "ORDERS", e.NewJob(), "CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
			ct.Must(err)
		}
		ct.messagesBefore = harness.PersistentMessages(ct.T, e)
	})
	for _, name := range ct.Receivers() {
		ct.knownReceivers[name] = true
	}
	ct.startSeq = lastAuditSeq(ct.Site)
	ct.CloseDatabase()
}

// killAfter waits until trigger reports true and kills p after the given delay. A nil
// trigger fires at once. It returns early if p exits by itself.
func (ct *crashTest) killAfter(p *harness.Process, trigger func() bool, delay time.Duration) {
	ended := make(chan struct{})
	start := time.Now()
	go func() {
		defer close(ended)
		_ = p.Wait() // the result is in p.ProcessState
	}()
	defer func() {
		if p.ProcessState.Exited() {
			ct.applyDuration = (ct.applyDuration + time.Since(start)) / 2 // adapt to the current speed of the machine
		}
	}()
	if trigger != nil {
		defer ct.CloseDatabase()
		ticker := time.NewTicker(500 * time.Microsecond)
		defer ticker.Stop()
		for !trigger() {
			select {
			case <-ended:
				return
			case <-ticker.C:
			}
		}
	}
	select {
	case <-ended:
	case <-time.After(delay):
		_ = p.Process.Kill() // it may have exited already
		<-ended              // no deadline: the process was killed
	}
}

// receiverDeletedTrigger returns a trigger that fires when a receiver has been deleted.
func (ct *crashTest) receiverDeletedTrigger() func() bool {
	before := len(ct.Receivers())
	return func() bool { return len(ct.Receivers()) < before }
}

// hasSaveFile reports whether an apply is copying a receiver. IBM i writes the copy to a
// temporary save file first.
func (ct *crashTest) hasSaveFile() bool { return len(ct.SaveFiles()) > 0 }

// ledgerGrowthTrigger returns a trigger that fires when the apply has added n rows to the
// ledger's audit log.
func (ct *crashTest) ledgerGrowthTrigger(n int64) func() bool {
	return func() bool { return lastAuditSeq(ct.Site) >= ct.startSeq+n }
}

// killPhase returns the phase that the apply was in when it was killed, according to the
// audit log.
func (ct *crashTest) killPhase(p *harness.Process) string {
	ct.T.Helper()
	if p.ProcessState.Exited() {
		// After an earlier kill, an apply may rightly report an action with an unknown
		// outcome.
		if code := p.ProcessState.ExitCode(); code != 0 && !(code == harness.ExitCritical && strings.Contains(p.Out.String(), "outcome-unknown")) {
			ct.T.Errorf("the apply exited with %d before it was killed: %s", code, &p.Out)
		}
		return "after exit"
	}
	rows := auditLog(ct.Site)
	phase := "before the lease"
	for _, r := range rows {
		switch {
		case r.seq <= ct.startSeq || r.run == harness.TakeoverRun: // the row is from an earlier apply or from ExpireLeases
		case r.kind == "claim" && phase == "before the lease":
			phase = "while planning"
		case r.kind == "finish":
			return "after the run was recorded"
		}
	}
	for _, intent := range checkAuditLog(ct.T, rows).intents {
		if intent.row.seq > ct.startSeq {
			phase = "between actions"
			if len(intent.states) == 0 { // no outcome was recorded
				return "in: " + string(intent.kind)
			}
		}
	}
	return phase
}

// restartAndCheck restarts the queue manager if it crashed. It checks that all committed
// messages are there, and that no receiver recorded as deleted since the latest restore
// still exists.
func (ct *crashTest) restartAndCheck() {
	ct.T.Helper()
	if state := ct.managerState(); state == ibmisim.Crashed {
		ct.startManager()
	} else if state != ibmisim.Running {
		ct.T.Fatalf("the queue manager is %s", state)
	}
	ct.WithEstate(func(e *sim.Estate) { ct.checkMessages(e) })
	rows := auditLog(ct.Site)
	existing := ct.Receivers()
	for _, in := range checkAuditLog(ct.T, rows).intents {
		if in.kind == sdk.KindDelete && in.state() == sdk.Done && in.row.seq > ct.restoreSeq && slices.Contains(existing, in.segmentName()) {
			ct.T.Errorf("recorded as deleted but still exists: %s", in)
		}
	}
}

// checkMessages checks that every persistent message from before the apply is still on
// its queue.
func (ct *crashTest) checkMessages(e *sim.Estate) {
	ct.T.Helper()
	present := harness.PersistentMessages(ct.T, e)
	for message := range ct.messagesBefore {
		if !present[message] {
			ct.T.Errorf("message %.60s is lost", message)
		}
	}
}

// managerState returns the state of the queue manager.
func (ct *crashTest) managerState() string {
	ct.T.Helper()
	e, err := sim.OpenReadOnly(ct.T.Context(), ct.Path("estate"))
	ct.Must(err)
	defer func() { ct.Must(e.Close(ct.T.Context())) }()
	return e.Status().QueueManagers[0].State
}

// startManagerCL is the IBM i command that starts the queue manager.
const startManagerCL = "STRMQM MQMNAME(ORDERS)"

// startManager starts the queue manager. The policy "least" archives and deletes even the
// receivers that a restart needs, so if the start fails for lack of a receiver (AMQ7432),
// startManager restores them and tries again.
func (ct *crashTest) startManager() {
	ct.T.Helper()
	status, out := ct.Try("sim", "cl", "ORDERS", startManagerCL)
	switch {
	case status == 0:
	case ct.Policy == "least" && strings.Contains(out, "AMQ7432"):
		ct.Run("archive", "restore", "ORDERS", "--needed")
		rows := auditLog(ct.Site)
		ct.restoreSeq = rows[len(rows)-1].seq
		// Restored receivers are held until a clean start, so end and start the queue
		// manager once more.
		ct.Run("sim", "cl", "ORDERS", startManagerCL, "ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", startManagerCL)
	default:
		ct.T.Fatalf("the queue manager does not start: %s", out)
	}
}

// applyAndCheck runs an apply to completion and checks the combined result of all applies
// so far. If a killed apply left it unknown whether media images were recorded, it
// records them again, as an operator would.
func (ct *crashTest) applyAndCheck() {
	ct.T.Helper()
	status, out := ct.Try(ct.ApplyArgs()...)
	if unknown := strings.Contains(out, "outcome-unknown"); status != 0 && (status != harness.ExitCritical || !unknown) {
		ct.T.Fatalf("exit %d: %s", status, out)
	} else if unknown {
		ct.WithEstate(func(e *sim.Estate) { ct.recordImages(e) })
		ct.manualImageCount++
	}
	ct.checkLedger()
}

// recordImages starts a new journal receiver (CHGJRN) and records media images of all
// objects (RCDMQMIMG). A media image is a copy of an object in the log; after it, media
// recovery no longer needs the older receivers.
func (ct *crashTest) recordImages(e *sim.Estate) {
	ct.T.Helper()
	for _, text := range []string{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"} {
		_, err := e.CL(ct.T.Context(), "ORDERS", e.NewJob(), text)
		ct.Must(err)
	}
}

// checkLedger checks that the ledger passes verification and that every intent has an
// outcome. It also checks that every receiver that is gone was deleted once, with a
// recorded outcome and, if the policy saves receivers, a verified copy.
func (ct *crashTest) checkLedger() {
	ct.T.Helper()
	ct.Run("history", "verify")
	deleted := map[string]*intent{}
	for _, in := range checkAuditLog(ct.T, auditLog(ct.Site)).intents {
		if !in.isReconciled() {
			ct.T.Errorf("intent was never reconciled: %s", in)
		}
		if in.kind != sdk.KindDelete || in.state() != sdk.Done {
			continue
		}
		if first := deleted[in.segmentName()]; first != nil && first.row.seq > ct.restoreSeq {
			ct.T.Errorf("deleted twice: %s, %s", first, in)
		}
		deleted[in.segmentName()] = in
	}
	copies := ct.verifiedCopies()
	existing := ct.Receivers()
	for name := range ct.knownReceivers {
		switch {
		case slices.Contains(existing, name):
		case deleted[name] == nil:
			ct.T.Errorf("%s was deleted without a recorded outcome", name)
		case ct.Policy != "images" && !copies[name]:
			ct.T.Errorf("%s was deleted without a verified copy", name)
		}
	}
	ct.checkNoLeftovers()
}

// verifiedCopies returns the set of receivers that have a verified copy.
func (ct *crashTest) verifiedCopies() map[string]bool {
	ct.T.Helper()
	var list struct{ Copies []storeadmin.Copy }
	ct.Must(json.Unmarshal([]byte(ct.Run("archive", "list", "--format", "json")), &list))
	verified := map[string]bool{}
	for _, c := range list.Copies {
		verified[c.Segment] = verified[c.Segment] || c.Problem == ""
	}
	return verified
}

// checkNoLeftovers checks that no save files, partial copies or sockets accumulate.
func (ct *crashTest) checkNoLeftovers() {
	ct.T.Helper()
	if left := ct.SaveFiles(); len(left) > 0 {
		ct.T.Errorf("save files left behind: %v", left)
	}
	for _, store := range []string{"vault", "files"} {
		if left, _ := filepath.Glob(ct.Path(store, "*", "*.part")); len(left) > 0 {
			ct.T.Errorf("partial copies left behind: %v", left)
		}
	}
	// A run removes temporary files only when they are old, so backdate them first.
	old := time.Now().Add(-time.Hour)
	left, _ := filepath.Glob(ct.Path("tmp", "*"))
	for _, name := range left {
		ct.Must(os.Chtimes(name, old, old))
	}
	if p := ct.Start("run", "--policy", ct.Policy); p.Wait() != 0 {
		ct.T.Errorf("a plan failed: %s", &p.Out)
	}
	if left, _ := filepath.Glob(ct.Path("tmp", "*")); len(left) > 0 {
		ct.T.Errorf("temporary files left behind: %v", left)
	}
}

// checkMediaRecovery crashes the queue manager, damages every queue and checks that media
// recovery brings back all messages. Only the policy "least", which keeps required
// receivers in the store instead of on the system, may need a restore first.
func (ct *crashTest) checkMediaRecovery() {
	ct.T.Helper()
	ct.runWorkload()
	ct.Run("sim", "fault", "ORDERS", "crash")
	ct.startManager()
	if ct.Policy == "least" {
		ct.Run("archive", "restore", "ORDERS", "--needed")
	}
	ct.WithEstate(func(e *sim.Estate) {
		ct.checkMessages(e)
		for _, q := range harness.IBMiManager(e, "ORDERS").Queues() {
			_, err := e.InjectFault(ct.T.Context(), "ORDERS", "damage", q.Name)
			ct.Must(err)
		}
		_, err := e.CL(ct.T.Context(), "ORDERS", e.NewJob(), "RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)")
		ct.Must(err)
		ct.checkMessages(e)
	})
}
