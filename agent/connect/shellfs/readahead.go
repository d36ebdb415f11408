package shellfs

import (
	"bytes"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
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
	// Reader, if set, runs the joined commands instead. They change nothing, which may allow a faster way.
	Reader connect.Executor

	mu        sync.Mutex
	outputs   map[string][]byte // of the latest joined call, by command, until they are asked for
	readAt    time.Time
	repeated  []command // by the latest call of Repeat
	hasFailed bool      // nothing more is joined
}

// ReadAhead implements [connect.Host.ReadAhead]. It keeps only the outputs of commands that succeed.
// Any other command runs again when it is called, so each error belongs to its own call.
func (s *JoiningShell) ReadAhead(ctx context.Context, calls func(connect.FileSystem, connect.Executor)) {
	if repetitionOf(ctx) != nil { // it joins these calls with the others
		return
	}
	var planned commandList
	calls(New(&planned), &planned)
	s.mu.Lock()
	hasFailed := s.hasFailed
	s.mu.Unlock()
	if hasFailed || len(planned) < 2 {
		return
	}
	results, err := s.runJoined(ctx, planned)
	outputs := map[string][]byte{}
	for _, result := range results {
		if result.ExitCode == 0 && (result.command.equal(planned[0]) || len(result.Stdout) <= maxAheadBytes) {
			outputs[commandKey(result.command.argv)] = bytes.Clone(result.Stdout)
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.outputs = outputs
	s.readAt = time.Now()
	s.hasFailed = err != nil
}

type command struct {
	argv  []string
	input string
}

func (c command) equal(other command) bool {
	return slices.Equal(c.argv, other.argv) && c.input == other.input
}

type joinedResult struct {
	connect.ExecResult
	command command
}

// firstShellCode is the lowest exit code that can stand for a timeout, a missing program or a signal.
const firstShellCode = 124

// runJoined runs commands in order, in one call. It returns the results of those that ended by themselves.
func (s *JoiningShell) runJoined(ctx context.Context, commands []command) ([]joinedResult, error) {
	mark := rand.Text()
	var script strings.Builder
	var args []string
	for _, c := range commands {
		if c.input != "" {
			args = append(args, c.input)
			fmt.Fprintf(&script, `printf %%s "${%d}" | `, len(args))
		}
		for _, arg := range c.argv {
			args = append(args, arg)
			fmt.Fprintf(&script, `"${%d}" `, len(args))
		}
		fmt.Fprintf(&script, "; echo %s$?; echo %[1]s >&2\n", mark)
	}
	var executor connect.Executor = s.Shell
	if s.Reader != nil {
		executor = s.Reader
	}
	joined, err := executor.Run(ctx, append([]string{"sh", "-c", script.String(), "sh"}, args...), nil)
	if err != nil {
		return nil, err
	}
	var results []joinedResult
	for _, c := range commands {
		stdout, rest, _ := bytes.Cut(joined.Stdout, []byte(mark))
		number, rest, hasCode := bytes.Cut(rest, []byte("\n"))
		joined.Stdout = rest
		stderr, rest, hasStderr := bytes.Cut(joined.Stderr, []byte(mark+"\n"))
		joined.Stderr = rest
		code, err := strconv.Atoi(string(number))
		if err == nil && hasCode && hasStderr && code < firstShellCode {
			results = append(results, joinedResult{connect.ExecResult{Stdout: stdout, Stderr: slices.Clip(stderr), ExitCode: code}, c})
		}
	}
	return results, nil
}

// Run uses each output of ReadAhead or Repeat once.
func (s *JoiningShell) Run(ctx context.Context, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if r := repetitionOf(ctx); r != nil {
		return r.run(ctx, s.Shell, argv, stdin)
	}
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
type commandList []command

var errOnlyNoted = errors.New("the command was only noted")

func (l *commandList) Run(_ context.Context, argv []string, _ io.Reader) (connect.ExecResult, error) {
	*l = append(*l, command{argv: argv})
	return connect.ExecResult{}, errOnlyNoted
}

func (*commandList) Start(context.Context, []string) (io.ReadCloser, error) { return nil, errOnlyNoted }
