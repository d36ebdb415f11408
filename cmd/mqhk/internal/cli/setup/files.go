package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"iter"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/acl"
)

// checkConfigDir returns an error unless init may add files to dir. Simulated and real targets
// never share a configuration, because each kind has its own ledger.
func checkConfigDir(dir string, isForSimulator bool) error {
	entries, err := os.ReadDir(dir)
	if errors.Is(err, fs.ErrPermission) {
		return cliutil.Usagef("%v", withAccessAdvice(err, "--config"))
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return cliutil.Usagef("cannot write the configuration: %v; name another directory with --config", err)
	}
	for _, entry := range entries {
		switch {
		case isForSimulator && (strings.HasSuffix(entry.Name(), ".hcl") || entry.Name() == service.SimulatorStateDirName):
			return cliutil.Usagef("%s already has a configuration (%s); edit it, or name a new directory with --config", dir, entry.Name())
		case entry.Name() == service.SimulatorStateDirName:
			return cliutil.Usagef("%s already has a configuration for the simulator; name a new directory with --config", dir)
		}
	}
	return nil
}

// numberedFile returns dir/stem.hcl if n is 1, and otherwise a name such as dir/stem_2.hcl.
func numberedFile(dir, stem string, n int) string {
	if n > 1 {
		stem = fmt.Sprintf("%s_%d", stem, n)
	}
	return filepath.Join(dir, stem+".hcl")
}

// existingFiles yields the numbered files of a stem, up to the first that does not exist.
func existingFiles(dir, stem string) iter.Seq[string] {
	return func(yield func(string) bool) {
		for n := 1; ; n++ {
			path := numberedFile(dir, stem, n)
			if _, err := os.Lstat(path); err != nil || !yield(path) {
				return
			}
		}
	}
}

// unusedFile returns the first numbered file of a stem that does not exist.
func unusedFile(dir, stem string) string {
	return numberedFile(dir, stem, len(slices.Collect(existingFiles(dir, stem)))+1)
}

// withAccessAdvice adds what to do if err says that access is denied. The usual cause is
// "sudo -u mqm mqhk init", which stays in the directory of the user who typed it. flags names the
// flags that select another directory.
func withAccessAdvice(err error, flags string) error {
	if !errors.Is(err, fs.ErrPermission) {
		return err
	}
	name := "this user"
	if current, err := user.Current(); err == nil {
		name = "user " + current.Username
	}
	return fmt.Errorf("%w\nmqhk init must create its files where %s can write. Change to such a directory, "+
		"for example that user's home directory, or name one with %s", err, name, flags)
}

// createdPaths lists the files and directories that this command created, so that they
// can be removed if it fails.
type createdPaths []createdPath

type createdPath struct {
	path   string
	isTree bool // a directory whose whole content belongs to this command
}

// mkdirAll creates dir and any missing parents. Like the files, they are readable by all:
// they hold no secrets, and the agent may run as another user.
func (c *createdPaths) mkdirAll(dir string) error {
	dir = filepath.Clean(dir)
	if _, err := os.Stat(dir); err == nil {
		return nil
	}
	if parent := filepath.Dir(dir); parent != dir {
		if err := c.mkdirAll(parent); err != nil {
			return err
		}
	}
	if err := os.Mkdir(dir, 0o755); err != nil {
		return withAccessAdvice(err, "--config")
	}
	*c = append(*c, createdPath{path: dir})
	return nil
}

// mkdirTree creates a private directory that is removed together with its content. It fails if dir
// exists.
func (c *createdPaths) mkdirTree(dir string) error {
	if err := c.mkdirAll(filepath.Dir(filepath.Clean(dir))); err != nil {
		return err
	}
	if err := acl.Mkdir(dir); err != nil {
		return withAccessAdvice(err, "--config and --estate")
	}
	*c = append(*c, createdPath{path: dir, isTree: true})
	return nil
}

// writeFile creates a file. It fails if the file exists.
func (c *createdPaths) writeFile(path, text string) error {
	if err := cliutil.CreateFile(path, 0o644, strings.NewReader(text)); err != nil {
		return withAccessAdvice(err, "--config")
	}
	*c = append(*c, createdPath{path: path})
	return nil
}

// remove removes the paths. A parent directory remains if another process has added to it.
func (c *createdPaths) remove() (err error) {
	for _, created := range slices.Backward(*c) {
		remove := os.Remove
		if created.isTree {
			remove = os.RemoveAll
		}
		err = errors.Join(err, remove(created.path))
	}
	return err
}

// pathFrom returns the path by which a configuration in dir refers to other. It is
// relative if the two are in the same directory, so that they can be moved together.
func pathFrom(dir, other string) (string, error) {
	dir, dirErr := filepath.Abs(dir)
	other, otherErr := filepath.Abs(other)
	if filepath.Dir(dir) == filepath.Dir(other) {
		other = "../" + filepath.Base(other)
	}
	return other, errors.Join(dirErr, otherErr)
}

// localZone returns the name of this host's time zone, or UTC if it has no name in the
// time zone database. tz is the value of the TZ variable, and etc is normally /etc.
// Package time does not reveal the name.
func localZone(tz, etc string) string {
	candidates := []string{strings.TrimPrefix(tz, ":")}
	if candidates[0] == "" || candidates[0] == "/etc/localtime" {
		link, _ := os.Readlink(filepath.Join(etc, "localtime"))
		text, _ := os.ReadFile(filepath.Join(etc, "timezone"))
		candidates = []string{link, strings.TrimSpace(string(text))}
	}
	return cmp.Or(platform.ZoneName(candidates...), "UTC")
}
