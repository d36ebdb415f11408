package engine

import (
	"errors"
	"io"
	"maps"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/wal"
)

// firstRecordOffset is the offset of the first record in a segment; see "File format" in
// package wal.
const firstRecordOffset = 8192

// version is the state in which the queue manager must restart if its log ends at the
// position end. An LSN (log sequence number) is a position in the log.
type version struct {
	end   wal.LSN
	state model
}

// versionedHistory is a random sequence of operations (see history_test.go) that rarely
// forces (syncs) the log. It records the expected state after each step, so that a test
// can cut the log anywhere and knows what must survive.
type versionedHistory struct {
	*history

	versions []version
}

// drawVersionedHistory runs a random history whose last steps may not be durable.
func drawVersionedHistory(t *testing.T, rt *rapid.T) *versionedHistory {
	v := &versionedHistory{history: newHistory(t, rt)}
	v.recordVersion()
	steps := map[string]func(){
		"put": v.put, "get": v.get, "end": v.endUnitAsync,
		"checkpoint": func() { _, err := v.engine.Checkpoint(t.Context()); v.must(err) },
		"force":      func() { v.must(v.engine.Force(t.Context(), 0)) },
		"rotate":     func() { v.must(v.engine.Rotate(t.Context())) },
	}
	weighted := []string{"put", "put", "put", "get", "end", "end", "force", "checkpoint", "rotate"}
	for range rapid.IntRange(1, 60).Draw(rt, "steps") {
		steps[rapid.SampledFrom(weighted).Draw(rt, "step")]()
		v.recordVersion()
	}
	for range rapid.IntRange(0, 12).Draw(rt, "unforced steps") {
		v.runUnitAsync()
		v.recordVersion()
	}
	return v
}

func (v *versionedHistory) recordVersion() {
	v.versions = append(v.versions, version{v.engine.Status().End, v.model.clone()})
}

// endUnitAsync ends or prepares a random unit of work, committing without a force.
func (v *versionedHistory) endUnitAsync() {
	ids := slices.Sorted(maps.Keys(v.model.isPrepared))
	if len(ids) == 0 {
		return
	}
	id := rapid.SampledFrom(ids).Draw(v.rt, "unit of work")
	u, prepared := v.units[id], v.model.isPrepared[id]
	var err error
	switch action := rapid.SampledFrom([]string{"commit", "commit", "back out", "prepare"}).Draw(v.rt, "end"); {
	case action == "commit":
		_, err = u.CommitAsync(v.t.Context())
		v.model.endUnit(id, true /* commit */)
	case action == "back out":
		err = u.Backout(v.t.Context())
		v.model.endUnit(id, false /* commit */)
	case !prepared:
		err = u.Prepare(v.t.Context(), []byte{byte(id)})
		v.model.isPrepared[id] = true
	}
	v.must(err)
}

// runUnitAsync puts a message in a new unit of work and commits without a force.
func (v *versionedHistory) runUnitAsync() {
	u, err := v.engine.Begin()
	v.must(err)
	v.units[u.ID()], v.model.isPrepared[u.ID()] = u, false
	name := v.drawQueue()
	body := rapid.StringN(0, 900, 900).Draw(v.rt, "body")
	v.putInUnit(u, name, body)
	v.model.queues[name] = append(v.model.queues[name], modelMessage{body: body, persistent: true, putBy: u.ID()})
	_, err = u.CommitAsync(v.t.Context())
	v.must(err)
	v.model.endUnit(u.ID(), true /* commit */)
}

// stateAt returns the expected state if the log ends at a position.
func (v *versionedHistory) stateAt(end wal.LSN) model {
	state := v.versions[0].state
	for _, ver := range v.versions {
		if ver.end <= end {
			state = ver.state
		}
	}
	return state
}

// If the log is truncated at any byte after its durable part, exactly the units of work
// committed before that byte survive.
func TestLogTruncatedAtAnyByte(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		v := drawVersionedHistory(t, rt)
		status := v.engine.Status()
		durable, last := status.Durable, status.Segment
		v.must(v.engine.Force(t.Context(), 0)) // write the remaining records
		v.crash()
		cut := wal.LSN(rapid.Uint64Range(uint64(durable), uint64(status.End)).Draw(rt, "cut"))
		v.modifyFile(last.Name, func(b []byte) { clear(b[firstRecordOffset+cut-last.Start:]) })
		report, err := v.start()
		if err != nil {
			v.fail("log cut at %s, durable up to %s: start failed: %v", cut, durable, err)
		}
		if report.End > cut || report.End < durable {
			v.fail("log cut at %s, durable up to %s: the log ends at %s, want a position between the two", cut, durable, report.End)
		}
		v.checkRestarted(report, []model{v.stateAt(cut)})
	})
}

// recordLocation is the position of a record in the log and in its file.
type recordLocation struct {
	segment string
	offset  int
	lsn     wal.LSN
	next    wal.LSN // position of the following record
}

func (f *fixture) recordLocations() []recordLocation {
	f.t.Helper()
	r, err := wal.NewReader(wal.FileOpener(f.disk), f.platform.segments, wal.ReadOptions{ID: testLogID})
	f.must(err)
	var all []recordLocation
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		f.must(err)
		name := f.segmentAt(rec.LSN)
		i := slices.IndexFunc(f.platform.segments, func(seg wal.Segment) bool { return seg.Name == name })
		all = append(all, recordLocation{name, firstRecordOffset + int(rec.LSN-f.platform.segments[i].Start), rec.LSN, rec.Next})
	}
}

