package finding_test

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/finding"
)

var update = flag.Bool("update", false, "write docs/findings.md from the catalog")

var pagePath = filepath.Join("..", "..", "docs", "findings.md")

func TestDocsPageUpToDate(t *testing.T) {
	want := renderPage(finding.Catalog())
	if *update {
		if err := os.WriteFile(pagePath, want, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	got, err := os.ReadFile(pagePath)
	if err != nil {
		t.Fatal(err)
	}
	got = bytes.ReplaceAll(got, []byte("\r\n"), []byte("\n"))
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("docs/findings.md is out of date; run go test ./core/finding -update:\n%s", diff)
	}
}

const pageHeader = `# Findings

<!-- Generated from the catalog in core/finding by: go test ./core/finding -update -->

In addition to its verdicts, mqhk reports findings. Each has a severity, a code and a message.
Alerts, scripts and tickets can match on codes. CHANGELOG.md lists any code that changes.

| severity | effect on a run |
| --- | --- |
| critical | deletion is blocked on the target. Exit code 3 |
| warning | the plan is valid, but needs attention. Exit code 3 only with ` + "`--fail-on warning`" + ` |
| info | for information only |

The table gives each code's default severity. The severity shown in a report takes precedence.

`

func renderPage(entries []finding.Entry) []byte {
	var out bytes.Buffer
	out.WriteString(pageHeader)
	out.WriteString("| code | severity |\n| --- | --- |\n")
	for _, entry := range entries {
		fmt.Fprintf(&out, "| [%s](#%s) | %s |\n", entry.Code, entry.Code, entry.Severity)
	}
	for _, entry := range entries {
		var links []string
		for _, link := range entry.Links() {
			page, section, _ := strings.Cut(link, "#")
			links = append(links, fmt.Sprintf("[%s, %s](%s)", page, strings.ReplaceAll(section, "-", " "), link))
		}
		fmt.Fprintf(&out, "\n## %s\n\n%s. %s\n\nWhat to do: %s\nMore: %s\n",
			entry.Code, upperFirst(entry.Severity.String()), entry.Meaning, entry.Remedy, strings.Join(links, "; "))
	}
	return out.Bytes()
}

var headingPattern = regexp.MustCompile(`(?m)^#+ (.*)$`)

// pageAnchors returns the GitHub-style anchors of a page under docs/.
func pageAnchors(t *testing.T, name string) []string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join(filepath.Dir(pagePath), name))
	if err != nil {
		t.Fatal(err)
	}
	var anchors []string
	for _, heading := range headingPattern.FindAllStringSubmatch(string(text), -1) {
		plain := regexp.MustCompile(`[^a-z0-9 _-]`).ReplaceAllString(strings.ToLower(heading[1]), "")
		anchors = append(anchors, strings.ReplaceAll(strings.TrimSpace(plain), " ", "-"))
	}
	return anchors
}

func TestCatalogLinksExist(t *testing.T) {
	anchorsByPage := map[string][]string{}
	for _, entry := range finding.Catalog() {
		if len(entry.Links()) == 0 {
			t.Errorf("%s has no documentation link", entry.Code)
		}
		for _, link := range entry.Links() {
			name, section, ok := strings.Cut(link, "#")
			if _, read := anchorsByPage[name]; ok && !read {
				anchorsByPage[name] = pageAnchors(t, name)
			}
			if !ok || !slices.Contains(anchorsByPage[name], section) {
				t.Errorf("%s links to %q, which does not exist", entry.Code, link)
			}
		}
	}
}

// Every link from the docs to findings.md names an existing code. If a catalog entry
// links to a platform page, that page links back to the entry's code.
func TestDocsLinkToCodes(t *testing.T) {
	link := regexp.MustCompile(`\(findings\.md#([a-z-]+)\)`)
	pages, err := filepath.Glob(filepath.Join(filepath.Dir(pagePath), "*.md"))
	if err != nil || len(pages) == 0 {
		t.Fatalf("found no pages under docs: %v", err)
	}
	linked := map[string]bool{}
	for _, name := range pages {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, found := range link.FindAllStringSubmatch(string(text), -1) {
			if _, ok := finding.Lookup(finding.Code(found[1])); !ok {
				t.Errorf("%s links to unknown code %s", filepath.Base(name), found[1])
			}
			linked[filepath.Base(name)+" "+found[1]] = true
		}
	}
	for _, entry := range finding.Catalog() {
		for _, link := range entry.Links() {
			name, _, _ := strings.Cut(link, "#")
			if (name == "ibmi.md" || name == "multiplatforms.md") && !linked[name+" "+string(entry.Code)] {
				t.Errorf("%s does not link back to %s", name, entry.Code)
			}
		}
	}
}

func upperFirst(word string) string { return strings.ToUpper(word[:1]) + word[1:] }
