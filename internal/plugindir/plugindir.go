// Package plugindir lists and hashes the plugins directory. A script can run or read any file there, and its
// text does not reliably show which, so a change to any of them may change the script's commands.
package plugindir

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// ignored matches the names of what changes without an edit, including rotated logs such as check.log.1.gz.
var ignored = lazyregexp.New(`^(\.git|__pycache__|.*\.log([.-][\d.-]+)?(\.gz)?)$`)

// Hash returns a SHA-256 hash, in lower-case hex, of the files in and below dir, and their paths.
// It covers their names, their contents and whether they are executable, and follows symbolic links.
// It leaves out logs, Git's data, Python's cache, and what this user, and so a script, may not read.
func Hash(dir string) (sum string, paths []string, err error) {
	paths, err = List(dir)
	if err != nil {
		return "", nil, err
	}
	all := sha256.New()
	for _, path := range paths {
		content, err := hashFile(path)
		if err != nil && !errors.Is(err, fs.ErrPermission) {
			return "", nil, err
		}
		fmt.Fprintf(all, "%x %q\n", content, strings.TrimPrefix(path, filepath.Clean(dir)))
	}
	return hex.EncodeToString(all.Sum(nil)), paths, nil
}

// List returns the paths of the files that [Hash] covers.
func List(dir string) ([]string, error) { return list(dir, map[string]bool{}) }

// list returns the regular files in and below dir, unless dir is in seen. Links may form a loop.
func list(dir string, seen map[string]bool) ([]string, error) {
	resolved, err := filepath.EvalSymlinks(dir)
	if err != nil || seen[resolved] {
		return nil, err
	}
	seen[resolved] = true
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrPermission) {
		return nil, err
	}
	var paths []string
	for _, entry := range entries {
		name := entry.Name()
		path := filepath.Join(dir, name)
		info, err := os.Stat(path)
		switch {
		case err != nil: // a dangling link
		case ignored.MatchString(name):
		case info.Mode().IsRegular():
			paths = append(paths, path)
		case info.IsDir():
			below, err := list(path, seen)
			if err != nil {
				return nil, err
			}
			paths = append(paths, below...)
		}
	}
	return paths, nil
}

func hashFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	info, err := file.Stat()
	if err != nil {
		return nil, err
	}
	hash := sha256.New()
	fmt.Fprintln(hash, info.Mode()&0o111 != 0)
	_, err = io.Copy(hash, file)
	return hash.Sum(nil), err
}
