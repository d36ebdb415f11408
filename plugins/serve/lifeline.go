package serve

import (
	"fmt"
	"io"
	"os"
	"strconv"
)

// watchLifeline calls exit when the host exits. A pipe is needed because kill -9 of the
// host sends no signal to its children (go-plugin issue 10). It does nothing if spec is
// empty.
func watchLifeline(spec string, exit func(code int)) error {
	pipe, err := openLifeline(spec)
	if pipe == nil || err != nil {
		return err
	}
	go func() {
		// The host never writes, so the read returns only when it exits.
		_, _ = io.Copy(io.Discard, pipe)
		exit(1)
	}()
	return nil
}

func openLifeline(spec string) (*os.File, error) {
	switch spec {
	case "":
		return nil, nil
	case "stdin":
		return os.Stdin, nil
	}
	fd, err := strconv.ParseUint(spec, 10, 31)
	if err != nil {
		return nil, fmt.Errorf("reading %s=%q: %w", EnvLifeline, spec, err)
	}
	closeOnExec(uintptr(fd))
	file := os.NewFile(uintptr(fd), "lifeline")
	if file == nil {
		return nil, fmt.Errorf("%s=%q is not a file descriptor", EnvLifeline, spec)
	}
	return file, nil
}
