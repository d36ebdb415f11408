// Package planfile defines the format of a saved plan and decides whether one may still
// be applied.
//
// A saved plan is JSON whose ID is the hash of its content, so [Read] detects any edit.
// Besides the actions it holds the state that they were planned from, which [Plan.Check]
// compares with the current state, and the marks on the segments that may be removed
// afterwards. A plan that passes is still subject to the deletion guard in package run.
package planfile

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"time"

	"github.com/mqhk/mqhk/agent/internal/jsonlimit"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Schema identifies the file format. Other versions are rejected, because a plan is
// applied exactly or not at all.
const Schema = "mqhk.plan/v2"

const (
	maxBytes        = 100 << 20
	minElementBytes = 32 // less than the average size of an action, a finding or a file in a plan
)

// Errors from reading a plan.
var (
	ErrNotAPlan = errors.New("not a saved plan")
	ErrVersion  = errors.New("the plan was saved by another version of mqhk; make a new plan")
	ErrModified = errors.New("the plan was modified after it was saved; make a new plan")
)

// Plan is a plan that was saved to be reviewed, approved and applied once.
type Plan struct {
	Schema  string    `json:"schema"`
	ID      string    `json:"id"`               // hexadecimal SHA-256 of the other fields
	Created time.Time `json:"created"`          // by the clock of Host
	Expires time.Time `json:"expires,omitzero"` // likewise; zero in a plan of an earlier version
	Host    string    `json:"host"`
	Tasks   []Task    `json:"tasks"`
}

// Task holds the actions of one task on one target, and the state that they were planned
// from.
type Task struct {
	Target       string            `json:"target"`
	Platform     mq.Platform       `json:"platform"`
	Policy       string            `json:"policy"`
	PolicyDigest string            `json:"policy_digest"`
	Task         string            `json:"task"`
	Plugin       record.Plugin     `json:"plugin"`
	ScriptSHA256 string            `json:"script_sha256,omitempty"`
	Totals       record.Totals     `json:"totals"`   // for the reviewer
	Findings     []finding.Finding `json:"findings"` // for the reviewer
	Logs         []Log             `json:"logs"`
	Actions      []sdk.Action      `json:"actions"`

	// Afterwards and Marks are all that the apply may do after the actions.
	Afterwards record.Afterwards `json:"afterwards,omitzero"`
	Marks      []Mark            `json:"marks,omitzero"`
}

// GoesOn reports whether the apply plans again after the task's actions.
func (t Task) GoesOn() bool { return t.Afterwards.MediaImages || len(t.Marks) > 0 }

func (t Task) String() string { return t.Policy + "/" + t.Task + " on " + t.Target }

// New returns a plan of the tasks that can be applied for the time validFor, which is at most [MaxAge].
func New(created time.Time, validFor time.Duration, host string, tasks []Task) (Plan, error) {
	created = created.UTC().Round(0)
	p := Plan{Schema: Schema, Created: created, Expires: created.Add(validFor), Host: host, Tasks: slices.Clone(tasks)}
	var err error
	p.ID, err = p.digest()
	return p, err
}

// digest returns the SHA-256 of the plan's text with an empty ID.
func (p Plan) digest() (string, error) {
	p.ID = ""
	text, err := p.Text()
	return fmt.Sprintf("%x", sha256.Sum256(text)), err
}

// Text returns the plan as it is stored in its file and in the ledger.
func (p Plan) Text() ([]byte, error) {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false) // for readability
	encoder.SetIndent("", "  ")
	err := encoder.Encode(p)
	return text.Bytes(), err
}

// Write writes a plan to a new file that only its owner can access. It never replaces a
// file. [Read] rejects a file that a crash left incomplete.
func Write(path string, p Plan) error {
	text, err := p.Text()
	if err != nil {
		return err
	}
	if len(text) > maxBytes {
		return fmt.Errorf("the plan has more than %d bytes; select fewer targets with --target, or apply without a saved plan", maxBytes)
	}
	f, err := acl.Create(path, 0o600)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("writing the plan to %s: the file already exists", path)
	} else if err != nil {
		return fmt.Errorf("writing the plan: %w", err)
	}
	_, err = f.Write(text)
	err = errors.Join(err, f.Sync(), f.Close())
	if err != nil {
		return fmt.Errorf("writing the plan: %w", errors.Join(err, os.Remove(path)))
	}
	return nil
}

// Read reads a plan from a file. The error wraps [ErrNotAPlan], [ErrVersion],
// [ErrModified] or a file system error.
func Read(path string) (Plan, error) {
	f, err := os.Open(path)
	if err != nil {
		return Plan{}, fmt.Errorf("reading the plan: %w", err)
	}
	defer f.Close()
	text, err := io.ReadAll(io.LimitReader(f, maxBytes+1))
	if err != nil {
		return Plan{}, fmt.Errorf("reading the plan: %w", err)
	}
	p, err := parse(text)
	if err != nil {
		return Plan{}, fmt.Errorf("reading the plan in %s: %w", path, err)
	}
	return p, nil
}

// parse decodes a plan, and rejects any modification other than white space.
func parse(text []byte) (Plan, error) {
	if len(text) > maxBytes {
		return Plan{}, fmt.Errorf("%w: it has more than %d bytes", ErrNotAPlan, maxBytes)
	}
	var p Plan
	switch err := jsonlimit.Unmarshal(text, &p, len(text)/minElementBytes); {
	case p.Schema != "" && p.Schema != Schema:
		return Plan{}, fmt.Errorf("%w: its schema is %q, this mqhk reads %q", ErrVersion, p.Schema, Schema)
	case err != nil:
		return Plan{}, fmt.Errorf("%w: %w", ErrNotAPlan, err)
	case p.Schema == "":
		return Plan{}, fmt.Errorf("%w: the schema is missing", ErrNotAPlan)
	}
	// The ID detects changed values. Encoding the plan again detects the changes that the
	// decoder ignores, such as a duplicate key that shows a reviewer another value.
	var given, again bytes.Buffer
	encoded, encodeErr := p.Text()
	id, digestErr := p.digest()
	err := errors.Join(encodeErr, digestErr, json.Compact(&given, text), json.Compact(&again, encoded))
	if err != nil || id != p.ID || !bytes.Equal(given.Bytes(), again.Bytes()) {
		return Plan{}, ErrModified
	}
	return p, nil
}
