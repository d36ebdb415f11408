package testrun

import (
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"testing"
)

// fixtures maps the keys given to [Fixture] to *fixture.
var fixtures sync.Map

// fixture is an in-memory copy of a directory tree that a test has built.
type fixture struct {
	mu    sync.Mutex
	files []file // parents first; nil until a build has succeeded
}

// file is a file or directory of a fixture.
type file struct {
	name string
	mode fs.FileMode
	data []byte
}

// Fixture creates the directory dir, and caches its content for other tests. The first
// call with a key runs build, which must create dir. Later calls with that key copy the
// cached content to their own dir instead. The directory may contain only directories and
// regular files. Files are copied unchanged, so a path stored in one still refers to the
// first call's dir.
func Fixture(tb testing.TB, key, dir string, build func()) {
	tb.Helper()
	cached, _ := fixtures.LoadOrStore(key, new(fixture))
	f := cached.(*fixture)
	f.mu.Lock()
	defer f.mu.Unlock()
	var err error
	if f.files == nil {
		build()
		f.files, err = readTree(os.DirFS(dir))
	} else {
		err = writeTree(dir, f.files)
	}
	if err != nil {
		tb.Fatalf("fixture %s: %v", key, err)
	}
}

func readTree(tree fs.FS) ([]file, error) {
	var files []file
	err := fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		f := file{name: name, mode: info.Mode()}
		if !entry.IsDir() {
			f.data, err = fs.ReadFile(tree, name)
		}
		files = append(files, f)
		return err
	})
	if err != nil {
		return nil, err
	}
	return files, nil
}

func writeTree(dir string, files []file) (err error) {
	for _, f := range files {
		if name := filepath.Join(dir, f.name); f.mode.IsDir() {
			err = os.MkdirAll(name, f.mode)
		} else {
			err = os.WriteFile(name, f.data, f.mode)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
