package finding_test

import (
	"encoding/json"
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/mqhk/mqhk/core/finding"
)

// codePattern restricts codes to lower-case words and hyphens, because codes are used in
// alerts and file names.
var codePattern = regexp.MustCompile(`^[a-z]+(-[a-z]+)*$`)

// Every Code constant has exactly one well-formed catalog entry, and every entry has a
// constant.
func TestCatalogComplete(t *testing.T) {
	seen := map[finding.Code]bool{}
	for _, entry := range finding.Catalog() {
		if !codePattern.MatchString(string(entry.Code)) {
			t.Errorf("code %q is malformed", entry.Code)
		}
		if seen[entry.Code] {
			t.Errorf("code %s has two entries", entry.Code)
		}
		seen[entry.Code] = true
		for _, text := range []string{entry.Meaning, entry.Remedy} {
			if !strings.HasSuffix(text, ".") {
				t.Errorf("code %s: %q does not end with a period", entry.Code, text)
			}
		}
	}
	for name, code := range declaredCodes(t) {
		if !seen[code] {
			t.Errorf("constant %s (%s) has no entry", name, code)
		}
		delete(seen, code)
	}
	for code := range seen {
		t.Errorf("entry %s has no constant", code)
	}
}

// declaredCodes returns the constants of type Code by name. It parses the source, because
// that is the only way to find a constant that has no catalog entry.
func declaredCodes(t *testing.T) map[string]finding.Code {
	t.Helper()
	codes := map[string]finding.Code{}
	files, _ := filepath.Glob("catalog*.go")
	for _, name := range files {
		file, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		readCodes(t, file, codes)
	}
	if len(codes) == 0 {
		t.Fatal("no code is declared")
	}
	return codes
}

// readCodes adds the constants of type Code in file to codes.
func readCodes(t *testing.T, file *ast.File, codes map[string]finding.Code) {
	t.Helper()
	ast.Inspect(file, func(node ast.Node) bool {
		spec, ok := node.(*ast.ValueSpec)
		if !ok {
			return true
		}
		if kind, ok := spec.Type.(*ast.Ident); !ok || kind.Name != "Code" {
			return true
		}
		for i, name := range spec.Names {
			text, err := strconv.Unquote(spec.Values[i].(*ast.BasicLit).Value)
			if err != nil {
				t.Fatalf("constant %s: %v", name.Name, err)
			}
			codes[name.Name] = finding.Code(text)
		}
		return false
	})
}

func TestCatalogReturnsCopy(t *testing.T) {
	finding.Catalog()[0].Meaning = "changed"
	if finding.Catalog()[0].Meaning == "changed" {
		t.Error("a caller can modify the catalog")
	}
}

func TestNewUsesCatalogSeverity(t *testing.T) {
	for _, entry := range finding.Catalog() {
		if got := finding.New(entry.Code, "text"); got.Severity != entry.Severity {
			t.Errorf("New(%s) has severity %s, want %s", entry.Code, got.Severity, entry.Severity)
		}
	}
	got := finding.New("never-heard-of", "%d receivers", 3)
	want := finding.Finding{Severity: finding.Critical, BlocksDeletion: true, Code: "never-heard-of", Message: "3 receivers"}
	if got != want {
		t.Errorf("New of an unknown code = %+v, want %+v", got, want)
	}
}

func TestSeverityRoundTrip(t *testing.T) {
	for _, severity := range []finding.Severity{finding.Info, finding.Warning, finding.Critical} {
		before := finding.Finding{Severity: severity, Code: finding.OnHold, Message: "case 4711"}
		text, err := json.Marshal(before)
		if err != nil {
			t.Fatal(err)
		}
		var after finding.Finding
		if err := json.Unmarshal(text, &after); err != nil || after != before {
			t.Errorf("%s came back as %+v, %v", text, after, err)
		}
	}
	for _, word := range []string{"", "Info", "error", "critical "} {
		if _, err := finding.ParseSeverity(word); err == nil {
			t.Errorf("severity %q was accepted", word)
		}
	}
	untouched := finding.Warning
	if err := untouched.UnmarshalText([]byte("fatal")); err == nil || untouched != finding.Warning {
		t.Errorf("after invalid input: severity %s, error %v; want an unchanged severity and an error", untouched, err)
	}
}

func TestMaxSeverity(t *testing.T) {
	if _, ok := finding.MaxSeverity(nil); ok {
		t.Error("got a severity for no findings")
	}
	rapid.Check(t, func(t *rapid.T) {
		entries := rapid.SliceOfN(rapid.SampledFrom(finding.Catalog()), 1, 20).Draw(t, "codes")
		var findings []finding.Finding
		for _, entry := range entries {
			findings = append(findings, finding.New(entry.Code, "text"))
		}
		worst, ok := finding.MaxSeverity(findings)
		if !ok {
			t.Fatal("got no severity")
		}
		reached := false
		for _, f := range findings {
			if f.Severity > worst {
				t.Fatalf("a finding has severity %s, but MaxSeverity = %s", f.Severity, worst)
			}
			reached = reached || f.Severity == worst
		}
		if !reached {
			t.Fatalf("MaxSeverity = %s, but no finding has that severity", worst)
		}
	})
}

// A percent sign in a queue manager name is not treated as a format verb.
func TestForTarget(t *testing.T) {
	if got := finding.ForTarget("QM%d", finding.RunStopped, "after %d", 3).Message; got != "QM%d: after 3" {
		t.Errorf("text = %q, want the name unchanged before the message", got)
	}
}
