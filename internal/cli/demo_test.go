package cli

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// runDemo runs a short demo, checks its exit status and returns its output.
func runDemo(t *testing.T, want int, args ...string) string {
	t.Helper()
	var out, stderr bytes.Buffer
	args = append([]string{"demo", "--nights", "2", "--no-sync"}, args...)
	if status := execute(args, &out, &stderr); status != want {
		t.Fatalf("mqhk %s: exit %d, want %d: %s%s", strings.Join(args, " "), status, want, out.String(), stderr.String())
	}
	return out.String()
}

// digestPattern matches the digests of saved receivers. They differ between demos,
// because each new queue manager writes a unique ID to its log, as a real one does.
var digestPattern = regexp.MustCompile(`SHA-256 [0-9a-f]{64}`)

// readDemoReports returns the JSON reports of a demo, without digests and run sections.
func readDemoReports(t *testing.T, dir string) map[string]any {
	t.Helper()
	all := map[string]any{}
	for _, name := range []string{"three-policies", "first-run", "conservative", "aggressive", "linux-first-run", "linux-fast-startup"} {
		content, err := os.ReadFile(filepath.Join(dir, "reports", name+".json"))
		if err != nil {
			t.Fatal(err)
		}
		var record map[string]any
		if err := json.Unmarshal(digestPattern.ReplaceAll(content, []byte("SHA-256")), &record); err != nil {
			t.Fatal(err)
		}
		delete(record, "run")
		all[name] = record
	}
	return all
}

// The default demo shows every plugin at work and a verified recovery on every
// platform, on one page.
func TestDemoOverview(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "d")
	out := mqhk(t, "demo", "--dir", dir)
	if lines := strings.Count(out, "\n"); lines > 80 {
		t.Errorf("%d lines, want at most 80", lines)
	}
	for _, pattern := range []string{
		`02:00 +ORDERS +journal +saved and deleted \d+ receivers`,
		`02:00 +PAYMENTS +archive +saved and deleted \d+ extents`,
		`02:00 +QSG1 +archive +deleted \d+ archive logs`,
		`13:00 +QSG1 +cfbackup +backed up structures APP1 and CSQSYSAPPL on QMBK`,
		`QSG1 +smdsexpand +SMDS of QM0. is \d+% full; set DSEXPAND\(YES\)`,
		`RCRMQMOBJ .*\n +Verified: all [1-9]`,
		`rcrmqobj re-creates .*\n +Verified: all [1-9]`,
		`RECOVER CFSTRUCT .*\n +Verified: all [1-9]`,
	} {
		if !regexp.MustCompile(pattern).MatchString(out) {
			t.Errorf("no match for %s", pattern)
		}
	}
	if t.Failed() {
		t.Log(out)
	}
	mqhk(t, "history", "verify", "--state", filepath.Join(dir, "state"))
}

func writeFile(t *testing.T, path, content string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
