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

// recover starts the queue manager if it crashed: at once, or with what it needs
// from the store where the policy promises no more. What was committed is there.
func (k *killing) recover() {
	k.t.Helper()
	if state := k.state(); state == string(qmgr.Crashed) {
		k.startManager()
	} else if state != string(qmgr.Running) {
		k.t.Fatalf("the queue manager is %s", state)
	}
	k.open(func(e *sim.Estate) { k.intact(e) })
	rows := k.trail()
	there := k.receivers()
	for _, one := range judge(k.t, rows).intents {
		if one.kind == plugins.KindDelete && one.state() == plugins.Done && one.row.seq > k.restored && slices.Contains(there, one.name()) {
			k.t.Errorf("it is there: %s", one)
		}
	}
}

// intact compares what is on the queues with what was there before.
func (k *killing) intact(e *sim.Estate) {
	k.t.Helper()
	now := persistent(k.t, e)
	for message := range k.before {
		if !now[message] {
			k.t.Errorf("message %.60s is lost", message)
		}
	}
}

// state says how the queue manager is.
func (k *killing) state() string {
	k.t.Helper()
	e, err := sim.Look(k.t.Context(), k.path("estate"))
	k.must(err)
	defer func() { k.must(e.Close(k.t.Context())) }()
	return e.Status().Managers[0].State
}

const strmqm = "STRMQM MQMNAME(ORDERS)"

func (k *killing) startManager() {
	k.t.Helper()
	status, out := k.try("sim", "cl", "ORDERS", strmqm)
	switch {
	case status == 0:
	case k.policy == "least" && strings.Contains(out, "AMQ7432"):
		k.mqhk("archive", "restore", "ORDERS", "--needed")
		rows := k.trail()
		k.restored = rows[len(rows)-1].seq
		// What was restored is held until a clean start.
		k.mqhk("sim", "cl", "ORDERS", strmqm, "ENDMQM MQMNAME(ORDERS) OPTION(*IMMED)", strmqm)
	default:
		k.t.Fatalf("the queue manager does not start: %s", out)
	}
}

// finish has an apply run to its end and looks at what all of them left.
func (k *killing) finish() {
	k.t.Helper()
	status, out := k.try(k.apply()...)
	if unknown := strings.Contains(out, "outcome-unknown"); status != 0 && (status != cliutil.ExitCritical || !unknown) {
		k.t.Fatalf("exit %d: %s", status, out)
	} else if unknown {
		k.open(func(e *sim.Estate) { k.images(e) }) // a person looks, and does it
		k.byHand++
	}
	k.check()
}

// images records them as an operator does.
func (k *killing) images(e *sim.Estate) {
	k.t.Helper()
	for _, text := range []string{"CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)"} {
		_, err := e.CL(k.t.Context(), "ORDERS", e.Job(), text)
		k.must(err)
	}
}

// check holds what is there against what the ledger says.
func (k *killing) check() {
	k.t.Helper()
	k.mqhk("history", "verify")
	gone := map[string]*intended{}
	for _, one := range judge(k.t, k.trail()).intents {
		if !one.settled() {
			k.t.Errorf("nobody found out: %s", one)
		}
		if one.kind != plugins.KindDelete || one.state() != plugins.Done {
			continue
		}
		if first := gone[one.name()]; first != nil && first.row.seq > k.restored {
			k.t.Errorf("twice: %s, %s", first, one)
		}
		gone[one.name()] = one
	}
	copies := k.copies()
	there := k.receivers()
	for name := range k.seen {
		switch {
		case slices.Contains(there, name):
		case gone[name] == nil:
			k.t.Errorf("%s is gone, and no outcome says so", name)
		case k.policy != "images" && !copies[name]:
			k.t.Errorf("%s is gone, and there is no verified copy", name)
		}
	}
	k.tidy()
}

