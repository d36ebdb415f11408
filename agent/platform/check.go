package platform

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/shell"
)

// Preflight checks, which "mqhk target check" runs, test whether mqhk can read the data
// and has the authorities that it needs on a target. A check that fails suggests grants:
// commands with which an administrator can give the missing authority.

// Use is a purpose for which mqhk uses a target, such as planning or deleting. Each check
// is needed for one or more uses.
type Use string

// The uses.
const (
	ForPlan    Use = "plan"
	ForDelete  Use = "delete"
	ForSave    Use = "save"    // saving segments to a store
	ForImages  Use = "images"  // recording media images
	ForRestore Use = "restore" // restoring segments from a store
	ForBackup  Use = "backup"  // backing up coupling facility structures (z/OS)
	ForFiles   Use = "files"   // saving or deleting other files than the log
)

// SegmentUses returns the uses that apply to platforms with stores (IBM i and
// Multiplatforms), in the order in which they are reported.
func SegmentUses() []Use { return []Use{ForPlan, ForDelete, ForSave, ForImages, ForRestore} }

// Verdict is the result of one check.
type Verdict string

// The verdicts.
const (
	Yes     Verdict = "yes"
	No      Verdict = "no"
	Unknown Verdict = "unknown" // could not be determined
)

// Needs describes how a target will be used, and so selects the checks to run.
type Needs struct {
	Uses   []Use           // empty means all
	Stores []connect.Store // the stores that the target's tasks use

	Directories []string // in which tasks delete files, besides MQ's errors and trace directories
	SavesFiles  bool     // these files are copied to a store first
}

// Includes reports whether the target is checked for a use.
func (n Needs) Includes(u Use) bool { return len(n.Uses) == 0 || slices.Contains(n.Uses, u) }

// Filter returns those of the given uses that the target is checked for.
func (n Needs) Filter(uses ...Use) []Use {
	return slices.DeleteFunc(slices.Clone(uses), func(u Use) bool { return !n.Includes(u) })
}

// CheckResult is the result of testing one query or authority.
type CheckResult struct {
	Description string `json:"description"`
	Uses        []Use  `json:"uses"`
	// Optional is set if mqhk can work although the check fails. Each plan then reports
	// the missing data.
	Optional bool    `json:"optional,omitempty"`
	Verdict  Verdict `json:"verdict"`
	Detail   string  `json:"detail,omitempty"`  // the response, or the reason for the verdict
	LogDir   string  `json:"log_dir,omitempty"` // set only by the check that found the log directory
	MQSC     bool    `json:"-"`                 // the check sends MQSC commands, so it also works if only mqweb is reachable
	// Grant lists the commands with which an administrator can fix the problem. They
	// grant everything that mqhk needs on the object, not only what is missing, because
	// on IBM i a private authority replaces the public one.
	Grant []string `json:"grant,omitempty"`
}

// Checklist collects the results of a driver's checks.
type Checklist struct {
	Needs
	Results []CheckResult
}

// Add appends the result of a check, unless the target is checked for none of the uses.
func (l *Checklist) Add(description string, result CheckResult, uses ...Use) {
	result.Description = description
	result.Uses = l.Filter(uses...)
	if len(result.Uses) > 0 {
		l.Results = append(l.Results, result)
	}
}

// AddObservation appends the results of observing the log as a plan does.
func (l *Checklist) AddObservation(findings []finding.Finding) {
	const description = "log and recovery points"
	verdict := No
	if finding.Has(findings, finding.NoResponse) {
		verdict = Unknown
	}
	isObstacle := func(f finding.Finding) bool { return f.BlocksDeletion && f.Severity > finding.Info }
	if !slices.ContainsFunc(findings, isObstacle) {
		l.Add(description, Yes.Result(""), ForPlan)
	}
	for _, f := range findings {
		if isObstacle(f) {
			l.Add(description, verdict.Result(f.Message), ForPlan)
		} else if f.Code == finding.NotChecked {
			l.Add("further data", Unknown.Result(f.Message).AsOptional(), ForPlan)
		}
	}
}

// AddDirectories lists each existing directory in which tasks delete files, and calls check
// with the entries that MQ has named. If that fails, it appends the failure instead.
func (l *Checklist) AddDirectories(ctx context.Context, querier mq.Querier, target mq.Target, check func(dir string, files []observe.ListedFile)) {
	if !l.Includes(ForFiles) {
		return
	}
	data, _ := observe.ReadDirectoryID(ctx, querier, target, observe.DataDirectory)
	if data.Path == "" { // the dry run of the task reports it
		return
	}
	for _, dir := range append([]string{mq.JoinPath(data.Path, "errors"), mq.JoinPath(data.Path, "trace")}, l.Directories...) {
		if id, err := observe.ReadDirectoryID(ctx, querier, target, dir); err == nil && !mq.IsSamePath(dir, id.Path) {
			continue // runs skip a missing directory or a symbolic link
		}
		files, _, err := observe.ReadListing(ctx, querier, target, dir)
		if err != nil {
			l.Add("list "+dir, No.Result(FailureText(err)), ForFiles)
			continue
		}
		check(dir, slices.DeleteFunc(files, func(f observe.ListedFile) bool {
			return !f.Regular() || !strings.HasPrefix(f.Name, "AMQ") || strings.HasPrefix(f.Name, "AMQERR")
		}))
	}
}

// AsOptional returns r as the result of a check that mqhk can work without.
func (r CheckResult) AsOptional() CheckResult {
	r.Optional = true
	return r
}

// Result returns the result of a check. Empty commands in grant make [Check] omit all.
func (v Verdict) Result(detail string, grant ...string) CheckResult {
	return CheckResult{Verdict: v, Detail: detail, Grant: grant}
}

// Check runs the driver's preflight checks on a target, for the uses that needs selects.
// It sends only read-only queries. A failed check is a result, not an error; Check
// returns an error only if ctx ends.
func Check(ctx context.Context, driver Driver, target mq.Target, querier mq.Querier, needs Needs) ([]CheckResult, error) {
	results := driver.Preflight(ctx, querier, target.Unlabelled(), needs)
	if err := ctx.Err(); err != nil {
		return nil, fmt.Errorf("checking %s: %w", target, err)
	}
	for i, r := range results {
		// Control characters in a name from the target could hide part of a command.
		if slices.ContainsFunc(r.Grant, func(text string) bool { return text == "" || !shell.Printable(text) }) {
			results[i].Grant = nil
			results[i].Detail = r.Detail + "; the command that grants it is not printed because a name contains unprintable characters"
		}
	}
	return results, nil
}

// FailureText describes a failed query in one line.
func FailureText(err error) string {
	var queryErr *mq.QueryError
	var refused *mq.RefusedError
	switch {
	case errors.As(err, new(*mq.NoResponseError)):
		return "not answered"
	case errors.As(err, &refused):
		return "refused: " + refused.Reason
	case errors.As(err, &queryErr):
		return mq.FirstLine(queryErr.Body)
	}
	return err.Error()
}
