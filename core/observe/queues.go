package observe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// QueueLoad describes how much data a local queue holds. The upper-case names in the
// comments are MQSC attributes.
type QueueLoad struct {
	Name      string
	Depth     int64 // CURDEPTH: messages, persistent or not
	FileBytes int64 // CURFSIZE, rounded up to whole MiB (IBM MQ 9.1.5 and later); -1 if unknown
	MaxMsgLen int64 // MAXMSGL in bytes; -1 if unknown

	MediaLog    string // MEDIALOG: the oldest segment that its media recovery needs; may be empty
	HasMediaLog bool   // the response included MEDIALOG
	// Recoverable is IMGRCOVQ, whether the queue is recoverable from a media image: YES or NO,
	// also through the queue manager's default. It is empty if unknown.
	Recoverable string
}

// ReadQueueLoads combines readQueueStatus and addQueueSettings. On IBM i, it reads the
// settings only if some queue has messages.
func ReadQueueLoads(ctx context.Context, querier mq.Querier, target mq.Target) ([]QueueLoad, error) {
	loads, err := readQueueStatus(ctx, querier, target)
	if err != nil {
		return nil, err
	}
	if target.Platform != mq.IBMi || slices.ContainsFunc(loads, func(q QueueLoad) bool { return q.Depth > 0 }) {
		addQueueSettings(ctx, querier, target, loads)
	}
	return loads, ctx.Err()
}

// readQueueStatus returns the load of every local queue, without MaxMsgLen and Recoverable. It
// fails if the response to DISPLAY QSTATUS is truncated, lists no queues, or lacks a depth.
func readQueueStatus(ctx context.Context, querier mq.Querier, target mq.Target) ([]QueueLoad, error) {
	status, err := queryObjects(ctx, querier, target, queries.QueueStatus)
	if err != nil {
		return nil, err
	}
	loads := make([]QueueLoad, 0, len(status))
	for _, o := range status {
		load, err := ParseQueueLoad(o)
		if err != nil {
			return nil, fmt.Errorf("DISPLAY QSTATUS: %w", err)
		}
		loads = append(loads, load)
	}
	if len(loads) == 0 {
		return nil, errors.New("DISPLAY QSTATUS shows no queue")
	}
	return loads, nil
}

// addQueueSettings sets MaxMsgLen and Recoverable from DISPLAY QLOCAL. They stay unknown if
// that query fails.
func addQueueSettings(ctx context.Context, querier mq.Querier, target mq.Target, loads []QueueLoad) {
	local, err := queryObjects(ctx, querier, target, localQueuesQuery(target))
	if err != nil {
		return
	}
	defined := make(map[string]mqsc.Object, len(local))
	for _, o := range local {
		defined[Attribute(o, "QUEUE")] = o
	}
	managerDefault := ""
	if target.Platform == mq.Multiplatforms {
		if manager, err := queryObjects(ctx, querier, target, queries.ImageDefault); err == nil && len(manager) == 1 {
			managerDefault = Attribute(manager[0], "IMGRCOVQ")
		}
	}
	for i := range loads {
		o, ok := defined[loads[i].Name]
		if length, reported := uintAttribute(o, "MAXMSGL"); ok && reported {
			loads[i].MaxMsgLen = length
		}
		loads[i].Recoverable = loads[i].resolveRecoverable(Attribute(o, "IMGRCOVQ"), managerDefault)
	}
}

// resolveRecoverable replaces IMGRCOVQ(QMGR) with the queue manager's default. If that is unknown,
// as in an older transcript, a queue without an image shows it.
func (q QueueLoad) resolveRecoverable(own, managerDefault string) string {
	switch {
	case own != "QMGR":
		return own
	case managerDefault == "" && q.LacksImage() && !q.hasGeneratedName():
		return "NO"
	}
	return managerDefault
}

// LacksImage reports whether the queue manager says that no segment holds an image of the queue.
func (q QueueLoad) LacksImage() bool { return q.HasMediaLog && q.MediaLog == "" }

var generatedName = lazyregexp.New(`[0-9A-F]{16}$`)

