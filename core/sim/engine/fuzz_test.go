package engine

import (
	"bytes"
	"errors"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/wal"
)

var testTime = time.Date(2026, 5, 28, 2, 0, 0, 1, time.UTC)

// sampleRecords returns at least one record of every kind.
func sampleRecords() []record {
	mark := Mark{LSN: 4096, Time: testTime}
	message := Message{Sequence: 9, Persistent: true, Put: testTime, Body: []byte("body")}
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
		{kind: recCheckpointPart, table: table{
			objects: []objectEntry{{id: 48, ref: ref, media: mark, hardened: 4080}},
			units:   []openUnit{{id: 3, first: mark}},
		}},
		{kind: recCheckpointEnd, begin: 4096},
		{kind: recImage, object: 48, ref: ref, attrs: attrs, next: 10},
		{kind: recImagePart, object: 48, ops: []op{{message: message}, {unit: 3, get: true, message: Message{Sequence: 9}}}},
		{kind: recImageEnd, begin: 4096},
		{kind: recPutLong, unit: 3, object: 48, message: message, total: 5},
		{kind: recPutPart, unit: 3, object: 48, message: Message{Sequence: 9, Body: []byte("!")}},
		{kind: recBegin, unit: 3, xid: []byte("xid")},
		{kind: recEndUnit, unit: 3},
		{kind: recNote, key: "started", value: []byte("text")},
		{kind: recSetValue, key: "xid", value: []byte("participants")},
		{kind: recDeleteValue, key: "xid"},
		{kind: recGet, detail: true, prev: 4080, ref: ref, unit: 3, object: 48, message: Message{Sequence: 9, Priority: 4}},
		{kind: recPut, object: 48, message: urgent},
		{kind: recImagePart, object: 48, ops: []op{{message: urgent, total: 5}, {continuation: true, message: Message{Body: []byte("!")}}}},
		{kind: recCheckpointPart, detail: true, table: table{
			units: []openUnit{{id: 3, first: mark, last: 4080, prepared: true, xid: []byte("xid")}},
		}},
	}
	for i := range all {
		all[i].time = testTime
	}
	return all
}

// Every record kind round-trips byte for byte.
func TestRecordRoundTrip(t *testing.T) {
	kinds := map[recordKind]bool{}
	for _, r := range sampleRecords() {
		b := r.encode(nil)
		got, err := decodeRecord(b)
		if err != nil || !bytes.Equal(got.encode(nil), b) {
			t.Errorf("kind %d: %+v, %v", r.kind, got, err)
		}
		for n := range b {
			if _, err := decodeRecord(b[:n]); !errors.Is(err, ErrFormat) {
				t.Errorf("kind %d cut at %d: %v", r.kind, n, err)
			}
		}
		kinds[r.kind] = true
	}
	if len(kinds) != int(numKinds)-1 {
		t.Errorf("%d kinds, want %d", len(kinds), numKinds-1)
	}
}

func FuzzRecord(f *testing.F) {
	for _, r := range sampleRecords() {
		f.Add(r.encode(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, err := decodeRecord(b)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		reencoded := r.encode(nil)
		if second, err := decodeRecord(reencoded); err != nil || !bytes.Equal(second.encode(nil), reencoded) {
			t.Fatalf("%x became %x, %v", b, reencoded, err)
		}
	})
}

func sampleObjectFile() []byte {
	b := []byte(fileMagic)
	var sum uint32
	for _, p := range []batch{
		{hardened: 96, id: 48, next: 3, hasDefinition: true, ref: Ref{Queue, "A"}, attrs: map[string]string{"GET": "ENABLED"},
			added: []Message{{Sequence: 1, Put: testTime, Body: []byte("1")}, {Sequence: 2, Put: testTime, Body: []byte("2")}}},
		{hardened: 480, id: 48, next: 4, removed: []uint64{1}, added: []Message{{Sequence: 3, Put: testTime}}},
	} {
		frame := p.encode(make([]byte, batchHeaderSize))
		sum = sealBatch(frame, sum)
		b = append(b, frame...)
	}
	return b
}

// A truncated or corrupt file yields the previous batch's state or an error.
func TestObjectFileTorn(t *testing.T) {
	intact := sampleObjectFile()
	o, err := readObject(intact)
	if err != nil || o.depth != 2 || o.file.hardened != 480 || o.next != 4 {
		t.Fatalf("%+v, %v", o, err)
	}
	for n := range intact {
		changed := bytes.Clone(intact)
		changed[n] ^= 1
		for _, b := range [][]byte{intact[:n], changed} {
			o, err := readObject(b)
			switch {
			case err != nil && !errors.Is(err, ErrFormat):
				t.Errorf("byte %d: %v", n, err)
			case err == nil && (o.file.hardened != 96 || o.depth != 2 || o.find(1) == nil):
				t.Errorf("byte %d: hardened to %s", n, o.file.hardened)
			}
		}
	}
}

func FuzzObjectFile(f *testing.F) {
	intact := sampleObjectFile()
	f.Add(intact)
	f.Add(intact[:len(intact)-5])
	f.Add([]byte(fileMagic))
	f.Add([]byte("damaged\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		o, err := readObject(b)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		if o.file.size > int64(len(b)) || o.file.hardened == 0 {
			t.Fatalf("%+v", o.file)
		}
	})
}

