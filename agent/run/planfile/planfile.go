// Package planfile defines the format of a saved plan and decides whether one may still
// be applied.
//
// A saved plan is JSON whose ID is the hash of its content, so [Read] detects any edit.
// Besides the actions it holds the state that they were planned from, which [Plan.Check]
// compares with the current state. A plan that passes is still subject to the deletion
// guard in package run.
package planfile

import (
	"errors"
	"fmt"
	"reflect"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Schema identifies the file format. Other versions are rejected, because a plan is
// applied exactly or not at all. Some JSON keys, such as "marks" and "line",
// differ from the field names; they are part of the format and of a plan's ID.
const Schema = "mqhk.plan/v1"

// Plan is a plan that was saved to be reviewed, approved and applied once.
type Plan struct {
	Schema  string        `json:"schema"`
	ID      string        `json:"id"`   // hexadecimal SHA-256 of the other fields
	Created time.Time     `json:"made"` // by the clock of Host
	Host    string        `json:"host"`
	Totals  record.Totals `json:"totals"` // of all tasks
	Tasks   []Task        `json:"tasks"`
}

// Task holds the actions of one task on one target, and the state that they were planned
// from.
type Task struct {
	Target       string            `json:"target"`
	Platform     string            `json:"platform"`
	Policy       string            `json:"policy"`
	PolicyDigest string            `json:"policy_digest"` // a hash of the policy, to detect changes
	Task         string            `json:"task"`
	Plugin       record.Plugin     `json:"plugin"`
	Strategy     string            `json:"strategy"`
	Guarantee    record.Guarantee  `json:"guarantee"`
	Totals       record.Totals     `json:"totals"`
	Findings     []finding.Finding `json:"findings"`
	Managers     []QueueManager    `json:"queue_managers"`
	Actions      []Action          `json:"actions"`
}

// QueueManager is the state of a queue manager's log when the plan was made.
type QueueManager struct {
	Name        string  `json:"name"`
	Incarnation string  `json:"incarnation"` // identifies the log; changes if the log is re-created
	Observed    string  `json:"observed"`    // RFC 3339, by the queue manager's clock; empty if unknown
	Points      []Point `json:"marks"`
	// Segments names the segments from the oldest recovery point onwards, oldest first. A
	// missing segment whose name is unknown is "".
	Segments []string `json:"line"`
	// Restart is the oldest log position that a restart needs. It is set only on
	// platforms where positions from different observations can be compared (z/OS).
	// [Plan.Check] then compares it instead of Points.
	Restart *recovery.Position `json:"restart,omitempty"`
}

// Point is a recovery point: the oldest log entry that one kind of recovery needs.
type Point struct {
	Kind    string `json:"kind"`    // a recovery.RangeKind, such as "restart" or "media"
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
func New(created time.Time, host string, tasks []Task) (Plan, error) {
	p := Plan{Schema: Schema, Created: created.UTC().Round(0), Host: host, Tasks: slices.Clone(tasks)}
	for _, t := range p.Tasks {
		p.Totals.Add(t.Totals)
	}
	if err := p.validate(); err != nil {
		return Plan{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	var err error
	if p.ID, err = p.digest(); err != nil {
		return Plan{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	text, err := p.Text()
	if err != nil {
		return Plan{}, fmt.Errorf("%w: %w", ErrInvalid, err)
	}
	// JSON replaces invalid UTF-8, which would change the name of a segment.
	if read, err := parse(text); err != nil || !reflect.DeepEqual(read, p) {
		return Plan{}, fmt.Errorf("%w: it contains text that is not valid UTF-8", ErrInvalid)
	}
	return p, nil
}

// Find returns the plan's entry for a task on a target.
func (p Plan) Find(policy, task, target string) (Task, bool) {
	for _, t := range p.Tasks {
		if t.Policy == policy && t.Task == task && t.Target == target {
			return t, true
		}
	}
	return Task{}, false
}

func (t Task) String() string { return t.Policy + "/" + t.Task + " on " + t.Target }

// Action is the saved form of a [sdk.Action].
type Action struct {
	ID           string   `json:"id"`
	QueueManager string   `json:"queue_manager"`
	Kind         sdk.Kind `json:"kind"`
	Command      Command  `json:"command,omitzero"`
	Object       string   `json:"object"`
	Items        []string `json:"items"`
	Segment      Segment  `json:"segment,omitzero"`
	Fingerprint  string   `json:"fingerprint,omitempty"`
	Store        string   `json:"store,omitempty"`
	DependsOn    []string `json:"after"`
	Timeout      Duration `json:"within,omitzero"` // zero means the default
	Reason       string   `json:"reason"`
	// Unsaved is set if the segment is deleted without ever having been saved.
	Unsaved bool `json:"unsaved,omitempty"`
}

// Command is the saved form of a [sdk.Command].
type Command struct {
	Language     mq.Language `json:"language"`
	QueueManager string      `json:"queue_manager"`
	Text         string      `json:"text"`
}

// Segment is the saved form of a [recovery.SegmentID].
type Segment struct {
	QueueManager string `json:"queue_manager"`
	Library      string `json:"library,omitempty"`
	Name         string `json:"name"`
}

// Duration is a duration that is saved as text, such as "2m0s".
type Duration time.Duration

// MarshalText writes the duration with its units.
func (d Duration) MarshalText() ([]byte, error) { return []byte(time.Duration(d).String()), nil }

// UnmarshalText reads a duration with its units.
func (d *Duration) UnmarshalText(text []byte) error {
	parsed, err := time.ParseDuration(string(text))
	if err != nil {
		return fmt.Errorf("within: %w", err)
	}
	*d = Duration(parsed)
	return nil
}

// NewAction returns the saved form of an action.
func NewAction(a sdk.Action, unsaved bool) Action {
	return Action{
		ID: a.ID, QueueManager: a.QueueManager, Kind: a.Kind, Command: Command(a.Command),
		Object: a.Object, Items: append([]string{}, a.Items...), Segment: Segment(a.Segment),
		Fingerprint: a.Fingerprint, Store: a.Store, DependsOn: append([]string{}, a.DependsOn...),
		Timeout: Duration(a.Timeout), Reason: a.Reason, Unsaved: unsaved,
	}
}

// Planned returns the action as the plugin planned it.
func (a Action) Planned() sdk.Action {
	return sdk.Action{
		ID: a.ID, QueueManager: a.QueueManager, Kind: a.Kind, Command: sdk.Command(a.Command),
		Object: a.Object, Items: append([]string(nil), a.Items...), Segment: recovery.SegmentID(a.Segment),
		Fingerprint: a.Fingerprint, Store: a.Store, DependsOn: append([]string(nil), a.DependsOn...),
		Timeout: time.Duration(a.Timeout), Reason: a.Reason,
	}
}

func (a Action) hasSegment() bool {
	return a.Kind == sdk.KindArchive || a.Kind == sdk.KindMarkArchived || a.Kind == sdk.KindDelete
}
