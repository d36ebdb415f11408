package cli

import (
	"encoding"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/internal/lazyregexp"
)

const reportIntroduction = `'mqhk plan', 'mqhk run' and 'mqhk history RUN' print this report with '--format json'.
[Reading a report](../report.md) explains the other formats.

- Fields may be added to '` + record.Schema + `', but none is renamed or removed.
- An optional field is omitted if it is empty, 0 or false. A list is never null.
- Sizes are in bytes. Times from the host of mqhk are RFC 3339. Times from a target are as its clock shows them,
  without a zone unless the target reported one.
- Two plans on identical observations differ only in 'run'.
`

func TestReferenceReport(t *testing.T) {
	page := reportPage{comments: typeComments(t, "agent/record", "core/finding"), paths: map[string]string{}}
	page.addType(reflect.TypeFor[record.Record](), "")
	var text strings.Builder
	text.WriteString(backquoted(reportIntroduction))
	for _, typ := range page.types {
		fmt.Fprintf(&text, "\n## %s\n\n%s\n", page.heading(typ), page.typeDoc(typ))
		writeTableHeader(&text, "Field", "Type", "Description")
		var lists []string
		for field := range typ.Fields() {
			doc := page.fieldDoc(typ, field)
			if doc == "" {
				t.Errorf("%s.%s has no comment", typ.Name(), field.Name)
			}
			doc, list, hasList := strings.Cut(doc, "\n- ") // a table cell cannot hold a list
			if hasList {
				doc, lists = strings.TrimSuffix(doc, ":")+"; see below.", append(lists, fmt.Sprintf("\nValues of `%s`:\n\n- %s\n", jsonName(field), list))
			}
			writeTableRow(&text, "`"+jsonName(field)+"`", page.fieldType(field), doc)
		}
		text.WriteString(strings.Join(lists, ""))
	}
	checkReferencePage(t, "report.md", "JSON report reference", "the types in agent/record", text.String())
}

// typeComments returns the comments of the struct types in the given directories, keyed
// by "Type" or "Type.Field".
func typeComments(t *testing.T, dirs ...string) map[string]string {
	t.Helper()
	comments := map[string]string{}
	for _, dir := range dirs {
		names, err := fs.Glob(repository, dir+"/*.go")
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range names {
			file, err := parser.ParseFile(token.NewFileSet(), name, readRepositoryFile(t, name), parser.ParseComments)
			if err != nil {
				t.Fatal(err)
			}
			addTypeComments(comments, file)
		}
	}
	return comments
}

func addTypeComments(comments map[string]string, file *ast.File) {
	var doc, typeName string
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			return false
		case *ast.GenDecl:
			doc = n.Doc.Text()
		case *ast.TypeSpec:
			typeName = n.Name.Name
			comments[typeName] = doc
		case *ast.Field:
			for _, name := range n.Names {
				comments[typeName+"."+name.Name] = n.Doc.Text() + n.Comment.Text()
			}
		}
		return true
	})
}

// reportPage holds the object types of the JSON report.
type reportPage struct {
	comments map[string]string // see typeComments
	types    []reflect.Type
	paths    map[string]string // the first JSON path at which each type occurs, by type name
}

// addType adds the object types in typ, which occurs at the JSON path.
func (p *reportPage) addType(typ reflect.Type, path string) {
	switch {
	case typ.Kind() == reflect.Pointer:
		p.addType(typ.Elem(), path)
	case typ.Kind() == reflect.Slice:
		p.addType(typ.Elem(), path+"[]")
	case typ.Kind() == reflect.Struct && !slices.Contains(p.types, typ):
		p.types, p.paths[typ.Name()] = append(p.types, typ), path
		for field := range typ.Fields() {
			p.addType(field.Type, strings.TrimPrefix(path+"."+jsonName(field), "."))
		}
	}
}

func (p *reportPage) heading(typ reflect.Type) string {
	if path := p.paths[typ.Name()]; path != "" {
		return "`" + path + "`"
	}
	return "Top level"
}

