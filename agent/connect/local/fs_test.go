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

// station is the log directory of a fake queue manager, and a way to access it.
type station struct {
	t     *testing.T
	files connect.FileSystem
	log   string
}

func case18() fakemq.Manager {
	return fakemq.Manager{Name: "QM.1", First: 100, Current: 130, Restart: 112, Media: 120}
}

func newStation(t *testing.T, m fakemq.Manager, prefix ...string) *station {
	t.Helper()
	host, err := fakemq.New(filepath.Join(t.TempDir(), "with blanks"))
	must(t, err)
	m, err = host.Create(m)
	must(t, err)
	return &station{t, New(Settings{Prefix: prefix}).files(), m.Active()}
}

// both runs test with direct file access, and again through shell commands.
func both(t *testing.T, m fakemq.Manager, test func(*testing.T, *station)) {
	t.Helper()
	t.Run("direct", func(t *testing.T) { test(t, newStation(t, m)) })
	t.Run("prefix", func(t *testing.T) { test(t, newStation(t, m, "env")) })
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (s *station) path(number int) string { return filepath.Join(s.log, mq.ExtentName(number)) }

func (s *station) folder() connect.Dir {
	s.t.Helper()
	dir, err := s.files.OpenDir(s.t.Context(), s.log)
	must(s.t, err)
	s.t.Cleanup(func() { must(s.t, dir.Close()) })
	return dir
}

func (s *station) names() []string {
	s.t.Helper()
	names, err := fakemq.Manager{Log: filepath.Dir(s.log)}.Extents()
	must(s.t, err)
	return names
}

func contains(err error, parts ...string) bool {
	return err != nil && !slices.ContainsFunc(parts, func(p string) bool { return !strings.Contains(err.Error(), p) })
}

// A copy that is not like its neighbours, or is damaged, leaves nothing.
func TestRestoreLeavesNothing(t *testing.T) {
	both(t, case18(), func(t *testing.T, s *station) {
		must(t, os.Remove(s.path(105)))
		before := s.names()
		damaged := errors.New("the copy is damaged")
		whole := bytes.Repeat([]byte("x"), 65536)
		log := s.folder()
		for what, test := range map[string]struct {
			bytes   int64
			content io.Reader
			want    string
		}{
			"short":              {65536, strings.NewReader("x"), "65536 bytes"},
			"long":               {65536, bytes.NewReader(append(whole, 'x')), "65536 bytes"},
			"of another size":    {65535, bytes.NewReader(whole[1:]), "neighbour"},
			"damaged at its end": {65536, io.MultiReader(bytes.NewReader(whole), iotest.ErrReader(damaged)), damaged.Error()},
		} {
			if err := log.Restore(t.Context(), "S0000105.LOG", "S0000104.LOG", test.bytes, test.content); !contains(err, test.want) {
				t.Errorf("%s: %v", what, err)
			}
		}
		if after := s.names(); !slices.Equal(before, after) {
			t.Errorf("left: %q", after)
		}
	})
}

// A file that changes while it is read is no copy.
func TestSaveNoticesChanges(t *testing.T) {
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
			manager := case18()
			manager.Bytes = 1 << 20
			both(t, manager, func(t *testing.T, s *station) {
				content, err := s.folder().Open(t.Context(), "S0000100.LOG")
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
