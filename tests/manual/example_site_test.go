package manual

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"filippo.io/age"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/plugins/sdk/schema"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// exampleSite is a working directory whose mqhk.d has one example of the manual, and all
// that the example takes for granted: files, variables, programs, targets and a policy.
type exampleSite struct {
	t       *testing.T
	example string // with the paths and addresses of this site
	dir     string
}

const (
	// closedAddress replaces every server. No system serves this port, so a connection fails at once.
	closedAddress = "127.0.0.1:1"
	// secretText is in every password, token and secret URL.
	secretText = "s3cr3t"
	// emptyScript stands for a site's own program.
	emptyScript = "#!/bin/sh\n"
)

var (
	serverAddress = lazyregexp.New(`[\w.-]+\.(?:example|amazonaws)\.com(?::\d+)?`)
	sshHost       = lazyregexp.New(`host *= "` + closedAddress + `"`)
	absolutePath  = lazyregexp.New(`"(/[^"]*)"`)
	secretCall    = lazyregexp.New(`(?m)^\s*(\w+) *= *(file|env)\("([^"]+)"\)`)
	pathArgument  = lazyregexp.New(`(?m)\b(\w+_file|known_hosts|path|directory|read) *= *\[?"([^"]+)"`)
	taskPlugin    = lazyregexp.New(`\btask "(\w+)"`)
	scriptName    = lazyregexp.New(`\bcommand *= *\["(\w+)"`)
	programPath   = lazyregexp.New(`\b(?:command|archive|verify|restore) *= *\["(/[^"]+)"`)
	storeName     = lazyregexp.New(`(?m)^store ("[^"]+")`)
	targetBlock   = lazyregexp.New(`(?m)^ *(?:queue_manager|sharing_group) "`)
	policyBlock   = lazyregexp.New(`(?m)^ *policy "`)
)

// newExampleSite creates a site and enters it. The test must not be parallel.
func newExampleSite(t *testing.T, example string) *exampleSite {
	t.Helper()
	testrun.Unix(t) // the examples name Unix paths and scripts
	s := &exampleSite{t: t, dir: t.TempDir()}
	host, err := os.Hostname()
	s.must(err)
	s.example = serverAddress.ReplaceAllString(example, closedAddress)
	s.example = sshHost.ReplaceAllString(s.example, "host = \"127.0.0.1\"\nport = 1")
	s.example = strings.ReplaceAll(s.example, `host = "mq1"`, fmt.Sprintf("host = %q", host))
	s.example = absolutePath.ReplaceAllString(s.example, `"`+s.dir+`/root$1"`)
	s.isolate()
	s.addTargets()
	for _, match := range secretCall.FindAllStringSubmatch(s.example, -1) {
		if secret := s.secret(match[1]); match[2] == "env" {
			t.Setenv(match[3], secret)
		} else {
			s.write(match[3], secret+"\n")
		}
	}
	s.addFiles()
	s.write("example.hcl", s.example)
	s.addPolicy()
	s.addPlugins()
	return s
}

// isolate hides the machine's own MQ, container tools and keys, and fails the test if a
// host name is looked up.
func (s *exampleSite) isolate() {
	s.t.Chdir(s.dir)
	for _, name := range []string{"PATH", "HOME", "XDG_STATE_HOME", "MQ_OVERRIDE_DATA_PATH", "SSH_AUTH_SOCK"} {
		s.t.Setenv(name, filepath.Join(s.dir, "home"))
	}
	s.write("../home/.ssh/known_hosts", "")
	original := net.DefaultResolver
	s.t.Cleanup(func() { net.DefaultResolver = original })
	net.DefaultResolver = &net.Resolver{PreferGo: true, Dial: func(context.Context, string, string) (net.Conn, error) {
		s.t.Error("a host name was looked up; use a name under example.com")
		return nil, errors.ErrUnsupported
	}}
}

// path resolves a name as the configuration does.
func (s *exampleSite) path(name string) string {
	if filepath.IsAbs(name) {
		return name
	}
	return filepath.Join(s.dir, "mqhk.d", name)
}

func (s *exampleSite) write(name, content string) { harness.WriteFile(s.t, s.path(name), content) }

func (s *exampleSite) install(name, program string) {
	s.write(name, program)
	s.must(os.Chmod(s.path(name), 0o700))
}

func (s *exampleSite) run(line string) { harness.Run(s.t, strings.Fields(line)...) }

func (s *exampleSite) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}

// addTargets gives an example without targets the simulated ones that it may select.
func (s *exampleSite) addTargets() {
	if targetBlock.MatchString(s.example) {
		return
	}
	s.run("sim init QM1 --platform multiplatforms --pages 64 --no-sync --configure")
	for _, name := range []string{"QMTEST", "BUSY", "NEW1", "TEST*"} {
		if strings.Contains(s.example, name) {
			s.run("sim init " + strings.TrimSuffix(name, "*") + " --platform multiplatforms --pages 64 --configure")
		}
	}
	if strings.Contains(s.example, `"ibmi/`) || strings.Contains(s.example, `target "ORDERS"`) {
		s.run("sim init ORDERS --platform ibmi --configure")
	}
	if strings.Contains(s.example, `policy "group"`) || strings.Contains(s.example, `policy "structures"`) {
		s.addGroup("--configure")
	}
}

