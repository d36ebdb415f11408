package cli

import (
	"cmp"
	"database/sql"
	"encoding/json"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/ibmi/qmgr"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/plugins"
)

// restartAndCheck restarts the queue manager if it crashed, and checks that all committed
// messages are there and that no receiver recorded as deleted still exists.
func (ct *crashTest) restartAndCheck() {
	ct.t.Helper()
	if state := ct.managerState(); state == string(qmgr.Crashed) {
		ct.startManager()
	} else if state != string(qmgr.Running) {
		ct.t.Fatalf("the queue manager is %s", state)
	}
	ct.withEstate(func(e *sim.Estate) { ct.checkMessages(e) })
	rows := ct.auditLog()
	existing := ct.receivers()
	for _, in := range checkAuditLog(ct.t, rows).intents {
		if in.kind == plugins.KindDelete && in.state() == plugins.Done && in.row.seq > ct.restoreSeq && slices.Contains(existing, in.segmentName()) {
			ct.t.Errorf("recorded as deleted but still exists: %s", in)
		}
	}
}

// checkMessages checks that every persistent message from before the apply is still on
// its queue.
func (ct *crashTest) checkMessages(e *sim.Estate) {
	ct.t.Helper()
	present := persistentMessages(ct.t, e)
	for message := range ct.messagesBefore {
		if !present[message] {
			ct.t.Errorf("message %.60s is lost", message)
		}
	}
}

// managerState returns the state of the queue manager.
func (ct *crashTest) managerState() string {
	ct.t.Helper()
	e, err := sim.OpenReadOnly(ct.t.Context(), ct.path("estate"))
	ct.must(err)
	defer func() { ct.must(e.Close(ct.t.Context())) }()
	return e.Status().Managers[0].State
}

const strmqm = "STRMQM MQMNAME(ORDERS)"

// startManager starts the queue manager. The policy "least" archives and deletes even the
// receivers that a restart needs, so if the start fails for lack of a receiver (AMQ7432),
// startManager restores them and tries again.
func (ct *crashTest) startManager() {
	ct.t.Helper()
	status, out := ct.try("sim", "cl", "ORDERS", strmqm)
	switch {
	case status == 0:
	case ct.policy == "least" && strings.Contains(out, "AMQ7432"):
		ct.mqhk("archive", "restore", "ORDERS", "--needed")
		rows := ct.auditLog()
		ct.restoreSeq = rows[len(rows)-1].seq
		// Restored receivers are held until a clean start, so end and start the queue
		// manager once more.
		ct.mqhk("sim", "cl", "ORDERS", strmqm, "ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", strmqm)
	default:
		ct.t.Fatalf("the queue manager does not start: %s", out)
	}
}

// applyAndCheck runs an apply to completion and checks the combined result of all applies
// so far.
func (ct *crashTest) applyAndCheck() {
	ct.t.Helper()
	status, out := ct.try(ct.applyArgs()...)
	if unknown := strings.Contains(out, "outcome-unknown"); status != 0 && (status != cliutil.ExitCritical || !unknown) {
		ct.t.Fatalf("exit %d: %s", status, out)
	} else if unknown {
		ct.withEstate(func(e *sim.Estate) { ct.recordImages(e) }) // as an operator would after checking
		ct.manualRepeats++
	}
	ct.checkLedger()
}

// recordImages attaches a new receiver and records media images of all objects, as an
// operator would.
func (ct *crashTest) recordImages(e *sim.Estate) {
	ct.t.Helper()
	for _, text := range []string{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"} {
		_, err := e.CL(ct.t.Context(), "ORDERS", e.NewJob(), text)
		ct.must(err)
	}
}

// checkLedger checks that the ledger verifies, that every intent has been reconciled, and
// that every receiver that is gone was deleted once, with a recorded outcome and, if the
// policy saves receivers, a verified copy.
func (ct *crashTest) checkLedger() {
	ct.t.Helper()
	ct.mqhk("history", "verify")
	deleted := map[string]*intent{}
	for _, in := range checkAuditLog(ct.t, ct.auditLog()).intents {
		if !in.isReconciled() {
			ct.t.Errorf("intent was never reconciled: %s", in)
		}
		if in.kind != plugins.KindDelete || in.state() != plugins.Done {
			continue
		}
		if first := deleted[in.segmentName()]; first != nil && first.row.seq > ct.restoreSeq {
			ct.t.Errorf("deleted twice: %s, %s", first, in)
		}
		deleted[in.segmentName()] = in
	}
	copies := ct.verifiedCopies()
	existing := ct.receivers()
	for name := range ct.knownReceivers {
		switch {
		case slices.Contains(existing, name):
		case deleted[name] == nil:
			ct.t.Errorf("%s was deleted without a recorded outcome", name)
		case ct.policy != "images" && !copies[name]:
			ct.t.Errorf("%s was deleted without a verified copy", name)
		}
	}
	ct.checkNoLeftovers()
}

