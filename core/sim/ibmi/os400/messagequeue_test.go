package os400

import (
	"fmt"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// qmqmmsg is the IBM i message queue to which a queue manager sends operator messages.
var qmqmmsg = ID{library, "QMQMMSG"}

func newQueueFixture(t *testing.T) *fixture {
	t.Helper()
	fx := newFixture(t, JournalSpec{}, Settings{})
	fx.must(fx.sys.CreateQueue(qmqmmsg))
	return fx
}

// send sends a message to QMQMMSG and returns its key.
func (fx *fixture) send(text string) uint64 {
	fx.t.Helper()
	key, err := fx.sys.Send(qmqmmsg, Message{ID: "AMQ7460", Text: text})
	fx.must(err)
	return key
}

// wantTexts checks the texts of all messages on QMQMMSG, oldest first.
func (fx *fixture) wantTexts(want ...string) {
	fx.t.Helper()
	all, err := fx.sys.Messages(qmqmmsg)
	fx.must(err)
	var got []string
	for _, m := range all {
		got = append(got, m.Text)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		fx.t.Fatalf("messages %q, want %q", got, want)
	}
}

// Messages survive reopening the system, and message keys keep increasing even after the
// queue is cleared. Creating a queue twice fails with CPF2112, and using a missing queue
// fails with CPF9801.
func TestQueue(t *testing.T) {
	fx := newQueueFixture(t)
	fx.wantEscape(fx.sys.CreateQueue(qmqmmsg), "CPF2112")
	_, err := fx.sys.Messages(ID{library, "NONE"})
	fx.wantEscape(err, "CPF9801")
	_, err = fx.sys.Send(ID{library, "NONE"}, Message{})
	fx.wantEscape(err, "CPF9801")
	first := fx.send("one")
	second := fx.send("two")
	fx.wantTexts("one", "two")
	fx.reopen()
	fx.wantTexts("one", "two")
	fx.must(fx.sys.ClearQueue(qmqmmsg))
	fx.wantTexts()
	fx.reopen()
	third := fx.send("three")
	if first >= second || second >= third {
		t.Errorf("keys %d, %d, %d are not increasing", first, second, third)
	}
	fx.wantTexts("three")
	if got := fx.sys.Queues(""); fmt.Sprint(got) != "[QMTEST/QMQMMSG QSYS/QSYSOPR]" {
		t.Errorf("queues: %v", got)
	}
}

// A queue keeps its newest queueCapacity messages. The test sends enough to also make the
// queue rewrite its file, which happens after queueSlack extra messages.
func TestQueueDropsOldestMessages(t *testing.T) {
	fx := newQueueFixture(t)
	for i := range queueCapacity + queueSlack + 3 {
		fx.send(fmt.Sprint(i))
	}
	all, err := fx.sys.Messages(qmqmmsg)
	fx.must(err)
	if len(all) != queueCapacity || all[0].Text != fmt.Sprint(queueSlack+3) {
		t.Errorf("%d messages, the oldest is %s; want %d messages, the oldest being %d", len(all), all[0].Text, queueCapacity, queueSlack+3)
	}
	fx.reopen()
	reloaded, err := fx.sys.Messages(qmqmmsg)
	fx.must(err)
	if len(reloaded) != len(all) || reloaded[0].Key != all[0].Key {
		t.Errorf("after reopening: %d messages, the oldest is %s", len(reloaded), reloaded[0].Text)
	}
}

// A message that was sent successfully survives a crash in which only part of the next
// message reaches the disk.
func TestTornMessage(t *testing.T) {
	for survivingBytes := int64(0); ; survivingBytes += 7 {
		fx := newQueueFixture(t)
		fx.send("one")
		// Skip the sync, so that the crash can lose any part of the next message.
		fx.disk.Fault(func(op crashtest.Op) error {
			if op.Kind == crashtest.Sync {
				return crashtest.ErrSkipSync
			}
			return nil
		})
		fx.send("two")
		fx.disk.Fault(nil)
		unsyncedBytes := fx.disk.Unsynced()
		fx.disk.CrashAfter(survivingBytes)
		fx.reopen()
		if survivingBytes >= unsyncedBytes {
			fx.wantTexts("one", "two")
			return
		}
		fx.wantTexts("one")
		fx.send("three")
		fx.wantTexts("one", "three")
		fx.reopen()
		fx.wantTexts("one", "three")
	}
}

// Any file content decodes to messages that survive another encoding and decoding.
func FuzzQueueFile(f *testing.F) {
	for _, text := range []string{"one", "two \xff", ""} {
		line, err := encodeQueueRecord(queueRecord{Message: Message{Key: 7, Text: text}})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(append(append([]byte("x y\n"), line...), line[:len(line)-3]...))
	}
	f.Add([]byte("00000000 {}\n\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		original := decodeQueue(b)
		var encoded []byte
		for _, m := range original.messages {
			if m.Key > original.lastKey {
				t.Fatalf("key %d exceeds the last key %d", m.Key, original.lastKey)
			}
			line, err := encodeQueueRecord(queueRecord{Message: m})
			if err != nil {
				t.Fatal(err)
			}
			encoded = append(encoded, line...)
		}
		decoded := decodeQueue(encoded)
		if !decoded.intact || len(decoded.messages) != len(original.messages) {
			t.Fatalf("decoded %d of %d messages", len(decoded.messages), len(original.messages))
		}
	})
}
