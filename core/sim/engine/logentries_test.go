package engine

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/wal"
)

// These tests cover Entries, which decodes the log's records for a dump. An LSN is a byte
// position in the log. Passing 0 as an LSN to Entries means the start or the end of the
// log.

// The sizes of the entries between two log positions sum to the difference of the
// positions, even across segments. The log is written by random operations; see
// drawVersionedHistory in logdamage_test.go.
func TestEntryBytesSum(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		h := drawVersionedHistory(t, rt)
		h.must(h.engine.Force(t.Context(), 0))
		status := h.engine.Status()
		h.crash()
		var positions []wal.LSN
		var sizes []int64
		for entry, err := range Entries(t.Context(), wal.FileOpener(h.disk), h.platform.segments, 0, 0) {
			h.must(err)
			positions, sizes = append(positions, entry.LSN), append(sizes, entry.Bytes)
		}
		positions = append(positions, status.End)
		i := rapid.IntRange(0, len(positions)-1).Draw(rt, "from")
		j := rapid.IntRange(i, len(positions)-1).Draw(rt, "to")
		var sum int64
		for _, n := range sizes[i:j] {
			sum += n
		}
		if positions[0] != wal.First || sum != int64(positions[j]-positions[i]) {
			rt.Fatalf("entries from %s to %s sum to %d bytes, want the difference of the positions", positions[i], positions[j], sum)
		}
		if i == len(positions)-1 {
			return
		}
		var rangeSum int64
		for entry, err := range Entries(t.Context(), wal.FileOpener(h.disk), h.platform.segments, positions[i], positions[j]) {
			h.must(err)
			rangeSum += entry.Bytes
		}
		if j > i && rangeSum != sum {
			rt.Fatalf("Entries from %s to %s sum to %d bytes, want %d", positions[i], positions[j], rangeSum, sum)
		}
	})
}

