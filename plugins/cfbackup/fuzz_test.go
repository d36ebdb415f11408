package cfbackup

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// allowedCommand matches the only commands that the plugin may plan: a single BACKUP
// CFSTRUCT or ARCHIVE LOG, for one member, with valid MQ names.
var allowedCommand = regexp.MustCompile(`^(BACKUP CFSTRUCT\([A-Z][A-Z0-9]{0,11}\) CMDSCOPE\(([A-Z][A-Z0-9]{0,3})\) EXCLINT\(30\)|ARCHIVE LOG CMDSCOPE\(([A-Z][A-Z0-9]{0,3})\))$`)

// For any transcript, Plan and Confirm must be deterministic and must not panic. Backups
// may run only on the configured members, QMBK and its fallback (fallback_queue_managers) M60A, and
// RECOVER is never planned.
func FuzzPlan(f *testing.F) {
	sample, err := os.ReadFile(filepath.Join("testdata", "qsg6.mqt"))
	if err != nil {
		f.Fatal(err)
	}
	// The second argument of each seed is the recovery_set setting, which makes the
	// plugin plan ARCHIVE LOG after the backups.
	f.Add(string(sample), false)
	g := zostest.Group(zostest.Size{Members: 2, Structures: 2, Archives: 3})
	for _, layout := range zostest.Layouts() {
		text := string(zostest.Transcript(g, layout))
		f.Add(text, true)
		f.Add(strings.ReplaceAll(text, "STATUS(ACTIVE)", "STATUS(INBACKUP)"), false)
		f.Add(strings.ReplaceAll(text, "BKUPSIZE(", "BKUPSIZE(99999999999"), false)
		f.Add(strings.ReplaceAll(text, "000", "FFF"), true)
	}
	f.Add(">>> QSG QSG1 zos\n", true)
	f.Fuzz(func(t *testing.T, text string, recoverySet bool) {
		tr, err := transcript.Parse("group.mqt", strings.NewReader(text), nil)
		if err != nil || len(tr.Targets()) == 0 || !tr.Targets()[0].Group {
			return
		}
		config, err := schema.New(Plugin{}.Describe().Schema, map[string]any{"backup_queue_manager": "QMBK", "fallback_queue_managers": []string{"M60A"}, "recovery_set": recoverySet})
		if err != nil {
			t.Fatal(err)
		}
		request := sdk.Request{Target: tr.Targets()[0], Config: config, Round: 1}
		plan, err := Plugin{}.Plan(t.Context(), request, plantest.NewHost(tr.Player()))
		if err != nil {
			return // not a z/OS group
		}
		again, err := Plugin{}.Plan(t.Context(), request, plantest.NewHost(tr.Player()))
		if diff := cmp.Diff(plan, again); err != nil || diff != "" {
			t.Errorf("the second plan differs: %v %s", err, diff)
		}
		if err := sdk.ValidateCharts(plan.Charts); err != nil {
			t.Error(err)
		}
		seenIDs := map[string]bool{}
		for _, a := range plan.Actions {
			match := allowedCommand.FindStringSubmatch(a.Command.Text)
			if match == nil {
				t.Fatalf("the command is not allowed: %+v", a)
			}
			backupMember, archiveMember := match[2], match[3] // one of them is empty
			if backupMember+archiveMember != a.QueueManager || a.Command.QueueManager != a.QueueManager || seenIDs[a.ID] {
				t.Fatalf("invalid or duplicate action: %+v", a)
			}
			if backupMember != "" && backupMember != "QMBK" && backupMember != "M60A" {
				t.Errorf("%s runs on a member that is not configured", a.Command.Text)
			}
			for _, id := range a.DependsOn {
				if !seenIDs[id] {
					t.Errorf("%s depends on %s, which is not an earlier action", a.ID, id)
				}
			}
			seenIDs[a.ID] = true
			first, err := Plugin{}.Confirm(t.Context(), a, plantest.NewHost(tr.Player()))
			second, errAgain := Plugin{}.Confirm(t.Context(), a, plantest.NewHost(tr.Player()))
			if diff := cmp.Diff(first, second); err != nil || errAgain != nil || diff != "" {
				t.Errorf("confirming %s twice: errors %v and %v, difference %s", a.ID, err, errAgain, diff)
			}
			if first.State == sdk.Done && strings.HasPrefix(a.Command.Text, "BACKUP") {
				t.Errorf("%s is confirmed although nothing has changed: %s", a.ID, first.Evidence)
			}
		}
	})
}
