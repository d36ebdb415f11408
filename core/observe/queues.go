package observe

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// QueueLoad describes the contents of a local queue.
type QueueLoad struct {
	Name      string
	Depth     int64 // CURDEPTH: messages, persistent or not
	FileBytes int64 // CURFSIZE, rounded up to whole MiB (IBM MQ 9.1.5 and later); -1 if unknown
	MaxMsgLen int64 // MAXMSGL in bytes; -1 if unknown

	MediaLog    string // MEDIALOG: the oldest segment that its media recovery needs; may be empty
	HasMediaLog bool   // the response included MEDIALOG
	// Recoverable is IMGRCOVQ, whether the queue is recoverable from a media image: YES,
	// NO or QMGR. It is empty if unknown.
	Recoverable string
}

// ReadQueueLoads returns the load of every local queue. It fails if the response is
// truncated, lists no queues, or lacks a depth. The attributes from DISPLAY QLOCAL are
// optional; on IBM i they are queried only if some queue has messages.
func ReadQueueLoads(ctx context.Context, querier mq.Querier, target mq.Target) ([]QueueLoad, error) {
	status, err := queryObjects(ctx, querier, target, "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL")
	if err != nil {
		return nil, err
	}
	loads := make([]QueueLoad, 0, len(status))
	hasMessages := false
	for _, o := range status {
		load, err := parseQueueLoad(o)
		if err != nil {
			return nil, fmt.Errorf("DISPLAY QSTATUS: %w", err)
		}
		loads = append(loads, load)
		hasMessages = hasMessages || load.Depth > 0
	}
	if len(loads) == 0 {
		return nil, errors.New("DISPLAY QSTATUS shows no queue")
	}
	text := "DISPLAY QLOCAL(*) MAXMSGL"
	if target.Platform == mq.Multiplatforms {
		text = "DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE" // versions before 9.0.2 reject this command
	} else if !hasMessages {
		return loads, nil
	}
	local, err := queryObjects(ctx, querier, target, text)
	if err != nil {
		return loads, ctx.Err() // the file sizes may be enough
	}
	defined := make(map[string]mqsc.Object, len(local))
	for _, o := range local {
		defined[Attribute(o, "QUEUE")] = o
	}
	for i := range loads {
		o, ok := defined[loads[i].Name]
		if length, reported := uintAttribute(o, "MAXMSGL"); ok && reported {
			loads[i].MaxMsgLen = length
		}
		loads[i].Recoverable = Attribute(o, "IMGRCOVQ")
	}
	return loads, nil
}

// parseQueueLoad parses one object of DISPLAY QSTATUS.
func parseQueueLoad(o mqsc.Object) (QueueLoad, error) {
	load := QueueLoad{Name: Attribute(o, "QUEUE"), FileBytes: -1, MaxMsgLen: -1}
	depth, ok := uintAttribute(o, "CURDEPTH")
	if load.Name == "" || !ok {
		return load, fmt.Errorf("queue %q has no depth: CURDEPTH(%s)", load.Name, Attribute(o, "CURDEPTH"))
	}
	load.Depth = depth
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
	q := mq.Query{Language: mq.MQSC, QueueManager: target.Name, Text: text}
	response, err := querier.Query(ctx, q)
	if err != nil {
		return nil, err
	}
	parsed, err := mqsc.ParseResponse(response.Body)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", q, err)
	}
	if parsed.SyntaxError() {
		return nil, fmt.Errorf("%s: the queue manager reported a syntax error", q)
	}
	return parsed.Objects, nil
}

// Pin is something that prevents a recovery point from advancing: a unit of work for the
// restart point, or a queue with an old image for the media recovery point.
type Pin struct {
	Kind        recovery.RangeKind // Restart or Media
	Segment     string             // the receiver or extent that it needs
	Description string             // the connection or queue, for messages
	Depth       int                // messages on the queue; -1 if unknown; 0 for a unit of work
}

// ReadPins returns the units of work and queues that need log segments. Failed queries
// are ignored.
func ReadPins(ctx context.Context, querier mq.Querier, target mq.Target) []Pin {
	query := func(text string) []mqsc.Object {
		objects, err := queryObjects(ctx, querier, target, text)
		if err != nil {
			return nil
		}
		return objects
	}
	var pins []Pin
	for _, o := range query("DISPLAY CONN(*) ALL") {
		if segment := Attribute(o, "UOWLOG"); isSegmentName(target, segment) {
			description := fmt.Sprintf("unit of work of connection %s (%s, started %s %s)", Attribute(o, "CONN"), Attribute(o, "APPLTAG"), Attribute(o, "UOWLOGDA"), Attribute(o, "UOWLOGTI"))
			pins = append(pins, Pin{Kind: recovery.Restart, Segment: segment, Description: description})
		}
	}
	queues := "DISPLAY QSTATUS(*) TYPE(QUEUE) MEDIALOG CURDEPTH"
	if target.Platform == mq.Multiplatforms {
		queues = "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL" // the same query as in ReadQueueLoads
	}
	for _, o := range query(queues) {
		if segment := Attribute(o, "MEDIALOG"); isSegmentName(target, segment) {
			pins = append(pins, queuePin(o, segment))
		}
	}
	return pins
}

// isSegmentName reports whether name is a valid segment name on the target's platform.
func isSegmentName(t mq.Target, name string) bool {
	if t.Platform == mq.IBMi {
		return ReceiverPattern.MatchString(name)
	}
	kind, _, err := mq.ParseExtent(name)
	return err == nil && kind == mq.LogExtent
}

// queuePin returns the pin of a queue whose last media image is in segment.
func queuePin(queue mqsc.Object, segment string) Pin {
	description, depth := "queue "+Attribute(queue, "QUEUE"), -1
	if number, err := strconv.Atoi(Attribute(queue, "CURDEPTH")); err == nil && number >= 0 {
		description, depth = fmt.Sprintf("%s (depth %d)", description, number), number
	}
	return Pin{recovery.Media, segment, description, depth}
}

// Attribute returns the trimmed value of an attribute, or "" if it is missing.
func Attribute(o mqsc.Object, name string) string {
	value, _ := o.Get(name)
	return strings.TrimSpace(value)
}

// ReceiverPattern matches the receiver names that MQ generates on IBM i: AMQ, the
// journal's letter, a digit that a restore increments, and a five-digit number.
var ReceiverPattern = regexp.MustCompile(`AMQ[A-Z][0-9]{6}`)
