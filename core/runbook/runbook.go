// Package runbook checks a recovery set of a z/OS queue manager or queue-sharing group,
// and writes the procedure that recovers it at another site (IBM topic "Alternative site
// recovery"). It performs no I/O.
//
// No job deletes a data set. A job that writes to a data set defines it in its first
// step and bypasses the other steps if that fails, so it cannot overwrite the data sets
// of the primary site.
//
// CSQJU003 pads an RBA with zeros. Like IBM's sample, the statements omit leading zero
// bytes: 000000063000 is written 063000. LRSNs are written as printed.
package runbook

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
)

// Runbook is a recovery procedure.
type Runbook struct {
	Group   string   `json:"group,omitempty"`
	Members []string `json:"members"`
	Method  Method   `json:"method"`

	// Point, Window and Loss are set for the method Logs only.
	RecoveryPoint Point  `json:"recovery_point,omitzero"`
	Window        Window `json:"window,omitzero"`
	DataLoss      *Loss  `json:"data_loss,omitempty"`

	MustMatch []string `json:"must_match"` // what must be the same at both sites
	Warnings  []string `json:"warnings"`
	Unchecked []string `json:"unchecked,omitempty"` // checks that could not be made, and assumptions
	Steps     []Step   `json:"steps"`
}

// Point is the recovery point: an RBA for a single queue manager, an LRSN for a group.
type Point struct {
	EndRBA  bsds.RBA  `json:"end_rba,omitzero"`
	EndLRSN bsds.LRSN `json:"end_lrsn,omitzero"`
	At      time.Time `json:"at,omitzero"`
}

// Window is the period in which a recovery point can lie. Unknown times are zero.
type Window struct {
	From      time.Time  `json:"from,omitzero"` // end of the last backup
	To        time.Time  `json:"to,omitzero"`   // earliest end of log
	Timelines []Timeline `json:"timelines"`
}

// Timeline shows the backups and the end of the log of one queue manager.
type Timeline struct {
	Member           string    `json:"member"`
	PageSetBackups   []Event   `json:"page_set_backups,omitempty"`
	StructureBackups []Event   `json:"structure_backups,omitempty"`
	NewestArchive    string    `json:"newest_archive"`
	EndRBA           bsds.RBA  `json:"end_rba"`
	EndLRSN          bsds.LRSN `json:"end_lrsn,omitzero"`
	End              time.Time `json:"end,omitzero"`
}

// Event is a backup of the named page set or structure whose time is known.
type Event struct {
	Name string    `json:"name"`
	At   time.Time `json:"at"`
}

// Loss is the data-loss period, which starts at the recovery point.
type Loss struct {
	// DiscardedSeconds ends at the latest end of log in the recovery set. It is 0 for a
	// single queue manager.
	DiscardedSeconds float64 `json:"discarded_seconds"`
	// TotalSeconds ends at [Input.Disaster]. It is nil if either time is unknown.
	TotalSeconds *float64 `json:"total_seconds,omitempty"`
}

// Step is one step of a runbook. It has a job, console commands, or neither if it is
// manual. ID and Member together identify it.
type Step struct {
	ID          string   `json:"id"`
	Member      string   `json:"member,omitempty"`
	Primary     bool     `json:"primary,omitempty"` // preparation at the primary site
	Title       string   `json:"title"`
	Text        string   `json:"text"`
	DataSets    []string `json:"data_sets,omitempty"` // the data sets to which Text refers
	Job         *Job     `json:"job,omitempty"`
	Commands    []string `json:"commands,omitempty"`
	Expect      []string `json:"expect,omitempty"`  // normal messages; each starts with its ID
	StopOn      []string `json:"stop_on,omitempty"` // messages after which the recovery must stop
	Destructive bool     `json:"destructive,omitempty"`
}

// Job is a batch job.
type Job struct {
	Name          string `json:"name"`
	JCL           string `json:"jcl"`
	MaxReturnCode int    `json:"max_return_code"`
}

// Problem is a reason why a recovery set cannot be used.
type Problem struct {
	Member string `json:"member,omitempty"`
	Source string `json:"source,omitempty"` // set if the problem is in a print
	Line   int    `json:"line,omitempty"`
	Reason string `json:"reason"`
	Fix    string `json:"fix"`
	// Field is "NewestArchive" or "BSDS" if that field of [Member] is needed.
	Field string `json:"-"`
}

// String returns the problem as one line.
func (p Problem) String() string {
	where := p.Source
	if p.Line > 0 {
		where = fmt.Sprintf("%s:%d", cmp.Or(p.Source, "print"), p.Line)
	}
	parts := slices.DeleteFunc([]string{p.Member, where, p.Reason}, func(s string) bool { return s == "" })
	return strings.Join(parts, ": ") + "; " + p.Fix
}

// UnusableError lists the problems of a recovery set.
type UnusableError struct{ Problems []Problem }

// Error returns one line for each problem.
func (e *UnusableError) Error() string {
	lines := make([]string, len(e.Problems))
	for i, p := range e.Problems {
		lines[i] = p.String()
	}
	return strings.Join(lines, "\n")
}

// builder holds the state of [Build].
type builder struct {
	Input
	members  []*member
	book     Runbook
	problems []Problem
}

// newBuilder checks the settings and the members, and fills in their defaults.
func newBuilder(in Input) *builder {
	in.Method = cmp.Or(in.Method, Logs)
	b := &builder{Input: in, book: Runbook{Group: in.Group, Method: in.Method}}
	b.checkSettings()
	b.checkMembers()
	return b
}

// Build checks a recovery set and returns its runbook. The error is an [*UnusableError].
func Build(in Input) (Runbook, error) {
	b := newBuilder(in)
	if b.Method == Logs {
		for _, m := range b.members {
			b.readPrint(m)
		}
		b.findPoint()
		b.checkPageSets()
	}
	b.checkStructures()
	if len(b.problems) > 0 {
		return Runbook{}, &UnusableError{b.problems}
	}
	b.addNotes()
	b.addSteps()
	return b.book, nil
}

// Preparation returns the steps for the primary site. They need only the method and the
// names in the input, so no recovery set has to exist yet.
func Preparation(in Input) ([]Step, error) {
	b := newBuilder(in)
	if len(b.problems) > 0 {
		return nil, &UnusableError{b.problems}
	}
	b.addPrimarySteps()
	return b.book.Steps, nil
}

func (b *builder) refuse(member, fix, format string, args ...any) {
	b.problems = append(b.problems, Problem{Member: member, Reason: fmt.Sprintf(format, args...), Fix: fix})
}

// refusePrint records a problem in the print of m, and returns it.
func (b *builder) refusePrint(m *member, line int, fix, format string, args ...any) *Problem {
	b.refuse(m.Name, fix, format, args...)
	p := &b.problems[len(b.problems)-1]
	p.Source = m.Source
	p.Line = line
	return p
}

func (b *builder) unchecked(format string, args ...any) {
	if text := fmt.Sprintf(format, args...); !slices.Contains(b.book.Unchecked, text) {
		b.book.Unchecked = append(b.book.Unchecked, text)
	}
}
