package manual

import (
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
)

// In these texts, ' stands for a backquote.
const (
	valuesSection = `
## Values

Values are literals. There are no variables, operators or templates.

| Type | Syntax | Examples |
| --- | --- | --- |
| string | In double quotes. Write '\\' for a backslash, '$${' for '${' and '%%{' for '%{'. | '"C:\\mq"' |
| number, bool | Without quotes. Numbers are integers. | '500', 'true' |
| duration | Integers with the units 'w d h m s ms', largest first. A day is 24 hours. 'm' means minutes, so 'recovery_window' and 'grace_period' refuse '"1m"' to '"29m"'. | '"90m"', '"1d12h"' |
| size | An integer with a unit: 'B', 'KiB MiB GiB TiB' (powers of 1024) or 'KB MB GB TB' (powers of 1000). | '"16MiB"' |
| name of a policy, task or store | Up to 64 letters, digits, '.', '-' and '_', beginning with a letter or digit. | '"nightly"' |
| target pattern | 'platform/name', where '*' matches any characters. It is the only wildcard; to leave targets out, use 'exclude'. | '"ibmi/*"', '"*/QM1"' |
| secret | 'env("NAME")' or 'file("path")', as the whole value. Only for passwords, keys, tokens and URLs that are marked as secret. | 'env("TOKEN")' |

A relative path is resolved against the directory of the file that contains it. A configuration file has at most 1 MiB. Configuration files, secret files, keys, certificates and 'known_hosts' are UTF-8, or UTF-16 with a byte order mark. The exception is the TLS files of the dashboard, which must have no byte order mark.

A secret is one line, and its file may end with one line break. Only 'encryption_identity' and the secrets of plugins may have several lines.

Text output shows letters outside ASCII as they were typed if 'LC_ALL', 'LC_CTYPE' or 'LANG' names a UTF-8 locale, and always on Windows. In other locales it escapes them, except in commands and edits that you are to paste. Control characters and invisible characters are always escaped.
`
	actionsSection = `
### Allowed actions

| In 'allow' | The plugin may plan to |
| --- | --- |
%s
'allow = []' makes a task report only. Queries are always allowed. A third-party plugin has '["alert"]' by default.

Name a command without parameters. Commands that release log segments (DLTJRNRCV, SET LOG), run other commands
(CALL, SBMJOB) or are reserved for an operator (RECOVER CFSTRUCT, rcrmqobj) cannot be allowed.
`
)

var allowedActions = [][2]string{
	{policies.AllowDelete, "delete a segment, if the deletion guard agrees. On z/OS the statements are only printed."},
	{policies.AllowArchive, "copy a segment to the store. On z/OS the migration commands are only printed."},
	{policies.AllowDeleteArchiveLogs, "delete z/OS archive logs, and their copies of the BSDS."},
	{policies.AllowDeleteUnlistedArchiveLogs, "with `delete-archive-logs`, also delete [logs that the BSDS no longer lists](../reference/zos.md#logs-that-the-bsds-no-longer-lists)."},
	{policies.AllowMigrateArchiveLogs, "migrate z/OS archive logs with DFSMShsm."},
	{policies.AllowMarkArchived, "tell the queue manager that an extent is archived."},
	{policies.AllowCommand + ":BACKUP CFSTRUCT", "run the named command, with any parameters."},
	{policies.AllowCommand, "run any modifying command that can be allowed."},
	{policies.AllowAlert, "write a warning to mqhk's log."},
	{policies.AllowDeleteFile, "delete files in MQ's errors and trace directories and in the task's `directories`."},
	{policies.AllowSaveDocument, "save such files, or responses to its queries, in the task's store or else in the state directory."},
}

func backquoted(text string) string { return strings.ReplaceAll(text, "'", "`") }

