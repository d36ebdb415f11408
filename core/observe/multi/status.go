package multi

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// These are the status queries. logStatusQuery is sent only if statusQuery gets no
// response.
var (
	statusQuery    = queries.Status
	logStatusQuery = queries.LogStatus
)

// statusKind is the outcome of DISPLAY QMSTATUS.
type statusKind uint8

const (
	statusNone        statusKind = iota // no response, or not authorized
	statusFailed                        // the query failed; a finding has the reason
	statusDown                          // the queue manager is not available (AMQ8146, AMQ8118)
	statusInvalid                       // invalid response; a finding has the reason
	statusUnsupported                   // this MQ version does not support the command (AMQ8405)
	statusOK                            // valid response
)

// status is one reading of DISPLAY QMSTATUS.
type status struct {
	kind      statusKind
	query     string // the query that produced this result
	message   string // error text for statusFailed, statusDown and statusUnsupported
	object    mqsc.Object
	isRefused bool // statusNone: not authorized
}

// attribute returns an attribute's value and whether it is present. A blank attribute is
// present.
func (s status) attribute(name string) (string, bool) {
	if s.kind != statusOK {
		return "", false
	}
	_, reported := s.object.Get(name)
	return observe.Attribute(s.object, name), reported
}

// isComplete reports whether s has all that a running queue manager shows, so that a missing
// attribute does not apply to it.
func (s status) isComplete() bool {
	state, _ := s.attribute("STATUS")
	return s.query == statusQuery && isRunning(state)
}

// isRejected reports whether MQ itself has said that it cannot give the status.
func (s status) isRejected() bool {
	return s.kind == statusDown || s.kind == statusFailed && strings.Contains(s.message, "AMQ")
}

// hasPoints reports whether this MQ version reports the recovery points, RECLOG (restart)
// and MEDIALOG (media recovery). Blank values count: they occur with a circular log and
// during shutdown. The result is also true for an invalid response.
func (s status) hasPoints() bool {
	_, restart := s.attribute("RECLOG")
	_, media := s.attribute("MEDIALOG")
	return restart || media || s.kind == statusInvalid
}

// readStatus tries the queries in order. It goes on to the next only if a query gets no
// response or is not authorized.
func (r *logReader) readStatus(texts ...string) status {
	var none status
	for _, text := range texts {
		q := mq.Query{Language: mq.MQSC, QueueManager: r.Target.Name, Text: text}
		response, err := r.Querier.Query(r.Context, q)
		var failed *mq.QueryError
		switch {
		case errors.As(err, &failed) && mq.UnavailablePattern.Match(failed.Body):
			return status{kind: statusDown, query: text, message: mq.UnavailableMessage(failed.Body)}
		case errors.As(err, &failed) && r.isUnsupported(failed.Body):
			return status{kind: statusUnsupported, query: text, message: mq.FirstMessage(failed.Body)}
		case errors.As(err, new(*mq.NoResponseError)), errors.As(err, &failed) && r.isNotAuthorized(failed.Body):
			r.RecordFailure(q, err)
			none.isRefused = none.isRefused || failed != nil
			continue
		case err != nil:
			// The response may be truncated or from another queue manager. The real
			// status is unknown, so no fallback is allowed.
			r.RecordFailure(q, err)
			r.AddError(q, err)
			return status{kind: statusFailed, query: text, message: err.Error()}
		}
		r.SetObserved(response)
		return r.parseStatus(q, response.Body)
	}
	return none
}

// isUnsupported reports whether this queue manager rejected the command's syntax.
func (r *logReader) isUnsupported(body []byte) bool {
	response, err := mqsc.ParseResponse(body)
	return err == nil && response.SyntaxError() && len(response.Objects) == 0 && !r.isFromOtherManager(body)
}

// notAuthorizedPattern matches the authorization errors of the queue manager and of
// runmqsc. Not all of these IDs are confirmed by real output; see docs/development/evidence.md.
var notAuthorizedPattern = lazyregexp.New(`^AMQ(?:8135|8134|7077)`)

// isNotAuthorized reports whether the first message is an authorization error from this
// queue manager.
func (r *logReader) isNotAuthorized(body []byte) bool {
	return notAuthorizedPattern.MatchString(mq.FirstMessage(body)) && !r.isFromOtherManager(body)
}

// bannerPattern captures the queue manager name in the runmqsc banner.
var bannerPattern = lazyregexp.New(`(?m)^[ \t]*Starting MQSC for queue manager (\S+?)\.?[ \t]*\r?$`)

func (r *logReader) isFromOtherManager(body []byte) bool {
	match := bannerPattern.FindSubmatch(body)
	return len(match) > 1 && string(match[1]) != r.Target.Name
}

// parseStatus accepts only a complete response that describes exactly this queue manager.
func (r *logReader) parseStatus(q mq.Query, body []byte) status {
	response, err := mqsc.ParseResponse(body)
	if err != nil {
		r.AddFinding(finding.ResponseInvalid, "%s: %v", q, err)
		return status{kind: statusInvalid, query: q.Text}
	}
	if mq.UnavailablePattern.Match(body) && len(response.Objects) == 0 {
		return status{kind: statusDown, query: q.Text, message: mq.UnavailableMessage(body)}
	}
	if r.isUnsupported(body) {
		return status{kind: statusUnsupported, query: q.Text, message: mq.FirstMessage(body)}
	}
	if len(response.Objects) != 1 {
		r.AddFinding(finding.ResponseInvalid, "%s returned %d queue managers: %s", q, len(response.Objects), mq.FirstMessage(body))
		return status{kind: statusInvalid, query: q.Text}
	}
	s := status{kind: statusOK, query: q.Text, object: response.Objects[0]}
	if name, reported := s.attribute("QMNAME"); reported && name != r.Target.Name {
		r.AddFinding(finding.ResponseInvalid, "%s returned a different queue manager: %q", q, name)
		s.kind = statusInvalid
	}
	if name, duplicate := findConflict(s.object); duplicate {
		r.AddFinding(finding.ResponseInvalid, "%s returned %s twice with different values", q, name)
		s.kind = statusInvalid
	}
	return s
}

