//go:build !linux || !(amd64 || arm64 || ppc64le || s390x)

package sandbox

import (
	"io"
	"net"
	"runtime"
)

// Check returns an [*UnavailableError], because this system cannot confine a program.
func Check() error {
	return &UnavailableError{"mqhk has no sandbox for " + runtime.GOOS + "/" + runtime.GOARCH}
}

// Dial connects a program to the [Box.Channel] at path.
func Dial(path string) (io.ReadWriteCloser, error) {
	return net.DialUnix("unix", nil, &net.UnixAddr{Name: path})
}

func (b *Box) startSupervisor() error { return Check() }

func (b *Box) waitForSupervisor() error { return Check() }
