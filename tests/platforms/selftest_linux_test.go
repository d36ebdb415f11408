package platforms

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"golang.org/x/sys/unix"

	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// selftestHost has the simulator's commands in bin, the queue manager PAYROLL, and FDC and
// trace files that a bundled policy would delete.
type selftestHost struct {
	*testing.T
	dir, bin, data string
	before         map[string]string
}

func newSelftestHost(t *testing.T) *selftestHost {
	testrun.Integration(t)
	t.Parallel()
	dir := t.TempDir()
	h := &selftestHost{T: t, dir: dir, bin: dir + "/bin", data: dir + "/estate/systems/SYS1/var/mqm"}
	sim := func(args ...string) { harness.Run(t, append([]string{"sim", "--estate", dir + "/estate"}, args...)...) }
	sim("init", "PAYROLL", "--platform", "multiplatforms", "--pages", "64", "--no-sync")
	sim("fault", "PAYROLL", "old-diagnostics")
	sim("control", "--", "endmqm", "-i", "PAYROLL") // or the simulator itself would write its files
	sim("commands", h.bin, "--program", harness.Program(t))
	sim("commands", dir+"/real", "--program", harness.Program(t))
	h.check(os.Mkdir(dir+"/tmp", 0o700))
	h.replace("id", `test $# = 0 || exec /usr/bin/id "$@"; echo "$(/usr/bin/id | cut -d' ' -f1-3),1414(mqm)"`)
	h.before = h.files()
	return h
}

func (h *selftestHost) check(err error) {
	if h.Helper(); err != nil {
		h.Fatal(err)
	}
}

func (h *selftestHost) files() map[string]string {
	files := harness.SnapshotDir(h.T, h.data)
	ini, err := os.ReadFile(h.data + "/mqs.ini")
	h.check(err)
	files[h.data+"/mqs.ini"] = string(ini) // its time changes
	return files
}

// replace replaces a command with a script, in which $qm is the last argument.
func (h *selftestHost) replace(name, script string) {
	head := fmt.Sprintf("#!/bin/sh\ncd '%s'; data='%s'; for qm; do :; done\n", h.dir, h.data)
	// A process that is forked meanwhile would keep the file open, and make it busy.
	write := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, filepath.Join(h.bin, name))
	write.Stdin = strings.NewReader(head + script + "\n")
	h.check(write.Run())
}

const fastStartupScenario, archiveScenario, circularScenario, crashScenario = "2", "3", "4", "5"

// only saves time: the queue managers of the other scenarios cannot be created.
func (h *selftestHost) only(scenario string) {
	h.replace("crtmqm", `case $qm in *`+scenario+`) exec real/crtmqm "$@";; esac; exit 71`)
}

func (h *selftestHost) command(args ...string) *exec.Cmd {
	self, err := os.Executable()
	h.check(err)
	cmd := exec.Command(self, append([]string{"selftest", "-o", "bundle.zip"}, args...)...)
	cmd.Dir, cmd.Env = h.dir, append(os.Environ(), harness.EnvTestBuild+"=1", "TMPDIR="+h.dir+"/tmp", "PATH="+h.bin+":"+os.Getenv("PATH"))
	return cmd
}

func (h *selftestHost) expect(cmd *exec.Cmd, status int, patterns ...string) (output string) {
	h.Helper()
	var out strings.Builder
	if cmd.Stderr = &out; cmd.Stdout == nil {
		cmd.Stdout = &out
	}
	if err := cmd.Run(); cmd.ProcessState.ExitCode() != status {
		h.Fatalf("got %v, want exit status %d:\n%s", err, status, &out)
	}
	for _, pattern := range patterns {
		if !regexp.MustCompile("(?m)" + pattern).MatchString(out.String()) {
			h.Fatalf("no match for %s:\n%s", pattern, &out)
		}
	}
	return out.String()
}