func jsonName(field reflect.StructField) string {
	name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
	return name
}

func (p *reportPage) fieldType(field reflect.StructField) string {
	switch name := p.typeName(field.Type); {
	case strings.Contains(field.Tag.Get("json"), ",omit"):
		return name + ", optional"
	case field.Type.Kind() == reflect.Pointer:
		return name + " or null"
	default:
		return name
	}
}

func (p *reportPage) typeName(typ reflect.Type) string {
	switch kind := typ.Kind(); {
	case kind == reflect.String, typ.Implements(reflect.TypeFor[encoding.TextMarshaler]()):
		return "string"
	case kind == reflect.Bool:
		return "boolean"
	case kind == reflect.Pointer:
		return p.typeName(typ.Elem())
	case kind == reflect.Slice:
		return "list of " + p.typeName(typ.Elem())
	case kind == reflect.Map:
		return "map of " + p.typeName(typ.Elem())
	case kind == reflect.Struct:
		return fmt.Sprintf("[object](#%s)", headingAnchor(p.heading(typ)))
	}
	return "number"
}

// typeDoc returns the comment of typ without its Go name.
func (p *reportPage) typeDoc(typ reflect.Type) string {
	doc := strings.TrimPrefix(p.comments[typ.Name()], typ.Name()+" ")
	return upperFirst(p.markdown(typ, leadingVerb.ReplaceAllString(doc, "")))
}

// fieldDoc returns the comment of a field, or else the first sentence about its type.
func (p *reportPage) fieldDoc(typ reflect.Type, field reflect.StructField) string {
	doc := p.comments[typ.Name()+"."+field.Name]
	if doc == "" {
		inner := field.Type
		for inner.Kind() == reflect.Slice || inner.Kind() == reflect.Pointer {
			inner = inner.Elem()
		}
		if inner.Kind() != reflect.Struct {
			return ""
		}
		first, _, _ := strings.Cut(p.typeDoc(inner), ".")
		return first + "."
	}
	if rest, ok := strings.CutPrefix(doc, field.Name+" "); ok {
		doc = leadingVerb.ReplaceAllString(rest, "")
	}
	doc = strings.Replace(p.markdown(typ, doc), "\n\n- ", "\n- ", 1)
	if strings.Contains(doc, "\n") {
		return upperFirst(doc)
	}
	// A comment that starts with the valid values keeps their case.
	if startsWithValues.MatchString(doc) {
		return strings.TrimSuffix(doc, ".") + "."
	}
	return sentence(doc)
}

var (
	// goName matches a word that may be the name of a field: "Field" or "Type.Field".
	goName           = lazyregexp.New(`\b(?:([A-Z]\w+)\.)?([A-Z]\w+)\b`)
	leadingVerb      = lazyregexp.New(`^(?:is|holds|describes|says|lists|names) `)
	startsWithValues = lazyregexp.New(`^(?:[a-z/-]+(?:,| or )|at once)`)
	wrappedLine      = lazyregexp.New(`(\S)\n *([^\s-])`)
)

// markdown converts a comment in typ to Markdown, and replaces the Go names of fields
// with their JSON names.
func (p *reportPage) markdown(typ reflect.Type, comment string) string {
	comment = wrappedLine.ReplaceAllString(strings.TrimSpace(comment), "$1 $2")
	comment = strings.NewReplacer(":\n  - ", ":\n\n- ", "\n  - ", "\n- ", " nil ", " null ").Replace(comment)
	return markdownText(goName.ReplaceAllStringFunc(comment, func(word string) string {
		match, owner, prefix := goName.FindStringSubmatch(word), typ, ""
		if i := slices.IndexFunc(p.types, func(t reflect.Type) bool { return t.Name() == match[1] }); i >= 0 {
			owner, prefix = p.types[i], p.paths[match[1]]+"."
		}
		if field, ok := owner.FieldByName(match[2]); ok {
			return "`" + prefix + jsonName(field) + "`"
		}
		return word
	}))
}
