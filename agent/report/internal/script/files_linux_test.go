package script

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/testutil/hosttools"
)

func TestShellFunctionsWithoutGNUTools(t *testing.T) {
	script := strings.Join(slices.Concat(shellPrologue, shellFilePrologue), "\n") + `
extent "$1/new"
old_file "$1" old 1 5; old_file "$1" new 1 5; old_file "$1" grown 1 5
old_file "$1/." grown 2 5; old_file "$1" grown 2 5`
	for _, kind := range []string{hosttools.POSIX, hosttools.BusyBox} {
		tools, dir, old := hosttools.Dir(t, kind), t.TempDir(), time.Unix(1e9, 0)
		if err := errors.Join(
			os.WriteFile(dir+"/old", []byte("x"), 0o600), os.Chtimes(dir+"/old", old, old),
			os.WriteFile(dir+"/grown", []byte("xx"), 0o600), os.Chtimes(dir+"/grown", old, old),
			os.WriteFile(dir+"/new", []byte("x"), 0o600),
		); err != nil {
			t.Fatal(err)
		}
		cmd := exec.CommandContext(t.Context(), tools+"/sh", "-c", script, "sh", dir)
		cmd.Env = []string{"PATH=" + tools}
		output, err := cmd.CombinedOutput() // stops at the path that is not the real one
		if left, _ := filepath.Glob(dir + "/*"); err == nil || !slices.Equal(left, []string{dir + "/grown", dir + "/new"}) {
			t.Errorf("%s: left %q, error %v\n%s", kind, left, err, output)
		}
	}
}
