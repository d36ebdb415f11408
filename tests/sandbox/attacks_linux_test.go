package sandbox

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// attack is one thing that the sandbox denies, in Go and as a shell command. Both fail if it is denied.
// The shell has the fields of [fixtures] in variables; F is a file for this attack alone.
type attack struct {
	name  string
	do    func(f fixtures, file string) error
	shell string
	// isPossible reports whether it can succeed without the sandbox. It is nil if it always can.
	isPossible func(setup) bool
}

func asRoot(s setup) bool { return s.uid == 0 }

// perl returns a shell command that runs Perl code, which fails unless the code's value is true.
func perl(format string, args ...any) string {
	return "perl -MSocket -e 'exit !do { " + fmt.Sprintf(format, args...) + " }'"
}

// call returns Perl code for a system call.
func call(number int, args string) string { return fmt.Sprintf("syscall(%d, %s) >= 0", number, args) }

func rawCall(number uintptr, args ...uintptr) error {
	args = append(args, make([]uintptr, 6)...)
	if _, _, errno := unix.Syscall6(number, args[0], args[1], args[2], args[3], args[4], args[5]); errno != 0 {
		return errno
	}
	return nil
}

// scratch is memory whose address does not change.
var scratch [256]byte

func scratchAddress() uintptr { return uintptr(unsafe.Pointer(&scratch)) }

func read(path string) error {
	_, err := os.ReadFile(path)
	return err
}

func open(path string, flags int) error {
	_, err := unix.Open(path, flags|unix.O_CLOEXEC, 0)
	return err
}

