package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// retained are the expiration dates of the example, which its archives would have
// to be kept for, and none.
var retained = strings.NewReplacer(
	"EXPIRATION------2026.148", "EXPIRATION------0000.000", "EXPIRATION------2026.149", "EXPIRATION------0000.000",
	"EXPIRATION------2026.161", "EXPIRATION------0000.000", "EXPIRATION------2026.162", "EXPIRATION------0000.000",
)

// unretained is the example of a sharing group whose archives may be deleted at any
// time.
func unretained(tb testing.TB) string {
	tb.Helper()
	text, err := os.ReadFile(filepath.Join("..", "..", "examples", "qsg1.mqt"))
	if err != nil {
		tb.Fatal(err)
	}
	return retained.Replace(string(text))
}

// Every command of docs/archive-zos.md does what the page says when it is followed
// word by word, on the example of a group.
func TestArchiveZOSPage(t *testing.T) {
	endToEnd(t)
	t.Parallel()
	w := newWalk(t, "archive-zos.md")
	for name, text := range map[string]string{"qsg1.mqt": unretained(t), "mqhk.d/group.hcl": configuredGroup} {
		path := filepath.Join(w.dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	w.follow(8)
	jobs, err := os.ReadFile(filepath.Join(w.dir, "jobs.jcl"))
	if err != nil || strings.Count(string(jobs), "\n DELETE 'MQP.QM") != 3 || strings.Count(string(jobs), ".ARC2.A0000001' NONVSAM NOPURGE") != 3 {
		t.Errorf("%s, %v", jobs, err)
	}
}

const configuredGroup = `sharing_group "QSG1" {
  members              = ["QMA1", "QMA2", "QMBK"]
  backup_queue_manager = "QMBK"
  zone                 = "Europe/Berlin"
  connection "transcript" {
    path = "../qsg1.mqt"
  }
}
`
