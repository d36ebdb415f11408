package observe

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Observer holds the state of one observation of a target, that is, one pass of queries
// from which an inventory of its log is built. The platform packages embed it.
type Observer struct {
	Context  context.Context
	Querier  mq.Querier
	Target   mq.Target
	Zone     *time.Location // nil if unknown
	Observed time.Time      // when the segments were listed; zero if unknown
	Now      mq.Timestamp   // Observed as the date and time that the target's clock shows

	Inventory *recovery.Inventory // the inventory being built
	// copies of segments in the stores
	Copies []recovery.Copy
	// operators' holds, which block deletion
	Holds []agentstate.Hold
	// what earlier runs recorded about the target
	Lineage    string      // see [agentstate.LineageKind]; empty if unknown
	PastPoints []PastPoint // recovery points that earlier runs observed, oldest first
	// FileLastWritten is set if mqhk.json is older than the file that this ledger wrote at that time.
	FileLastWritten time.Time

	revertedAt    time.Time      // when a run last found that the log had gone back, or zero
	lastOldNoteID int64          // a note with this ID or a lower one was added before that
	Failures      []QueryFailure // optional queries that failed
}

// Omissions are checks that an observation leaves out, because its caller decides nothing on them.
// The zero value leaves out none.
type Omissions struct {
	Damage bool // the search for damaged queues, which lists all queues
	Host   bool // asking dspmq whether a queue manager that reports STATUS(RUNNING) runs on this host
}

type omissionsKey struct{}

// Omit returns the context for one observation without some checks.
func Omit(ctx context.Context, omissions Omissions) context.Context {
	return context.WithValue(ctx, omissionsKey{}, omissions)
}

// Omitted returns the argument of [Omit], or the zero value.
func Omitted(ctx context.Context) Omissions {
	omissions, _ := ctx.Value(omissionsKey{}).(Omissions)
	return omissions
}

// NewObserver starts the observation of a target. The caller sets Inventory.
func NewObserver(ctx context.Context, querier mq.Querier, target mq.Target) Observer {
	return Observer{Context: ctx, Querier: querier, Target: target}
}

// AddFinding adds a finding about the target to the inventory.
func (o *Observer) AddFinding(code finding.Code, format string, args ...any) {
	o.Report(finding.New(code, format, args...))
}

// Report is like AddFinding, for a finding that has more than a message.
func (o *Observer) Report(f finding.Finding) {
	o.Inventory.Findings = append(o.Inventory.Findings, f.For(o.Target.Name))
}

const missingServiceRemedy = "Install the Db2 for i group PTF that provides the service: SF99703 level 28 on IBM i 7.3, SF99704 level 20 on 7.4. " +
	"If the response was recorded without the column, record it again."

// Require sends a query that the plan depends on and returns the response body. On
// success it sets Observed to the time of the response. A failure adds a critical
// finding.
func (o *Observer) Require(language mq.Language, text string) ([]byte, bool) {
	q := mq.Query{Language: language, QueueManager: o.Target.Name, Text: text}
	response, err := o.Querier.Query(o.Context, q)
	if err != nil {
		o.AddError(q, err)
		return nil, false
	}
	o.SetObserved(response)
	return response.Body, true
}

// SetObserved sets Observed and Now to the time of a response, if it has one.
func (o *Observer) SetObserved(response mq.Response) {
	if response.At.IsZero() {
		return
	}
	o.Observed = response.At
	if o.Zone != nil {
		o.Observed = response.At.In(o.Zone)
	}
	o.Now = mq.LocalTimestamp(o.Observed)
}

// Bounds returns the earliest and the latest instant at which the target's clock showed a local
// time. It uses the target's zone or, if that is unknown, the UTC offset of Observed.
func (o *Observer) Bounds(local mq.Timestamp) (earliest, latest time.Time) {
	return local.Bounds(o.Observed.Location())
}

// Try sends an optional query and returns the response body. A failure is appended to
// Failures but adds no finding.
func (o *Observer) Try(language mq.Language, text string) ([]byte, bool) {
	q := mq.Query{Language: language, QueueManager: o.Target.Name, Text: text}
	response, err := o.Querier.Query(o.Context, q)
	o.RecordFailure(q, err)
	return response.Body, err == nil
}

