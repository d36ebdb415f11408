package smdsexpand

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// exampleText returns the example transcript: the recorded command output of the
// queue-sharing group QSG1. Its members QMA1, QMA2 and QMBK each own one data set for
// each of the structures APPSTR1 and CSQSYSAPPL.
func exampleText(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "examples", "qsg1.mqt"))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// edit returns text with replacements applied. oldNew alternates old and new text. Each
// old text must occur, and all its occurrences are replaced.
func edit(t *testing.T, text string, oldNew ...string) string {
	t.Helper()
	for i := 0; i < len(oldNew); i += 2 {
		if !strings.Contains(text, oldNew[i]) {
			t.Fatalf("transcript does not contain %q", oldNew[i])
		}
		text = strings.ReplaceAll(text, oldNew[i], oldNew[i+1])
	}
	return text
}

// replay returns a querier for the transcript in text, and its first target.
func replay(tb testing.TB, text string) (mq.Querier, mq.Target) {
	tb.Helper()
	tr, err := transcript.Parse("qsg1.mqt", strings.NewReader(text), nil)
	if err != nil {
		tb.Fatal(err)
	}
	return tr.Player(), tr.Targets()[0]
}

// planText returns the plugin's plan for the transcript in text.
func planText(tb testing.TB, text string, settings map[string]any) sdk.Plan {
	tb.Helper()
	querier, target := replay(tb, text)
	return planTarget(tb, querier, target, settings)
}

func planTarget(tb testing.TB, querier mq.Querier, target mq.Target, settings map[string]any) sdk.Plan {
	tb.Helper()
	plan, err := Plugin{}.Plan(tb.Context(), newRequest(tb, target, settings), plantest.NewHost(querier))
	if err != nil {
		tb.Fatal(err)
	}
	return plan
}

func newRequest(tb testing.TB, target mq.Target, settings map[string]any) sdk.Request {
	tb.Helper()
	config, err := schema.New(Plugin{}.Describe().Schema, settings)
	if err != nil {
		tb.Fatal(err)
	}
	return sdk.Request{Target: target, Config: config}
}
