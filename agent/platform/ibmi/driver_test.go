package ibmi

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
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

// RestoreCommands creates a save file, restores the receiver from it and deletes it. It
// fails for a store that has no valid library or is external.
func TestRestoreCommands(t *testing.T) {
	id := recovery.SegmentID{QueueManager: "ORDERS", Library: "QMORDERS", Name: "AMQA000004"}
	commands, err := (Driver{}).RestoreCommands(id, connect.Store{Kind: "directory", Library: "MQVAULT"})
	if err != nil {
		t.Fatal(err)
	}
	want := []string{"CRTSAVF FILE(MQVAULT/MQHKNK6WOS) TEXT('mqhk: QMORDERS/AMQA000004 of ORDERS')",
		"RSTOBJ OBJ(AMQA000004) SAVLIB(QMORDERS) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(MQVAULT/MQHKNK6WOS)", "DLTF FILE(MQVAULT/MQHKNK6WOS)"}
	if len(commands) != len(want) {
		t.Fatalf("got %d commands, want %d", len(commands), len(want))
	}
	for i, c := range commands {
		if c.Text != want[i] || c.Language != mq.CL || c.QueueManager != "ORDERS" {
			t.Errorf("got  %+v\nwant %s", c, want[i])
		}
	}
	for _, test := range []struct {
		id    recovery.SegmentID
		store connect.Store
		want  error // nil accepts any error
	}{
		{id, connect.Store{Kind: "directory"}, connect.ErrNoLibrary},
		{id, connect.Store{Kind: "external", Library: "MQVAULT"}, connect.ErrExternalStore},
		{id, connect.Store{Kind: "directory", Library: "MQ VAULT"}, nil},
	} {
		if commands, err := (Driver{}).RestoreCommands(test.id, test.store); err == nil || len(commands) > 0 || test.want != nil && !errors.Is(err, test.want) {
			t.Errorf("store %+v: got commands %v, error %v; want no commands and an error", test.store, commands, err)
		}
	}
}
