package ledger

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"io"
	"sync"

	"github.com/klauspost/compress/gzip"

	"github.com/mqhk/mqhk/agent/record"
)

// gzipWriters holds unused writers. Allocating one costs more than compressing a small record.
var gzipWriters sync.Pool

// compress compresses the body of an audit log row with gzip. A run record that lists
// 10,000 journal receivers shrinks from 4 MB to about a tenth of that.
func compress(body []byte) ([]byte, error) {
	return compressOutput(func(w io.Writer) error {
		_, err := w.Write(body)
		return err
	})
}

func compressOutput(write func(io.Writer) error) ([]byte, error) {
	var compressed bytes.Buffer
	w, ok := gzipWriters.Get().(*gzip.Writer)
	if !ok {
		w, _ = gzip.NewWriterLevel(nil, gzip.BestSpeed) // fails only for an invalid level
	}
	defer gzipWriters.Put(w)
	w.Reset(&compressed)
	if err := write(w); err != nil {
		return nil, err
	}
	if err := w.Close(); err != nil {
		return nil, err
	}
	return compressed.Bytes(), nil
}

// maxBodyBytes limits the decompressed size of a body.
const maxBodyBytes = 1 << 30

func decompress(compressed []byte) ([]byte, error) {
	r, err := gzip.NewReader(bytes.NewReader(compressed))
	if err != nil {
		return nil, fmt.Errorf("decompressing: %w", err)
	}
	// The last four bytes of gzip have the size. It is not verified yet, so it only saves copying.
	const maxExpected = 16 << 20
	expected := min(binary.LittleEndian.Uint32(compressed[len(compressed)-4:]), maxExpected)
	body := bytes.NewBuffer(make([]byte, 0, expected+bytes.MinRead))
	if _, err := body.ReadFrom(io.LimitReader(r, maxBodyBytes+1)); err != nil {
		return nil, fmt.Errorf("decompressing: %w", err)
	}
	if body.Len() > maxBodyBytes {
		return nil, fmt.Errorf("decompressing: more than %d MiB", maxBodyBytes>>20)
	}
	return body.Bytes(), nil
}

// storedRecord is the body of the audit log rows with which a run begins and finishes.
type storedRecord struct {
	record.Record
	LedgerVersion int `json:"ledger_version"` // of the mqhk that wrote it; absent before version 10
}

// encodeRecord returns a run record as compressed JSON, the body of its audit log row.
func encodeRecord(rec record.Record) ([]byte, error) {
	body, err := compressOutput(func(w io.Writer) error { return writeRecord(w, rec) })
	if err != nil {
		return nil, fmt.Errorf("writing the record: %w", err)
	}
	return body, nil
}

// writeRecord writes rec as JSON. Package json holds all its output in memory, which for a
// long log is larger than the record itself, so it gets one segment or action at a time.
func writeRecord(w io.Writer, rec record.Record) error {
	// A field of the outer struct hides the list with the same key.
	type recordHead struct {
		storedRecord
		Targets struct{} `json:"targets,omitzero"`
	}
	type targetHead struct {
		record.Target
		Segments struct{} `json:"segments,omitzero"`
		Actions  struct{} `json:"actions,omitzero"`
	}
	out := &jsonWriter{out: bufio.NewWriter(w)}
	out.openObject(recordHead{storedRecord: storedRecord{rec, newestVersion()}})
	writeList(out, "targets", rec.Targets, func(t *record.Target) {
		out.openObject(targetHead{Target: *t})
		writeList(out, "segments", t.Segments, func(s *record.Segment) { out.value(s) })
		writeList(out, "actions", t.Actions, func(a *record.Action) { out.value(a) })
		out.text("}")
	})
	out.text("}\n")
	if out.err != nil {
		return out.err
	}
	return out.out.Flush()
}

// jsonWriter writes JSON in pieces, and keeps the first error.
type jsonWriter struct {
	out   *bufio.Writer
	piece bytes.Buffer
	err   error
}

func (w *jsonWriter) text(text string) { _, _ = w.out.WriteString(text) } // Flush reports an error

func (w *jsonWriter) value(v any) { w.encode(v, "\n") }

// openObject writes an object that has at least one key, without its closing brace.
func (w *jsonWriter) openObject(v any) { w.encode(v, "}\n") }

func (w *jsonWriter) encode(v any, omittedSuffix string) {
	if w.err != nil {
		return
	}
	w.piece.Reset()
	w.err = json.NewEncoder(&w.piece).Encode(v)
	_, _ = w.out.Write(bytes.TrimSuffix(w.piece.Bytes(), []byte(omittedSuffix))) // Flush reports an error
}

// writeList adds a key and its list to the open object.
func writeList[T any](w *jsonWriter, key string, list []T, write func(*T)) {
	w.text(`,"` + key + `":`)
	if list == nil {
		w.text("null")
		return
	}
	w.text("[")
	for i := range list {
		if i > 0 {
			w.text(",")
		}
		write(&list[i])
	}
	w.text("]")
}

// decodeRecord decodes a record as it was written, and rejects an unknown schema.
func decodeRecord(compressed []byte) (storedRecord, error) {
	var rec storedRecord
	err := decodeRecordInto(compressed, &rec, &rec.Schema)
	return rec, err
}

// decodeTaskNames is like [decodeRecord], but has only the names of each target and task. It is much faster.
func decodeTaskNames(compressed []byte) (storedRecord, error) {
	var rec struct {
		storedRecord
		Targets []struct { // hides the list with the same key
			Name   string `json:"name"`
			Policy string `json:"policy"`
			Task   string `json:"task"`
		} `json:"targets"`
	}
	err := decodeRecordInto(compressed, &rec, &rec.Schema)
	for _, t := range rec.Targets {
		rec.Record.Targets = append(rec.Record.Targets, record.Target{Name: t.Name, Policy: t.Policy, Task: t.Task})
	}
	return rec.storedRecord, err
}

// decodeRecordInto decodes into rec, of which schema is a field.
func decodeRecordInto(compressed []byte, rec any, schema *string) error {
	body, err := decompress(compressed)
	if err != nil {
		return fmt.Errorf("reading a record: %w", err)
	}
	if err := json.Unmarshal(body, rec); err != nil {
		return fmt.Errorf("reading a record: %w", err)
	}
	if *schema != record.Schema {
		return fmt.Errorf("reading a record: its schema is %q, not %q", *schema, record.Schema)
	}
	return nil
}
