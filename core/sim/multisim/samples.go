package multisim

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/internal/mqscsim"
)

// MQI reason codes.
const (
	reasonManagerName     = 2058
	reasonNotAvailable    = 2059
	reasonUnknownObject   = 2085
	reasonObjectDamaged   = 2101
	reasonResourceProblem = 2102
)

// openQueue opens the queue of a sample program. Like IBM's samples, it prints a failure,
// but exits with 0 once it has connected.
func (c *call) openQueue(format string) (*Manager, *engine.Object, error) {
	m := c.lookup(c.argv[2])
	if m == nil || !m.Running() {
		reason := reasonNotAvailable
		if m == nil {
			reason = reasonManagerName
		}
		c.printf(format, "MQCONNX", reason)
		return nil, nil, &failure{code: reason % 256}
	}
	switch queue, err := m.engine.Object(engine.Ref{Kind: engine.Queue, Name: c.argv[1]}); {
	case errors.Is(err, engine.ErrNoObject):
		c.printf(format, "MQOPEN", reasonUnknownObject)
	case err == nil && queue.Damaged:
		c.printf(format, "MQOPEN", reasonObjectDamaged)
	default:
		return m, queue, err
	}
	return nil, nil, &failure{}
}

// amqsput puts each line of its input, up to the first empty one.
func amqsput(c *call) error {
	const failed = "%s ended with reason code %d"
	c.printf("Sample AMQSPUT0 start\ntarget queue is %s", c.argv[1])
	defer c.printf("Sample AMQSPUT0 end")
	m, queue, err := c.openQueue(failed)
	if err != nil {
		return err
	}
	for line := range strings.SplitSeq(string(c.stdin), "\n") {
		if line == "" {
			break
		}
		if m.engine.Put(nil, queue.Name, engine.Message{Persistent: mqscsim.Value(queue, "DEFPSIST") == "YES", Body: []byte(line)}) != nil {
			c.printf(failed, "MQPUT", reasonResourceProblem) // other reasons are not distinguished
			break
		}
	}
	return m.engine.Force()
}

// modelQueue is the only model queue. It is not an object, so DISPLAY does not show it.
const modelQueue = "SYSTEM.DEFAULT.MODEL.QUEUE"

// amqsget removes and prints the messages of a local queue, and does not wait for more. For
// the model queue, it creates a temporary queue instead.
func amqsget(c *call) error {
	const failed = "%s ended with reason code %d"
	c.printf("Sample AMQSGET0 start")
	defer c.printf("Sample AMQSGET0 end")
	if m := c.lookup(c.argv[2]); m != nil && m.Running() && c.argv[1] == modelQueue {
		name := fmt.Sprintf("AMQ.%016X", m.engine.Status().End.LSN)
		if err := mqscsim.DefineTemporaryQueue(m.engine, name); err != nil {
			return err
		}
		c.temporaryQueue = name
		return nil
	}
	m, queue, err := c.openQueue(failed)
	if err != nil {
		return err
	}
	for {
		message, err := m.engine.Get(nil, queue.Name)
		switch {
		case errors.Is(err, engine.ErrNoMessage):
			c.printf("no more messages")
		case err != nil:
			c.printf(failed, "MQGET", reasonResourceProblem) // other reasons are not distinguished
		default:
			c.printf("message <%s>", message.Body)
			continue
		}
		return m.engine.Force()
	}
}

// deleteTemporaryQueues deletes the queues that were still open when the queue manager ended.
func (m *Manager) deleteTemporaryQueues() error {
	for _, o := range m.engine.Objects() {
		if !mqscsim.IsTemporary(o) {
			continue
		}
		if err := m.engine.Delete(o.Ref, true); err != nil {
			return err
		}
	}
	return nil
}

// amqsbcg browses a queue. It omits the message descriptors.
func amqsbcg(c *call) error {
	c.printf("\nAMQSBCG0 - starts here\n**********************\n \n MQOPEN - '%s'", c.argv[1])
	m, queue, err := c.openQueue(" %s failed with CompCode:2, Reason:%d")
	if err != nil {
		return err
	}
	messages, err := m.engine.Browse(queue.Name)
	for i, message := range messages {
		c.printf(" \n MQGET of message number %d, CompCode:0 Reason:0", i+1)
		c.printf("****   Message      ****\n \n length - %d of %[1]d bytes\n ", len(message.Body))
		for offset := 0; offset < len(message.Body); offset += 16 {
			c.printf("%08X:  %s", offset, dumpRow(message.Body[offset:min(offset+16, len(message.Body))]))
		}
	}
	c.printf(" \n No more messages \n MQCLOSE\n MQDISC")
	return err
}

func dumpRow(row []byte) string {
	var words []string
	for pair := range slices.Chunk(row, 2) {
		words = append(words, fmt.Sprintf("%X", pair))
	}
	text := slices.Clone(row)
	for i, b := range text {
		if b < ' ' || b > '~' {
			text[i] = '.'
		}
	}
	return fmt.Sprintf("%-50s'%-16s'", strings.Join(words, " "), text)
}
