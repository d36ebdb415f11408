package qmgr

import (
	"bytes"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/internal/fsys"
)

// The table and its file are updated when a channel is defined, and a start completes an
// update that a crash interrupted.
func TestChannelTable(t *testing.T) {
	for _, kind := range logKinds {
		s := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		s.start()
		file := func() []byte {
			content, err := fsys.ReadAll(s.site.Disk, s.m.path("@ipcc/AMQCLCHL.TAB"))
			s.must(err)
			return content
		}
		channel := engine.Ref{Kind: objects.ClientChannel, Name: "TO.QM1"}
		s.must(s.m.DefineObject(s.ctx, channel, map[string]string{"CONNAME": "h(1414)"}))
		if content := file(); !bytes.Contains(content, []byte("TO.QM1")) || !bytes.Contains(content, []byte("CONNAME('h(1414)')")) {
			t.Errorf("%q", content)
		}
		// Bypass the manager to simulate a crash right after the definition.
		s.must(s.m.Engine().Define(s.ctx, engine.Ref{Kind: objects.ClientChannel, Name: "LATE"}, map[string]string{"CONNAME": "late"}))
		s.must(s.m.Crash())
		s.start()
		if content := file(); !bytes.Contains(content, []byte("CONNAME('late')")) {
			t.Errorf("%q", content)
		}
		// The change is logged before the file is written, so it survives a power
		// failure.
		s.must(s.m.DeleteObject(s.ctx, channel, false))
		s.crashDisk.Crash()
		s.reopen()
		s.start()
		o, err := s.m.Object(channelTable)
		if _, found := o.Attributes[channel.Name]; err != nil || o.Damaged || found || o.Attributes["LATE"] != "CONNAME('late')" {
			t.Errorf("%+v, %v", o, err)
		}
	}
}
