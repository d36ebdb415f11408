package multidriver

import (
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"golang.org/x/sys/windows"
	"golang.org/x/sys/windows/registry"

	"github.com/mqhk/mqhk/agent/platform"
	"github.com/mqhk/mqhk/core/observe"
	"github.com/mqhk/mqhk/internal/acl"
)

// localDataRoot returns the directory of this machine's mqs.ini, which is chosen when MQ is
// first installed.
func localDataRoot() string {
	for _, view := range []uint32{registry.WOW64_64KEY, registry.WOW64_32KEY} {
		key, err := registry.OpenKey(registry.LOCAL_MACHINE, `SOFTWARE\IBM\WebSphere MQ`, registry.QUERY_VALUE|view)
		if err != nil {
			continue
		}
		dir, _, _ := key.GetStringValue("WorkPath")
		key.Close()
		if dir != "" {
			return dir
		}
	}
	if dir := os.Getenv("MQ_DATA_PATH"); dir != "" {
		return dir
	}
	return cmp.Or(os.Getenv("ProgramData"), `C:\ProgramData`) + `\IBM\MQ`
}

var localACLs aclChecker = windowsChecker{}

// windowsChecker opens files with the rights that an apply needs, which changes nothing.
type windowsChecker struct{}

func (windowsChecker) checkRead(dir string, files []observe.ListedFile) platform.CheckResult {
	return probeFiles(dir, windows.FILE_LIST_DIRECTORY, files, windows.GENERIC_READ)
}

func (windowsChecker) checkWrite(dir string, files []observe.ListedFile) platform.CheckResult {
	for _, f := range files {
		if strings.HasPrefix(f.Mode, "-r-") {
			return platform.No.Result(f.Name+" is read-only", `attrib -R "`+dir+`\*"`)
		}
	}
	return probeFiles(dir, windows.FILE_WRITE_DATA, files, windows.DELETE)
}

func probeFiles(dir string, dirRights uint32, files []observe.ListedFile, fileRights uint32) platform.CheckResult {
	err := acl.Probe(dir, dirRights)
	for _, f := range files {
		if f.Name == "" {
			continue
		}
		// Other errors mean that MQ is using the file, or has removed it.
		fileErr := acl.Probe(filepath.Join(dir, f.Name), fileRights)
		if err == nil && errors.Is(fileErr, fs.ErrPermission) {
			err = fileErr
		}
	}
	if err != nil {
		return platform.No.Result(err.Error() + " The user needs Full control, which group mqm normally has.")
	}
	return platform.Yes.Result("")
}

func (windowsChecker) checkAdministrator() platform.CheckResult {
	mqm, _, _, _ := windows.LookupSID("", adminGroup)
	administrators, _ := windows.CreateWellKnownSid(windows.WinBuiltinAdministratorsSid)
	for _, group := range []*windows.SID{mqm, administrators} {
		if group == nil {
			continue
		}
		if isMember, _ := windows.Token(0).IsMember(group); isMember {
			return platform.Yes.Result("")
		}
	}
	return platform.No.Result("the user must be in group mqm, or use an elevated prompt")
}
