package rehearse

import (
	"context"
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin/builtintest"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fastexit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
)

var testBuild = cliutil.Build{Builtins: builtintest.Plugins(cliutil.Version(""))}

// TestMain lets the test binary act as a built-in plugin and as the plugin "rmlog".
func TestMain(m *testing.M) {
	testrun.IgnoreUserDirectories()
	if strings.HasPrefix(filepath.Base(os.Args[0]), "mqhk-plugin-rmlog") {
		serve.Plugin(rmlogPlugin{})
		fastexit.Exit(0)
	}
	builtintest.ServeIfPlugin(testBuild.Builtins)
	m.Run()
}

// site is a user's configuration and state, and the directory for temporary files.
type site struct {
	tb                testing.TB
	config, temporary string
}

func newSite(tb testing.TB, config string) site {
	tb.Helper()
	s := site{tb, tb.TempDir(), tb.TempDir()}
	for _, name := range []string{"TMPDIR", "TMP"} {
		tb.Setenv(name, s.temporary)
	}
	s.write("site.hcl", config, 0o600)
	return s
}

// newSmallSite is like newSite, and makes the simulated systems small for the test.
func newSmallSite(t *testing.T, config string) site {
	t.Helper()
	for platform, size := range map[mq.Platform]int64{mq.IBMi: 64 << 10, mq.Multiplatforms: 256 << 10, mq.ZOS: 64 << 10} {
		original := models[platform]
		small := original
		small.segmentBytes, small.segmentsPerDay = size, 3
		models[platform] = small
		t.Cleanup(func() { models[platform] = original })
	}
	return newSite(t, config)
}

func (s site) write(name, content string, mode os.FileMode) {
	s.tb.Helper()
	if err := os.WriteFile(filepath.Join(s.config, name), []byte(content), mode); err != nil {
		s.tb.Fatal(err)
	}
}

// execute runs a command with the site's configuration and returns its output.
func (s site) execute(ctx context.Context, newCommand func(*cliutil.App) *cobra.Command, format string, args ...string) (string, error) {
	var out strings.Builder
	a := cliutil.NewApp(testBuild, &out, &out)
	a.ConfigPath, a.StateDir, a.Format = s.config, filepath.Join(s.config, "state"), format
	cmd := newCommand(a)
	cmd.SilenceUsage, cmd.SilenceErrors = true, true
	cmd.SetArgs(args)
	err := cmd.ExecuteContext(ctx)
	return out.String(), err
}

// rehearse runs mqhk rehearse and checks its exit status and that it has cleaned up.
func (s site) rehearse(wantStatus int, args ...string) *result {
	s.tb.Helper()
	out, err := s.execute(s.tb.Context(), NewCommand, "json", args...)
	if cliutil.ExitCode(err) != wantStatus || err != nil && wantStatus == 0 {
		s.tb.Fatalf("rehearse %v: error %v, want exit status %d\n%s", args, err, wantStatus, out)
	}
	r := &result{scenario: new(scenario)}
	if err := json.Unmarshal([]byte(out), r); err != nil {
		s.tb.Fatal(err)
	}
	s.checkCleanedUp()
	return r
}

func (s site) checkCleanedUp() {
	s.tb.Helper()
	if left, err := os.ReadDir(s.temporary); err != nil || len(left) > 0 {
		s.tb.Errorf("temporary files were not removed: %v, %v", left, err)
	}
}
