package engine

import (
	"bytes"
	"errors"
	"testing"
	"time"
)

var testTime = time.Date(2026, 5, 28, 2, 0, 0, 1, time.UTC)

// sampleRecords returns at least one log record of every kind. The unit of work IDs
// (unit), object IDs (object) and log positions (LSN, begin, prev, hardened and last) are
// arbitrary.
func sampleRecords() []record {
	point := LogPoint{LSN: 4096, Time: testTime}
	message := Message{Sequence: 9, Persistent: true, PutTime: testTime, Body: []byte("body")}
	urgent := message
	urgent.Priority = 9
	ref := Ref{Queue, "ORDERS.IN"}
	attrs := map[string]string{"DESCR": "orders", "MAXDEPTH": "5000"}
	all := []record{
		{kind: recPut, unit: 3, object: 48, message: message},
		{kind: recGet, unit: 3, object: 48, message: Message{Sequence: 9}},
		{kind: recCommit, unit: 3},
		{kind: recBackout, unit: 3},
		{kind: recPrepare, unit: 3, xid: []byte("xid")},
		{kind: recDefine, ref: ref, attrs: attrs},
		{kind: recAlter, object: 48, attrs: attrs},
		{kind: recDelete, object: 48},
		{kind: recClear, object: 48},
		{kind: recDamage, object: 48},
		{kind: recCheckpoint, next: 12},
		{kind: recCheckpointPart, table: checkpointTable{
			objects: []objectEntry{{id: 48, ref: ref, mediaPoint: point, hardened: 4080}},
			units:   []checkpointUnit{{id: 3, first: point}},
		}},
		{kind: recCheckpointEnd, begin: 4096},
		{kind: recImage, object: 48, ref: ref, attrs: attrs, next: 10},
		{kind: recImagePart, object: 48, ops: []op{{message: message}, {unit: 3, isGet: true, message: Message{Sequence: 9}}}},
		{kind: recImageEnd, begin: 4096},
		{kind: recPutLong, unit: 3, object: 48, message: message, totalLength: 5},
		{kind: recPutPart, unit: 3, object: 48, message: Message{Sequence: 9, Body: []byte("!")}},
		{kind: recUnitBegin, unit: 3, xid: []byte("xid")},
		{kind: recBackoutEnd, unit: 3},
		{kind: recNote, key: "started", value: []byte("text")},
		{kind: recSetValue, key: "xid", value: []byte("participants")},
		{kind: recDeleteValue, key: "xid"},
		{kind: recGet, detail: true, prev: 4080, ref: ref, unit: 3, object: 48, message: Message{Sequence: 9, Priority: 4}},
		{kind: recPut, object: 48, message: urgent},
		{kind: recImagePart, object: 48, ops: []op{{message: urgent, totalLength: 5}, {continuation: true, message: Message{Body: []byte("!")}}}},
		{kind: recCheckpointPart, detail: true, table: checkpointTable{
			units: []checkpointUnit{{id: 3, first: point, last: 4080, prepared: true, xid: []byte("xid")}},
		}},
	}
	for i := range all {
		all[i].time = testTime
	}
	return all
}

// Every record kind round-trips byte for byte, and every truncated record is rejected.
func TestRecordRoundTrip(t *testing.T) {
	kinds := map[recordKind]bool{}
	for _, r := range sampleRecords() {
		b := r.encode(nil)
		got, err := decodeRecord(b)
		if err != nil || !bytes.Equal(got.encode(nil), b) {
			t.Errorf("record of kind %d decoded as %+v, %v; want the original", r.kind, got, err)
		}
		for n := range b {
			if _, err := decodeRecord(b[:n]); !errors.Is(err, ErrFormat) {
				t.Errorf("record of kind %d truncated to %d bytes: got %v, want ErrFormat", r.kind, n, err)
			}
		}
		kinds[r.kind] = true
	}
	if len(kinds) != int(numKinds)-1 { // kinds are numbered from 1
		t.Errorf("the samples cover %d record kinds, want %d", len(kinds), numKinds-1)
	}
}

// sampleObjectFile returns a queue file with two batches of changes (see objectfile.go).
// The field hardened is the log position up to which the file is current after the batch.
// The first batch adds messages 1 and 2. The second removes message 1 and adds message 3.
func sampleObjectFile() []byte {
	b := []byte(objectFileMagic)
	var sum uint32 // checksum of the previous batch
	for _, changes := range []batch{
		{hardened: 96, id: 48, nextSequence: 3, hasDefinition: true, ref: Ref{Queue, "A"}, attrs: map[string]string{"GET": "ENABLED"},
			added: []Message{{Sequence: 1, PutTime: testTime, Body: []byte("1")}, {Sequence: 2, PutTime: testTime, Body: []byte("2")}}},
		{hardened: 480, id: 48, nextSequence: 4, removed: []uint64{1}, added: []Message{{Sequence: 3, PutTime: testTime}}},
	} {
		frame := changes.encode(make([]byte, batchHeaderSize))
		sum = fillBatchHeader(frame, sum)
		b = append(b, frame...)
	}
	return b
}

// An object file is a sequence of batches of changes. If it is truncated or corrupt at
// any byte, reading it yields the state after the first batch, or an error.
func TestObjectFileTruncatedOrCorrupt(t *testing.T) {
	intact := sampleObjectFile()
	o, err := decodeObjectFile(intact)
	if err != nil || o.depth != 2 || o.file.hardened != 480 || o.nextSequence != 4 {
		t.Fatalf("decoding the intact file = %+v, %v; want the state after the second batch", o, err)
	}
	for n := range intact {
		changed := bytes.Clone(intact)
		changed[n] ^= 1
		for _, b := range [][]byte{intact[:n], changed} {
			o, err := decodeObjectFile(b)
			switch {
			case err != nil && !errors.Is(err, ErrFormat):
				t.Errorf("damage at byte %d: got %v, want ErrFormat", n, err)
			case err == nil && (o.file.hardened != 96 || o.depth != 2 || o.find(1) == nil):
				t.Errorf("damage at byte %d: file is current up to %s, want the state after the first batch", n, o.file.hardened)
			}
		}
	}
}
