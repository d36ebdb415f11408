package policies

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// holder keeps a secret in an unexported field. Package fmt prints such a field by
// reflection, without calling its Format method.
type holder struct{ inner Secret }

func TestSecretNeverPrints(t *testing.T) {
	s := newSecret("env", "X", testSecret)
	var logged bytes.Buffer
	slog.New(slog.NewJSONHandler(&logged, nil)).Info("m", "secret", s, "any", slog.AnyValue(s))
	slog.New(slog.NewTextHandler(&logged, nil)).Info("m", "secret", s, "holder", holder{s})
	marshalled, err := json.Marshal(map[string]any{"a": s, "b": &s, "c": []Secret{s}})
	if err != nil {
		t.Fatal(err)
	}
	printed := []string{logged.String(), string(marshalled), s.String(), s.From(), fmt.Errorf("x: %w, %v", errors.New("y"), s).Error()}
	for _, verb := range []string{"%v", "%+v", "%#v", "%s", "%q", "%x", "%d"} {
		printed = append(printed, fmt.Sprintf(verb, s), fmt.Sprintf(verb, &s), fmt.Sprintf(verb, holder{s}), fmt.Sprintf(verb, []Secret{s}))
	}
	for _, text := range printed {
		if strings.Contains(text, testSecret) || strings.Contains(text, fmt.Sprintf("%x", testSecret)) {
			t.Errorf("secret leaked in %q", text)
		}
	}
	if s.Reveal() != testSecret || s.From() != `env("X")` || (Secret{}).Reveal() != "" {
		t.Error("Reveal or From returned the wrong value")
	}
}

// No way of printing a loaded configuration shows the secrets in testdata/valid, although
// they were read correctly.
func TestConfigurationHidesSecrets(t *testing.T) {
	c := loadValid(t)
	var output strings.Builder
	fmt.Fprintf(&output, "%v %+v %#v", c, c, c)
	for _, p := range c.Policies {
		fmt.Fprintf(&output, "%+v %s %s", p, Describe([]Policy{p}), diffVariants(p, Bundled(testChecks())[0]))
	}
	marshalled, err := json.Marshal(c)
	if err != nil {
		t.Fatal(err)
	}
	output.Write(marshalled)
	for _, secret := range []string{testSecret, "hunter2-from-file"} {
		if strings.Contains(output.String(), secret) {
			t.Errorf("secret %q leaked", secret)
		}
	}
	orders, _ := c.Target("ORDERS")
	if secret := orders.Connection.Settings.Get("password").(Secret); secret.Reveal() != testSecret {
		t.Error("the password was not read")
	}
	manager, _ := c.Target("QMA1")
	if secret := manager.Connection.Settings.Get("key").(Secret); secret.Reveal() != "hunter2-from-file" {
		t.Error("the key file was not read, or its trailing newline was not removed")
	}
}

// A password written literally in the file is not echoed in diagnostics.
func TestDiagnosticHidesPassword(t *testing.T) {
	path := filepath.Join(t.TempDir(), "p.hcl")
	text := "queue_manager \"Q\" {\n  platform = \"ibmi\"\n  connection \"ssh\" {\n    host = \"h\"\n    password = \"hunter2\"\n    passwort = [\"hunter2\", 7]\n  }\n}\n"
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err := Load(testChecks(), path)
	var diags Diagnostics
	if !errors.As(err, &diags) || len(diags) != 3 {
		t.Fatalf("Load returned %v, want three diagnostics", err)
	}
	var b strings.Builder
	if err := diags.Write(&b, false); err != nil {
		t.Fatal(err)
	}
	if strings.Contains(b.String()+err.Error()+fmt.Sprintf("%+v", diags), "hunter2") {
		t.Errorf("password leaked:\n%s", b.String())
	}
	if !strings.Contains(b.String(), "password = (hidden)") {
		t.Errorf("redacted source line is missing:\n%s", b.String())
	}
}

func TestReadSecretFileErrors(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{"empty": "\n", "large": strings.Repeat("x", maxSecretSize+1)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for name, want := range map[string]string{
		"empty": "is empty", "large": "more than", "absent": "secret file", ".": "not a regular file",
	} {
		if _, _, err := readSecretFile(dir, name); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", name, err, want)
		}
	}
}

func TestChannelWithoutSecrets(t *testing.T) {
	file := filepath.Join(t.TempDir(), "notify.hcl")
	text := `notify "chat" {
  kind    = "webhook"
  url     = env("MQHK_TEST_UNSET")
  token   = file("missing")
  targets = ["QM1", "zos/*"]
}`
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Load(Checks{ChannelSecrets: true}, file); err == nil {
		t.Error("missing secrets were accepted")
	}
	c, err := Load(Checks{}, file)
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(c.Channels[0].Targets, " "); got != "*/QM1 zos/*" {
		t.Errorf("targets are %q", got)
	}
}

// A secret that is written in the wrong place or with the wrong syntax is not echoed.
func TestDiagnosticHidesMisplacedSecret(t *testing.T) {
	const ageKey = "AGE-SECRET-KEY-1HUNTER2"
	for _, text := range []string{
		"store \"s\" {\n identity = \"hunter2\" x\n}",
		`store "s" { identity = file("` + ageKey + `") }`,
		`store "s" { identity = env("` + ageKey + `") }`,
		`store "s" { kind = "` + ageKey + `" }`,
		`store "s" { secret_key = hunter2 }`,
		`store "s" { login = env("wJal/hunter2+K7") }`,
		`store "s" { login = env("AKIAHUNTER2EXAMPLE00") }`,
		`store "s" { login = file("wJal/hunter2") }`,
		"notify \"n\" {\n url = \"https://h/hunter2\n}",
		"notify \"n\" {\n kind = \"webhook\"\n url = \"htps://h/hunter2\"\n}",
		"notify \"n\" {\n kind = \"webhook\"\n uri = \"https://h/hunter2\"\n}",
		"notify \"n\" {\n kind = \"command\"\n command = [\"curl\", \"https://h/hunter2\"]\n}",
		`ledger { dsn = "postgres://db/mqhk?password=hunter2" }`,
		`ledger { url = hunter2 }`,
		`ledger { url = "host=db password=hunter2" }`,
		`ledger { url = file("postgres://u:hunter2@db.example.com") }`,
		ageKey,
	} {
		path := filepath.Join(t.TempDir(), "p.hcl")
		if err := os.WriteFile(path, []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Load(Checks{}, path)
		diags, ok := errors.AsType[Diagnostics](err)
		if !ok {
			t.Fatalf("%s: got %v, want diagnostics", text, err)
		}
		for _, d := range diags {
			if shown := d.render(false) + d.marked; strings.Contains(strings.ToLower(shown), "hunter2") {
				t.Errorf("secret leaked:\n%s", shown)
			}
		}
	}
}

func TestSecretFileFromWindows(t *testing.T) {
	path := filepath.Join(t.TempDir(), "password")
	for _, text := range []string{"\ufeffpw\r\n", "\xff\xfep\x00w\x00\r\x00\n\x00"} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if secret, _, err := readSecretFile("", path); err != nil || secret.Reveal() != "pw" {
			t.Errorf("%q: got %q, %v", text, secret.Reveal(), err)
		}
	}
}
