//go:build linux && (amd64 || arm64 || ppc64le || s390x)

package sandbox

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unsafe"

	"golang.org/x/sys/unix"
)

// request is a system call that waits for the supervisor's answer; see seccomp_unotify(2). It has
// the layout of struct seccomp_notif.
//
// The program can change its memory and its descriptors while it waits. So the supervisor lets a
// call proceed only if its decision depends on neither. It performs the other calls itself. A signal can make
// the program repeat a call that has been performed.
type request struct {
	id     uint64
	thread uint32
	_      uint32
	number int32
	_      uint32
	_      uint64
	args   [6]uint64
}

// errProceed is the answer that lets the kernel perform the call.
var errProceed = errors.New("proceed")

func receiveRequests(listener int, requests chan<- *request) {
	for {
		r := new(request)
		_, err := ioctl(listener, unix.SECCOMP_IOCTL_NOTIF_RECV, unsafe.Pointer(r))
		switch {
		case err == nil:
			requests <- r
		case !errors.Is(err, unix.EINTR) && !errors.Is(err, unix.ENOENT): // ENOENT: the call was interrupted
			return
		}
	}
}

func ioctl(fd int, command uintptr, argument unsafe.Pointer) (int, error) {
	value, _, errno := unix.Syscall(unix.SYS_IOCTL, uintptr(fd), command, uintptr(argument))
	if errno != 0 {
		return 0, errno
	}
	return int(value), nil
}

func (sv *supervisor) answer(r *request) {
	response := struct { // seccomp_notif_resp
		id    uint64
		value int64
		errno int32
		flags uint32
	}{id: r.id}
	value, err := sv.perform(r)
	errno, isErrno := errors.AsType[unix.Errno](err)
	switch {
	case err == nil:
		response.value = int64(value)
	case errors.Is(err, errProceed):
		response.flags = unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE
	case isErrno:
		response.errno = -int32(errno)
	default:
		response.errno = -int32(unix.EPERM)
	}
	for {
		_, err := ioctl(sv.listener, unix.SECCOMP_IOCTL_NOTIF_SEND, unsafe.Pointer(&response))
		if !errors.Is(err, unix.EINTR) { // after any other error, the caller no longer waits
			return
		}
	}
}

// perform returns the result of a system call.
func (sv *supervisor) perform(r *request) (int, error) {
	args := r.args
	switch r.number {
	case unix.SYS_SETPGID: // see killAll
		return 0, errProceed
	case unix.SYS_KILL, unix.SYS_TKILL, unix.SYS_TGKILL:
		return 0, sv.checkSignal(int(int32(args[0])))
	case unix.SYS_STATFS, sysStatfs64:
		return 0, sv.hideSharedMemory(r)

	case unix.SYS_FCHMOD:
		return 0, sv.changeMode(r, int32(args[0]), 0, args[1])
	case unix.SYS_FCHMODAT, unix.SYS_FCHMODAT2:
		return 0, sv.changeMode(r, int32(args[0]), args[1], args[2])
	case sysChmod:
		return 0, sv.changeMode(r, unix.AT_FDCWD, args[0], args[1])
	case unix.SYS_UTIMENSAT:
		return 0, sv.changeTimes(r)

	case unix.SYS_SOCKET:
		return sv.openSocket(r)
	case unix.SYS_LISTEN:
		return 0, sv.listen(r)
	case unix.SYS_CONNECT:
		if args[0]&channelFD == channelFD {
			return sv.openChannel(r)
		}
		return 0, sv.checkConnect()
	case sysSocketcall:
		return sv.socketcall(r)
	}
	return 0, unix.EPERM
}

// checkSignal allows a signal within the sandbox. The target is the first argument of kill(2).
func (sv *supervisor) checkSignal(target int) error {
	isInGroup := func(pid int) bool {
		group, err := unix.Getpgid(pid)
		return err == nil && group == -target
	}
	switch {
	case target == 0, target > 0 && sv.session.contains(target), target < -1 && slices.ContainsFunc(sv.session.processes(), isInGroup):
		return errProceed
	case errors.Is(unix.Kill(target, 0), unix.ESRCH):
		return unix.ESRCH
	}
	return unix.EPERM
}