// hasGeneratedName reports whether the name ends as MQ ends that of a dynamic queue.
func (q QueueLoad) hasGeneratedName() bool { return generatedName.MatchString(q.Name) }

// WithoutTemporaryQueues removes the temporary dynamic queues. They never have a media image, and
// hold nothing that needs one. The queue manager is asked only if a name leaves that open.
func WithoutTemporaryQueues(ctx context.Context, querier mq.Querier, target mq.Target, loads []QueueLoad) []QueueLoad {
	loads = slices.DeleteFunc(loads, func(q QueueLoad) bool { return q.LacksImage() && q.hasGeneratedName() })
	if !slices.ContainsFunc(loads, func(q QueueLoad) bool { return q.LacksImage() && q.Recoverable == "YES" }) {
		return loads
	}
	objects, _ := queryObjects(ctx, querier, target, queries.TemporaryQueues) // it fails if there is none
	isTemporary := make(map[string]bool, len(objects))
	for _, o := range objects {
		isTemporary[Attribute(o, "QUEUE")] = Attribute(o, "DEFTYPE") == "TEMPDYN"
	}
	return slices.DeleteFunc(loads, func(q QueueLoad) bool { return isTemporary[q.Name] })
}

func localQueuesQuery(target mq.Target) string {
	if target.Platform == mq.Multiplatforms {
		return queries.QueueImages
	}
	return queries.QueueLimits
}

// damagedQueuePattern matches AMQ8149, and the line with the queue's name that may follow.
var damagedQueuePattern = lazyregexp.New(`(?im)^[ \t]*AMQ8149[A-Z]? ?:.*(?:\s+\[ *2016, *([\w./%]+) *\])?`)

// CheckQueues returns a finding for each damaged queue, and the names of the queues that are
// known to be intact. A finding has no object if MQ does not show the name. If the
// command fails, the only finding says so.
func CheckQueues(ctx context.Context, querier mq.Querier, target mq.Target) (damaged []finding.Finding, intact []string) {
	var err error
	for _, text := range slices.Compact([]string{localQueuesQuery(target), queries.QueueLimits}) {
		var response mq.Response
		response, err = querier.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: target.Name, Text: text})
		if failed, ok := errors.AsType[*mq.QueryError](err); ok {
			response.Body = failed.Body
		}
		damaged, intact = parseQueues(ctx, querier, target, response)
		if len(damaged)+len(intact) > 0 || err == nil || errors.As(err, new(*mq.NoResponseError)) {
			return damaged, intact
		}
	}
	return []finding.Finding{finding.ForTarget(target.Name, finding.ResponseInvalid, "the queues were not checked for damage: %v", err).NonBlocking()}, nil
}

func parseQueues(ctx context.Context, querier mq.Querier, target mq.Target, response mq.Response) (damaged []finding.Finding, intact []string) {
	var names []string
	matches := damagedQueuePattern.FindAllStringSubmatch(string(response.Body), finding.MaxPerCode)
	for _, match := range matches {
		if match[1] != "" {
			names = append(names, match[1])
		}
	}
	if len(matches) > 0 && len(names) == 0 {
		names = queuesWithoutStatus(ctx, querier, target, queries.QueueNames)
		if len(names) == 0 {
			names = []string{""}
		}
	}
	for _, name := range names[:min(len(names), finding.MaxPerCode)] {
		damaged = append(damaged, damagedQueue(target, name))
	}
	parsed, _ := mqsc.ParseResponse(response.Body) // an unreadable response shows no intact queue
	return damaged, queueNames(parsed.Objects)
}

func damagedQueue(target mq.Target, name string) finding.Finding {
	return finding.ForTarget(target.Name, finding.ObjectDamaged, "%s is damaged (AMQ8149)", cmp.Or(name, "a local queue")).About(name)
}

