package pluginhost

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"syscall"
	"time"

	"github.com/gofrs/flock"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Each plugin gets a private temporary directory, named mqhk-N, for its socket. The host
// (the mqhk process that started the plugin) holds a file lock in that directory while the
// plugin runs. A directory whose lock is free therefore belongs to a host that has died,
// and the next host to start a plugin removes it; see sweep.

// Maximum lengths of the last two elements of a socket path, each with its leading slash.
// Both the directory name and the socket name, which the library go-plugin chooses, end
// in up to ten random digits.
const (
	socketNameLen = len("/plugin") + 10
	dirNameLen    = len("/mqhk-") + 10
)

// maxSocketPath is the maximum length of a socket path: 107 on Linux, 103 on macOS.
const maxSocketPath = len(syscall.RawSockaddrUnix{}.Path) - 1

// makeSocketDir creates a private directory for one plugin's socket, in base or, if base
// is empty, in a temporary directory. It checks the worst-case path length first, because
// the random digits would otherwise make a long path fail only intermittently.
func makeSocketDir(base string) (string, error) {
	isBaseConfigured := base != ""
	base, err := filepath.Abs(cmp.Or(base, os.TempDir())) // the path is passed to the plugin
	if err != nil {
		return "", fmt.Errorf("creating a socket directory: %w", err)
	}
	if !isBaseConfigured && !fitsSocketPath(base) && runtime.GOOS != "windows" { // Windows has no /tmp
		base = "/tmp"
	}
	if !fitsSocketPath(base) {
		return "", fmt.Errorf("socket directory %s is too long: with %d characters for the socket the path has %d, and the limit is %d",
			base, dirNameLen+socketNameLen, len(base)+dirNameLen+socketNameLen, maxSocketPath)
	}
	dir, err := os.MkdirTemp(base, "mqhk-") // 0700
	if !isBaseConfigured && runtime.GOOS == "linux" && errors.Is(err, syscall.ENOSPC) {
		return makeSocketDir("/dev/shm") // an operator must be able to run mqhk to free space on a full disk
	}
	if err != nil {
		return "", fmt.Errorf("creating a socket directory: %w", err)
	}
	return dir, nil
}

func fitsSocketPath(base string) bool { return len(base)+dirNameLen+socketNameLen <= maxSocketPath }

const (
	// lockName is the file that a host keeps locked in its socket directory. The system
	// releases the lock however the host exits. The file is created as tempLockName and
	// renamed once it is locked.
	lockName     = "owner"
	tempLockName = "owner.new"
	// sweepAfter is the age below which sweep leaves a directory whose host may be alive
	// but may not have locked it yet. That applies to a directory without a lock file,
	// and to every directory on a platform that cannot rename open files.
	sweepAfter = time.Minute
)

const canRenameOpenFiles = runtime.GOOS != "windows"

// lockSocketDir marks dir as belonging to a running host.
func lockSocketDir(dir string) (*flock.Flock, error) {
	tempPath, finalPath := filepath.Join(dir, tempLockName), filepath.Join(dir, lockName)
	if !canRenameOpenFiles {
		tempPath = finalPath
	}
	lock := flock.New(tempPath, flock.SetPermissions(0o600))
	_, err := lock.TryLock()
	if err == nil && canRenameOpenFiles {
		err = os.Rename(tempPath, finalPath)
	}
	if err != nil {
		_ = lock.Unlock()
		return nil, fmt.Errorf("locking the socket directory %s: %w", dir, err)
	}
	return lock, nil
}

// socketDirName matches the names that makeSocketDir creates.
var socketDirName = lazyregexp.New(`^mqhk-[0-9]+$`)

// sweep removes the socket directories of dead hosts that are next to ownDir. Errors are
// ignored, because a leftover directory is harmless.
func sweep(ownDir string, now time.Time) {
	base, ownName := filepath.Split(ownDir)
	root, err := os.OpenRoot(base)
	if err != nil {
		return
	}
	defer root.Close()
	entries, _ := readDirNames(base) // on error, nothing is swept
	for _, name := range entries {
		dir := filepath.Join(base, name)
		if name == ownName || !isCurrentUsersSocketDir(dir) {
			continue
		}
		info, err := root.Lstat(name)
		isOld := err == nil && now.Sub(info.ModTime()) >= sweepAfter
		if isAbandoned(dir) && (canRenameOpenFiles || isOld) || isOld && wasNeverLocked(dir) {
			_ = root.RemoveAll(name) // does not follow symbolic links
		}
	}
}

// isCurrentUsersSocketDir reports whether dir was created by a host of the current user.
// The temporary directory is shared, so the name alone proves nothing.
func isCurrentUsersSocketDir(dir string) bool {
	info, err := os.Lstat(dir)
	return err == nil && info.IsDir() && ownedWithMode(info, 0o700) && socketDirName.MatchString(filepath.Base(dir))
}

// isAbandoned reports whether dir is a socket directory whose lock is not held.
func isAbandoned(dir string) bool {
	return isCurrentUsersSocketDir(dir) && isUnlocked(filepath.Join(dir, lockName))
}

// wasNeverLocked reports whether the host was killed before it locked dir. A directory
// that has just been created looks the same.
func wasNeverLocked(dir string) bool {
	entries, err := readDirNames(dir)
	if err != nil {
		return false
	}
	return len(entries) == 0 || len(entries) == 1 && entries[0] == tempLockName && isUnlocked(filepath.Join(dir, tempLockName))
}

// isUnlocked reports whether a lock file exists and is not locked. It does not open
// anything that a host would not have created, such as a link or a FIFO.
func isUnlocked(name string) bool {
	info, err := os.Lstat(name)
	if err != nil || !info.Mode().IsRegular() || !ownedWithMode(info, 0o600) {
		return false
	}
	lock := flock.New(name, flock.SetFlag(os.O_RDWR|safeOpenFlags))
	ok, err := lock.TryLock()
	if err != nil || !ok {
		return false
	}
	_ = lock.Unlock() // some platforms cannot remove open files
	return true
}

func readDirNames(path string) ([]string, error) {
	dir, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer dir.Close()
	return dir.Readdirnames(-1)
}
