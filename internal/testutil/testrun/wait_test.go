package testrun

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// A wait without a deadline turns a failure into a hang. This test finds the usual forms by
// their syntax. It omits benchmarks, and files that use synctest, which detects deadlocks.
// A comment "no deadline: REASON" exempts its line.
func TestWaitsHaveDeadlines(t *testing.T) {
	positions, files := parseTests(t)
	for name, file := range files {
		if imports(file, "testing/synctest") || strings.Contains(name, "bench") {
			continue
		}
		exempt := map[int]bool{}
		for _, comment := range file.Comments {
			exempt[positions.Position(comment.Pos()).Line] = strings.HasPrefix(comment.Text(), "no deadline: ")
		}
		ast.PreorderStack(file, nil, func(node ast.Node, parents []ast.Node) bool {
			position := positions.Position(node.Pos())
			if helper := helperFor(node, parents); helper != "" && !exempt[position.Line] {
				t.Errorf("%s: use testrun.%s, which has a deadline", position, helper)
			}
			return true
		})
	}
}

// helperFor returns the function that should replace a node, or "".
func helperFor(node ast.Node, parents []ast.Node) string {
	switch node := node.(type) {
	case *ast.UnaryExpr:
		clause, inSelect := parents[len(parents)-2].(*ast.CommClause)
		isCase := inSelect && clause.Comm == parents[len(parents)-1]
		if node.Op == token.ARROW && !isCase {
			return "Receive"
		}
	case *ast.CallExpr:
		function, ok := node.Fun.(*ast.SelectorExpr)
		if !ok {
			return ""
		}
		_, isStatement := parents[len(parents)-1].(*ast.ExprStmt)
		switch name := function.Sel.Name; {
		case name == "Sleep" && slices.ContainsFunc(parents, isLoop):
			return "Until"
		case name == "Wait" && len(node.Args) == 0 && isStatement: // that of a process has a result
			return "Wait"
		case name == "Start" && len(node.Args) == 0 && !isStatement: // that of httptest has no result
			return "Start"
		}
	}
	return ""
}

func isLoop(node ast.Node) bool {
	_, ok := node.(*ast.ForStmt)
	return ok
}

func imports(file *ast.File, path string) bool {
	return slices.ContainsFunc(file.Imports, func(spec *ast.ImportSpec) bool { return spec.Path.Value == `"`+path+`"` })
}

// parseTests returns the module's test files by name, whatever their build constraints.
func parseTests(t *testing.T) (*token.FileSet, map[string]*ast.File) {
	t.Helper()
	positions := token.NewFileSet()
	files := map[string]*ast.File{}
	t.Chdir("../../..")
	err := filepath.WalkDir(".", func(name string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case name == "examples" || name == "tools": // other modules
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go"):
			files[name], err = parser.ParseFile(positions, name, nil, parser.ParseComments|parser.SkipObjectResolution)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return positions, files
}
