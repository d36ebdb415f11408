package policies

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/plugins/sdk/schema"
)

// testSecret is the value of the environment variable MQHK_TEST_PASSWORD, which the files
// in testdata use as a secret. It must never appear in output.
const testSecret = "hunter2-from-env"

// loadValid loads the configuration in testdata/valid.
func loadValid(t *testing.T) *Configuration {
	t.Helper()
	t.Setenv("MQHK_TEST_PASSWORD", testSecret)
	c, err := Load(testChecks(), "testdata/valid")
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// testChecks returns fake validators and schemas for cron, plugins and connections.
func testChecks() Checks {
	return Checks{
		Cron: func(expression, _ string) (string, error) {
			switch {
			case strings.Contains(expression, "TZ="):
				return "", errors.New("no zone in the expression")
			case expression == "0 3 13 * 5":
				return "the 13th OR a Friday", nil
			}
			return "", nil
		},
		Plugins: map[string]schema.Schema{
			"diagnostics": {},
			"journal": {Fields: []schema.Field{
				{Name: "record_images", Kind: schema.Bool},
				{Name: "image_within", Kind: schema.Duration, Default: time.Hour, Min: int64(30 * time.Second), Max: int64(2 * time.Hour)},
				{Name: "space", Kind: schema.Size},
				{Name: "level", Kind: schema.Int, Min: 1, Max: 9},
				{Name: "when", Kind: schema.String, OneOf: []string{"never", "always"}},
				{Name: "objects", Kind: schema.Strings},
				{Name: "password", Kind: schema.String, Secret: true},
			}},
			"archive":    {},
			"cfbackup":   {Fields: []schema.Field{{Name: "interval", Kind: schema.Duration, Default: time.Hour, Min: int64(time.Minute), Max: int64(24 * time.Hour)}}},
			"smdsexpand": {},
			"strict":     {Fields: []schema.Field{{Name: "library", Kind: schema.String, Required: true, Doc: "the library"}}},
		},
		Allow: map[string]Capabilities{
			"journal": append(Commands("CHGJRN", "RCDMQMIMG"), Actions(AllowArchive, AllowDelete)...),
			"archive": append(Commands("RCDMQIMG"), Actions(AllowArchive, AllowMarkArchived, AllowDelete)...),

			"cfbackup":   Commands("BACKUP CFSTRUCT", "ARCHIVE LOG"),
			"smdsexpand": Commands("ALTER SMDS"),

			"diagnostics":  Actions(AllowDeleteFile, AllowSaveDocument),
			"configbackup": Actions(AllowSaveDocument),
		},
		Traits: map[string]PluginTraits{"cfbackup": {BacksUp: true, OnlyZOS: true}, "smdsexpand": {OnlyZOS: true}, "configbackup": {BacksUp: true}},
		Connections: map[string]schema.Schema{
			"sim":   {Fields: []schema.Field{{Name: "path", Kind: schema.String}}},
			"local": {},
			"ssh": {Fields: []schema.Field{
				{Name: "host", Kind: schema.String, Required: true},
				{Name: "port", Kind: schema.Int},
				{Name: "strict", Kind: schema.Bool},
				{Name: "ciphers", Kind: schema.Strings},
				{Name: "password", Kind: schema.String, Secret: true},
				{Name: "key", Kind: schema.String, Secret: true},
			}},
			"zosmf": {},
			"mqweb": {Fields: []schema.Field{
				{Name: "key", Kind: schema.String, Secret: true},
				{Name: "token", Kind: schema.String, Secret: true},
			}},
		},
	}
}

// errorMarker introduces an expected error in a fixture. A line may have several.
const errorMarker = "# ERROR: "

// expectedErrors returns the expected errors of the fixtures at path, keyed by file:line.
func expectedErrors(t *testing.T, path string) map[string][]string {
	t.Helper()
	files := []string{path}
	if info, err := os.Stat(path); err != nil {
		t.Fatal(err)
	} else if info.IsDir() {
		files, _ = filepath.Glob(filepath.Join(path, "*.hcl"))
	}
	want := map[string][]string{}
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		maps.Copy(want, parseErrorMarkers(file, string(text)))
	}
	return want
}

// parseErrorMarkers returns the messages after each errorMarker in text, keyed by
// file:line.
func parseErrorMarkers(file, text string) map[string][]string {
	want := map[string][]string{}
	for i, line := range strings.Split(text, "\n") {
		for _, message := range strings.Split(line, errorMarker)[1:] {
			key := fmt.Sprintf("%s:%d", file, i+1)
			want[key] = append(want[key], strings.TrimSpace(message))
		}
	}
	return want
}

// checkErrors checks that diags contains exactly the expected errors.
func checkErrors(t *testing.T, want map[string][]string, diags Diagnostics) {
	t.Helper()
	for _, d := range diags {
		if d.Warning {
			continue
		}
		key := fmt.Sprintf("%s:%d", d.File, d.Line)
		text := d.Summary + ": " + d.Detail
		i := slices.IndexFunc(want[key], func(w string) bool {
			return strings.Contains(filepath.ToSlash(text), filepath.ToSlash(w))
		})
		if i < 0 {
			t.Errorf("unexpected error: %s", d)
			continue
		}
		want[key] = slices.Delete(want[key], i, i+1)
	}
	for key, messages := range want {
		for _, message := range messages {
			t.Errorf("%s: missing error: %s", key, message)
		}
	}
}

// TestMain runs the tests in a copy of this directory, because Load refuses the files of a
// checkout that another user can change.
func TestMain(m *testing.M) {
	flag.Parse()
	if *update || flag.Lookup("test.fuzz").Value.String() != "" { // these write to testdata
		m.Run()
		return
	}
	dir, err := os.MkdirTemp("", "policies")
	if err != nil {
		panic(err)
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, os.DirFS(".")); err != nil {
		panic(err)
	}
	if err := os.Chdir(dir); err != nil {
		panic(err)
	}
	m.Run()
}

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