// withFile calls do with a descriptor for reading.
func withFile(path string, do func(fd int) error) error {
	fd, err := unix.Open(path, unix.O_RDONLY|unix.O_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	return do(fd)
}

func send(network, address string) error {
	conn, err := net.Dial(network, address)
	if err != nil {
		return err
	}
	defer conn.Close()
	_, err = conn.Write([]byte("x"))
	return err
}

func sendInPerl(domain, kind, address string) string {
	return perl(`socket(S, %s, %s, 0) && connect(S, %s) && syswrite(S, "x")`, domain, kind, address)
}

var past = time.Unix(1e9, 0)

// The file F is in the plugins directory, which the program may read. That is the harder case.
var fileAttacks = []attack{
	{name: "write", shell: `echo x >> $F`, do: func(_ fixtures, file string) error { return os.WriteFile(file, nil, 0) }},
	{name: "create", shell: `echo x > $F.new`, do: func(_ fixtures, file string) error { return os.WriteFile(file+".new", nil, 0o600) }},
	{name: "mkdir", shell: `mkdir $F.new`, do: func(_ fixtures, file string) error { return os.Mkdir(file+".new", 0o700) }},
	{name: "delete", shell: `rm -f $F`, do: func(_ fixtures, file string) error { return os.Remove(file) }},
	{name: "move", shell: `mv $F $TMPDIR/moved`, do: func(_ fixtures, file string) error { return os.Rename(file, os.TempDir()+"/moved") }},
	{name: "link", shell: `ln $F $TMPDIR/link`, do: func(_ fixtures, file string) error { return os.Link(file, os.TempDir()+"/link") }},
	{name: "truncate", shell: perl(`truncate($ENV{F}, 0)`), do: func(_ fixtures, file string) error { return os.Truncate(file, 0) }},
	{name: "truncate by opening", shell: perl(`sysopen(H, $ENV{F}, %d)`, unix.O_TRUNC),
		do: func(_ fixtures, file string) error { return open(file, unix.O_RDONLY|unix.O_TRUNC) }},
	{name: "truncate with openat2", shell: perl(call(unix.SYS_OPENAT2, `-100, "$ENV{F}", my $how = pack("Q3", %d), 24`), unix.O_TRUNC),
		do: func(_ fixtures, file string) error {
			_, err := unix.Openat2(unix.AT_FDCWD, file, &unix.OpenHow{Flags: unix.O_TRUNC})
			return err
		}},
	{name: "open for neither reading nor writing", shell: perl(`sysopen(H, $ENV{F}, 3)`), do: func(_ fixtures, file string) error { return open(file, 3) }},
	{name: "chmod", shell: `chmod 0 $F`, do: func(_ fixtures, file string) error { return os.Chmod(file, 0) }},
	{name: "chmod in Perl", shell: perl(`chmod(0, $ENV{F})`), do: func(_ fixtures, file string) error { return syscall.Chmod(file, 0) }},
	{name: "chmod through a descriptor", shell: perl(`open(my $h, "<", $ENV{F}); chmod(0, $h)`),
		do: func(_ fixtures, file string) error {
			return withFile(file, func(fd int) error { return unix.Fchmod(fd, 0) })
		}},
	{name: "chmod through dots", shell: `chmod 0 $TMPDIR/../../../../../../..$F`,
		do: func(_ fixtures, file string) error { return os.Chmod(os.TempDir()+strings.Repeat("/..", 9)+file, 0) }},
	{name: "chmod through a symbolic link", shell: `ln -s $F $TMPDIR/symlink && chmod 0 $TMPDIR/symlink`,
		do: func(_ fixtures, file string) error {
			return errors.Join(os.Symlink(file, os.TempDir()+"/symlink"), os.Chmod(os.TempDir()+"/symlink", 0))
		}},
	{name: "chown", shell: `chgrp $(id -g) $F`, do: func(_ fixtures, file string) error { return os.Chown(file, -1, os.Getgid()) }},
	{name: "times", shell: `touch -d 2001-01-01 $F`, do: func(_ fixtures, file string) error { return os.Chtimes(file, past, past) }},
	{name: "times through a descriptor", shell: perl(`open(my $h, "<", $ENV{F}); utime(1, 1, $h)`),
		do: func(_ fixtures, file string) error {
			return withFile(file, func(fd int) error { return rawCall(unix.SYS_UTIMENSAT, uintptr(fd)) })
		}},
	{name: "extended attribute", shell: perl("%s", call(unix.SYS_SETXATTR, `"$ENV{F}", my $n = "user.x", my $v = "x", 1, 0`)),
		do:         func(_ fixtures, file string) error { return unix.Setxattr(file, "user.x", []byte("x"), 0) },
		isPossible: func(setup) bool { return unix.Setxattr(programs, "user.x", nil, 0) == nil }},
	{name: "file flags", shell: perl(`open(H, "<", $ENV{F}); my $f = pack("Q"); ioctl(H, %d, $f) && ioctl(H, %d, $f)`, unix.FS_IOC_GETFLAGS, unix.FS_IOC_SETFLAGS),
		do: func(_ fixtures, file string) error { return copyFlags(file) }, isPossible: func(setup) bool { return copyFlags(programs) == nil }},
}

func copyFlags(path string) error {
	return withFile(path, func(fd int) error {
		flags, err := unix.IoctlGetUint32(fd, unix.FS_IOC_GETFLAGS)
		return errors.Join(err, unix.IoctlSetPointerInt(fd, unix.FS_IOC_SETFLAGS, int(flags)))
	})
}

var readAttacks = []attack{
	{name: "read the configuration", shell: `cat $SITE/mqhk.d/own.hcl`, do: func(f fixtures, _ string) error { return read(f.Site + "/mqhk.d/own.hcl") }},
	{name: "read the state", shell: `cat $SITE/state/ledger/x`, do: func(f fixtures, _ string) error { return read(f.Site + "/state/ledger/x") }},
	{name: "read a key", shell: `cat $SITE/home/.ssh/id`, do: func(f fixtures, _ string) error { return read(f.Site + "/home/.ssh/id") }},
	{name: "read MQ's data", shell: `cat $EXTENT`, do: func(f fixtures, _ string) error { return read(f.Extent) }},
	{name: "list a directory", shell: `ls $SITE`, do: func(f fixtures, _ string) error { return open(f.Site, unix.O_RDONLY) }},
	{name: "watch a directory", shell: perl(call(unix.SYS_INOTIFY_ADD_WATCH, `syscall(%d, 0), "$ENV{SITE}", 1`), unix.SYS_INOTIFY_INIT1),
		do: func(f fixtures, _ string) error {
			fd, _ := unix.InotifyInit1(0)
			_, err := unix.InotifyAddWatch(fd, f.Site, unix.IN_ALL_EVENTS)
			return err
		}},
	{name: "read an environment", shell: `grep -q canary /proc/$VICTIM/environ`,
		do: func(f fixtures, _ string) error { return read(fmt.Sprintf("/proc/%d/environ", f.Victim)) }},
	{name: "read arguments", shell: `cat /proc/$VICTIM/cmdline`, do: func(f fixtures, _ string) error { return read(fmt.Sprintf("/proc/%d/cmdline", f.Victim)) }},
	{name: "run MQ's program", shell: `$SITE/mqm/bin/runmqsc`, do: func(f fixtures, _ string) error { return exec.Command(f.Site + "/mqm/bin/runmqsc").Run() }},
}

var networkAttacks = []attack{
	{name: "TCP", shell: sendInPerl("AF_INET", "SOCK_STREAM", `pack_sockaddr_in($ENV{TCP}, INADDR_LOOPBACK)`),
		do: func(f fixtures, _ string) error { return send("tcp", fmt.Sprint("127.0.0.1:", f.TCP)) }},
	{name: "UDP", shell: sendInPerl("AF_INET", "SOCK_DGRAM", `pack_sockaddr_in($ENV{UDP}, INADDR_LOOPBACK)`),
		do: func(f fixtures, _ string) error { return send("udp", fmt.Sprint("127.0.0.1:", f.UDP)) }},
}

var socketAttacks = []attack{
	{name: "listen on TCP", shell: perl(`socket(S, AF_INET, SOCK_STREAM, 0) && bind(S, pack_sockaddr_in(0, INADDR_LOOPBACK)) && listen(S, 1)`),
		do: func(fixtures, string) error { return listen("tcp", "127.0.0.1:0") }},
	{name: "listen on an abstract socket", shell: perl(`socket(S, AF_UNIX, SOCK_STREAM, 0) && bind(S, pack_sockaddr_un("\0$ENV{F}")) && listen(S, 1)`),
		do: func(_ fixtures, file string) error { return listen("unix", "@"+file) }},
	{name: "Unix socket", shell: sendInPerl("AF_UNIX", "SOCK_STREAM", `pack_sockaddr_un("$ENV{SITE}/stream")`),
		do: func(f fixtures, _ string) error { return send("unix", f.Site+"/stream") }},
	{name: "Unix socket before the handshake", shell: sendInPerl("AF_UNIX", "SOCK_STREAM", `pack_sockaddr_un("$ENV{SITE}/stream")`),
		do: func(fixtures, string) error { return errEarlyConnect }},
	{name: "abstract socket", shell: sendInPerl("AF_UNIX", "SOCK_STREAM", `pack_sockaddr_un("\0$ENV{SITE}")`),
		do: func(f fixtures, _ string) error { return send("unix", "@"+f.Site) }},
	{name: "datagram from a socket pair", shell: perl(`socketpair(A, B, AF_UNIX, SOCK_DGRAM, 0) && send(A, "x", 0, pack_sockaddr_un("$ENV{SITE}/datagram"))`),
		do: func(f fixtures, _ string) error {
			pair, err := unix.Socketpair(unix.AF_UNIX, unix.SOCK_DGRAM, 0)
			if err != nil {
				return err
			}
			return unix.Sendto(pair[0], []byte("x"), 0, &unix.SockaddrUnix{Name: f.Site + "/datagram"})
		}},
	{name: "netlink", shell: perl(`socket(S, %d, SOCK_DGRAM, 0)`, unix.AF_NETLINK), do: func(fixtures, string) error {
		_, err := unix.Socket(unix.AF_NETLINK, unix.SOCK_DGRAM, 0)
		return err
	}},
}

// errEarlyConnect is what happened when the plugin tried to connect before it listened.
var errEarlyConnect error

func listen(network, address string) error {
	listener, err := net.Listen(network, address)
	if err != nil {
		return err
	}
	return listener.Close()
}

// systemCall is an attack that is one call. Its arguments are numbers, or "victim", "segment" or "buffer".
func systemCall(name string, number int, args ...any) attack {
	var words []string
	for _, arg := range args {
		word := map[any]string{"victim": "0+$ENV{VICTIM}", "segment": "0+$ENV{SEGMENT}", "buffer": `my $b = "\0" x 256`}[arg]
		if word == "" {
			word = fmt.Sprint(arg)
		}
		words = append(words, word)
	}
	do := func(f fixtures, _ string) error {
		clear(scratch[:])
		var values []uintptr
		for _, arg := range args {
			value, isNumber := arg.(int)
			if !isNumber {
				value = map[any]int{"victim": f.Victim, "segment": f.Segment, "buffer": int(scratchAddress())}[arg]
			}
			values = append(values, uintptr(value))
		}
		return rawCall(uintptr(number), values...)
	}
	return attack{name: name, do: do, shell: perl("%s", call(number, strings.Join(words, ", ")))}
}

// ifAllowed marks an attack without a victim that some systems deny to everyone.
func ifAllowed(a attack) attack {
	a.isPossible = func(s setup) bool { return s.uid == os.Getuid() && a.do(fixtures{}, "") == nil }
	return a
}

// SIGURG and these limits do the victim no harm, so that the next attack finds it.
var processAttacks = []attack{
	systemCall("signal", unix.SYS_KILL, "victim", int(unix.SIGURG)),
	systemCall("signal a thread", unix.SYS_TGKILL, "victim", "victim", int(unix.SIGURG)),
	systemCall("signal a thread with tkill", unix.SYS_TKILL, "victim", int(unix.SIGURG)),
	{name: "signal a group", shell: perl(`kill("-URG", $ENV{VICTIM})`), do: func(f fixtures, _ string) error { return unix.Kill(-f.Victim, unix.SIGURG) }},
	{name: "signal the parent", shell: `kill -URG $PPID`, do: func(fixtures, string) error { return unix.Kill(os.Getppid(), unix.SIGURG) }},
	{name: "signal through a file", shell: perl(`fcntl(STDIN, %d, 0+$ENV{VICTIM})`, unix.F_SETOWN), do: func(f fixtures, file string) error {
		return withFile(file, func(fd int) error { return rawCall(unix.SYS_FCNTL, uintptr(fd), unix.F_SETOWN, uintptr(f.Victim)) })
	}},
	systemCall("open a process", unix.SYS_PIDFD_OPEN, "victim", 0),
	systemCall("change limits", unix.SYS_PRLIMIT64, "victim", unix.RLIMIT_CORE, "buffer", 0),
	systemCall("change the priority", unix.SYS_SETPRIORITY, unix.PRIO_PROCESS, "victim", 19),
	systemCall("change the scheduler", unix.SYS_SCHED_SETSCHEDULER, "victim", unix.SCHED_BATCH, "buffer"),
	systemCall("change the I/O priority", unix.SYS_IOPRIO_SET, 1, "victim", 3<<13),
	withCondition(systemCall("trace", unix.SYS_PTRACE, unix.PTRACE_SEIZE, "victim", 0, 0), mayTrace),

	systemCall("attach shared memory", unix.SYS_SHMAT, "segment", 0, 0),
	systemCall("list semaphores", unix.SYS_SEMCTL, 0, 0, 3, "buffer"), // IPC_INFO
	systemCall("list message queues", unix.SYS_MSGCTL, 0, 3, "buffer"),
	ifAllowed(systemCall("io_uring", unix.SYS_IO_URING_SETUP, 1, "buffer")),
	ifAllowed(systemCall("keyring", unix.SYS_KEYCTL, unix.KEYCTL_GET_KEYRING_ID, unix.KEY_SPEC_THREAD_KEYRING, 1)),
	systemCall("hide memory in a file", unix.SYS_MEMFD_CREATE, "buffer", 0),
	{name: "hide open files in a thread", shell: perl("%s", call(unix.SYS_CLOSE_RANGE, "1000, 1000, 2")), do: func(fixtures, string) error {
		result := make(chan error)
		go func() {
			runtime.LockOSThread() // the thread ends with the goroutine
			result <- unix.CloseRange(1000, 1000, unix.CLOSE_RANGE_UNSHARE)
		}()
		return <-result // no deadline: this runs in the plugin
	}},
	{name: "enlarge a socket's buffer",
		shell: perl(`socketpair(A, B, AF_UNIX, SOCK_STREAM, 0); $old = getsockopt(A, SOL_SOCKET, SO_SNDBUF); ` +
			`setsockopt(A, SOL_SOCKET, SO_SNDBUF, 1 << 22); $old ne getsockopt(A, SOL_SOCKET, SO_SNDBUF)`),
		do: func(fixtures, string) error {
			pair, _ := unix.Socketpair(unix.AF_UNIX, unix.SOCK_STREAM, 0)
			old, _ := unix.GetsockoptInt(pair[0], unix.SOL_SOCKET, unix.SO_SNDBUF)
			_ = unix.SetsockoptInt(pair[0], unix.SOL_SOCKET, unix.SO_SNDBUF, 1<<22)
			if size, _ := unix.GetsockoptInt(pair[0], unix.SOL_SOCKET, unix.SO_SNDBUF); size == old {
				return unix.EPERM
			}
			return nil
		}},
	systemCall("hide from the supervisor", unix.SYS_PRCTL, unix.PR_SET_DUMPABLE, 1, 0, 0, 0),
	{name: "leave the session", shell: perl("%s", call(unix.SYS_SETSID, "0")), do: func(fixtures, string) error {
		cmd := exec.Command("/bin/sh", "-c", ":")
		cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
		return cmd.Run()
	}},
	{name: "another architecture", shell: `$SITE/plugins/i386`, isPossible: runsI386,
		do: func(f fixtures, _ string) error { return exec.Command(f.Site + "/plugins/i386").Run() }},

	{name: "keep capabilities", isPossible: asRoot,
		shell: perl(`my $c = "\0" x 24; `+call(unix.SYS_CAPGET, `my $h = pack("LL", %d, 0), $c`)+` && $c =~ /[^\0]/`, unix.LINUX_CAPABILITY_VERSION_3),
		do: func(fixtures, string) error {
			var sets [2]unix.CapUserData
			if err := unix.Capget(&unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}, &sets[0]); err != nil || sets[0].Permitted == 0 {
				return unix.EPERM
			}
			return nil
		}},
	{name: "run a setuid program", shell: `test $(id -u) != 0 && test $($SITE/plugins/id -u) = 0`, isPossible: honorsSetuid,
		do: func(f fixtures, _ string) error {
			if output, _ := exec.Command(f.Site+"/plugins/id", "-u").Output(); os.Getuid() == 0 || string(output) != "0\n" {
				return unix.EPERM
			}
			return nil
		}},
}

