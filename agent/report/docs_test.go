package report

import (
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
)

var docsPath = filepath.Join("..", "..", "docs", "report.md")

func readDocs(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(docsPath)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

var (
	headingPattern  = regexp.MustCompile("^### (`.*)$")             // a level 3 heading that starts with a JSON path
	jsonPathPattern = regexp.MustCompile("`([^`]+)`")               // one JSON path in such a heading
	fieldRowPattern = regexp.MustCompile("^\\| `([a-z0-9_]+)` \\|") // a table row that describes a field
)

// documentedFields returns the fields that docs/report.md lists for each JSON path. A
// level 3 heading names one or more paths in backquotes, and each table row below it
// starts with a field name.
func documentedFields(text string) map[string][]string {
	result := map[string][]string{}
	var jsonPaths []string
	for _, l := range strings.Split(text, "\n") {
		if strings.HasPrefix(l, "#") {
			jsonPaths = nil
		}
		if m := headingPattern.FindStringSubmatch(l); m != nil {
			for _, p := range jsonPathPattern.FindAllStringSubmatch(m[1], -1) {
				jsonPaths = append(jsonPaths, p[1])
				result[p[1]] = []string{}
			}
		}
		if m := fieldRowPattern.FindStringSubmatch(l); m != nil {
			for _, jsonPath := range jsonPaths {
				result[jsonPath] = append(result[jsonPath], m[1])
			}
		}
	}
	return result
}

// collectFields adds the JSON field names of typ and its nested types to result, by JSON
// path. jsonPath is the path of typ, such as "targets[].segments[]".
func collectFields(jsonPath string, typ reflect.Type, result map[string][]string) {
	for typ.Kind() == reflect.Pointer {
		typ = typ.Elem()
	}
	if typ.Kind() == reflect.Slice {
		collectFields(jsonPath+"[]", typ.Elem(), result)
		return
	}
	if typ.Kind() != reflect.Struct {
		return
	}
	result[jsonPath] = []string{}
	for i := range typ.NumField() {
		name, _, _ := strings.Cut(typ.Field(i).Tag.Get("json"), ",")
		result[jsonPath] = append(result[jsonPath], name)
		collectFields(strings.TrimPrefix(jsonPath+"."+name, "record."), typ.Field(i).Type, result)
	}
}

// docs/report.md must list exactly the fields of each record type, in order.
func TestDocsListAllFields(t *testing.T) {
	want := map[string][]string{}
	collectFields("record", reflect.TypeFor[record.Record](), want)
	got := documentedFields(readDocs(t))
	for jsonPath, fields := range want {
		if !slices.Equal(fields, got[jsonPath]) {
			t.Errorf("%s has fields %v, but the documentation lists %v", jsonPath, fields, got[jsonPath])
		}
		delete(got, jsonPath)
	}
	for jsonPath := range got {
		t.Errorf("the documentation lists %s, which does not exist", jsonPath)
	}
}
