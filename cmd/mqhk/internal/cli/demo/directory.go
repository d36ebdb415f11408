package demo

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/gofrs/flock"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/internal/fsys"
)

// Subdirectories of the demo directory. The demo does not touch any others.
const (
	estateDir        = "estate" // the simulated systems
	receiverStoreDir = "vault"  // copies of the IBM i journal receivers
	stateDir         = "state"
	reportsDir       = "reports"
	configDir        = service.DefaultConfigDir
	// The walkthrough has separate directories for the Linux queue manager.
	extentStoreDir = "shelf" // copies of the log extents
	linuxConfigDir = "linux.d"
	// The walkthrough's configuration of the z/OS queue-sharing group.
	zosConfigDir = "zos.d"
)

// The marker file identifies a demo directory. It is written first and never removed, so
// the next demo recognizes the directory even if this one is killed.
const (
	markerFile   = "demo.json"
	demoLockFile = "demo.lock"
	demoSchema   = "mqhk.demo/v1"
)

// States in the marker file. A killed demo remains "running".
const (
	stateRunning  = "running"
	stateStopped  = "stopped"
	stateFailed   = "failed"
	stateFinished = "finished"
)

// marker is the content of the marker file.
type marker struct {
	Schema  string `json:"schema"`
	Version string `json:"version"` // of mqhk
	Seed    uint64 `json:"seed"`
	Nights  int    `json:"nights"`
	State   string `json:"state"`
}

// directory is the demo's working directory, locked by this process.
type directory struct {
	dir    string
	lock   *flock.Flock
	marker marker
}

// acquireDirectory creates and locks the demo directory, and describes the earlier demo
// that will be replaced, if any. An existing directory must be empty or belong to a demo;
// otherwise it is a usage error. It fails if another demo is running there.
func acquireDirectory(opts options) (workDir *directory, replaced string, err error) {
	if err := os.MkdirAll(opts.dir, 0o700); err != nil {
		return nil, "", cliutil.Usagef("--dir: %w", err)
	}
	if err := checkOwnership(opts.dir); err != nil { // before the lock file is created
		return nil, "", err
	}
	workDir = &directory{dir: opts.dir, lock: flock.New(filepath.Join(opts.dir, demoLockFile), flock.SetPermissions(0o600))}
	workDir.marker = marker{Schema: demoSchema, Version: opts.version, Seed: opts.seed, Nights: opts.nights}
	locked, err := workDir.lock.TryLock()
	switch {
	case err != nil:
		return nil, "", cliutil.Failed(fmt.Errorf("locking the demo directory: %w", err))
	case !locked:
		return nil, "", cliutil.Failed(fmt.Errorf("another demo is running in %s; wait for it or choose another directory with --dir", opts.dir))
	}
	if replaced, err = workDir.describePrevious(); err == nil {
		err = workDir.setState(stateRunning)
	}
	if err != nil {
		workDir.release()
		return nil, "", err
	}
	return workDir, replaced, nil
}

// checkOwnership returns an error unless dir belongs to a demo: it must have a marker
// file, or contain only files that a demo creates before the marker (the lock file and
// the marker's temporary file).
func checkOwnership(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return cliutil.Usagef("--dir: %w", err)
	}
	for _, e := range entries {
		if e.Name() == markerFile {
			return nil
		}
	}
	for _, e := range entries {
		if name := e.Name(); name != demoLockFile && !strings.HasPrefix(name, markerFile) {
			return cliutil.Usagef("%s contains %s and was not created by a demo; choose another directory with --dir", dir, name)
		}
	}
	return nil
}

// describePrevious describes the demo that last used the directory, or returns "".
func (d *directory) describePrevious() (string, error) {
	path := filepath.Join(d.dir, markerFile)
	content, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	}
	if err != nil {
		return "", cliutil.Failed(err)
	}
	var m marker
	if err := json.Unmarshal(content, &m); err != nil || m.Schema != demoSchema {
		return "", cliutil.Usagef("%s was not written by this version of the demo; remove %s or choose another directory with --dir", path, d.dir)
	}
	switch m.State {
	case stateFinished:
		return fmt.Sprintf("created by an earlier demo (seed %d, %d nights)", m.Seed, m.Nights), nil
	case stateFailed:
		return "created by an earlier demo that failed", nil
	case stateStopped:
		return "created by an earlier demo that was stopped", nil
	default:
		return "created by an earlier demo that was killed", nil
	}
}

// setState replaces the marker file atomically.
func (d *directory) setState(state string) error {
	d.marker.State = state
	content, err := json.MarshalIndent(d.marker, "", "  ")
	if err != nil {
		return fmt.Errorf("writing the demo's marker file: %w", err)
	}
	if err := fsys.Replace(fsys.Dir(d.dir), markerFile, append(content, '\n')); err != nil {
		return cliutil.Failed(fmt.Errorf("writing the demo's marker file: %w", err))
	}
	return nil
}

// clear removes the files of an earlier demo.
func (d *directory) clear() error {
	for _, subdir := range []string{estateDir, receiverStoreDir, stateDir, reportsDir, configDir, extentStoreDir, linuxConfigDir, zosConfigDir} {
		if err := os.RemoveAll(filepath.Join(d.dir, subdir)); err != nil {
			return fmt.Errorf("removing the files of an earlier demo: %w", err)
		}
	}
	return nil
}

func (d *directory) path(parts ...string) string {
	return filepath.Join(slices.Concat([]string{d.dir}, parts)...)
}

// write writes content to the file whose path within the directory is given by parts.
func (d *directory) write(content string, parts ...string) error {
	path := d.path(parts...)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		return fmt.Errorf("writing a demo file: %w", err)
	}
	return nil
}

// release unlocks the directory. The lock file is kept: if it were removed, two processes
// could lock different files of the same name.
func (d *directory) release() { _ = d.lock.Unlock() } // exiting also releases the lock
