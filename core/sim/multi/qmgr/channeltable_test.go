package qmgr

import (
	"bytes"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/objects"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Defining a client-connection channel updates the client channel definition table and its
// file. If a crash interrupts the update, the next start completes it.
func TestChannelTable(t *testing.T) {
	for _, kind := range logKinds {
		fx := newMemoryFixture(t, Spec{Log: smallLog(kind, extents.Manual)})
		fx.start()
		readTable := func() []byte {
			content, err := fsys.ReadAll(fx.site.Disk, fx.manager.path("@ipcc/AMQCLCHL.TAB"))
			fx.must(err)
			return content
		}
		channel := engine.Ref{Kind: objects.ClientChannel, Name: "TO.QM1"}
		fx.must(fx.manager.DefineObject(fx.ctx, channel, map[string]string{"CONNAME": "h(1414)"}))
		if content := readTable(); !bytes.Contains(content, []byte("TO.QM1")) || !bytes.Contains(content, []byte("CONNAME('h(1414)')")) {
			t.Errorf("channel table = %q, want an entry for TO.QM1", content)
		}
		// Define the channel directly in the engine, so that the table is not updated.
		// This simulates a crash right after the definition.
		fx.must(fx.manager.Engine().Define(fx.ctx, engine.Ref{Kind: objects.ClientChannel, Name: "LATE"}, map[string]string{"CONNAME": "late"}))
		fx.must(fx.manager.Crash())
		fx.start()
		if content := readTable(); !bytes.Contains(content, []byte("CONNAME('late')")) {
			t.Errorf("channel table after the crash = %q, want an entry for LATE", content)
		}
		// The change is logged before the file is written, so it survives a power
		// failure.
		fx.must(fx.manager.DeleteObject(fx.ctx, channel, noPurge))
		fx.crashDisk.Crash()
		fx.reopen()
		fx.start()
		table, err := fx.manager.Object(channelTable)
		if _, found := table.Attributes[channel.Name]; err != nil || table.Damaged || found || table.Attributes["LATE"] != "CONNAME('late')" {
			t.Errorf("channel table = %+v (error %v), want an undamaged table with LATE and without TO.QM1", table, err)
		}
	}
}
