package observe

import (
	"context"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/queries"
)

// ReadStartTime returns when a running queue manager was started, from STARTDA and
// STARTTI in DISPLAY QMSTATUS. It returns false if the status is not RUNNING, a value is
// missing, the time is in the future, or neither the system's zone nor its current UTC
// offset is known.
//
// The result may be too early, but never too late: callers assume that any event before
// the result also happened before the real start. If the local time is ambiguous, the
// earlier instant is returned. If only the UTC offset is known, an hour is subtracted,
// because daylight saving time may have begun or ended since the start.
func ReadStartTime(ctx context.Context, querier mq.Querier, target mq.Target) (time.Time, bool) {
	response, err := querier.Query(ctx, statusQuery(target))
	if err != nil {
		return time.Time{}, false
	}
	return EarliestInstant(parseStartTime(response.Body, target.ManagerName()), target, response.At)
}

// EarliestInstant converts a past local time of the target to an instant, as described at
// [ReadStartTime]. now is the time of a response from the target, or zero.
func EarliestInstant(localTime mq.Timestamp, target mq.Target, now time.Time) (time.Time, bool) {
	zone, err := time.LoadLocation(target.Zone)
	if err != nil || localTime.IsZero() || target.Zone == "" && now.IsZero() {
		return time.Time{}, false
	}
	var margin time.Duration
	if target.Zone == "" {
		zone = now.Location()
		margin = time.Hour
	}
	earliest, _ := localTime.Bounds(zone)
	earliest = earliest.Add(-margin)
	if !now.IsZero() && earliest.After(now) {
		return time.Time{}, false
	}
	return earliest.In(zone), true
}

// ReadStartID returns a string that identifies the current start of a running queue
// manager, or "" if it is unknown. The string is the local start time as reported, so no
// time zone is needed. Two different results mean that the queue manager was restarted.
func ReadStartID(ctx context.Context, querier mq.Querier, target mq.Target) string {
	response, err := querier.Query(ctx, statusQuery(target))
	if err != nil {
		return ""
	}
	return ParseStartID(response.Body, target.ManagerName())
}

// ParseStartID returns the result of [ReadStartID] for a response to DISPLAY QMSTATUS.
func ParseStartID(body []byte, queueManager string) string {
	localTime := parseStartTime(body, queueManager)
	if localTime.IsZero() {
		return ""
	}
	return localTime.String()
}

func statusQuery(target mq.Target) mq.Query {
	return mq.Query{Language: mq.MQSC, QueueManager: target.ManagerName(), Text: queries.Status}
}

// parseStartTime returns the start time of a running queue manager, or zero if the
// response has none or more than one.
func parseStartTime(body []byte, name string) mq.Timestamp {
	response, err := mqsc.ParseResponse(body)
	if err != nil || response.SyntaxError() {
		return mq.Timestamp{}
	}
	var found mq.Timestamp
	for _, o := range response.Objects {
		if qmName, ok := o.Get("QMNAME"); ok && qmName != name {
			continue
		}
		date := Attribute(o, "STARTDA")
		clock := Attribute(o, "STARTTI")
		localTime, err := mq.ParseTimestamp(date + " " + clock)
		if err != nil || !strings.EqualFold(Attribute(o, "STATUS"), "RUNNING") || date == "" || clock == "" || !found.IsZero() {
			return mq.Timestamp{}
		}
		found = localTime
	}
	return found
}

// ParseQMID returns the QMID in a response to [queries.QMID], or "". The QMID changes when
// a queue manager is deleted and created again.
func ParseQMID(body []byte, queueManager string) string {
	response, err := mqsc.ParseResponse(body)
	if err != nil || len(response.Objects) != 1 {
		return ""
	}
	if name, reported := response.Objects[0].Get("QMNAME"); reported && name != queueManager {
		return ""
	}
	return Attribute(response.Objects[0], "QMID")
}

// CreationTime returns the local time at the end of a QMID (NAME_2025-04-22_03.01.05), or
// the zero Timestamp.
func CreationTime(qmid string) mq.Timestamp {
	parts := strings.Split(qmid, "_")
	if len(parts) < 3 {
		return mq.Timestamp{}
	}
	return mq.TimestampOrZero(strings.Join(parts[len(parts)-2:], " "))
}
