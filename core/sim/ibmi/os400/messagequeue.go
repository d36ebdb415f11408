package os400

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/mqhk/mqhk/internal/fsys"
)

// CreateQueue implements CRTMSGQ: it creates an IBM i message queue, which holds messages
// for operators and is unrelated to MQ queues. It fails with CPF2112 if the queue exists.
func (s *System) CreateQueue(id ID) error {
	if err := s.checkLocation(id); err != nil {
		return fmt.Errorf("creating message queue %s: %w", id, err)
	}
	err := s.queues.create(id)
	switch {
	case errors.Is(err, fs.ErrExist):
		return Escape("CPF2112", id, "MSGQ")
	case err != nil:
		return fmt.Errorf("creating message queue %s: %w", id, err)
	}
	return nil
}

// Queues returns the message queues in a library, sorted by name. An empty library
// selects all libraries.
func (s *System) Queues(library string) []ID {
	var all []ID
	for _, lib := range s.state().Libraries {
		if library != "" && lib != library {
			continue
		}
		names, err := s.opts.Disk.List(libraryDir(lib))
		if err != nil {
			continue // no directory, so the library is empty
		}
		for _, name := range names {
			if path.Ext(name) == ".MSGQ" {
				all = append(all, ID{lib, strings.TrimSuffix(name, ".MSGQ")})
			}
		}
	}
	return all
}

// Send durably adds a message to a queue and returns the message's key, a number that is
// unique on the system. It sets m.Sent to the current time. A queue retains its newest
// 5000 messages. Send fails with CPF9801 if the queue does not exist.
func (s *System) Send(id ID, m Message) (uint64, error) {
	m.Sent = s.Now()
	if m.Kind == "" {
		m.Kind = Informational
	}
	allQueues := func() []ID { return s.Queues("") }
	key, err := s.queues.send(id, m, allQueues)
	if err != nil {
		return 0, fmt.Errorf("sending %s to %s: %w", m.ID, id, err)
	}
	return key, nil
}

// notify sends a predefined message about object to a queue. messageID selects the text
// from package msgtable, and args are substituted into it. If queueID is zero or the
// queue does not exist, the message goes to the operator queue.
func (s *System) notify(queueID ID, messageID string, object ID, args ...any) error {
	if queueID == (ID{}) {
		queueID = operatorQueue
	}
	m := newMessage(messageID, object, args...)
	_, err := s.Send(queueID, m)
	var e *Error
	if errors.As(err, &e) && queueID != operatorQueue {
		_, err = s.Send(operatorQueue, m)
	}
	return err
}

// Messages returns the messages on a queue, oldest first. It fails with CPF9801 if the
// queue does not exist.
func (s *System) Messages(id ID) ([]Message, error) {
	s.queues.mu.Lock()
	defer s.queues.mu.Unlock()
	mq, err := s.queues.load(id)
	if err != nil {
		return nil, err
	}
	all := slices.Clone(mq.messages[max(0, len(mq.messages)-queueCapacity):])
	zone := s.Now().Location()
	for i := range all {
		all[i].Sent = all[i].Sent.In(zone)
	}
	return all, nil
}

// ClearQueue implements CLRMSGQ: it removes all messages, except for inquiries (messages
// that ask the operator a question) whose reply a job is still waiting for.
func (s *System) ClearQueue(id ID) error {
	awaited := map[uint64]bool{}
	if id == operatorQueue {
		for _, waitingJob := range s.state().Jobs {
			awaited[waitingJob.Key] = true
		}
	}
	err := s.queues.edit(id, func(all []Message) []Message {
		return slices.DeleteFunc(all, func(m Message) bool { return !awaited[m.Key] })
	})
	if err != nil {
		return fmt.Errorf("clearing message queue %s: %w", id, err)
	}
	return nil
}

// operatorQueue is the system operator's message queue. It receives the inquiries of
// batch jobs.
var operatorQueue = ID{"QSYS", "QSYSOPR"}

const (
	queueCapacity = 5000 // messages retained; older ones are dropped, as with the IBM i option *WRAP
	queueSlack    = 500  // extra messages allowed in the file before it is rewritten
)

// queueStore reads, writes and caches the message queue files.
type queueStore struct {
	disk fsys.FS

	mu      sync.Mutex
	cache   map[ID]*queue
	lastKey uint64 // highest key assigned on the system
	// lastKey has been read from the queue files
	hasLastKey bool
}

// queue is the cached content of a message queue file.
type queue struct {
	queueContents
	size int64 // file size in bytes
}

func newQueueStore(d fsys.FS) *queueStore {
	return &queueStore{disk: d, cache: map[ID]*queue{}}
}

func queueFile(id ID) string { return objectFile(id, "MSGQ") }

func (q *queueStore) create(id ID) error {
	f, err := q.disk.Create(queueFile(id))
	if err != nil {
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return q.disk.SyncDir(libraryDir(id.Library))
}

// load returns a queue, reading its file on first use. The caller must hold q.mu.
func (q *queueStore) load(id ID) (*queue, error) {
	if cached := q.cache[id]; cached != nil {
		return cached, nil
	}
	if id.check() != nil {
		return nil, notFound(id, "MSGQ")
	}
	data, err := fsys.ReadAll(q.disk, queueFile(id))
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, notFound(id, "MSGQ")
	case err != nil:
		return nil, fmt.Errorf("reading message queue %s: %w", id, err)
	}
	loaded := &queue{queueContents: decodeQueue(data), size: int64(len(data))}
	q.cache[id] = loaded
	return loaded, nil
}

