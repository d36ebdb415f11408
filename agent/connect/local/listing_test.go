package local

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"
)

// Both file systems produce the same lines, even for unusual names.
func TestList(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, s *fixture) {
		modified := time.Date(2026, 5, 27, 12, 0, 0, 123456789, time.UTC)
		must(t, os.Chtimes(s.path(100), time.Time{}, modified))
		must(t, os.Chmod(s.path(100), 0o660))
		for _, name := range []string{"with blank", "line\nend", `quote"`, "größe", "-rf", ">>> QMGR"} {
			must(t, os.WriteFile(filepath.Join(s.log, name), []byte("x"), 0o600))
		}
		must(t, os.Symlink("S0000100.LOG", filepath.Join(s.log, "link")))
		body, err := s.files.List(t.Context(), s.log)
		must(t, err)
		info, err := os.Stat(s.path(100))
		must(t, err)
		owner := ownerCache{}.lookup(info)
		lines := strings.Split(strings.TrimSuffix(string(body), "\n"), "\n")
		if want := "S0000100.LOG 65536 2026-05-27T12:00:00.123456789Z " + owner + " -rw-rw----"; !slices.Contains(lines, want) {
			t.Errorf("no line %q in\n%s", want, body)
		}
		if len(lines) != 31+7 {
			t.Errorf("%d lines:\n%s", len(lines), body)
		}
		for _, quoted := range []string{`"with blank" 1 `, `"line\nend" 1 `, `"quote\"" 1 `, strconv.Quote("größe") + " 1 ", `-rf 1 `, `">>> QMGR" 1 `} {
			if !slices.ContainsFunc(lines, func(l string) bool { return strings.HasPrefix(l, quoted) }) {
				t.Errorf("no line %q in\n%s", quoted, body)
			}
		}
		body, err = s.files.List(t.Context(), filepath.Dir(s.log))
		if err != nil || !strings.Contains(string(body), "amqhlctl.lfh 3 ") || !strings.Contains(string(body), "\nactive ") && !strings.HasPrefix(string(body), "active ") {
			t.Errorf("%v: %s", err, body)
		}
	})
}

func TestFormatMode(t *testing.T) {
	for want, mode := range map[string]fs.FileMode{
		"-rw-rw----": 0o660, "drwxrws---": fs.ModeDir | fs.ModeSetgid | 0o770, "drwxrwsr-x": fs.ModeDir | fs.ModeSetgid | 0o775,
		"drwxrwxrwt": fs.ModeDir | fs.ModeSticky | 0o777, "-rwSr-Sr-T": fs.ModeSetuid | fs.ModeSetgid | fs.ModeSticky | 0o644,
		"lrwxrwxrwx": fs.ModeSymlink | 0o777, "prw-------": fs.ModeNamedPipe | 0o600, "crw-rw-rw-": fs.ModeDevice | fs.ModeCharDevice | 0o666,
		"brw-rw----": fs.ModeDevice | 0o660, "srwx------": fs.ModeSocket | 0o700,
	} {
		if got := formatMode(mode); got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}
