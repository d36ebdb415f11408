package zossim

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
)

// TransmissionQueue is the shared queue that intra-group queuing uses. As in IBM MQ, an
// administrator must define it.
const TransmissionQueue = "SYSTEM.QSG.TRANSMIT.QUEUE"

// The transmission queue header (MQXQH) precedes the body. The simulator fills in the
// identifier and the two blank-padded names.
const (
	headerID     = "XQH \x00\x00\x00\x01"
	headerLength = 428
	nameLength   = 48
)

// ManagerAttributes holds the attributes of ALTER QMGR. An empty value is the default. It
// is exported for encoding only.
type ManagerAttributes struct {
	IGQ             string // ENABLED allows puts through the transmission queue
	SharedQueueName string // SQQMNAME: IGNORE puts to a shared queue directly, whichever member is named
	ConLoss         string // CFCONLOS; see [member.tolerates]
}

func (m *member) alterQueueManager(c *mqscsim.Call) error {
	a := ManagerAttributes{
		IGQ:             c.Choice("IGQ", m.IGQ, "ENABLED", "DISABLED"),
		SharedQueueName: c.Choice("SQQMNAME", m.SharedQueueName, "USE", "IGNORE"),
		ConLoss:         c.Choice("CFCONLOS", m.ConLoss, "TERMINATE", "TOLERATE"),
	}
	c.RequireNoName()
	if c.Err != nil {
		return c.Err
	}
	m.ManagerAttributes = a
	return nil
}

// attributes returns the attribute names and values that DISPLAY QMGR shows.
func (m *member) attributes() mqscsim.Object {
	group := ""
	if m.group.Spec.IsGroup() {
		group = m.group.Spec.Name
	}
	return mqscsim.Object{
		"QMNAME", m.Name, "PLATFORM", "MVS", "QSGNAME", fmt.Sprintf("%-4s", group),
		"IGQ", cmp.Or(m.IGQ, "DISABLED"), "SQQMNAME", cmp.Or(m.SharedQueueName, "USE"), "CFCONLOS", cmp.Or(m.ConLoss, "TERMINATE"),
		"DEADQ", "", "MONQ", "OFF",
	}
}

// PutTo puts a message outside a unit of work, addressed to a queue at the named queue
// manager (ObjectQMgrName). manager may be empty or the name of the group. It returns the
// queue on which the message was put, which is queue or [TransmissionQueue].
func (c Connection) PutTo(manager, queue string, msg engine.Message) (resolved string, err error) {
	err = c.autoCommit(func(m *member, u *unit) (err error) {
		resolved, err = m.resolve(manager, queue)
		if err != nil {
			return err
		}
		if resolved != queue {
			header := make([]byte, headerLength)
			copy(header, fmt.Sprintf("%s%-*s%-*s", headerID, nameLength, queue, nameLength, manager))
			msg.Body = append(header, msg.Body...)
		}
		return m.put(u, resolved, msg)
	})
	return resolved, err
}

// resolve returns the queue on which m puts a message for the given destination.
func (m *member) resolve(manager, queue string) (string, error) {
	g := m.group
	switch {
	case !queueName.MatchString(queue):
		return "", fmt.Errorf("queue %s: %w", queue, engine.ErrNoObject)
	case manager == "" || manager == m.Name || manager == g.Spec.Name:
		return queue, nil
	case g.member(manager) == nil:
		return "", ErrUnknownManager
	case m.SharedQueueName == "IGNORE" && g.sharedQueue(queue) != nil:
		return queue, nil
	case m.IGQ == "ENABLED" && g.sharedQueue(TransmissionQueue) != nil:
		return TransmissionQueue, nil
	}
	return "", ErrUnknownManager // the simulator has no channels
}

// runIGQAgent delivers the messages on the transmission queue that are addressed to m.
// The agent runs even with IGQ(DISABLED). There is no dead-letter queue, so it discards an
// undeliverable nonpersistent message, and stops at a persistent one until its next run.
//
// Intra-group queuing (IGQ) moves a message to a queue of another member without a
// channel. The sender puts it on a shared transmission queue, and the IGQ agent of the
// target member moves it from there to its destination. See the IBM topics "Intra-group
// queuing messages" and "Undelivered/unprocessed messages".
func (m *member) runIGQAgent() error {
	q := m.group.sharedQueue(TransmissionQueue)
	if q == nil || !m.active() || m.checkAccess(q.structure) != nil {
		return nil //nolint:nilerr // the messages wait until the member can reach the structure
	}
	for _, msg := range slices.Clone(q.Messages) {
		if !msg.available() {
			continue
		}
		content, err := msg.toEngineMessage(m)
		if err != nil {
			break // the offloaded body is unavailable for now
		}
		queue, manager := parseTransmissionHeader(content.Body)
		if manager != m.Name {
			continue
		}
		content.Body = content.Body[headerLength:]
		u := m.begin()
		err = m.put(u, queue, content)
		if err == nil || !content.Persistent {
			err = m.remove(u, msg)
		}
		if err == nil {
			err = m.commit(u)
		}
		if err != nil {
			return errors.Join(m.backOut(u), m.force())
		}
	}
	return m.force()
}

// parseTransmissionHeader returns the destination of a message on the transmission queue,
// or empty names if the message has no header.
func parseTransmissionHeader(body []byte) (queue, manager string) {
	names, ok := bytes.CutPrefix(body, []byte(headerID))
	if !ok || len(body) < headerLength {
		return "", ""
	}
	return string(bytes.TrimSpace(names[:nameLength])), string(bytes.TrimSpace(names[nameLength : 2*nameLength]))
}
