package local

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"golang.org/x/sys/windows"

	"github.com/mqhk/mqhk/agent/connect"
	"github.com/mqhk/mqhk/internal/acl"
	"github.com/mqhk/mqhk/internal/fsys"
)

// openNonblock is not needed on Windows; see file_unix.go.
const openNonblock = 0

// ownerCache reports no owners, because on Windows the ACL decides who has access.
type ownerCache struct{}

func (ownerCache) lookup(fs.FileInfo) string { return "" }

func inode(fs.FileInfo) string { return "-" }

// openRoot opens a directory by its real path. Windows renames neither an open directory
// nor its parents, so the other functions can rely on that path.
func openRoot(path string) (*os.Root, error) {
	path, err := fsys.RealPath(path)
	if err != nil {
		return nil, err
	}
	return os.OpenRoot(path)
}

// openRead opens a file so that MQ can still rename or delete it.
func openRead(path string) (*os.File, error) {
	f, err := acl.Open(path, windows.GENERIC_READ, acl.ShareAll, 0)
	return f, explainInUse(err)
}

// lstat works even if MQ has the file open exclusively. Root.Lstat needs to read it, and
// os.Lstat would look up the file's identity only when it is compared.
func lstat(root *os.Root, name string) (fs.FileInfo, error) {
	f, err := acl.Open(filepath.Join(root.Name(), name), 0, acl.ShareAll, windows.FILE_FLAG_OPEN_REPARSE_POINT)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return f.Stat()
}

func linkCount(root *os.Root, info fs.FileInfo) (uint64, error) {
	f, err := acl.Open(filepath.Join(root.Name(), info.Name()), 0, acl.ShareAll, windows.FILE_FLAG_OPEN_REPARSE_POINT)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	var details windows.ByHandleFileInformation
	err = windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &details)
	return uint64(details.NumberOfLinks), err
}

// removeFile deletes a file unless it is open. It asks for exclusive access, which fails
// even if the other process would permit a deletion.
func removeFile(root *os.Root, name string) (err error) {
	var f *os.File
	_ = fsys.RetryInUse(func() error {
		f, err = acl.Open(filepath.Join(root.Name(), name), windows.DELETE, 0, windows.FILE_FLAG_OPEN_REPARSE_POINT)
		if errors.Is(err, fs.ErrPermission) { // waiting would not help, and there may be thousands
			return nil
		}
		return err
	})
	if err != nil {
		return explainInUse(err)
	}
	defer f.Close()
	if err := windows.SetFileInformationByHandle(windows.Handle(f.Fd()), windows.FileDispositionInfo, new(byte(1)), 1); err != nil {
		return &fs.PathError{Op: "remove", Path: f.Name(), Err: err}
	}
	return nil
}

func explainInUse(err error) error {
	if failed, ok := errors.AsType[*fs.PathError](err); ok && errors.Is(err, windows.ERROR_SHARING_VIOLATION) {
		return fmt.Errorf("%s: %w", failed.Path, connect.ErrFileInUse)
	}
	return err
}

// copyAccess gives f the ACL of sibling, an existing extent in the same directory.
func copyAccess(f *os.File, sibling fs.FileInfo) error {
	return acl.Copy(filepath.Join(filepath.Dir(f.Name()), sibling.Name()), f.Name())
}

// publish gives a file a new name, unless that exists. Some file servers have no hard links.
func publish(root *os.Root, from, to string) error {
	source, err := windows.UTF16PtrFromString(filepath.Join(root.Name(), from))
	if err != nil {
		return err
	}
	target, err := windows.UTF16PtrFromString(filepath.Join(root.Name(), to))
	if err != nil {
		return err
	}
	return fsys.RetryInUse(func() error { return windows.MoveFileEx(source, target, windows.MOVEFILE_WRITE_THROUGH) })
}
