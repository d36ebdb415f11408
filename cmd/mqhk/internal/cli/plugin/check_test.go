package plugin

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
)

// openTranscript opens a transcript by its path from the root of the repository.
func openTranscript(t *testing.T, path string) *transcript.Transcript {
	t.Helper()
	recorded, err := transcript.Open(filepath.Join("..", "..", "..", "..", "..", filepath.FromSlash(path)))
	if err != nil {
		t.Fatal(err)
	}
	return recorded
}

// Every built-in plugin passes the conformance checks (those of "mqhk plugin check") on a
// transcript, which is a file of recorded queries and responses, of each platform that it
// supports.
func TestBuiltinsConform(t *testing.T) {
	recordImages := map[string]any{"record_images": true}
	for name, entry := range builtin.Plugins("devel") {
		plugin := entry.Plugin
		samples := 0
		for _, sample := range []struct {
			transcript string
			platform   mq.Platform
			onlyPlugin string         // if set, the sample is used only with this plugin
			settings   map[string]any // the plugin's config block
		}{
			{transcript: "examples/orders.mqt", platform: mq.IBMi},
			{transcript: "examples/qm1.mqt", platform: mq.Multiplatforms},
			{transcript: "examples/qsg1.mqt", platform: mq.ZOS},
			{transcript: "plugins/journal/testdata/images.mqt", platform: mq.IBMi, onlyPlugin: "journal", settings: recordImages},
			{transcript: "plugins/archive/testdata/images.mqt", platform: mq.Multiplatforms, onlyPlugin: "archive", settings: recordImages},
		} {
			if !slices.Contains(plugin.Describe().Platforms, sample.platform) || sample.onlyPlugin != "" && sample.onlyPlugin != name {
				continue
			}
			samples++
			t.Run(name+"/"+filepath.Base(sample.transcript), func(t *testing.T) {
				plugintest.Conform(t, plugin, plugintest.Options{
					Transcript: openTranscript(t, sample.transcript), Settings: sample.settings, Rounds: testrun.Pick(2, 20),
				})
			})
		}
		if samples == 0 {
			t.Errorf("no transcript for %s", name)
		}
	}
}
