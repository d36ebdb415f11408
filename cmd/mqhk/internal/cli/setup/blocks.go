package setup

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/plaintext"
	"github.com/mqhk/mqhk/policies"
)

// connection is a connection block.
type connection struct {
	kind      string
	arguments map[string]string // HCL expressions, by name
}

// parse reads the block as a configuration would.
func (c connection) parse() (*policies.Connection, error) {
	var body strings.Builder
	for _, name := range slices.Sorted(maps.Keys(c.arguments)) {
		if value := c.arguments[name]; value != "" && value != `""` {
			fmt.Fprintf(&body, "%s = %s\n", name, value)
		}
	}
	block, err := policies.ParseConnection(c.kind, body.String())
	if err != nil {
		return nil, cliutil.Usage(err)
	}
	return block, nil
}

// expression returns the value of a setting in HCL. A secret remains a call of env or file.
func expression(value any) string {
	switch value := value.(type) {
	case nil:
		return `""`
	case string:
		return quote(value)
	case policies.Secret:
		return templateEscaper.Replace(value.From())
	}
	return fmt.Sprint(value)
}

var templateEscaper = strings.NewReplacer("${", "$${", "%{", "%%{")

// quote returns s as an HCL string. Unlike in Go, ${ and %{ are special.
func quote(s string) string {
	return `"` + templateEscaper.Replace(strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`, "\t", `\t`).Replace(s)) + `"`
}

func quoteList(list []string) string {
	quoted := make([]string, len(list))
	for i, s := range list {
		quoted[i] = quote(s)
	}
	return "[" + strings.Join(quoted, ", ") + "]"
}

// block returns the target's block with the connection that found it, after a comment that
// describes it. Unless the target is enabled, the block is commented out.
func (a *app) block(t target, c *policies.Connection, host string) string {
	var text strings.Builder
	set := func(name, value string) {
		if value != `""` {
			fmt.Fprintf(&text, "%s = %s\n", name, value)
		}
	}
	if len(t.Members) > 0 {
		fmt.Fprintf(&text, "sharing_group %s {\n", quote(t.Name))
		set("members", quoteList(t.Members))
		set("backup_queue_manager", quote(t.BackupQueueManager))
		if t.BackupQueueManager == "" {
			fmt.Fprintf(&text, "# Choose the member that runs BACKUP CFSTRUCT:\n# backup_queue_manager = %s\n", quote(t.Members[0]))
		}
	} else {
		fmt.Fprintf(&text, "queue_manager %s {\n", quote(cmp.Or(t.Label, t.Name)))
		if t.Label != "" {
			set("name", quote(t.Name))
		}
		set("platform", quote(string(t.Platform)))
		set("library", quote(t.Library))
	}
	set("zone", quote(t.Zone))
	if t.Zone == "" && c.Kind != "local" {
		text.WriteString("# Set the system's time zone, which could not be determined:\n# zone = \"Area/City\"\n")
	}
	detected := map[string]string{"bin": t.Bin, "data": t.Data, "mqs_ini": t.MQSIni, "host": host}
	fmt.Fprintf(&text, "connection %s {\n", quote(c.Kind))
	for _, field := range a.Service().Checks().Connections[c.Kind].Fields {
		if value := detected[field.Name]; value != "" {
			set(field.Name, quote(value))
		} else {
			set(field.Name, expression(c.Settings.Get(field.Name)))
		}
	}
	text.WriteString("}\n")
	if c.Kind == "mqweb" {
		text.WriteString("# For archive logs and console messages, add connection \"zosmf\".\n")
	}
	block := string(hclwrite.Format([]byte(text.String() + "}")))
	switch skipped := comment(t.Name + " was skipped: " + t.Problem); {
	case t.Enabled:
		return comment(t.Name+": "+t.Description()) + block + "\n"
	case t.Configured || t.Platform == "" || !t.hasValidNames():
		return skipped
	default:
		return skipped + "# To include it, uncomment this block.\n# " + strings.ReplaceAll(block, "\n", "\n# ") + "\n"
	}
}

// comment returns text, which may come from another host, as one comment line.
func comment(text string) string { return "# " + plaintext.EscapeUTF8(text) + "\n" }

// hasValidNames reports whether a configuration can contain the names of the target and
// its members.
func (t target) hasValidNames() bool {
	return policies.IsManagerName(t.Name, t.Platform) &&
		!slices.ContainsFunc(t.Members, func(name string) bool { return !policies.IsManagerName(name, mq.ZOS) })
}
