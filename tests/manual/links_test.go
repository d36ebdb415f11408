package manual

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// repository holds the files of the repository.
var repository = os.DirFS(filepath.Join("..", ".."))

func readRepositoryFile(t *testing.T, name string) string {
	t.Helper()
	text, err := fs.ReadFile(repository, name)
	if err != nil {
		t.Fatal(err)
	}
	return strings.ReplaceAll(string(text), "\r\n", "\n")
}

// repositoryFiles returns the files in the directory .ci and those with one of the given
// extensions.
func repositoryFiles(t *testing.T, extensions ...string) []string {
	t.Helper()
	var names []string
	err := fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && name != ".ci" && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case entry.Type().IsRegular() && (path.Dir(name) == ".ci" || slices.Contains(extensions, path.Ext(name))):
			names = append(names, name)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return names
}

var (
	fencedCode = lazyregexp.New("(?ms)^ *```.*?^ *```$")
	inlineCode = lazyregexp.New("`[^`\n]*`")
	// markdownLink matches a link or an image. Group 1 is the destination.
	markdownLink    = lazyregexp.New(`\]\(([^)\s]+)\)`)
	markdownHeading = lazyregexp.New(`(?m)^#+ (.*)$`)
	// notInAnchor matches the characters of a heading that GitHub leaves out of its anchor.
	notInAnchor = lazyregexp.New(`[^\pL\pN _-]`)
	// pageMention matches the path of a documentation page, with an optional anchor.
	pageMention = lazyregexp.New(`\bdocs/[\w/-]+\.md(?:#[\w-]+)?`)
)

// headingAnchor returns the anchor that GitHub gives to a heading.
func headingAnchor(heading string) string {
	return strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(strings.TrimSpace(heading)), ""), " ", "-")
}

// linkChecker resolves links. It caches the anchors of each page.
type linkChecker map[string]map[string]bool

// check returns an error unless the file exists and has the anchor, which may be empty.
func (c linkChecker) check(t *testing.T, file, anchor string) error {
	t.Helper()
	if _, err := fs.Stat(repository, file); err != nil {
		return fmt.Errorf("%s does not exist", file)
	}
	if anchor == "" || path.Ext(file) != ".md" {
		return nil
	}
	if c[file] == nil {
		c[file] = map[string]bool{}
		for _, heading := range markdownHeading.FindAllStringSubmatch(fencedCode.ReplaceAllString(readRepositoryFile(t, file), ""), -1) {
			base := headingAnchor(heading[1])
			unique := base
			for n := 1; c[file][unique]; n++ { // GitHub numbers repeated headings
				unique = fmt.Sprintf("%s-%d", base, n)
			}
			c[file][unique] = true
		}
	}
	if !c[file][anchor] {
		return fmt.Errorf("%s has no heading #%s", file, anchor)
	}
	return nil
}

// Every relative link in a Markdown file leads to an existing file and heading.
func TestDocumentedLinksResolve(t *testing.T) {
	checker, count := linkChecker{}, 0
	for _, name := range repositoryFiles(t, ".md") {
		prose := inlineCode.ReplaceAllString(fencedCode.ReplaceAllString(readRepositoryFile(t, name), ""), "")
		for _, link := range markdownLink.FindAllStringSubmatch(prose, -1) {
			if strings.Contains(link[1], ":") {
				continue // an absolute URL
			}
			count++
			file, anchor, _ := strings.Cut(link[1], "#")
			if file == "" {
				file = path.Base(name)
			}
			if err := checker.check(t, path.Join(path.Dir(name), file), anchor); err != nil {
				t.Errorf("%s: link to %s: %v", name, link[1], err)
			}
		}
	}
	if count < 50 {
		t.Errorf("found only %d links; check the patterns", count)
	}
}

// The top of the manual stays small, and its index leads to every guide and platform.
func TestManualShape(t *testing.T) {
	const maxTopPages = 8
	pages := readDocs(t)
	var top []string
	for name := range pages {
		switch path.Dir(name) {
		case "docs":
			top = append(top, name)
		case "docs/guides", "docs/platforms":
			if !strings.Contains(pages["docs/README.md"], "]("+strings.TrimPrefix(name, "docs/")+")") {
				t.Errorf("docs/README.md has no link to %s", name)
			}
		}
	}
	if len(top) > maxTopPages {
		t.Errorf("docs has more than %d pages at the top; move one into a folder: %v", maxTopPages, top)
	}
}

