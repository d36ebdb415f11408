package zosdriver

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// Commands returns the command that deletes or migrates one archive log data set. A data
// set that DFSMShsm (the storage manager) has migrated is deleted without the NONVSAM
// parameter, which would recall it to disk first.
func TestCommands(t *testing.T) {
	cases := map[string]struct {
		kind     sdk.Kind
		name     string
		items    []string
		language mq.Language
		want     string // empty if an error is expected
	}{
		"delete":                          {sdk.KindDelete, "MQP.QMA1.ARC2.A0000001", nil, mq.IDCAMS, "DELETE 'MQP.QMA1.ARC2.A0000001' NONVSAM NOPURGE"},
		"delete migrated":                 {sdk.KindDelete, "MQP.QMA1.ARC2.A0000001", []string{sdk.ItemMigrated}, mq.IDCAMS, "DELETE 'MQP.QMA1.ARC2.A0000001' NOPURGE"},
		"migrate":                         {sdk.KindArchive, "MQP.QMA1.ARC2.A0000001", nil, mq.TSO, "HMIGRATE 'MQP.QMA1.ARC2.A0000001' WAIT"},
		"name with a wildcard":            {sdk.KindDelete, "MQP.*", nil, "", ""},
		"name that injects a second name": {sdk.KindArchive, "MQP.QMA1.ARC2.A0000001' 'B", nil, "", ""},
		"unsupported action":              {sdk.KindMarkArchived, "MQP.QMA1.ARC2.A0000001", nil, "", ""},
	}
	for name, c := range cases {
		action := sdk.Action{Kind: c.kind, Segment: recovery.SegmentID{QueueManager: "QMA1", Name: c.name}, Items: c.items}
		got, err := (Driver{}).Commands(action, false, connect.Store{})
		switch {
		case c.want == "":
			if err == nil || len(got) > 0 {
				t.Errorf("%s: commands %v, error %v; want only an error", name, got, err)
			}
		case err != nil || len(got) != 1 || got[0].Language != c.language || got[0].QueueManager != "QMA1" || got[0].Text != c.want:
			t.Errorf("%s: commands %v, error %v; want %s", name, got, err, c.want)
		}
	}
}

// TSO, the z/OS command shell, is neither a query language nor accepted by the command
// classifier, so that plugins cannot send TSO commands.
func TestTSOIsNotClassified(t *testing.T) {
	if mq.TSO.Known() {
		t.Error("TSO is a known query language")
	}
	for _, text := range []string{"HMIGRATE 'A.B' WAIT", "DELETE 'A.B'"} {
		if class, _, err := classify.Classify(mq.TSO, text); err == nil {
			t.Errorf("%s was classified as %s, want an error", text, class)
		}
	}
}

// The CMDSCOPE parameter selects the member of a queue-sharing group that runs a command.
// Without it, a BACKUP fills the log of whichever member receives the command. With the
// wrong value, the command runs on a different member than the plan shows.
func TestCheckScope(t *testing.T) {
	group := mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true, Members: []string{"QMA1", "QMBK"}}
	standAlone := mq.Target{Name: "QM01", Platform: mq.ZOS}
	tests := []struct {
		name         string
		target       mq.Target
		queueManager string
		text         string
		wantErr      string
	}{
		{"matching member", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMBK) EXCLINT(30)", ""},
		{"quoted member name", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE('QMBK')", ""},
		{"no scope, to the member itself", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1)", ""},
		{"blank scope", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(' ')", ""},
		{"no scope, to the group", group, "QSG1", "BACKUP CFSTRUCT(APPSTR1)", "must name the member"},
		{"ARCHIVE LOG without a member", group, "QSG1", "ARC LOG", "must name the member"},
		{"group-wide definition", group, "QSG1", "ALTER SMDS(QMA1) CFSTRUCT(APPSTR1) DSBUFS(112)", ""},
		{"another member", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1) CMDSCOPE(QMA1)", "does not match"},
		{"not a member", group, "QMBK", "ARCHIVE LOG CMDSCOPE(QMX1)", "outside QSG1"},
		{"all members", group, "QMBK", "START SMDSCONN(*) CFSTRUCT(APPSTR1) CMDSCOPE(*)", "every member"},
		{"stand-alone", standAlone, "QM01", "ARCHIVE LOG", ""},
		{"stand-alone, other scope", standAlone, "QM01", "ARCHIVE LOG CMDSCOPE(QM02)", "outside QM01"},
		{"syntax error", group, "QMBK", "BACKUP CFSTRUCT(APPSTR1", ":"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			err := Driver{}.CheckScope(test.target, "", sdk.Command{Language: mq.MQSC, QueueManager: test.queueManager, Text: test.text})
			switch {
			case test.wantErr == "" && err != nil:
				t.Error(err)
			case test.wantErr != "" && (err == nil || !strings.Contains(err.Error(), test.wantErr)):
				t.Errorf("got %v, want %q", err, test.wantErr)
			}
		})
	}
}

