package qmgr

import (
	"bytes"
	"encoding/hex"
	"strings"
	"testing"
	"time"
)

func sampleTime(ms int) time.Time { return time.Date(2003, 5, 27, 14, 5, 35, ms*1_000_000, time.UTC) }

// encodeJournalInfo returns the content of AMQJRNINF, the IBM i user space in which MQ
// stores its oldest recovery point. In the second case the receiver is missing, which is
// written as ten asterisks (0x5C).
func TestEncodeJournalInfo(t *testing.T) {
	for _, c := range []struct {
		point Point
		want  string // hexadecimal EBCDIC: receiver + library + date + time + milliseconds
	}{
		{
			Point{Receiver: "AMQA000008", Library: "QMMP1", Time: sampleTime(123)},
			"C1D4D8C1F0F0F0F0F0F8" + "D8D4D4D7F14040404040" + "F2F0F0F3F0F5F2F7" + "F1F4F0F5F3F5" + "F1F2F3",
		},
		{
			Point{Receiver: MissingReceiver, Library: "QMSATURN.Q", Time: sampleTime(7)},
			"5C5C5C5C5C5C5C5C5C5C" + "D8D4E2C1E3E4D9D54BD8" + "F2F0F0F3F0F5F2F7" + "F1F4F0F5F3F5" + "F0F0F7",
		},
	} {
		want, err := hex.DecodeString(c.want)
		if err != nil {
			t.Fatal(err)
		}
		if got := encodeJournalInfo(c.point); !bytes.Equal(got, want) || len(got) != journalInfoSize {
			t.Errorf("encodeJournalInfo = %X, want %X", got, want)
		}
	}
}

// ebcdic encodes the characters of object names, and replaces the unsupported euro sign
// with the substitute character 0x3F.
func TestEBCDICSpecialCharacters(t *testing.T) {
	if got := ebcdic("IJRSZ$#@_ \u20ac"); !bytes.Equal(got, []byte{0xC9, 0xD1, 0xD9, 0xE2, 0xE9, 0x5B, 0x7B, 0x7C, 0x6D, 0x40, 0x3F}) {
		t.Errorf("ebcdic = %X", got)
	}
}

// The messages AMQ7460 and AMQ7462 report the startup and media recovery points. In the
// current format they contain the receiver and the time; in the old format, only the
// time. The field Tokens of a message holds the same values as fixed-width data.
func TestRecoveryPointMessageFormats(t *testing.T) {
	f := Point{Receiver: "AMQA000008", Library: "QMMP1", Time: sampleTime(123)}.fields()
	for _, id := range []string{"AMQ7460", "AMQ7462"} {
		// The last argument of newMessage selects the old format.
		current, old := newMessage(id, f, false), newMessage(id, f, true)
		if current.Tokens != "AMQA000008QMMP1     20030527140535123" || old.Tokens != "20030527140535123" {
			t.Errorf("%s: Tokens = %q in the current format and %q in the old format; want the receiver only in the current one", id, current.Tokens, old.Tokens)
		}
		const stamp = "2003-05-27 14.05.35.123"
		if !strings.Contains(current.Text, stamp) || !strings.Contains(current.Text, "AMQA000008") {
			t.Errorf("%s: text %q lacks the time or the receiver", id, current.Text)
		}
		if !strings.Contains(old.Text, stamp) || strings.Contains(old.Text+old.Help, "AMQA") {
			t.Errorf("old format of %s = %q", id, old.Text)
		}
	}
}

func TestMessagePlaceholdersFilled(t *testing.T) {
	f := messageFields{}
	for _, name := range []string{"receiver", "library", "object", "type", "detail", "purpose"} {
		f[name] = strings.ToUpper(name)
	}
	f = f.addTime(sampleTime(0))
	for _, id := range []string{"AMQ7432", "AMQ7460", "AMQ7461", "AMQ7462", "AMQ7472"} {
		for _, old := range []bool{false, true} {
			m := newMessage(id, f, old)
			if strings.ContainsAny(m.Text+m.Help+m.Tokens, "&{}") || m.Text == "" || m.Help == "" || m.Tokens == "" {
				t.Errorf("%s has an empty field or an unfilled placeholder: %+v", id, m)
			}
		}
	}
}

// PublishedMessages returns the recovery point messages that were last sent to the queue
// manager's message queue, and nil if the queue manager was never started.
func TestPublishedMessages(t *testing.T) {
	for _, oldFormat := range []bool{false, true} {
		fx := newFixture(t, t, Spec{OldMessages: oldFormat})
		fx.recordAllImages()
		for _, msg := range fx.manager.PublishedMessages() {
			sent := fx.sentMessages(msg.ID)
			if len(sent) == 0 || sent[len(sent)-1].Text != msg.Text {
				t.Errorf("old format %v: %q is not the last message sent", oldFormat, msg.Text)
			}
		}
		unstarted, err := Create(t.Context(), fx.sys, Spec{Name: "OTHER"})
		fx.must(err)
		if n := len(fx.manager.PublishedMessages()); n != 2 || unstarted.PublishedMessages() != nil {
			t.Errorf("old format %v: got %d messages, and %v for an unstarted queue manager; want 2 and none", oldFormat, n, unstarted.PublishedMessages())
		}
	}
}
