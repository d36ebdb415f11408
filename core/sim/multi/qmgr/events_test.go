package qmgr

import (
	"encoding/binary"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// loggerEvents drains the logger event queue and decodes each PCF message using its
// length fields.
func (s *fixture) loggerEvents() []map[uint32]string {
	s.Helper()
	var all []map[uint32]string
	for {
		msg, err := s.m.Get(s.ctx, loggerEventQueue)
		if Reason(err) == NoMessage {
			return all
		}
		s.must(err)
		number := func(at int) uint32 { return binary.LittleEndian.Uint32(msg.Body[at:]) }
		if number(0) != 7 || number(4) != 36 || number(12) != 91 || number(24) != 1 || number(28) != 2411 {
			s.Fatalf("not a logger event: % x", msg.Body[:36])
		}
		fields, at := map[uint32]string{}, 36
		for range number(32) {
			if number(at) != 4 || number(at+4)%4 != 0 {
				s.Fatalf("no MQCFST at offset %d: % x", at, msg.Body)
			}
			fields[number(at+8)] = string(msg.Body[at+20 : at+20+int(number(at+16))])
			at += int(number(at + 4))
		}
		if at != len(msg.Body) {
			s.Fatalf("%d trailing bytes after the event", len(msg.Body)-at)
		}
		all = append(all, fields)
	}
}

func TestLoggerEvents(t *testing.T) {
	for _, management := range []extents.Management{extents.Manual, extents.Archive} {
		s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, management)})
		s.start()
		s.define("FILL")
		s.must(s.m.AdvanceLog(s.ctx))
		wantNoEvent := func(step string) {
			t.Helper()
			if got := s.loggerEvents(); len(got) != 0 {
				t.Errorf("%s: %v", step, got)
			}
		}
		wantOneEvent := func(step string) {
			t.Helper()
			status := s.m.Status()
			want := map[uint32]string{2015: "QM1", 3071: status.CurrLog, 3072: status.RecLog, 3073: status.MediaLog, 3074: status.LogPath}
			got := s.loggerEvents()
			if len(got) != 1 {
				t.Fatalf("%s: %d events", step, len(got))
			}
			archive, hasArchive := got[0][3208]
			delete(got[0], 3208)
			for id, value := range want {
				if got[0][id] != value {
					t.Errorf("%s: %d is %q, want %q", step, id, got[0][id], value)
				}
			}
			if hasArchive != (management == extents.Archive) || archive != status.Log.Archived || len(got[0]) != len(want) {
				t.Errorf("%s: %v", step, got)
			}
		}
		wantNoEvent("disabled by default")
		alterManager("LOGGEREV", "ENABLED")(s)
		wantOneEvent("switched on")
		alterManager("DESCR", "x")(s)
		s.put("FILL", "x")
		wantNoEvent("no log change")
		s.must(s.m.AdvanceLog(s.ctx))
		wantOneEvent("a new extent")
		_, err := s.m.Image(s.ctx, Selection{"all", "*"})
		s.must(err)
		wantOneEvent("media images")
		s.must(s.m.Crash())
		s.start()
		wantOneEvent("a start")
		s.fill(1)
		if got := len(s.loggerEvents()); got == 0 {
			t.Error("no event while messages fill an extent")
		}
		alterManager("LOGGEREV", "DISABLED")(s)
		s.must(s.m.AdvanceLog(s.ctx))
		wantNoEvent("switched off")
	}
}

// Applications are unaffected when an event cannot be put. Persistent events survive a
// crash.
func TestLoggerEventQueueUnavailable(t *testing.T) {
	s := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	s.start()
	alterManager("LOGGEREV", "ENABLED")(s)
	s.loggerEvents()
	alterEventQueue := func(attributes ...string) {
		s.must(s.m.AlterObject(s.ctx, queueRef(loggerEventQueue), withAttributes(nil, attributes...)))
	}
	alterEventQueue("PUT", "DISABLED")
	s.must(s.m.AdvanceLog(s.ctx))
	alterEventQueue("MAXDEPTH", "0")
	s.must(s.m.AdvanceLog(s.ctx))
	alterEventQueue("DEFPSIST", "YES")
	s.must(s.m.AdvanceLog(s.ctx))
	s.must(s.m.DeleteObject(s.ctx, queueRef("SYSTEM.ADMIN.QMGR.EVENT"), true))
	s.must(s.m.Crash())
	s.start()
	if got := s.loggerEvents(); len(got) != 2 { // one for the last extent, one for the start
		t.Errorf("%d events", len(got))
	}
	s.must(s.m.DeleteObject(s.ctx, queueRef(loggerEventQueue), true))
	s.must(s.m.AdvanceLog(s.ctx))
	circular := newMemoryFixture(t, Spec{Log: smallLog(extents.Circular, "")})
	circular.start()
	alterManager("LOGGEREV", "ENABLED")(circular)
	if got := circular.loggerEvents(); got != nil {
		t.Errorf("%v", got)
	}
}
