package main

import (
	"fmt"
	"io/fs"
	"os"
	"slices"
)

// fileTree maps each path in a directory to its mode, size and modification time.
type fileTree map[string]string

func newFileTree(dir string) (fileTree, error) {
	tree := fileTree{}
	return tree, fs.WalkDir(os.DirFS(dir), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			tree[name] = "directory"
			return err
		}
		info, err := entry.Info()
		if err == nil {
			tree[name] = fmt.Sprint(info.Mode(), info.Size(), info.ModTime())
		}
		return err
	})
}

// Diff lists the paths that were removed, added or changed in later.
func (t fileTree) Diff(later fileTree) (lines []string) {
	for path := range t {
		if later[path] == "" {
			lines = append(lines, path+": removed")
		}
	}
	for path := range later {
		if later[path] != t[path] {
			lines = append(lines, path+": added or changed")
		}
	}
	slices.Sort(lines)
	return lines
}