// Every documentation page that a comment, a message or a template mentions exists.
func TestDocumentedPagesExist(t *testing.T) {
	checker, count := linkChecker{}, 0
	for _, name := range repositoryFiles(t, ".go", ".hcl", ".proto", ".tmpl", ".txtar", ".mqt", ".py", ".yml", ".yaml") {
		for _, mention := range pageMention.FindAllString(readRepositoryFile(t, name), -1) {
			count++
			file, anchor, _ := strings.Cut(mention, "#")
			if err := checker.check(t, file, anchor); err != nil {
				t.Errorf("%s: %v", name, err)
			}
		}
	}
	if count < 20 {
		t.Errorf("found only %d mentions of pages; check the pattern", count)
	}
}

// Every script and test that docs/development/coverage.md names exists.
func TestDocumentedCoverageNamesTests(t *testing.T) {
	existing := map[string]bool{}
	for _, name := range repositoryFiles(t, ".txtar") {
		existing[path.Base(name)] = true
	}
	testFunction := regexp.MustCompile(`(?m)^func (Test\w+)\(`)
	for _, name := range repositoryFiles(t, ".go") {
		for _, match := range testFunction.FindAllStringSubmatch(readRepositoryFile(t, name), -1) {
			existing[path.Dir(name)+"."+match[1]] = true
		}
	}
	mentions := regexp.MustCompile(`[\w/]+\.(?:txtar|Test\w+)`).FindAllString(readRepositoryFile(t, "docs/development/coverage.md"), -1)
	for _, mention := range mentions {
		if !existing[mention] {
			t.Errorf("docs/development/coverage.md names %s, which does not exist", mention)
		}
	}
	if len(mentions) < 40 {
		t.Errorf("found only %d tests; check the pattern", len(mentions))
	}
}

// Each invariant links to a script by its name, or to the file of a test by the test's name.
func TestInvariantsNameSystemTests(t *testing.T) {
	architecture := strings.ReplaceAll(readRepositoryFile(t, "ARCHITECTURE.md"), "\r", "")
	table := regexp.MustCompile(`(?m)^\| Invariant \|.*\n.*\n((?:\|.*\n)+)`).FindStringSubmatch(architecture)
	if table == nil {
		t.Fatal("ARCHITECTURE.md has no table of invariants")
	}
	testLink := regexp.MustCompile(`^\[(\w+)\]\((tests/\S+)\)$`)
	for row := range strings.Lines(table[1]) {
		cells := strings.Split(strings.Trim(row, "|\n"), "|")
		for mention := range strings.SplitSeq(cells[len(cells)-1], ",") {
			link := testLink.FindStringSubmatch(strings.TrimSpace(mention))
			if link == nil {
				t.Errorf("invariant %q: %q is not a link to a system test", cells[0], mention)
				continue
			}
			name, file := link[1], link[2]
			content := readRepositoryFile(t, file)
			isScript := path.Base(file) == name+".txtar"
			isTest := strings.HasPrefix(name, "Test") && strings.Contains(content, "\nfunc "+name+"(")
			if !isScript && !isTest {
				t.Errorf("invariant %q: %s has no test %s", cells[0], file, name)
			}
		}
	}
}

// A version that is not released has no date yet, and does not count.
func TestVersionIsTheNewestInTheChangelog(t *testing.T) {
	newest := regexp.MustCompile(`(?m)^## (\d\S*) - \d`).FindStringSubmatch(readRepositoryFile(t, "CHANGELOG.md"))
	var output strings.Builder
	harness.Execute([]string{"version"}, &output, &output)
	if newest == nil || !strings.HasPrefix(output.String(), "mqhk "+newest[1]+" ") {
		t.Errorf("mqhk version prints %q, but the changelog has %q", output.String(), newest)
	}
}