func TestReferenceConfiguration(t *testing.T) {
	checks := mqhktest.NewApp().Service().Checks()
	// These blocks have further arguments, which depend on a kind or a plugin.
	variants := map[string]map[string]schema.Schema{"config": checks.Plugins, "connection": checks.Connections, "store": checks.Stores}
	var contents, body strings.Builder
	described := descriptions{}
	contents.WriteString("This page lists every block and argument. [Policies and configuration](../guides/policies.md) is the introduction.\n\n- [Values](#values)\n")
	for _, block := range policies.Language() {
		header := strings.TrimSpace(block.Name+" "+block.Labels) + " { ... }"
		place := "at the top level"
		if block.Parent != "" {
			place = "in " + block.Parent
		}
		fmt.Fprintf(&body, "\n## %s\n\n`%s`, %s\n\n%s\n", block.Name, header, place, block.Doc)
		writeFields(t, &body, block.Fields, described, block.Name)
		if block.Name == "task" {
			writeAllowedActions(&body)
		}
		var links []string
		for _, name := range slices.Sorted(maps.Keys(variants[block.Name])) {
			variant, heading := variants[block.Name][name], block.Name+" "+name
			text := markdownText(variant.Doc)
			if block.Name == "config" {
				heading = "plugin " + name
				text += fmt.Sprintf("\n\nBy default its tasks have `%s`.", checks.Allow[name].With())
			}
			links = append(links, fmt.Sprintf("[%s](#%s)", name, headingAnchor(heading)))
			fmt.Fprintf(&body, "\n### %s\n\n%s\n", heading, text)
			writeFields(t, &body, variant.Fields, described, heading)
		}
		fmt.Fprintln(&contents, strings.TrimSuffix(fmt.Sprintf("- [%s](#%[1]s): %s", block.Name, strings.Join(links, ", ")), ": "))
	}
	checkReferencePage(t, "configuration.md", "Configuration reference",
		"policies/language.go and the schemas of plugins, connections and stores", contents.String()+backquoted(valuesSection)+body.String())
}

func writeAllowedActions(w io.Writer) {
	var rows strings.Builder
	for _, action := range allowedActions {
		writeTableRow(&rows, "`\""+action[0]+"\"`", action[1])
	}
	fmt.Fprintf(w, backquoted(actionsSection), &rows)
}

// defaultInDoc matches the end of a description that gives a default which the schema
// cannot express, such as "(default no limit).".
var defaultInDoc = lazyregexp.New(` \(default ([^()]*)\)\.$`)

// writeFields writes the table of arguments for the section with that heading.
func writeFields(t *testing.T, w io.Writer, fields []schema.Field, described descriptions, heading string) {
	t.Helper()
	var rows []namedRow
	for _, field := range fields {
		if field.Doc == "" {
			t.Errorf("%s has no description", field.Name)
		}
		defaultValue := ""
		switch match := defaultInDoc.FindStringSubmatch(field.Doc); {
		case field.Required:
			defaultValue = "required"
		case match != nil:
			defaultValue = markdownText(match[1])
		case field.Default != nil:
			defaultValue = "`" + policies.FormatValue(field.Kind, field.Default) + "`"
		case field.Kind == schema.Bool:
			defaultValue = "`false`"
		}
		name := "`" + field.Name + "`"
		description := markdownText(defaultInDoc.ReplaceAllString(field.Doc, "."))
		rows = append(rows, namedRow{name: name, cells: []string{name, fieldType(field), defaultValue, description}})
	}
	link := fmt.Sprintf("As in [%s](#%s)", heading, headingAnchor(heading))
	described.writeTable(w, link, []string{"Argument", "Type", "Default", "Description"}, rows)
}

// fieldType returns the type of field with its bounds or valid values.
func fieldType(field schema.Field) string {
	bound := func(n int64) string {
		var value any = n
		if field.Kind == schema.Duration {
			value = time.Duration(n)
		}
		return strings.Trim(policies.FormatValue(field.Kind, value), `"`)
	}
	choices := "`\"" + strings.Join(field.OneOf, "\"`, `\"") + "\"`"
	switch {
	case len(field.OneOf) > 0 && field.Kind == schema.Strings:
		return "list of " + choices
	case len(field.OneOf) > 0:
		return choices
	case field.Min != 0 || field.Max != 0:
		return fmt.Sprintf("%s, %s to %s", field.Kind, bound(field.Min), bound(field.Max))
	}
	return field.Kind.String()
}
