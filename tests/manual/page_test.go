package manual

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var (
	// exitComment matches a comment such as "# exit 3: CRITICAL" after a documented
	// command. It gives the expected exit status and a word that the output must contain.
	exitComment = lazyregexp.New(`# exit (\d+)(?:: (\S+))?`)
	// fileBlock matches an HCL code block whose first line names its file.
	fileBlock = lazyregexp.New("(?ms)^```hcl\n# (\\S+\\.hcl)\n(.*?)^```$")
	// commandBlock matches a code block of shell commands that starts with mqhk.
	commandBlock = lazyregexp.New("(?ms)^```sh\n(mqhk .*?)^```$")
)

func TestSimulatorPage(t *testing.T) {
	runner := newPageRunner(t, "guides/simulator.md")
	runner.runSteps()
	runner.match("mqhk sim mqsc QMBK 'DISPLAY CFSTATUS(APP1)'", `STATUS\(ACTIVE\)`)
}

// pageRunner runs the commands of a documentation page, in order, in an empty directory. Each
// must exit with 0, or with the status in its comment on the page. Its test must not be
// parallel; see [harness.Enter].
type pageRunner struct {
	t      *testing.T
	page   string
	binDir string // is put first in PATH and contains mqhk
	dir    string // working directory of the commands
	// rewrite adapts a command or file from the page to this machine.
	rewrite func(string) string
	// beforeCommand maps a command line of the page to a function that is called before that
	// command runs.
	beforeCommand map[string]func()
}

func newPageRunner(t *testing.T, name string) *pageRunner {
	t.Helper()
	harness.RequireShell(t)
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", name))
	if err != nil {
		t.Fatal(err)
	}
	runner := &pageRunner{t: t, page: string(page), binDir: t.TempDir(), dir: t.TempDir(), rewrite: func(line string) string { return line }}
	// The test binary acts as mqhk; see EnvTestBuild.
	self, err := filepath.Abs(os.Args[0])
	if program, ok := harness.Relay.Program(t); ok {
		self = program
	}
	if err == nil {
		err = os.Symlink(self, filepath.Join(runner.binDir, "mqhk"))
	}
	if err != nil {
		t.Fatal(err)
	}
	return runner
}

// runAll writes the files that the page shows and runs its commands. It fails if it finds
// fewer than minCommands commands, which would mean that the patterns no longer match.
func (r *pageRunner) runAll(minCommands int) {
	r.t.Helper()
	for _, file := range fileBlock.FindAllStringSubmatch(r.page, -1) {
		name, content := file[1], file[2]
		path := filepath.Join(r.dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			r.t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(r.rewrite(content)), 0o600); err != nil {
			r.t.Fatal(err)
		}
	}
	count := 0
	for _, block := range commandBlock.FindAllStringSubmatch(r.page, -1) {
		for line := range strings.Lines(block[1]) {
			count++
			r.run(line)
		}
	}
	if count < minCommands {
		r.t.Errorf("found %d commands on the page, want at least %d", count, minCommands)
	}
}

// run runs one command line of the page and checks its exit status and output; see
// exitComment. It returns the output.
func (r *pageRunner) run(line string) string {
	r.t.Helper()
	if hook := r.beforeCommand[strings.TrimSpace(line)]; hook != nil {
		hook()
	}
	wantStatus, wantWord := 0, ""
	if match := exitComment.FindStringSubmatch(line); match != nil {
		wantStatus, _ = strconv.Atoi(match[1]) // the pattern matches only digits
		wantWord = strings.Trim(match[2], ",")
	}
	cmd := exec.Command("sh", "-c", r.rewrite(line))
	cmd.Dir = r.dir
	cmd.Env = append(os.Environ(), harness.EnvTestBuild+"=1", "PATH="+r.binDir+":"+os.Getenv("PATH"), "XDG_CONFIG_HOME="+r.dir, "XDG_STATE_HOME="+r.dir)
	defer harness.Enter(r.t, cmd.Dir, cmd.Env)() // for Relay
	out, err := cmd.CombinedOutput()
	if got := cmd.ProcessState.ExitCode(); got != wantStatus || !strings.Contains(string(out), wantWord) {
		r.t.Fatalf("%sexit %d (%v), the page says %d:\n%s", line, got, err, wantStatus, out)
	}
	return string(out)
}

// uncomment removes the "#" from the lines of a file that a block of the page shows.
func (r *pageRunner) uncomment(file, block string) {
	r.t.Helper()
	lines := strings.Split(r.run("cat "+file), "\n")
	at := 0
	for want := range strings.SplitSeq(strings.TrimSuffix(block, "\n"), "\n") {
		i := slices.IndexFunc(lines[at:], func(line string) bool { return strings.Replace(line, "# ", "", 1) == want })
		if i < 0 {
			r.t.Fatalf("%s of mqhk init lacks the page's line %q", file, want)
		}
		lines[at+i] = want
		at += i + 1
	}
	r.writeStepFile(file, strings.Join(lines, "\n"))
}
