package commands

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

const terminalColumns = 80

// terminalTest runs mqhk on a simulated queue manager that has a store.
type terminalTest struct {
	*testing.T
	dir string
}

func newTerminalTest(t *testing.T) terminalTest {
	t.Helper()
	testrun.Integration(t)
	t.Parallel()
	tt := terminalTest{t, t.TempDir()}
	tt.onPipe("sim init QM1 --platform multiplatforms --pages 64 --primaries 10 --no-sync --configure")
	tt.check(os.WriteFile(filepath.Join(tt.dir, "mqhk.d", "store.hcl"),
		[]byte("store \"vault\" {\n kind = \"directory\"\n path = \"../vault\"\n same_filesystem = true\n}\n"), 0o600))
	tt.onPipe("sim workload QM1 office")
	tt.onPipe("sim advance 3h")
	return tt
}

func (tt terminalTest) check(err error) {
	tt.Helper()
	if err != nil {
		tt.Fatal(err)
	}
}

func (tt terminalTest) command(line, term string) *exec.Cmd {
	self, err := os.Executable()
	tt.check(err)
	cmd := exec.Command(self, append(strings.Fields(line), "--state", "state")...)
	cmd.Dir, cmd.Env = tt.dir, append(os.Environ(), harness.EnvRunAsMqhk+"=1", "TERM="+term, "NO_COLOR=")
	return cmd
}

// onPipe runs a command, and checks that it succeeds and writes no control sequences.
func (tt terminalTest) onPipe(line string) {
	tt.Helper()
	if out, err := tt.command(line, "xterm").CombinedOutput(); err != nil || bytes.ContainsAny(out, "\x1b\r") {
		tt.Fatalf("mqhk %s: %v\n%q", line, err, out)
	}
}

// onTerminal runs a command on a pseudo-terminal and returns its exit status and output.
// If interrupt is set, it types Ctrl-C when the first bar appears, or a wait for the next check.
func (tt terminalTest) onTerminal(line, term string, interrupt bool) (int, string) {
	tt.Helper()
	fd, err := unix.Open("/dev/ptmx", unix.O_RDWR|unix.O_NOCTTY|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		tt.Skip("no pseudo-terminals here: ", err)
	}
	keyboard := os.NewFile(uintptr(fd), "ptmx")
	defer keyboard.Close()
	tt.check(unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0))
	tt.check(unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: terminalColumns}))
	number, err := unix.IoctlGetUint32(fd, unix.TIOCGPTN)
	tt.check(err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	tt.check(err)
	cmd := tt.command(line, term)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = tty, tty, tty
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	testrun.Start(tt.T, cmd)
	tt.check(tty.Close())
	tt.check(keyboard.SetReadDeadline(time.Now().Add(2 * time.Minute)))
	var out []byte
	for buffer := make([]byte, 4096); err == nil; {
		var n int
		n, err = keyboard.Read(buffer) // fails once the command has exited
		if out = append(out, buffer[:n]...); interrupt && (bytes.Contains(out, []byte("ETA")) || bytes.Contains(out, []byte(", check in"))) {
			interrupt = false
			keyboard.WriteString("\x03")
		}
	}
	if os.IsTimeout(err) {
		cmd.Process.Kill()
	}
	_ = cmd.Wait()
	return cmd.ProcessState.ExitCode(), string(out)
}

var terminalToken = lazyregexp.New(`(?s)\x1b\[(\d*)[\d;]*([AJm])|.`)

// screen returns the text that remains on a terminal after output, without colour.
func screen(output string) string {
	lines, row, column := [][]rune{nil}, 0, 0
	for _, token := range terminalToken.FindAllStringSubmatch(output, -1) {
		switch {
		case token[2] == "m":
		case token[2] == "A":
			n, _ := strconv.Atoi(token[1])
			row = max(row-n, 0)
		case token[2] == "J":
			lines = append(lines[:row], lines[row][:min(column, len(lines[row]))])
		case token[0] == "\r":
			column = 0
		case token[0] == "\n":
			if row++; row == len(lines) {
				lines = append(lines, nil)
			}
		default:
			for len(lines[row]) <= column {
				lines[row] = append(lines[row], ' ')
			}
			lines[row][column] = []rune(token[0])[0]
			column++
		}
	}
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(string(line) + "\n")
	}
	return b.String()
}

