package cfbackup

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// examplePath is the example transcript: the recorded command output of the queue-sharing
// group QSG1. Its members are QMA1, QMA2 and QMBK, which is dedicated to backups.
const examplePath = "../../examples/qsg1.mqt"

// withBackupMember returns the given settings plus backup_queue_manager = "QMBK".
func withBackupMember(otherSettings map[string]any) map[string]any {
	settings := map[string]any{"backup_queue_manager": "QMBK"}
	maps.Copy(settings, otherSettings)
	return settings
}

// exampleText returns the example transcript with replacements applied. pairs alternates
// old and new text.
func exampleText(tb testing.TB, pairs ...string) string {
	tb.Helper()
	text, err := os.ReadFile(examplePath)
	if err != nil {
		tb.Fatal(err)
	}
	edited := string(bytes.ReplaceAll(text, []byte("\r\n"), []byte("\n")))
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(edited, pairs[i]) {
			tb.Fatalf("the example has no %q", pairs[i])
		}
		edited = strings.ReplaceAll(edited, pairs[i], pairs[i+1])
	}
	return edited
}

func newRequest(tb testing.TB, tr *transcript.Transcript, settings map[string]any) sdk.Request {
	tb.Helper()
	config, err := schema.New(Plugin{}.Describe().Schema, settings)
	if err != nil {
		tb.Fatal(err)
	}
	return sdk.Request{Target: tr.Targets()[0], Config: config, Round: 1}
}

// planText returns the plugin's plan for the transcript in text.
func planText(tb testing.TB, text string, settings map[string]any) sdk.Plan {
	tb.Helper()
	tr := plantest.Parse(tb, text)
	plan, err := Plugin{}.Plan(tb.Context(), newRequest(tb, tr, settings), plantest.NewHost(tr.Player()))
	if err != nil {
		tb.Fatal(err)
	}
	if err := sdk.ValidateCharts(plan.Charts); err != nil {
		tb.Error(err)
	}
	return plan
}

// plannerFor returns a planner that uses g directly, without sending queries.
func plannerFor(tb testing.TB, g *zos.Group, settings map[string]any) *planner {
	tb.Helper()
	config, err := schema.New(Plugin{}.Describe().Schema, settings)
	if err != nil {
		tb.Fatal(err)
	}
	target := mq.Target{Name: g.Name, Platform: mq.ZOS, Group: true, Backup: cmp.Or(config.String(sdk.SettingBackupQueueManager), "QMBK")}
	return newPlanner(g, sdk.Request{Target: target, Config: config, Round: 1})
}

// newGroup returns a healthy group. Its members are QMA1, QMA2 and QMBK, and its
// structures are APP1, APP2 and CSQSYSAPPL, in this order.
func newGroup() zos.Group { return zostest.Group(zostest.Size{LogSize: 4 << 20}) }

// currentLog returns the active log that is being written, from the first of the two log
// copies.
func currentLog(report *bsds.Report) bsds.Log { return report.Containing(report.HighestWritten)[0].Log }

// formatCommands lists a plan's commands as "MEMBER: COMMAND after ID ...", where the IDs
// are those of the actions that the command waits for.
func formatCommands(plan sdk.Plan) string {
	var list []string
	for _, a := range plan.Actions {
		text := a.Command.QueueManager + ": " + a.Command.Text
		if len(a.DependsOn) > 0 {
			text += " after " + strings.Join(a.DependsOn, " ")
		}
		list = append(list, text)
	}
	return strings.Join(list, "; ")
}

// findingText returns the texts of the findings with a code, one per line.
func findingText(plan sdk.Plan, code finding.Code) string {
	var list []string
	for _, f := range plan.Findings {
		if f.Code == code {
			list = append(list, f.Message+" "+f.Remedy)
		}
	}
	return strings.Join(list, "\n")
}

func findObject(tb testing.TB, plan sdk.Plan, kind, name string) sdk.Object {
	tb.Helper()
	for _, o := range plan.Objects {
		if o.Kind == kind && o.Name == name {
			return o
		}
	}
	tb.Fatalf("no %s %s", kind, name)
	return sdk.Object{}
}

// dumpPlan formats a whole plan for comparisons and failure messages.
func dumpPlan(plan sdk.Plan) string {
	var b strings.Builder
	for _, o := range plan.Objects {
		fmt.Fprintf(&b, "%s %s: %s (%s) %v\n", o.Kind, o.Name, o.Verdict, o.Reason, o.Attributes)
	}
	for _, f := range plan.Findings {
		fmt.Fprintf(&b, "%s %s %s\n", f.Severity, f.Code, f.Message)
	}
	fmt.Fprintln(&b, formatCommands(plan))
	return b.String()
}

// setBackupAge sets the age of the last backup of the structure with index i.
func setBackupAge(g *zos.Group, i int, age time.Duration) {
	g.Structures[i].Backup.EndedAt = mq.Timestamp{Time: g.Now.Add(-age)}
}

// inBothOrders calls check, reverses the lists in g, puts a structure that is not recoverable
// first, and calls check again. That finds a loop that ends too early.
func inBothOrders(g *zos.Group, check func()) {
	check()
	g.Structures = append(slices.Clone(g.Structures), zos.Structure{Name: "TEMP", Defined: zos.Definition{Known: true, Recover: zos.No}})
	slices.Reverse(g.Structures)
	slices.Reverse(g.Members)
	slices.Reverse(g.DataSets)
	slices.Reverse(g.Repository)
	slices.Reverse(g.Notes)
	check()
}
