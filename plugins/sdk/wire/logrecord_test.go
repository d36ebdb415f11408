package wire

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"
)

// Each attribute must keep its type. An attribute without a value, or a nil attribute,
// decodes as an empty string.
func TestDecodeLogRecord(t *testing.T) {
	at := time.Date(2026, 5, 28, 2, 0, 0, 0, time.UTC)
	r := DecodeLogRecord(&LogRecord{Time: EncodeTime(at), Level: 4, Message: "late", Attributes: []*LogAttribute{
		{Key: "text", Value: &LogAttribute_StringValue{StringValue: "x"}},
		{Key: "flag", Value: &LogAttribute_BoolValue{BoolValue: true}},
		{Key: "number", Value: &LogAttribute_IntValue{IntValue: -1}},
		{Key: "count", Value: &LogAttribute_UintValue{UintValue: 1}},
		{Key: "real", Value: &LogAttribute_FloatValue{FloatValue: 0.5}},
		{Key: "took", Value: &LogAttribute_DurationNanos{DurationNanos: 1e9}},
		{Key: "time", Value: &LogAttribute_Time{Time: EncodeTime(at)}},
		{Key: "nothing"}, nil,
	}})
	var got []string
	r.Attrs(func(a slog.Attr) bool {
		got = append(got, fmt.Sprintf("%s=%s %s", a.Key, a.Value.Kind(), a.Value))
		return true
	})
	want := "text=String x; flag=Bool true; number=Int64 -1; count=Uint64 1; real=Float64 0.5; took=Duration 1s; " +
		"time=Time 2026-05-28 02:00:00 +0000 UTC; nothing=String ; =String "
	if text := strings.Join(got, "; "); !r.Time.Equal(at) || r.Level != slog.LevelWarn || r.Message != "late" || text != want {
		t.Errorf("unexpected record: time %s, level %s, message %q, attributes %s", r.Time, r.Level, r.Message, text)
	}
	if empty := DecodeLogRecord(nil); !empty.Time.IsZero() || empty.Message != "" {
		t.Errorf("nil record: %v", empty)
	}
}
