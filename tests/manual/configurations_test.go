package manual

import (
	"bytes"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/policies"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// hclBlock matches a Markdown code block of configuration, which may be in a list.
var hclBlock = lazyregexp.New("(?ms)^ *```hcl\n(.*?)^ *```$")

// Every configuration example can be used as it stands; see [exampleSite.use].
func TestDocumentedConfigurationsWork(t *testing.T) {
	pages := []string{"README.md"}
	for _, dir := range []string{"docs", "examples"} {
		err := fs.WalkDir(repository, dir, func(name string, _ fs.DirEntry, err error) error {
			if strings.HasSuffix(name, ".md") {
				pages = append(pages, name)
			}
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	count := 0
	for _, page := range pages {
		text := readRepositoryFile(t, page)
		for _, match := range hclBlock.FindAllStringSubmatchIndex(text, -1) {
			if text[match[0]] != ' ' && text[match[2]] == ' ' {
				continue // some lines of the policy that init writes; the test of the page edits that policy
			}
			count++
			line := 1 + strings.Count(text[:match[0]], "\n")
			t.Run(fmt.Sprintf("%s:%d", strings.TrimPrefix(page, "docs/"), line), func(t *testing.T) {
				newExampleSite(t, text[match[2]:match[3]]).use()
			})
		}
	}
	if count < 25 {
		t.Errorf("found only %d examples in the documentation; check the pattern", count)
	}
}

// blocksForSecrets has a configuration for each block that has secrets. %s stands for all of
// them. A secret that needs other arguments than the rest of its block has its own entry.
var blocksForSecrets = map[string]string{
	"ledger": `ledger {
		%s}`,
	"notify": `notify "chat" {
		kind = "webhook"
		%s}`,
	"notify password": `notify "admins" {
		kind     = "email"
		server   = "mail.example.com:587"
		from     = "mqhk@localhost"
		to       = ["mqm@localhost"]
		username = "mqhk"
		%s}`,
	"store directory": `store "vault" {
		kind = "directory"
		path = "/mq/vault"
		%s}`,
	"store s3": `store "vault" {
		kind     = "s3"
		endpoint = "https://s3.example.com"
		bucket   = "mq-archive"
		%s}`,
	"connection local": `queue_manager "QM1" {
		platform = "multiplatforms"
		connection "local" {
			mq_user = "mqhk"
			%s}
		}`,
	"connection ssh": `queue_manager "QM1" {
		platform = "multiplatforms"
		connection "ssh" {
			host     = "mq1.example.com"
			user     = "mqhk"
			key_file = "encrypted.key"
			mq_user  = "mqhk"
			%s}
		}`,
	"connection mqweb": `queue_manager "QMA1" {
		platform = "zos"
		zone     = "UTC"
		connection "mqweb" {
			url  = "https://sysa.example.com:9443"
			user = "MQHK"
			%s}
		}`,
	"connection zosmf": `queue_manager "QMA1" {
		platform = "zos"
		zone     = "UTC"
		connection "mqweb" {
			url       = "https://sysa.example.com:9443"
			cert_file = "mqhk.pem"
			key_file  = "mqhk.key"
		}
		connection "zosmf" {
			url      = "https://sysa.example.com"
			user     = "MQHK"
			job_card = "(4711),'MQHK'"
			%s}
		}`,
}

// secretSettings returns the names of all secret arguments, by their key in blocksForSecrets.
func secretSettings() map[string][]string {
	secrets := map[string][]string{"notify": {"url"}} // the only argument that may be a literal or a secret
	add := func(block string, fields []schema.Field) {
		for _, field := range fields {
			key := block
			if own := block + " " + field.Name; blocksForSecrets[own] != "" {
				key = own
			}
			if field.Secret {
				secrets[key] = append(secrets[key], field.Name)
			}
		}
	}
	for _, block := range policies.Language() {
		add(block.Name, block.Fields)
	}
	checks := mqhktest.NewApp().Service().Checks()
	for block, kinds := range map[string]map[string]schema.Schema{"config": checks.Plugins, "connection": checks.Connections, "store": checks.Stores} {
		for kind, settings := range kinds {
			add(block+" "+kind, settings.Fields)
		}
	}
	return secrets
}

// Every secret argument of the language works with file() and with env().
func TestEverySecretWorks(t *testing.T) {
	secrets := secretSettings()
	for _, block := range slices.Sorted(maps.Keys(secrets)) {
		if blocksForSecrets[block] == "" {
			t.Errorf("%s has the secrets %v; add it to blocksForSecrets", block, secrets[block])
			continue
		}
		for _, function := range []string{"file", "env"} {
			t.Run(block+" "+function, func(t *testing.T) {
				var arguments strings.Builder
				for _, name := range secrets[block] {
					fmt.Fprintf(&arguments, "%s = %s(%q)\n", name, function, "SECRET_"+strings.ToUpper(name))
				}
				newExampleSite(t, fmt.Sprintf(blocksForSecrets[block], &arguments)+"\n").use()
			})
		}
	}
}

var (
	// complaint matches output that doubts the configuration, or shows a secret.
	complaint = lazyregexp.New(`(?i)warning: |WRN .*configuration|` + secretText + `|AGE-SECRET-KEY`)
	// unreachable matches the only reasons for which a command may fail.
	unreachable = lazyregexp.New(`:1: connect: connection refused|executable file not found|cannot reach ssh-agent`)
)

// use runs commands that read the configuration, open the ledger and the stores, and connect
// to the targets and channels. They may fail only because a server or MQ is not there.
func (s *exampleSite) use() {
	lines := []string{"policy validate", "plan", "run", "status --fail-on critical", "hold list"} // an example may leave a target without a task
	if strings.Contains(s.example, `notify "`) {
		lines = append(lines, "notify test")
	}
	for _, line := range lines {
		var stdout, stderr bytes.Buffer
		status := harness.Execute(strings.Fields(line), &stdout, &stderr)
		output := stdout.String() + stderr.String()
		unwrapped := strings.Join(strings.Fields(output), " ")
		isExcused := (status == harness.ExitFailed || status == harness.ExitCritical) && unreachable.MatchString(unwrapped)
		if status != 0 && !isExcused || complaint.MatchString(output) {
			s.t.Fatalf("mqhk %s: exit %d:\n%s\nwith this configuration:\n%s", line, status, output, s.example)
		}
	}
}
