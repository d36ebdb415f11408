package wire

import (
	"log/slog"
	"time"
)

// DecodeLogRecord decodes a log record. It does not sanitize the strings, which the
// caller must do before displaying them.
func DecodeLogRecord(r *LogRecord) slog.Record {
	record := slog.NewRecord(DecodeTime(r.GetTime()), slog.Level(r.GetLevel()), r.GetMessage(), 0)
	for _, a := range r.GetAttributes() {
		record.AddAttrs(slog.Attr{Key: a.GetKey(), Value: decodeAttribute(a)})
	}
	return record
}

func decodeAttribute(a *LogAttribute) slog.Value {
	switch v := a.GetValue().(type) {
	case *LogAttribute_StringValue:
		return slog.StringValue(v.StringValue)
	case *LogAttribute_BoolValue:
		return slog.BoolValue(v.BoolValue)
	case *LogAttribute_IntValue:
		return slog.Int64Value(v.IntValue)
	case *LogAttribute_UintValue:
		return slog.Uint64Value(v.UintValue)
	case *LogAttribute_FloatValue:
		return slog.Float64Value(v.FloatValue)
	case *LogAttribute_DurationNanos:
		return slog.DurationValue(time.Duration(v.DurationNanos))
	case *LogAttribute_Time:
		return slog.TimeValue(DecodeTime(v.Time))
	default:
		return slog.StringValue("")
	}
}
