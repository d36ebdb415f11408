package pluginhost

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"golang.org/x/time/rate"

	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// Events receives a plugin's progress and log records during a call. Either field may be
// nil. They are called sequentially, in the order of the plugin's messages, so a slow
// receiver slows the plugin.
type Events struct {
	Progress func(done, total int64, label string) // total is 0 if unknown
	Log      slog.Handler                          // records carry plugin and target attributes
}

// eventForwarder passes the progress and log records of one call to an [Events]. The
// plugin is untrusted, so its text is sanitized and its log rate is limited.
type eventForwarder struct {
	events  Events
	handler slog.Handler
	limiter *logLimiter
}

func newEventForwarder(events Events, plugin, target string, logRate int) *eventForwarder {
	f := &eventForwarder{events: events, handler: slog.DiscardHandler, limiter: newLogLimiter(logRate)}
	if events.Log != nil {
		attrs := []slog.Attr{slog.String("plugin", plugin)}
		if target != "" {
			attrs = append(attrs, slog.String("target", target))
		}
		f.handler = events.Log.WithAttrs(attrs)
	}
	return f
}

// minLevel returns the lowest standard level that the handler accepts.
func (f *eventForwarder) minLevel(ctx context.Context) slog.Level {
	// The standard levels are 4 apart.
	for level := slog.LevelDebug; level <= slog.LevelError; level += 4 {
		if f.handler.Enabled(ctx, level) {
			return level
		}
	}
	return slog.LevelError + 4
}

func (f *eventForwarder) forwardProgress(p *wire.Progress) {
	if f.events.Progress != nil {
		f.events.Progress(p.GetDone(), p.GetTotal(), sanitize(p.GetLabel(), maxLine))
	}
}

func (f *eventForwarder) forwardLogRecord(ctx context.Context, r *wire.LogRecord) {
	level := slog.Level(r.GetLevel())
	if !f.handler.Enabled(ctx, level) {
		return
	}
	if !f.limiter.allow(time.Now()) {
		return
	}
	f.logDropped(ctx)
	timestamp := wire.DecodeTime(r.GetTime())
	if timestamp.IsZero() {
		timestamp = time.Now()
	}
	record := slog.NewRecord(timestamp, level, sanitize(r.GetMessage(), maxLine), 0)
	for _, a := range r.GetAttributes() {
		record.AddAttrs(sanitizedAttr(a))
	}
	_ = f.handler.Handle(ctx, record)
}

// logDropped logs the number of records dropped by the rate limit.
func (f *eventForwarder) logDropped(ctx context.Context) {
	if n := f.limiter.takeDropped(); n > 0 && f.handler.Enabled(ctx, slog.LevelWarn) {
		_ = f.handler.Handle(ctx, f.limiter.droppedRecord(n))
	}
}

func sanitizedAttr(a *wire.LogAttribute) slog.Attr {
	key := sanitize(a.GetKey(), 200)
	switch v := a.GetValue().(type) {
	case *wire.LogAttribute_StringValue:
		return slog.String(key, sanitize(v.StringValue, maxLine))
	case *wire.LogAttribute_BoolValue:
		return slog.Bool(key, v.BoolValue)
	case *wire.LogAttribute_IntValue:
		return slog.Int64(key, v.IntValue)
	case *wire.LogAttribute_UintValue:
		return slog.Uint64(key, v.UintValue)
	case *wire.LogAttribute_FloatValue:
		return slog.Float64(key, v.FloatValue)
	case *wire.LogAttribute_DurationNanos:
		return slog.Duration(key, time.Duration(v.DurationNanos))
	case *wire.LogAttribute_Time:
		return slog.Time(key, wire.DecodeTime(v.Time))
	default:
		return slog.String(key, "")
	}
}

// burstSeconds is how many seconds' worth of log records a plugin may write at once.
const burstSeconds = 10

// logLimiter limits the rate of log records and counts those it drops. It is
// not safe for concurrent use.
type logLimiter struct {
	limiter *rate.Limiter
	dropped int
}

func newLogLimiter(perSecond int) *logLimiter {
	return &logLimiter{limiter: rate.NewLimiter(rate.Limit(perSecond), burstSeconds*perSecond)}
}

func (l *logLimiter) allow(now time.Time) bool {
	if l.limiter.AllowN(now, 1) {
		return true
	}
	l.dropped++
	return false
}

// takeDropped returns the number of records dropped since the last call.
func (l *logLimiter) takeDropped() int {
	n := l.dropped
	l.dropped = 0
	return n
}

// droppedRecord returns the warning that n records were dropped.
func (l *logLimiter) droppedRecord(n int) slog.Record {
	message := fmt.Sprintf("dropped %d log records: the plugin writes more than %.0f per second", n, l.limiter.Limit())
	return slog.NewRecord(time.Now(), slog.LevelWarn, message, 0)
}
