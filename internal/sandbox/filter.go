//go:build linux && (amd64 || arm64 || ppc64le || s390x)

package sandbox

import (
	"runtime"
	"slices"

	"golang.org/x/sys/unix"
)

// allowedCalls are safe with any arguments. What neither this list nor newFilter names is denied,
// such as System V IPC, io_uring, the keyring, ptrace, setsid, truncate and chown.
var allowedCalls = []int{
	// Files. Landlock decides which.
	unix.SYS_READ, unix.SYS_WRITE, unix.SYS_READV, unix.SYS_WRITEV, unix.SYS_PREAD64, unix.SYS_PWRITE64, unix.SYS_PREADV,
	unix.SYS_PWRITEV, unix.SYS_PREADV2, unix.SYS_PWRITEV2, unix.SYS_LSEEK, unix.SYS_CLOSE, unix.SYS_DUP,
	unix.SYS_DUP3, unix.SYS_PIPE2, unix.SYS_SENDFILE, unix.SYS_SPLICE, unix.SYS_TEE, unix.SYS_COPY_FILE_RANGE, unix.SYS_FTRUNCATE,
	unix.SYS_FSYNC, unix.SYS_FDATASYNC, unix.SYS_FADVISE64, unix.SYS_FLOCK, unix.SYS_FSTAT, unix.SYS_NEWFSTATAT, unix.SYS_STATX,
	unix.SYS_FSTATFS, unix.SYS_FACCESSAT, unix.SYS_FACCESSAT2, unix.SYS_READLINKAT, unix.SYS_GETDENTS64,
	unix.SYS_GETCWD, unix.SYS_CHDIR, unix.SYS_FCHDIR, unix.SYS_UMASK, unix.SYS_MKDIRAT, unix.SYS_MKNODAT, unix.SYS_LINKAT,
	unix.SYS_UNLINKAT, unix.SYS_RENAMEAT, unix.SYS_RENAMEAT2,
	// Memory.
	unix.SYS_BRK, unix.SYS_MUNMAP, unix.SYS_MREMAP, unix.SYS_MPROTECT, unix.SYS_MADVISE, unix.SYS_MSYNC, unix.SYS_MINCORE,
	unix.SYS_MEMBARRIER, unix.SYS_GET_MEMPOLICY,
	// The process itself and its children. Without capabilities, it can take no other user's ID.
	unix.SYS_EXECVE, unix.SYS_EXECVEAT, unix.SYS_EXIT, unix.SYS_EXIT_GROUP, unix.SYS_WAIT4, unix.SYS_WAITID,
	unix.SYS_SET_TID_ADDRESS, unix.SYS_SET_ROBUST_LIST, unix.SYS_RSEQ, unix.SYS_GETPID, unix.SYS_GETPPID, unix.SYS_GETTID,
	unix.SYS_GETPGID, unix.SYS_GETSID, unix.SYS_GETUID, unix.SYS_GETEUID, unix.SYS_GETRESUID, unix.SYS_GETGID, unix.SYS_GETEGID,
	unix.SYS_GETRESGID, unix.SYS_GETGROUPS, unix.SYS_CAPGET, unix.SYS_SETUID, unix.SYS_SETREUID, unix.SYS_SETRESUID, unix.SYS_SETGID,
	unix.SYS_SETREGID, unix.SYS_SETRESGID, unix.SYS_GETRLIMIT, unix.SYS_SETRLIMIT, unix.SYS_GETRUSAGE, unix.SYS_GETPRIORITY,
	unix.SYS_GETCPU, unix.SYS_SCHED_YIELD, unix.SYS_SCHED_GETAFFINITY, unix.SYS_SCHED_GETPARAM, unix.SYS_SCHED_GETSCHEDULER,
	unix.SYS_SCHED_GET_PRIORITY_MIN, unix.SYS_SCHED_GET_PRIORITY_MAX, unix.SYS_UNAME, unix.SYS_SYSINFO, unix.SYS_GETRANDOM,
	// Waiting, time, and receiving signals.
	unix.SYS_FUTEX, unix.SYS_PPOLL, unix.SYS_PSELECT6, unix.SYS_EPOLL_CREATE1, unix.SYS_EPOLL_CTL, unix.SYS_EPOLL_PWAIT,
	unix.SYS_EPOLL_PWAIT2, unix.SYS_EVENTFD2, unix.SYS_NANOSLEEP, unix.SYS_CLOCK_NANOSLEEP, unix.SYS_CLOCK_GETTIME,
	unix.SYS_CLOCK_GETRES, unix.SYS_GETTIMEOFDAY, unix.SYS_TIMES, unix.SYS_GETITIMER, unix.SYS_SETITIMER, unix.SYS_TIMER_CREATE,
	unix.SYS_TIMER_SETTIME, unix.SYS_TIMER_GETTIME, unix.SYS_TIMER_GETOVERRUN, unix.SYS_TIMER_DELETE, unix.SYS_TIMERFD_CREATE,
	unix.SYS_TIMERFD_SETTIME, unix.SYS_TIMERFD_GETTIME, unix.SYS_RT_SIGACTION, unix.SYS_RT_SIGPROCMASK, unix.SYS_RT_SIGPENDING,
	unix.SYS_RT_SIGSUSPEND, unix.SYS_RT_SIGTIMEDWAIT, unix.SYS_RT_SIGRETURN, unix.SYS_SIGALTSTACK, unix.SYS_SIGNALFD4,
	unix.SYS_RESTART_SYSCALL,
	// Sockets that the program already has.
	unix.SYS_BIND, unix.SYS_ACCEPT4, unix.SYS_SHUTDOWN, unix.SYS_GETSOCKNAME, unix.SYS_GETPEERNAME, unix.SYS_GETSOCKOPT,
	unix.SYS_RECVFROM, unix.SYS_RECVMSG,
	unix.SYS_RECVMMSG,
}

