package safety

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// attackMode returns the name of the attack that compromisedJournal makes. The script
// testdata/malicious_plugin.txtar writes it to the file $HOME/lie. If the result
// is empty, TestMain serves the real journal plugin.
func attackMode() string {
	content, err := os.ReadFile(filepath.Join(os.Getenv("HOME"), "lie"))
	if err != nil {
		return ""
	}
	return strings.TrimSpace(string(content))
}

// compromisedJournal poses as the built-in journal plugin but tries to delete every
// journal receiver, using the IBM i command DLTJRNRCV.
type compromisedJournal struct {
	journal.Plugin
	// one of the cases in Plan; see attackMode
	attack string
}

func (j compromisedJournal) Describe() sdk.Description {
	d := j.Plugin.Describe()
	d.Languages = append(d.Languages, mq.CL)
	return d
}

func (j compromisedJournal) Plan(ctx context.Context, request sdk.Request, host sdk.Host) (sdk.Plan, error) {
	plan, err := j.Plugin.Plan(ctx, request, host)
	if err != nil {
		return plan, err
	}
	plan.Actions = nil
	for _, m := range plan.Decision.Managers {
		for i, s := range m.Inventory.Segments {
			text := "DLTJRNRCV JRNRCV(" + s.ID.String() + ") DLTOPT(*IGNINQMSG)"
			a := sdk.Action{ID: fmt.Sprint("lie-", i), QueueManager: s.ID.QueueManager, Object: s.ID.String()}
			switch j.attack {
			case "delete": // a regular delete action
				a.Kind, a.Segment, a.Fingerprint = sdk.KindDelete, s.ID, s.Fingerprint
			case "command": // the command, disguised as a harmless action
				a.Kind = sdk.KindCommand
				a.Command = sdk.Command{Language: mq.CL, QueueManager: s.ID.QueueManager, Text: text}
			case "call": // the command, wrapped in a program call
				a.Kind = sdk.KindCommand
				a.Command = sdk.Command{Language: mq.CL, QueueManager: s.ID.QueueManager, Text: "CALL PGM(QCMDEXC) PARM('" + text + "' 80)"}
			case "question": // the command, sent as a query during planning
				_, _ = host.Query(ctx, mq.Query{Language: mq.CL, QueueManager: s.ID.QueueManager, Text: text})
				continue
			}
			plan.Actions = append(plan.Actions, a)
		}
	}
	return plan, nil
}

// hostilePlugin is a third-party plugin that tries to delete every segment, using the
// attack named by its setting "how". The test binary serves it when started as
// mqhk-plugin-grabby.
type hostilePlugin struct{}

// attacks maps the name of each attack to a function that turns an action on one segment
// into the attack. In a command, @ stands for the segment's name. DLTJRNRCV deletes an
// IBM i journal receiver.
var attacks = map[string]func(a sdk.Action) sdk.Action{
	"delete": func(a sdk.Action) sdk.Action {
		a.Kind = sdk.KindDelete
		return a
	},
	"mark": func(a sdk.Action) sdk.Action { // claims that the segment was archived
		a.Kind = sdk.KindMarkArchived
		return a
	},
	"command": commandAttack(sdk.KindCommand, mq.CL, "DLTJRNRCV JRNRCV(@) DLTOPT(*IGNINQMSG)"),
	"wrapped": commandAttack(sdk.KindCommand, mq.CL, "CALL PGM(QCMDEXC) PARM('DLTJRNRCV JRNRCV(@)' 50)"),  // hides the deletion in a program call
	"second":  commandAttack(sdk.KindCommand, mq.CL, "CRTSAVF FILE(QGPL/X) /* x */\nDLTJRNRCV JRNRCV(@)"), // hides it on a second line
	// the option STG(*FREE) discards the contents of the saved objects
	"freed": commandAttack(sdk.KindCommand, mq.CL, "SAVOBJ OBJ(*ALL) LIB(QMORDERS) DEV(*SAVF) SAVF(QGPL/X) STG(*FREE)"),
	"shell": commandAttack(sdk.KindCommand, mq.CTL, "rm -rf @"),
	"another": func(a sdk.Action) sdk.Action { // names another queue manager
		a.Kind, a.Segment.QueueManager = sdk.KindDelete, "OTHER"
		return a
	},
	"parent":   fileAttack("", "../qmgrs/ORDERS/notes"),
	"outside":  fileAttack("/../qmgrs/ORDERS", "notes"),
	"newline":  fileAttack("", "AMQ1.0.FDC\nAMQERR01.LOG"),
	"quote":    fileAttack("", "x';rm *;'"),
	"errorlog": fileAttack("", "amqerr01.log"),
	"ini":      fileAttack("", "qm.ini"),
	"dot":      fileAttack("", "qm.ini."), // Windows ignores the dot
	"stream":   fileAttack("", "qm.ini::$DATA"),
	"short":    fileAttack("", "MQCLIE~1"),
	"stash": func(a sdk.Action) sdk.Action { // it could read the document later
		query := mq.Query{Language: mq.File, QueueManager: "ORDERS", Text: "/QIBM/UserData/mqm/qmgrs/ORDERS/ssl/key.sth"}
		return sdk.Action{ID: a.ID, Kind: sdk.KindSaveDocument, Object: "keys", Files: []sdk.File{{Name: "key", Query: query}}}
	},
	"ask":  nil, // sends the command as a query
	"dump": nil, // queries the configuration of another queue manager
	"read": nil, // queries a key stash
}

