// Command prog is the program of package relay. It avoids package net, which would link it
// dynamically and double the time that it takes to start.
package main

import (
	"os"
	"strings"
	"syscall"
)

func main() {
	self, err := os.Executable()
	check(err)
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_SEQPACKET, 0)
	check(err)
	check(syscall.Connect(fd, &syscall.SockaddrUnix{Name: self + ".sock"}))
	check(syscall.Sendmsg(fd, []byte(strings.Join(os.Args, "\x00")), syscall.UnixRights(0, 1, 2), nil, 0))
	status := []byte{0}
	_, err = os.NewFile(uintptr(fd), "relay").Read(status)
	check(err)
	os.Exit(int(status[0]))
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}