// FuzzBatch bypasses the checksum to reach the batch decoder.
func FuzzBatch(f *testing.F) {
	f.Add(sampleObjectFile()[len(fileMagic)+batchHeaderSize:])
	f.Add((&batch{hardened: 96, id: 48, next: 1}).encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		p, err := decodeBatch(b)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		o := newObject(0, Ref{}, nil, Mark{})
		if err := o.applyBatch(&p); err != nil && !errors.Is(err, ErrFormat) {
			t.Fatal(err)
		}
	})
}

func FuzzControl(f *testing.F) {
	c := control{id: testID, begin: Mark{LSN: 96, Time: testTime}, restart: Mark{LSN: 48, Time: testTime}, durable: 480}
	f.Add(c.encode())
	f.Add(c.encode()[:20])
	c.objects = []objectEntry{{id: 48, ref: Ref{Queue, "A"}, media: Mark{LSN: 48, Time: testTime}, hardened: 96, noImage: true}}
	c.values, c.deleted = map[string][]byte{"a": []byte("1"), "b": {}}, []Ref{{Queue, "B"}}
	f.Add(c.encode())
	f.Add([]byte(controlMagic))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := decodeControl(b)
		if err == nil && !bytes.Equal(c.encode(), b) {
			t.Fatalf("%x became %x", b, c.encode())
		}
		if err != nil && !errors.Is(err, ErrFormat) {
			t.Fatal(err)
		}
	})
}

func sampleSuspensions() []*suspension {
	mark := Mark{LSN: 48, Time: testTime}
	c := control{id: testID, begin: Mark{LSN: 96, Time: testTime}, restart: mark, durable: 480}
	a := newObject(48, Ref{Queue, "A"}, map[string]string{"GET": "ENABLED"}, mark)
	a.next, a.attrsDirty, a.file = 7, true, fileState{hardened: 96, size: 100, sum: 1 << 31}
	b := newObject(96, Ref{Queue, "B"}, nil, Mark{LSN: 96, Time: testTime})
	b.markDamaged()
	return []*suspension{
		{control: c, values: map[string][]byte{"a": []byte("1")}, deleted: []Ref{{Queue, "B"}}, records: 1, end: 480, last: 464, segment: wal.Segment{Name: "S0", Start: 48}, next: 3},
		{
			control: c, records: 70000, end: 4096, last: 4000, segment: wal.Segment{Name: "S1", Start: 4096}, next: 9,
			objects: []savedObject{{object: a, hasMemoryFile: true}, {object: b}},
			units: []*Unit{
				{id: 3, first: mark, state: unitPrepared, xid: []byte("xid"), ops: []op{
					{unit: 3, object: 48, message: Message{Sequence: 2}},
					{unit: 3, object: 48, get: true, message: Message{Sequence: 1}},
				}},
				{id: 4},
				{id: 5, state: unitBackedOut},
			},
		},
	}
}

// sampleMemoryFiles match sampleObjectFile, which has messages 2 and 3.
func sampleMemoryFiles() []*memoryFile {
	return []*memoryFile{
		{end: 480, object: 48, removed: []uint64{2}, hidden: []hiddenMessage{{sequence: 3, got: 3}}},
		{end: 4096, object: 48, messages: []memoryMessage{
			{Message: Message{Sequence: 1, Put: testTime, Body: []byte("1")}},
			{Message: Message{Sequence: 4, Persistent: true, Put: testTime, Body: []byte{}}, put: 3, got: 3},
		}},
	}
}

func FuzzSuspension(f *testing.F) {
	for _, s := range sampleSuspensions() {
		f.Add(s.encode()[len(suspendedMagic):])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		file := appendSum(append([]byte(suspendedMagic), b...))
		s, err := decodeSuspension(file)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		reencoded := s.encode()
		if second, err := decodeSuspension(reencoded); err != nil || !slices.Equal(second.encode(), reencoded) {
			t.Fatalf("%x became %x, %v", file, reencoded, err)
		}
	})
}

func FuzzMemory(f *testing.F) {
	for _, m := range sampleMemoryFiles() {
		f.Add(m.encode()[len(memoryMagic):])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		file := appendSum(append([]byte(memoryMagic), b...))
		m, err := decodeMemory(file)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		reencoded := m.encode()
		if second, err := decodeMemory(reencoded); err != nil || !slices.Equal(second.encode(), reencoded) {
			t.Fatalf("%x became %x, %v", file, reencoded, err)
		}
		o, err := readObject(sampleObjectFile())
		if err != nil {
			t.Fatal(err)
		}
		o.next = 1 << 40
		if err := o.applyMemoryFile(m, map[uint64]*Unit{3: {id: 3}}); err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		if diff := o.diffFromFile(m.end); diff != nil && len(diff.messages) != len(m.messages) {
			t.Fatalf("%d messages came back of %d", len(diff.messages), len(m.messages))
		}
	})
}
