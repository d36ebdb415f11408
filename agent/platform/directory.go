package platform

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"

	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/shell"
)

// CheckDirectory checks that a directory of this machine is private and writable, or can be created.
// Private means that only its owner has access, as with mode 0700, which the ledger and
// the stores use. uses lists the operations that depend on the directory.
func CheckDirectory(label, path string, uses ...Use) CheckResult {
	check := CheckResult{Description: label + " " + path, Uses: uses, Verdict: No}
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		parent := path
		for !isDir(parent) && parent != filepath.Dir(parent) {
			parent = filepath.Dir(parent)
		}
		check.Verdict = checkWritable(parent)
		check.Detail = "does not exist yet; it will be created in " + parent
		if check.Verdict == No {
			check.Detail = "does not exist and cannot be created in " + parent
			if runtime.GOOS != "windows" {
				check.Grant = shellCommand("mkdir", "-p", "-m", "700", path)
			}
		}
	case err != nil:
		check.Verdict = Unknown
		check.Detail = err.Error()
	case !info.IsDir():
		check.Detail = "not a directory"
	case runtime.GOOS != "windows" && info.Mode().Perm()&0o077 != 0:
		check.Detail = fmt.Sprintf("mode %04o gives other users access", info.Mode().Perm())
		check.Grant = shellCommand("chmod", "700", path)
	default:
		if err := acl.CheckPrivate(path); err != nil {
			check.Detail = err.Error()
			break
		}
		check.Verdict = checkWritable(path)
		if check.Verdict == No {
			check.Detail = "not writable"
		} else if entry := findUnwritable(path); entry != "" {
			check.Verdict = No
			check.Detail = entry + " is not writable; give it the owner of the directory"
		}
	}
	return check
}

// ownEntry matches what mqhk changes in the state directory or a store.
var ownEntry = lazyregexp.New(`^ledger\.db|\.(qm|docs)$`)

// findUnwritable returns an entry of dir that mqhk cannot change, as after a run as root, or "".
func findUnwritable(dir string) string {
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if path := filepath.Join(dir, entry.Name()); ownEntry.MatchString(entry.Name()) && checkWritable(path) == No {
			return path
		}
	}
	return ""
}

// shellCommand returns a value for CheckResult.Grant, the commands that fix a problem:
// one quoted command line, or nil if an argument has unprintable characters.
func shellCommand(args ...string) []string {
	line, ok := shell.Line(args...)
	if !ok {
		return nil
	}
	return []string{line}
}

func isDir(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.IsDir()
}
