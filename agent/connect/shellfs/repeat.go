package shellfs

import (
	"bytes"
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/mqhk/mqhk/agent/connect"
)

// repetition is the state of one call of [JoiningShell.Repeat].
type repetition struct {
	mu      sync.Mutex
	results []joinedResult // of the previous repetition's commands, until they are asked for
	readAt  time.Time
	asked   []command
}

type repetitionKey struct{}

func repetitionOf(ctx context.Context) *repetition {
	r, _ := ctx.Value(repetitionKey{}).(*repetition)
	return r
}

// Repeat implements [connect.Host.Repeat].
func (s *JoiningShell) Repeat(ctx context.Context, timeout time.Duration, calls func(context.Context) error) error {
	s.mu.Lock()
	expected := s.repeated
	hasFailed := s.hasFailed
	s.mu.Unlock()

	r := &repetition{}
	if !hasFailed && len(expected) > 1 {
		joinedCtx, cancel := context.WithTimeout(connect.ExpectList(ctx), timeout)
		results, err := s.runJoined(joinedCtx, expected)
		cancel()
		r.results = results
		r.readAt = time.Now()
		hasFailed = err != nil
	}
	err := calls(context.WithValue(ctx, repetitionKey{}, r))

	s.mu.Lock()
	defer s.mu.Unlock()
	s.hasFailed = s.hasFailed || hasFailed
	s.repeated = nil
	if err == nil {
		s.repeated = r.asked
	}
	return err
}

// run notes a command for the next repetition. It sends the command unless its result is here.
func (r *repetition) run(ctx context.Context, shell Shell, argv []string, stdin io.Reader) (connect.ExecResult, error) {
	if _, isSecret := stdin.(connect.SecretInput); isSecret { // ps shows the input of a joined command
		return shell.Run(ctx, argv, stdin)
	}
	c := command{argv: argv}
	if stdin != nil {
		input, err := io.ReadAll(stdin)
		if err != nil {
			return connect.ExecResult{}, connect.NotSent(err)
		}
		c.input = string(input)
		stdin = bytes.NewReader(input)
	}
	result, ok := r.take(c)
	if !ok {
		return shell.Run(ctx, argv, stdin)
	}
	stdout, err := connect.ReadAll(ctx, bytes.NewReader(result.Stdout)) // each call has its own limits
	result.Stdout = stdout
	return result, err
}

func (r *repetition) take(c command) (connect.ExecResult, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.asked = append(r.asked, c)
	i := slices.IndexFunc(r.results, func(result joinedResult) bool { return result.command.equal(c) })
	if i < 0 || time.Since(r.readAt) >= maxAheadAge {
		return connect.ExecResult{}, false
	}
	result := r.results[i].ExecResult
	r.results = r.results[i+1:] // no result is older than that of an earlier call
	return result, true
}
