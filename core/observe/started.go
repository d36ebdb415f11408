package observe

import (
	"context"
	"strings"
	"time"

	"github.com/mqhk/mqhk/core/format/mqsc"
	"github.com/mqhk/mqhk/core/mq"
)

// ReadStarted gives the moment in which a queue manager that plainly runs was
// started: STARTDA and STARTTI of DISPLAY QMSTATUS, by the system's clock, in
// whole seconds. It gives false where nothing tells that moment: the state is
// none or another than RUNNING (a start that is under way is not over), a value
// is missing, neither the zone of the system nor its present offset is known,
// or the moment has not come yet. Where only the offset is known the clocks may
// have been changed since: an hour is taken off.
//
// A wall clock that goes back shows an hour twice. The earlier moment is
// given, so that nobody takes for over what may only have begun afterwards.
func ReadStarted(ctx context.Context, asker mq.Asker, target mq.Target) (time.Time, bool) {
	return readMoment(ctx, asker, target, startQuestion(target), startedIn)
}

// ReadCreated returns the creation time of a queue manager, taken from its QMID.
// Time zones are handled as in [ReadStarted].
func ReadCreated(ctx context.Context, asker mq.Asker, target mq.Target) (time.Time, bool) {
	q := mq.Question{Language: mq.MQSC, QueueManager: target.Name, Text: QMIDQuestion}
	return readMoment(ctx, asker, target, q, func(body []byte, name string) mq.Stamp { return CreationTime(ParseQMID(body, name)) })
}

// readMoment sends a query and converts the local time found in the response.
func readMoment(ctx context.Context, asker mq.Asker, target mq.Target, q mq.Question, in func(body []byte, name string) mq.Stamp) (time.Time, bool) {
	zone, err := time.LoadLocation(target.Zone)
	if err != nil {
		return time.Time{}, false
	}
	answer, err := asker.Ask(ctx, q)
	if err != nil {
		return time.Time{}, false
	}
	stamp := in(answer.Body, target.Name)
	if stamp.IsZero() || target.Zone == "" && answer.At.IsZero() {
		return time.Time{}, false
	}
	var early time.Duration
	if target.Zone == "" {
		zone, early = answer.At.Location(), time.Hour
	}
	started, _ := stamp.Bounds(zone)
	started = started.Add(-early)
	if !answer.At.IsZero() && started.After(answer.At) {
		return time.Time{}, false
	}
	return started.In(zone), true
}

// ReadStart gives when a running queue manager was started as it says it
// itself, to be compared with what it says at another time; empty where it
// says nothing.
func ReadStart(ctx context.Context, asker mq.Asker, target mq.Target) string {
	answer, err := asker.Ask(ctx, startQuestion(target))
	if err != nil {
		return ""
	}
	stamp := startedIn(answer.Body, target.Name)
	if stamp.IsZero() {
		return ""
	}
	return stamp.String()
}

func startQuestion(target mq.Target) mq.Question {
	return mq.Question{Language: mq.MQSC, QueueManager: target.Name, Text: "DISPLAY QMSTATUS ALL"}
}

// startedIn reads the start of a running queue manager; zero when the answer
// does not show it, or shows two.
func startedIn(body []byte, name string) mq.Stamp {
	answer, err := mqsc.ParseAnswer(body)
	if err != nil || answer.SyntaxError() {
		return mq.Stamp{}
	}
	var found mq.Stamp
	for _, o := range answer.Objects {
		if of, ok := o.Get("QMNAME"); ok && of != name {
			continue
		}
		date, hour := Attribute(o, "STARTDA"), Attribute(o, "STARTTI")
		stamp, err := mq.ParseStamp(date + " " + hour)
		if err != nil || Attribute(o, "STATUS") != "RUNNING" || date == "" || hour == "" || !found.IsZero() {
			return mq.Stamp{}
		}
		found = stamp
	}
	return found
}

// QMIDQuestion queries the QMID, which changes when a queue manager is
// deleted and created again.
const QMIDQuestion = "DISPLAY QMGR QMID"

// ParseQMID returns the QMID in a response to [QMIDQuestion], or "".
func ParseQMID(body []byte, queueManager string) string {
	answer, err := mqsc.ParseAnswer(body)
	if err != nil || len(answer.Objects) != 1 {
		return ""
	}
	if name, told := answer.Objects[0].Get("QMNAME"); told && name != queueManager {
		return ""
	}
	return Attribute(answer.Objects[0], "QMID")
}

// CreationTime returns the local time at the end of a QMID
// (NAME_2025-04-22_03.01.05), or the zero Stamp.
func CreationTime(qmid string) mq.Stamp {
	parts := strings.Split(qmid, "_")
	if len(parts) < 3 {
		return mq.Stamp{}
	}
	return mq.StampOrZero(strings.Join(parts[len(parts)-2:], " "))
}
