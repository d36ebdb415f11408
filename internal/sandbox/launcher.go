//go:build linux && (amd64 || arm64 || ppc64le || s390x)

package sandbox

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// runLauncher confines this process and replaces it with the program. It sends the supervisor the
// filter's listener, and then the text of any error.
func runLauncher(s spec) error {
	err := launch(s)
	_, writeErr := unix.Write(s.ControlFD, []byte(err.Error()))
	return writeErr
}

// launch returns only with an error.
func launch(s spec) error {
	runtime.LockOSThread() // new threads then do not inherit the restrictions of this one
	if err := unix.CloseRange(uint(s.ControlFD), math.MaxUint32, unix.CLOSE_RANGE_CLOEXEC); err != nil {
		return os.NewSyscallError("close_range", err)
	}
	if err := setLimits(s); err != nil {
		return err
	}
	listener, err := confine(s)
	if err != nil {
		return err
	}
	// The filter may deny sendmsg, but the other threads do not have it.
	sent := make(chan error)
	go func() { sent <- unix.Sendmsg(s.ControlFD, []byte{0}, unix.UnixRights(listener), nil, 0) }()
	if err := <-sent; err != nil {
		return os.NewSyscallError("sendmsg", err)
	}
	err = syscall.Exec(s.Path, s.Args, os.Environ())
	if errors.Is(err, os.ErrPermission) {
		return fmt.Errorf("running %s or its interpreter: %w; it runs in a sandbox, so an interpreter outside /usr needs an access block; "+
			"see docs/plugins.md#allow-more", s.Args[0], err)
	}
	return fmt.Errorf("running %s or its interpreter: %w", s.Args[0], err)
}

// setLimits bounds each process. The supervisor bounds their sum, but only some times each second.
// With two processors and a low priority, the program cannot get far between two measurements.
func setLimits(s spec) error {
	limits := map[int]uint64{
		unix.RLIMIT_DATA: maxMemory, unix.RLIMIT_FSIZE: s.MaxDisk, unix.RLIMIT_NOFILE: 1024, unix.RLIMIT_SIGPENDING: 1024,
		unix.RLIMIT_CORE: 0, unix.RLIMIT_NICE: 0,
	}
	// This limit counts all processes of the user. Leave some for the supervisor, mqhk and MQ.
	var processes syscall.Rlimit
	if syscall.Getrlimit(unix.RLIMIT_NPROC, &processes) == nil {
		limits[unix.RLIMIT_NPROC] = processes.Cur - processes.Cur/10
	}
	for resource, value := range limits {
		var limit syscall.Rlimit
		if err := syscall.Getrlimit(resource, &limit); err != nil {
			return os.NewSyscallError("getrlimit", err)
		}
		value = min(value, limit.Max)
		if err := syscall.Setrlimit(resource, &syscall.Rlimit{Cur: value, Max: value}); err != nil {
			return os.NewSyscallError("setrlimit", err)
		}
	}
	// These only help the supervisor, so a system that refuses them is no reason to stop.
	_ = unix.Setpriority(unix.PRIO_PROCESS, 0, 10)
	_ = os.WriteFile("/proc/self/oom_score_adj", []byte("1000"), 0) // if memory runs out, the kernel kills this first
	var cpus unix.CPUSet
	if unix.SchedGetaffinity(0, &cpus) == nil {
		for _, cpu := range rand.Perm(8 * int(unsafe.Sizeof(cpus))) {
			if cpus.Count() > 2 {
				cpus.Clear(cpu)
			}
		}
		_ = unix.SchedSetaffinity(0, &cpus)
	}
	return nil
}

// unavailablePrefix marks the errors that mean that the system has no sandbox.
const unavailablePrefix = "no sandbox: "

const filteredReason = "a system call filter around mqhk, such as that of systemd or a container, blocks Landlock or seccomp"

// confine restricts the calling thread, and whatever it executes. It returns the descriptor through
// which the filter asks the supervisor.
func confine(s spec) (listener int, _ error) {
	version, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, 0, 0, unix.LANDLOCK_CREATE_RULESET_VERSION)
	abi := min(int(version), s.MaxABI)
	switch {
	case errno == unix.EOPNOTSUPP:
		return 0, errors.New(unavailablePrefix + "Landlock is not enabled; add it to the kernel's boot parameter lsm")
	case errno == unix.ENOSYS || errno == 0 && abi < 1:
		return 0, errors.New(unavailablePrefix + "the kernel has no Landlock: it is older than Linux 5.13, or was built without it")
	case errno != 0:
		return 0, errors.New(unavailablePrefix + filteredReason)
	}
	// Without new privileges, neither root nor a setuid program gets the capabilities back.
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return 0, confineError("prctl", err)
	}
	if err := restrictFiles(s, abi); err != nil {
		return 0, confineError("Landlock", err)
	}
	var none [2]unix.CapUserData
	if err := unix.Capset(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &none[0]); err != nil {
		return 0, confineError("capset", err)
	}
	instructions := newFilter(abi >= scopeABI, s.Listens || s.Network)
	program := unix.SockFprog{Len: uint16(len(instructions)), Filter: &instructions[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER, uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return 0, confineError("seccomp", errno)
	}
	return int(fd), nil
}

