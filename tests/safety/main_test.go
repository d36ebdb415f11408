// Package safety tests that mqhk never deletes what a recovery needs, that a dry run
// changes nothing, and that mqhk fills no disk.
package safety

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/plugins/journal"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) {
	if isHostilePlugin() {
		serveHostilePlugin()
		return
	}
	if strings.HasPrefix(filepath.Base(os.Args[0]), "mqhk-plugin-nosy") {
		serve.Plugin(nosyPlugin{})
		return
	}
	if strings.HasPrefix(filepath.Base(os.Args[0]), "mqhk-plugin-eager") {
		serve.Plugin(eagerPlugin{})
		return
	}
	if os.Getenv("STEPS") != "" {
		serveHangingPlugin()
		return
	}
	if mode := attackMode(); mode != "" && len(os.Args) > 2 && os.Args[1] == "plugin-serve" && os.Args[2] == journal.Name {
		genuine := mqhktest.Builtins()[journal.Name].Plugin.(journal.Plugin)
		serve.Plugin(compromisedJournal{genuine, mode})
		fastexit.Exit(0)
	}
	harness.Main(m)
}

func TestScripts(t *testing.T) {
	params := harness.ScriptParams(t)
	setup := params.Setup
	eager := harness.ThirdPartyPluginFile(t, "eager")
	params.Setup = func(env *testscript.Env) error {
		env.Setenv("EAGER", eager)
		return setup(env)
	}
	harness.RunScriptsWith(t, params)
}