// nextKey assigns a message key. The first call reads all queues to find the highest key.
func (q *queueStore) nextKey(listQueues func() []ID) (uint64, error) {
	if !q.hasLastKey {
		for _, id := range listQueues() {
			cached, err := q.load(id)
			if err != nil {
				return 0, err
			}
			q.lastKey = max(q.lastKey, cached.lastKey)
		}
		q.hasLastKey = true
	}
	q.lastKey++
	return q.lastKey, nil
}

// send durably adds a message and returns its key. It appends to the file, unless the
// file has a torn (partly written) line or too many messages; then it rewrites the file.
func (q *queueStore) send(id ID, m Message, listQueues func() []ID) (uint64, error) {
	q.mu.Lock()
	defer q.mu.Unlock()
	cached, err := q.load(id)
	if err != nil {
		return 0, err
	}
	if m.Key, err = q.nextKey(listQueues); err != nil {
		return 0, err
	}
	if cached.intact && len(cached.messages) < queueCapacity+queueSlack {
		return m.Key, q.append(id, cached, m)
	}
	retained := append(slices.Clone(dropOldest(cached.messages)), m)
	return m.Key, q.rewrite(id, retained, m.Key)
}

// dropOldest trims a queue so that one more message fits.
func dropOldest(all []Message) []Message { return all[max(0, len(all)-queueCapacity+1):] }

func (q *queueStore) append(id ID, cached *queue, m Message) error {
	text, err := encodeQueueRecord(queueRecord{Message: m})
	if err != nil {
		return err
	}
	f, err := q.disk.OpenWrite(queueFile(id))
	if err != nil {
		return err
	}
	_, err = f.WriteAt(text, cached.size)
	if err == nil {
		err = f.Sync()
	}
	if err := errors.Join(err, f.Close()); err != nil {
		delete(q.cache, id) // the file content is now unknown
		return err
	}
	cached.size += int64(len(text))
	cached.messages, cached.lastKey = append(cached.messages, m), max(cached.lastKey, m.Key)
	return nil
}

// rewrite replaces the queue file. lastKey is the highest key the queue has ever had. If
// no remaining message has that key, a record with Cleared set preserves it.
func (q *queueStore) rewrite(id ID, messages []Message, lastKey uint64) error {
	var b bytes.Buffer
	if len(messages) == 0 || messages[len(messages)-1].Key < lastKey {
		text, err := encodeQueueRecord(queueRecord{Message: Message{Key: lastKey}, Cleared: true})
		if err != nil {
			return err
		}
		b.Write(text)
	}
	for _, m := range messages {
		text, err := encodeQueueRecord(queueRecord{Message: m})
		if err != nil {
			return err
		}
		b.Write(text)
	}
	delete(q.cache, id)
	if err := fsys.Replace(q.disk, queueFile(id), b.Bytes()); err != nil {
		return err
	}
	q.cache[id] = &queue{queueContents: queueContents{messages: messages, lastKey: lastKey, intact: true}, size: int64(b.Len())}
	return nil
}

// edit replaces the messages on a queue with the result of fn.
func (q *queueStore) edit(id ID, fn func([]Message) []Message) error {
	q.mu.Lock()
	defer q.mu.Unlock()
	cached, err := q.load(id)
	if err != nil {
		return err
	}
	return q.rewrite(id, fn(slices.Clone(cached.messages)), cached.lastKey)
}

// A message queue file consists of checksummed JSON lines. Each is a message, or a record
// that only preserves the highest key after messages were removed, so that keys are never
// reused. Lines that are incomplete or fail the checksum were torn by a crash and are
// ignored.

// queueRecord is one line of a message queue file.
type queueRecord struct {
	Message
	Cleared bool `json:",omitzero"` // marker: Key is the highest key assigned
}

func encodeQueueRecord(record queueRecord) ([]byte, error) {
	text, err := json.Marshal(record)
	if err != nil {
		return nil, fmt.Errorf("writing message %s: %w", record.ID, err)
	}
	line, _ := addChecksum(0, text)
	return line, nil
}

// queueContents is a decoded message queue file.
type queueContents struct {
	messages []Message // oldest first
	lastKey  uint64    // highest key
	intact   bool      // the file has no torn lines
}

func decodeQueue(data []byte) queueContents {
	decoded := queueContents{intact: true}
	for len(data) > 0 {
		text, rest, hasNewline := bytes.Cut(data, []byte("\n"))
		record, ok := decodeQueueRecord(text)
		data = rest
		if !ok || !hasNewline {
			decoded.intact = false
			continue
		}
		decoded.lastKey = max(decoded.lastKey, record.Key)
		if !record.Cleared {
			decoded.messages = append(decoded.messages, record.Message)
		}
	}
	return decoded
}

func decodeQueueRecord(data []byte) (queueRecord, bool) {
	var record queueRecord
	text, _, ok := verifyChecksum(0, data)
	return record, ok && json.Unmarshal(text, &record) == nil
}