// addGroup simulates the queue-sharing group of the examples, with structure backups.
func (s *exampleSite) addGroup(flags string) {
	s.run("sim init QSG1 --platform zos --members QMA1,QMA2 --backup-member QMBK --log-size 256KiB --smds-primary 2MiB " + flags)
	harness.Run(s.t, "sim", "mqsc", "QMBK", "BACKUP CFSTRUCT(*)")
	s.run("sim advance 1m")
}

// addTranscript records a transcript of the group that is not too old for max_age.
func (s *exampleSite) addTranscript(name string) {
	zone, err := time.LoadLocation("Europe/Berlin")
	s.must(err)
	s.addGroup("--no-sync --zone Europe/Berlin --start " + time.Now().Add(-5*time.Minute).In(zone).Format("2006-01-02T15:04:05"))
	harness.Run(s.t, "target", "record", "--estate", "estate", "-o", s.path(name))
}

// addPolicy gives an example without a policy one that uses its store.
func (s *exampleSite) addPolicy() {
	if policyBlock.MatchString(s.example) {
		return
	}
	store := ""
	if match := storeName.FindStringSubmatch(s.example); match != nil {
		store = "store = " + match[1]
	}
	s.write("policy.hcl", fmt.Sprintf("policy \"nightly\" {\nextends = \"conservative\"\nrecovery_window = \"14d\"\n%s\n}\n", store))
}

// secret returns a valid value for a secret argument.
func (s *exampleSite) secret(argument string) string {
	switch {
	case argument == "encryption_identity":
		identity, err := age.GenerateX25519Identity()
		s.must(err)
		return "# as age-keygen writes it\n" + identity.String()
	case argument == "url" && strings.Contains(s.example, "ledger {"):
		return "postgres://mqhk:" + secretText + "@" + closedAddress + "/mqhk?sslmode=verify-full"
	case argument == "url":
		return "https://" + closedAddress + "/" + secretText
	}
	return secretText
}

// addFiles creates the files, directories and programs that arguments name.
func (s *exampleSite) addFiles() {
	for _, match := range programPath.FindAllStringSubmatch(s.example, -1) {
		s.install(match[1], emptyScript)
	}
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	s.must(err)
	keyDER, err := x509.MarshalECPrivateKey(key)
	s.must(err)
	for _, match := range pathArgument.FindAllStringSubmatch(s.example, -1) {
		switch argument, name := match[1], match[2]; {
		case name == "encrypted.key":
			block, err := x509.EncryptPEMBlock(rand.Reader, "EC PRIVATE KEY", keyDER, []byte(secretText), x509.PEMCipherAES128) //nolint:staticcheck // OpenSSH's own format is slow on purpose
			s.must(err)
			s.write(name, string(pem.EncodeToMemory(block)))
		case argument == "key_file":
			s.write(name, string(pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER})))
		case argument == "cert_file", argument == "ca_file":
			template := &x509.Certificate{NotAfter: time.Now().AddDate(1, 0, 0)}
			der, err := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
			s.must(err)
			s.write(name, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der})))
		case argument == "known_hosts":
			s.write(name, "")
		case strings.HasSuffix(name, ".mqt"):
			s.addTranscript(name)
		default:
			s.must(os.MkdirAll(s.path(name), 0o700))
		}
	}
}

// addPlugins installs the scripts and third-party plugins that the tasks run.
func (s *exampleSite) addPlugins() {
	dir := "../plugins"
	for _, match := range pathArgument.FindAllStringSubmatch(s.example, -1) {
		if match[1] == "directory" {
			dir = match[2]
		}
	}
	for _, match := range scriptName.FindAllStringSubmatch(s.example, -1) {
		harness.NeedSandbox(s.t)
		s.install(dir+"/"+match[1], emptyScript)
	}
	for _, match := range taskPlugin.FindAllStringSubmatch(s.example, -1) {
		name := match[1]
		if _, ok := standIns[name]; !ok {
			continue
		}
		harness.NeedSandbox(s.t)
		if !strings.Contains(s.example, "plugins {") {
			s.write("plugins.hcl", fmt.Sprintf("plugins { directory = %q }\n", dir))
		}
		program, err := os.ReadFile(harness.ThirdPartyPluginFile(s.t, name))
		s.must(err)
		s.install(dir+"/mqhk-plugin-"+name, string(program))
		s.run("plugin lock " + name)
	}
}

// standIn has the name and the settings of a third-party plugin that would take seconds to
// build, and plans nothing. TestPluginsPage and examples/fdc test the real ones.
type standIn sdk.Description

var standIns = map[string]standIn{
	"depths": {Name: "depths", Schema: schema.Schema{Fields: []schema.Field{
		{Name: "percent", Kind: schema.Int, Doc: "A setting."}, {Name: "except", Kind: schema.Strings, Doc: "A setting."},
	}}},
	"fdc": {Name: "fdc", Schema: schema.Schema{Fields: []schema.Field{{Name: "keep_newest", Kind: schema.Int, Doc: "A setting."}}}},
}

func (p standIn) Describe() sdk.Description {
	p.Version = "1.0.0"
	p.Actions = []sdk.Kind{sdk.KindAlert}
	return sdk.Description(p)
}

func (standIn) Plan(context.Context, sdk.Request, sdk.Host) (sdk.Plan, error) { return sdk.Plan{}, nil }
