package archive

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// The tests of this package plan against transcripts: files in testdata that hold
// recorded queries and their responses.

// planTranscript plans the first target of a transcript with the given plugin settings.
// It sets the request's Target and Config, and its Round to 1 (the first planning round)
// if that is zero.
func planTranscript(t *testing.T, tr *transcript.Transcript, request sdk.Request, settings map[string]any) sdk.Plan {
	t.Helper()
	config, err := schema.New(Plugin{}.Describe().Schema, settings)
	if err != nil {
		t.Fatal(err)
	}
	request.Target, request.Config = tr.Targets()[0], config
	if request.Round == 0 {
		request.Round = 1
	}
	plan, err := Plugin{}.Plan(t.Context(), request, plantest.NewHost(tr.Player()))
	if err != nil {
		t.Fatal(err)
	}
	return plantest.Expand(plan)
}

func openTestdata(t *testing.T, file string) *transcript.Transcript {
	t.Helper()
	tr, err := transcript.Open(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	return tr
}

func readTestdata(t *testing.T, file string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata", file))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
