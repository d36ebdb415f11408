package main

// The validator is slow to initialize, so it is kept out of the tests of package cli, which
// start their own binary hundreds of times.

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin/builtintest"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	_ "github.com/mqhk/mqhk/internal/testutil/testrun" // puts the files in memory
)

const reportSchema = "../../docs/reference/report.schema.json"

func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "plugin-serve" { // in the nightly run
		main()
	}
	m.Run()
}

// compileStrictSchema compiles the published schema so that it also rejects the keys that
// it does not describe. The published one allows them, because fields may be added.
func compileStrictSchema(t *testing.T) *validator.Schema {
	t.Helper()
	published, err := os.ReadFile(reportSchema)
	if err != nil {
		t.Fatal(err)
	}
	text := strings.ReplaceAll(string(published), `"properties": {`, `"additionalProperties": false, "properties": {`)
	document, err := validator.UnmarshalJSON(strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	compiler := validator.NewCompiler()
	compiler.AssertFormat()
	if err := compiler.AddResource(reportSchema, document); err != nil {
		t.Fatal(err)
	}
	return compiler.MustCompile(reportSchema)
}

func TestReportsMatchSchema(t *testing.T) {
	schema, dir := compileStrictSchema(t), t.TempDir()
	mqhk := func(args ...string) string {
		t.Helper()
		var out, stderr bytes.Buffer
		args = append(args, "--config", filepath.Join(dir, "config"), "--state", filepath.Join(dir, "state"))
		if code := cli.Execute(cliutil.Build{Builtins: builtintest.Plugins(cliutil.Version(""))}, args, nil, &out, &stderr); code != 0 && code != 3 { // 3 is a critical finding
			t.Fatalf("mqhk %s: exit status %d: %s", args, code, &stderr)
		}
		return out.String()
	}
	check := func(text string) error {
		document, err := validator.UnmarshalJSON(strings.NewReader(text))
		if err != nil {
			t.Fatal(err)
		}
		return schema.Validate(document)
	}
	validate := func(want string, args ...string) string {
		t.Helper()
		text := mqhk(append(args, "--format", "json")...)
		if err := check(text); err != nil || !strings.Contains(text, want) {
			t.Errorf("mqhk %s: want a valid report with %s; error: %v", args, want, err)
		}
		return text
	}
	if err := os.Mkdir(filepath.Join(dir, "config"), 0o700); err != nil {
		t.Fatal(err)
	}
	examples, _ := filepath.Glob("../../examples/*.mqt")
	if len(examples) == 0 {
		t.Fatal("no examples")
	}
	for _, example := range examples {
		validate(`"health"`, "plan", "--transcript", example)
	}
	const stated = "policy \"site\" {\nextends = \"conservative\"\nrecovery_window = \"0s\"\n}\n"
	if err := os.WriteFile(filepath.Join(dir, "config", "policy.hcl"), []byte(stated), 0o600); err != nil {
		t.Fatal(err)
	}
	validate(`"reclaim"`, "plan", "--transcript", "../../examples/qm1.mqt", "--need", "150MiB")

	t.Chdir(dir) // the simulator keeps its files in the working directory
	mqhk("sim", "init", "ORDERS", "--threshold", "512KiB", "--no-sync", "--configure")
	mqhk("sim", "workload", "ORDERS", "office", "--seed", "7")
	mqhk("sim", "advance", "3h")
	validate(`"first-run"`, "run", "--policy", "aggressive", "--apply")
	applied := validate(`"read_back"`, "run", "--policy", "aggressive", "--apply")

	for valid, corrupted := range map[string]string{
		`"verdict": "keep"`: `"verdict": "may go"`,
		`"dry_run": false`:  `"dry_run": "no"`,
		`"dry_run": false,`: ``,
		`"read_back"`:       `"readback"`,
	} {
		if check(strings.Replace(applied, valid, corrupted, 1)) == nil {
			t.Errorf("the schema accepts a report with %q instead of %q", corrupted, valid)
		}
	}
}