// passesWorkflow reports whether the step of selftest.yml that checks the restart rule accepts an output.
func (h *selftestHost) passesWorkflow(output string) bool {
	workflow, err := os.ReadFile("../../.github/workflows/selftest.yml")
	h.check(err)
	step := regexp.MustCompile(`restart rule was tested\s+run: \|\s+(.*)`).FindSubmatch(workflow)
	if step == nil {
		h.Fatal("selftest.yml has no step for the restart rule")
	}
	h.check(os.WriteFile(h.dir+"/selftest.txt", []byte(output), 0o600))
	cmd := exec.Command("sh", "-ec", string(step[1]))
	cmd.Dir = h.dir
	return cmd.Run() == nil
}

func (h *selftestHost) expectUnchanged() {
	h.Helper()
	after := h.files()
	maps.DeleteFunc(after, func(path, _ string) bool { // MQ reports the large image there
		return h.before[path] == "" && strings.HasPrefix(path, h.data+"/errors/AMQ")
	})
	if diff := cmp.Diff(h.before, after); diff != "" {
		h.Errorf("the host's files changed:\n%s", diff)
	}
	if left, _ := os.ReadDir(h.dir + "/tmp"); len(left) > 0 {
		h.Errorf("temporary files are left: %v", left)
	}
}

func TestSelftestSeesChangeOfOldExtent(t *testing.T) {
	h := newSelftestHost(t)
	h.only("1")
	h.replace("rcrmqobj", `real/rcrmqobj "$@" || exit; set -- "$data/log/$2"/active/S*.LOG; printf x | dd of="$1" bs=1 seek=200000 conv=notrunc 2>/dev/null`)
	h.expect(h.command("--yes"), 1, `^ok +conservative/extents-unchanged`, `^FAILED +conservative/old-extents-unchanged: S\d+.LOG changed`, `extent-changes`)
}

// The scripts add what IBM MQ has and the simulator lacks.
func TestSelftestOnThisHost(t *testing.T) {
	h := newSelftestHost(t)
	const queue = `q=$data/qmgrs/$qm/queues/SELFTEST; ` // a file instead of a directory
	h.replace("endmqm", queue+`real/endmqm "$@" || exit; test -d $q || exit 0; mv $q/q file && rmdir $q && mv file $q`)
	h.replace("strmqm", queue+`test -f $q && mv $q file && mkdir $q && mv file $q/q; exec real/strmqm "$@"`)
	h.replace("rcdmqimg", `real/rcdmqimg "$@" || exit; ! echo 'DISPLAY QLOCAL(AMQ.*)' | real/runmqsc $2 >/dev/null || exit 135`)
	h.expect(h.command("--yes"), 0, `images-temporary: .* exits with 135`, `^ok +circular/password`, `^58 ok, 0 failed, 1 skipped`)
	h.expectUnchanged()

	bundle, err := zip.OpenReader(h.dir + "/bundle.zip")
	h.check(err)
	defer bundle.Close()
	var all strings.Builder
	for _, file := range bundle.File {
		content, err := fs.ReadFile(bundle, file.Name)
		h.check(err)
		fmt.Fprintf(&all, "%s\n%s", file.Name, content)
	}
	for _, want := range []string{"$ crtmqm -lln", "$ amqsput", "$ dltmqm", "SET LOG ARCHIVED(S0000000.LOG)\nend\n[stdout]", "$ rcdmqimg", "conservative/put", "AMQ6767", "archive.mqt", "VRMF(9.4.0.0)"} {
		if !strings.Contains(all.String(), want) {
			t.Errorf("the bundle lacks %q", want)
		}
	}
	if private := regexp.MustCompile(`.*(PAYROLL|` + t.Name() + `).*`).FindString(all.String()); private != "" {
		t.Errorf("the bundle has %q", private)
	}
}

