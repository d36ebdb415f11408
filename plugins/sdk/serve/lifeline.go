package serve

import (
	"fmt"
	"io"
	"os"
	"strconv"
)

// watchLifeline calls exit when the host, the mqhk process that started this plugin,
// exits. The lifeline is a pipe whose write end the host holds open, so the plugin reads
// EOF when the host exits. A pipe is needed because kill -9 of the host sends no signal
// to its children (go-plugin issue 10). spec is the value of [EnvLifeline]; if it is
// empty, watchLifeline does nothing.
func watchLifeline(spec string, exit func(code int)) error {
	pipe, err := openLifeline(spec)
	if pipe == nil || err != nil {
		return err
	}
	go func() {
		// The host never writes, so the read returns only when the host exits.
		_, _ = io.Copy(io.Discard, pipe)
		exit(1)
	}()
	return nil
}

// openLifeline opens the pipe that spec names: "stdin" or a file descriptor number. It
// returns nil if spec is empty.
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
