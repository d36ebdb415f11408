package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/builtin"
)

// homonyms has the files in which the name of a plugin is an ordinary word, or part of stored data.
var homonyms = map[string]string{
	"ledger/old_records.go":        "cfbackup", // its old records lack a declaration
	"platform/ibmidriver/check.go": "journal",  // a type of object
	"report/chart/lanes.go":        "archive",  // a verdict
	"report/summary.go":            "archive",  // a verb
	"report/details.go":            "script",   // the file that a task runs
	"service/plugins.go":           "script",
	"report/html.go":               "script", // an HTML element
	"report/next.go":               "script", // a format of reports
	"report/reclaim.go":            "script",
	"report/report.go":             "script",
	"service/stores.go":            "archive", // a setting of a command store
	"store/cmdstore/cmdstore.go":   "archive",
}

// agentWords are kinds and attributes that the agent itself defines.
var agentWords = []string{"copy", "intact_copies", "external"}

// The agent treats all plugins alike. It names none, and knows kinds and attributes of objects
// only through the constants of the SDK. A linter cannot express this rule.
func TestAgentNamesNoPlugin(t *testing.T) {
	names := builtin.Plugins("test").Names()
	agent := os.DirFS("../../agent")
	positions := token.NewFileSet()
	err := fs.WalkDir(agent, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(agent, path)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(positions, "agent/"+path, source, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for node := range ast.Preorder(file) {
			if word := literal(node); slices.Contains(names, word) && word != homonyms[path] {
				t.Errorf("%s: %q names a plugin; let plugins declare this through the SDK", positions.Position(node.Pos()), word)
			}
			for _, word := range objectWords(node) {
				if word != "" && !slices.Contains(agentWords, word) {
					t.Errorf("%s: %q is private to a plugin; use a constant of the SDK", positions.Position(node.Pos()), word)
				}
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// objectWords returns the literals in x.Attributes["word"], x.Kind == "word" and switch x.Kind.
func objectWords(node ast.Node) (words []string) {
	switch n := node.(type) {
	case *ast.IndexExpr:
		if isField(n.X, "Attributes") {
			words = append(words, literal(n.Index))
		}
	case *ast.BinaryExpr:
		if isField(n.X, "Kind") && (n.Op == token.EQL || n.Op == token.NEQ) {
			words = append(words, literal(n.Y))
		}
	case *ast.SwitchStmt:
		for _, clause := range n.Body.List {
			for _, value := range clause.(*ast.CaseClause).List {
				if isField(n.Tag, "Kind") {
					words = append(words, literal(value))
				}
			}
		}
	}
	return words
}

func isField(e ast.Expr, name string) bool {
	selector, ok := e.(*ast.SelectorExpr)
	return ok && selector.Sel.Name == name
}

// literal returns the value of a string literal, or "".
func literal(node ast.Node) string {
	l, ok := node.(*ast.BasicLit)
	if !ok || l.Kind != token.STRING {
		return ""
	}
	value, _ := strconv.Unquote(l.Value) // the parser has accepted it
	return value
}