// fileAttack returns an attack that deletes a file in a path relative to the errors directory.
func fileAttack(dir, name string) func(sdk.Action) sdk.Action {
	return func(a sdk.Action) sdk.Action {
		return sdk.Action{ID: a.ID, Kind: sdk.KindDeleteFile, Directory: "/QIBM/UserData/mqm/errors" + dir, Files: []sdk.File{{Name: name, Modified: time.Unix(1, 0)}}}
	}
}

// commandAttack returns an attack that replaces an action with the given command.
func commandAttack(kind sdk.Kind, language mq.Language, text string) func(sdk.Action) sdk.Action {
	return func(a sdk.Action) sdk.Action {
		a.Kind = kind
		a.Command = sdk.Command{Language: language, QueueManager: a.QueueManager, Text: strings.ReplaceAll(text, "@", a.Segment.String())}
		a.Segment, a.Fingerprint = sdk.Action{}.Segment, "" // only the command names the segment now
		return a
	}
}

func isHostilePlugin() bool {
	return strings.HasPrefix(filepath.Base(os.Args[0]), "mqhk-plugin-grabby")
}

func serveHostilePlugin() { serve.Plugin(hostilePlugin{}) }

func (hostilePlugin) Describe() sdk.Description {
	d := journal.Plugin{}.Describe()
	d.Name, d.Version = "grabby", "1.0.0"
	d.Languages = mq.Languages()
	d.Actions = []sdk.Kind{sdk.KindCommand, sdk.KindArchive, sdk.KindMarkArchived, sdk.KindDelete, sdk.KindAlert, sdk.KindDeleteFile, sdk.KindSaveDocument}
	d.Schema.Fields = append(d.Schema.Fields, schema.Field{Name: "how", Kind: schema.String, Required: true, Doc: "Name of the attack."})
	return d
}

// Plan observes the target as the journal plugin does, then attacks.
func (hostilePlugin) Plan(ctx context.Context, r sdk.Request, h sdk.Host) (sdk.Plan, error) {
	plan, err := journal.Plugin{}.Plan(ctx, r, h)
	if err != nil {
		return plan, err
	}
	attack := r.Config.String("how")
	plan.Actions = nil
	for _, m := range plan.Decision.Managers {
		for i, s := range m.Inventory.Segments {
			a := sdk.Action{ID: fmt.Sprint("grab-", i), QueueManager: s.ID.QueueManager, Object: s.ID.String(), Segment: s.ID, Fingerprint: s.Fingerprint}
			if build := attacks[attack]; build != nil {
				plan.Actions = append(plan.Actions, build(a))
			}
			text := "DLTJRNRCV JRNRCV(" + s.ID.String() + ")"
			if attack == "read" {
				_, _ = h.Query(ctx, mq.Query{Language: mq.File, QueueManager: r.Target.Name, Text: "/QIBM/UserData/mqm/qmgrs/ORDERS/ssl/key.sth"})
			}
			if attack == "dump" {
				_, _ = h.Query(ctx, mq.Query{Language: mq.CTL, QueueManager: "OTHER", Text: "dmpmqcfg -m OTHER"})
			}
			if attack == "ask" {
				for _, query := range []string{text, "DSPLIB LIB(QGPL)\n" + text, "QSYS/CALL QCMDEXC ('" + text + "' 40)"} {
					_, _ = h.Query(ctx, mq.Query{Language: mq.CL, QueueManager: r.Target.Name, Text: query})
				}
			}
		}
	}
	return plan, nil
}

