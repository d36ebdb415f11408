package policies

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// blockDiagnostics returns the summaries of the diagnostics for a block with the given
// body, placed in the blocks that must contain it.
func blockDiagnostics(t *testing.T, block BlockType, body string) []string {
	t.Helper()
	parents := map[string]string{
		"schedule": "policy", "task": "policy", "limits": "task", "config": "task", "connection": "queue_manager", "file": "plugin",
		"blackout": "schedule", "trigger": "schedule", "store_task": "policy",
	}
	text, outermost := body, ""
	for kind := block.Name; kind != ""; kind = parents[kind] {
		labels := strings.ReplaceAll(strings.ToLower(declaredBlock(kind).Labels), "goos/goarch", "linux/amd64")
		text, outermost = fmt.Sprintf("%s %s {\n%s}\n", kind, labels, text), kind
	}
	var err error
	if outermost == "plugin" {
		_, err = ParseLock(LockName, []byte(text))
	} else {
		path := filepath.Join(t.TempDir(), "test.hcl")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err = Load(Checks{}, path)
	}
	var diags Diagnostics
	errors.As(err, &diags)
	var summaries []string
	for _, d := range diags {
		summaries = append(summaries, d.Summary)
	}
	return summaries
}

// The parser panics on an argument that is not declared. This test checks the reverse,
// and the parts of a declaration that the parser does not use.
func TestLanguageMatchesParser(t *testing.T) {
	for _, block := range Language() {
		empty := blockDiagnostics(t, block, "")
		for _, field := range block.Fields {
			if got := slices.Contains(empty, "missing "+field.Name); got != field.Required {
				t.Errorf("%s.%s: the parser requires it: %v; declared as required: %v", block.Name, field.Name, got, field.Required)
			}
			if slices.Contains(blockDiagnostics(t, block, field.Name+" = true\n"), "unknown argument") {
				t.Errorf("%s.%s is declared, but the parser does not read it", block.Name, field.Name)
			}
			if field.Default != nil && len(field.OneOf) > 0 && field.Default != field.OneOf[0] {
				t.Errorf("%s.%s: the parser uses the first valid value as the default, not %v", block.Name, field.Name, field.Default)
			}
		}
	}
}
