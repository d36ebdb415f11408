package relay

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

func (r *Relay) start(ctx context.Context) error {
	dir, err := os.MkdirTemp("", "relay")
	if err != nil {
		return err
	}
	r.dir = dir
	program := filepath.Join(r.dir, "mqhk")
	build := exec.CommandContext(ctx, "go", "build", "-buildvcs=false", "-ldflags=-w", "-o", program, "github.com/mqhk/mqhk/internal/testutil/relay/prog")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("building the relay: %w: %s", err, out)
	}
	listener, err := net.ListenUnix("unixpacket", &net.UnixAddr{Name: program + ".sock"})
	if err != nil {
		return errors.ErrUnsupported // the path may be too long for a socket
	}
	go func() {
		for {
			conn, err := listener.AcceptUnix()
			if err != nil {
				return
			}
			go r.serve(conn)
		}
	}()
	return nil
}

// serve runs one command. Without an answer, the program reports an error.
func (r *Relay) serve(conn *net.UnixConn) {
	defer conn.Close()
	argv := make([]byte, 64<<10)
	control := make([]byte, syscall.CmsgSpace(3*4))
	n, controlSize, flags, _, err := conn.ReadMsgUnix(argv, control)
	if err != nil || n == 0 || flags&syscall.MSG_TRUNC != 0 {
		return
	}
	messages, _ := syscall.ParseSocketControlMessage(control[:controlSize])
	fds, _ := syscall.ParseUnixRights(&messages[0])
	stdin := os.NewFile(uintptr(fds[0]), "stdin")
	stdout := os.NewFile(uintptr(fds[1]), "stdout")
	stderr := os.NewFile(uintptr(fds[2]), "stderr")
	status := r.Run(strings.Split(string(argv[:n]), "\x00")[1:], stdin, stdout, stderr)
	if errors.Join(stdin.Close(), stdout.Close(), stderr.Close()) == nil {
		_, _ = conn.Write([]byte{byte(status)}) // fails if the program was killed
	}
}