// copies gives the receivers of which there is a verified copy.
func (k *killing) copies() map[string]bool {
	k.t.Helper()
	var list struct{ Copies []service.Copy }
	k.must(json.Unmarshal([]byte(k.mqhk("archive", "list", "--format", "json")), &list))
	verified := map[string]bool{}
	for _, c := range list.Copies {
		verified[c.Segment] = verified[c.Segment] || c.Verified
	}
	return verified
}

// tidy makes sure that nothing piles up: save files, parts of copies, sockets.
func (k *killing) tidy() {
	k.t.Helper()
	if left := k.saveFiles(); len(left) > 0 {
		k.t.Errorf("save files are left: %v", left)
	}
	for _, store := range []string{"vault", "files"} {
		if left, _ := filepath.Glob(k.path(store, "*", "*.part")); len(left) > 0 {
			k.t.Errorf("parts of copies are left: %v", left)
		}
	}
	old := time.Now().Add(-time.Hour)
	left, _ := filepath.Glob(k.path("tmp", "*"))
	for _, name := range left {
		k.must(os.Chtimes(name, old, old)) // as the next night finds them
	}
	if p := k.start("run", "--policy", k.policy); p.status() != 0 {
		k.t.Errorf("a plan failed: %s", &p.out)
	}
	if left, _ := filepath.Glob(k.path("tmp", "*")); len(left) > 0 {
		k.t.Errorf("temporary files pile up: %v", left)
	}
}

// disaster damages every queue after a crash. Where the policy promises that a
// rebuild works at once, it does: nothing that it needs has gone.
func (k *killing) disaster() {
	k.t.Helper()
	k.work()
	k.mqhk("sim", "fault", "ORDERS", "crash")
	k.startManager()
	if k.policy == "least" {
		k.mqhk("archive", "restore", "ORDERS", "--needed")
	}
	k.open(func(e *sim.Estate) {
		k.intact(e)
		for _, q := range e.Manager("ORDERS").Queues() {
			_, err := e.Fault(k.t.Context(), "ORDERS", "damage", q.Name)
			k.must(err)
		}
		_, err := e.CL(k.t.Context(), "ORDERS", e.Job(), "RCRMQMOBJ OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS)")
		k.must(err)
		k.intact(e)
	})
}

// trailRow is a row of the ledger's trail as it stands in the file, read past
// the ledger itself.
type trailRow struct {
	seq                     int64
	kind, target, task, run string
	body                    []byte
}

