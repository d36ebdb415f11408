package os400

import (
	"fmt"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

var qmqmmsg = ID{library, "QMQMMSG"}

func newQueueFixture(t *testing.T) *fixture {
	t.Helper()
	b := newFixture(t, JournalSpec{}, Settings{})
	b.must(b.sys.CreateQueue(qmqmmsg))
	return b
}

func (b *fixture) send(text string) uint64 {
	b.t.Helper()
	key, err := b.sys.Send(qmqmmsg, Message{ID: "AMQ7460", Text: text})
	b.must(err)
	return key
}

func (b *fixture) wantTexts(want ...string) {
	b.t.Helper()
	all, err := b.sys.Messages(qmqmmsg)
	b.must(err)
	var got []string
	for _, m := range all {
		got = append(got, m.Text)
	}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		b.t.Fatalf("messages %q, want %q", got, want)
	}
}

func TestQueue(t *testing.T) {
	b := newQueueFixture(t)
	b.wantEscape(b.sys.CreateQueue(qmqmmsg), "CPF2112")
	_, err := b.sys.Messages(ID{library, "NONE"})
	b.wantEscape(err, "CPF9801")
	_, err = b.sys.Send(ID{library, "NONE"}, Message{})
	b.wantEscape(err, "CPF9801")
	first := b.send("one")
	second := b.send("two")
	b.wantTexts("one", "two")
	b.reopen()
	b.wantTexts("one", "two")
	b.must(b.sys.ClearQueue(qmqmmsg))
	b.wantTexts()
	b.reopen()
	third := b.send("three")
	if first >= second || second >= third {
		t.Errorf("keys %d %d %d", first, second, third)
	}
	b.wantTexts("three")
	if got := b.sys.Queues(""); fmt.Sprint(got) != "[QMTEST/QMQMMSG QSYS/QSYSOPR]" {
		t.Errorf("%v", got)
	}
}

func TestQueueDropsOldestMessages(t *testing.T) {
	b := newQueueFixture(t)
	for i := range queueCapacity + queueSlack + 3 {
		b.send(fmt.Sprint(i))
	}
	all, err := b.sys.Messages(qmqmmsg)
	b.must(err)
	if len(all) != queueCapacity || all[0].Text != fmt.Sprint(queueSlack+3) {
		t.Errorf("%d messages from %s", len(all), all[0].Text)
	}
	b.reopen()
	reloaded, err := b.sys.Messages(qmqmmsg)
	b.must(err)
	if len(reloaded) != len(all) || reloaded[0].Key != all[0].Key {
		t.Errorf("%d messages from %s", len(reloaded), reloaded[0].Text)
	}
}

// An acknowledged message survives a crash that tears the next one at any offset.
func TestTornMessage(t *testing.T) {
	for keep := int64(0); ; keep += 7 {
		b := newQueueFixture(t)
		b.send("one")
		b.disk.Fault(func(op crashtest.Op) error {
			if op.Kind == crashtest.Sync {
				return crashtest.ErrNotDone
			}
			return nil
		})
		b.send("two")
		b.disk.Fault(nil)
		length := b.disk.Unsynced()
		b.disk.CrashAfter(keep)
		b.reopen()
		if keep >= length {
			b.wantTexts("one", "two")
			return
		}
		b.wantTexts("one")
		b.send("three")
		b.wantTexts("one", "three")
		b.reopen()
		b.wantTexts("one", "three")
	}
}

func FuzzQueueFile(f *testing.F) {
	for _, text := range []string{"one", "two \xff", ""} {
		l, err := encodeQueueRecord(queueRecord{Message: Message{Key: 7, Text: text}})
		if err != nil {
			f.Fatal(err)
		}
		f.Add(append(append([]byte("x y\n"), l...), l[:len(l)-3]...))
	}
	f.Add([]byte("00000000 {}\n\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		c := decodeQueue(b)
		var encoded []byte
		for _, m := range c.messages {
			if m.Key > c.last {
				t.Fatalf("key %d exceeds the last key %d", m.Key, c.last)
			}
			l, err := encodeQueueRecord(queueRecord{Message: m})
			if err != nil {
				t.Fatal(err)
			}
			encoded = append(encoded, l...)
		}
		decoded := decodeQueue(encoded)
		if !decoded.intact || len(decoded.messages) != len(c.messages) {
			t.Fatalf("decoded %d of %d messages", len(decoded.messages), len(c.messages))
		}
	})
}
