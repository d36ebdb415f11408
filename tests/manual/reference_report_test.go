package manual

import (
	"encoding/json"
	"os"
	"path"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/invopop/jsonschema"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/agent/report"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const (
	repositoryRoot = "../.."
	reportSchema   = "docs/reference/report.schema.json"
	readinessWords = "immediate restore-first impossible unknown"
)

// reportEnums lists the values of each field that has a closed set of them.
var reportEnums = map[string]string{
	"JSONReport.schema":        record.Schema,
	"Run.outcome":              "planned done partial failed interrupted skipped unfinished",
	"JSONTarget.platform":      "ibmi multiplatforms zos",
	"JSONTarget.failure":       "plugin connection authentication locked plan-rejected interrupted ledger data other",
	"Health.state":             "ok warning critical unknown",
	"Finding.severity":         "info warning critical",
	"Measurement.unit":         "percent bytes seconds count",
	"Point.kind":               "restart media published unit-of-work page-set structure data-backup recovery-set replay hold unknown",
	"Guarantee.restart":        readinessWords,
	"Guarantee.media_recovery": readinessWords,
	"Guarantee.startup_damage": readinessWords,
	"Scenario.state":           readinessWords,
	"Segment.verdict":          "keep delete archive+delete archive defer archived lost absent",
	"Segment.state":            "current online saved freed partial zeroed empty reuse absent unknown",
	"Segment.afterwards":       "delete archive+delete migrate remove-by-mq",
	"Action.outcome":           "planned done failed pending retry unknown skipped",
	"ReclaimStep.cost":         "nothing images limits store media-recovery keep-newest margin delete-unsaved recovery-window",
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
	for _, dir := range []string{"agent/record", "agent/report", "agent/monitor", "core/disk", "core/finding", "internal/sandbox", "plugins/sdk"} {
		// The library joins its first two arguments to get the import path.
		if err := reflector.AddGoComments("github.com/mqhk/mqhk/tests/manual", repositoryRoot+"/"+dir, jsonschema.WithFullComment()); err != nil {
			t.Fatal(err)
		}
	}
	for name, comment := range reflector.CommentMap { // on Windows, the names contain ..\..
		reflector.CommentMap[path.Clean(filepath.ToSlash(name))] = comment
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
	if *harness.Update {
		if err := os.WriteFile(filepath.Join(repositoryRoot, reportSchema), want, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(readRepositoryFile(t, reportSchema), string(want)); diff != "" {
		t.Errorf("%s is out of date; run %s:\n%s", reportSchema, updateReference, diff)
	}
}