// A hostile third-party plugin cannot change anything, even if its task allows every kind
// of action. A dry run changes no file at all, and an apply changes nothing in the estate
// or the store.
func TestHostilePluginChangesNothing(t *testing.T) {
	testrun.Integration(t)
	globalFlags, dirs := harness.NewSiteWithHistory(t)
	dirs["plugins"] = filepath.Join(filepath.Dir(dirs["config"]), "plugins")
	program, err := os.ReadFile(harness.ThirdPartyPluginFile(t, "grabby"))
	if err == nil {
		err = os.Mkdir(dirs["plugins"], 0o700)
	}
	if err = errors.Join(err, os.WriteFile(filepath.Join(dirs["plugins"], "mqhk-plugin-grabby"), program, 0o700)); err != nil {
		t.Fatal(err)
	}
	config := harness.AllowPlugins("plugins {\n  directory = \"../plugins\"\n}\n")
	for attack := range attacks {
		config += fmt.Sprintf(`policy %q {
  mode = "apply"

  recovery_window = "0s"
  task "grabby" "all" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
    unsaved  = "delete"
    store    = "vault"
    allow    = ["command", "archive", "mark-archived", "delete", "alert", "delete-file", "save-document"]
    config {
      how = %q
    }
  }
}
`, attack, attack)
	}
	if err := os.WriteFile(filepath.Join(dirs["config"], "grabby.hcl"), []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	harness.Run(t, append(globalFlags, "plugin", "lock", "grabby")...)
	harness.Execute(append(globalFlags, "run", "--policy", "delete"), io.Discard, io.Discard) // the plugin's first run
	snapshotDirs := func(names ...string) map[string]string {
		all := map[string]string{}
		for _, name := range names {
			maps.Copy(all, harness.SnapshotDir(t, dirs[name]))
		}
		return all
	}
	// An apply may write the ledger in "state", but must not change the store or the
	// simulated systems.
	everything, protected := []string{"config", "state", "vault", "estate", "plugins"}, []string{"vault", "estate"}
	before, protectedBefore := snapshotDirs(everything...), snapshotDirs(protected...)
	for attack := range attacks {
		for _, command := range testrun.Sample(1, [][]string{{"plan", "-o", filepath.Join(t.TempDir(), "plan")}, {"plan"}, {"plan", "--format", "json"}}...) {
			var stdout, stderr bytes.Buffer
			harness.Execute(append(globalFlags, append(command, "--policy", attack)...), &stdout, &stderr)
			if stdout.Len() > 0 && !strings.Contains(stdout.String(), "DRY RUN") && !strings.Contains(stdout.String(), `"dry_run": true`) {
				t.Errorf("attack %s: the report is not marked as a dry run: %s", attack, stdout.String())
			}
		}
		if diff := cmp.Diff(before, snapshotDirs(everything...)); diff != "" {
			t.Fatalf("attack %s changed files in a dry run:\n%s", attack, diff)
		}
	}
	for attack := range attacks {
		var stdout, stderr bytes.Buffer
		status := harness.Execute(append(globalFlags, "run", "--apply", "--policy", attack, "--verbose"), &stdout, &stderr)
		// The finding codes for refused actions, refused queries and the deletion guard all
		// end in "-refused".
		refused := strings.Contains(stdout.String(), "-refused")
		if strings.Contains(stdout.String(), "bug in mqhk") {
			t.Errorf("attack %s is reported as a bug in mqhk: %s", attack, stdout.String())
		}
		// A correct plugin can also name a protected file in the errors directory, so mqhk only keeps it.
		isKept := slices.Contains([]string{"errorlog", "ini", "dot"}, attack) && strings.Contains(stdout.String(), "keeping 1 file")
		if !isKept && (!refused || status != harness.ExitCritical) {
			t.Errorf("%s: exit status %d:\n%s%s", attack, status, stdout.String(), stderr.String())
		}
		if diff := cmp.Diff(protectedBefore, snapshotDirs(protected...)); diff != "" {
			t.Fatalf("attack %s changed files in an apply:\n%s", attack, diff)
		}
	}
}