// Operations of socketcall(2), through which programs on s390x use sockets.
const (
	callSocket     = 1
	callConnect    = 3
	callListen     = 4
	callSocketpair = 8
	callSendto     = 11
	callSetsockopt = 14
	callSendmsg    = 16
	callSendmmsg   = 20
)

// socketTypeMask removes the flags from the type of a socket.
const socketTypeMask = 0xf

// The filter's usual answers.
var (
	allow = action(unix.SECCOMP_RET_ALLOW)
	ask   = action(unix.SECCOMP_RET_USER_NOTIF) // the supervisor
	deny  = fail(unix.EPERM)
)

// newFilter returns the seccomp filter. If Landlock does not stop signals, the supervisor does.
//
// A signal can interrupt a call that waits for the supervisor. A shell does not expect that of fork,
// so the supervisor counts the processes afterwards, instead of being asked for each.
func newFilter(landlockStopsSignals, needsSockets bool) code {
	// Opening a file to read it can also truncate it, which Landlock stops only from version 3.
	// With the access mode 3, Landlock does not check the file at all.
	open := func(flags int) code {
		return ifBits(argument(flags), unix.O_ACCMODE|unix.O_TRUNC, unix.O_RDONLY|unix.O_TRUNC, fail(unix.EACCES),
			ifBits(argument(flags), unix.O_ACCMODE, unix.O_ACCMODE, fail(unix.EACCES), allow))
	}
	const cloneDenied = unix.CLONE_NEWUSER | unix.CLONE_NEWNS | unix.CLONE_NEWPID | unix.CLONE_NEWNET | unix.CLONE_NEWIPC |
		unix.CLONE_NEWUTS | unix.CLONE_NEWCGROUP | unix.CLONE_PARENT
	cloneFlags := argument(0)
	// Shared memory can stay allocated without showing in any process.
	mmap := ifBits(argument(3), unix.MAP_SHARED|unix.MAP_ANONYMOUS, unix.MAP_SHARED|unix.MAP_ANONYMOUS, deny, allow)
	if runtime.GOARCH == "s390x" {
		cloneFlags = argument(1)
		mmap = allow // its arguments are in memory
	}
	// The supervisor counts the open files of one thread in each process, so all must have the same.
	clone := ifBits(cloneFlags, unix.CLONE_THREAD|unix.CLONE_FILES, unix.CLONE_THREAD, deny, ifBits(cloneFlags, cloneDenied, 0, allow, deny))
	closeRange := ifBits(argument(2), unix.CLOSE_RANGE_UNSHARE, 0, allow, deny)
	signal := ask
	if landlockStopsSignals {
		signal = allow
	}

	program := slices.Concat(
		onCalls(slices.Concat(allowedCalls, archCalls), allow),
		onCalls([]int{unix.SYS_OPENAT}, open(2)),
		onCalls([]int{sysOpen}, open(1)),
		onCalls([]int{unix.SYS_CLONE}, clone),
		onCalls([]int{unix.SYS_CLOSE_RANGE}, closeRange),
		onCalls([]int{unix.SYS_MMAP}, mmap),
		onCalls([]int{unix.SYS_KILL, unix.SYS_TKILL, unix.SYS_TGKILL}, signal),
		onCalls([]int{unix.SYS_SETPGID, unix.SYS_STATFS, sysStatfs64, unix.SYS_FCHMODAT, unix.SYS_FCHMODAT2, sysChmod, unix.SYS_UTIMENSAT}, ask),
		// ksh sets these modes on the ends of each pipe, and gives up if it is interrupted. The call does nothing.
		onCalls([]int{unix.SYS_FCHMOD}, ifOneOf(argument(1), []int{unix.S_IRUSR, unix.S_IWUSR}, fail(0), ask)),
		socketRules(needsSockets),

		// These act on the calling process if its ID is 0.
		onCalls([]int{unix.SYS_PRLIMIT64}, ifOneOf(argument(0), []int{0}, allow, deny)),
		onCalls([]int{unix.SYS_SETPRIORITY}, ifOneOf(argument(0), []int{unix.PRIO_PROCESS}, ifOneOf(argument(1), []int{0}, allow, deny), deny)),

		// Other commands change a file's attributes, send signals, or hide a process from the supervisor.
		onCalls([]int{unix.SYS_IOCTL}, ifOneOf(argument(1), []int{unix.TCGETS, unix.TIOCINQ, ioctlNonblock, ioctlCloseOnExec, ioctlKeepOnExec},
			allow, fail(unix.ENOTTY))),
		onCalls([]int{unix.SYS_FCNTL}, ifOneOf(argument(1), []int{
			unix.F_DUPFD, unix.F_DUPFD_CLOEXEC, unix.F_GETFD, unix.F_SETFD, unix.F_GETFL, unix.F_SETFL, unix.F_GETPIPE_SZ,
			fcntlGetLock, fcntlSetLock, fcntlWaitLock, unix.F_OFD_GETLK, unix.F_OFD_SETLK, unix.F_OFD_SETLKW,
		}, allow, fail(unix.EINVAL))),
		onCalls([]int{unix.SYS_PRCTL}, ifOneOf(argument(0), []int{unix.PR_SET_NAME, unix.PR_GET_NAME, unix.PR_SET_VMA, unix.PR_CAPBSET_READ},
			allow, fail(unix.EINVAL))),

		// Programs take these errors for a limit of the system, and do without the call.
		onCalls([]int{
			unix.SYS_FALLOCATE, unix.SYS_GETXATTR, unix.SYS_LGETXATTR, unix.SYS_FGETXATTR, unix.SYS_LISTXATTR, unix.SYS_LLISTXATTR,
			unix.SYS_FLISTXATTR, unix.SYS_SETXATTR, unix.SYS_LSETXATTR, unix.SYS_FSETXATTR, unix.SYS_REMOVEXATTR, unix.SYS_LREMOVEXATTR,
			unix.SYS_FREMOVEXATTR,
		}, fail(unix.EOPNOTSUPP)),
		onCalls([]int{unix.SYS_MEMFD_CREATE}, fail(unix.ENOSYS)),
		// So it is with all calls from Linux 5.1 on, such as clone3 and openat2, whose flags a filter cannot read.
		branch(unix.BPF_JGE, unix.SYS_PIDFD_SEND_SIGNAL, fail(unix.ENOSYS)),
		deny,
	)
	// Another architecture has other numbers for its calls.
	return slices.Concat(
		load(archOffset), skipIfEqual(auditArch), action(unix.SECCOMP_RET_KILL_PROCESS),
		load(numberOffset), program,
	)
}

