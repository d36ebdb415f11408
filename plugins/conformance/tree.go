package conformance

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
)

// Tree is a snapshot of a directory. It maps each relative, slash-separated path to a
// description of its mode, size, modification time and content hash.
type Tree map[string]string

// ReadTree takes a snapshot of dir without following symbolic links.
func ReadTree(dir string) (Tree, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return nil, fmt.Errorf("reading the tree: %w", err)
	}
	defer root.Close()
	tree := Tree{}
	err = fs.WalkDir(root.FS(), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		tree[name], err = describeEntry(root, name, entry)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("reading the tree %s: %w", dir, err)
	}
	return tree, nil
}

// describeEntry returns the description of one directory entry that a [Tree] stores.
func describeEntry(root *os.Root, name string, entry fs.DirEntry) (string, error) {
	info, err := entry.Info()
	if err != nil {
		return "", err
	}
	text := info.Mode().String()
	switch {
	case info.Mode().IsRegular():
		sum, err := hashFile(root, name)
		if err != nil {
			return "", err
		}
		return fmt.Sprintf("%s, %d bytes of %s, %s", text, info.Size(), info.ModTime().UTC().Format("2006-01-02T15:04:05.000000000Z"), sum), nil
	case info.Mode()&fs.ModeSymlink != 0:
		target, err := root.Readlink(filepath.FromSlash(name))
		return text + " to " + target, err
	default:
		return text, nil // a directory's modification time only reflects changes to its entries
	}
}

func hashFile(root *os.Root, name string) (string, error) {
	file, err := root.Open(filepath.FromSlash(name))
	if err != nil {
		return "", err
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return "", err
	}
	return "sha256 " + hex.EncodeToString(hash.Sum(nil)), nil
}

// Diff returns one line for each path that was removed, added or changed in later, sorted
// by path.
func (t Tree) Diff(later Tree) []string {
	paths := slices.Collect(maps.Keys(t))
	for path := range later {
		if _, ok := t[path]; !ok {
			paths = append(paths, path)
		}
	}
	slices.Sort(paths)
	var lines []string
	for _, path := range paths {
		before, existed := t[path]
		after, exists := later[path]
		switch {
		case !exists:
			lines = append(lines, path+": removed")
		case !existed:
			lines = append(lines, path+": added")
		case before != after:
			lines = append(lines, fmt.Sprintf("%s: was %s; now %s", path, before, after))
		}
	}
	return lines
}
