package wal

import (
	"bytes"
	"errors"
	"io"
	"testing"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// FuzzReader reads a segment with arbitrary content. Reading must return records at
// increasing log positions (LSNs), and then report either the end of the log or damage
// within the file. Resuming to write at the end must preserve the records.
//
// The header, the first record and the [stateRecord] are built by buildSegment, because
// random input would never pass their checksums; this also keeps the inputs short.
// FuzzHeader covers arbitrary headers.
func FuzzReader(f *testing.F) {
	for _, firstLen := range []uint16{0, 400, 1000} {
		// Add two records; for some lengths the second spans sectors.
		h := header{ID: testID, Start: First}
		b := buildSegment(&h, firstLen, 0, nil)
		prefixLen := len(b)
		for _, payload := range []string{"DEFINE", "QLOCAL(ORDERS) DEFPSIST(YES)"} {
			off := int64(len(b))
			at := h.lsn(off)
			b = append(b, sealedRecord(off, []byte(payload), 32, testID.seed().at(at))...)
		}
		records := b[prefixLen:]
		// The seeds have intact, truncated and corrupt records. The arguments are the
		// header's Start, Size and Grow, followed by the last three parameters of
		// buildSegment.
		f.Add(uint64(First), uint16(2048), uint16(0), firstLen, uint16(0), records)
		f.Add(uint64(First), uint16(512), uint16(512), firstLen, uint16(700), records[:40])
		records = bytes.Clone(records)
		records[20] ^= 4
		f.Add(uint64(First), uint16(0), uint16(512), firstLen, uint16(0), records)
	}
	f.Fuzz(func(t *testing.T, start uint64, size, grow, firstLen, erasedLen uint16, records []byte) {
		h := header{ID: testID, Start: LSN(start), Size: int64(size), Grow: int64(grow)}
		checkArbitrarySegment(t, buildSegment(&h, firstLen, erasedLen, records))
	})
}

// buildSegment returns a segment file with the header h, one valid record with firstLen
// payload bytes, and then the arbitrary bytes in records. If erasedLen is not zero, the
// file also has a state record saying that Resume was erasing a torn tail (incomplete
// records left by a crash), up to erasedLen bytes into the record area.
func buildSegment(h *header, firstLen, erasedLen uint16, records []byte) []byte {
	b := make([]byte, recordsOffset)
	copy(b, h.encode())
	b = append(b, sealedRecord(recordsOffset, make([]byte, firstLen), 0, h.ID.seed().at(h.Start))...)
	if erasedLen > 0 {
		erasingState := stateRecord{Kind: stateErasing, Value: uint64(h.lsn(int64(len(b)))), End: recordsOffset + uint64(erasedLen), HeaderSum: h.Sum}
		copy(b[stateOffset:], erasingState.encode())
	}
	return append(b, records...)
}

// checkArbitrarySegment reads contents as a one-segment log and, unless it is damaged,
// resumes it and appends a record.
func checkArbitrarySegment(t *testing.T, contents []byte) {
	d := crashtest.New()
	d.Put("S", contents)
	segments := []Segment{{Name: "S"}}
	r, err := NewReader(FileOpener(d), segments, ReadOptions{})
	must(t, err)
	var last LSN
	count := 0
	for {
		rec, err := r.Next()
		if err == nil {
			if rec.LSN <= last && last != 0 || rec.Next <= rec.LSN || rec.LSN%Align != 0 {
				t.Fatalf("got a record at %s after one at %s, want aligned and increasing LSNs", rec.LSN, last)
			}
			last = rec.LSN
			count++
			continue
		}
		damage := new(DamageError)
		if errors.As(err, &damage) {
			if damage.Segment != "S" || damage.Offset < 0 || damage.Offset > int64(len(contents)) {
				t.Fatalf("damage outside the file: %v", damage)
			}
			return
		}
		if !errors.Is(err, io.EOF) {
			t.Fatal(err)
		}
		break
	}
	tail, _ := r.Tail()
	if tail.Dropped < 0 || tail.Offset > max(recordsOffset, int64(len(contents))) {
		t.Fatalf("tail outside the file: %+v", tail)
	}
	w, err := Resume(d, tail, Options{})
	must(t, err)
	must(t, w.Close())
	if got, newTail, err := readLog(d, segments, ReadOptions{}); err != nil || len(got) != count || newTail.Torn {
		t.Fatalf("got %d records after Resume, want %d and no torn tail; tail %+v, error %v", len(got), count, newTail, err)
	}
	checkAppend(t, d, segments, count)
}

// checkAppend commits one more record to a log that has count records, and checks that
// the record can be read back. A segment without space may reject the record.
func checkAppend(t *testing.T, d *crashtest.Disk, segments []Segment, count int) {
	w, _, err := openLog(d, segments, ReadOptions{}, Options{})
	must(t, err)
	_, err = w.Commit(t.Context(), []byte("one more"))
	if err == nil {
		count++
	} else if !errors.Is(err, ErrFull) && !errors.Is(err, ErrTooLong) {
		t.Fatal(err)
	}
	must(t, w.Close())
	if got, _, err := readLog(d, segments, ReadOptions{}); err != nil || len(got) != count {
		t.Fatalf("got %d records after another commit, want %d; error %v", len(got), count, err)
	}
}

// FuzzHeader checks that every header that decodeHeader accepts encodes to the same
// checksum again.
func FuzzHeader(f *testing.F) {
	h := header{ID: testID, Start: First, Size: 4096, Grow: 512, Sequence: 7, PrevSum: 9}
	f.Add(h.encode())
	f.Add(stateRecord{Kind: statePrepared, Value: 12288}.encode())
	f.Add(make([]byte, sectorSize))
	f.Fuzz(func(t *testing.T, b []byte) {
		if len(b) != sectorSize {
			t.Skip("not one sector")
		}
		if h, err := decodeHeader(b); err == nil {
			sum := h.Sum
			// recomputes h.Sum
			h.encode()
			if h.Sum != sum {
				t.Error("the header does not round-trip")
			}
		}
	})
}