// AddError adds the finding for a failed query.
func (o *Observer) AddError(q mq.Query, err error) {
	var missing *mq.MissingColumnsError
	switch failed := new(mq.QueryError); {
	case errors.As(err, new(*mq.NoResponseError)):
		o.AddFinding(finding.NoResponse, "no response to %s", q)
	case errors.As(err, &missing):
		o.Report(finding.New(finding.ResponseInvalid, "%s: %v", q, missing).
			WithRemedy(missingServiceRemedy))
	case q.Language == mq.Store && errors.As(err, &failed):
		o.AddFinding(finding.StoreUnreadable, "%s", cmp.Or(mq.FirstLine(failed.Body), err.Error())) // the store failed, not the system
	case errors.As(err, &failed) && serviceMissing.Match(failed.Body):
		o.Report(finding.New(finding.ResponseInvalid, "%s: %s", q, mq.FirstLine(failed.Body)).
			WithRemedy(missingServiceRemedy))
	case errors.As(err, new(*mq.TimeoutError)): // it names the query, and there is no response to inspect
		o.Report(finding.New(finding.ResponseInvalid, "%v", err).
			WithRemedy("Check that the queue manager and its host respond, with `mqhk target check {target}`. If they are only slow, raise \"timeout\" in the connection block."))
	default:
		o.AddFinding(finding.ResponseInvalid, "%s: %v", q, err)
	}
}

// serviceMissing matches the Db2 for i errors for a missing SQL service or column.
var serviceMissing = lazyregexp.New(`SQL0204|SQL0206|\b42704\b|\b42703\b`)

var damagedObject = lazyregexp.New(`(?i)\bobject ([\w./%]+).* damaged`)

// DamagedObject returns the name in the English text of message AMQ7472, or "".
func DamagedObject(text string) string {
	if match := damagedObject.FindStringSubmatch(text); match != nil {
		return match[1]
	}
	return ""
}

// SetZone loads the target's time zone, if one is configured. It adds a finding if the
// zone's name is not valid.
func (o *Observer) SetZone() {
	if o.Target.Zone == "" {
		return
	}
	zone, err := time.LoadLocation(o.Target.Zone)
	if err != nil {
		o.AddFinding(finding.ResponseInvalid, "unknown time zone %q", o.Target.Zone)
		return
	}
	o.Zone = zone
}

// QueryFailure is an optional query that failed.
type QueryFailure struct {
	// the text of the query
	Text   string
	Reason string // empty if there was no response
	cause  string // like Reason, but without the query
}

// RecordFailure records the failure of an optional query. It does nothing if err is nil.
func (o *Observer) RecordFailure(q mq.Query, err error) {
	switch {
	case err == nil:
	case errors.As(err, new(*mq.NoResponseError)):
		o.Failures = append(o.Failures, QueryFailure{Text: q.Text})
	default:
		o.Failures = append(o.Failures, QueryFailure{q.Text, err.Error(), failureCause(err)})
	}
}

// failureCause returns a text that is the same for queries that failed for the same reason.
func failureCause(err error) string {
	if failed, ok := errors.AsType[*mq.QueryError](err); ok {
		return mq.FirstLine(failed.Body)
	}
	if errors.As(err, new(*mq.TimeoutError)) {
		return "timeout"
	}
	return err.Error()
}

// FailureReasons explains why the given optional queries failed, listing each distinct
// reason once. It returns "" if none of them failed.
func (o *Observer) FailureReasons(queries ...string) string {
	var messages, seenReasons []string
	for _, failure := range o.Failures {
		reason := failure.cause
		if !slices.Contains(queries, failure.Text) || reason != "" && slices.Contains(seenReasons, reason) {
			continue
		}
		seenReasons = append(seenReasons, reason)
		messages = append(messages, cmp.Or(failure.Reason, "no response to "+failure.Text))
	}
	return strings.Join(messages, "; ")
}
