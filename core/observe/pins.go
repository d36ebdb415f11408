package observe

import (
	"context"
	"fmt"
	"math"
	"strconv"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Pin is a unit of work or a queue that holds a recovery point back, and so keeps old log
// segments needed. An open unit of work holds back the restart point. A queue whose last
// media image is old holds back the media recovery point.
type Pin struct {
	Kind        recovery.RangeKind // Restart or Media
	Segment     string             // the receiver or extent that it needs
	Description string             // the connection or queue, for messages
	Depth       int                // messages on the queue; -1 if unknown; 0 for a unit of work

	// The other fields are for a unit of work.

	// UnitID is the connection with the time of the unit's first log record. It changes when the
	// connection begins its next unit.
	UnitID     string
	Age        time.Duration // the least that it can be; very long if it is unknown
	IsPrepared bool          // only its transaction manager can end it
	// IsShort is set for a unit of work that is younger than longRunningAge by its Age. A busy
	// queue manager always has some, and they may span several segments.
	IsShort bool
	// MayBeOlder is set if the unit began in the repeated hour, and may be an hour older than its Age.
	MayBeOlder bool
}

// OpenUnit is a unit of work that has written to the log, and is not prepared.
type OpenUnit struct {
	ID string // see [Pin.UnitID]
	// Risk says why MQ could roll it back to make room for a command. It is empty if both fit.
	Risk string
}

// ErrorLogPosition is a place in the error log of a queue manager.
type ErrorLogPosition struct {
	Directory string
	Offset    int64 // in the file that was the newest at the time
}

// longRunningAge is the age from which a unit of work is not expected to end by itself. Channels
// and online applications commit within seconds.
const longRunningAge = 5 * time.Minute

// ReadPins returns the units of work and queues that need log segments. Failed queries
// are ignored.
func ReadPins(ctx context.Context, querier mq.Querier, target mq.Target) []Pin {
	pins, _ := ReadUnits(ctx, querier, target)
	queues := queries.MediaLogs
	if target.Platform == mq.Multiplatforms {
		queues = queries.QueueStatus
	}
	objects, _ := queryObjects(ctx, querier, target, queues)
	for _, o := range objects {
		if segment := segmentIn(target, Attribute(o, "MEDIALOG")); segment != "" {
			pins = append(pins, queuePin(o, segment))
		}
	}
	return pins
}

// ReadUnits returns the open units of work that have written to the log.
func ReadUnits(ctx context.Context, querier mq.Querier, target mq.Target) ([]Pin, error) {
	connections, now, err := queryObjectsAt(ctx, querier, target, queries.Connections)
	if err != nil {
		return nil, err
	}
	zone := now.Location()
	if named, err := time.LoadLocation(target.Zone); err == nil && target.Zone != "" {
		zone = named
	}
	var pins []Pin
	for _, o := range connections {
		if segment := segmentIn(target, Attribute(o, "UOWLOG")); segment != "" {
			started := Attribute(o, "UOWLOGDA") + " " + Attribute(o, "UOWLOGTI")
			description := fmt.Sprintf("unit of work of connection %s (%s, started %s)", Attribute(o, "CONN"), Attribute(o, "APPLTAG"), started)
			age, mayBeOlder := unitAge(started, now.In(zone))
			pins = append(pins, Pin{
				Kind:        recovery.Restart,
				Segment:     segment,
				Description: description,
				UnitID:      Attribute(o, "CONN") + " " + started,
				Age:         age,
				IsPrepared:  Attribute(o, "UOWSTATE") == "PREPARED",
				IsShort:     age < longRunningAge,
				MayBeOlder:  mayBeOlder,
			})
		}
	}
	return pins, nil
}

// unitAge returns the least age of a unit of work that started at a local time in the zone of now.
// It may have started just after now. A time that is further ahead is in UTC, or else proves nothing.
func unitAge(started string, now time.Time) (age time.Duration, mayBeOlder bool) {
	local := mq.TimestampOrZero(started)
	earliest, latest := local.PastBounds(now)
	if latest.IsZero() {
		return math.MaxInt64, false
	}
	if earliest.Sub(now) >= longRunningAge {
		return now.Sub(local.Time).Abs(), false
	}
	return now.Sub(latest).Abs(), earliest.Before(latest)
}

// segmentIn returns the segment that the value of an attribute names, or "".
func segmentIn(t mq.Target, value string) string {
	if t.Platform == mq.IBMi {
		return ReceiverPattern.FindString(value) // it may have a library
	}
	if kind, _, err := mq.ParseExtent(value); err != nil || kind != mq.LogExtent {
		return ""
	}
	return value
}

// queuePin returns the pin of a queue whose last media image is in segment.
func queuePin(queue mqsc.Object, segment string) Pin {
	description := "queue " + Attribute(queue, "QUEUE")
	depth := -1
	if number, err := strconv.Atoi(Attribute(queue, "CURDEPTH")); err == nil && number >= 0 {
		description = fmt.Sprintf("%s (depth %d)", description, number)
		depth = number
	}
	return Pin{Kind: recovery.Media, Segment: segment, Description: description, Depth: depth}
}

// ReceiverPattern matches the receiver names that MQ generates on IBM i, such as
// AMQA000008: AMQ, the journal's letter (A), a digit that a restore increments (0), and a
// five-digit number (00008).
var ReceiverPattern = lazyregexp.New(`AMQ[A-Z][0-9]{6}`)