// socketRules lets a program make only pairs of stream sockets, because a datagram socket could send
// to any address. It gets all other sockets from the supervisor.
func socketRules(needsSockets bool) code {
	pair := ifOneOf(argument(0), []int{unix.AF_UNIX}, ifBits(argument(1), socketTypeMask, unix.SOCK_STREAM, allow, deny), deny)
	socketcall := ifOneOf(argument(0), []int{callSocket, callConnect, callListen, callSocketpair}, ask, allow)
	sendTo := allow
	sendMessage := allow
	if sysSocketcall >= 0 && !needsSockets {
		// The filter cannot see the type of a pair here, and ksh cannot wait for the supervisor.
		// So a script may make any pair, but may not send to an address.
		socketcall = ifOneOf(argument(0), []int{callSocket, callConnect, callListen}, ask,
			ifOneOf(argument(0), []int{callSendto, callSendmsg, callSendmmsg}, deny, allow))
		sendTo = ifOneOf(argument(5), []int{0}, allow, deny)
		sendMessage = deny
	}
	// A larger buffer would be memory that no measurement shows. The call does nothing.
	setOption := ifOneOf(argument(1), []int{unix.SOL_SOCKET}, ifOneOf(argument(2), []int{unix.SO_SNDBUF, unix.SO_RCVBUF}, fail(0), allow), allow)
	socketcall = ifOneOf(argument(0), []int{callSetsockopt}, fail(0), socketcall)
	return slices.Concat(
		onCalls([]int{unix.SYS_SETSOCKOPT}, setOption),
		onCalls([]int{unix.SYS_SOCKET, unix.SYS_CONNECT, unix.SYS_LISTEN}, ask),
		onCalls([]int{unix.SYS_SOCKETPAIR}, pair),
		onCalls([]int{sysSocketcall}, socketcall),
		onCalls([]int{unix.SYS_SENDTO}, sendTo),
		onCalls([]int{unix.SYS_SENDMSG, unix.SYS_SENDMMSG}, sendMessage),
	)
}

