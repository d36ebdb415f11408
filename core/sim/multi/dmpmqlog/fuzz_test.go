package dmpmqlog

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
)

// FuzzKeyedRecord checks that a log entry that holds a key and a value (engine.EntryNote
// or engine.EntrySetValue) is printed with a valid record header, whatever the key and
// value are.
func FuzzKeyedRecord(f *testing.F) {
	f.Add("participant 1", []byte(`{"Name":"DB2"}`), "", true)
	f.Add("prepared cafe", []byte(`[0,1]`), "", true)
	f.Add("prepared xyz", []byte(`[`), "QL.A", false)
	f.Add("started", []byte(nil), "", false)
	f.Fuzz(func(t *testing.T, key string, value []byte, queue string, isSetValue bool) {
		kind := engine.EntryNote
		if isSetValue {
			kind = engine.EntrySetValue
		}
		var b bytes.Buffer
		p := newPrinter(&b, &Options{Data: true})
		p.printRecord(&engine.Entry{LSN: 48, Bytes: 96, Kind: kind, Time: time.Unix(0, 0), Key: key, Value: value,
			Object: 1, Ref: engine.Ref{Kind: engine.Queue, Name: queue}, Body: value})
		if err := p.flush(); err != nil {
			t.Fatal(err)
		}
		if !strings.HasPrefix(b.String(), "LOG RECORD - LSN <0:0:0:48>\n") || !strings.Contains(b.String(), "lrecsize 96,") {
			t.Fatalf("record header missing from %q", b.String())
		}
	})
}

// FuzzHexDump checks that a hex dump holds all bytes, 16 per line, wherever the input is
// split into two chunks.
func FuzzHexDump(f *testing.F) {
	f.Add([]byte("0123456789abcdef0"), 3)
	f.Fuzz(func(t *testing.T, data []byte, split int) {
		split = max(0, min(split, len(data)))
		var b bytes.Buffer
		p := newPrinter(&b, &Options{})
		p.printHexDump(0, data[:split], data[split:])
		if err := p.flush(); err != nil {
			t.Fatal(err)
		}
		lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
		wantLines := (len(data) + 15) / 16
		if len(data) > 0 && len(lines) != wantLines {
			t.Fatalf("%d lines for %d bytes", len(lines), len(data))
		}
		var digits strings.Builder
		for _, line := range lines {
			if len(data) > 0 {
				// The hexadecimal column is the 50 bytes after the offset and its colon.
				digits.WriteString(strings.ReplaceAll(line[strings.Index(line, ":")+1:][:50], " ", ""))
			}
		}
		var reference printer
		reference.writeHex(data)
		if digits.String() != string(reference.buf) {
			t.Fatalf("hex digits = %s, want %s", digits.String(), reference.buf)
		}
	})
}
