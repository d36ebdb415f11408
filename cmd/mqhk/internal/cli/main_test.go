package cli

import (
	"io"
	"testing"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin/builtintest"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var testBuild = cliutil.Build{Builtins: builtintest.Plugins(cliutil.Version(""))}

func TestMain(m *testing.M) {
	builtintest.ServeIfPlugin(testBuild.Builtins)
	testrun.IgnoreUserDirectories()
	m.Run()
}

// execute runs a command line in the test's process.
func execute(args []string, stdout, stderr io.Writer) int {
	return Execute(testBuild, args, nil, stdout, stderr)
}

// newTestApp returns an app that discards its output.
func newTestApp() *app { return newApp(testBuild, io.Discard, io.Discard) }
