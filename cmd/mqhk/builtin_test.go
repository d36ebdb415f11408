package main

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/script"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/plugintest"
	"github.com/mqhk/mqhk/policies"
)

// openTranscript opens a transcript by its path from the root of the repository.
func openTranscript(t *testing.T, path string) *transcript.Transcript {
	t.Helper()
	recorded, err := transcript.Open(filepath.Join("..", "..", filepath.FromSlash(path)))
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
		if name == script.Name { // it needs a script, which only the host can supply
			continue
		}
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
					Transcript: openTranscript(t, sample.transcript), Settings: sample.settings, Rounds: testrun.Pick(1, 20),
				})
			})
		}
		if samples == 0 {
			t.Errorf("no transcript for %s", name)
		}
	}
}

// By default a built-in plugin is allowed exactly the kinds of action that it
// declares. None may run arbitrary commands.
func TestDefaultAllowMatchesActions(t *testing.T) {
	for name, entry := range builtin.Plugins("test") {
		plugin, allowed := entry.Plugin, entry.Allow
		var kinds []string
		for _, c := range allowed {
			if c.Kind == policies.AllowCommand && c.Verb == "" {
				t.Errorf("%s is allowed %s by default", name, c)
			}
			if parsed, err := policies.ParseCapability(c.String()); parsed != c || err != nil {
				t.Errorf("%s: %s is parsed as %s, %v", name, c, parsed, err)
			}
			kinds = append(kinds, c.Kind)
		}
		described := plugin.Describe().Actions
		if name == script.Name { // each task allows the commands of its own script
			described = nil
		}
		for _, kind := range described {
			if !slices.Contains(kinds, string(kind)) {
				t.Errorf("%s plans %s but is not allowed to", name, kind)
			}
		}
		for _, kind := range kinds {
			if !slices.Contains(described, sdk.Kind(kind)) {
				t.Errorf("%s is allowed %s but never plans it", name, kind)
			}
		}
	}
}
