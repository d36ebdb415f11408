package pluginhost

import (
	"bytes"
	"context"
	"encoding/json"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

// tailLines is the number of output lines included in errors.
const tailLines = 20

// outputLog logs a plugin's standard error, and its standard output after the handshake
// (the first line, which tells the host where to connect). It keeps the last lines for
// error messages.
type outputLog struct {
	handler slog.Handler
	stdout  func(string) // also receives standard output; may be nil

	mu        sync.Mutex
	lastLines []string
	panicLine string // kept separately, because the stack trace may push it out of lastLines
	limiter   *logLimiter
}

func newOutputLog(handler slog.Handler, plugin string, rate int) *outputLog {
	return &outputLog{
		handler: handler.WithAttrs([]slog.Attr{slog.String("plugin", plugin)}),
		limiter: newLogLimiter(rate),
	}
}

// addLine logs one line of untrusted output.
func (s *outputLog) addLine(text string) {
	sanitized := sanitize(text, maxLine)
	s.mu.Lock()
	if strings.HasPrefix(text, "panic") || strings.HasPrefix(text, "fatal error: ") {
		s.panicLine = sanitized
	}
	if len(s.lastLines) == tailLines {
		s.lastLines = slices.Delete(s.lastLines, 0, 1)
	}
	s.lastLines = append(s.lastLines, sanitized)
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

func (s *outputLog) addStdoutLine(text string) {
	s.addLine(text)
	if s.stdout != nil {
		s.stdout(sanitize(text, maxLine))
	}
}

// close logs how many lines the rate limit dropped since the last line that was logged.
func (s *outputLog) close() {
	s.mu.Lock()
	dropped := s.limiter.takeDropped()
	s.mu.Unlock()
	if dropped > 0 {
		s.log(s.limiter.droppedRecord(dropped))
	}
}

// tail returns the last lines, preceded by the panic message if there was one.
func (s *outputLog) tail() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.panicLine == "" || slices.Contains(s.lastLines, s.panicLine) {
		return slices.Clone(s.lastLines)
	}
	return append([]string{s.panicLine, "..."}, s.lastLines...)
}

func (s *outputLog) log(record slog.Record) {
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
// format of slog or hclog (HashiCorp's logger) keeps its level, message and attributes.
// Field types are checked, unlike in the parser of the go-plugin library, which panics on
// {"@message":42}. Any other line becomes a debug record.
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