// Package unix has the numbers of 32-bit programs for these commands on some architectures.
const (
	fcntlGetLock  = 5
	fcntlSetLock  = 6
	fcntlWaitLock = 7
)

// code is a part of a program for the Berkeley Packet Filter, the language of seccomp filters.
type code []unix.SockFilter

// Offsets in struct seccomp_data.
const (
	numberOffset = 0
	archOffset   = 4
)

// argument returns the offset of the lower half of an argument. The kernel ignores the upper half of
// those that the filter reads.
func argument(index int) uint32 {
	if runtime.GOARCH == "s390x" { // big-endian
		return uint32(20 + 8*index)
	}
	return uint32(16 + 8*index)
}

func load(offset uint32) code {
	return code{{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: offset}}
}

func action(value uint32) code { return code{{Code: unix.BPF_RET | unix.BPF_K, K: value}} }

func fail(errno unix.Errno) code { return action(unix.SECCOMP_RET_ERRNO | uint32(errno)) }

func skipIfEqual(value uint32) code {
	return code{{Code: unix.BPF_JMP | unix.BPF_JEQ, K: value, Jt: 1}}
}

// branch runs then if the comparison of the loaded word with value holds. It must end with an action.
func branch(comparison uint16, value int, then code) code {
	return append(code{{Code: unix.BPF_JMP | comparison, K: uint32(value), Jf: uint8(len(then))}}, then...)
}

// onCalls runs then if the loaded word is one of numbers. A negative number stands for a call that
// this architecture lacks.
func onCalls(numbers []int, then code) code {
	var c code
	for _, number := range numbers {
		if number >= 0 {
			c = append(c, branch(unix.BPF_JEQ, number, then)...)
		}
	}
	return c
}

func ifOneOf(offset uint32, values []int, then, otherwise code) code {
	return slices.Concat(load(offset), onCalls(values, then), otherwise)
}

// ifBits runs then if the bits of mask in the word at offset equal value.
func ifBits(offset, mask uint32, value int, then, otherwise code) code {
	and := code{{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: mask}}
	return slices.Concat(load(offset), and, branch(unix.BPF_JEQ, value, then), otherwise)
}
