package cli

import (
	"context"
	"encoding"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"time"

	"github.com/lmittmann/tint"

	"github.com/mqhk/mqhk/internal/plaintext"
)

// escapingHandler escapes control characters in log records, so that text from targets
// and plugins cannot control the terminal and is logged in full.
//
// It wraps a handler of the third-party package tint, which writes human-readable,
// optionally coloured logs. tint alone is not safe: without colour it drops anything that
// looks like an escape sequence, along with the text after it, and with colour it passes
// the sequence to the terminal.
type escapingHandler struct{ slog.Handler }

// newTextHandler returns the handler for human-readable logs.
func newTextHandler(w io.Writer, level slog.Level, colour bool) slog.Handler {
	return escapingHandler{tint.NewTextHandler(w, &tint.Options{Level: level, TimeFormat: time.TimeOnly, NoColor: !colour})}
}

// Handle implements [slog.Handler].
func (h escapingHandler) Handle(ctx context.Context, r slog.Record) error {
	escaped := slog.NewRecord(r.Time, r.Level, escapeText(r.Message), r.PC)
	r.Attrs(func(a slog.Attr) bool {
		escaped.AddAttrs(escapeAttr(a))
		return true
	})
	return h.Handler.Handle(ctx, escaped)
}

// WithAttrs implements [slog.Handler].
func (h escapingHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return escapingHandler{h.Handler.WithAttrs(escapeAttrs(attrs))}
}

// WithGroup implements [slog.Handler].
func (h escapingHandler) WithGroup(name string) slog.Handler {
	return escapingHandler{h.Handler.WithGroup(escapeText(name))}
}

func escapeAttrs(attrs []slog.Attr) []slog.Attr {
	escaped := make([]slog.Attr, len(attrs))
	for i, a := range attrs {
		escaped[i] = escapeAttr(a)
	}
	return escaped
}

func escapeAttr(a slog.Attr) slog.Attr {
	value := a.Value.Resolve()
	switch value.Kind() {
	case slog.KindString:
		value = slog.StringValue(escapeText(value.String()))
	case slog.KindGroup:
		value = slog.GroupValue(escapeAttrs(value.Group())...)
	case slog.KindAny:
		value = escapeAny(value.Any())
	}
	return slog.Attr{Key: escapeText(a.Key), Value: value}
}

// escapeAny formats v as tint would and escapes the result. An error stays an error,
// because tint gives errors their own colour.
func escapeAny(v any) slog.Value {
	switch v := v.(type) {
	case nil:
		return slog.AnyValue(nil)
	case error:
		return slog.AnyValue(errors.New(escapeText(fmt.Sprint(v)))) // Sprint handles a nil pointer
	case encoding.TextMarshaler:
		if text, err := v.MarshalText(); err == nil {
			return slog.StringValue(escapeText(string(text)))
		}
	}
	return slog.StringValue(escapeText(fmt.Sprintf("%+v", v)))
}

// escapeText escapes control characters like [plaintext.EscapeLines], except that it writes
// ESC as \u001b instead of \x1b. In colour mode, tint would turn \x1b in a quoted string
// back into ESC.
func escapeText(text string) string {
	return strings.ReplaceAll(plaintext.EscapeLines(text), `\x1b`, `\u001b`)
}