// hideSharedMemory makes statfs(2) fail for /dev/shm. If ksh finds that directory, it ignores TMPDIR
// for its here-documents. This only helps ksh, and protects nothing.
func (sv *supervisor) hideSharedMemory(r *request) error {
	if path := sv.readMemory(r, r.args[0]); len(path) == 0 || bytes.HasPrefix(path, []byte("/dev/shm\x00")) {
		return unix.EACCES
	}
	return errProceed
}

// changeMode performs chmod(2) on a temporary file. Landlock does not cover that call.
func (sv *supervisor) changeMode(r *request, dirFD int32, address, mode uint64) error {
	path, err := sv.temporaryPath(r, dirFD, address)
	if err != nil {
		return err
	}
	return unix.Chmod(path, uint32(mode&0o777))
}

// changeTimes performs utimensat(2) on a temporary file.
func (sv *supervisor) changeTimes(r *request) error {
	path, err := sv.temporaryPath(r, int32(r.args[0]), r.args[1])
	if err != nil {
		return err
	}
	var times []unix.Timespec // nil means now
	if r.args[2] != 0 {
		times = make([]unix.Timespec, 2)
		if _, err := binary.Decode(sv.readMemory(r, r.args[2]), binary.NativeEndian, times); err != nil {
			return err
		}
	}
	return unix.UtimesNanoAt(unix.AT_FDCWD, path, times, 0)
}

// temporaryPath returns the file that a call names with a descriptor and the address of a path, or
// an error if it is outside the temporary directory. That directory has no symbolic links.
func (sv *supervisor) temporaryPath(r *request, dirFD int32, address uint64) (string, error) {
	var path string
	if address != 0 {
		name, _, isComplete := bytes.Cut(sv.readMemory(r, address), []byte{0})
		if !isComplete {
			return "", unix.EPERM
		}
		path = string(name)
	}
	if !filepath.IsAbs(path) {
		link := fmt.Sprintf("/proc/%d/fd/%d", r.thread, dirFD)
		if dirFD == unix.AT_FDCWD {
			link = fmt.Sprintf("/proc/%d/cwd", r.thread)
		}
		dir, _ := os.Readlink(link) // without it, the path is outside
		path = dir + "/" + path
	}
	path = filepath.Clean(path)
	if !strings.HasPrefix(path, sv.box().TempDir()+"/") {
		return "", unix.EPERM
	}
	return path, nil
}

// openMemory opens the memory of the thread that made a request.
func (sv *supervisor) openMemory(r *request, flags int) (*os.File, error) {
	memory, err := os.OpenFile(fmt.Sprintf("/proc/%d/mem", r.thread), flags, 0)
	if err != nil {
		return nil, err
	}
	// If the thread has died, its ID may belong to another process by now.
	if _, err := ioctl(sv.listener, unix.SECCOMP_IOCTL_NOTIF_ID_VALID, unsafe.Pointer(&r.id)); err != nil {
		_ = memory.Close()
		return nil, err
	}
	return memory, nil
}

// readMemory returns what can be read at an address, up to the length of a path.
func (sv *supervisor) readMemory(r *request, address uint64) []byte {
	memory, err := sv.openMemory(r, os.O_RDONLY)
	if err != nil {
		return nil
	}
	defer memory.Close()
	data := make([]byte, unix.PathMax)
	n, _ := memory.ReadAt(data, int64(address)) // the memory may end earlier
	return data[:n]
}

// give copies a descriptor into the program, and returns its number there.
func (sv *supervisor) give(r *request, fd, socketType int) (int, error) {
	argument := struct { // seccomp_notif_addfd
		id                         uint64
		_, source, _, newFileFlags uint32
	}{id: r.id, source: uint32(fd), newFileFlags: uint32(socketType & unix.SOCK_CLOEXEC)}
	return ioctl(sv.listener, unix.SECCOMP_IOCTL_NOTIF_ADDFD, unsafe.Pointer(&argument))
}

// openChannel answers [Dial].
func (sv *supervisor) openChannel(r *request) (int, error) {
	fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM|unix.SOCK_NONBLOCK, 0)
	if err != nil {
		return 0, err
	}
	defer unix.Close(fd)
	// The working directory is the temporary one. A relative path is short enough in any case.
	if err := unix.Connect(fd, &unix.SockaddrUnix{Name: "../" + filepath.Base(sv.box().Channel())}); err != nil {
		return 0, err
	}
	return sv.give(r, fd, unix.SOCK_CLOEXEC)
}

