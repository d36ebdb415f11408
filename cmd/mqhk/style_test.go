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

// No linter has these rules of CONTRIBUTING.md. Tests are exempt from them.
func TestOneIdeaInEachStatement(t *testing.T) {
	files := token.NewFileSet()
	count := 0
	err := filepath.WalkDir("../..", func(path string, _ fs.DirEntry, err error) error {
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

var errorName = regexp.MustCompile(`(\berr|Err)(\(\))?$`)

func isNamedLikeError(e ast.Expr) bool { return errorName.MatchString(types.ExprString(e)) }
