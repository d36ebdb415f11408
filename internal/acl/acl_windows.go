package acl

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/windows"

	"github.com/mqhk/mqhk/internal/lazyregexp"
)

// Access rights of Windows.
const (
	genericAll  = 0x1000_0000
	changeACL   = 0x000c_0000                                        // WRITE_DAC, WRITE_OWNER
	readRights  = genericAll | changeACL | 0x8000_0001               // GENERIC_READ, FILE_READ_DATA
	writeRights = genericAll | changeACL | 0x4000_0006 | 0x0001_0040 // GENERIC_WRITE, FILE_WRITE_DATA, FILE_APPEND_DATA; DELETE, FILE_DELETE_CHILD
)

// CheckPrivate returns an [*AccessError] if the ACL of path lets others read or change it.
func CheckPrivate(path string) error { return check(path, readRights|writeRights, "read or change") }

// Owner returns no owner. On Windows, only the ACL counts.
func Owner(string) (name string, isCurrent bool) { return "", false }

// CheckWriters returns an [*AccessError] if path exists and its ACL lets others change it. It
// does not check the owner or the parent directories.
func CheckWriters(path string) error {
	if _, err := os.Stat(path); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return check(path, writeRights, "change")
}

// othersSID matches the security identifiers of others. Their names are translated.
var othersSID = lazyregexp.New(`^S-1-(` +
	`1-0|2-[01]|` + // Everyone, Local, Console Logon
	`5-([1-467]|1[1345]|113|80-0)|` + // kinds of logon, such as Interactive and Authenticated Users
	`5-32-(545|546|555)|` + // Users, Guests, Remote Desktop Users
	`5-21-[-0-9]+-51[345]` + // Domain Users, Guests and Computers
	`)$`)

func read(path string) (*windows.SECURITY_DESCRIPTOR, error) {
	sd, err := windows.GetNamedSecurityInfo(path, windows.SE_FILE_OBJECT, windows.DACL_SECURITY_INFORMATION)
	return sd, pathError("reading the ACL of", path, err)
}

// inspect returns the others that are granted any of rights, now or by inheritance, and
// whether new files inherit anything.
func inspect(sd *windows.SECURITY_DESCRIPTOR, rights uint32) (others []string, isInherited bool) {
	everyone := []string{"S-1-1-0"}
	if sd == nil {
		return everyone, false
	}
	list, _, err := sd.DACL()
	if err != nil || list == nil { // no ACL means no restriction
		return everyone, false
	}
	for i := range uint32(list.AceCount) {
		var entry *windows.ACCESS_ALLOWED_ACE
		if windows.GetAce(list, i, &entry) != nil || entry.Header.AceType != windows.ACCESS_ALLOWED_ACE_TYPE {
			continue
		}
		isInherited = isInherited || entry.Header.AceFlags&windows.OBJECT_INHERIT_ACE != 0
		sid := (*windows.SID)(unsafe.Pointer(&entry.SidStart)).String()
		if uint32(entry.Mask)&rights != 0 && othersSID.MatchString(sid) && !slices.Contains(others, sid) {
			others = append(others, sid)
		}
	}
	return others, isInherited
}

func check(path string, rights uint32, verb string) error {
	sd, err := read(path)
	if others, _ := inspect(sd, rights); err == nil && len(others) > 0 {
		return &AccessError{message: fmt.Sprintf(`other users can %s %s; run icacls "%[2]s" /inheritance:d and then icacls "%[2]s" /remove:g *%s`,
			verb, filepath.Clean(path), strings.Join(others, " *"))}
	}
	return err
}

// privateAttributes returns the attributes for a new private file. They are nil in a private
// directory, so that the file inherits what an administrator has granted there. Elsewhere
// only this user, SYSTEM and Administrators get access.
func privateAttributes(path string) (*windows.SecurityAttributes, error) {
	parent, _ := read(filepath.Dir(filepath.Clean(path))) // an unknown ACL is not private
	if others, isInherited := inspect(parent, readRights|writeRights); len(others) == 0 && isInherited {
		return nil, nil
	}
	user, err := windows.GetCurrentProcessToken().GetTokenUser()
	if err != nil {
		return nil, err
	}
	sd, err := windows.SecurityDescriptorFromString("D:P(A;OICI;FA;;;SY)(A;OICI;FA;;;BA)(A;OICI;FA;;;" + user.User.Sid.String() + ")")
	return &windows.SecurityAttributes{Length: uint32(unsafe.Sizeof(windows.SecurityAttributes{})), SecurityDescriptor: sd}, err
}

// Mkdir creates a private directory.
func Mkdir(path string) error {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return pathError("mkdir", path, err)
	}
	attributes, err := privateAttributes(path)
	if err != nil {
		return pathError("mkdir", path, err)
	}
	return pathError("mkdir", path, windows.CreateDirectory(name, attributes))
}

// Create creates a new file for writing. It is private unless perm lets others read it.
func Create(path string, perm fs.FileMode) (*os.File, error) {
	if perm&0o004 != 0 {
		return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, perm)
	}
	attributes, err := privateAttributes(path)
	if err != nil {
		return nil, err
	}
	return open(path, windows.GENERIC_WRITE, ShareAll, attributes, windows.CREATE_NEW, windows.FILE_FLAG_OPEN_REPARSE_POINT)
}

// ShareAll lets other processes read, write, rename and delete an open file.
const ShareAll = windows.FILE_SHARE_READ | windows.FILE_SHARE_WRITE | windows.FILE_SHARE_DELETE

// Open opens an existing file or directory with exactly the given rights, which package os
// cannot do. The arguments are those of CreateFile.
func Open(path string, rights, share, flags uint32) (*os.File, error) {
	return open(path, rights, share, nil, windows.OPEN_EXISTING, flags|windows.FILE_FLAG_BACKUP_SEMANTICS)
}

func open(path string, rights, share uint32, attributes *windows.SecurityAttributes, mode, flags uint32) (*os.File, error) {
	name, err := windows.UTF16PtrFromString(path)
	if err != nil {
		return nil, err
	}
	handle, err := windows.CreateFile(name, rights, share, attributes, mode, flags, 0)
	return os.NewFile(uintptr(handle), path), pathError("open", path, err) // the file is nil after an error
}

// Probe returns an error unless this process has rights on path. It changes nothing.
func Probe(path string, rights uint32) error {
	f, err := Open(path, rights, ShareAll, 0)
	if err != nil {
		return err
	}
	return f.Close()
}

// Copy gives one file the ACL of another.
func Copy(from, to string) error {
	want, err := read(from)
	if err != nil {
		return err
	}
	have, err := read(to)
	if err != nil {
		return err
	}
	if want == nil || want.String() == have.String() {
		return nil
	}
	f, err := Open(to, windows.WRITE_DAC, ShareAll, windows.FILE_FLAG_OPEN_REPARSE_POINT)
	if err != nil {
		return err
	}
	defer f.Close()
	// SetSecurityInfo would compute the inherited entries again, and so drop the one that
	// the queue manager's account got as CREATOR OWNER.
	return pathError("setting the ACL of", to, windows.SetKernelObjectSecurity(windows.Handle(f.Fd()), windows.DACL_SECURITY_INFORMATION, want))
}

func pathError(op, path string, err error) error {
	if err == nil {
		return nil
	}
	return &fs.PathError{Op: op, Path: path, Err: err}
}