// Each script makes the simulator lag behind once, as real MQ may. A file says what is still to come.
func TestSelftestWaitsForSlowQueueManager(t *testing.T) {
	h := newSelftestHost(t)
	h.only(archiveScenario)
	h.replace("endmqm", `touch ending remains1 remains2; exec real/endmqm "$@"`)
	h.replace("dspmq", `rm ending 2>/dev/null && { echo 'STATUS(ENDING IMMEDIATELY)'; exit; }; exec real/dspmq "$@"`)
	h.replace("strmqm", `rm remains1 2>/dev/null && exit 24
		rm remains2 2>/dev/null && { echo 'AMQ8041S: Processes remain.' >&2; exit 71; }
		touch starting; exec real/strmqm "$@"`)
	h.replace("runmqsc", `input=$(cat)
		rm starting 2>/dev/null && { echo 'AMQ8146E: IBM MQ queue manager not available.'; exit 20; }
		case $input in *'SET LOG'*) touch marking ;; 'DISPLAY QMSTATUS ALL') rm marking 2>/dev/null && old='s/ARCHLOG([^)]*)/ARCHLOG(S0000000.LOG)/' ;; esac
		output=$(echo "$input" | real/runmqsc "$@"); status=$?
		echo "$output" | sed "$old"; exit $status`)
	h.expect(h.command("--yes"), 1, `^ok +archive/archlog`, `^ok +archive/release`, `^ok +archive/recover`, `^ok +archive/remove`, `, 3 failed`)
	h.expectUnchanged()
}

// inCopy is a condition of the shell. It holds while the queue manager's files are a copy.
// withoutOldExtents holds if that copy lacks the extents that mqhk has deleted.
const (
	inCopy            = `test -d $data/selftest-$qm/original`
	withoutOldExtents = inCopy + ` && ! test -f $data/selftest-$qm/live/log/$qm/active/S0000000.LOG`
)

// Only a start that lacks a deleted extent may fail the check. The other scenarios fail, because
// their queue managers cannot be created.
func TestSelftestSkipsRestartRule(t *testing.T) {
	const damageCopy = `test "$1" = -p && echo damaged >$data/selftest-$qm/running/`
	for name, c := range map[string]struct{ command, script, reason string }{
		"no copy":          {"cp", `echo 'No space left on device' >&2; exit 1`, `cannot take a copy.*No space left`},
		"crtmqm elsewhere": {"crtmqm", `case $qm in *5) exec real/crtmqm -ll -lf 64 $qm;; esac; exit 71`, `outside the test's directory`},
		"damaged log":      {"endmqm", damageCopy + `log/$qm/amqhlctl.lfh; exec real/endmqm "$@"`, `unusable.*AMQ7017`},
		"damaged object":   {"endmqm", damageCopy + `data/$qm/qmanager/QMANAGER; exec real/endmqm "$@"`, `unusable.*AMQ7472`},
		"unreadable":       {"endmqm", damageCopy + `data/$qm/qm.ini; exec real/endmqm "$@"`, `unusable.*AMQ7018`},
		"other failure":    {"strmqm", withoutOldExtents + ` && exit 71; exec real/strmqm "$@"`, `does not report a missing extent`},
		"late checkpoint": {"cp", `case $qm in */running) real/rcdmqimg -m $(ls $2/data) -t qmgr;; esac; exec /bin/cp "$@"`,
			`MQ took another checkpoint`},
	} {
		t.Run(name, func(t *testing.T) {
			h := newSelftestHost(t)
			h.only(crashScenario)
			h.replace(c.command, c.script)
			output := h.expect(h.command("--yes"), 1, `^skipped crash/restart: .*`+c.reason, `^ok +crash/remove`, `, 4 failed, .*\nThe anonymised results`,
				`^The restart rule was not tested.*\n.*\n.*\n\z`)
			if h.passesWorkflow(output) {
				t.Errorf("the workflow accepts:\n%s", output)
			}
			h.expectUnchanged()
		})
	}
}

func TestSelftestCopiesNoOtherQueueManager(t *testing.T) {
	h := newSelftestHost(t)
	h.only(crashScenario)
	h.replace("strmqm", `cd $data/selftest-$qm/live/data/$qm && { test -p pipe || { mkfifo pipe; ln -s $data/qmgrs/PAYROLL link; }; }
		test -L link && exec $OLDPWD/real/strmqm "$@"`)
	output := h.expect(h.command("--yes"), 1, `^ok +crash/restart`, `^ok +crash/remove`)
	if !h.passesWorkflow(output) {
		t.Errorf("the workflow rejects:\n%s", output)
	}
	h.expectUnchanged()
}