// confineError tells a lasting refusal from a failure that may pass, such as a lack of memory.
func confineError(step string, err error) error {
	switch {
	case errors.Is(err, unix.EBUSY):
		return errors.New(unavailablePrefix + "another program, such as a container manager, already supervises mqhk's system calls")
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.ENOSYS), errors.Is(err, unix.EINVAL):
		return fmt.Errorf("%s%s (%s: %w)", unavailablePrefix, filteredReason, step, err)
	}
	return fmt.Errorf("%s: %w", step, err)
}

// scopeABI is the first version of Landlock that stops signals.
const scopeABI = 6

// Landlock's access rights.
const (
	fileRights = unix.LANDLOCK_ACCESS_FS_EXECUTE | unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_WRITE_FILE |
		unix.LANDLOCK_ACCESS_FS_TRUNCATE
	readRights = unix.LANDLOCK_ACCESS_FS_EXECUTE | unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_READ_DIR
	// The supervisor and the starter use paths in the temporary directory, so it must not have
	// symbolic links.
	writeRights = unix.LANDLOCK_ACCESS_FS_READ_FILE | unix.LANDLOCK_ACCESS_FS_READ_DIR | unix.LANDLOCK_ACCESS_FS_WRITE_FILE |
		unix.LANDLOCK_ACCESS_FS_TRUNCATE | unix.LANDLOCK_ACCESS_FS_REFER | unix.LANDLOCK_ACCESS_FS_REMOVE_FILE |
		unix.LANDLOCK_ACCESS_FS_REMOVE_DIR | unix.LANDLOCK_ACCESS_FS_MAKE_REG | unix.LANDLOCK_ACCESS_FS_MAKE_DIR |
		unix.LANDLOCK_ACCESS_FS_MAKE_FIFO | unix.LANDLOCK_ACCESS_FS_MAKE_SOCK
)

// restrictFiles applies Landlock. The filter covers what the first version of Landlock lacks.
func restrictFiles(s spec, abi int) error {
	attributes := unix.LandlockRulesetAttr{Handled_access_fs: unix.LANDLOCK_ACCESS_FS_REFER - 1} // all rights of version 1
	if abi >= 2 {
		attributes.Handled_access_fs |= unix.LANDLOCK_ACCESS_FS_REFER
	}
	if abi >= 3 {
		attributes.Handled_access_fs |= unix.LANDLOCK_ACCESS_FS_TRUNCATE
	}
	if abi >= scopeABI {
		attributes.Scoped = unix.LANDLOCK_SCOPE_SIGNAL | unix.LANDLOCK_SCOPE_ABSTRACT_UNIX_SOCKET
	}
	ruleset, _, errno := unix.Syscall(unix.SYS_LANDLOCK_CREATE_RULESET, uintptr(unsafe.Pointer(&attributes)), unsafe.Sizeof(attributes), 0)
	if errno != 0 {
		return errno
	}
	defer unix.Close(int(ruleset))
	rules := map[string]uint64{os.DevNull: writeRights}
	if s.Dir != "" {
		rules[s.box().TempDir()] = writeRights
	}
	for _, path := range s.Readable {
		rules[path] |= readRights
	}
	for path, rights := range rules {
		if err := allowPath(ruleset, path, rights&attributes.Handled_access_fs); err != nil {
			return fmt.Errorf("allowing %s: %w", path, err)
		}
	}
	if _, _, errno := unix.Syscall(unix.SYS_LANDLOCK_RESTRICT_SELF, ruleset, 0, 0); errno != 0 {
		return errno
	}
	return nil
}

func allowPath(ruleset uintptr, path string, rights uint64) error {
	fd, err := unix.Open(path, unix.O_PATH|unix.O_CLOEXEC, 0)
	if errors.Is(err, os.ErrNotExist) || errors.Is(err, os.ErrPermission) {
		return nil // the program could not read it either
	}
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	var info unix.Stat_t
	if err := unix.Fstat(fd, &info); err != nil {
		return err
	}
	if info.Mode&unix.S_IFMT != unix.S_IFDIR {
		rights &= fileRights
	}
	rule := unix.LandlockPathBeneathAttr{Allowed_access: rights, Parent_fd: int32(fd)}
	_, _, errno := unix.Syscall6(unix.SYS_LANDLOCK_ADD_RULE, ruleset, unix.LANDLOCK_RULE_PATH_BENEATH, uintptr(unsafe.Pointer(&rule)), 0, 0, 0)
	if errno != 0 && errno != unix.EBADFD { // a file in memory needs no rule
		return errno
	}
	return nil
}
