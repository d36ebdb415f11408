package local

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/iotest"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/fakemq"
)

// fixture is the log directory of a fake queue manager, and a file system to access it.
type fixture struct {
	t     *testing.T
	files connect.FileSystem
	log   string
}

func defaultManager() fakemq.Manager {
	return fakemq.Manager{Name: "QM.1", First: 100, Current: 130, Restart: 112, Media: 120}
}

func newFixture(t *testing.T, m fakemq.Manager, prefix ...string) *fixture {
	t.Helper()
	host, err := fakemq.New(filepath.Join(t.TempDir(), "with blanks"))
	must(t, err)
	m, err = host.Create(m)
	must(t, err)
	return &fixture{t, New(Settings{Prefix: prefix}).files(), m.Active()}
}

// forEachFS runs test with direct file access, and again through shell commands.
func forEachFS(t *testing.T, m fakemq.Manager, test func(*testing.T, *fixture)) {
	t.Helper()
	t.Run("direct", func(t *testing.T) { test(t, newFixture(t, m)) })
	t.Run("prefix", func(t *testing.T) { test(t, newFixture(t, m, "env")) })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *fixture) path(number int) string { return filepath.Join(s.log, mq.ExtentName(number)) }

func (s *fixture) openDir() connect.Dir {
	s.t.Helper()
	dir, err := s.files.OpenDir(s.t.Context(), s.log)
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, dir.Close()) })
	return dir
}

func (s *fixture) names() []string {
	s.t.Helper()
	names, err := fakemq.Manager{Log: filepath.Dir(s.log)}.Extents()
	must(s.t, err)
	return names
}

func errorContains(err error, parts ...string) bool {
	return err != nil && !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(err.Error(), p) })
}

func TestFailedRestoreLeavesNoFile(t *testing.T) {
	forEachFS(t, defaultManager(), func(t *testing.T, s *fixture) {
		must(t, os.Remove(s.path(105)))
		before := s.names()
		damaged := errors.New("the copy is damaged")
		content := bytes.Repeat([]byte("x"), 65536)
		dir := s.openDir()
		for name, test := range map[string]struct {
			bytes   int64
			content io.Reader
			want    string
		}{
			"short":                 {65536, strings.NewReader("x"), "65536 bytes"},
			"long":                  {65536, bytes.NewReader(append(content, 'x')), "65536 bytes"},
			"wrong size":            {65535, bytes.NewReader(content[1:]), "extent size"},
			"read error at the end": {65536, io.MultiReader(bytes.NewReader(content), iotest.ErrReader(damaged)), damaged.Error()},
		} {
			if err := dir.Restore(t.Context(), "S0000105.LOG", "S0000104.LOG", test.bytes, test.content); !errorContains(err, test.want) {
				t.Errorf("%s: %v", name, err)
			}
		}
		if after := s.names(); !slices.Equal(before, after) {
			t.Errorf("left: %q", after)
		}
	})
}

func TestOpenDetectsChanges(t *testing.T) {
	changes := map[string]func(string) error{
		"written": func(path string) error { return os.WriteFile(path, bytes.Repeat([]byte("y"), 1<<20), 0o600) },
		"longer":  func(path string) error { return os.Truncate(path, 2<<20) },
		"shorter": func(path string) error { return os.Truncate(path, 100) },
		"gone":    os.Remove,
		"replaced": func(path string) error {
			info, err := os.Stat(path)
			return errors.Join(err, os.Rename(path, path+".old"), os.WriteFile(path, bytes.Repeat([]byte("x"), 1<<20), 0o600), os.Chtimes(path, time.Time{}, info.ModTime()))
		},
	}
	for name, change := range changes {
		t.Run(name, func(t *testing.T) {
			manager := defaultManager()
			manager.Bytes = 1 << 20
			forEachFS(t, manager, func(t *testing.T, s *fixture) {
				content, err := s.openDir().Open(t.Context(), "S0000100.LOG")
				must(t, err)
				_, err = io.ReadFull(content, make([]byte, 1000))
				must(t, err)
				must(t, change(s.path(100)))
				_, err = io.Copy(io.Discard, content)
				if !errors.Is(err, connect.ErrFileChanged) && (name != "gone" || err == nil) {
					t.Errorf("%v", err)
				}
				must(t, content.Close())
			})
		})
	}
}
