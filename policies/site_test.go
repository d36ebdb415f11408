package policies

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// writeFiles creates a configuration directory.
func writeFiles(t *testing.T, files map[string]string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range files {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// Load reads every setting of a plugins block.
func TestPluginSettings(t *testing.T) {
	dir := writeFiles(t, map[string]string{"site.hcl": `plugins {
  directory = "plugins"
  timeout   = "1h"
}
`})
	c, err := Load(testChecks(), dir)
	if err != nil {
		t.Fatal(err)
	}
	want := PluginSettings{
		Directory: filepath.Join(dir, "plugins"), // relative to the configuration file
		Timeout:   time.Hour,
		Sandbox:   SandboxRequired,
		Access:    map[string]Access{},
	}
	if diff := cmp.Diff(want, c.Plugins, cmpopts.IgnoreFields(PluginSettings{}, "At")); diff != "" {
		t.Error(diff)
	}
}

// The plugin directory has no default; in particular it is never the working directory.
func TestNoPluginSettings(t *testing.T) {
	c, err := Load(testChecks(), writeFiles(t, map[string]string{"a.hcl": "plugins {\n}\n"}))
	if err != nil || c.Plugins.Directory != "" {
		t.Errorf("empty plugins block: got directory %q, %v; want none", c.Plugins.Directory, err)
	}
	if c, err = Load(testChecks(), t.TempDir()); err != nil || c.Plugins.Directory != "" || c.Plugins.At.Line != 0 {
		t.Errorf("no plugins block: got %v, %v; want zero settings", c.Plugins, err)
	}
}

// The error for the sandbox setting of 0.6.0 says what to write instead.
func TestSandboxAuto(t *testing.T) {
	_, err := Load(testChecks(), writeFiles(t, map[string]string{"a.hcl": "plugins {\n  sandbox = \"auto\"\n}\n"}))
	diags, _ := errors.AsType[Diagnostics](err)
	if len(diags) != 1 || diags[0].Line != 2 || !strings.Contains(diags[0].Detail, "remove this line") || !strings.Contains(diags[0].Detail, `sandbox = "off"`) {
		t.Errorf("Load returned %v, want one error with both replacements", err)
	}
}

// Only one plugins block is allowed across all files.
func TestPluginSettingsTwice(t *testing.T) {
	dir := writeFiles(t, map[string]string{"a.hcl": "plugins {\n}\n", "b.hcl": "\nplugins {\n}\n"})
	_, err := Load(testChecks(), dir)
	var diags Diagnostics
	if !errors.As(err, &diags) || len(diags) != 1 || diags[0].Line != 2 || !strings.Contains(diags[0].Detail, "a.hcl:1:1") {
		t.Errorf("Load returned %v, want one error at the second block", err)
	}
}

// A policy file outside the configuration is untrusted and must not set the plugin
// directory.
func TestPluginSettingsInPolicyFile(t *testing.T) {
	c, err := Load(testChecks(), t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	dir := writeFiles(t, map[string]string{"p.hcl": `plugins {
  directory = "/tmp"
}
policy "p" {
  task "journal" "r" {
    targets  = ["ibmi/*"]
    strategy = "conservative"
  }
}
`})
	_, err = c.Find(filepath.Join(dir, "p.hcl"))
	var diags Diagnostics
	if !errors.As(err, &diags) || len(diags) != 1 || diags[0].Line != 1 || diags[0].Summary != "plugins in a policy file" {
		t.Errorf("Find returned %v, want one error at the plugins block", err)
	}
}

func TestLoadSkipsLockFile(t *testing.T) {
	dir := writeFiles(t, map[string]string{LockName: "plugin \"fdc\" {\n"})
	if _, err := Load(testChecks(), dir); err != nil {
		t.Error(err)
	}
}

// A task may use a third-party plugin that is listed in the lock file, although its
// schema is unknown. For an unlisted plugin, the error suggests a similar name or says
// how to add it.
func TestLockedPluginIsKnown(t *testing.T) {
	writePolicyFor := func(plugin string) string {
		return writeFiles(t, map[string]string{"p.hcl": `policy "p" {
  task "` + plugin + `" "t" {
    targets  = ["multiplatforms/*"]
    strategy = "conservative"
    config {
      anything = "goes"
    }
  }
}
`})
	}
	checks := testChecks()
	checks.Locked = []string{"tidy"}
	if _, err := Load(checks, writePolicyFor("tidy")); err != nil {
		t.Errorf("a locked plugin: %v", err)
	}
	for plugin, want := range map[string]string{
		"tydy":     `did you mean "tidy"?`,
		"jurnal":   `did you mean "journal"?`,
		"whatever": "mqhk plugin lock whatever",
	} {
		_, err := Load(checks, writePolicyFor(plugin))
		var diags Diagnostics
		if !errors.As(err, &diags) || len(diags) != 1 || diags[0].Line != 2 || !strings.Contains(diags[0].Detail, want) {
			t.Errorf("%s: %v, want %q", plugin, err, want)
		}
	}
}

// For every kind of store, a relative path is resolved against the directory of the
// configuration file. An error from Checks.Store is reported at the store's block.
func TestStorePathAndCheck(t *testing.T) {
	dir := t.TempDir()
	file := filepath.Join(dir, "stores.hcl")
	tape := t.TempDir()
	text := `store "vault" {
  kind = "directory"
  path = "vault"
}

store "tape" {
  kind = "command"
  path = ` + strconv.Quote(tape) + `
}

store "brms" {
  kind = "external"
}
`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	checks := Checks{Stores: map[string]schema.Schema{"directory": {}, "command": {}, "external": {}}}
	var checked []string
	checks.Store = func(s Store) error { checked = append(checked, s.Name); return nil }
	c, err := Load(checks, dir)
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"vault": filepath.Join(dir, "vault"), "tape": tape, "brms": ""} {
		if s, ok := c.Store(name); !ok || s.Path != want {
			t.Errorf("store %s: path %q, want %q", name, s.Path, want)
		}
	}
	if got := strings.Join(checked, " "); got != "vault tape" { // an external store has nothing to check
		t.Errorf("Checks.Store was called for %q, want vault and tape", got)
	}

	checks.Store = func(s Store) error { return errors.New("no such program") }
	_, err = Load(checks, dir)
	var diags Diagnostics
	if !errors.As(err, &diags) || len(diags) != 2 || diags[0].Line != 1 || !strings.Contains(diags[1].String(), "stores.hcl:6:") || !strings.Contains(diags[1].Detail, "no such program") {
		t.Errorf("got diagnostics %v, want one at each of the first two stores", diags)
	}
}
