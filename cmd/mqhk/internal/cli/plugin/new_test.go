package plugin

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"
)

// sdkModules must match the SDK's dependencies, and the generated go.mod and go.sum must
// list each of them.
func TestSDKModules(t *testing.T) {
	cmd := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", "./plugins/sdk/serve", "./plugins/sdk/plugintest")
	cmd.Dir = filepath.Join("..", "..", "..", "..", "..")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	used := strings.Fields(string(out))
	slices.Sort(used)
	used = slices.DeleteFunc(slices.Compact(used), func(path string) bool { return path == "github.com/mqhk/mqhk" })
	if !slices.Equal(used, sdkModules) {
		t.Errorf("the SDK depends on\n%q, but sdkModules is\n%q", used, sdkModules)
	}
	mod, sum, err := (&scaffold{Module: "example.com/plugin"}).modFiles()
	if err != nil {
		t.Fatal(err)
	}
	generated, err := modfile.Parse("go.mod", mod, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range sdkModules {
		i := slices.IndexFunc(generated.Require, func(r *modfile.Require) bool { return r.Mod.Path == path })
		if i < 0 || !strings.Contains(string(sum), path+" "+generated.Require[i].Mod.Version+" h1:") {
			t.Errorf("%s is missing from go.mod or go.sum", path)
		}
	}
}
