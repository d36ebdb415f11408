package engine

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
)

// These tests fuzz the decoders of log records and of each file format. A decoder must
// either reject its input with ErrFormat or return a consistent value, which in most
// tests means one that can be encoded again.
//
// The IDs and log positions (LSNs) in the seed inputs are arbitrary. The field hardened
// is the LSN up to which the file of an object, such as a queue, has all committed
// changes.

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
			t.Fatalf("re-encoding is not stable: %x became %x, %v", b, reencoded, err)
		}
	})
}

func FuzzObjectFile(f *testing.F) {
	intact := sampleObjectFile()
	f.Add(intact)
	f.Add(intact[:len(intact)-5])
	f.Add([]byte(objectFileMagic))
	f.Add([]byte("damaged\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		o, err := decodeObjectFile(b)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		if o.file.size > int64(len(b)) || o.file.hardened == 0 {
			t.Fatalf("invalid file state: %+v", o.file)
		}
	})
}

// FuzzBatch fuzzes one batch of changes in an object file (see objectfile.go) directly,
// because FuzzObjectFile rarely gets past the checksum.
func FuzzBatch(f *testing.F) {
	f.Add(sampleObjectFile()[len(objectFileMagic)+batchHeaderSize:])
	f.Add((&batch{hardened: 96, id: 48, nextSequence: 1}).encode(nil))
	f.Fuzz(func(t *testing.T, b []byte) {
		decoded, err := decodeBatch(b)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		o := newObject(0, Ref{}, nil, LogPoint{})
		if err := o.applyBatch(&decoded); err != nil && !errors.Is(err, ErrFormat) {
			t.Fatal(err)
		}
	})
}

// FuzzControl fuzzes the control file, which records the last checkpoint.
func FuzzControl(f *testing.F) {
	c := control{id: testLogID, begin: LogPoint{LSN: 96, Time: testTime}, restart: LogPoint{LSN: 48, Time: testTime}, durable: 480}
	f.Add(c.encode())
	f.Add(c.encode()[:20])
	c.objects = []objectEntry{{id: 48, ref: Ref{Queue, "A"}, mediaPoint: LogPoint{LSN: 48, Time: testTime}, hardened: 96, noImage: true}}
	c.values, c.deleted = map[string][]byte{"a": []byte("1"), "b": {}}, []Ref{{Queue, "B"}}
	f.Add(c.encode())
	f.Add([]byte(controlMagic))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := decodeControl(b)
		if err == nil && !bytes.Equal(c.encode(), b) {
			t.Fatalf("re-encoding changed the control file: %x became %x", b, c.encode())
		}
		if err != nil && !errors.Is(err, ErrFormat) {
			t.Fatal(err)
		}
	})
}

// sampleSuspensions returns examples of the state that Engine.Suspend saves.
func sampleSuspensions() []*suspension {
	point := LogPoint{LSN: 48, Time: testTime}
	c := control{id: testLogID, begin: LogPoint{LSN: 96, Time: testTime}, restart: point, durable: 480}
	altered := newObject(48, Ref{Queue, "A"}, map[string]string{"GET": "ENABLED"}, point)
	altered.nextSequence, altered.attrsDirty, altered.file = 7, true, fileState{hardened: 96, size: 100, checksum: 1 << 31}
	damaged := newObject(96, Ref{Queue, "B"}, nil, LogPoint{LSN: 96, Time: testTime})
	damaged.markDamaged()
	return []*suspension{
		{control: c, values: map[string][]byte{"a": []byte("1")}, deleted: []Ref{{Queue, "B"}}, records: 1, end: 480, lastLSN: 464, segment: wal.Segment{Name: "S0", Start: 48}, nextUnitID: 3},
		{
			control: c, records: 70000, end: 4096, lastLSN: 4000, segment: wal.Segment{Name: "S1", Start: 4096}, nextUnitID: 9,
			objects: []savedObject{{object: altered, hasMemoryFile: true}, {object: damaged}},
			units: []*Unit{
				{id: 3, first: point, state: unitPrepared, xid: []byte("xid"), ops: []op{
					{unit: 3, object: 48, message: Message{Sequence: 2}},
					{unit: 3, object: 48, isGet: true, message: Message{Sequence: 1}},
				}},
				{id: 4},
				{id: 5, state: unitBackedOut},
			},
		},
	}
}

// sampleMemoryFiles returns examples of the file in which Engine.Suspend saves the
// differences between a queue in memory and its queue file. They apply to
// sampleObjectFile, which has messages 2 and 3.
func sampleMemoryFiles() []*memoryFile {
	return []*memoryFile{
		{end: 480, object: 48, removed: []uint64{2}, hidden: []hiddenMessage{{sequence: 3, gotBy: 3}}},
		{end: 4096, object: 48, messages: []memoryMessage{
			{Message: Message{Sequence: 1, PutTime: testTime, Body: []byte("1")}},
			{Message: Message{Sequence: 4, Persistent: true, PutTime: testTime, Body: []byte{}}, putBy: 3, gotBy: 3},
		}},
	}
}

// FuzzSuspension fuzzes the file that Engine.Suspend writes. The magic string and the
// checksum are added to the input, so that it gets past these checks.
func FuzzSuspension(f *testing.F) {
	for _, s := range sampleSuspensions() {
		f.Add(s.encode()[len(suspensionMagic):])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		file := appendChecksum(append([]byte(suspensionMagic), b...))
		s, err := decodeSuspension(file)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		reencoded := s.encode()
		if second, err := decodeSuspension(reencoded); err != nil || !slices.Equal(second.encode(), reencoded) {
			t.Fatalf("re-encoding is not stable: %x became %x, %v", file, reencoded, err)
		}
	})
}

// FuzzMemory fuzzes a memory file (see sampleMemoryFiles), and applies each accepted one
// to a queue.
func FuzzMemory(f *testing.F) {
	for _, m := range sampleMemoryFiles() {
		f.Add(m.encode()[len(memoryMagic):])
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		file := appendChecksum(append([]byte(memoryMagic), b...))
		m, err := decodeMemoryFile(file)
		if err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		reencoded := m.encode()
		if second, err := decodeMemoryFile(reencoded); err != nil || !slices.Equal(second.encode(), reencoded) {
			t.Fatalf("re-encoding is not stable: %x became %x, %v", file, reencoded, err)
		}
		o, err := decodeObjectFile(sampleObjectFile())
		if err != nil {
			t.Fatal(err)
		}
		o.nextSequence = 1 << 40 // accept almost any sequence number as one that was already assigned
		if err := o.applyMemoryFile(m, map[uint64]*Unit{3: {id: 3}}); err != nil {
			if !errors.Is(err, ErrFormat) {
				t.Fatal(err)
			}
			return
		}
		if diff := o.diffFromFile(m.end); diff != nil && len(diff.messages) != len(m.messages) {
			t.Fatalf("applying and diffing the memory file yields %d messages, want %d", len(diff.messages), len(m.messages))
		}
	})
}
