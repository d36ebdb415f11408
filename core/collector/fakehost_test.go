package collector

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/transcript"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// posixTools are required by the script; optionalTools are used if present.
var (
	posixTools    = []string{"awk", "cat", "date", "df", "find", "id", "ls", "od", "printf", "sleep", "sort", "tr", "true", "uname", "wc"}
	optionalTools = []string{"base64", "iconv", "perl", "stat", "timeout"}
)

// fakeHost is a temporary directory tree that holds a queue manager's files and fake MQ
// commands, against which tests run the collector's shell script.
type fakeHost struct {
	t                  *testing.T
	root               string // MQ's data root, normally /var/mqm
	bin                string // directory of the fake commands
	out                string // the script's output file
	manager, data, log string // the queue manager's name, data directory and log directory (including "active")
	path               string // PATH of the script
	timeoutSeconds     int    // timeout per command; 0 for the script's default
}

// qmstatus is the output of DISPLAY QMSTATUS ALL. setResponse replaces %QM% with the
// queue manager's name and %LOG% with its log directory.
const qmstatus = `5724-H72 (C) Copyright IBM Corp. 1994, 2024.
Starting MQSC for queue manager %QM%.


     1 : DISPLAY QMSTATUS ALL
AMQ8705I: Display Queue Manager Status Details.
   QMNAME(%QM%)                            STATUS(RUNNING)
   LOGTYPE(LINEAR)                         CURRLOG(S0000130.LOG)
   RECLOG(S0000112.LOG)                    MEDIALOG(S0000104.LOG)
   LOGPATH(%LOG%/)
One MQSC command read.
`

