package harness

import (
	"bytes"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

var pauseTimeout = testrun.Pick(5*time.Minute, 20*time.Minute)

// pausedCommand is a command that waits while it writes a line of its log.
type pausedCommand struct {
	pattern *regexp.Regexp
	wait    func() // blocks until the command is resumed
	finish  func() // resumes the command, and waits for its end
	status  int
	stdout  bytes.Buffer

	mu     sync.Mutex
	stderr bytes.Buffer
}

func (c *pausedCommand) Write(line []byte) (int, error) {
	if c.pattern.Match(line) {
		c.wait()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.stderr.Write(line)
}

// pauser holds the paused command of the running script.
type pauser struct{ command *pausedCommand }

// cmdPause implements the script command "pause PATTERN mqhk ARG...", which runs a command until
// a line of its debug log matches. The script goes on, and must not change its directory before
// "resume". An apply may have locked a simulated estate, but not a "machine".
func (p *pauser) cmdPause(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) < 3 || args[1] != "mqhk" {
		ts.Fatalf("usage: pause PATTERN mqhk ARG...")
	}
	pattern, err := regexp.Compile(args[0])
	ts.Check(err)
	paused := make(chan struct{})
	resumed := make(chan struct{})
	ended := make(chan struct{})
	leave := enterScript(ts)
	c := &pausedCommand{pattern: pattern, status: -1}
	c.wait = sync.OnceFunc(func() {
		close(paused)
		awaitClose(resumed)
	})
	c.finish = sync.OnceFunc(func() {
		close(resumed)
		awaitClose(ended)
		leave()
	})
	p.command = c
	ts.Defer(c.finish)
	go func() {
		defer close(ended)
		c.status = Execute(append([]string{"--log-level=debug"}, args[2:]...), &c.stdout, c)
	}()
	select {
	case <-paused:
	case <-ended:
		ts.Fatalf("the command ended without such a line:\n%s%s", &c.stderr, &c.stdout)
	case <-time.After(pauseTimeout):
		ts.Fatalf("no such line within %s", pauseTimeout)
	}
}

// cmdResume implements the script command "resume STATUS", which lets the paused command end and
// checks its exit status.
func (p *pauser) cmdResume(ts *testscript.TestScript, neg bool, args []string) {
	c := p.command
	if neg || len(args) != 1 || c == nil {
		ts.Fatalf("usage: resume STATUS, after pause")
		return
	}
	p.command = nil
	c.finish()
	_, err := c.stdout.WriteTo(ts.Stdout())
	ts.Check(err)
	_, err = c.stderr.WriteTo(ts.Stderr())
	ts.Check(err)
	if strconv.Itoa(c.status) != args[0] {
		ts.Fatalf("exit status %d, want %s", c.status, args[0])
	}
}

func awaitClose(c <-chan struct{}) {
	select {
	case <-c:
	case <-time.After(pauseTimeout):
		panic("a paused command was not resumed, or did not end")
	}
}
