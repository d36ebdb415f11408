package pluginhost

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"unicode"
	"unicode/utf8"
)

func logOutput(output string) string {
	var logged strings.Builder
	log := newOutputLog(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelDebug}), "p")
	io.WriteString(&lineWriter{emit: log.add}, output+"\n")
	return logged.String()
}

func TestOutputIsLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for output, want := range map[string]string{
			`{"time":"x","level":"WARN","msg":"late","n":12345678}`: "level=WARN msg=late plugin=p n=12345678",
			`{"level":"INFO","msg":42,"\u001b":"\u202e"}`:           `level=INFO msg=42 plugin=p \x1b=\u202e`,
			"null":                              "level=DEBUG msg=null plugin=p",
			strings.Repeat("x", 1<<20):          "xxx... plugin=p",
			strings.Repeat("x\n", 10*logRate+5): `dropping records" plugin=p`,
		} {
			if got := logOutput(output); !strings.HasSuffix(got, want+"\n") {
				t.Errorf("%.100q is logged as %.200q, want %q", output, got, want)
			}
		}
	})
}

func FuzzSanitize(f *testing.F) {
	f.Add("Größe\t\u200b\x1b[31m\r\n\xff")
	f.Fuzz(func(t *testing.T, text string) {
		record, _ := parseRecord(text)
		if got := record.Message; !utf8.ValidString(got) || strings.ContainsFunc(got, func(r rune) bool { return !unicode.IsPrint(r) }) {
			t.Errorf("%q is shown as %q", text, got)
		}
	})
}
