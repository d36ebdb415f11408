package platform

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/shell"
)

// Use is what something is needed for.
type Use string

// The uses.
const (
	ForPlan    Use = "plan"
	ForDelete  Use = "delete"
	ForSave    Use = "save"    // to a store
	ForImages  Use = "images"  // recording media images
	ForRestore Use = "restore" // from a store
	ForBackup  Use = "backup"  // of coupling facility structures
)

// SegmentUses returns the uses of platforms with stores, in the order reported.
func SegmentUses() []Use { return []Use{ForPlan, ForDelete, ForSave, ForImages, ForRestore} }

// Verdict says whether something that is needed is there.
type Verdict string

// The verdicts.
const (
	Yes     Verdict = "yes"
	No      Verdict = "no"
	Unknown Verdict = "unknown" // nobody could tell
)

// Needs says for what a target is checked.
type Needs struct {
	Uses   []Use           // empty: all
	Stores []connect.Store // that segments are saved to and restored from
	// User is the profile that the grants are for; empty: the system is asked
	// who asks.
	User string
}

// Includes reports whether the target is checked for a use.
func (n Needs) Includes(u Use) bool { return len(n.Uses) == 0 || slices.Contains(n.Uses, u) }

// Filter returns the uses that the target is checked for.
func (n Needs) Filter(uses ...Use) []Use {
	return slices.DeleteFunc(slices.Clone(uses), func(u Use) bool { return !n.Includes(u) })
}

// Checked is one fact or authority that was tested without changing anything.
type Checked struct {
	What string `json:"what"`
	For  []Use  `json:"for"`
	// Wanted: without it mqhk works, and says in each plan what it could not
	// check.
	Wanted    bool     `json:"wanted,omitempty"`
	Verdict   Verdict  `json:"verdict"`
	Detail    string   `json:"detail,omitempty"` // what was answered
	Log       string   `json:"log,omitempty"`    // the directory of the extents, in the row that found it
	Questions []string `json:"questions"`        // the displays that tested it
	// Grant is what somebody with the authority for it submits so that the
	// verdict becomes yes. It names all that mqhk needs of the object, not only
	// what is missing: on IBM i a user who is granted one thing in person has no
	// more of what everybody may.
	Grant []string `json:"grant,omitempty"`
}

// Check tests, with read-only queries, what a target needs for some uses. It fails
// only if ctx ends.
func Check(ctx context.Context, driver Driver, target mq.Target, asker mq.Asker, needs Needs) ([]Checked, error) {
	all := driver.Preflight(ctx, asker, target, needs)
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("checking %s: %w", target, err)
	}
	for i := range all {
		all[i].showable()
	}
	return all, nil
}

// unshowable is why a grant is not printed.
const unshowable = "what would grant it holds a name that can't be shown, so it is not printed"

// showable takes back what a person would be told to submit without seeing all
// of it: names come from answers, and what holds a control character is no name.
// Half of what is needed would help nobody.
func (row *Checked) showable() {
	if !slices.ContainsFunc(row.Grant, func(text string) bool { return text == "" || !shell.Printable(text) }) {
		return
	}
	row.Grant = nil
	if row.Detail != "" {
		row.Detail += "; "
	}
	row.Detail += unshowable
}

// FailureText describes a failed query in one line.
func FailureText(err error) string {
	var failed *mq.Failed
	var refused *mq.Refused
	switch {
	case errors.As(err, new(*mq.NotAnswered)):
		return "not answered"
	case errors.As(err, &refused):
		return "refused: " + refused.Why
	case errors.As(err, &failed):
		return FirstLine(failed.Body)
	}
	return err.Error()
}

// FirstLine returns the first line of a response.
func FirstLine(body []byte) string {
	for i, b := range body {
		if b == '\n' || b == '\r' {
			return string(body[:i])
		}
	}
	return string(body)
}
