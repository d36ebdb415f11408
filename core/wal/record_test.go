package wal

import (
	"bytes"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/internal/fsys/crashtest"
)

// These tests cover the encoding of a single log record; see record.go. They use these
// terms:
//
//   - The marker is a fixed non-zero byte that ends every record and every 512-byte disk
//     sector within a record. A payload byte whose place a marker takes is "displaced":
//     it is stored after the payload.
//   - To seal a record is to add its markers and checksums.
//   - An LSN (log sequence number) is a position in the log. LSNs and record sizes are
//     multiples of Align, 16 bytes.
//   - The seed is the initial value of a record's checksums. It depends on the log's ID
//     and on the record's LSN.
//   - recordsOffset is the file offset of a segment's first record.

// payloads generates random payloads of up to longest bytes, including difficult ones
// such as runs of zeros or of the marker byte that ends every record and sector.
func payloads(longest int) *rapid.Generator[[]byte] {
	return rapid.Custom(func(t *rapid.T) []byte {
		n := rapid.IntRange(0, longest).Draw(t, "length")
		if rapid.Bool().Draw(t, "short") {
			n %= 40
		}
		b := make([]byte, n)
		switch rapid.IntRange(0, 3).Draw(t, "kind") {
		case 0: // zeros
		case 1:
			for i := range b {
				b[i] = marker
			}
		case 2: // zeros with a single non-zero byte
			if n > 0 {
				b[rapid.IntRange(0, n-1).Draw(t, "index of the non-zero byte")] = 1
			}
		default: // pseudo-random bytes
			seed := rapid.Uint32().Draw(t, "seed")
			for i := range b {
				seed = seed*1664525 + 1013904223 // a linear congruential generator
				b[i] = byte(seed >> 24)
			}
		}
		return b
	})
}

// sealedRecord returns a record as it is stored at file offset off, with markers and
// checksums. lag is a header field (see TestDurableLag). Most tests pass arbitrary values
// for lag and seed.
func sealedRecord(off int64, payload []byte, lag, seed uint32) []byte {
	rec := make([]byte, recordSize(off, len(payload)))
	putPayload(rec, payload, len(payload))
	seal(rec, off, lag, seed)
	return rec
}

func TestRecordRoundTrip(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		off := recordsOffset + Align*rapid.Int64Range(0, 200).Draw(t, "offset")
		payload := payloads(600000).Draw(t, "payload")
		lag := rapid.Uint32().Draw(t, "lag")
		seed := rapid.Uint32().Draw(t, "seed")
		rec := sealedRecord(off, payload, lag, seed)

		if len(rec)%Align != 0 || rec[len(rec)-1] != marker {
			t.Fatalf("the record has %d bytes and ends in %#x, want a multiple of Align and the marker", len(rec), rec[len(rec)-1])
		}
		for i := range rec {
			if (off+int64(i))%sectorSize == sectorSize-1 && rec[i] != marker {
				t.Fatalf("byte %d ends a sector and is %#x, want the marker", i, rec[i])
			}
		}
		if !headerValid(rec, seed) || !sumValid(rec, seed) {
			t.Fatal("the checksums of a sealed record are invalid")
		}
		if headerValid(rec, seed^1) || sumValid(rec, seed^1) {
			t.Fatal("the record is valid with a different seed")
		}
		unseal(rec, off, len(payload))
		if !bytes.Equal(rec[recordHeaderSize:recordHeaderSize+len(payload)], payload) {
			t.Fatal("the payload changed")
		}
	})
}

func TestChecksumDetectsEveryFlippedBit(t *testing.T) {
	// The record starts 16 bytes before the end of a sector, so it spans three sectors.
	const lag, seed = 32, 7
	rec := sealedRecord(recordsOffset+496, bytes.Repeat([]byte{0}, 700), lag, seed)
	for bit := range 8 * len(rec) {
		rec[bit/8] ^= 1 << (bit % 8)
		if sumValid(rec, seed) {
			t.Errorf("flipping bit %d of byte %d was not detected", bit%8, bit/8)
		}
		rec[bit/8] ^= 1 << (bit % 8)
	}
}

// Buffers are reused, so a sealed record must not depend on what its buffer held before.
func TestSealOverwritesTheBuffer(t *testing.T) {
	const lag, seed = 16, 3
	payload := bytes.Repeat([]byte("ORDERS"), 250)
	want := sealedRecord(recordsOffset+32, payload, lag, seed)
	rec := bytes.Repeat([]byte{0x77}, len(want))
	putPayload(rec, payload, len(payload))
	seal(rec, recordsOffset+32, lag, seed)
	if !bytes.Equal(rec, want) {
		t.Error("the record contains stale buffer bytes")
	}
}

