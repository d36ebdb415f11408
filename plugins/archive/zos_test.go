package archive

import (
	"context"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// groupExample is the example transcript of a queue-sharing group.
const groupExample = "../../examples/qsg1.mqt"

// exampleText returns the example transcript. pairs lists replacements, each as old text
// followed by new text.
func exampleText(tb testing.TB, pairs ...string) string {
	tb.Helper()
	text, err := os.ReadFile(groupExample)
	if err != nil {
		tb.Fatal(err)
	}
	edited := strings.ReplaceAll(string(text), "\r\n", "\n")
	for i := 0; i < len(pairs); i += 2 {
		if !strings.Contains(edited, pairs[i]) {
			tb.Fatalf("the example has no %q", pairs[i])
		}
		edited = strings.ReplaceAll(edited, pairs[i], pairs[i+1])
	}
	return edited
}

// planText plans the queue-sharing group in a transcript, which is given as text.
func planText(t *testing.T, text string, strategy recovery.Strategy) sdk.Plan {
	t.Helper()
	tr := plantest.Parse(t, text)
	request := newGroupRequest(t, strategy, nil)
	request.Target = tr.Targets()[0]
	plan, err := Plugin{}.Plan(t.Context(), request, plantest.NewHost(tr.Player()))
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

// Each query is sent once, is read-only and uses a language that Describe lists. If any
// of the essential queries fails, nothing is deleted.
func TestGroupQueries(t *testing.T) {
	text := exampleText(t)
	tr := plantest.Parse(t, text)
	request := newGroupRequest(t, recovery.Conservative, nil)
	request.Target = tr.Targets()[0]
	host := countingHost{plantest.NewHost(tr.Player()), map[mq.Query]int{}}
	if plan, err := (Plugin{}).Plan(t.Context(), request, host); err != nil || len(plan.Actions) != 3 {
		t.Fatalf("actions %+v, error %v; want 3 actions", plan.Actions, err)
	}
	d := Plugin{}.Describe()
	for q, n := range host.count {
		if n != 1 || !slices.Contains(d.Languages, q.Language) {
			t.Errorf("query was sent %d times or uses an undeclared language: %s", n, q)
		}
		if class, _, err := classify.Classify(q.Language, q.Text); q.Language == mq.MQSC && (class != classify.Display || err != nil) {
			t.Errorf("%s is %s, %v", q, class, err)
		}
	}
	// The essential queries, as transcript headers. ">>> ERROR" marks a query as failed.
	for _, header := range []string{
		"MQSC QSG1: DISPLAY GROUP", "MQSC QSG1: DISPLAY CFSTRUCT(*) ALL", "MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(SUMMARY)", "MQSC QSG1: DISPLAY CFSTATUS(*) TYPE(BACKUP)",
		"MQSC QSG1: DISPLAY USAGE TYPE(DATASET)", "JOB QMA2: CSQJU004", "NOTE QMBK: notes",
	} {
		if plan := planText(t, strings.Replace(text, ">>> "+header, ">>> ERROR "+header, 1), recovery.Aggressive); len(plan.Actions) > 0 {
			t.Errorf("without %s: %s", header, plantest.ArchiveLogs(plan))
		}
	}
}

// countingHost counts how often each query is sent.
type countingHost struct {
	plantest.Host
	count map[mq.Query]int
}

func (h countingHost) Query(ctx context.Context, q mq.Query) (mq.Response, error) {
	h.count[q]++
	return h.Host.Query(ctx, q)
}

// A logging error in a member's system log must give a critical finding. The test adds
// one error message to the system log of QMA2 in the transcript, and raises the count of
// full logs from "0 of 4" to "1 of 4".
func TestMemberFailureIsReported(t *testing.T) {
	const header = ">>> SYSLOG QMA2\n"
	plan := planText(t, exampleText(t, header, header+"CSQJ111A !QMA2 OUT OF SPACE\n", "0 of 4", "1 of 4"), recovery.Conservative)
	for _, f := range plan.Findings {
		if f.Code == finding.LogError && f.Severity == finding.Critical {
			return
		}
	}
	t.Errorf("no critical log-error in %v", plan.Findings)
}

func newGroupRequest(tb testing.TB, strategy recovery.Strategy, settings map[string]any) sdk.Request {
	tb.Helper()
	config, err := schema.New(Plugin{}.Describe().Schema, settings)
	if err != nil {
		tb.Fatal(err)
	}
	return sdk.Request{
		Target: mq.Target{Name: "QSG1", Platform: mq.ZOS, Group: true}, Config: config, Round: 1,
		Retention: recovery.RetentionRule{Strategy: strategy, Unsaved: recovery.DeleteUnsaved},
	}
}
