package ledger

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"fmt"
	"io"
	"sync"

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
	body, err := io.ReadAll(io.LimitReader(r, maxBodyBytes+1))
	if err != nil {
		return nil, fmt.Errorf("decompressing: %w", err)
	}
	if len(body) > maxBodyBytes {
		return nil, fmt.Errorf("decompressing: more than %d MiB", maxBodyBytes>>20)
	}
	return body, nil
}

// encodeRecord returns a run record as compressed JSON, the body of its audit log row.
func encodeRecord(rec record.Record) ([]byte, error) {
	// json.Marshal would make one more copy of a large record.
	body, err := compressOutput(func(w io.Writer) error { return json.NewEncoder(w).Encode(rec) })
	if err != nil {
		return nil, fmt.Errorf("writing the record: %w", err)
	}
	return body, nil
}

// decodeRecord decodes a record and rejects an unknown schema.
func decodeRecord(compressed []byte) (record.Record, error) {
	body, err := decompress(compressed)
	if err != nil {
		return record.Record{}, fmt.Errorf("reading a record: %w", err)
	}
	var rec record.Record
	if err := json.Unmarshal(body, &rec); err != nil {
		return record.Record{}, fmt.Errorf("reading a record: %w", err)
	}
	if rec.Schema != record.Schema {
		return record.Record{}, fmt.Errorf("reading a record: its schema is %q, not %q", rec.Schema, record.Schema)
	}
	return rec, nil
}
