package engine

import (
	"errors"
	"io"
	"maps"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/wal"
	"pgregory.net/rapid"
)

// recordsOffset is the offset of the first record in a segment; see "File format" in
// package wal.
const recordsOffset = 8192

// version is the expected state if the log ends at a position.
type version struct {
	end   wal.LSN
	state model
}

// versionedHistory is a history with few forces that records the expected state after
// each step.
type versionedHistory struct {
	*history

	all []version
}

// drawVersionedHistory runs a random history whose last steps may not be durable.
func drawVersionedHistory(t *testing.T, rt *rapid.T) *versionedHistory {
	v := &versionedHistory{history: newHistory(t, rt)}
	v.recordVersion()
	steps := map[string]func(){
		"put": v.put, "get": v.get, "end": v.endUnitAsync,
		"checkpoint": func() { _, err := v.e.Checkpoint(t.Context()); v.must(err) },
		"force":      func() { v.must(v.e.Force(t.Context(), 0)) },
		"rotate":     func() { v.must(v.e.Rotate(t.Context())) },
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
	v.all = append(v.all, version{v.e.Status().End, v.model.clone()})
}

// endUnitAsync ends or prepares a random unit of work, committing without a force.
func (v *versionedHistory) endUnitAsync() {
	ids := slices.Sorted(maps.Keys(v.model.units))
	if len(ids) == 0 {
		return
	}
	id := rapid.SampledFrom(ids).Draw(v.rt, "unit of work")
	u, prepared := v.units[id], v.model.units[id]
	var err error
	switch action := rapid.SampledFrom([]string{"commit", "commit", "back out", "prepare"}).Draw(v.rt, "end"); {
	case action == "commit":
		_, err = u.CommitLater(v.t.Context())
		v.model.end(id, true)
	case action == "back out":
		err = u.Backout(v.t.Context())
		v.model.end(id, false)
	case !prepared:
		err = u.Prepare(v.t.Context(), []byte{byte(id)})
		v.model.units[id] = true
	}
	v.must(err)
}

// runUnitAsync puts a message in a new unit of work and commits without a force.
func (v *versionedHistory) runUnitAsync() {
	u, err := v.e.Begin()
	v.must(err)
	v.units[u.ID()], v.model.units[u.ID()] = u, false
	name := v.drawQueue()
	body := rapid.StringN(0, 900, 900).Draw(v.rt, "body")
	v.unitPut(u, name, body)
	v.model.queues[name] = append(v.model.queues[name], modelMessage{body: body, persistent: true, put: u.ID()})
	_, err = u.CommitLater(v.t.Context())
	v.must(err)
	v.model.end(u.ID(), true)
}

// at returns the expected state if the log ends at a position.
func (v *versionedHistory) at(end wal.LSN) model {
	state := v.all[0].state
	for _, ver := range v.all {
		if ver.end <= end {
			state = ver.state
		}
	}
	return state
}

func (s *fixture) modifyFile(name string, modify func([]byte)) {
	s.t.Helper()
	b, err := s.disk.Contents(name)
	s.must(err)
	modify(b)
	s.disk.Put(name, b)
}

// If the log is truncated at any byte after the last acknowledged force, exactly the
// units of work committed before that byte survive.
func TestLogTruncatedAtAnyByte(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		v := drawVersionedHistory(t, rt)
		status := v.e.Status()
		acked, last := status.Durable, status.Segment
		v.must(v.e.Force(t.Context(), 0)) // write the remaining records
		v.crash()
		cut := wal.LSN(rapid.Uint64Range(uint64(acked), uint64(status.End)).Draw(rt, "cut"))
		v.modifyFile(last.Name, func(b []byte) { clear(b[recordsOffset+cut-last.Start:]) })
		report, err := v.start()
		if err != nil {
			v.fail("cut at %s, acknowledged up to %s: %v", cut, acked, err)
		}
		if report.End > cut || report.End < acked {
			v.fail("cut at %s, acknowledged up to %s: the log ends at %s", cut, acked, report.End)
		}
		v.checkRestarted(report, []model{v.at(cut)})
	})
}

// recordLocation is the position of a record in the log and in its file.
type recordLocation struct {
	segment string
	offset  int
	at      wal.LSN
	next    wal.LSN
}

func (s *fixture) recordLocations() []recordLocation {
	s.t.Helper()
	r, err := wal.NewReader(wal.From(s.disk), s.platform.segments, wal.ReadOptions{ID: testID})
	s.must(err)
	var all []recordLocation
	for {
		rec, err := r.Next()
		if errors.Is(err, io.EOF) {
			return all
		}
		s.must(err)
		name := s.segmentAt(rec.LSN)
		i := slices.IndexFunc(s.platform.segments, func(seg wal.Segment) bool { return seg.Name == name })
		all = append(all, recordLocation{name, recordsOffset + int(rec.LSN-s.platform.segments[i].Start), rec.LSN, rec.Next})
	}
}

