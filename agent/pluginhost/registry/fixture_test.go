//go:build unix

package registry

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/serve"
	"github.com/mqhk/mqhk/policies"
)

// TestMain lets the test binary act as a helper process instead of running tests:
//
//   - With the arguments "serve NAME VERSION", it is a plugin.
//   - With the arguments "lock DIR NAME", it adds a plugin to the lock file in DIR, which
//     lists the approved plugins.
func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == "serve" {
		serve.Plugin(fakePlugin{os.Args[2], os.Args[3]})
		return
	}
	if len(os.Args) == 4 && os.Args[1] == "lock" {
		r := &Registry{Config: os.Args[2], Settings: policies.PluginSettings{Sandbox: policies.SandboxOff, Directory: os.Args[2]}}
		if _, err := r.Lock(context.Background(), os.Args[3], false, nil); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

// fakePlugin is a plugin that only reports its name and version.
type fakePlugin struct{ name, version string }

func (f fakePlugin) Describe() sdk.Description {
	return sdk.Description{Name: f.name, Version: f.version, Doc: "Does nothing."}
}

func (f fakePlugin) Plan(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) {
	return sdk.Plan{}, nil
}

// fixture is a registry with temporary configuration and plugin directories, together
// with the test that uses it.
type fixture struct {
	*testing.T
	*Registry
}

// newFixture returns a fixture whose only built-in plugin is journal. It has no sandbox, so that
// a plugin can show with a file that it has run.
func newFixture(t *testing.T) *fixture {
	t.Helper()
	fx := &fixture{t, &Registry{
		Builtins: []string{"journal"}, Config: filepath.Join(t.TempDir(), "mqhk.d"),
		Settings: policies.PluginSettings{Sandbox: policies.SandboxOff, Directory: filepath.Join(t.TempDir(), "plugins")},
	}}
	fx.must(os.Mkdir(fx.Config, 0o755))
	fx.must(os.Mkdir(fx.Settings.Directory, 0o755))
	return fx
}

func (fx *fixture) must(err error) {
	fx.Helper()
	if err != nil {
		fx.Fatal(err)
	}
}

// path returns the path of a plugin's file.
func (fx *fixture) path(name string) string {
	return filepath.Join(fx.Settings.Directory, filePrefix+name)
}

// installScript installs a plugin in the plugin directory and returns its path. The
// plugin is a shell script that runs the given lines and then serves a fakePlugin.
func (fx *fixture) installScript(name, version string, lines ...string) string {
	fx.Helper()
	fx.writeScript(fx.path(name), name, version, lines...)
	return fx.path(name)
}

// writeScript writes the script that installScript describes to path. It replaces the
// file atomically, because the script may be started concurrently.
func (fx *fixture) writeScript(path, name, version string, lines ...string) {
	fx.Helper()
	self, err := os.Executable()
	fx.must(err)
	text := fmt.Sprintf("#!/bin/sh\n%s\nexec '%s' serve '%s' '%s'\n", strings.Join(lines, "\n"), self, name, version)
	fx.must(os.WriteFile(path+".new", []byte(text), 0o755))
	fx.must(os.Rename(path+".new", path))
}

// mustLock adds a plugin to the lock file, or fails the test.
func (fx *fixture) mustLock(name string) Entry {
	fx.Helper()
	c, err := fx.Lock(fx.Context(), name, false, nil)
	fx.must(err)
	return c
}

// lockText returns the contents of the lock file, or "" if it does not exist.
func (fx *fixture) lockText() string {
	fx.Helper()
	text, err := os.ReadFile(filepath.Join(fx.Config, policies.LockName))
	if !errors.Is(err, os.ErrNotExist) {
		fx.must(err)
	}
	return string(text)
}

func (fx *fixture) startAndStop(name string) error {
	process, err := fx.Start(fx.Context(), name, nil)
	if err != nil {
		return err
	}
	return process.Stop()
}

// assertRefused checks that err is a RefusedError with the given state.
func (fx *fixture) assertRefused(err error, want State) *RefusedError {
	fx.Helper()
	var refused *RefusedError
	if !errors.As(err, &refused) || refused.State != want {
		fx.Fatalf("got %v, want a refusal: %s", err, want)
	}
	return refused
}

// listEntry returns the named plugin's entry in the result of List, or fails the test.
func (fx *fixture) listEntry(name string) Entry {
	fx.Helper()
	list, err := fx.List()
	fx.must(err)
	for _, e := range list {
		if e.Name == name {
			return e
		}
	}
	fx.Fatalf("%q is not in the list %v", name, list)
	return Entry{}
}