// newFakeHost creates a host with one queue manager. Its paths and file names contain
// blanks, quotes and other special characters, to test the script's quoting. runmqsc
// fails for DISPLAY QLOCAL, and dspmqinf always fails.
func newFakeHost(t *testing.T, manager string) *fakeHost {
	t.Helper()
	if runtime.GOOS == "windows" {
		t.Skip("the script is for Linux and AIX")
	}
	program.Require(t, "sh")
	root := t.TempDir()
	host := &fakeHost{
		t: t, root: filepath.Join(root, "var mqm"), bin: filepath.Join(root, "bin"), out: filepath.Join(root, "it's out.mqt"),
		manager: manager, data: filepath.Join(root, "data of q'm"), log: filepath.Join(root, "log $HOME `x`", "active"),
	}
	host.writeFile(filepath.Join(host.root, "mqs.ini"), "AllQueueManagers:\n   DefaultPrefix=/var/mqm\nQueueManager:\n   Name=OTHER\n   DataPath=/nowhere\n"+
		"QueueManager:\n   Name = "+manager+"  \r\n   Prefix=/var/mqm\n   Directory=X\n   DataPath="+host.data+"\n")
	host.writeFile(filepath.Join(host.data, "qm.ini"), "Log:\n   LogType=LINEAR\n   LogPath="+filepath.Dir(host.log)+"/\n   LogManagement=Automatic\n")
	for _, name := range []string{"S0000100.LOG", "S0000130.LOG", "R0000099.LOG", "a b.txt", `say "hi"\`, "tab\there", "S0000131.LOG -> x", "käse"} {
		host.writeFile(filepath.Join(host.log, name), strings.Repeat("x", 4096+len(name)))
	}
	host.writeFile(filepath.Join(filepath.Dir(host.log), "amqhlctl.lfh"), "control")
	host.must(os.Chtimes(filepath.Join(host.log, "S0000100.LOG"), time.Time{}, time.Date(2026, 2, 28, 23, 59, 59, 123400000, time.UTC)))
	host.must(os.Chtimes(filepath.Join(host.log, "R0000099.LOG"), time.Time{}, time.Date(2024, 2, 29, 0, 0, 0, 0, time.UTC)))
	host.setResponse("DISPLAY QMSTATUS ALL", qmstatus, 0)
	host.setResponse("DISPLAY QMGR QMID", "AMQ8408I: Display Queue Manager details.\n   QMNAME(%QM%)   QMID(%QM%_2026-01-01_10.00.00)\n", 0)
	host.setResponse("DISPLAY CONN(*) ALL", "AMQ8276I: Display Connection details.\n   CONN(6F4A1568220E0021)\n   CONNAME(10.0.0.1)\n", 0)
	host.setResponse("DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", "AMQ8147E: IBM MQ object * not found.\n", 10)
	host.setResponse("DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE", "AMQ8405I: Syntax error detected at or near end of command segment below:-\n", 10)
	host.fakeCommand("runmqsc", `[ "$1" = '`+manager+`' ] || exit 20
read -r command
[ -f "`+host.responseDir()+`/$command" ] || exit 20
cat "`+host.responseDir()+`/$command"
exit "$(cat "`+host.responseDir()+`/$command.status")"
`)
	host.fakeCommand("dspmq", "echo 'QMNAME("+manager+")  STATUS(Running)'\n")
	host.fakeCommand("dspmqinf", "echo 'AMQ7272E: no'; exit 72\n")
	host.path = host.pathWith(optionalTools...)
	return host
}

func (h *fakeHost) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *fakeHost) writeFile(path, content string) {
	h.t.Helper()
	h.must(os.MkdirAll(filepath.Dir(path), 0o750))
	h.must(os.WriteFile(path, []byte(content), 0o640))
}

// fakeCommand installs a shell script as a command.
func (h *fakeHost) fakeCommand(name, script string) {
	h.t.Helper()
	h.writeFile(filepath.Join(h.bin, name), "#!/bin/sh\n"+script)
	h.must(os.Chmod(filepath.Join(h.bin, name), 0o750))
}

// responseDir returns the directory from which the fake runmqsc reads its responses.
func (h *fakeHost) responseDir() string { return filepath.Join(filepath.Dir(h.bin), "answers") }

// setResponse sets the output and exit status of runmqsc for a command.
func (h *fakeHost) setResponse(command, text string, status int) {
	h.t.Helper()
	text = strings.NewReplacer("%QM%", h.manager, "%LOG%", h.log).Replace(text)
	h.writeFile(filepath.Join(h.responseDir(), command), text)
	h.writeFile(filepath.Join(h.responseDir(), command+".status"), strconv.Itoa(status))
}

// pathWith returns a PATH that has only the fake commands, the POSIX tools and the extra
// tools.
func (h *fakeHost) pathWith(extra ...string) string {
	h.t.Helper()
	dir, err := os.MkdirTemp(filepath.Dir(h.bin), "tools")
	h.must(err)
	for _, name := range append(append([]string{}, posixTools...), extra...) {
		found, err := exec.LookPath(name)
		if err != nil {
			h.t.Skipf("%s is not installed", name)
		}
		h.must(os.Symlink(found, filepath.Join(dir, name)))
	}
	return h.bin + string(os.PathListSeparator) + dir
}

// installedShells returns the command line of each supported shell that is installed, by
// name. The Korn shells must be among them.
func installedShells(t *testing.T) map[string][]string {
	t.Helper()
	found := map[string][]string{}
	for _, argv := range testrun.Sample(2, [][]string{{"sh"}, {"ksh"}, {"dash"}, {"bash"}, {"bash", "--posix"}, {"mksh"}, {"busybox", "sh"}}...) {
		if path, err := exec.LookPath(argv[0]); err == nil {
			found[strings.Join(argv, " ")] = append([]string{path}, argv[1:]...)
		}
	}
	for _, name := range testrun.Sample(1, "ksh", "mksh") {
		program.Require(t, name)
	}
	// Do not test the same shell twice.
	if sh, _ := filepath.EvalSymlinks("/bin/sh"); filepath.Base(sh) == "dash" {
		delete(found, "dash")
	}
	return found
}

// run runs the script in a shell and returns its stdout and stderr.
func (h *fakeHost) run(shell ...string) (string, error) {
	h.t.Helper()
	script, err := Script(mq.Multiplatforms, Options{QueueManager: h.manager, Output: h.out, DataRoot: h.root})
	h.must(err)
	file := filepath.Join(filepath.Dir(h.bin), "script.sh")
	h.writeFile(file, script)
	ctx, cancel := context.WithTimeout(h.t.Context(), time.Minute) // in case the script hangs
	defer cancel()
	cmd := exec.CommandContext(ctx, shell[0], append(shell[1:], file)...)
	cmd.Env = []string{"PATH=" + h.path, "HOME=/nonexistent", "LANG=de_DE.UTF-8", "TZ=Europe/Berlin"}
	if h.timeoutSeconds > 0 {
		cmd.Env = append(cmd.Env, "MQHK_SECONDS="+strconv.Itoa(h.timeoutSeconds))
	}
	cmd.Dir = filepath.Dir(h.bin)
	output, err := cmd.CombinedOutput()
	return string(output), err
}

// collect runs the script and returns a player for its transcript.
func (h *fakeHost) collect(shell ...string) *transcript.Player {
	h.t.Helper()
	output, err := h.run(shell...)
	if err != nil {
		h.t.Fatalf("%v: %s", err, output)
	}
	got, err := transcript.Open(h.out)
	h.must(err)
	targets := got.Targets()
	if len(targets) != 1 || targets[0].Name != h.manager || targets[0].Platform != mq.Multiplatforms || len(got.Warnings()) > 0 {
		h.t.Fatalf("targets %+v, warnings %q", targets, got.Warnings())
	}
	return got.Player()
}

// query looks up a query in the transcript. It returns the response body even if the
// query failed.
func (h *fakeHost) query(p *transcript.Player, language mq.Language, text string) (string, error) {
	h.t.Helper()
	response, err := p.Query(h.t.Context(), mq.Query{Language: language, QueueManager: h.manager, Text: text})
	var failed *mq.QueryError
	if errors.As(err, &failed) {
		return string(failed.Body), err
	}
	if err == nil && response.At.IsZero() {
		h.t.Errorf("%s %s: response has no time", language, text)
	}
	return string(response.Body), err
}

// wantLogDir returns, by file name, the text "size mtime owner mode" that the script
// should write when it lists dir in a LOGDIR block.
func (h *fakeHost) wantLogDir(dir string) map[string]string {
	h.t.Helper()
	want := map[string]string{}
	entries, err := os.ReadDir(dir)
	h.must(err)
	for _, entry := range entries {
		info, err := entry.Info()
		h.must(err)
		mode := info.Mode().String()
		want[entry.Name()] = strconv.FormatInt(info.Size(), 10) + " " + info.ModTime().UTC().Format(time.RFC3339Nano) + " " + fileOwner(h.t, info) + " " + mode
	}
	return want
}

// fileOwner returns a file's user:group.
func fileOwner(t *testing.T, info fs.FileInfo) string {
	t.Helper()
	user, group := ownerIDs(info)
	lookUpName := func(database, id string) string {
		out, err := exec.Command("getent", database, id).Output()
		if err != nil {
			return id
		}
		name, _, _ := strings.Cut(string(out), ":")
		return name
	}
	return lookUpName("passwd", user) + ":" + lookUpName("group", group)
}

// parseLogDir returns the fields of a LOGDIR response by file name.
func parseLogDir(t *testing.T, body string) map[string]string {
	t.Helper()
	got := map[string]string{}
	for line := range strings.Lines(body) {
		line = strings.TrimSuffix(line, "\n")
		name, rest, _ := strings.Cut(line, " ")
		if quoted, err := strconv.QuotedPrefix(line); err == nil {
			rest = strings.TrimPrefix(line[len(quoted):], " ")
			if name, err = strconv.Unquote(quoted); err != nil {
				t.Fatal(err)
			}
		}
		got[name] = rest
	}
	return got
}
