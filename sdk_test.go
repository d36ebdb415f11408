package mqhk

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"strings"
	"testing"
)

// SDK must hold every source file of the SDK's packages and of their dependencies in this
// module, and no other Go file. Build constraints are ignored, so that the files of all
// operating systems count.
func TestSDKIsComplete(t *testing.T) {
	queue := []string{"plugins", "plugins/sdk/plugintest", "plugins/sdk/schema", "plugins/sdk/serve"}
	visited, needed := map[string]bool{}, map[string]bool{}
	for ; len(queue) > 0; queue = queue[1:] {
		dir := queue[0]
		if visited[dir] {
			continue
		}
		visited[dir] = true
		names, err := fs.Glob(os.DirFS("."), dir+"/*.go")
		if err != nil || len(names) == 0 {
			t.Fatalf("%s has no Go files (%v)", dir, err)
		}
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") {
				continue
			}
			needed[name] = true
			if _, err := fs.Stat(SDK, name); err != nil {
				t.Errorf("%s is not embedded; add it to sdk.go", name)
			}
			queue = append(queue, importedDirs(t, name)...)
		}
	}
	err := fs.WalkDir(SDK, ".", func(name string, _ fs.DirEntry, err error) error {
		if path.Ext(name) == ".go" && !needed[name] {
			t.Errorf("%s is embedded but not needed; remove it from sdk.go", name)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

// importedDirs returns the directories of the packages of this module that a file imports.
func importedDirs(t *testing.T, name string) (dirs []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	for _, spec := range file.Imports {
		if dir, ok := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), "github.com/mqhk/mqhk/"); ok {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}
