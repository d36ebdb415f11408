// Package relay provides a program whose commands run in the test's process. Tests give it
// to shells and SSH servers as mqhk, which takes ten times as long to start.
//
// A command gets the program's arguments and standard streams, but the working directory and
// the environment of the test. Killing the program does not stop the command.
package relay

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// Relay is a program and the server behind it. Both are set up on first use.
type Relay struct {
	// Run runs a command line and returns its exit status. It is called concurrently.
	Run func(args []string, stdin io.Reader, stdout, stderr io.Writer) int

	once sync.Once
	dir  string
	err  error
}

// Program returns the path of the program. It returns false if tests must start real
// processes; see [testrun.Shortcuts].
func (r *Relay) Program(tb testing.TB) (string, bool) {
	tb.Helper()
	if !testrun.Shortcuts() {
		return "", false
	}
	r.once.Do(func() { r.err = r.start(tb.Context()) })
	if r.err != nil && !errors.Is(r.err, errors.ErrUnsupported) {
		tb.Fatal(r.err)
	}
	return filepath.Join(r.dir, "mqhk"), r.err == nil
}

// Remove deletes the program. Call it at the end of TestMain.
func (r *Relay) Remove() { _ = os.RemoveAll(r.dir) }
