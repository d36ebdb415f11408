package observe

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
)

// Pin is what holds a recovery point back: a unit of work the restart point,
// a queue without a newer image the media point.
type Pin struct {
	Kind    recovery.NeedKind // Restart or Media
	Segment string            // the receiver or extent that it needs
	What    string            // the connection or the queue, for people
	Depth   int               // messages on the queue; -1: not known; 0 for a unit of work
}

// ReadPins asks the queue manager which units of work and which queues need the
// oldest pieces of the log. A queue manager that can't be asked has none to
// show.
func ReadPins(ctx context.Context, asker mq.Asker, target mq.Target) []Pin {
	ask := func(text string) []mqsc.Object {
		objects, err := askObjects(ctx, asker, target, text)
		if err != nil {
			return nil
		}
		return objects
	}
	var pins []Pin
	for _, o := range ask("DISPLAY CONN(*) ALL") {
		if piece := Attribute(o, "UOWLOG"); isSegmentName(target, piece) {
			what := fmt.Sprintf("unit of work of connection %s (%s, started %s %s)", Attribute(o, "CONN"), Attribute(o, "APPLTAG"), Attribute(o, "UOWLOGDA"), Attribute(o, "UOWLOGTI"))
			pins = append(pins, Pin{Kind: recovery.Restart, Segment: piece, What: what})
		}
	}
	queues := "DISPLAY QSTATUS(*) TYPE(QUEUE) MEDIALOG CURDEPTH"
	if target.Platform == mq.Multiplatforms {
		queues = "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL" // asked in this form for their loads too
	}
	for _, o := range ask(queues) {
		if piece := Attribute(o, "MEDIALOG"); isSegmentName(target, piece) {
			pins = append(pins, pinOf(o, piece))
		}
	}
	return pins
}

// isSegmentName tells whether a name is that of a piece of such a target's log.
func isSegmentName(t mq.Target, name string) bool {
	if t.Platform == mq.IBMi {
		return ReceiverPattern.MatchString(name)
	}
	kind, _, err := mq.ParseExtent(name)
	return err == nil && kind == mq.LogExtent
}

// pinOf describes a queue of which the last image lies in a piece of the log.
func pinOf(queue mqsc.Object, piece string) Pin {
	what, depth := "queue "+Attribute(queue, "QUEUE"), -1
	if number, err := strconv.Atoi(Attribute(queue, "CURDEPTH")); err == nil && number >= 0 {
		what, depth = fmt.Sprintf("%s (depth %d)", what, number), number
	}
	return Pin{recovery.Media, piece, what, depth}
}

// Attribute returns the trimmed value of an attribute, or "" if it is missing.
func Attribute(o mqsc.Object, name string) string {
	value, _ := o.Get(name)
	return strings.TrimSpace(value)
}

// ReceiverPattern fits the names that MQ generates: AMQ, the journal's
// letter, the restore digit and five digits.
var ReceiverPattern = regexp.MustCompile(`AMQ[A-Z][0-9]{6}`)