// verifiedCopies returns the set of receivers that have a verified copy.
func (ct *crashTest) verifiedCopies() map[string]bool {
	ct.t.Helper()
	var list struct{ Copies []service.Copy }
	ct.must(json.Unmarshal([]byte(ct.mqhk("archive", "list", "--format", "json")), &list))
	verified := map[string]bool{}
	for _, c := range list.Copies {
		verified[c.Segment] = verified[c.Segment] || c.Verified
	}
	return verified
}

// checkNoLeftovers checks that no save files, partial copies or sockets accumulate.
func (ct *crashTest) checkNoLeftovers() {
	ct.t.Helper()
	if left := ct.saveFiles(); len(left) > 0 {
		ct.t.Errorf("save files left behind: %v", left)
	}
	for _, store := range []string{"vault", "files"} {
		if left, _ := filepath.Glob(ct.path(store, "*", "*.part")); len(left) > 0 {
			ct.t.Errorf("partial copies left behind: %v", left)
		}
	}
	old := time.Now().Add(-time.Hour)
	left, _ := filepath.Glob(ct.path("tmp", "*"))
	for _, name := range left {
		ct.must(os.Chtimes(name, old, old)) // old enough for the next run to remove them
	}
	if p := ct.start("run", "--policy", ct.policy); p.wait() != 0 {
		ct.t.Errorf("a plan failed: %s", &p.out)
	}
	if left, _ := filepath.Glob(ct.path("tmp", "*")); len(left) > 0 {
		ct.t.Errorf("temporary files left behind: %v", left)
	}
}

// checkMediaRecovery crashes the queue manager, damages every queue and checks that media
// recovery brings back all messages. Only the policy "least", which keeps required
// receivers in the store instead of on the system, may need a restore first.
func (ct *crashTest) checkMediaRecovery() {
	ct.t.Helper()
	ct.runWorkload()
	ct.mqhk("sim", "fault", "ORDERS", "crash")
	ct.startManager()
	if ct.policy == "least" {
		ct.mqhk("archive", "restore", "ORDERS", "--needed")
	}
	ct.withEstate(func(e *sim.Estate) {
		ct.checkMessages(e)
		for _, q := range e.IBMiManager("ORDERS").Queues() {
			_, err := e.InjectFault(ct.t.Context(), "ORDERS", "damage", q.Name)
			ct.must(err)
		}
		_, err := e.CL(ct.t.Context(), "ORDERS", e.NewJob(), "RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)")
		ct.must(err)
		ct.checkMessages(e)
	})
}

// auditRow is a row of the ledger's audit log (the SQL table "trail"), read directly from
// the database.
type auditRow struct {
	seq                     int64
	kind, target, task, run string
	body                    []byte
}

// auditBody holds the fields that the tests need from claim, intent and outcome rows.
type auditBody struct {
	Epoch   int64 `json:"epoch"`
	Actions []struct {
		ID          string             `json:"id"`
		Kind        plugins.Kind       `json:"kind"`
		Object      string             `json:"object"`
		Segment     recovery.SegmentID `json:"segment"`
		Fingerprint string             `json:"fingerprint"`
	} `json:"actions"`
	Outcomes []struct {
		Intent   int64         `json:"intent"`
		State    plugins.State `json:"state"`
		Evidence string        `json:"evidence"`
	} `json:"outcomes"`
}

// database opens the ledger's database read-only, bypassing package ledger, so that
// whatever a killed process left there stays unchanged.
func (f *fixture) database() *sql.DB {
	f.t.Helper()
	if f.db == nil {
		file := url.URL{Scheme: "file", Path: f.path("state", service.LedgerDirName, ledger.FileName), RawQuery: "mode=ro"}
		db, err := sql.Open("sqlite", file.String())
		f.must(err)
		db.SetMaxOpenConns(1)
		f.t.Cleanup(f.closeDatabase)
		f.db = db
	}
	return f.db
}

// closeDatabase closes the test's connection, so that it does not affect mqhk.
func (f *fixture) closeDatabase() {
	if f.db != nil {
		_ = f.db.Close() // read-only
		f.db = nil
	}
}

// lastAuditSeq returns the sequence number of the last audit log row, or 0 if it cannot
// be read at the moment.
func (f *fixture) lastAuditSeq() (n int64) {
	if f.database().QueryRowContext(f.t.Context(), "SELECT coalesce(max(seq), 0) FROM trail").Scan(&n) != nil {
		return 0 // another process is opening the database
	}
	return n
}

