package sandbox

import "golang.org/x/sys/unix"

// These differ between the architectures. A negative number stands for a call that is absent or denied.
const (
	auditArch = unix.AUDIT_ARCH_S390X

	sysOpen       = unix.SYS_OPEN
	sysChmod      = unix.SYS_CHMOD
	sysStatfs64   = unix.SYS_STATFS64
	sysSocketcall = unix.SYS_SOCKETCALL

	ioctlNonblock    = 0x5421 // FIONBIO
	ioctlCloseOnExec = 0x5451 // FIOCLEX
	ioctlKeepOnExec  = 0x5450 // FIONCLEX
)

// archCalls adds to allowedCalls.
var archCalls = []int{
	unix.SYS_ACCESS, unix.SYS_ALARM, unix.SYS_CREAT, unix.SYS_DUP2, unix.SYS_EPOLL_CREATE, unix.SYS_EPOLL_WAIT, unix.SYS_EVENTFD,
	unix.SYS_FORK, unix.SYS_GETDENTS, unix.SYS_GETPGRP, unix.SYS_LINK, unix.SYS_LSTAT, unix.SYS_MKDIR, unix.SYS_MKNOD,
	unix.SYS_PAUSE, unix.SYS_PIPE, unix.SYS_POLL, unix.SYS_READLINK, unix.SYS_RENAME, unix.SYS_RMDIR, unix.SYS_SELECT, unix.SYS_STAT,
	unix.SYS_UNLINK, unix.SYS_VFORK, unix.SYS_FSTATFS64, unix.SYS_SIGRETURN,
}
