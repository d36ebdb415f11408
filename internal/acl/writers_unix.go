//go:build unix

package acl

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/mqhk/mqhk/internal/shell"
)

// CheckWriters returns an [*AccessError] if others can change or replace the file or
// directory at path. Like sshd, it checks every directory and symbolic link on the way. If
// path does not exist, it checks the part that does.
func CheckWriters(path string) error {
	if !filepath.IsAbs(path) {
		dir, err := syscall.Getwd() // unlike $PWD, it has no links
		if err != nil {
			return fmt.Errorf("locating %s: %w", path, err)
		}
		path = dir + "/" + path
	}
	c := checker{
		lstat:          lstat,
		self:           os.Geteuid(),
		isPrivateGroup: isPrivateGroup,
		isInPod:        isInPod(),
	}
	return c.check(path)
}

// Owner returns the name of the user who owns path, and whether that is the current user. The
// name is empty if path does not exist.
func Owner(path string) (name string, isCurrent bool) {
	info, err := os.Stat(path)
	if err != nil {
		return "", false
	}
	uid := int(info.Sys().(*syscall.Stat_t).Uid)
	return userName(uid), uid == os.Geteuid()
}

func isInPod() bool { return os.Getenv("KUBERNETES_SERVICE_HOST") != "" }

const (
	groupWrite fs.FileMode = 0o020
	otherWrite fs.FileMode = 0o002

	maxLinks = 40 // in one path, as on Linux
	aixBin   = 2  // the user that owns /etc, /var and /home on AIX
)

// file describes a file, directory or symbolic link.
type file struct {
	mode     fs.FileMode
	uid, gid int
	device   uint64
	link     string // the target of a symbolic link
	hasACL   bool   // the group's write permission may also apply to named users and groups
}

func lstat(path string) (file, error) {
	info, err := os.Lstat(path)
	if err != nil {
		return file{}, err
	}
	stat := info.Sys().(*syscall.Stat_t)
	f := file{mode: info.Mode(), uid: int(stat.Uid), gid: int(stat.Gid)}
	f.device = uint64(stat.Dev) //nolint:unconvert // the type depends on the platform
	if f.mode.Type() == fs.ModeSymlink {
		f.link, err = os.Readlink(path)
		return f, err
	}
	f.hasACL = f.mode&groupWrite != 0 && hasACL(path)
	return f, nil
}

type checker struct {
	lstat          func(path string) (file, error)
	self           int
	isPrivateGroup func(gid int) bool
	isInPod        bool
}

// check resolves an absolute path as the kernel does, and checks each step.
func (c checker) check(path string) error {
	dir := "/"
	names := splitPath(path)
	for links := 0; len(names) > 0; {
		current := filepath.Join(dir, names[0]) // dir has no links, so ".." is its real parent
		names = names[1:]
		f, err := c.lstat(current)
		if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ENOTDIR) {
			return nil
		}
		if err != nil {
			return err
		}
		if !c.isTrustedUser(f.uid) {
			return c.ownerError(current, f.uid)
		}
		if f.link != "" {
			links++
			if links > maxLinks {
				return fmt.Errorf("%s: too many symbolic links", path)
			}
			if filepath.IsAbs(f.link) {
				dir = "/"
			}
			names = append(splitPath(f.link), names...)
			continue
		}
		// In a directory such as /tmp, others can add entries but not replace ours.
		isStickyParent := f.mode&fs.ModeSticky != 0 && len(names) > 0
		if !isStickyParent {
			if err := c.checkMode(current, f); err != nil {
				return err
			}
		}
		dir = current
	}
	return nil
}

func splitPath(path string) []string {
	return slices.DeleteFunc(strings.Split(path, "/"), func(name string) bool { return name == "" || name == "." })
}

func (c checker) isTrustedUser(uid int) bool {
	if uid == 0 || uid == c.self || runtime.GOOS == "aix" && uid == aixBin {
		return true
	}
	root, err := c.lstat("/") // in a user namespace, root has another ID
	return err == nil && uid == root.uid
}

func (c checker) checkMode(path string, f file) error {
	var problem string
	switch {
	case f.mode&(groupWrite|otherWrite) == 0, f.mode&fs.ModeCharDevice != 0, c.isKubernetesVolume(path, f):
		return nil
	case f.mode&otherWrite != 0:
		problem = "is world-writable"
	case f.hasACL:
		problem = "has an ACL that may let other users change it"
	case !c.isPrivateGroup(f.gid):
		problem = "can be changed by the members of group " + groupName(f.gid)
	default:
		return nil
	}
	remedy := "run chmod go-w " + quote(path)
	if f.mode&fs.ModeSticky != 0 { // it is meant to be shared
		remedy = "use a directory of your own, such as that from mkdir -m 700 " + quote(path+"/mqhk")
	}
	return &AccessError{message: fmt.Sprintf("%s %s; %s", path, problem, remedy)}
}

// isKubernetesVolume reports whether path is the top of a volume. The kubelet gives it mode
// 0777, but only the containers of the pod can reach it.
func (c checker) isKubernetesVolume(path string, f file) bool {
	if f.uid != 0 || !f.mode.IsDir() {
		return false
	}
	// A ConfigMap or Secret has this link, and is mounted read-only.
	data, err := c.lstat(filepath.Join(path, "..data"))
	if err == nil && data.uid == 0 && strings.HasPrefix(data.link, "..") {
		return true
	}
	parent, err := c.lstat(filepath.Dir(path))
	return c.isInPod && err == nil && parent.device != f.device
}

func (c checker) ownerError(path string, uid int) error {
	owner := userName(uid)
	self := userName(c.self)
	return &AccessError{IsForeign: true, message: fmt.Sprintf(
		"%s belongs to user %s, but mqhk runs as %s; run it as the owner (sudo -u %s mqhk ...) or, if the owner is wrong, run chown -h %d %s",
		path, owner, self, quote(owner), c.self, quote(path))}
}

// userName returns the name of a user or, in the notation of sudo, the ID.
func userName(uid int) string {
	u, err := user.LookupId(strconv.Itoa(uid))
	if err != nil {
		return "#" + strconv.Itoa(uid)
	}
	return u.Username
}

func quote(word string) string {
	if quoted, ok := shell.Word(word); ok {
		return quoted
	}
	return strconv.Quote(word)
}
