package policies

import (
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

func writeLedgerTestFiles(t *testing.T, texts ...string) (dir string) {
	t.Helper()
	dir = t.TempDir()
	for i, text := range texts {
		if err := os.WriteFile(filepath.Join(dir, strconv.Itoa(i)+".hcl"), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// LoadLedger ignores unrelated errors, but never selects SQLite because of an error.
func TestLoadLedger(t *testing.T) {
	const url, valid = "postgres://u:s3cr3t@db/mqhk", `ledger { url = env("TEST_URL") }` + "\n"
	t.Setenv("TEST_URL", url)
	t.Setenv("TEST_EMPTY", "")
	for name, test := range map[string]struct {
		files            []string
		wantURL, wantErr string
	}{
		"no block":                     {files: []string{`plugins {}`}},
		"unrelated syntax error":       {files: []string{"# the ledger\npolicy {{"}},
		"valid":                        {files: []string{valid}, wantURL: url},
		"valid, with errors elsewhere": {files: []string{valid + `store "x" {}`, "ledger {{", "\xff"}, wantURL: url},
		"URL in a file":                {files: []string{`ledger { url = file("ledger.url") }`}, wantURL: url},
		"file not found":               {files: []string{`ledger { url = file("other.url") }`}, wantErr: "other.url"},
		"variable not set":             {files: []string{`ledger { url = env("TEST_UNSET") }`}, wantErr: "TEST_UNSET"},
		"only retention":               {files: []string{`ledger { retention = "90d" }`}},
		"short retention":              {files: []string{`ledger { retention = "1d" }`}, wantErr: "retention"},
		"empty variable":               {files: []string{`ledger { url = env("TEST_EMPTY") }`}, wantErr: "empty"},
		"no URL":                       {files: []string{`ledger {}`}, wantErr: "missing url"},
		"literal URL":                  {files: []string{`ledger { url = "` + url + `" }`}, wantErr: "env("},
		"two URLs":                     {files: []string{"ledger {\n url = env(\"TEST_URL\")\n url = file(\"ledger.url\")\n}"}, wantErr: "set twice"},
		"valid, after a broken block":  {files: []string{"ledger {{", valid}, wantURL: url},
		"error in a URL elsewhere":     {files: []string{`notify "x" { url = 1 }`}},
		"label":                        {files: []string{`ledger "x" { url = env("TEST_URL") }`}, wantErr: "wrong number of labels"},
		"two blocks":                   {files: []string{valid, valid}, wantErr: "duplicate"},
		"syntax error before it":       {files: []string{"policy \"p\" {\n" + valid}, wantErr: "0.hcl"},
		"misspelled":                   {files: []string{`legder { url = env("TEST_URL") }`}, wantErr: `did you mean "ledger"`},
		"nested":                       {files: []string{"plugins {\n" + valid + "}"}, wantErr: `plugins has no block "ledger"`},
		"argument":                     {files: []string{`ledger = { url = env("TEST_URL") }`}, wantErr: "is a block"},
		"unreadable file":              {files: []string{"\xff"}, wantErr: "UTF-8"},
	} {
		dir := writeLedgerTestFiles(t, test.files...)
		if err := os.WriteFile(filepath.Join(dir, "ledger.url"), []byte(url+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		got, err := LoadLedger(dir)
		switch {
		case test.wantErr == "" && (err != nil || got.URL.Reveal() != test.wantURL):
			t.Errorf("%s: got %q, %v; want %q", name, got.URL.Reveal(), err, test.wantURL)
		case test.wantErr != "" && (err == nil || !strings.Contains(err.Error(), test.wantErr)):
			t.Errorf("%s: got error %v, want %q", name, err, test.wantErr)
		}
		if _, loadErr := Load(Checks{}, dir); loadErr == nil && err != nil {
			t.Errorf("%s: Load accepts what LoadLedger refuses: %v", name, err)
		}
	}
}

func TestSharedLedgerRequiresHost(t *testing.T) {
	t.Setenv("TEST_URL", "postgres://db/mqhk")
	for argument, valid := range map[string]bool{``: false, `host = ""`: false, `host = "mq1"`: true} {
		target := "queue_manager \"QM1\" {\n platform = \"multiplatforms\"\n connection \"local\" { " + argument + " }\n}"
		_, err := Load(Checks{}, writeLedgerTestFiles(t, target, `ledger { url = env("TEST_URL") }`))
		if (err == nil) != valid || err != nil && !strings.Contains(err.Error(), "missing host") {
			t.Errorf("%q: got error %v", argument, err)
		}
	}
}
