package dmpmqlog

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
	"github.com/mqhk/mqhk/core/sim/multi/qmgr"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/fsys/crashtest"
	"github.com/mqhk/mqhk/internal/testutil/xarm"
)

// In the log of a complete simulated queue manager, the records for start, stop and a
// two-phase (XA) commit with a database are printed with IBM's names, not the engine's.
func TestQueueManagerLog(t *testing.T) {
	ctx := t.Context()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	disk := crashtest.New()
	now := time.Date(2026, 7, 14, 22, 0, 0, 0, time.UTC)
	manager, err := qmgr.Create(ctx, qmgr.Site{Disk: disk, Now: func() time.Time { now = now.Add(time.Millisecond); return now }}, qmgr.Spec{
		Name:      "QM1",
		Log:       extents.Settings{Kind: extents.Linear, Management: extents.Manual, Primary: 3, Secondary: 2, FilePages: 64},
		Resources: []qmgr.Resource{{Name: "BANK", SwitchFile: "bank.so", OpenString: "open", CloseString: "close"}},
	})
	must(err)
	_, err = manager.Start(ctx)
	must(err)
	must(manager.Define(ctx, "Q"))
	bank, err := xarm.Open(disk, "bank.json", "BANK")
	must(err)
	must(manager.Connect(ctx, bank))
	unit, err := manager.BeginGlobal(ctx, "PAY", "BANK")
	must(err)
	_, err = unit.Put(ctx, "Q", engine.Message{Persistent: true, Body: []byte("10")})
	must(err)
	must(bank.Add(unit.XID(), "A", 10))
	must(unit.Commit(ctx))
	must(manager.End(ctx, qmgr.EndOptions{Immediate: true}))
	extentLog, err := extents.Open(fsys.ReadOnly(disk), manager.LogDir(), manager.LogSettings())
	must(err)
	restart, _ := extentLog.RecoveryPoints()
	log := Source{Segments: extentLog.Segments(), Open: extentLog.Open, Head: restart}
	_, records := parseDump(t, mustDump(t, log, Options{Extent: "0"}))
	found := map[string][]dumpedRecord{}
	objects := 0
	for _, record := range records {
		found[record.kind] = append(found[record.kind], record)
		if record.kind == "Create Object" {
			objects++
		}
	}
	for kind, want := range map[string]map[string]string{
		"Start Queue Manager":      {"StartDate": "20260714"},
		"Stop Queue Manager":       {"StopDate": "20260714", "ForceFlag": "Immediate"},
		"Transaction Participants": {"RMName": "BANK", "RMID": "1", "SwitchFile": "bank.so", "XAOpenString": "open", "XACloseString": "close"},
		"Transaction Prepared":     {"RMID": "0 1"},
		"Transaction Forget":       {},
		"Prepare Transaction":      {},
	} {
		all := found[kind]
		if len(all) == 0 {
			t.Errorf("the dump has no %s record", kind)
			continue
		}
		last := all[len(all)-1]
		for name, value := range want {
			if got := strings.Join(last.fields[name], " "); got != value {
				t.Errorf("%s: %s is %q, want %q", kind, name, got, value)
			}
		}
		if xtranid := last.field(t, "XTranid"); kind == "Transaction Prepared" && !strings.HasPrefix(xtranid, "TranType: XA") {
			t.Errorf("%s: XTranid is %q, want an XA transaction", kind, xtranid)
		}
	}
	if objects < 20 {
		t.Errorf("only %d objects created, want the SYSTEM objects too", objects)
	}
	for _, kind := range []string{"Note", "Keep", "Drop"} {
		if len(found[kind]) > 0 {
			t.Errorf("record has the engine's type name instead of IBM's: %s", found[kind][0].text)
		}
	}
}