// findConflict returns an attribute that occurs twice with different values.
func findConflict(o mqsc.Object) (string, bool) {
	first := make(map[string]string, len(o.Attributes))
	for _, a := range o.Attributes {
		if value, duplicate := first[a.Name]; duplicate && value != a.Value {
			return a.Name, true
		}
		first[a.Name] = a.Value
	}
	return "", false
}

// stableAttributes are the status attributes that change only when the queue manager is
// restarted.
var stableAttributes = []string{"STARTDA", "STARTTI", "LOGSTRDA", "LOGSTRTI", "LOGSTRL", "LOGTYPE", "LOGPATH"}

// recheckPoints reads the recovery points a second time, after the log directory has been
// listed. A point that has moved forward is harmless, because mqhk deletes by the first
// reading, which keeps more extents. A point that has moved back, or a restart, blocks
// deletion.
func (r *logReader) recheckPoints() {
	// The times of the observation remain those of the first reading.
	observed := r.Observed
	now := r.Now
	defer func() {
		r.Observed = observed
		r.Now = now
	}()
	if r.restart.fromErrorLog {
		r.recheckErrorLog()
	}
	if r.status.kind == statusOK {
		r.compareStatus(r.readStatus(r.status.query))
	}
}

// compareStatus compares the reading of DISPLAY QMSTATUS after the directory listing with
// the one before it, and adds findings for the differences.
func (r *logReader) compareStatus(second status) {
	if second.kind != statusOK {
		r.facts.Log.Host = HostUnknown
		r.facts.Log.NotRunningReason = r.status.query + " did not respond after the directory listing"
		if second.kind != statusInvalid && second.kind != statusFailed {
			reason := second.message
			if reason == "" {
				reason = r.FailureReasons(r.status.query)
			}
			r.AddFinding(finding.ResponseInvalid, "%s responded before the directory listing but not after it: %s", r.status.query, reason)
		}
		return
	}
	if value, reported := second.attribute("STATUS"); reported && !isRunning(value) && r.isRunning {
		reason := fmt.Sprintf("%s reports STATUS(%s) after the directory listing", second.query, value)
		r.facts.Log.Host = HostUnknown
		r.facts.Log.NotRunningReason = reason
		r.AddFinding(finding.QueueManagerNotRunning, "%s", reason)
	}
	for _, name := range stableAttributes {
		before, _ := r.status.attribute(name)
		if after, _ := second.attribute(name); after != before {
			r.AddFinding(finding.RecoveryPointWentBack,
				"%s changed from %q to %q while the extents were being listed: the queue manager was restarted", name, before, after)
		}
	}
	for _, name := range []string{"CURRLOG", "RECLOG", "MEDIALOG"} {
		r.comparePoint(name, second)
	}
	if r.Inventory.Remover != recovery.ByHousekeeper {
		r.advance(&r.restart, "RECLOG", second)
		r.advance(&r.media, "MEDIALOG", second)
		r.facts.Log.Restart = r.restart.name()
		r.facts.Log.Media = r.media.name()
	}
}

// advance moves a recovery point to its second reading, but not past the first reading of CURRLOG.
// A queue manager that removes extents itself may have done so before they were listed.
func (r *logReader) advance(p *extentPoint, name string, second status) {
	value, _ := second.attribute(name)
	_, number, err := mq.ParseExtent(value)
	if err == nil && p.known && r.current.known {
		distance := min(mq.ExtentDistance(p.number, number), mq.ExtentDistance(p.number, r.current.number))
		p.number = mq.WrapExtentNumber(p.number + max(distance, 0))
	}
}

// comparePoint compares the two readings of one attribute that names an extent: a
// recovery point, or the current extent (CURRLOG), whose advance is not worth a finding.
func (r *logReader) comparePoint(name string, second status) {
	before, inFirst := r.status.attribute(name)
	after, inSecond := second.attribute(name)
	if inFirst != inSecond {
		r.AddFinding(finding.ResponseInvalid, "%s returned %s in only one of two readings", second.query, name)
		return
	}
	if before == after {
		return
	}
	_, from, errFrom := mq.ParseExtent(before)
	_, to, errTo := mq.ParseExtent(after)
	switch {
	case errFrom != nil:
		// The first reading was invalid, which is already reported.
	case errTo != nil:
		r.AddFinding(finding.RecoveryPointWentBack, "%s went from %s to %q while the extents were being listed", name, before, after)
	case mq.ExtentDistance(from, to) < 0:
		r.AddFinding(finding.RecoveryPointWentBack, "%s went from %s back to %s while the extents were being listed", name, before, after)
	case name != "CURRLOG":
		r.AddFinding(finding.RecoveryPointUncertain, "%s moved from %s to %s while the extents were being listed", name, before, after)
	}
}

// hasAny reports whether any of the attributes has a value.
func (s status) hasAny(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		value, _ := s.attribute(name)
		return value != ""
	})
}
