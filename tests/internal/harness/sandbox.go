package harness

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/sandbox"
)

// NeedSandbox skips a test on a system without a sandbox. It is for tests that run a script or
// plugin with a configuration that they must not change, such as one from the manual.
func NeedSandbox(tb testing.TB) {
	tb.Helper()
	if err := sandbox.Check(); err != nil {
		tb.Skip(err)
	}
}

var pluginsBlock = lazyregexp.New(`(?m)^plugins \{\s*(directory\s*=\s*"[^"]*")`)

// AllowPlugins returns a configuration whose scripts and plugins can run on this system. Where there
// is no sandbox, it adds sandbox = "off" to a plugins block that begins with its directory and lacks that setting.
func AllowPlugins(config string) string {
	if !pluginsBlock.MatchString(config) || strings.Contains(config, "sandbox") || sandbox.Check() == nil {
		return config
	}
	return pluginsBlock.ReplaceAllString(config, "plugins {\n  $1\n  sandbox = \"off\"\n")
}

// allowPluginsIn applies [AllowPlugins] to the configuration files in and below dir.
func allowPluginsIn(dir string) error {
	return filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || !strings.HasSuffix(path, ".hcl") {
			return err
		}
		config, err := os.ReadFile(path)
		if err != nil || !pluginsBlock.Match(config) {
			return err
		}
		return os.WriteFile(path, []byte(AllowPlugins(string(config))), 0o600)
	})
}