// auditLog returns all rows of the audit log. No process may be writing to it.
func (f *fixture) auditLog() []auditRow {
	f.t.Helper()
	defer f.closeDatabase()
	rows, err := f.database().QueryContext(f.t.Context(), "SELECT seq, kind, target, task, run, body FROM trail ORDER BY seq")
	f.must(err)
	defer rows.Close()
	var all []auditRow
	for rows.Next() {
		var r auditRow
		f.must(rows.Scan(&r.seq, &r.kind, &r.target, &r.task, &r.run, &r.body))
		all = append(all, r)
	}
	f.must(rows.Err())
	return all
}

// intent is an intended action with its recorded outcomes.
type intent struct {
	row                  auditRow
	kind                 plugins.Kind
	action, object       string
	segment              recovery.SegmentID
	fingerprint          string
	states               []plugins.State
	evidence, outcomeRun string
	outcomeSeq           int64 // row of the last outcome
}

// auditSummary is the result of checkAuditLog.
type auditSummary struct {
	intents  []*intent
	overlaps int // leases acquired while another was held
}

// checkAuditLog replays the audit log and reports impossible sequences: an intent without
// a current lease, a lease epoch that does not increase, or an outcome after a final
// outcome.
func checkAuditLog(t *testing.T, rows []auditRow) auditSummary {
	t.Helper()
	var summary auditSummary
	epochs, held := map[string]int64{}, map[string]bool{}
	byID := map[int64]*intent{}
	for _, r := range rows {
		lease := r.target + " " + r.task
		body := r.decodeBody(t)
		switch r.kind {
		case "claim":
			if body.Epoch <= epochs[lease] {
				t.Errorf("row %d: claim %d of %s after claim %d", r.seq, body.Epoch, lease, epochs[lease])
			}
			if held[lease] {
				summary.overlaps++
			}
			epochs[lease], held[lease] = body.Epoch, true
		case "release":
			held[lease] = false
		case "intent":
			if !held[lease] || body.Epoch != epochs[lease] {
				t.Errorf("row %d: intent of %s under claim %d, the last is %d, held %t", r.seq, lease, body.Epoch, epochs[lease], held[lease])
			}
			for i, action := range body.Actions {
				in := &intent{row: r, kind: action.Kind, action: action.ID, object: action.Object, segment: action.Segment, fingerprint: action.Fingerprint}
				// An intent's ID is its row number and, in the low 8 bits, the index of
				// its action.
				byID[r.seq<<8+int64(i)] = in
				summary.intents = append(summary.intents, in)
			}
		case "outcome":
			for _, o := range body.Outcomes {
				summary.addOutcome(t, r, byID[o.Intent], o.State, o.Evidence)
			}
		}
	}
	return summary
}

// decodeBody decodes the body of a claim, intent or outcome row. It is empty for other
// kinds.
func (r auditRow) decodeBody(t *testing.T) auditBody {
	t.Helper()
	var body auditBody
	switch r.kind {
	case "claim", "intent", "outcome":
		if err := json.Unmarshal(r.body, &body); err != nil {
			t.Fatalf("row %d, %s: %v", r.seq, r.kind, err)
		}
	}
	return body
}

func (a auditSummary) addOutcome(t *testing.T, r auditRow, in *intent, state plugins.State, evidence string) {
	t.Helper()
	if in == nil {
		t.Errorf("row %d: outcome without an intent", r.seq)
		return
	}
	if n := len(in.states); n > 0 && in.states[n-1] != plugins.Unknown && in.states[n-1] != plugins.Pending {
		t.Errorf("row %d: %s %s is %s after it was %s", r.seq, in.kind, in.object, state, in.states[n-1])
	}
	in.states, in.evidence, in.outcomeRun, in.outcomeSeq = append(in.states, state), evidence, r.run, r.seq
}

func (i *intent) String() string {
	return fmt.Sprintf("row %d, run %s: %s %s %s: %s (%s)", i.row.seq, i.row.run, i.action, i.kind, i.object, cmp.Or(i.state(), "no outcome"), i.evidence)
}

func (i *intent) state() plugins.State {
	if len(i.states) == 0 {
		return ""
	}
	return i.states[len(i.states)-1]
}

// isReconciled reports whether the intent has a final outcome, or an unknown one with
// evidence.
func (i *intent) isReconciled() bool {
	switch i.state() {
	case plugins.Done, plugins.Failed, plugins.Skipped, plugins.Retry:
		return true
	case plugins.Unknown, plugins.Pending:
		return i.evidence != ""
	default:
		return false
	}
}

// segmentName returns the name of the action's receiver or extent.
func (i *intent) segmentName() string {
	_, name, _ := strings.Cut(i.object, "/")
	return cmp.Or(i.segment.Name, name)
}
