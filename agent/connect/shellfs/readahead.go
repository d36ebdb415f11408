package shellfs

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
)

const (
	// maxAheadAge is how long an output that was read ahead waits for its call.
	maxAheadAge = 5 * time.Second
	// maxAheadBytes limits the outputs that may never be asked for, because no budget counts them.
	maxAheadBytes = 64 << 10
)

// JoiningShell is a [Shell] for a host on which each command is slow to start.
type JoiningShell struct {
	Shell

	mu        sync.Mutex
	outputs   map[string][]byte // of the latest joined call, by command, until they are asked for
	readAt    time.Time
	hasFailed bool // nothing more is joined
}

// ReadAhead implements [connect.Host.ReadAhead]. It keeps only the outputs of commands that succeed.
// Any other command runs again when it is called, so each error belongs to its own call.
func (s *JoiningShell) ReadAhead(ctx context.Context, calls func(connect.FileSystem, connect.Executor)) {
	var planned commandList
	calls(New(&planned), &planned)
	s.mu.Lock()
	hasFailed := s.hasFailed
	s.mu.Unlock()
	if hasFailed || len(planned) < 2 {
		return
	}
	outputs, err := s.runJoined(ctx, planned)
	s.mu.Lock()
	defer s.mu.Unlock()
	s.outputs = outputs
	s.readAt = time.Now()
	s.hasFailed = err != nil
}

func (s *JoiningShell) runJoined(ctx context.Context, commands commandList) (map[string][]byte, error) {
	mark := rand.Text()
	var script strings.Builder
	var args []string
	for _, argv := range commands {
		for _, arg := range argv {
			args = append(args, arg)
			fmt.Fprintf(&script, `"${%d}" `, len(args))
		}
		fmt.Fprintf(&script, "; echo %s$?\n", mark)
	}
	result, err := s.Shell.Run(ctx, append([]string{"sh", "-c", script.String(), "sh"}, args...), nil)
	if err != nil {
		return nil, err
	}
	outputs := map[string][]byte{}
	rest := result.Stdout
	for i, argv := range commands {
		var output, code []byte
		output, rest, _ = bytes.Cut(rest, []byte(mark))
		code, rest, _ = bytes.Cut(rest, []byte("\n"))
		if string(code) == "0" && (i == 0 || len(output) <= maxAheadBytes) {
			outputs[commandKey(argv)] = bytes.Clone(output)
		}
	}
	return outputs, nil
}

// Run uses each output of ReadAhead once.
func (s *JoiningShell) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	key := commandKey(argv)
	s.mu.Lock()
	output, ok := s.outputs[key]
	delete(s.outputs, key)
	isRecent := time.Since(s.readAt) < maxAheadAge
	s.mu.Unlock()
	if ok && isRecent {
		return connect.ExecResult{Stdout: output}, nil
	}
	return s.Shell.Run(ctx, argv, stdin)
}

func commandKey(argv []string) string { return strings.Join(argv, "\x00") }

// commandList is a [Shell] that only notes its commands.
type commandList [][]string

var errOnlyNoted = errors.New("the command was only noted")

func (l *commandList) Run(_ context.Context, argv []string, _ io.Reader) (connect.ExecResult, error) {
	*l = append(*l, argv)
	return connect.ExecResult{}, errOnlyNoted
}

func (*commandList) Start(context.Context, []string) (io.ReadCloser, error) { return nil, errOnlyNoted }
