package pluginhost

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
	"unicode"
	"unicode/utf8"
)

// tailLines is the number of output lines included in errors.
const tailLines = 20

// stderrLog logs a plugin's standard error, and its standard output after the handshake.
// It keeps the last lines for error messages.
type stderrLog struct {
	handler slog.Handler
	stdout  func(string) // also receives standard output; may be nil

	mu        sync.Mutex
	last      []string
	panicLine string // kept separately, because the stack trace may push it out of last
	limiter   *logLimiter
}

func newStderrLog(handler slog.Handler, plugin string, rate int) *stderrLog {
	return &stderrLog{
		handler: handler.WithAttrs([]slog.Attr{slog.String("plugin", plugin)}),
		limiter: newLogLimiter(rate),
	}
}

// addLine logs one line of untrusted output.
func (s *stderrLog) addLine(text string) {
	sanitized := sanitize(text, maxLine)
	s.mu.Lock()
	if strings.HasPrefix(text, "panic") || strings.HasPrefix(text, "fatal error: ") {
		s.panicLine = sanitized
	}
	if len(s.last) == tailLines {
		s.last = slices.Delete(s.last, 0, 1)
	}
	s.last = append(s.last, sanitized)
	allowed, dropped := s.limiter.allow(time.Now()), 0
	if allowed {
		dropped = s.limiter.takeDropped()
	}
	s.mu.Unlock()
	if dropped > 0 {
		s.log(s.limiter.droppedRecord(dropped))
	}
	if allowed {
		s.log(parseLine(text))
	}
}

func (s *stderrLog) addStdoutLine(text string) {
	s.addLine(text)
	if s.stdout != nil {
		s.stdout(sanitize(text, maxLine))
	}
}

// close logs the number of lines dropped since the last logged one.
func (s *stderrLog) close() {
	s.mu.Lock()
	dropped := s.limiter.takeDropped()
	s.mu.Unlock()
	if dropped > 0 {
		s.log(s.limiter.droppedRecord(dropped))
	}
}

// tail returns the last lines, preceded by the panic message if there was one.
func (s *stderrLog) tail() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.panicLine == "" || slices.Contains(s.last, s.panicLine) {
		return slices.Clone(s.last)
	}
	return append([]string{s.panicLine, "..."}, s.last...)
}

func (s *stderrLog) log(record slog.Record) {
	ctx := context.Background()
	if s.handler.Enabled(ctx, record.Level) {
		_ = s.handler.Handle(ctx, record)
	}
}

// lineWriter splits its input into lines and passes each to emit. Lines are truncated at
// maxLine bytes as they arrive, so endless output takes no memory. It is safe for
// concurrent use.
type lineWriter struct {
	emit func(line string)

	mu        sync.Mutex
	line      []byte
	truncated bool
}

// Write never fails.
func (w *lineWriter) Write(data []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n := len(data)
	for {
		head, rest, found := bytes.Cut(data, []byte{'\n'})
		w.appendToLine(head)
		if !found {
			return n, nil
		}
		w.flush()
		data = rest
	}
}

// Close emits an unterminated last line. It never fails.
func (w *lineWriter) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.line) > 0 {
		w.flush()
	}
	return nil
}

func (w *lineWriter) appendToLine(part []byte) {
	free := maxLine - len(w.line)
	if len(part) > free {
		part, w.truncated = part[:free], true
	}
	w.line = append(w.line, part...)
}

func (w *lineWriter) flush() {
	line := string(bytes.TrimSuffix(w.line, []byte{'\r'}))
	if w.truncated {
		line += "..."
	}
	w.line, w.truncated = w.line[:0], false
	w.emit(line)
}

// parseLine converts a line of standard error to a log record. A JSON object in the
// format of slog or hclog keeps its level, message and attributes. Field types are
// checked, unlike in go-plugin's parser, which panics on {"@message":42}. Any other line
// becomes a debug record.
func parseLine(line string) slog.Record {
	fields, ok := parseJSONObject(line)
	if !ok {
		return slog.NewRecord(time.Now(), slog.LevelDebug, sanitize(line, maxLine), 0)
	}
	level := slog.LevelInfo
	if s, ok := popString(fields, "level", "@level"); ok {
		level = parseLevel(s)
	}
	timestamp := time.Now()
	if stamp, ok := popString(fields, "time", "@timestamp"); ok {
		if parsed, err := time.Parse(time.RFC3339Nano, stamp); err == nil {
			timestamp = parsed
		}
	}
	message, ok := popString(fields, "msg", "@message")
	if !ok {
		message = line
	}
	record := slog.NewRecord(timestamp, level, sanitize(message, maxLine), 0)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		record.AddAttrs(slog.String(sanitize(key, maxLine), sanitize(formatJSONValue(fields[key]), maxLine)))
	}
	return record
}

func parseJSONObject(line string) (fields map[string]any, ok bool) {
	if len(line) == 0 || line[0] != '{' {
		return nil, false
	}
	err := json.Unmarshal([]byte(line), &fields)
	return fields, err == nil && fields != nil
}

// popString removes and returns the first of keys that has a string value.
func popString(fields map[string]any, keys ...string) (string, bool) {
	for _, key := range keys {
		if s, ok := fields[key].(string); ok {
			delete(fields, key)
			return s, true
		}
	}
	return "", false
}

// parseLevel parses a slog or hclog level name. The default is info.
func parseLevel(s string) slog.Level {
	var level slog.Level
	switch {
	case s == "trace":
		return slog.LevelDebug
	case level.UnmarshalText([]byte(s)) == nil:
		return level
	default:
		return slog.LevelInfo
	}
}

func formatJSONValue(value any) string {
	if s, ok := value.(string); ok {
		return s
	}
	data, err := json.Marshal(value)
	if err != nil {
		return err.Error()
	}
	return string(data)
}

// maxLine is the number of bytes displayed of one line from a plugin.
const maxLine = 4 << 10

// sanitize makes untrusted text safe to display: a single line of valid UTF-8 without
// terminal escapes. Text longer than limit bytes is truncated and ends in "...".
func sanitize(text string, limit int) string {
	if len(text) > limit {
		end := limit
		for end > 0 && !utf8.RuneStart(text[end]) {
			end--
		}
		text = text[:end] + "..."
	}
	if isPrintableASCII(text) {
		return text
	}
	var b strings.Builder
	for i, r := range text {
		switch {
		case r == utf8.RuneError && !strings.HasPrefix(text[i:], string(utf8.RuneError)):
			b.WriteString(`\x` + strconv.FormatUint(uint64(text[i])|0x100, 16)[1:])
		case r == '\t':
			b.WriteByte(' ')
		case unicode.IsPrint(r):
			b.WriteRune(r)
		default:
			quoted := strconv.QuoteRuneToASCII(r)
			b.WriteString(quoted[1 : len(quoted)-1])
		}
	}
	return b.String()
}

func isPrintableASCII(text string) bool {
	for i := range len(text) {
		if text[i] < ' ' || text[i] > '~' {
			return false
		}
	}
	return true
}