// Entries returns one correctly decoded entry for every kind of operation. The message of
// 16,000 bytes is logged in two parts, of 15,700 and 300 bytes.
func TestEntries(t *testing.T) {
	ctx := t.Context()
	f := newMultiplatformsFixture(t, 1<<20)
	from := f.engine.Status().End
	f.define("A")
	f.must(f.engine.LogNote(ctx, "start", []byte("2026-05-28")))
	u, err := f.engine.BeginGlobal([]byte("xid"))
	f.must(err)
	_, err = u.Put(ctx, "A", Message{Persistent: true, Priority: 7, Body: []byte(strings.Repeat("a", 16_000))})
	f.must(err)
	f.getInUnit(u, "A", strings.Repeat("a", 16_000))
	f.must(u.Prepare(ctx, []byte("xid")))
	_, err = f.engine.Checkpoint(ctx)
	f.must(err)
	f.must(f.engine.SetValue(ctx, "xid", []byte("participants")))
	f.must(u.Commit(ctx))
	f.must(f.engine.DeleteValue(ctx, "xid"))
	open := f.begin()
	f.putInUnit(open, "A", "b")
	f.must(open.Backout(ctx))
	f.must(f.engine.Alter(ctx, Ref{Queue, "A"}, map[string]string{"GET": "DISABLED"}))
	f.must(f.engine.Clear(ctx, "A"))
	f.must(f.engine.RecordImages(ctx, Ref{Queue, "A"}))
	f.must(f.engine.Damage(ctx, Ref{Queue, "A"}))
	f.must(f.engine.Delete(ctx, Ref{Queue, "A"}, false /* purge */))
	f.must(f.engine.End(ctx))
	var got []string
	var entries []Entry
	checkpointUnit := ""
	for e, err := range Entries(ctx, wal.FileOpener(f.disk), f.platform.segments, from, 0) {
		f.must(err)
		// Summarize the unit of work that was open at the checkpoint: its ID, its XID,
		// whether it is prepared, and whether it has more than one record.
		if e.Kind == EntryCheckpointTable && len(e.Units) > 0 {
			checkpointUnit = fmt.Sprint(e.Units[0].ID, string(e.Units[0].XID), e.Units[0].Prepared, e.Units[0].Last > e.Units[0].First)
		}
		// The slices are valid only during this iteration. Replace the body with its
		// length in decimal.
		e.Body, e.Units = []byte(fmt.Sprint(len(e.Body))), nil
		got, entries = append(got, string(e.Kind)), append(entries, e)
	}
	want := []string{ // the comments give the indexes
		"define", "note", "begin", "put", "put part", "get", "prepare", // 0-6
		"checkpoint", "checkpoint table", "checkpoint end", // 7-9
		"keep", "commit", "drop", // 10-12; keep is SetValue and drop is DeleteValue
		"begin", "put", "backout", "end", // 13-16
		"alter", "clear", "image", "image end", "damage", "delete", // 17-22
		"checkpoint", "checkpoint table", "checkpoint end", // 23-25, written by End
	}
	if strings.Join(got, ", ") != strings.Join(want, ", ") {
		t.Fatalf("entry kinds = %q, want %q", got, want)
	}
	if want := fmt.Sprint(u.ID(), "xid", true, true); checkpointUnit != want {
		t.Errorf("unit of work in the checkpoint: %s, want %s", checkpointUnit, want)
	}
	a := Ref{Queue, "A"}
	// An object's ID is the LSN of its define entry.
	if e := entries[0]; e.LSN != from || e.Ref != a || e.Object != uint64(from) || e.Attributes["DESCR"] != "A" {
		t.Errorf("define entry: %+v", e)
	}
	if e := entries[1]; e.Key != "start" || string(e.Value) != "2026-05-28" || e.Unit != 0 || e.Prev != 0 {
		t.Errorf("note entry: %+v", e)
	}
	// The numbers below are indexes into want. The map takes each entry of a unit of work
	// to the previous entry of that unit, to which its Prev field must point.
	for i, prev := range map[int]int{3: 2, 4: 3, 5: 4, 6: 5, 11: 6, 14: 13, 15: 14, 16: 15} {
		if entries[i].Prev != entries[prev].LSN || entries[i].Unit == 0 {
			t.Errorf("entry %+v: want previous LSN %s", entries[i], entries[prev].LSN)
		}
	}
	// These are the entries of puts, gets and other operations on queue A.
	for _, i := range []int{3, 4, 5, 14, 17, 18, 19, 21, 22} {
		if entries[i].Ref != a || entries[i].Object != uint64(from) {
			t.Errorf("entry does not refer to queue A: %+v", entries[i])
		}
	}
	if e := entries[3]; e.Sequence != 1 || e.Priority != 7 || string(e.Body) != "15700" {
		t.Errorf("put entry = %+v, want sequence 1, priority 7 and 15700 bytes", e)
	}
	if e := entries[4]; e.Sequence != 1 || string(e.Body) != "300" {
		t.Errorf("put part entry = %+v, want sequence 1 and 300 bytes", e)
	}
	if e := entries[5]; e.Sequence != 1 || e.Priority != 7 {
		t.Errorf("get entry = %+v, want sequence 1 and priority 7", e)
	}
	// The begin and prepare entries have the XID. The end entries of the checkpoint and
	// of the image point to their first entries.
	if string(entries[2].XID) != "xid" || string(entries[6].XID) != "xid" || entries[9].Begin != entries[7].LSN || entries[20].Begin != entries[19].LSN {
		t.Errorf("wrong XID or begin LSN in entries: %+v", entries)
	}
}

// The entry decoder agrees with the decoder that a restart uses, except that it skips the
// content of media image records and so accepts invalid ones.
func FuzzEntry(f *testing.F) {
	for _, r := range sampleRecords() {
		f.Add(r.encode(nil))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		dumpDecoder := entryDecoder{decoder: decoder{aliasInput: true, skipImages: true, internedStrings: map[string]string{}}}
		// The positions are arbitrary; they make the entry 48 bytes long.
		entryErr := dumpDecoder.decode(&wal.Record{LSN: 48, Next: 96, Payload: b})
		r, err := decodeRecord(b)
		if err == nil && entryErr != nil || err != nil && entryErr == nil && r.kind != recImagePart {
			t.Fatalf("decodeRecord: %v, entryDecoder: %v", err, entryErr)
		}
		if e := dumpDecoder.entry; err == nil && (e.Bytes != 48 || e.Unit != r.unit || e.Ref != r.ref || !bytes.Equal(e.Body, r.message.Body) || e.Kind == "") {
			t.Fatalf("entry %+v does not match record %+v", e, r)
		}
	})
}

// Starting at an LSN that is not the start of a record is an error.
func TestEntriesFromInsideRecord(t *testing.T) {
	f := newFixture(t, 1<<20)
	f.define("A")
	f.put("A", strings.Repeat("a", 1000))
	end := f.engine.Status().End
	f.must(f.engine.End(t.Context()))
	for e, err := range Entries(t.Context(), wal.FileOpener(f.disk), f.platform.segments, end-wal.Align, 0) {
		if err == nil {
			t.Errorf("unexpected entry: %+v", e)
		}
	}
}