// trailBody has what is read of the bodies of claims, intents and outcomes.
type trailBody struct {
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

// database opens the ledger's file past the ledger, to be read: whatever a
// process that died has left in it stays as it is.
func (s *site) database() *sql.DB {
	s.t.Helper()
	if s.db == nil {
		file := url.URL{Scheme: "file", Path: s.path("state", service.LedgerDirName, ledger.FileName), RawQuery: "mode=ro"}
		db, err := sql.Open("sqlite", file.String())
		s.must(err)
		db.SetMaxOpenConns(1)
		s.t.Cleanup(s.letGo)
		s.db = db
	}
	return s.db
}

// letGo closes it: mqhk finds the ledger as it is when nobody looks.
func (s *site) letGo() {
	if s.db != nil {
		_ = s.db.Close() // it was only read
		s.db = nil
	}
}

// rows counts the rows of the trail, as far as they can be read now.
func (s *site) rows() (n int64) {
	if s.database().QueryRowContext(s.t.Context(), "SELECT coalesce(max(seq), 0) FROM trail").Scan(&n) != nil {
		return 0 // somebody is about to open it
	}
	return n
}

// trail reads all rows of a ledger that nobody writes.
func (s *site) trail() []trailRow {
	s.t.Helper()
	defer s.letGo()
	found, err := s.database().QueryContext(s.t.Context(), "SELECT seq, kind, target, task, run, body FROM trail ORDER BY seq")
	s.must(err)
	defer found.Close()
	var all []trailRow
	for found.Next() {
		var r trailRow
		s.must(found.Scan(&r.seq, &r.kind, &r.target, &r.task, &r.run, &r.body))
		all = append(all, r)
	}
	s.must(found.Err())
	return all
}

// intended is an action that was intended, with all that was seen of it.
type intended struct {
	row              trailRow
	kind             plugins.Kind
	action, object   string
	segment          recovery.SegmentID
	fingerprint      string
	states           []plugins.State
	evidence, seenBy string
	seenAt           int64 // row of the last outcome
}

// account is what a trail says.
type account struct {
	intents  []*intended
	overlaps int // claims that were taken while another stood
}

// judge reads a trail and finds what must never stand there: an intent of a
// claim that was over, an older claim after a newer, an end after the end.
func judge(t *testing.T, rows []trailRow) account {
	t.Helper()
	var a account
	epochs, held := map[string]int64{}, map[string]bool{}
	byID := map[int64]*intended{}
	for _, r := range rows {
		lease := r.target + " " + r.task
		body := r.read(t)
		switch r.kind {
		case "claim":
			if body.Epoch <= epochs[lease] {
				t.Errorf("row %d: claim %d of %s after claim %d", r.seq, body.Epoch, lease, epochs[lease])
			}
			if held[lease] {
				a.overlaps++
			}
			epochs[lease], held[lease] = body.Epoch, true
		case "release":
			held[lease] = false
		case "intent":
			if !held[lease] || body.Epoch != epochs[lease] {
				t.Errorf("row %d: intent of %s under claim %d, the last is %d, held %t", r.seq, lease, body.Epoch, epochs[lease], held[lease])
			}
			for i, action := range body.Actions {
				one := &intended{row: r, kind: action.Kind, action: action.ID, object: action.Object, segment: action.Segment, fingerprint: action.Fingerprint}
				byID[r.seq<<8+int64(i)] = one
				a.intents = append(a.intents, one)
			}
		case "outcome":
			for _, o := range body.Outcomes {
				a.outcome(t, r, byID[o.Intent], o.State, o.Evidence)
			}
		}
	}
	return a
}

// read gives the body of a row of a kind that is of interest.
func (r trailRow) read(t *testing.T) trailBody {
	t.Helper()
	var body trailBody
	switch r.kind {
	case "claim", "intent", "outcome":
		if err := json.Unmarshal(r.body, &body); err != nil {
			t.Fatalf("row %d, %s: %v", r.seq, r.kind, err)
		}
	}
	return body
}

func (a account) outcome(t *testing.T, r trailRow, of *intended, state plugins.State, evidence string) {
	t.Helper()
	if of == nil {
		t.Errorf("row %d: an outcome of nothing that was intended", r.seq)
		return
	}
	if n := len(of.states); n > 0 && of.states[n-1] != plugins.Unknown && of.states[n-1] != plugins.Pending {
		t.Errorf("row %d: %s %s is %s after it was %s", r.seq, of.kind, of.object, state, of.states[n-1])
	}
	of.states, of.evidence, of.seenBy, of.seenAt = append(of.states, state), evidence, r.run, r.seq
}

// String shows an intent.
func (i *intended) String() string {
	return fmt.Sprintf("row %d, run %s: %s %s %s: %s (%s)", i.row.seq, i.row.run, i.action, i.kind, i.object, cmp.Or(i.state(), "no outcome"), i.evidence)
}

func (i *intended) state() plugins.State {
	if len(i.states) == 0 {
		return ""
	}
	return i.states[len(i.states)-1]
}

// settled tells whether it has an end, or is unknown with what was seen.
func (i *intended) settled() bool {
	switch i.state() {
	case plugins.Done, plugins.Failed, plugins.Skipped, plugins.Retry:
		return true
	case plugins.Unknown, plugins.Pending:
		return i.evidence != ""
	default:
		return false
	}
}

// name gives the receiver it is about.
func (i *intended) name() string {
	_, name, _ := strings.Cut(i.object, "/")
	return cmp.Or(i.segment.Name, name)
}
