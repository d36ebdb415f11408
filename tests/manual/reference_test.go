package manual

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const updateReference = "go test ./tests/manual -run TestReference -update"

// checkReferencePage compares a page in docs/reference with the title and body generated
// from source. With -update it rewrites the page.
func checkReferencePage(t *testing.T, name, title, source, body string) {
	t.Helper()
	want := fmt.Sprintf("# %s\n\n<!-- Generated from %s. Do not edit; run: %s -->\n\n%s", title, source, updateReference, body)
	if *harness.Update {
		if err := os.WriteFile(filepath.Join("..", "..", "docs", "reference", name), []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(readRepositoryFile(t, "docs/reference/"+name), want); diff != "" {
		t.Errorf("docs/reference/%s is out of date; run %s:\n%s", name, updateReference, diff)
	}
}

var (
	markdownEscaper = strings.NewReplacer(`\`, `\\`, "*", `\*`, "<", `\<`, "|", `\|`, "$", `\$`, "~", `\~`)
	codeOrText      = lazyregexp.New("`[^`]*`|[^`]+|`")
)

// markdownText converts plain text to Markdown. It keeps inline code, and turns a page of
// the manual into a link.
func markdownText(text string) string {
	return codeOrText.ReplaceAllStringFunc(text, func(part string) string {
		if strings.HasPrefix(part, "`") {
			return strings.ReplaceAll(part, "|", `\|`)
		}
		return pageMention.ReplaceAllStringFunc(markdownEscaper.Replace(part), func(page string) string {
			return fmt.Sprintf("[%s](../%s)", page, strings.TrimPrefix(page, "docs/"))
		})
	})
}

// writeTableHeader starts a Markdown table.
func writeTableHeader(w io.Writer, columns ...string) {
	fmt.Fprintln(w)
	writeTableRow(w, columns...)
	fmt.Fprintf(w, "|%s\n", strings.Repeat(" --- |", len(columns)))
}

func writeTableRow(w io.Writer, cells ...string) {
	fmt.Fprintf(w, "| %s |\n", strings.Join(cells, " | "))
}

// A namedRow is the row of a table that describes one flag or argument.
type namedRow struct {
	name  string
	cells []string
}

// descriptions maps each row that a page already has to the link to its section.
type descriptions map[string]string

// writeTable writes the rows that are new on the page, and records them under link. A row that
// an earlier section has is only named, after the link to that section.
func (d descriptions) writeTable(w io.Writer, link string, columns []string, rows []namedRow) {
	var own []namedRow
	var earlierLinks []string
	namesByLink := map[string][]string{}
	for _, row := range rows {
		key := strings.Join(row.cells, "\n")
		earlier, isDescribed := d[key]
		if !isDescribed {
			d[key] = link
			own = append(own, row)
			continue
		}
		if namesByLink[earlier] == nil {
			earlierLinks = append(earlierLinks, earlier)
		}
		namesByLink[earlier] = append(namesByLink[earlier], row.name)
	}
	if len(own) > 0 {
		writeTableHeader(w, columns...)
	}
	for _, row := range own {
		writeTableRow(w, row.cells...)
	}
	for _, earlier := range earlierLinks {
		fmt.Fprintf(w, "\n%s: %s\n", earlier, strings.Join(namesByLink[earlier], ", "))
	}
}

func upperFirst(text string) string { return strings.ToUpper(text[:1]) + text[1:] }

// sentence returns text on one line, with a capital letter and a full stop.
func sentence(text string) string {
	return strings.TrimSuffix(upperFirst(strings.Join(strings.Fields(text), " ")), ".") + "."
}

const findingsIntroduction = `A finding is a problem or a remark in a report. It has a severity, a code and a message. Look up the code on this page to learn what the finding means and what to do. [Concepts](../concepts.md#terms) defines the terms.

Your scripts and Prometheus alerts can match on the code. [CHANGELOG.md](../../CHANGELOG.md) lists any code that changes.

| Severity | Meaning |
| --- | --- |
| critical | MQ has stopped working or soon will, a recovery would fail, or housekeeping cannot proceed. The exit code is 3. |
| warning | Act within days. The exit code of ` + "`mqhk status`" + ` is 3. That of a plan or run is 3 only with ` + "`--fail-on warning`" + `. |
| info | No action is needed. |

The severity says only how urgently you must act. Whether a finding blocks deletion is a separate property. This page gives the usual severity of each code, and says whether the code usually blocks deletion. If your report differs from this page, follow the report: it also has the remedy for your case.

If a remedy mentions "the edit below", your report has [a ` + "`target`" + ` block](../guides/policies.md#make-an-edit-that-mqhk-prints) with the exact change. This page names only the setting.

In the commands on this page, QM stands for your target or queue manager, and NAME for the object that the finding names. The codes of a third-party plugin are in the documentation of that plugin.
`

func TestReferenceFindings(t *testing.T) {
	var page strings.Builder
	page.WriteString(findingsIntroduction)
	for _, severity := range []finding.Severity{finding.Critical, finding.Warning, finding.Info} {
		var links []string
		for _, entry := range finding.Catalog() {
			if entry.Severity == severity {
				links = append(links, fmt.Sprintf("[%s](#%[1]s)", entry.Code))
			}
		}
		slices.Sort(links)
		fmt.Fprintf(&page, "\n**%s:**\n%s\n", upperFirst(severity.String()), strings.Join(links, ",\n"))
	}
	for _, entry := range finding.Catalog() {
		effect := upperFirst(entry.Severity.String())
		if entry.BlocksDeletion {
			effect += "; blocks deletion"
		}
		fmt.Fprintf(&page, "\n## %s\n\n**%s.** %s\n\n**What to do:** %s\n", entry.Code, effect, markdownText(entry.Meaning), markdownText(exampleRemedy(entry.Remedy, "")))
		if entry.WithoutWindow != "" {
			fmt.Fprintf(&page, "\n**Without a recovery window:** %s\n", markdownText(exampleRemedy(entry.WithoutWindow, "")))
		}
		if edit := describeEdit(t, entry); edit != "" {
			fmt.Fprintf(&page, "\n**The edit:** %s\n", edit)
		}
		advice := map[mq.Platform]string{mq.IBMi: entry.IBMi, mq.Multiplatforms: entry.Multiplatforms, mq.ZOS: entry.ZOS}
		for _, platform := range []mq.Platform{mq.IBMi, mq.Multiplatforms, mq.ZOS} {
			if advice[platform] != "" {
				fmt.Fprintf(&page, "\n- %s: %s\n", platform.DisplayName(), markdownText(exampleRemedy(advice[platform], platform)))
			}
		}
	}
	checkReferencePage(t, "findings.md", "Findings", "the catalog in core/finding", page.String())
}

// variableEdits describe the edits that are not in the catalog, because they depend on the task.
var variableEdits = map[finding.Code]string{
	finding.OptInRequired: "Add the missing actions to `allow`, for this target only.",
	finding.ModePlan:      "Set `mode` to `\"apply\"`, for this target only.",
}

// describeEdit returns "" if the remedy of the entry has no edit.
func describeEdit(t *testing.T, entry finding.Entry) string {
	t.Helper()
	edit := entry.Edit
	if edit == (finding.Edit{}) {
		if strings.Contains(entry.Remedy, "edit below") && variableEdits[entry.Code] == "" {
			t.Errorf("the remedy of %s mentions an edit; describe it in variableEdits", entry.Code)
		}
		return variableEdits[entry.Code]
	}
	text := fmt.Sprintf("Set `%s` to `%s`, for this target only.", edit.Setting, edit.Value)
	if edit.Until != "" {
		text += " " + markdownText(edit.Until) + ", undo the edit as mqhk prints it."
	}
	return text
}

func exampleRemedy(remedy string, platform mq.Platform) string {
	return finding.ExpandRemedy(remedy, mq.Target{Name: "QM", Platform: platform}, "NAME")
}
