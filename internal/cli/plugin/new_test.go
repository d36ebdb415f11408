package plugin

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/mod/modfile"

	versions "github.com/mqhk/mqhk"
)

// The modules that a new plugin's go.mod names are those that the packages for
// plugins are built with, and this module has a version and sums of each.
func TestKitModules(t *testing.T) {
	cmd := exec.Command("go", "list", "-deps", "-f", "{{with .Module}}{{.Path}}{{end}}", "./plugins/serve", "./plugins/plugintest")
	cmd.Dir = filepath.Join("..", "..", "..")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}
	used := strings.Fields(string(out))
	slices.Sort(used)
	used = slices.DeleteFunc(slices.Compact(used), func(path string) bool { return path == "github.com/mqhk/mqhk" })
	if !slices.Equal(used, kitModules) {
		t.Errorf("the packages use\n%q, the list has\n%q", used, kitModules)
	}
	ours, err := modfile.Parse("go.mod", versions.GoMod, nil)
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range kitModules {
		i := slices.IndexFunc(ours.Require, func(r *modfile.Require) bool { return r.Mod.Path == path })
		if i < 0 || !strings.Contains(string(versions.GoSum), path+" "+ours.Require[i].Mod.Version+" h1:") {
			t.Errorf("%s has no version, or no sum", path)
		}
	}
}