// CheckListedQueues finds the damaged queues that [CheckQueues] misses if a generic display shows
// them as intact. Each is displayed by name, because it may only have been deleted meanwhile.
// So is each queue in missing: one that was listed, but that a later response lacks.
func CheckListedQueues(ctx context.Context, querier mq.Querier, target mq.Target, missing ...string) (damaged []finding.Finding) {
	suspects := queuesWithoutStatus(ctx, querier, target, localQueuesQuery(target))
	for _, name := range missing {
		if !generatedName.MatchString(name) && !slices.Contains(suspects, name) { // dynamic queues come and go
			suspects = append(suspects, name)
		}
	}
	for _, name := range suspects[:min(len(suspects), finding.MaxPerCode)] {
		display := mqsc.Command{Verb: "DISPLAY", Params: []mqsc.Param{{Keyword: "QLOCAL", Values: []string{name}}}}
		response, err := querier.Query(ctx, mq.Query{Language: mq.MQSC, QueueManager: target.Name, Text: display.String()})
		if failed, ok := errors.AsType[*mq.QueryError](err); ok {
			response.Body = failed.Body
		}
		if damagedQueuePattern.Match(response.Body) {
			damaged = append(damaged, damagedQueue(target, name))
		}
	}
	return damaged
}

// queuesWithoutStatus returns the queues that the query listing shows, but DISPLAY QSTATUS does
// not. That omits damaged queues.
func queuesWithoutStatus(ctx context.Context, querier mq.Querier, target mq.Target, listing string) []string {
	all, err := queryObjects(ctx, querier, target, listing)
	if err != nil {
		return nil
	}
	status, err := queryObjects(ctx, querier, target, queries.QueueStatus)
	if err != nil || len(status) == 0 {
		return nil
	}
	intact := queueNames(status)
	slices.Sort(intact)
	return slices.DeleteFunc(queueNames(all), func(name string) bool {
		_, found := slices.BinarySearch(intact, name)
		return found
	})
}

func queueNames(objects []mqsc.Object) (names []string) {
	for _, o := range objects {
		names = append(names, Attribute(o, "QUEUE"))
	}
	return names
}

// ParseQueueLoad parses one object of DISPLAY QSTATUS.
func ParseQueueLoad(o mqsc.Object) (QueueLoad, error) {
	load := QueueLoad{Name: Attribute(o, "QUEUE"), FileBytes: -1, MaxMsgLen: -1}
	depth, ok := uintAttribute(o, "CURDEPTH")
	if load.Name == "" || !ok {
		return load, fmt.Errorf("queue %q has no depth: CURDEPTH(%s)", load.Name, Attribute(o, "CURDEPTH"))
	}
	load.Depth = depth
	// The limit prevents an overflow in the conversion to bytes.
	if mebibytes, ok := uintAttribute(o, "CURFSIZE"); ok && mebibytes < 1<<40 {
		load.FileBytes = mebibytes << 20
	}
	_, load.HasMediaLog = o.Get("MEDIALOG")
	load.MediaLog = Attribute(o, "MEDIALOG")
	return load, nil
}

// uintAttribute parses a non-negative integer attribute.
func uintAttribute(o mqsc.Object, name string) (int64, bool) {
	number, err := strconv.ParseUint(Attribute(o, name), 10, 63)
	return int64(number), err == nil
}

// queryObjects runs an MQSC display and returns the objects in the response.
func queryObjects(ctx context.Context, querier mq.Querier, target mq.Target, text string) ([]mqsc.Object, error) {
	objects, _, err := queryObjectsAt(ctx, querier, target, text)
	return objects, err
}

// queryObjectsAt is like queryObjects, and also returns the time of the response.
func queryObjectsAt(ctx context.Context, querier mq.Querier, target mq.Target, text string) ([]mqsc.Object, time.Time, error) {
	q := mq.Query{Language: mq.MQSC, QueueManager: target.Name, Text: text}
	response, err := querier.Query(ctx, q)
	if err != nil {
		return nil, time.Time{}, err
	}
	parsed, err := mqsc.ParseResponse(response.Body)
	if err != nil {
		return nil, time.Time{}, fmt.Errorf("%s: %w", q, err)
	}
	if parsed.SyntaxError() {
		return nil, time.Time{}, fmt.Errorf("%s: the queue manager reported a syntax error", q)
	}
	return parsed.Objects, response.At, nil
}

// Attribute returns the trimmed value of an attribute, or "" if it is missing.
func Attribute(o mqsc.Object, name string) string {
	value, _ := o.Get(name)
	return strings.TrimSpace(value)
}