// A flipped bit in a forced record is reported with its segment and offset. So is
// truncation before the checkpoint's durable position or in a segment other than the
// last. Damage before the restart point goes unnoticed.
func TestLogDamagedAnywhere(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		v := drawVersionedHistory(t, rt)
		v.must(v.e.Force(t.Context(), 0))
		mark, known := v.e.control.restart.LSN, v.e.control.durable
		last := v.e.Status().Segment.Name
		v.crash()
		all := v.recordLocations()
		rec := rapid.SampledFrom(all).Draw(rt, "record")
		size := int(rec.next - rec.at)
		truncationUndetectable := rec.at < mark || rec.segment == last && rec.at >= known
		if truncationUndetectable || rapid.Bool().Draw(rt, "flipped bit") {
			bit := rapid.IntRange(0, 8*size-1).Draw(rt, "bit")
			v.modifyFile(rec.segment, func(b []byte) { b[rec.offset+bit/8] ^= 1 << (bit % 8) })
		} else {
			cut := rapid.IntRange(0, size-1).Draw(rt, "cut")
			v.modifyFile(rec.segment, func(b []byte) { clear(b[rec.offset+cut:]) })
		}
		report, err := v.start()
		if rec.at < mark {
			if err != nil {
				v.fail("record at %s is wrong, the restart point is %s: %v", rec.at, mark, err)
			}
			v.checkRestarted(report, []model{v.model})
			return
		}
		var damaged *LogError
		if !errors.As(err, &damaged) {
			v.fail("record at %s is wrong, the restart point is %s: %+v, %v", rec.at, mark, report, err)
		}
		if damaged.Segment != rec.segment || damaged.Offset != int64(rec.offset) || damaged.At != rec.at {
			v.fail("record at %s, segment %s, byte %d is wrong: %v", rec.at, rec.segment, rec.offset, err)
		}
	})
}

// Truncating the current segment after the last checkpoint silently loses acknowledged
// units of work. It is detected only if a record of a later force or a later segment
// remains.
func TestUndetectableTruncation(t *testing.T) {
	bodies := []string{"1", "2", "3", "4", "5"}
	cut := func(i, surviving int, rotate bool) (*fixture, recordLocation, error) {
		s := newFixture(t, 64<<10)
		s.define("A")
		_, err := s.e.Checkpoint(t.Context())
		s.must(err)
		s.put("A", bodies...) // a force for each
		if rotate {
			s.must(s.e.Rotate(t.Context()))
		}
		s.crash()
		all := s.recordLocations()
		all = all[len(all)-len(bodies):]
		end := all[len(all)-1-surviving]
		s.modifyFile(end.segment, func(b []byte) { clear(b[all[i].offset : end.offset+int(end.next-end.at)]) })
		_, err = s.start()
		return s, all[i], err
	}
	for i := range bodies {
		s, _, err := cut(i, 0, false)
		s.must(err)
		s.wantMessages("A", bodies[:i]...)
		if _, first, err := cut(i, 0, true); !damagedAt(err, first.at) {
			t.Errorf("cut from record %d in a segment that has a successor: %v", i, err)
		}
		if i == len(bodies)-1 {
			break // no later force exists
		}
		if _, first, err := cut(i, 1, false); !damagedAt(err, first.at) {
			t.Errorf("cut from record %d up to the last: %v", i, err)
		}
	}
}

func damagedAt(err error, at wal.LSN) bool {
	var damaged *LogError
	return errors.As(err, &damaged) && damaged.At == at
}

// A flipped bit in the header of a required segment stops the restart.
func TestSegmentHeaderDamaged(t *testing.T) {
	for bit := 0; bit < 8*512; bit += 37 {
		s := newMultiSegmentFixture(t)
		mark := s.segmentAt(s.e.Status().Marks.Restart.LSN)
		s.crash()
		for i := len(s.platform.segments) - 1; i >= 0; i-- {
			name := s.platform.segments[i].Name
			flip := func() { s.modifyFile(name, func(b []byte) { b[bit/8] ^= 1 << (bit % 8) }) }
			flip()
			if name < mark {
				_, err := s.start()
				s.must(err)
				break
			}
			var damaged *LogError
			if _, err := s.start(); !errors.As(err, &damaged) || damaged.Segment != name || damaged.Offset != 0 {
				t.Fatalf("bit %d of %s: %v", bit, name, err)
			}
			flip()
		}
	}
}
