package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/invopop/jsonschema"
	validator "github.com/santhosh-tekuri/jsonschema/v6"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/core/finding"
)

const (
	repositoryRoot = "../../../.."
	reportSchema   = "docs/reference/report.schema.json"
	readinessWords = "immediate restore-first impossible unknown"
)

// reportEnums lists the values of each field that has a closed set of them.
var reportEnums = map[string]string{
	"JSONReport.schema":        record.Schema,
	"Run.outcome":              "planned done partial failed interrupted skipped unfinished",
	"JSONTarget.platform":      "ibmi multiplatforms zos",
	"JSONTarget.failure":       "plugin connection authentication locked plan-rejected interrupted ledger other",
	"Health.state":             "ok warning critical unknown",
	"Finding.severity":         "info warning critical",
	"Measurement.unit":         "percent bytes seconds count",
	"Point.kind":               "restart media published unit-of-work page-set structure data-backup recovery-set replay hold unknown",
	"Guarantee.restart":        readinessWords,
	"Guarantee.media_recovery": readinessWords,
	"Guarantee.startup_damage": readinessWords,
	"Scenario.state":           readinessWords,
	"Segment.verdict":          "keep delete archive+delete archive defer archived lost",
	"Segment.state":            "current online saved freed partial zeroed empty reuse absent unknown",
	"Action.outcome":           "planned done failed pending retry unknown skipped",
	"ReclaimStep.cost":         "nothing strategy limits min-age keep-newest margin unsaved media-recovery restart",
}

// generateReportSchema derives the schema from the Go types and their comments.
func generateReportSchema(t *testing.T) *jsonschema.Schema {
	t.Helper()
	reflector := jsonschema.Reflector{Anonymous: true, ExpandedStruct: true, AllowAdditionalProperties: true, Mapper: func(typ reflect.Type) *jsonschema.Schema {
		if typ == reflect.TypeFor[finding.Severity]() { // an integer that is encoded as a word
			return &jsonschema.Schema{Type: "string"}
		}
		return nil
	}}
	for _, dir := range []string{"agent/record", "agent/report", "agent/monitor", "core/finding", "plugins/sdk"} {
		// The library joins its first two arguments to get the import path.
		if err := reflector.AddGoComments("github.com/mqhk/mqhk/cmd/mqhk/internal/cli", repositoryRoot+"/"+dir, jsonschema.WithFullComment()); err != nil {
			t.Fatal(err)
		}
	}
	schema := reflector.Reflect(report.JSONReport{})
	schema.Title = "mqhk report"
	delete(schema.Definitions, "Target") // JSONReport.Targets hides the record's
	unused := len(reportEnums)
	complete := func(name string, definition *jsonschema.Schema) {
		for key, property := range definition.Properties.FromOldest() {
			if property.Description == "" && property.Ref == "" {
				t.Errorf("%s.%s has no comment", name, key)
			}
			if words, ok := reportEnums[name+"."+key]; ok {
				unused--
				for word := range strings.FieldsSeq(words) {
					property.Enum = append(property.Enum, word)
				}
			}
		}
	}
	complete("JSONReport", schema)
	for name, definition := range schema.Definitions {
		complete(name, definition)
	}
	if unused > 0 {
		t.Errorf("%d entries of reportEnums name no field", unused)
	}
	return schema
}

func TestReferenceReportSchema(t *testing.T) {
	want, err := json.MarshalIndent(generateReportSchema(t), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	want = append(want, '\n')
	if *update {
		if err := os.WriteFile(filepath.Join(repositoryRoot, reportSchema), want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(readRepositoryFile(t, reportSchema), string(want)); diff != "" {
		t.Errorf("%s is out of date; run %s:\n%s", reportSchema, updateReference, diff)
	}
}

// compileStrictSchema compiles the published schema so that it also rejects the keys that
// it does not describe. The published one allows them, because fields may be added.
func compileStrictSchema(t *testing.T) *validator.Schema {
	t.Helper()
	text := strings.ReplaceAll(readRepositoryFile(t, reportSchema), `"properties": {`, `"additionalProperties": false, "properties": {`)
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
		if code := execute(args, &out, &stderr); code != 0 && code != 3 { // 3 is a critical finding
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
	examples, _ := filepath.Glob(repositoryRoot + "/examples/*.mqt")
	if len(examples) == 0 {
		t.Fatal("no examples")
	}
	for _, example := range examples {
		validate(`"health"`, "plan", "--transcript", example)
	}
	validate(`"reclaim"`, "plan", "--transcript", repositoryRoot+"/examples/qm1.mqt", "--need", "150MiB")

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
