package pluginhost

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/mqhk/mqhk/internal/plaintext"
)

const (
	maxLine   = 4 << 10 // characters shown of one line
	tailLines = 20      // lines shown in an error
	logRate   = 200     // records per second, with bursts of ten times that
)

// sanitize makes untrusted text safe to display: one line of valid UTF-8, of limited length
// and without terminal escapes.
func sanitize(text string) string {
	return plaintext.EscapeUTF8(plaintext.Truncate(text, maxLine))
}

// outputLog logs a plugin's output and keeps the last lines for error messages.
type outputLog struct {
	logger  *slog.Logger
	limiter *rate.Limiter
	warning rate.Sometimes

	mu        sync.Mutex
	lastLines []string
	panicLine string // kept separately, because the stack trace pushes it out of lastLines
}

func newOutputLog(handler slog.Handler, plugin string) *outputLog {
	if handler == nil {
		handler = slog.DiscardHandler
	}
	return &outputLog{
		logger:  slog.New(handler).With("plugin", plugin),
		limiter: rate.NewLimiter(logRate, 10*logRate),
		warning: rate.Sometimes{Interval: time.Minute},
	}
}

func (o *outputLog) add(line string) {
	record, structured := parseRecord(line)
	if !structured || record.Level >= slog.LevelWarn {
		o.remember(sanitize(line))
	}
	switch ctx := context.Background(); {
	case !o.logger.Enabled(ctx, record.Level):
	case o.limiter.Allow():
		_ = o.logger.Handler().Handle(ctx, record)
	default:
		o.warning.Do(func() { o.logger.Warn("the plugin logs too much; dropping records") })
	}
}

func (o *outputLog) remember(line string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ") {
		o.panicLine = line
	}
	o.lastLines = append(o.lastLines, line)
	if len(o.lastLines) > tailLines {
		o.lastLines = o.lastLines[1:]
	}
}

// tail returns the last lines, preceded by the panic message if there was one.
func (o *outputLog) tail() []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.panicLine == "" || slices.Contains(o.lastLines, o.panicLine) {
		return slices.Clone(o.lastLines)
	}
	return append([]string{o.panicLine, "..."}, o.lastLines...)
}

// parseRecord parses a line in slog's JSON format. Any other line becomes a debug record.
func parseRecord(line string) (record slog.Record, structured bool) {
	var fields map[string]any
	var level slog.Level
	decoder := json.NewDecoder(strings.NewReader(line))
	decoder.UseNumber()
	if decoder.Decode(&fields) != nil || level.UnmarshalText(fmt.Append(nil, fields[slog.LevelKey])) != nil {
		return slog.NewRecord(time.Now(), slog.LevelDebug, sanitize(line), 0), false
	}
	record = slog.NewRecord(time.Now(), level, sanitize(fmt.Sprint(fields[slog.MessageKey])), 0)
	for _, key := range slices.Sorted(maps.Keys(fields)) {
		if key != slog.TimeKey && key != slog.LevelKey && key != slog.MessageKey {
			record.AddAttrs(slog.String(sanitize(key), sanitize(fmt.Sprint(fields[key]))))
		}
	}
	return record, true
}

// lineWriter passes each line that is not empty to emit. It truncates lines as they arrive,
// so endless output takes no memory.
type lineWriter struct {
	emit func(line string)
	line []byte
}

func (w *lineWriter) Write(data []byte) (int, error) {
	const maxBuffer = 32 << 10 // more than maxLine, because a record has several values
	for part := range bytes.Lines(data) {
		w.line = append(w.line, part[:min(len(part), maxBuffer-len(w.line))]...)
		if part[len(part)-1] == '\n' {
			w.flush()
		}
	}
	return len(data), nil
}

func (w *lineWriter) flush() {
	if line := bytes.TrimRight(w.line, "\r\n"); len(line) > 0 {
		w.emit(string(line))
	}
	w.line = w.line[:0]
}
