package qmgr

import (
	"encoding/binary"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// loggerEvents removes all messages from the logger event queue and returns the
// parameters of each, by parameter ID. A logger event tells monitoring tools which
// extents the queue manager needs. It consists of a header (MQCFH) and string parameters
// (MQCFST); see events.go. The numbers here are IBM's constants. They are written out, so
// that the test does not depend on the constants in events.go.
func (fx *fixture) loggerEvents() []map[uint32]string {
	fx.Helper()
	var events []map[uint32]string
	for {
		msg, err := fx.manager.Get(fx.ctx, loggerEventQueue)
		if Reason(err) == NoMessage {
			return events
		}
		fx.must(err)
		uint32At := func(offset int) uint32 { return binary.LittleEndian.Uint32(msg.Body[offset:]) }
		isLoggerEvent := uint32At(0) == 7 && // Type is MQCFT_EVENT
			uint32At(4) == 36 && // StrucLength, the size of the header
			uint32At(12) == 91 && // Command is MQCMD_LOGGER_EVENT
			uint32At(24) == 1 && // CompCode is MQCC_WARNING
			uint32At(28) == 2411 // Reason is MQRC_LOGGER_STATUS
		if !isLoggerEvent {
			fx.Fatalf("not a logger event: % x", msg.Body[:36])
		}
		fields, offset := map[uint32]string{}, 36
		for range uint32At(32) { // ParameterCount
			// MQCFST fields: Type at 0, StrucLength at 4, Parameter at 8, StringLength at
			// 16 and String at 20.
			if uint32At(offset) != 4 || uint32At(offset+4)%4 != 0 { // the type is MQCFT_STRING, and the length a multiple of 4
				fx.Fatalf("no MQCFST at offset %d: % x", offset, msg.Body)
			}
			fields[uint32At(offset+8)] = string(msg.Body[offset+20 : offset+20+int(uint32At(offset+16))])
			offset += int(uint32At(offset + 4))
		}
		if offset != len(msg.Body) {
			fx.Fatalf("%d trailing bytes after the event", len(msg.Body)-offset)
		}
		events = append(events, fields)
	}
}

// With LOGGEREV(ENABLED), each new extent, media image command and start produces one
// logger event, which names the same extents as the status.
func TestLoggerEvents(t *testing.T) {
	for _, management := range []extents.Management{extents.Manual, extents.Archive} {
		fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, management)})
		fx.start()
		fx.define("FILL")
		fx.must(fx.manager.AdvanceLog(fx.ctx))
		wantNoEvent := func(step string) {
			t.Helper()
			if got := fx.loggerEvents(); len(got) != 0 {
				t.Errorf("%s: unexpected logger events: %v", step, got)
			}
		}
		wantOneEvent := func(step string) {
			t.Helper()
			status := fx.manager.Status()
			want := map[uint32]string{
				2015: "QM1",           // MQCA_Q_MGR_NAME
				3071: status.CurrLog,  // MQCACF_CURRENT_LOG_EXTENT_NAME
				3072: status.RecLog,   // MQCACF_RESTART_LOG_EXTENT_NAME
				3073: status.MediaLog, // MQCACF_MEDIA_LOG_EXTENT_NAME
				3074: status.LogPath,  // MQCACF_LOG_PATH
			}
			got := fx.loggerEvents()
			if len(got) != 1 {
				t.Fatalf("%s: got %d events, want 1", step, len(got))
			}
			// 3208 is MQCACF_ARCHIVE_LOG_EXTENT_NAME, present only with LogManagement=Archive.
			archive, hasArchive := got[0][3208]
			delete(got[0], 3208)
			for id, value := range want {
				if got[0][id] != value {
					t.Errorf("%s: parameter %d is %q, want %q", step, id, got[0][id], value)
				}
			}
			if hasArchive != (management == extents.Archive) || archive != status.Log.Archived || len(got[0]) != len(want) {
				t.Errorf("%s: the event has a wrong archive extent or extra parameters: %v", step, got)
			}
		}
		wantNoEvent("disabled by default")
		alterManager("LOGGEREV", "ENABLED")(fx)
		wantOneEvent("switched on")
		alterManager("DESCR", "x")(fx)
		fx.put("FILL", "x")
		wantNoEvent("no log change")
		fx.must(fx.manager.AdvanceLog(fx.ctx))
		wantOneEvent("a new extent")
		_, err := fx.manager.Image(fx.ctx, Selection{"all", "*"})
		fx.must(err)
		wantOneEvent("media images")
		fx.must(fx.manager.Crash())
		fx.start()
		wantOneEvent("a start")
		fx.advanceLog(1)
		if got := len(fx.loggerEvents()); got == 0 {
			t.Error("no event while messages fill an extent")
		}
		alterManager("LOGGEREV", "DISABLED")(fx)
		fx.must(fx.manager.AdvanceLog(fx.ctx))
		wantNoEvent("switched off")
	}
}

// Applications are unaffected when an event cannot be put, because the event queue is
// disabled, full or deleted. Persistent events survive a crash. A circular log has no
// logger events.
func TestLoggerEventQueueUnavailable(t *testing.T) {
	fx := newMemoryFixture(t, Spec{Log: smallLog(extents.Linear, extents.Manual)})
	fx.start()
	alterManager("LOGGEREV", "ENABLED")(fx)
	fx.loggerEvents() // discard the event that enabling caused
	alterEventQueue := func(attributes ...string) {
		fx.must(fx.manager.AlterObject(fx.ctx, queueRef(loggerEventQueue), withAttributes(nil, attributes...)))
	}
	alterEventQueue("PUT", "DISABLED")
	fx.must(fx.manager.AdvanceLog(fx.ctx))
	alterEventQueue("MAXDEPTH", "0")
	fx.must(fx.manager.AdvanceLog(fx.ctx))
	alterEventQueue("DEFPSIST", "YES")
	fx.must(fx.manager.AdvanceLog(fx.ctx))
	fx.must(fx.manager.DeleteObject(fx.ctx, queueRef("SYSTEM.ADMIN.QMGR.EVENT"), withPurge))
	fx.must(fx.manager.Crash())
	fx.start()
	if got := fx.loggerEvents(); len(got) != 2 { // one for the last extent, one for the start
		t.Errorf("got %d events, want 2", len(got))
	}
	fx.must(fx.manager.DeleteObject(fx.ctx, queueRef(loggerEventQueue), withPurge))
	fx.must(fx.manager.AdvanceLog(fx.ctx))
	circular := newMemoryFixture(t, Spec{Log: smallLog(extents.Circular, "")})
	circular.start()
	alterManager("LOGGEREV", "ENABLED")(circular)
	if got := circular.loggerEvents(); got != nil {
		t.Errorf("got logger events %v, want none for a circular log", got)
	}
}
