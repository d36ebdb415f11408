package policies

import (
	"flag"
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var update = flag.Bool("update", false, "update the golden files")

// checkGolden compares got with a file in testdata.
func checkGolden(t *testing.T, name, got string) {
	t.Helper()
	path := filepath.Join("testdata", name)
	if *update {
		if err := os.WriteFile(path, []byte(got), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), got); diff != "" {
		t.Errorf("%s (-want +got):\n%s", path, diff)
	}
}

func TestDescribe(t *testing.T) {
	for _, p := range loadValid(t).Policies {
		checkGolden(t, "sentences/"+p.Name+".txt", Describe(p))
	}
}

func TestDescribeCron(t *testing.T) {
	for expression, want := range map[string]string{
		"0 2 * * *":    "every day at 02:00",
		"5 14 * * 7":   "every Sunday at 14:05",
		"*/15 * * * *": "every 15 minutes",
		"0 * * * *":    "every hour",
		"0 * * * 1":    `on the schedule "0 * * * 1"`,
		"*/7 * * * *":  `on the schedule "*/7 * * * *"`,
		"0 2 1 * *":    `on the schedule "0 2 1 * *"`,
		"0 2 * * 1-5":  `on the schedule "0 2 * * 1-5"`,
		"@daily":       `on the schedule "@daily"`,
	} {
		if got := describeCron(expression); got != want {
			t.Errorf("describeCron(%q) = %q, want %q", expression, got, want)
		}
	}
}
