package setup

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/hashicorp/hcl/v2/hclwrite"

	"github.com/mqhk/mqhk/agent/connect/zosmf"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/collector"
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

// header returns the first line of the target's block.
func (t target) header() string {
	if len(t.Members) > 0 {
		return "sharing_group " + quote(t.Name) + " {"
	}
	return "queue_manager " + quote(t.label()) + " {"
}

// block returns the target's block with the connection that found it, after a comment that
// describes it. Unless the target is enabled, the block is commented out.
func (a *app) block(t target, h host) string {
	var text strings.Builder
	set := func(name, value string) {
		if value != `""` {
			fmt.Fprintf(&text, "%s = %s\n", name, value)
		}
	}
	text.WriteString(t.header() + "\n")
	if len(t.Members) > 0 {
		set("members", quoteList(t.Members))
	} else {
		if t.Label != "" {
			set("name", quote(t.Name))
		}
		set("platform", quote(string(t.Platform)))
		set("library", quote(t.Library))
	}
	set("zone", quote(t.Zone))
	c := h.block
	if t.Zone == "" && c.Kind != "local" {
		text.WriteString("# Set the system's time zone, which could not be determined:\n# zone = \"Area/City\"\n")
	}
	if len(t.Members) > 0 {
		fmt.Fprintf(&text, "\n# Choose the member that runs BACKUP CFSTRUCT. It should have no applications.\n# backup_queue_manager = %s\n\n",
			quote(t.Members[len(t.Members)-1]))
	}
	detected := map[string]string{"bin": t.Bin, "data": t.Data, "mqs_ini": t.MQSIni, "host": h.localName}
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
		text.WriteString("\n# With z/OSMF, mqhk also checks recoveries, and can delete archive logs. Enter your own names.\n")
		text.WriteString(commentOut(zosmfBlock(t, c)) + "\n")
	}
	block := string(hclwrite.Format([]byte(text.String() + "}")))
	switch skipped := comment(t.Name + " was skipped: " + t.Problem); {
	case t.Enabled:
		return comment(t.Name+": "+t.Description()) + block + "\n"
	case t.Configured || t.Platform == "" || !t.hasValidNames():
		return skipped
	case len(t.PolicyBlocks) > 0:
		return skipped + comment(`To include it, give it a target block with mode = "plan" in that policy, and uncomment this block.`) + commentOut(block) + "\n"
	default:
		return skipped + "# To include it, uncomment this block.\n" + commentOut(block) + "\n"
	}
}

// zosmfBlock returns a connection to z/OSMF on the host of an mqweb connection, with the same credentials.
func zosmfBlock(t target, mqweb *policies.Connection) string {
	lines := []string{`connection "zosmf" {`, "url = " + quote("https://"+mqweb.Host())}
	for _, name := range []string{"user", "password", "ca_file", "cert_file", "key_file"} {
		if value := expression(mqweb.Settings.Get(name)); value != `""` {
			lines = append(lines, name+" = "+value)
		}
	}
	members := t.Members
	if len(members) == 0 {
		members = []string{t.Name}
	}
	systems := make([]string, len(members))
	for i, member := range members {
		systems[i] = member + "=SYSA"
	}
	lines = append(lines,
		"job_card = "+quote(zosmf.DefaultJobCard), "hlq = "+quote(collector.DefaultLibraries),
		`bsds = ["MQ.*.BSDS01"]`, "member_systems = "+quoteList(systems), "}")
	return string(hclwrite.Format([]byte(strings.Join(lines, "\n"))))
}

// commentOut puts a # before each line of text.
func commentOut(text string) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		lines[i] = strings.TrimSpace("# " + line)
	}
	return strings.Join(lines, "\n")
}

// comment returns text, which may come from another host, as one comment line.
func comment(text string) string { return "# " + plaintext.EscapeUTF8(text) + "\n" }
