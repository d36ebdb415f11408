package report

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report/internal/fixture"
)

var update = flag.Bool("update", false, "write the golden files")

// goldenRecords maps the name of each golden file in testdata to the function that builds
// its record.
var goldenRecords = map[string]func() record.Record{
	"figure1":      fixture.Figure1,
	"sidebyside":   fixture.ThreePolicies,
	"notsaved":     fixture.NotSaved,
	"lost":         fixture.Lost,
	"archived":     fixture.Archived,
	"thousand":     fixture.LongChain,
	"pluginfailed": fixture.PluginFailed,
	"applied":      fixture.Applied,
	"noroom":       fixture.NotEnoughSpace,
	"qsg1":         fixture.SharingGroup,
	"notargets":    func() record.Record { return fixture.NewRecord() },
}

func render(t *testing.T, r record.Record, o Options) string {
	t.Helper()
	var out strings.Builder
	if err := Write(&out, r, o); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

// Every record in goldenRecords, in every format, must match its file in testdata.
func TestGolden(t *testing.T) {
	variants := map[string]Options{
		"summary":  {Format: Text, Invocation: Invocation{Command: "plan"}},
		"text":     {Format: Text, Detail: Details},
		"narrow":   {Format: Text, Width: 80, Detail: EverySegment},
		"markdown": {Format: Markdown},
		"script":   {Format: Script},
		"json":     {Format: JSON},
	}
	for name, build := range goldenRecords {
		for variant, options := range variants {
			isLarge := name == "thousand" || name == "applied"
			if isLarge && variant != "summary" && variant != "text" && variant != "markdown" {
				continue // these would be 1,000 lines long and add no coverage
			}
			t.Run(name+"/"+variant, func(t *testing.T) {
				checkGolden(t, name+"."+variant, render(t, build(), options))
			})
		}
	}
}

func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name+".golden")
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (run with -update to accept):\n%s", path, diff)
	}
}

// A plan that has both a control command (CTL) and an MQSC command must be rendered as
// the one shell script in the golden file.
func TestScriptWithSeveralLanguages(t *testing.T) {
	target := record.Target{Name: "QM1", Platform: "multiplatforms", Policy: "p", Actions: []record.Action{
		{ID: "1", Kind: "command", QueueManager: "QM1", Language: "CTL", Command: "rcdmqimg -m QM1 -t all '*'"},
		{ID: "2", Kind: "command", QueueManager: "QM1", Language: "MQSC", Command: "ALTER QMGR DESCR(x)", After: []string{"1"}},
	}}
	checkGolden(t, "languages.script", render(t, fixture.NewRecord(target), Options{Format: Script}))
}
