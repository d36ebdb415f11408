package cli

import (
	"bytes"
	"errors"
	"log/slog"
	"net/netip"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/service"
)

// Untrusted text is logged in full and cannot control the terminal, whether it is raw or
// already escaped, with or without colour.
func TestLogEscapesControlCharacters(t *testing.T) {
	const untrusted = "A\x1b]0;OWNED\a B"     // contains the escape sequence that sets a terminal's title
	const escaped = `A\\u001b]0;OWNED\\x07 B` // as quoted in the log
	tests := []struct {
		name string
		emit func(*slog.Logger)
		want string
	}{
		{"value", func(l *slog.Logger) { l.Info("action", "evidence", untrusted) }, `evidence="` + escaped + `"`},
		{"already escaped", func(l *slog.Logger) { l.Info("action", "evidence", `A\x1b]0;OWNED\x07 B`) }, `evidence="` + escaped + `"`},
		{"error", func(l *slog.Logger) { l.Info("action", "err", errors.New(untrusted)) }, `="` + escaped + `"`},
		{"nil error pointer", func(l *slog.Logger) { l.Info("action", "err", (*service.Error)(nil)) }, "<nil>"},
		{"message", func(l *slog.Logger) { l.Info(untrusted) }, `A\u001b]0;OWNED\x07 B`},
		{"key", func(l *slog.Logger) { l.Info("action", untrusted, 1) }, escaped}, //nolint:sloglint // a key from a third-party plugin
		{"list", func(l *slog.Logger) { l.Info("action", "names", []string{untrusted}) }, `names="[` + escaped + `]"`},
		{"With attribute", func(l *slog.Logger) { l.With("name", untrusted).Info("action") }, `name="` + escaped + `"`},
		{"value in a group", func(l *slog.Logger) { l.Info("action", slog.Group("g", "name", untrusted)) }, escaped},
		{"group name", func(l *slog.Logger) { l.WithGroup(untrusted).Info("action", "n", 1) }, escaped},
		{"right-to-left override", func(l *slog.Logger) { l.Info("action", "name", "a\u202eb") }, `a\u202eb`},
		{"ordinary text", func(l *slog.Logger) { l.Info("für", "n", 3, "at", netip.MustParseAddr("::1"), "ok", true) }, "für n=3 at=::1 ok=true"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			for _, colour := range []bool{false, true} {
				var out bytes.Buffer
				test.emit(slog.New(newTextHandler(&out, slog.LevelInfo, colour)))
				line := out.String()
				if colour {
					// Remove the colour codes of the handler itself, so that any
					// remaining escape character comes from the text.
					for _, colourCode := range []string{"\x1b[0m", "\x1b[2m", "\x1b[22m", "\x1b[92m", "\x1b[2;91m", "\x1b[91m"} {
						line = strings.ReplaceAll(line, colourCode, "")
					}
				}
				if !strings.Contains(line, test.want) || strings.ContainsAny(line, "\x1b\a") {
					t.Errorf("colour %t: %q, want %s", colour, line, test.want)
				}
			}
		})
	}
}
