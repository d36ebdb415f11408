package testrun

import (
	"os/exec"
	"sync"
	"testing"
	"time"
)

// timeout is how long a test waits for something that should happen at once. It allows for
// a busy machine, and in the nightly run for many repetitions.
var timeout = Pick(2*time.Minute, 20*time.Minute)

// Receive returns the next value of a channel. If none arrives in time, it fails the test
// and returns the zero value. It does not end the test, so any goroutine may call it.
func Receive[T any](tb testing.TB, channel <-chan T) (value T) {
	tb.Helper()
	select {
	case value = <-channel:
	case <-time.After(timeout):
		tb.Errorf("received nothing within %v", timeout)
	}
	return value
}

// Until polls a condition until it is true, and ends the test if that takes too long. what
// describes the condition, as in "the server listens".
func Until(tb testing.TB, what string, condition func() bool) {
	tb.Helper()
	Eventually(tb, func() string {
		if condition() {
			return ""
		}
		return "still waiting until " + what
	})
}

// Eventually is like [Until] for a check that returns what is still wrong, or "".
func Eventually(tb testing.TB, check func() string) {
	tb.Helper()
	start := time.Now()
	for problem := check(); problem != ""; problem = check() {
		waited := time.Since(start)
		if waited > timeout {
			tb.Fatalf("after %v: %s", timeout, problem)
		}
		time.Sleep(time.Millisecond + waited/20)
	}
}

// Wait waits for a group of goroutines, and ends the test if that takes too long.
func Wait(tb testing.TB, group *sync.WaitGroup) {
	tb.Helper()
	ended := make(chan bool, 1)
	go func() {
		group.Wait()
		ended <- true
	}()
	if !Receive(tb, ended) {
		tb.FailNow()
	}
}

// Start starts a process and gives it a deadline, which also limits cmd.Wait and the reading
// of its output. A process that has not been waited for by then is killed, and the test
// fails. It is also killed when the test ends.
func Start(tb testing.TB, cmd *exec.Cmd) {
	tb.Helper()
	if cmd.WaitDelay == 0 {
		cmd.WaitDelay = timeout // a child of the process may keep its output open
	}
	if err := cmd.Start(); err != nil {
		tb.Fatal(err)
	}
	lifetime := 3 * timeout
	timer := time.AfterFunc(lifetime, func() {
		if cmd.Process.Kill() == nil {
			tb.Errorf("%s was still running after %v", cmd, lifetime)
		}
	})
	tb.Cleanup(func() {
		timer.Stop()
		_ = cmd.Process.Kill() // it has usually ended
	})
}
