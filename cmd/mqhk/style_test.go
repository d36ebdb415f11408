package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// No linter has these rules of CONTRIBUTING.md. Tests are exempt from them. Whether
// the local variables of a tuple belong together is left to the reviewer.
func TestOneIdeaInEachStatement(t *testing.T) {
	files := token.NewFileSet()
	count := 0
	err := filepath.WalkDir("../..", func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && path != "../.." && strings.HasPrefix(entry.Name(), ".") {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return err
		}
		file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		count++
		for node := range ast.Preorder(file) {
			if problem := styleProblem(node); problem != "" {
				t.Errorf("%s: %s", files.Position(node.Pos()), problem)
			}
		}
		return nil
	})
	if err != nil || count < 100 {
		t.Errorf("checked %d files: %v", count, err)
	}
}

func TestStyleProblem(t *testing.T) {
	for statement, want := range map[string]bool{
		"if a.b, err = f(); err != nil {}":  true,
		"switch n++; n {}":                  true,
		"a.b, c = 1, 2":                     true,
		"_ = cmp.Or(err1, err2)":            true,
		"_ = cmp.Or[error](ctx.Err(), f())": true,
		"if err := f(); err != nil {}":      false,
		"a[i], a[j] = a[j], a[i]":           false,
		"_ = cmp.Or(name, err.Error())":     false,
	} {
		function, err := parser.ParseExpr("func() {" + statement + "}")
		if err != nil {
			t.Fatal(err)
		}
		got := slices.ContainsFunc(slices.Collect(ast.Preorder(function)), func(n ast.Node) bool { return styleProblem(n) != "" })
		if got != want {
			t.Errorf("%s: has a problem: %t, want %t", statement, got, want)
		}
	}
}

func styleProblem(node ast.Node) string {
	switch node := node.(type) {
	case *ast.IfStmt:
		if !onlyDeclares(node.Init) {
			return "the header of an if may only declare variables"
		}
	case *ast.SwitchStmt:
		if !onlyDeclares(node.Init) {
			return "the header of a switch may only declare variables"
		}
	case *ast.AssignStmt:
		if len(node.Rhs) > 1 && slices.ContainsFunc(node.Lhs, isFieldOrElement) && !isSwap(node) {
			return "assign each field or element in a statement of its own"
		}
	case *ast.CallExpr:
		if strings.HasPrefix(types.ExprString(node.Fun), "cmp.Or") && slices.ContainsFunc(node.Args, isNamedLikeError) {
			return "check each error where it occurs, not with cmp.Or"
		}
	}
	return ""
}

func onlyDeclares(init ast.Stmt) bool {
	assignment, ok := init.(*ast.AssignStmt)
	return init == nil || ok && assignment.Tok == token.DEFINE
}

func isFieldOrElement(e ast.Expr) bool {
	_, isName := e.(*ast.Ident)
	return !isName
}

func isSwap(a *ast.AssignStmt) bool {
	return len(a.Lhs) == 2 && types.ExprString(a.Lhs[0]) == types.ExprString(a.Rhs[1]) && types.ExprString(a.Lhs[1]) == types.ExprString(a.Rhs[0])
}

var errorName = regexp.MustCompile(`(\berr([A-Z0-9]\w*)?|Err)(\(\))?$`)

func isNamedLikeError(e ast.Expr) bool { return errorName.MatchString(types.ExprString(e)) }
