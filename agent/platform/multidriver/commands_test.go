package multidriver

import (
	"errors"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

func extentAction(kind sdk.Kind, object, name string) sdk.Action {
	return sdk.Action{Kind: kind, QueueManager: "QM.1", Object: object, Segment: recovery.SegmentID{QueueManager: "QM.1", Name: name}}
}

// Commands returns the commands that an operator could run by hand to perform an action.
// It returns none for an archive action: a manual copy would have no manifest, so the
// next plan would report the extent as missing.
func TestCommands(t *testing.T) {
	directoryStore := connect.Store{Kind: "directory"}
	const path = "/var/mqm/log/QM!1/active/S0000127.LOG"
	for name, test := range map[string]struct {
		action sdk.Action
		store  connect.Store
		want   string
	}{
		"delete": {extentAction(sdk.KindDelete, path, "S0000127.LOG"), directoryStore, "CTL rm -- '" + path + "'"},
		"mark-archived": {extentAction(sdk.KindMarkArchived, "S0000127.LOG", "S0000127.LOG"), directoryStore,
			"MQSC SET LOG ARCHIVED(S0000127.LOG)"},
		"archive":                      {extentAction(sdk.KindArchive, path, "S0000127.LOG"), directoryStore, ""},
		"archive to an external store": {extentAction(sdk.KindArchive, path, "S0000127.LOG"), connect.Store{Kind: "external"}, ""},
	} {
		commands, err := (Driver{}).Commands(test.action, false /* unsaved */, test.store)
		var lines []string
		for _, c := range commands {
			lines = append(lines, string(c.Language)+" "+c.Text)
		}
		if got := strings.Join(lines, "\n"); err != nil || got != test.want {
			t.Errorf("%s: %v\ngot  %s\nwant %s", name, err, got, test.want)
		}
	}
}

// Commands fails unless the action names a log extent and, where needed, its clean
// absolute path. RestoreCommands never returns commands, and fails for an external store.
func TestCommandsRejectInvalidActions(t *testing.T) {
	for _, action := range []sdk.Action{
		extentAction(sdk.KindDelete, "S0000127.LOG", "S0000127.LOG"),
		extentAction(sdk.KindDelete, "active/S0000127.LOG", "S0000127.LOG"),
		extentAction(sdk.KindDelete, "/log/S0000128.LOG", "S0000127.LOG"),
		extentAction(sdk.KindDelete, "/log/../x/S0000127.LOG", "S0000127.LOG"),
		extentAction(sdk.KindDelete, "/S0000127.LOG", "S0000127.LOG"),
		extentAction(sdk.KindDelete, "/log\n/S0000127.LOG", "S0000127.LOG"),
		extentAction(sdk.KindDelete, "/log/R0000127.LOG", "R0000127.LOG"),
		extentAction(sdk.KindArchive, "/log/amqhlctl.lfh", "amqhlctl.lfh"),
		extentAction(sdk.KindMarkArchived, "", "R0000127.LOG"), // an R prefix marks an extent that the queue manager keeps for reuse
		extentAction(sdk.KindMarkArchived, "", "S0000127.LOG) X("),
	} {
		if commands, err := (Driver{}).Commands(action, false /* unsaved */, connect.Store{Kind: "directory"}); err == nil || len(commands) > 0 {
			t.Errorf("%s %q: got commands %v, want an error", action.Kind, action.Object, commands)
		}
	}
	for _, test := range []struct {
		name, kind string
		want       error
	}{{"S0000127.LOG", "directory", nil}, {"S0000127.LOG", "external", connect.ErrExternalStore}} {
		id := recovery.SegmentID{QueueManager: "QM.1", Name: test.name}
		if commands, err := (Driver{}).RestoreCommands(id, connect.Store{Kind: test.kind}); !errors.Is(err, test.want) || len(commands) > 0 {
			t.Errorf("RestoreCommands from a %s store: got %v, %v; want no commands and error %v", test.kind, commands, err, test.want)
		}
	}
}

// A control command must name the target exactly once, as -m NAME.
func TestCheckScope(t *testing.T) {
	target := mq.Target{Name: "QM.1", Platform: mq.Multiplatforms}
	for text, inScope := range map[string]bool{
		"rcdmqimg -m QM.1 -t all '*'":          true,
		"rcdmqimg -z -l -m QM.1 -t qlocal A":   true,
		"rcdmqimg -t all '*'":                  false,
		"rcdmqimg -m PAY -t all '*'":           false,
		"rcdmqimg -m qm.1 -t all '*'":          false,
		"rcdmqimg -m QM.1 -m PAY -t all '*'":   false,
		"rcdmqimg -m QM.1 -mPAY -t all '*'":    false,
		"rcdmqimg -m QM.1 -m QM.1 -t all '*'":  false,
		"rcdmqimg -t all '*' -m":               false,
		"rcdmqimg -m QM.1 -t all '*'; rm -r /": false,
	} {
		err := Driver{}.CheckScope(target, "", sdk.Command{Language: mq.CTL, QueueManager: "QM.1", Text: text})
		if (err == nil) != inScope {
			t.Errorf("%s: got error %v, want in scope: %t", text, err, inScope)
		}
	}
	if err := (Driver{}).CheckScope(target, "", sdk.Command{Language: mq.MQSC, QueueManager: "QM.1", Text: "ALTER QMGR DESCR('x')"}); err != nil {
		t.Errorf("an MQSC command is always in scope, but got %v", err)
	}
}
