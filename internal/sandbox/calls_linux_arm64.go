package sandbox

import "golang.org/x/sys/unix"

// These differ between the architectures. A negative number stands for a call that is absent or denied.
const (
	auditArch = unix.AUDIT_ARCH_AARCH64

	sysOpen       = -1
	sysChmod      = -2
	sysStatfs64   = -4
	sysSocketcall = -3

	ioctlNonblock    = 0x5421 // FIONBIO
	ioctlCloseOnExec = 0x5451 // FIOCLEX
	ioctlKeepOnExec  = 0x5450 // FIONCLEX
)

// archCalls adds to allowedCalls.
var archCalls = []int{
	unix.SYS_ACCEPT,
}