// expectBar runs a command on a terminal. It checks that a bar with the label was drawn,
// and that the final screen has no trace of it but matches wantScreen.
func (tt terminalTest) expectBar(line, label string, interrupt bool, wantStatus int, wantScreen string) {
	tt.Helper()
	status, out := tt.onTerminal(line, "xterm", interrupt)
	if status != wantStatus || !regexp.MustCompile(label+` +\[[-=>]+\] .* / .* ETA `).MatchString(out) {
		tt.Errorf("mqhk %s: exit status %d, want %d and a bar %q:\n%q", line, status, wantStatus, label, out)
	}
	if text := screen(out); strings.Contains(text, " ETA ") || !regexp.MustCompile("(?m)"+wantScreen).MatchString(text) {
		tt.Errorf("mqhk %s: want %q and no bar on the screen:\n%s", line, wantScreen, text)
	}
}

func TestProgressBars(t *testing.T) {
	testrun.Integration(t)
	tt := newTerminalTest(t)
	harness.WriteFile(t, filepath.Join(tt.dir, "mqhk.d", "policy.hcl"), harness.ZeroWindow)
	tt.onPipe("run --policy fast-startup")
	tt.expectBar("run --policy fast-startup --apply --log-level info", "archiving QM1", false, 0, `^\d\d:\d\d:\d\d INF plan executed `)
	tt.expectBar("archive verify", "verifying", false, 0, `\ASTORE .*\n.* verified$`)
	tt.expectBar("archive restore QM1 S0000001.LOG..S0000003.LOG", "restoring QM1", false, 0, `\Adone +S0000001.LOG..S0000003.LOG \(3 segments\)`)
	tt.expectBar("sim advance 3h --log-level debug", "simulating", false, 0, `(^\d\d:\d\d:\d\d DBG clock advanced .*\n){3}Simulated time`)
	tt.onPipe("archive restore QM1 S0000004.LOG")
	tt.onPipe("archive verify")
	tt.onPipe("run --policy fast-startup --apply")

	if _, out := tt.onTerminal("archive verify", "dumb", false); strings.Contains(out, "\x1b") || !strings.Contains(out, "verified") {
		t.Errorf("TERM=dumb: %q", out)
	}
	if _, out := tt.onTerminal("archive verify --log-format json", "xterm", false); strings.Contains(out, " ETA ") || !strings.Contains(out, "\x1b[32mverified") {
		t.Errorf("--log-format json: want colour but no bar: %q", out)
	}
}

func TestProgressBarsEndAfterFailureAndInterrupt(t *testing.T) {
	testrun.Integration(t)
	tt := newTerminalTest(t)
	harness.WriteFile(t, filepath.Join(tt.dir, "mqhk.d", "policy.hcl"), harness.WithoutImages("fast-startup"))
	tt.onPipe("run --policy fast-startup")
	tt.onPipe("run --policy fast-startup --apply")
	tt.onPipe("sim advance 2h")
	// A directory in place of the store's lock file makes every copy fail.
	lock := filepath.Join(tt.dir, "vault", "QM1.qm", "lock")
	tt.check(os.RemoveAll(lock))
	tt.check(os.Mkdir(lock, 0o700))
	tt.expectBar("run --policy fast-startup --apply --log-level info", "archiving QM1", false, harness.ExitFailed,
		`\A\S+ WRN action .*outcome=failed .*\n(\S+ WRN actions? .*skipped.*\n){1,2}\S+ INF plan executed`)
	tt.expectBar("sim advance 10000h", "simulating", true, harness.ExitInterrupted, `\A(\^C)?mqhk: interrupted$`)
}

// A structure backup goes on after its command has been accepted. The terminal says so meanwhile.
func TestWaitIsShown(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	tt := terminalTest{t, t.TempDir()}
	server := servetest.Start(t, servetest.NewEstate(t))
	harness.WriteFile(t, filepath.Join(tt.dir, "mqhk.d", "site.hcl"), fmt.Sprintf(`sharing_group "QSG1" {
  members              = ["QM01", "QM02", "QMBK"]
  backup_queue_manager = "QMBK"
  zone                 = "Europe/Berlin"
  connection "mqweb" {
    url      = %q
    user     = %q
    password = file(%q)
    ca_file  = %q
  }
}
policy "backups" {
  mode = "apply"
  task "cfbackup" "structures" { targets = ["zos/QSG1"] }
}
`, server.URL, server.User, server.PasswordFile, server.CAFile))
	tt.onPipe("run --fail-on never")

	status, out := tt.onTerminal("run --apply", "xterm", true)
	want := regexp.MustCompile(`QSG1: waiting for BACKUP CFSTRUCT\(.*: \d+s \(max \w+\), check in \d+s`)
	if status != harness.ExitInterrupted || !want.MatchString(out) {
		t.Errorf("exit status %d, want an interrupt after %q:\n%q", status, want, out)
	}
	if text := screen(out); strings.Contains(text, ", check in") {
		t.Errorf("the wait is still on the screen:\n%s", text)
	}
}