func TestBackupInProgress(t *testing.T) {
	const summary, backup = "CFTYPE(APPL)\nSTATUS(", "TYPE(BACKUP)\nSTATUS("
	for _, test := range []struct {
		from, to       string
		running, known bool
	}{
		{"", "", false, true},
		{summary + "ACTIVE", summary + "INBACKUP", true, true},
		{backup + "ACTIVE", backup + "INBACKUP", true, true},
		{"CFSTATUS(*) TYPE(SUMMARY)", "QMGR", false, false},
		{"CFSTATUS(*) TYPE(BACKUP)", "QMGR", false, false},
	} {
		querier, target := exampleGroup(t, test.from, test.to)
		running, known := Driver{}.InProgress(t.Context(), querier, target, sdk.Command{Text: "BACKUP CFSTRUCT(APPSTR1)"})
		if running != test.running || known != test.known {
			t.Errorf("%+v: got %t, %t", test, running, known)
		}
	}
}

// One snapshot serves the rules of several tasks.
func TestSnapshotDecidesEachRetention(t *testing.T) {
	const note = "1,2026-05-27T16:45"
	querier, target := exampleGroup(t, note, "9,2026-05-26T00:00:00Z,pageset-backup,,,0000002F00007000,\n"+note)
	group, err := zos.Read(t.Context(), querier, target, archives.RequiredData|zos.FailureData)
	if err != nil {
		t.Fatal(err)
	}
	snapshot, err := Driver{}.Observe(t.Context(), querier, target, platform.Retention{Rule: recovery.RetentionRule{Strategy: recovery.Aggressive}, Generations: 1})
	if err != nil {
		t.Fatal(err)
	}
	for _, inventory := range snapshot.Inventories {
		for _, s := range inventory.Segments {
			if info := snapshot.Info(s.ID); strings.Contains(s.ID.Name, "ARC2") && info.LogCopy != 2 {
				t.Fatalf("%s is in log copy %d", s.ID, info.LogCopy)
			}
		}
	}
	for _, strategy := range []recovery.Strategy{recovery.Aggressive, recovery.Conservative, recovery.FastStartup} {
		rule := recovery.RetentionRule{Strategy: strategy, Unsaved: recovery.DeleteUnsaved}
		operation := archives.OperationFor(strategy)
		for generations := range 3 {
			want := archives.Build(&group, archives.RulesFor(recovery.RetentionRule{Strategy: strategy}, generations)).Decide(&group, rule, operation)
			if got := snapshot.Decide(platform.Retention{Rule: rule, Generations: generations, Migrate: operation == archives.Migrate}); !reflect.DeepEqual(got, want) {
				t.Errorf("%v with %d generations differs from the plugin's decision", strategy, generations)
			}
		}
		// In the example, only the facts of the aggressive strategy leave a log unneeded.
		logs := groupLogs{&group, archives.Build, map[archives.Rules]archives.Facts{archives.RulesFor(recovery.RetentionRule{Strategy: strategy}, 1): archives.Build(&group, archives.RulesFor(recovery.RetentionRule{Strategy: recovery.Aggressive}, 1))}}
		deletes := false
		for _, m := range logs.decide(platform.Retention{Rule: rule, Generations: 1}).Managers {
			deletes = deletes || slices.ContainsFunc(m.Verdicts, func(v recovery.Verdict) bool { return v.Kind.Deletes() })
		}
		if deletes != (operation == archives.Delete) {
			t.Errorf("%v deletes: %t", strategy, deletes)
		}
	}
}

func TestSnapshotShowsMigration(t *testing.T) {
	for volume, want := range map[string]bool{"MQA000": false, "MIGRAT": true} {
		querier, target := exampleGroup(t, "VOLSER-", "VOLSER---"+volume+"   OLD-")
		snapshot, err := Driver{}.Observe(t.Context(), querier, target, platform.Retention{})
		isMigrated := func(s recovery.Segment) bool { return snapshot.Info(s.ID).Migrated }
		if err != nil || slices.ContainsFunc(snapshot.Inventories[0].Segments, isMigrated) != want {
			t.Errorf("%s: want migrated %t, got error %v", volume, want, err)
		}
	}
}
