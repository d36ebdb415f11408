package platforms

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A shipped transcript has critical findings exactly if examples/README.md lists it under
// "Failure examples". This holds for each bundled policy, and without --policy.
func TestExamplesAreHealthy(t *testing.T) {
	t.Parallel()
	dir := filepath.Join("..", "..", "examples")
	readme, err := os.ReadFile(filepath.Join(dir, "README.md"))
	if err != nil {
		t.Fatal(err)
	}
	healthy, failures, _ := strings.Cut(string(readme), "### Failure examples")
	files, _ := filepath.Glob(filepath.Join(dir, "*.mqt"))
	if len(files) == 0 {
		t.Fatalf("no transcripts in %s", dir)
	}
	for _, file := range files {
		name := filepath.Base(file)
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			want := 0
			switch link := "(" + name + ")"; {
			case strings.Contains(failures, link):
				want = 3 // a finding reached --fail-on
				if !strings.Contains(name, "lost") && !strings.Contains(name, "fail") {
					t.Error(`the name of a failure example must contain "lost" or "fail"`)
				}
			case !strings.Contains(healthy, link):
				t.Error("examples/README.md does not list it")
			}
			for _, policy := range [][]string{nil, {"--policy", "conservative"}, {"--policy", "fast-startup"}, {"--policy", "aggressive"}} {
				args := append([]string{"plan", "--config", t.TempDir(), "--state", t.TempDir(), "--fail-on", "critical", "--transcript", file}, policy...)
				if status := harness.Execute(args, io.Discard, io.Discard); status != want {
					t.Errorf("mqhk %s: exit %d, want %d", strings.Join(args, " "), status, want)
				}
			}
		})
	}
}
