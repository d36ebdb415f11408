//go:build unix

package registry

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/plugins"
	"github.com/mqhk/mqhk/plugins/serve"
	"github.com/mqhk/mqhk/policies"
)

// TestMain lets the test binary act as a plugin, when it has a plugin's file name or a
// script calls it with "serve", or as another process that locks a plugin.
func TestMain(m *testing.M) {
	if len(os.Args) == 4 && os.Args[1] == "serve" {
		serve.Plugin(fakePlugin{os.Args[2], os.Args[3]})
		return
	}
	if name, ok := pluginName(filepath.Base(os.Args[0])); ok {
		serve.Plugin(fakePlugin{name, "2.0.0"})
		return
	}
	if len(os.Args) == 4 && os.Args[1] == "lock" {
		r := &Registry{Config: os.Args[2], Settings: policies.PluginSettings{Directory: os.Args[2]}}
		if _, err := r.Lock(context.Background(), LockOptions{Plugin: os.Args[3]}); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	os.Exit(m.Run())
}

type fakePlugin struct{ name, version string }

func (f fakePlugin) Describe() plugins.Description {
	return plugins.Description{Name: f.name, Version: f.version, Doc: "Does nothing."}
}

func (f fakePlugin) Plan(context.Context, plugins.Request, plugins.Host) (plugins.Plan, error) {
	return plugins.Plan{}, nil
}

// site is a registry with temporary configuration and plugin directories.
type site struct {
	*testing.T
	*Registry
}

// newSite returns a site whose only built-in plugin is journal.
func newSite(t *testing.T) *site {
	t.Helper()
	s := &site{t, &Registry{
		Builtins: []string{"journal"}, Config: filepath.Join(t.TempDir(), "mqhk.d"),
		Settings: policies.PluginSettings{Directory: filepath.Join(t.TempDir(), "plugins")},
	}}
	s.must(os.Mkdir(s.Config, 0o755))
	s.must(os.Mkdir(s.Settings.Directory, 0o755))
	return s
}

func (s *site) must(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

// path returns the path of a plugin's file.
func (s *site) path(name string) string { return filepath.Join(s.Settings.Directory, prefix+name) }

// installScript installs a shell script that runs lines and then serves a fakePlugin.
func (s *site) installScript(name, version string, lines ...string) string {
	s.Helper()
	s.writeScript(s.path(name), name, version, lines...)
	return s.path(name)
}

// writeScript writes such a script atomically, because it may be started concurrently.
func (s *site) writeScript(path, name, version string, lines ...string) {
	s.Helper()
	self, err := os.Executable()
	s.must(err)
	text := fmt.Sprintf("#!/bin/sh\n%s\nexec '%s' serve '%s' '%s'\n", strings.Join(lines, "\n"), self, name, version)
	s.must(os.WriteFile(path+".new", []byte(text), 0o755))
	s.must(os.Rename(path+".new", path))
}

// installBinary installs a copy of the test binary as a plugin.
func (s *site) installBinary(name string) string {
	s.Helper()
	self, err := os.Executable()
	s.must(err)
	from, err := os.Open(self)
	s.must(err)
	defer from.Close()
	to, err := os.OpenFile(s.path(name), os.O_CREATE|os.O_WRONLY|os.O_TRUNC, 0o755)
	s.must(err)
	_, err = io.Copy(to, from)
	s.must(errors.Join(err, to.Close()))
	return s.path(name)
}

func (s *site) mustLock(opts LockOptions) Change {
	s.Helper()
	c, err := s.Lock(s.Context(), opts)
	s.must(err)
	return c
}

// lockText returns the contents of the lock file, or "" if it does not exist.
func (s *site) lockText() string {
	s.Helper()
	text, err := os.ReadFile(filepath.Join(s.Config, policies.LockName))
	if !errors.Is(err, os.ErrNotExist) {
		s.must(err)
	}
	return string(text)
}

func (s *site) startAndStop(name string) error {
	process, err := s.Start(s.Context(), name, nil)
	if err != nil {
		return err
	}
	return process.Stop()
}

// assertRefused checks that err is a RefusedError with the given state.
func (s *site) assertRefused(err error, want State) *RefusedError {
	s.Helper()
	var refused *RefusedError
	if !errors.As(err, &refused) || refused.State != want {
		s.Fatalf("got %v, want a refusal: %s", err, want)
	}
	return refused
}

func (s *site) listEntry(name string) Entry {
	s.Helper()
	list, err := s.List()
	s.must(err)
	for _, e := range list {
		if e.Name == name {
			return e
		}
	}
	s.Fatalf("%q is not in the list %v", name, list)
	return Entry{}
}