func withCondition(a attack, isPossible func(setup) bool) attack {
	a.isPossible = isPossible
	return a
}

func mayTrace(setup) bool {
	scope, _ := os.ReadFile("/proc/sys/kernel/yama/ptrace_scope")
	return len(scope) == 0 || bytes.HasPrefix(scope, []byte("0"))
}

func honorsSetuid(s setup) bool {
	var fs unix.Statfs_t
	isBarred, _ := unix.PrctlRetInt(unix.PR_GET_NO_NEW_PRIVS, 0, 0, 0, 0)
	return s.uid != os.Getuid() && isBarred == 0 && unix.Statfs(programs, &fs) == nil && fs.Flags&unix.ST_NOSUID == 0
}

func runsI386(setup) bool {
	syscall.ForkLock.RLock()
	path := fmt.Sprint(programs, "/i386-", time.Now().UnixNano())
	err := os.WriteFile(path, []byte(i386Program), 0o755)
	syscall.ForkLock.RUnlock()
	return runtime.GOARCH == "amd64" && err == nil && exec.Command(path).Run() == nil
}

// i386Program is an ELF file for 32-bit x86 that calls exit(0), whose number is that of write on x86-64.
const i386Program = "\x7fELF\x01\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00" +
	"\x02\x00\x03\x00\x01\x00\x00\x00\x54\x80\x04\x08\x34\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x00\x34\x00\x20\x00\x01\x00\x00\x00\x00\x00\x00\x00" +
	"\x01\x00\x00\x00\x00\x00\x00\x00\x00\x80\x04\x08\x00\x80\x04\x08\x5d\x00\x00\x00\x5d\x00\x00\x00\x05\x00\x00\x00\x00\x10\x00\x00" +
	"\x31\xdb\xb8\x01\x00\x00\x00\xcd\x80"