func TestSelftestKeepsAnotherDirectoryOfItsName(t *testing.T) {
	h := newSelftestHost(t)
	h.only(crashScenario)
	h.replace("mkdir", `case $qm in *_5) ln -s $data/qmgrs/PAYROLL $qm;; esac; exec /bin/mkdir "$@"`)
	h.expect(h.command("--yes"), 1, `^skipped crash/restart: .*mkdir`)
	links, _ := filepath.Glob(h.data + "/selftest-*")
	if len(links) != 1 {
		t.Fatalf("got the links %v, want one", links)
	}
	h.check(os.Remove(links[0]))
	h.expectUnchanged()
}

// The signal arrives when the queue manager has no files.
func TestSelftestCleansUpAfterSignalDuringCopy(t *testing.T) {
	h := newSelftestHost(t)
	h.only(crashScenario)
	h.replace("mv", `kill -INT $PPID; sleep 0.1; exec /bin/mv "$@"`)
	h.replace("dltmqm", `test -d $data/selftest-$qm/live && ! `+inCopy+` && exec real/dltmqm "$@"`)
	h.expect(h.command("--yes"), harness.ExitInterrupted, `^ok +crash/remove`, `^The restart rule was not tested`)
	h.expectUnchanged()
}

func TestSelftestOverSSH(t *testing.T) {
	h := newSelftestHost(t)
	s := sshtest.Start(t, sshtest.Options{Path: h.bin})
	cmd := h.command("ssh://"+s.User+"@"+s.Addr(), "--key-file", s.KeyFile, "--known-hosts", s.KnownHosts, "--yes")
	cmd.Env = append(cmd.Env, "PATH=")
	h.expectRemote(cmd)
}

func TestSelftestInContainer(t *testing.T) {
	testrun.NightlyOnly(t, "it repeats a scenario")
	h := newSelftestHost(t)
	h.check(os.Mkdir(h.dir+"/tools", 0o700))
	h.replace("../tools/docker", `echo "No such container: $3" >&2; exit 1`)
	h.replace("../tools/podman", `test "$1 $2 $3" = 'exec -i box' || exit 125; shift 3; PATH=$PWD/bin:$PATH exec "$@"`)
	command := func(name string) *exec.Cmd {
		cmd := h.command("--container", name, "--yes")
		cmd.Env = append(cmd.Env, "PATH="+h.dir+"/tools:"+os.Getenv("PATH"))
		return cmd
	}
	h.expect(command("other"), 1, `docker: No such container: other; podman: exit status 125`)
	h.expectRemote(command("box"))
}

// expectRemote runs all scenarios at night, and otherwise only the one with a restore.
func (h *selftestHost) expectRemote(cmd *exec.Cmd) {
	if testrun.Nightly() {
		h.expect(cmd, 0, `^58 ok, 0 failed, 1 skipped`)
	} else {
		h.only(fastStartupScenario)
		h.expect(cmd, 1, `^ok +fast-startup/restart`, `, 3 failed`)
	}
	h.expectUnchanged()
}

func TestSelftestCleansUpAfterSignal(t *testing.T) {
	for signal, during := range map[string]string{"INT": "crtmqm", "TERM": "strmqm", "HUP": "dspmqinf"} {
		t.Run(signal, func(t *testing.T) {
			h := newSelftestHost(t)
			for _, name := range []string{during, "endmqm"} { // the second signal arrives during the cleanup
				h.replace(name, "kill -"+signal+" $PPID; exec real/"+name+` "$@"`)
			}
			h.expect(h.command("--yes"), harness.ExitInterrupted, `^ok +conservative/remove`, `results are in bundle.zip`)
			h.expectUnchanged()
		})
	}
}

