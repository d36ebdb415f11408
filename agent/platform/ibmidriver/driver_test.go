package ibmidriver

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/store"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/ibmi"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Commands returns the CL commands for deleting a receiver, or for archiving it through a
// save file. A store that cannot use save files gets no commands.
func TestCommands(t *testing.T) {
	id := recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA000004"}
	stores := map[string]connect.Store{"vault": {Kind: "directory", Library: "MQVAULT"}, "disk": {Kind: "directory"},
		"program": {Kind: "command", Library: "MQVAULT"}, "external": {Kind: "external", Library: "MQVAULT"}}
	// The save file name must not change: later versions of mqhk use it to find save
	// files that an interrupted run left behind.
	saveCommands := "CRTSAVF FILE(MQVAULT/MQHKNK6WOS) TEXT('mqhk: QMORDERS/AMQA000004 of ORDERS')\n" +
		"SAVOBJ OBJ(AMQA000004) LIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(MQVAULT/MQHKNK6WOS) STG(*KEEP) UPDHST(*NO)"
	tests := []struct {
		name    string
		action  sdk.Action
		unsaved bool
		want    string
	}{
		{"delete a saved receiver", sdk.Action{Kind: sdk.KindDelete, Segment: id}, false, "DLTJRNRCV JRNRCV(QMORDERS/AMQA000004) DLTOPT(*NONE)"},
		{"delete an unsaved receiver", sdk.Action{Kind: sdk.KindDelete, Segment: id}, true, "DLTJRNRCV JRNRCV(QMORDERS/AMQA000004) DLTOPT(*IGNINQMSG)"},
		{"archive to a save file store", sdk.Action{Kind: sdk.KindArchive, Segment: id, Store: "vault"}, false,
			saveCommands},
		{"archive to a store without a library", sdk.Action{Kind: sdk.KindArchive, Segment: id, Store: "disk"}, false, ""},
		{"archive to a command store with a library", sdk.Action{Kind: sdk.KindArchive, Segment: id, Store: "program"}, false,
			saveCommands},
		{"archive to an external store", sdk.Action{Kind: sdk.KindArchive, Segment: id, Store: "external"}, false, ""},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			commands, err := (Driver{}).Commands(test.action, test.unsaved, stores[test.action.Store])
			if err != nil {
				t.Fatal(err)
			}
			var lines []string
			for _, c := range commands {
				lines = append(lines, c.Text)
			}
			if got := strings.Join(lines, "\n"); got != test.want {
				t.Errorf("got  %s\nwant %s", got, test.want)
			}
		})
	}
	bad := sdk.Action{Kind: sdk.KindDelete, Segment: recovery.SegmentID{Library: "QM) DLTLIB(X", Name: "AMQA000004"}}
	if _, err := (Driver{}).Commands(bad, false, connect.Store{}); err == nil {
		t.Error("an invalid library name was accepted")
	}
}

func TestBackupStart(t *testing.T) {
	var inventory recovery.Inventory
	for n := range 3 {
		inventory.Segments = append(inventory.Segments, recovery.Segment{ID: receiverID("ORDERS", n+1), From: recovery.Position(n + 1)})
	}
	for oldest := range 3 {
		inventory.Required = []recovery.RequiredRange{{Kind: recovery.Restart, From: 3}, {Kind: recovery.Media, From: 3}, {Kind: recovery.Published, From: 3}}
		inventory.Required[oldest].From = 2
		if got, _, err := (Driver{}).backupStart(inventory); got != "QMORDERS/AMQA000002" {
			t.Errorf("%v: got %q, %v", inventory.Required, got, err)
		}
	}
	for _, unusable := range []recovery.RequiredRange{{Kind: recovery.Restart, From: 2}, {Kind: recovery.Media, From: 2}, {Kind: recovery.Published, From: 0}} {
		inventory.Required = []recovery.RequiredRange{unusable}
		if got, _, err := (Driver{}).backupStart(inventory); err == nil {
			t.Errorf("only %v: got %q", unusable, got)
		}
	}
}

// laterHistory remembers a restart point that the journal has not reached.
type laterHistory struct{ mq.Querier }

func (h laterHistory) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	if q.Language == mq.History {
		return mq.Response{Body: []byte("AT,KIND,LIBRARY,SEGMENT,POSITION\n2026-03-10T06:00:00Z,restart,QMORDERS,AMQA000009,2026-03-11 00.00.00\n")}, nil
	}
	return h.Querier.Query(ctx, q)
}

func TestSnapshotIdentifiesReceivers(t *testing.T) {
	fx := newFixture(t, "ORDERS")
	fx.withEstate(func(e *sim.Estate) {
		fx.runCL(e, "ORDERS", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(ORDERS) DSPJRNDTA(*YES)")
		snapshot, err := Driver{}.Observe(t.Context(), e, fx.target("ORDERS"), platform.Retention{})
		fx.must(err)
		state, err := ibmi.ReadJournal(t.Context(), e, fx.target("ORDERS"))
		fx.must(err)
		r := state.Receivers[1]
		want := store.Metadata{Opened: r.Attach.String(), Closed: r.Detach.String(), First: fmt.Sprint(r.First), Last: fmt.Sprint(r.Last), Incarnation: state.Inventory.Incarnation}
		info := snapshot.Info(r.ID)
		if diff := cmp.Diff(want, info.Metadata); diff != "" || snapshot.MinReserve != 2 || snapshot.MaxReserve != 10 {
			t.Errorf("reserve %d to %d, metadata %s", snapshot.MinReserve, snapshot.MaxReserve, diff)
		}
		if after, err := (Driver{}).Observe(t.Context(), laterHistory{e}, fx.target("ORDERS"), platform.Retention{}); snapshot.Reverted || !after.Reverted {
			t.Errorf("reverted %t, then %t, %v", snapshot.Reverted, after.Reverted, err)
		}
		if info.CopiedBy(recovery.Copy{Segment: r.ID, Opened: "2020-01-01 00:00:00", Closed: want.Closed}) {
			t.Error("an older receiver of the same name counts as a copy")
		}
	})
}
