package pluginhost

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// These tests cover the environment in which a plugin process starts, including the
// directory of its socket. See fakePlugin in main_test.go for the plugin, and
// process_test.go for startPlugin, testRequest and echoQuerier.

// A plugin inherits only the allowed variables, has empty standard input, and gets a
// private socket directory.
func TestPluginEnvironment(t *testing.T) {
	t.Setenv("MQHK_SECRET", "sesame")
	t.Setenv("LANG", "de_DE.UTF-8")
	p := startPlugin(t, "environment", Settings{})
	plan, err := p.Plan(t.Context(), testRequest, echoQuerier, Events{})
	if err != nil {
		t.Fatal(err)
	}
	env := plan.Objects[0].Attributes
	// The plugin reports reading its standard input as "stdin": the byte count and the
	// error.
	if _, leaked := env["MQHK_SECRET"]; leaked || env["LANG"] != "de_DE.UTF-8" || env["stdin"] != "0 <nil>" {
		t.Errorf("plugin environment = %v, want LANG, no MQHK_SECRET and empty standard input", env)
	}
	if env["PLUGIN_UNIX_SOCKET_DIR"] != p.socketDir {
		t.Errorf("socket directory = %q, want %q", env["PLUGIN_UNIX_SOCKET_DIR"], p.socketDir)
	}
	if info, err := os.Stat(p.socketDir); err != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("socket directory has mode %v (error %v), want 0700", info.Mode(), err)
	}
}

func TestTooLongSocketDirectory(t *testing.T) {
	t.Parallel()
	base := filepath.Join(t.TempDir(), strings.Repeat("x", 120))
	_, err := Start(t.Context(), fakeSource("nothing"), Settings{SocketBase: base})
	if err == nil || !strings.Contains(err.Error(), base) || !strings.Contains(err.Error(), "and the limit is") {
		t.Errorf("got %v, want an error that names the directory and the length limit", err)
	}
}

func TestLongTemporaryDirectoryIsAvoided(t *testing.T) {
	t.Setenv("TMPDIR", "/tmp/"+strings.Repeat("x", 120))
	dir, err := makeSocketDir("")
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(dir); err != nil {
		t.Error(err)
	}
}
