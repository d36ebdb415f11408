package pluginhost

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"google.golang.org/protobuf/proto"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// sanitize escapes control characters and invalid UTF-8 in a plugin's text, and truncates
// the text at a character boundary.
func TestSanitize(t *testing.T) {
	for _, test := range []struct {
		text, want string
		limit      int
	}{
		{"AMQ7467I: oldest log file", "AMQ7467I: oldest log file", 100},
		{"Größe\tz\u200b", `Größe z\u200b`, 100},
		{"\x1b[31mred\r\n", `\x1b[31mred\r\n`, 100},
		{"\xff\ufffd", `\xff` + "\ufffd", 100},
		{"abcdef", "abc...", 3},
		{"aäb", "a...", 2},
	} {
		if got := sanitize(test.text, test.limit); got != test.want {
			t.Errorf("sanitize(%q, %d) = %q, want %q", test.text, test.limit, got, test.want)
		}
	}
}

// parseLine turns a line of a plugin's standard error into a log record. JSON from slog
// or from hclog (whose keys start with @) keeps its level and message; any other line
// becomes a debug record.
func TestParseLine(t *testing.T) {
	for line, want := range map[string]string{
		`{"time":"2026-05-28T02:00:00Z","level":"WARN","msg":"late","n":1}`: `level=WARN msg=late n=1`,
		`{"@level":"error","@message":"no socket","@module":"plugin"}`:      `level=ERROR msg="no socket" @module=plugin`,
		`{"@level":"trace","@message":"x"}`:                                 `level=DEBUG msg=x`,
		`{"@message":42}`:                                                   `level=INFO msg="{\"@message\":42}" @message=42`,
		`{"level":{"a":[1]},"msg":null,"time":7}`:                           `level=INFO msg="{\"level\":{\"a\":[1]},\"msg\":null,\"time\":7}" level="{\"a\":[1]}" msg=null`,
		`{`:         `level=DEBUG msg={`,
		`panic: no`: `level=DEBUG msg="panic: no"`,
		``:          `level=DEBUG msg=""`,
	} {
		got := ""
		handler := newLineHandler(func(line string) { got = line })
		if err := handler.Handle(context.Background(), parseLine(line)); err != nil || got != want {
			t.Errorf("%s\n got %s\nwant %s", line, got, want)
		}
	}
}

// The limiter allows a burst of ten seconds' worth of lines, then 200 lines a second.
func TestLogLimiter(t *testing.T) {
	now := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	l := newLogLimiter(200)
	passed := 0
	for range 2500 {
		if l.allow(now) {
			passed++
		}
	}
	if dropped := l.takeDropped(); passed != 2000 || dropped != 500 || l.takeDropped() != 0 {
		t.Errorf("%d lines passed and %d were dropped, want 2000 and 500", passed, dropped)
	}
	now = now.Add(time.Second)
	for passed = 0; l.allow(now); passed++ {
	}
	if passed != 200 {
		t.Errorf("%d lines passed a second later, want 200", passed)
	}
}

// The tail of standard error keeps a panic message even if a long stack trace follows it.
func TestTailKeepsPanicMessage(t *testing.T) {
	log := newOutputLog(slog.DiscardHandler, "journal", 200)
	log.addLine("panic: out of receivers")
	for range 3 * tailLines {
		log.addLine("\tmain.go:1")
	}
	if got := log.tail(); len(got) != tailLines+2 || got[0] != "panic: out of receivers" {
		t.Errorf("tail = %q, want the panic message, \"...\" and the last tailLines lines", got)
	}
}

// Whatever a plugin writes to standard error, and however it is split into writes, the
// lines are bounded in length and safe to display.
func FuzzStderr(f *testing.F) {
	for _, seed := range []string{`{"@message":42}`, `{"@level":null}`, "a\r\nb", "{\"level\":\"INFO+7\",\"msg\":\"x\"}\n", "\xff\x00\n", strings.Repeat("x", 2*maxLine)} {
		f.Add([]byte(seed), 3)
	}
	f.Fuzz(func(t *testing.T, data []byte, chunkSize int) {
		log := newOutputLog(slog.NewJSONHandler(&lineWriter{emit: func(string) {}}, nil), "journal", 200)
		lines := &lineWriter{emit: func(line string) {
			if len(line) > maxLine+3 { // 3 bytes for the "..." of a truncated line
				t.Fatalf("a line has %d bytes, want at most maxLine+3", len(line))
			}
			log.addLine(line)
		}}
		for chunk := range slices.Chunk(data, max(1, chunkSize)) {
			_, _ = lines.Write(chunk)
		}
		_ = lines.Close()
		for _, line := range log.tail() {
			if !utf8.ValidString(line) || strings.ContainsAny(line, "\x1b\n\r\x00") {
				t.Fatalf("unsanitized line %q", line)
			}
		}
	})
}

// No message from a plugin makes the host panic or return an empty error.
func FuzzMessages(f *testing.F) {
	for _, m := range []*wire.FromPlugin{
		{Message: &wire.FromPlugin_Query{Query: &wire.Query{Id: 1, Language: "MQSC", Text: "DISPLAY LOG"}}},
		{Message: &wire.FromPlugin_Cancel{Cancel: &wire.Cancel{Id: 1}}},
		{Message: &wire.FromPlugin_Progress{Progress: &wire.Progress{Done: -1, Label: "\x1b"}}},
		{Message: &wire.FromPlugin_LogRecord{LogRecord: &wire.LogRecord{Level: 99, Attributes: []*wire.LogAttribute{{}}}}},
		{Message: &wire.FromPlugin_Plan{Plan: &wire.PlanPart{Json: []byte(`{"actions":[{}]}`), Last: true}}},
		{Message: &wire.FromPlugin_Failure{Failure: &wire.Failure{Kind: 3}}},
	} {
		data, err := proto.Marshal(m)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var message wire.FromPlugin
		if proto.Unmarshal(data, &message) != nil {
			return
		}
		p := &Process{source: Source{Name: "journal"}, settings: Settings{}.withDefaults()}
		p.description.Languages = []mq.Language{mq.MQSC}
		ctx, cancel := context.WithCancel(context.Background())
		c := p.newCall("Plan", echoQuerier, Events{Progress: func(int64, int64, string) {}, Log: newLineHandler(func(string) {})}, "ORDERS")
		c.dispatcher.send = func(*wire.FromHost) error { return nil }
		for range 2 { // twice, so that a query ID is reused
			if _, err := c.handle(ctx, &message); err != nil && err.Error() == "" {
				t.Fatal("empty error message")
			}
		}
		cancel()
		c.dispatcher.close()
	})
}
