package multi

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/internal/fsys"
)

// mqs.ini and each queue manager's qm.ini contain absolute paths. If the directory of a
// simulated host (its root) is moved or copied, these paths must be rewritten.

var errOutsideRoot = errors.New("path is outside the directory of the simulated host")

// relocate rewrites paths under the host's previous roots so that they are under the
// current root. An unreadable qm.ini is skipped and its queue manager is listed by
// [Host.Unreadable]. If that file is restored later it still has old paths, which is why
// the host remembers all its previous roots.
func (h *Host) relocate() error {
	rewritten := map[string][]byte{}
	if err := h.rebaseFile(mqsIni, rewritten); err != nil {
		return err
	}
	realDisk := h.disk
	// managerDirs reads mqs.ini from h.disk. The overlay lets it see the rewritten paths,
	// which are not on the disk yet.
	h.disk = h.withQuota(overlayFS{h.opts.Disk, rewritten})
	dirs, err := h.managerDirs()
	if err != nil {
		return err
	}
	for _, entry := range dirs {
		_ = h.rebaseFile(path.Join(entry.dir, "qm.ini"), rewritten) // opening the queue manager reports the error
	}
	h.disk = realDisk
	if err := h.saveRelocated(rewritten); !errors.Is(err, fsys.ErrReadOnly) {
		return err
	}
	// On a read-only disk, serve the updated files from memory.
	h.disk = h.withQuota(overlayFS{h.opts.Disk, rewritten})
	return nil
}

// rebaseFile reads a configuration file and rewrites its paths for the current root. If
// that changes the content, rebaseFile stores the new content in files. It does not write
// to the disk.
func (h *Host) rebaseFile(name string, files map[string][]byte) error {
	content, err := fsys.ReadAll(h.disk, name)
	if err != nil {
		return fmt.Errorf("reading %s: %w", h.absPath(name), err)
	}
	updated := content
	for _, root := range h.previousRoots() {
		updated = rebase(updated, root, h.opts.Root)
	}
	if !bytes.Equal(updated, content) {
		files[name] = updated
	}
	return nil
}

// previousRoots returns the directories that the host was in before, newest first.
func (h *Host) previousRoots() []string {
	var roots []string
	for _, root := range append([]string{h.state.Root}, h.state.Earlier...) {
		if root != h.opts.Root && !slices.Contains(roots, root) {
			roots = append(roots, root)
		}
	}
	return roots
}

// saveRelocated writes the updated files and then records the new root. With this order,
// a relocation that is interrupted by a crash is repeated.
func (h *Host) saveRelocated(files map[string][]byte) error {
	for name, content := range files {
		if err := h.replaceFile(name, content); err != nil {
			return fmt.Errorf("writing %s: %w", h.absPath(name), err)
		}
	}
	if h.state.Root == h.opts.Root {
		return nil
	}
	h.state.Earlier, h.state.Root = h.previousRoots(), h.opts.Root
	return h.saveState()
}

// rebase rewrites the paths in a configuration file that are under the directory from, so
// that they are under the directory to. Paths that are already under to are kept.
func rebase(content []byte, from, to string) []byte {
	lines := strings.SplitAfter(string(content), "\n")
	for i, line := range lines {
		name, value, ok := strings.Cut(line, "=")
		rel, inside := strings.CutPrefix(strings.TrimLeft(value, " "), from+"/")
		// If to is itself under from, as after a move from /a to /a/b, a path that was
		// already rewritten is under both.
		isAlreadyRewritten := strings.HasPrefix(value, to+"/") && len(to) > len(from)
		if !ok || !inside || isAlreadyRewritten {
			continue
		}
		lines[i] = name + "=" + to + "/" + rel
	}
	return []byte(strings.Join(lines, ""))
}

// overlayFS is a file system in which reading one of the names in files returns the
// content in that map instead of the content on disk.
type overlayFS struct {
	fsys.FS
	files map[string][]byte
}

// Open opens a file for reading.
func (o overlayFS) Open(name string) (fsys.File, error) {
	f, err := o.FS.Open(name)
	content, ok := o.files[path.Clean(name)]
	if err != nil || !ok {
		return f, err
	}
	return overlayFile{f, content}, nil
}

type overlayFile struct {
	fsys.File
	content []byte
}

func (f overlayFile) ReadAt(b []byte, off int64) (int, error) {
	return strings.NewReader(string(f.content)).ReadAt(b, off)
}

func (f overlayFile) Size() (int64, error) { return int64(len(f.content)), nil }
