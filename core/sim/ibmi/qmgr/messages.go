package qmgr

import (
	"errors"
	"fmt"
	"time"

	"github.com/mqhk/mqhk/core/sim/ibmi/msgtable"
	"github.com/mqhk/mqhk/core/sim/ibmi/os400"
	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// The sender of all messages: MQ's checkpoint program, which runs under the user profile
// that owns MQ.
const (
	checkpointProgram = "AMQALMPX"
	mqUser            = "QMQM"
)

// messageFields holds the values to insert into a message, keyed by the variable names of
// package msgtable.
type messageFields map[string]string

// addTime adds t to f and returns f. The field "stamp" is for the message text; "date"
// and "time" are for the fixed-width data that programs read.
func (f messageFields) addTime(t time.Time) messageFields {
	f["stamp"] = t.Format("2006-01-02 15.04.05.000")
	f["date"] = t.Format("20060102")
	f["time"] = t.Format("150405") + milliseconds(t)
	return f
}

// newMessage builds the message id from its definition in package msgtable. If oldFormat
// is set, the recovery point messages AMQ7460 and AMQ7462 contain only the time, as in
// old MQ releases.
func newMessage(id string, values messageFields, oldFormat bool) os400.Message {
	template := msgtable.Lookup(id)
	text, data := template.Format(values, oldFormat)
	return os400.Message{
		ID: id, Kind: os400.Informational, Severity: template.Severity,
		Text: text, Help: template.Help, Tokens: data, Program: checkpointProgram, User: mqUser,
	}
}

// send sends a message to QMQMMSG, the queue manager's IBM i message queue. If that queue
// was deleted, send creates it again, because a missing message queue must not stop the
// queue manager.
func (m *Manager) send(id string, values messageFields) error {
	msg := newMessage(id, values, m.spec.OldMessages)
	msg.Job = m.qualifiedJobName(checkpointProgram, 0)
	_, err := m.sys.Send(m.MessageQueue(), msg)
	var escape *os400.Error
	if errors.As(err, &escape) && escape.ID == "CPF9801" { // object not found
		if err = m.sys.CreateQueue(m.MessageQueue()); err == nil {
			_, err = m.sys.Send(m.MessageQueue(), msg)
		}
	}
	if err != nil {
		return fmt.Errorf("sending %s to %s: %w", id, m.MessageQueue(), err)
	}
	return nil
}

// char10 pads or truncates name to a CHAR(10) field.
func char10(name string) string { return fmt.Sprintf("%-10.10s", name) }

// milliseconds returns the milliseconds of t as three digits.
func milliseconds(t time.Time) string {
	return fmt.Sprintf("%03d", t.Nanosecond()/int(time.Millisecond))
}

// PublishedMessages returns the last messages that reported the startup recovery point
// (AMQ7460) and the media recovery point (AMQ7462), for commands that also send them to
// their job. It returns nil before the first start.
func (m *Manager) PublishedMessages() []os400.Message {
	points := m.Points()
	if points.Published.IsZero() {
		return nil
	}
	return []os400.Message{
		newMessage("AMQ7460", points.Startup.fields(), m.spec.OldMessages),
		newMessage("AMQ7462", points.Media.fields(), m.spec.OldMessages),
	}
}

// RecreatedMessage returns AMQ7461, the message that an object was re-created.
func RecreatedMessage(ref engine.Ref) os400.Message {
	return newMessage("AMQ7461", objectFields(ref), false)
}

// DamagedMessage returns AMQ7472, the message that an object is damaged.
func DamagedMessage(ref engine.Ref) os400.Message {
	return newMessage("AMQ7472", objectFields(ref), false)
}

func objectFields(ref engine.Ref) messageFields {
	return messageFields{"object": ref.Name, "type": typeOf(ref.Kind)}
}
