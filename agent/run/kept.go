package run

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

// Schema identifies the file format. Other versions are rejected, because a plan is
// applied exactly or not at all.
const KeptSchema = "mqhk.plan/v1"

// Plan is a plan that was saved to be reviewed, approved and applied once.
type Kept struct {
	Schema string        `json:"schema"`
	ID     string        `json:"id"`   // hexadecimal SHA-256 of the other fields
	Made   time.Time     `json:"made"` // by the clock of Host
	Host   string        `json:"host"`
	Totals record.Totals `json:"totals"` // of all tasks
	Tasks  []KeptTask    `json:"tasks"`
}

// Task holds the actions of one task on one target, and the state that they were planned
// from.
type KeptTask struct {
	Target       string            `json:"target"`
	Platform     string            `json:"platform"`
	Policy       string            `json:"policy"`
	PolicyDigest string            `json:"policy_digest"`
	Task         string            `json:"task"`
	Plugin       record.Plugin     `json:"plugin"`
	Strategy     string            `json:"strategy"`
	Promise      record.Promise    `json:"promise"`
	Totals       record.Totals     `json:"totals"`
	Findings     []finding.Finding `json:"findings"`
	Managers     []KeptManager     `json:"queue_managers"`
	Actions      []KeptAction      `json:"actions"`
}

// QueueManager is the state of a queue manager's log when the plan was made.
type KeptManager struct {
	Name        string     `json:"name"`
	Incarnation string     `json:"incarnation"`
	Observed    string     `json:"observed"` // RFC 3339, by its own clock; empty if unknown
	Points      []KeptMark `json:"marks"`
	// Segments names the segments from the oldest recovery point onwards, oldest first. A
	// missing segment whose name is unknown is "".
	Segments []string `json:"line"`
	// Restart is where the restart range begins. It is set where positions are stable,
	// and is then compared instead of Points.
	Restart *recovery.Position `json:"restart,omitempty"`
}

// Point is a recovery point.
type KeptMark struct {
	Kind    string `json:"kind"`
	Segment string `json:"segment"` // as named by MQ; may be empty
	Entry   string `json:"entry"`   // time of the oldest entry, as reported by MQ
	Source  string `json:"source"`  // the message or command that reported it
	// Position is an index into QueueManager.Segments. Positions from different plans
	// cannot be compared.
	Position int `json:"position"`
}

// ErrInvalid means that the tasks cannot be saved as a plan.
var ErrInvalid = errors.New("cannot save the plan")

// New returns a plan of the tasks. It returns an error wrapping [ErrInvalid] if the plan
// could not be applied exactly: for example, if a task lacks its plugin's hash, an action
// lacks its segment, or a name is not valid UTF-8.
func KeepPlan(made time.Time, host string, tasks []KeptTask) (Kept, error) {
	k := Kept{Schema: KeptSchema, Made: made.UTC().Round(0), Host: host, Tasks: slices.Clone(tasks)}
	for _, t := range k.Tasks {
		addTotals(&k.Totals, t.Totals)
	}
	if err := k.validate(); err != nil {
		return Kept{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	var err error
	if k.ID, err = k.digest(); err != nil {
		return Kept{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	text, err := k.Text()
	if err != nil {
		return Kept{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	// JSON replaces invalid UTF-8, which would change the name of a segment.
	if read, err := parse(text); err != nil || !reflect.DeepEqual(read, k) {
		return Kept{}, fmt.Errorf("%w: it contains text that is not valid UTF-8", ErrInvalid)
	}
	return k, nil
}

// Find returns the plan's entry for a task on a target.
func (k Kept) Find(policy, task, target string) (KeptTask, bool) {
	for _, t := range k.Tasks {
		if t.Policy == policy && t.Task == task && t.Target == target {
			return t, true
		}
	}
	return KeptTask{}, false
}

func (t KeptTask) String() string { return t.Policy + "/" + t.Task + " on " + t.Target }
