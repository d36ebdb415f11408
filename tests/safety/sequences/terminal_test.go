package sequences

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/internal/shell"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// host is one installation of mqhk. Its directory holds estate and mqhk.d, which the hosts
// of a failover pair share, and its own state directory.
type host struct{ dir, state string }

// failer is a *testing.T or a *rapid.T.
type failer interface {
	Fatalf(format string, args ...any)
}

// terminal runs commands and edits files in a directory, and prints them after a failure.
type terminal struct {
	t      failer
	root   string
	trace  []string // the shell commands so far, relative to root
	replay string   // the test flags that play the sequence again
}

// setUp replaces the directory with the one that create makes. Only the first call for a
// directory runs create. Directories share no copy, because ledgers record paths.
func (s *terminal) setUp(t *testing.T, create func()) {
	s.check(os.RemoveAll(s.root))
	testrun.Fixture(t, s.root, s.root, func() {
		create()
		s.check(os.WriteFile(s.path("setup.sh"), []byte(strings.Join(s.trace, "\n")), 0o600))
	})
	setup, err := os.ReadFile(s.path("setup.sh"))
	s.check(err)
	s.trace = []string{string(setup)}
}

// result is the outcome of one command line.
type result struct {
	status         int
	stdout, stderr string
}

func (r result) ok() bool { return r.status == 0 }

func execute(args []string, stdout, stderr io.Writer) int {
	return mqhktest.Execute(args, nil, stdout, stderr)
}

func (s *terminal) run(args ...string) result {
	var stdout, stderr bytes.Buffer
	r := result{execute(args, &stdout, &stderr), stdout.String(), stderr.String()}
	line := commandLine(args)
	if !r.ok() {
		line += fmt.Sprintf("  # exit %d: %.400s", r.status, strings.Join(strings.Fields(r.stderr), " "))
	}
	s.trace = append(s.trace, line)
	// Whatever the operator does, only a bug in mqhk makes the guard and the second opinion disagree.
	if text := strings.Join(strings.Fields(r.stdout), " "); strings.Contains(text, "The second opinion refuses") {
		s.fail("the second opinion has refused a delete:\n%s", r.stdout)
	}
	return r
}

func commandLine(args []string) string {
	line, _ := shell.Line(args...) // all arguments are printable
	return "mqhk " + line
}

func (s *terminal) flags(h host) []string {
	return []string{"--config", s.path(h.dir, "mqhk.d"), "--state", s.path(h.dir, h.state)}
}

func (s *terminal) mqhk(h host, args ...string) result { return s.run(append(s.flags(h), args...)...) }

func (s *terminal) sim(h host, args ...string) result {
	return s.run(append([]string{"sim", "--estate", s.path(h.dir, "estate")}, args...)...)
}

func (s *terminal) path(names ...string) string {
	return filepath.Join(s.root, filepath.Join(names...))
}

func (s *terminal) write(name, text string) {
	s.trace = append(s.trace, fmt.Sprintf("mkdir -p %s; printf '%s\\n' >%s", filepath.Dir(name), strings.ReplaceAll(text, "\n", `\n`), name))
	s.check(os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	s.check(os.WriteFile(s.path(name), []byte(text+"\n"), 0o600))
}

func (s *terminal) mkdir(name string) {
	s.trace = append(s.trace, "mkdir -p -m 700 "+name)
	s.check(os.MkdirAll(s.path(name), 0o700))
}

func (s *terminal) remove(name string) {
	s.trace = append(s.trace, "rm -rf "+name)
	s.check(os.RemoveAll(s.path(name)))
}

func (s *terminal) rename(from, to string) {
	s.trace = append(s.trace, "mv "+from+" "+to)
	s.check(os.Rename(s.path(from), s.path(to)))
}

// copyDir replaces the directory to with a copy of from.
func (s *terminal) copyDir(from, to string) {
	s.remove(to)
	s.trace = append(s.trace, "cp -a "+from+" "+to)
	s.check(os.CopyFS(s.path(to), os.DirFS(s.path(from))))
}

func (s *terminal) must(r result) result {
	if !r.ok() {
		s.fail("the last command failed:\n%s%s", r.stdout, r.stderr)
	}
	return r
}

func (s *terminal) decode(r result, value any) { s.check(json.Unmarshal([]byte(r.stdout), value)) }

func (s *terminal) check(err error) {
	if err != nil {
		s.fail("%v", err)
	}
}

// script returns the shell commands that repeat the sequence in an empty directory.
func (s *terminal) script() string {
	return strings.ReplaceAll(strings.Join(s.trace, "\n"), s.root+string(filepath.Separator), "")
}

func (s *terminal) fail(format string, args ...any) {
	s.t.Fatalf("%s\n\nFAILED: %s\n%s", s.script(), fmt.Sprintf(format, args...), s.replay)
}
