package store

import (
	"context"
	"os"
	"path"
	"path/filepath"
	"time"

	"github.com/mqhk/mqhk/agent/internal/stall"
	"github.com/mqhk/mqhk/internal/fsys"
)

// groupTime is a small part of any timeout; see inGroups.
const groupTime = 20 * time.Millisecond

// directoryListing is the [listing] of one queue manager's directory.
type directoryListing struct {
	*directory
	dir string
}

// inGroups calls lookUpSome until it has returned a result for each name. A call handles at least one
// name, and more while hasTime returns true. A deadline for each file would cost more than its system calls.
func inGroups[T any](ctx context.Context, d *directory, names []string, lookUpSome func(names []string, hasTime func() bool) []T) ([]T, error) {
	results := make([]T, 0, len(names))
	for len(results) < len(names) {
		rest := names[len(results):]
		group, err := lookUp(ctx, d, func(fsys.FS) ([]T, error) {
			start := time.Now()
			return lookUpSome(rest, func() bool { return time.Since(start) < groupTime }), nil
		})
		if err != nil {
			return nil, err
		}
		stall.Progress(ctx)
		results = append(results, group...)
	}
	return results, nil
}

func (l *directoryListing) states(ctx context.Context, names []string) ([]fileState, error) {
	return inGroups(ctx, l.directory, names, func(names []string, hasTime func() bool) []fileState {
		states := make([]fileState, len(names))
		dir, err := os.Open(filepath.Join(l.path, l.dir) + string(filepath.Separator) + ".") // for the dot, see readNames
		if err != nil {
			return states
		}
		defer dir.Close()
		for i, name := range names {
			states[i] = stateIn(dir, path.Base(name))
			if !hasTime() {
				return states[:i+1]
			}
		}
		return states
	})
}

// prefetch leaves a manifest that is large or unreadable to readManifest.
func (l *directoryListing) prefetch(ctx context.Context, names []string) (map[string][]byte, error) {
	texts, err := inGroups(ctx, l.directory, names, func(names []string, hasTime func() bool) [][]byte {
		texts := make([][]byte, len(names))
		for i, name := range names {
			texts[i] = readSmallManifest(l.files.files, name)
			if !hasTime() {
				return texts[:i+1]
			}
		}
		return texts
	})
	manifests := make(map[string][]byte, len(texts))
	for i, text := range texts {
		manifests[names[i]] = text
	}
	return manifests, err
}

func readSmallManifest(files fsys.FS, name string) []byte {
	f, err := openStored(files, name)
	if err != nil {
		return nil
	}
	if f.size > maxPrefetchBytes {
		_ = f.Close()
		return nil
	}
	text, err := readManifestFile(f)
	if err != nil {
		return nil
	}
	return text
}

func (*directoryListing) findOffline(context.Context, []string) (map[string]bool, error) {
	return nil, nil
}

func (*directoryListing) end() {}