func TestRecordSize(t *testing.T) {
	cases := []struct {
		off  int64 // file offset of the record
		n    int   // payload length
		want int64
	}{
		{recordsOffset, 0, 32},          // the 16-byte header and a marker, rounded up
		{recordsOffset, 15, 32},         // header, payload and marker fit exactly
		{recordsOffset, 16, 48},         // the marker needs another 16 bytes
		{recordsOffset, 300, 320},       // within a sector
		{recordsOffset, 495, 512},       // the record and the sector share their marker
		{recordsOffset, 496, 528},       // one byte displaced
		{recordsOffset + 496, 1, 32},    // the header ends the sector
		{recordsOffset + 320, 300, 320}, // across two sectors
	}
	for _, c := range cases {
		if got := recordSize(c.off, c.n); got != c.want {
			t.Errorf("payload of %d bytes at offset %d: got record size %d, want %d", c.n, c.off, got, c.want)
		}
	}
}

// A record's header stores the lag: the number of bytes between the record and the
// position up to which the log was on disk (durable) when the record was written.
// durableBefore must recover that position from the lag, or return 0 if the lag did not
// fit in its four bytes.
func TestDurableLag(t *testing.T) {
	head := make([]byte, recordHeaderSize)
	cases := []struct{ recordLSN, durable, want LSN }{
		{0x1000, 0x1000, 0x1000},
		{0x1000, 0x10, 0x10},
		{1 << 40, 16, 0}, // too far for four bytes
		{1 << 40, 1<<40 - unknownLag + 15, 1<<40 - unknownLag + 15}, // the largest aligned distance that fits
	}
	for _, c := range cases {
		byteOrder.PutUint32(head[lagOffset:], durableLag(c.recordLSN, c.durable))
		if got := durableBefore(head, c.recordLSN); got != c.want {
			t.Errorf("record at %s, log durable up to %s: got %s, want %s", c.recordLSN, c.durable, got, c.want)
		}
	}
}

// Records of one log that are less than 32 GiB apart get different seeds.
func TestSeedsDiffer(t *testing.T) {
	logSeed := ID{1}.seed()
	rapid.Check(t, func(t *rapid.T) {
		at := LSN(rapid.Uint64Range(0, 1<<60).Draw(t, "at")) * Align
		distance := LSN(rapid.Uint64Range(1, 1<<31-1).Draw(t, "distance")) * Align
		if logSeed.at(at) == logSeed.at(at+distance) {
			t.Fatalf("%s and %s have the same seed", at, at+distance)
		}
	})
}

// paddedPayloadLen returns a payload length with which a record has exactly the requested
// size, rounded up to Align, at every file offset.
func TestPaddedPayloadLen(t *testing.T) {
	for off := int64(recordsOffset); off < recordsOffset+3*sectorSize; off += Align {
		for _, want := range []int64{32, 48, 272, 512, 752, 1024, 1504, 5 * sectorSize, 16 << 10, 260_000} {
			if got := recordSize(off, paddedPayloadLen(off, int(want))); got != (want+Align-1)&^(Align-1) {
				t.Fatalf("at %d: a record takes %d bytes, want %d", off, got, want)
			}
		}
	}
	if n := paddedPayloadLen(recordsOffset, 0); n != 0 {
		t.Errorf("size 0: got a payload of %d bytes, want 0", n)
	}
}

// A padded record takes at least minSize bytes, rounded up to Align. Its payload reads
// back followed by zeros.
func TestAppendPadded(t *testing.T) {
	d := crashtest.New()
	w, err := Create(d, Layout{Name: "S0", Size: 64 << 10}, testID, 0, Options{})
	if err != nil {
		t.Fatal(err)
	}
	last := w.End()
	for _, c := range []struct{ payload, minSize, want int }{{10, 750, 752}, {10, 0, 32}, {900, 260, 928}, {0, 4096, 4096}, {240, 300, 304}} {
		at, err := w.AppendPadded(bytes.Repeat([]byte{7}, c.payload), c.minSize)
		if err != nil || at != last {
			t.Fatalf("%+v: the record is at %s, error %v; want it at the end of the log", c, at, err)
		}
		if took := int(w.End() - at); took != c.want {
			t.Errorf("%+v: the record takes %d bytes", c, took)
		}
		last = w.End()
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	r, err := NewReader(FileOpener(d), []Segment{{Name: "S0", Start: First}}, ReadOptions{})
	if err != nil {
		t.Fatal(err)
	}
	for _, n := range []int{10, 10, 900, 0, 240} {
		rec, err := r.Next()
		if err != nil || len(rec.Payload) < n || !bytes.Equal(bytes.TrimRight(rec.Payload, "\x00"), bytes.Repeat([]byte{7}, n)) {
			t.Fatalf("payload of %d bytes: read back %x, error %v; want the payload followed only by zeros", n, rec.Payload, err)
		}
	}
}
