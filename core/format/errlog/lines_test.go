package errlog

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// repeatReader repeats its text forever.
type repeatReader struct{ text string }

func (r repeatReader) Read(p []byte) (int, error) {
	n := 0
	for n < len(p) {
		n += copy(p[n:], r.text)
	}
	return n, nil
}

// The scanner buffers at most 4 MiB while it reads 8 MiB of a record or line that never
// ends.
func TestScanUsesBoundedMemory(t *testing.T) {
	testrun.Integration(t)
	header := "05/01/26 10:00:00 - Process(1.1) User(mqm) Program(x)\nAMQ7467I: "
	for name, text := range map[string]string{
		"zeros": "\x00", "no end of line": "x", "short lines": "x\n", "endless message": "x\n x\n", "nested JSON objects": `{"host":{"host":"`,
	} {
		s := &scanner{lineReader: newLineReader(io.MultiReader(strings.NewReader(header), io.LimitReader(repeatReader{text}, 8<<20))), yield: func(Record, error) bool { return true }}
		s.run()
		if buffered := cap(s.buf) + cap(s.pendingBuf.text); buffered > 4<<20 {
			t.Errorf("%s: the scanner buffers %d bytes, want at most 4 MiB", name, buffered)
		}
	}
}

// stalledReader returns neither data nor an error.
type stalledReader struct{}

func (stalledReader) Read([]byte) (int, error) { return 0, nil }

func TestScanStalledReader(t *testing.T) {
	for _, err := range Scan(stalledReader{}) {
		if !errors.Is(err, io.ErrNoProgress) {
			t.Errorf("got %v, want io.ErrNoProgress", err)
		}
	}
}

// Scan decodes UTF-16 in both byte orders, because some Windows tools convert logs to
// UTF-16 when copying them. The last line of the log belongs to no record, so it is
// reported as damage.
func TestScanUTF16(t *testing.T) {
	log := restartMessage("QM1", "2026-05-01 10:00:00", "S0000128.LOG").asText(modernStyle) + "日志 😀\n"
	for name, byteShifts := range map[string][2]int{"little": {0, 8}, "big": {8, 0}} {
		var encoded strings.Builder
		for _, unit := range utf16.Encode([]rune("\ufeff" + log)) {
			encoded.WriteByte(byte(unit >> byteShifts[0]))
			encoded.WriteByte(byte(unit >> byteShifts[1]))
		}
		got := scanAll(t, encoded.String())
		if len(got.records) != 1 || len(got.damage) != 1 || got.records[0].QueueManager != "QM1" {
			t.Errorf("%s-endian: scan result %+v, want one record of QM1 and one damaged part", name, got)
		}
		// If the input ends in half a code unit, that last byte is ignored.
		for _, oddByte := range []string{"", "x"} {
			r, _ := decodeBOM(strings.NewReader(encoded.String() + oddByte))
			decoded, err := io.ReadAll(iotest.OneByteReader(r))
			if err != nil || string(decoded) != log {
				t.Errorf("%s-endian: decoded %q, %v; want the original log", name, decoded, err)
			}
		}
	}
}
