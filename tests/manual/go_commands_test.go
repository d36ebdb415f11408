package manual

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// "go test" succeeds if its pattern matches nothing, so a command in the manual or in CI
// could outlive its test unnoticed.
func TestDocumentedGoCommandsSelectATest(t *testing.T) {
	functions := map[string][]string{} // by directory
	declaration := regexp.MustCompile(`(?m)^func ((?:Test|Benchmark)\w+)\(`)
	for _, name := range repositoryFiles(t, ".go") {
		if !strings.HasSuffix(name, "_test.go") {
			continue
		}
		dir := "./" + path.Dir(name)
		for _, match := range declaration.FindAllStringSubmatch(readRepositoryFile(t, name), -1) {
			functions[dir] = append(functions[dir], match[1])
		}
	}
	command := regexp.MustCompile("go test [^`\n]*")
	selector := regexp.MustCompile(` -(run|bench) '?([\w.][^ '/]*)`)
	prefixes := map[string]string{"run": "Test", "bench": "Benchmark"}
	checked := 0
	for _, name := range repositoryFiles(t, ".md") {
		for _, line := range command.FindAllString(readRepositoryFile(t, name), -1) {
			if !strings.Contains(line, " ./") || strings.Contains(line, "PACKAGE") {
				continue
			}
			available := functionsOfCommand(functions, line)
			if len(available) == 0 {
				t.Errorf("%s: %s: the packages have no tests", name, line)
			}
			for _, flag := range selector.FindAllStringSubmatch(line, -1) {
				for alternative := range strings.SplitSeq(strings.ReplaceAll(flag[2], `\|`, "|"), "|") {
					pattern := regexp.MustCompile(alternative)
					selected := func(f string) bool { return strings.HasPrefix(f, prefixes[flag[1]]) && pattern.MatchString(f) }
					if !slices.ContainsFunc(available, selected) {
						t.Errorf("%s: %s: nothing matches %s", name, line, alternative)
					}
					checked++
				}
			}
		}
	}
	if checked < 30 {
		t.Errorf("found only %d patterns", checked)
	}
}

// functionsOfCommand returns the functions of the packages that a command line names.
func functionsOfCommand(functions map[string][]string, line string) []string {
	var names []string
	for word := range strings.FieldsSeq(line) {
		parent, recursive := strings.CutSuffix(word, "/...")
		for dir := range functions {
			if dir == parent || recursive && strings.HasPrefix(dir, parent+"/") {
				names = append(names, functions[dir]...)
			}
		}
	}
	return names
}