// openSocket performs socket(2). A program that may listen always gets the same Unix socket, because
// the C library asks for one first, to reach a name service.
func (sv *supervisor) openSocket(r *request) (int, error) {
	domain := int(int32(r.args[0]))
	socketType := int(int32(r.args[1]))
	kind := socketType & socketTypeMask
	switch {
	case sv.Network && (domain == unix.AF_INET || domain == unix.AF_INET6) && (kind == unix.SOCK_STREAM || kind == unix.SOCK_DGRAM):
		fd, err := unix.Socket(domain, socketType, 0)
		if err != nil {
			return 0, err
		}
		defer unix.Close(fd)
		return sv.give(r, fd, socketType)
	case !sv.Listens || domain != unix.AF_UNIX || kind != unix.SOCK_STREAM || sv.isListening():
		return 0, unix.EACCES
	}
	if sv.socket == 0 {
		fd, err := unix.Socket(unix.AF_UNIX, unix.SOCK_STREAM, 0)
		if err != nil {
			return 0, err
		}
		sv.socket = fd
	}
	if err := unix.SetNonblock(sv.socket, socketType&unix.SOCK_NONBLOCK != 0); err != nil {
		return 0, err
	}
	return sv.give(r, sv.socket, socketType)
}

// listen performs listen(2) on the program's Unix socket, if that has a path. Landlock keeps the path
// in the temporary directory. An abstract name could be that of another program's service.
func (sv *supervisor) listen(r *request) error {
	theirs, _ := os.Readlink(fmt.Sprintf("/proc/%d/fd/%d", r.thread, int32(r.args[0])))
	ours, _ := os.Readlink(fmt.Sprintf("/proc/self/fd/%d", sv.socket))
	if sv.socket == 0 || theirs != ours {
		return unix.EACCES
	}
	address, _ := unix.Getsockname(sv.socket)
	if address, ok := address.(*unix.SockaddrUnix); !ok || !filepath.IsAbs(address.Name) {
		return unix.EACCES
	}
	return unix.Listen(sv.socket, unix.SOMAXCONN)
}

func (sv *supervisor) isListening() bool {
	value, err := unix.GetsockoptInt(sv.socket, unix.SOL_SOCKET, unix.SO_ACCEPTCONN)
	return sv.socket != 0 && err == nil && value != 0
}

// checkConnect allows connect(2) once the program can have no Unix socket that could connect.
func (sv *supervisor) checkConnect() error {
	if sv.Network && (!sv.Listens || sv.isListening()) {
		return errProceed
	}
	return unix.EACCES
}

// socketcall performs the calls that programs on s390x make through socketcall(2), whose
// arguments are in memory.
func (sv *supervisor) socketcall(r *request) (int, error) {
	call := uint32(r.args[0])
	if _, err := binary.Decode(sv.readMemory(r, r.args[1]), binary.NativeEndian, r.args[:4]); err != nil {
		return 0, err
	}
	switch call {
	case callSocket:
		return sv.openSocket(r)
	case callListen:
		return 0, sv.listen(r)
	case callConnect:
		return 0, sv.checkConnect()
	}
	return 0, sv.openSocketPair(r)
}

// openSocketPair performs socketpair(2), as far as the filter allows that call.
func (sv *supervisor) openSocketPair(r *request) error {
	socketType := int(int32(r.args[1]))
	if r.args[0] != unix.AF_UNIX || socketType&socketTypeMask != unix.SOCK_STREAM {
		return unix.EPERM
	}
	pair, err := unix.Socketpair(unix.AF_UNIX, socketType, 0)
	if err != nil {
		return err
	}
	defer unix.Close(pair[0])
	defer unix.Close(pair[1])
	var numbers []byte
	for _, fd := range pair {
		number, err := sv.give(r, fd, socketType)
		if err != nil {
			return err
		}
		numbers = binary.NativeEndian.AppendUint32(numbers, uint32(number))
	}
	memory, err := sv.openMemory(r, os.O_WRONLY)
	if err != nil {
		return err
	}
	defer memory.Close()
	_, err = memory.WriteAt(numbers, int64(r.args[3]))
	return err
}
