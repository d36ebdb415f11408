package serve

import (
	"context"
	"log/slog"
	"math"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/plugins/sdk/wire"
)

// maxLogText is the length in bytes at which a log message or attribute is truncated. The
// host applies its own limit as well.
const maxLogText = 64 << 10

// logHandler is a slog.Handler that sends a plugin's log records to the host over the
// stream of the current call (see [session]). If the call has ended or the send fails, it
// passes the record to fallback.
type logHandler struct {
	session    *session
	attributes []*wire.LogAttribute // from WithAttrs
	prefix     string               // from WithGroup; ends with a dot
	fallback   slog.Handler
}

func (h *logHandler) Enabled(_ context.Context, level slog.Level) bool {
	return level >= h.session.level
}

func (h *logHandler) Handle(ctx context.Context, record slog.Record) error {
	message := &wire.LogRecord{
		Time:       wire.EncodeTime(record.Time),
		Level:      int32(min(max(record.Level, math.MinInt32), math.MaxInt32)),
		Message:    truncate(record.Message),
		Attributes: slices.Clip(h.attributes),
	}
	record.Attrs(func(a slog.Attr) bool {
		message.Attributes = appendAttr(message.Attributes, h.prefix, a)
		return true
	})
	if h.session.send(&wire.FromPlugin{Message: &wire.FromPlugin_LogRecord{LogRecord: message}}) == nil {
		return nil
	}
	if !h.fallback.Enabled(ctx, record.Level) {
		return nil
	}
	return h.fallback.Handle(ctx, record)
}

func (h *logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	clone := *h
	clone.attributes = slices.Clip(h.attributes)
	for _, a := range attrs {
		clone.attributes = appendAttr(clone.attributes, h.prefix, a)
	}
	clone.fallback = h.fallback.WithAttrs(attrs)
	return &clone
}

func (h *logHandler) WithGroup(name string) slog.Handler {
	if name == "" {
		return h
	}
	clone := *h
	clone.prefix = h.prefix + name + "."
	clone.fallback = h.fallback.WithGroup(name)
	return &clone
}

// appendAttr appends a to list, flattening groups.
func appendAttr(list []*wire.LogAttribute, prefix string, a slog.Attr) []*wire.LogAttribute {
	value := a.Value.Resolve()
	if value.Kind() == slog.KindGroup {
		if a.Key != "" {
			prefix += a.Key + "."
		}
		for _, member := range value.Group() {
			list = appendAttr(list, prefix, member)
		}
		return list
	}
	if a.Key == "" && value.Any() == nil {
		return list // slog handlers must ignore an empty attribute
	}
	attribute := &wire.LogAttribute{Key: truncate(prefix + a.Key)}
	switch value.Kind() {
	case slog.KindBool:
		attribute.Value = &wire.LogAttribute_BoolValue{BoolValue: value.Bool()}
	case slog.KindInt64:
		attribute.Value = &wire.LogAttribute_IntValue{IntValue: value.Int64()}
	case slog.KindUint64:
		attribute.Value = &wire.LogAttribute_UintValue{UintValue: value.Uint64()}
	case slog.KindFloat64:
		attribute.Value = &wire.LogAttribute_FloatValue{FloatValue: value.Float64()}
	case slog.KindDuration:
		attribute.Value = &wire.LogAttribute_DurationNanos{DurationNanos: int64(value.Duration())}
	default:
		attribute.Value = &wire.LogAttribute_StringValue{StringValue: truncate(value.String())}
		if value.Kind() == slog.KindTime && !value.Time().IsZero() {
			attribute.Value = &wire.LogAttribute_Time{Time: wire.EncodeTime(value.Time())}
		}
	}
	return append(list, attribute)
}

func truncate(text string) string {
	if len(text) <= maxLogText {
		return text
	}
	return strings.ToValidUTF8(text[:maxLogText], "") + "..."
}