// A start reports a flipped bit in a durable record with its segment and offset. It also
// reports truncation, except in the last segment after the last checkpoint (see
// TestUndetectableTruncation). Damage before the restart point goes unnoticed, because a
// start does not read that part of the log.
func TestLogDamagedAnywhere(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		v := drawVersionedHistory(t, rt)
		v.must(v.engine.Force(t.Context(), 0))
		restartLSN, durableLSN := v.engine.control.restart.LSN, v.engine.control.durable
		last := v.engine.Status().Segment.Name
		v.crash()
		all := v.recordLocations()
		rec := rapid.SampledFrom(all).Draw(rt, "record")
		size := int(rec.next - rec.lsn)
		// A start cannot notice a truncation at such a record, so the test flips a bit
		// instead.
		truncationUndetectable := rec.lsn < restartLSN || rec.segment == last && rec.lsn >= durableLSN
		if truncationUndetectable || rapid.Bool().Draw(rt, "flipped bit") {
			bit := rapid.IntRange(0, 8*size-1).Draw(rt, "bit")
			v.modifyFile(rec.segment, func(b []byte) { b[rec.offset+bit/8] ^= 1 << (bit % 8) })
		} else {
			cut := rapid.IntRange(0, size-1).Draw(rt, "cut")
			v.modifyFile(rec.segment, func(b []byte) { clear(b[rec.offset+cut:]) })
		}
		report, err := v.start()
		if rec.lsn < restartLSN {
			if err != nil {
				v.fail("corrupted record at %s, before the restart point %s: start failed: %v", rec.lsn, restartLSN, err)
			}
			v.checkRestarted(report, []model{v.model})
			return
		}
		var damaged *LogError
		if !errors.As(err, &damaged) {
			v.fail("corrupted record at %s, restart point %s: start returned %+v, %v; want a LogError", rec.lsn, restartLSN, report, err)
		}
		if damaged.Segment != rec.segment || damaged.Offset != int64(rec.offset) || damaged.At != rec.lsn {
			v.fail("want damage at LSN %s, segment %s, byte %d; got %v", rec.lsn, rec.segment, rec.offset, err)
		}
	})
}

// Truncating the current segment after the last checkpoint silently loses committed units
// of work. The loss is detected only if data written later remains: a record from a later
// force of the log, or a later segment.
func TestUndetectableTruncation(t *testing.T) {
	bodies := []string{"1", "2", "3", "4", "5"}
	// eraseAndStart puts the five messages, crashes, and zeroes their log records from
	// index i on. surviving is the number of records at the end that are left intact. If
	// rotate is set, a new segment is started before the crash. It returns the location
	// of the first erased record and the result of starting the queue manager.
	eraseAndStart := func(i, surviving int, rotate bool) (*fixture, recordLocation, error) {
		f := newFixture(t, 64<<10)
		f.define("A")
		_, err := f.engine.Checkpoint(t.Context())
		f.must(err)
		f.put("A", bodies...) // each put forces the log separately
		if rotate {
			f.must(f.engine.Rotate(t.Context()))
		}
		f.crash()
		all := f.recordLocations()
		all = all[len(all)-len(bodies):]
		lastErased := all[len(all)-1-surviving]
		f.modifyFile(lastErased.segment, func(b []byte) { clear(b[all[i].offset : lastErased.offset+int(lastErased.next-lastErased.lsn)]) })
		_, err = f.start()
		return f, all[i], err
	}
	for i := range bodies {
		f, _, err := eraseAndStart(i, 0 /* surviving */, false /* rotate */)
		f.must(err)
		f.wantMessages("A", bodies[:i]...)
		if _, first, err := eraseAndStart(i, 0 /* surviving */, true /* rotate */); !isLogErrorAt(err, first.lsn) {
			t.Errorf("erased from record %d in a segment that has a successor: got %v, want a LogError at that record", i, err)
		}
		if i == len(bodies)-1 {
			break // there is no later record that could survive
		}
		if _, first, err := eraseAndStart(i, 1 /* surviving */, false /* rotate */); !isLogErrorAt(err, first.lsn) {
			t.Errorf("erased from record %d but kept the last record: got %v, want a LogError at the first erased record", i, err)
		}
	}
}

func isLogErrorAt(err error, at wal.LSN) bool {
	var damaged *LogError
	return errors.As(err, &damaged) && damaged.At == at
}

// A flipped bit in the header of a required segment stops the restart. The test tries
// every 37th bit of the first 512 bytes. It damages one segment at a time, newest first,
// until it reaches one that is older than the restart point; that damage must be
// harmless.
func TestSegmentHeaderDamaged(t *testing.T) {
	for bit := 0; bit < 8*512; bit += 37 {
		f := newMultiSegmentFixture(t)
		restartSegment := f.segmentAt(f.engine.Status().RecoveryPoints.Restart.LSN)
		f.crash()
		for i := len(f.platform.segments) - 1; i >= 0; i-- {
			name := f.platform.segments[i].Name
			flip := func() { f.modifyFile(name, func(b []byte) { b[bit/8] ^= 1 << (bit % 8) }) }
			flip()
			if name < restartSegment {
				_, err := f.start()
				f.must(err)
				break
			}
			var damaged *LogError
			if _, err := f.start(); !errors.As(err, &damaged) || damaged.Segment != name || damaged.Offset != 0 {
				t.Fatalf("bit %d of %s flipped: got %v, want a LogError at offset 0 of that segment", bit, name, err)
			}
			flip() // undo the damage
		}
	}
}