func TestSelftestWithClosedOutput(t *testing.T) {
	h := newSelftestHost(t)
	h.only(circularScenario)
	h.replace("runmqsc", "exit 20")
	reader, writer, err := os.Pipe()
	h.check(err)
	defer writer.Close()
	reader.Close()
	cmd := h.command("--yes")
	cmd.Stdout = writer
	h.expect(cmd, 1)
	h.expectUnchanged()
}

func TestSelftestKeepsAnotherQueueManagerOfItsName(t *testing.T) {
	h := newSelftestHost(t)
	h.replace("crtmqm", `real/crtmqm -lf 64 $qm >/dev/null; exec real/crtmqm "$@"`)
	h.expect(h.command("--yes"), 1, `conservative/create: .*exit code 8`)
	if kept, _ := filepath.Glob(h.data + "/qmgrs/MQHK_*"); len(kept) != 5 {
		t.Errorf("only %v are left", kept)
	}
}

func TestSelftestPrintsManualCleanup(t *testing.T) {
	h := newSelftestHost(t)
	h.only(circularScenario)
	h.replace("strmqm", "exit 71")
	h.replace("dltmqm", "exit 71")
	h.expect(h.command("--yes"), 1, `^mqhk: removing .* run "endmqm -p MQHK_\w+" and "dltmqm MQHK_\w+"`)
}

func TestSelftestLeavesDaemonsRunning(t *testing.T) {
	testrun.NightlyOnly(t, "it repeats a scenario")
	h := newSelftestHost(t)
	h.only(circularScenario)
	h.replace("strmqm", `mkfifo stop; timeout --foreground 120 cat stop & exec real/strmqm "$@"`)
	h.replace("dltmqm", `timeout 60 sh -c ': >stop' && exec real/dltmqm "$@"`)
	h.expect(h.command("--yes"), 1, `^ok +circular/create`, `^ok +circular/remove`)
}

func TestSelftestWithoutSamples(t *testing.T) {
	testrun.NightlyOnly(t, "it repeats most of the self-test")
	h := newSelftestHost(t)
	h.check(os.Remove(h.bin + "/amqsput"))
	h.expect(h.command("--yes"), 1, `^No recovery will be tested`, `^FAILED +sample programs`, `^ok +conservative/delete`, `^skipped conservative/damage: .*install MQ's sample programs`)
	h.expectUnchanged()
}

func TestSelftestAsks(t *testing.T) {
	h := newSelftestHost(t)
	h.replace("crtmqm", "exit 71")
	h.expect(h.command(), harness.ExitUsage, `create the queue managers MQHK_`, `not a terminal; add --yes`)

	keyboard, err := os.OpenFile("/dev/ptmx", os.O_RDWR|unix.O_NOCTTY, 0)
	if err != nil {
		t.Skip("no pseudo-terminals here: ", err)
	}
	defer keyboard.Close()
	h.check(unix.IoctlSetPointerInt(int(keyboard.Fd()), unix.TIOCSPTLCK, 0))
	number, err := unix.IoctlGetUint32(int(keyboard.Fd()), unix.TIOCGPTN)
	h.check(err)
	tty, err := os.OpenFile(fmt.Sprint("/dev/pts/", number), os.O_RDWR|unix.O_NOCTTY, 0)
	h.check(err)
	defer tty.Close()
	for _, c := range [][2]string{{"", "nothing was created"}, {"y", "conservative/create"}} {
		fmt.Fprintln(keyboard, c[0])
		cmd := h.command()
		cmd.Stdin = tty
		h.expect(cmd, 1, `Continue\? \[y/N\]`, c[1])
	}
}

func TestSelftestNoticesChangedMessage(t *testing.T) {
	testrun.NightlyOnly(t, "it repeats a scenario")
	h := newSelftestHost(t)
	h.only(fastStartupScenario)
	h.replace("amqsput", `sed '3s/.$/x/' | real/amqsput "$@"`)
	h.expect(h.command("--yes"), 1, `^FAILED +fast-startup/put: the messages on the queue differ from those that were put: 10 were put, and 10 are`)
}
