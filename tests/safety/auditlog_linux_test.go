package safety

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// auditRow is a row of the ledger's audit log. It is read directly from the database, so that
// tests can check the log independently of package ledger.
//
// A process first acquires a lease, which is an expiring lock on a target (a row of kind
// "claim"). It writes an "intent" row before it performs actions, an "outcome" row after
// them, and a "release" row when it gives up the lease.
type auditRow struct {
	seq                     int64 // sequence number of the row
	kind, target, task, run string
	body                    []byte
}

// auditBody holds the JSON fields that the tests need from claim, intent and outcome
// rows.
type auditBody struct {
	Epoch   int64 `json:"epoch"` // of the lease; increases each time the lease is acquired
	Actions []struct {
		ID          string             `json:"id"`
		Kind        sdk.Kind           `json:"kind"`
		Object      string             `json:"object"`
		Segment     recovery.SegmentID `json:"segment"`
		Fingerprint string             `json:"fingerprint"`
	} `json:"actions"` // of an intent row
	Outcomes []struct {
		Intent   int64     `json:"intent"` // ID of the intent; see checkAuditLog
		State    sdk.State `json:"state"`
		Evidence string    `json:"evidence"`
	} `json:"outcomes"`
}

// lastAuditSeq returns the sequence number of the last audit log row, or 0 if it cannot
// be read at the moment.
func lastAuditSeq(f *harness.Site) (n int64) {
	if f.Database().QueryRowContext(f.T.Context(), "SELECT coalesce(max(seq), 0) FROM audit_log").Scan(&n) != nil {
		return 0 // another process is opening the database
	}
	return n
}

// auditLog returns all rows of the audit log. No process may be writing to it.
func auditLog(f *harness.Site) []auditRow {
	f.T.Helper()
	defer f.CloseDatabase()
	rows, err := f.Database().QueryContext(f.T.Context(), "SELECT seq, kind, target, task, run, body FROM audit_log ORDER BY seq")
	f.Must(err)
	defer rows.Close()
	var all []auditRow
	for rows.Next() {
		var r auditRow
		f.Must(rows.Scan(&r.seq, &r.kind, &r.target, &r.task, &r.run, &r.body))
		all = append(all, r)
	}
	f.Must(rows.Err())
	return all
}

// intent is an action that mqhk recorded before performing it, with the outcomes that it
// recorded afterwards.
type intent struct {
	row         auditRow // the intent row
	kind        sdk.Kind
	action      string // the action's ID
	object      string // what the action applies to, such as LIBRARY/RECEIVER
	segment     recovery.SegmentID
	fingerprint string
	states      []sdk.State // one per outcome, oldest first; Unknown and Pending are not final

	// These fields describe the last outcome.
	evidence   string // its explanation
	outcomeRun string // the run that recorded it
	outcomeSeq int64  // its row
}

// auditSummary is the result of checkAuditLog.
type auditSummary struct {
	intents  []*intent
	overlaps int // how often a lease was acquired although its previous holder had not released it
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
				t.Errorf("row %d: epoch %d of lease %s does not exceed the previous epoch %d", r.seq, body.Epoch, lease, epochs[lease])
			}
			if held[lease] {
				summary.overlaps++
			}
			epochs[lease], held[lease] = body.Epoch, true
		case "release":
			held[lease] = false
		case "intent":
			if !held[lease] || body.Epoch != epochs[lease] {
				t.Errorf("row %d: intent without a current lease %s: its epoch is %d, the lease's is %d, lease held: %t", r.seq, lease, body.Epoch, epochs[lease], held[lease])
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

// addOutcome appends the outcome in row r to the intent in. It reports an error if the
// intent does not exist or already has a final outcome.
func (a auditSummary) addOutcome(t *testing.T, r auditRow, in *intent, state sdk.State, evidence string) {
	t.Helper()
	if in == nil {
		t.Errorf("row %d: outcome without an intent", r.seq)
		return
	}
	if n := len(in.states); n > 0 && in.states[n-1] != sdk.Unknown && in.states[n-1] != sdk.Pending {
		t.Errorf("row %d: %s %s is %s after it was %s", r.seq, in.kind, in.object, state, in.states[n-1])
	}
	in.states, in.evidence, in.outcomeRun, in.outcomeSeq = append(in.states, state), evidence, r.run, r.seq
}

func (i *intent) String() string {
	return fmt.Sprintf("row %d, run %s: %s %s %s: %s (%s)", i.row.seq, i.row.run, i.action, i.kind, i.object, cmp.Or(i.state(), "no outcome"), i.evidence)
}

func (i *intent) state() sdk.State {
	if len(i.states) == 0 {
		return ""
	}
	return i.states[len(i.states)-1]
}

// isReconciled reports whether mqhk has established what became of the intent: its last
// outcome is final, or is not final but has an explanation.
func (i *intent) isReconciled() bool {
	switch i.state() {
	case sdk.Done, sdk.Failed, sdk.Skipped, sdk.Retry:
		return true
	case sdk.Unknown, sdk.Pending:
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
