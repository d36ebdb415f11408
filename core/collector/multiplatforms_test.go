package collector

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/core/classify"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/queries"
	"github.com/mqhk/mqhk/core/transcript"
)

// These tests run the collector's shell script for Linux and AIX against a fake host (see
// fakehost_test.go), and check the transcript that it writes.

// In every installed shell, the script writes a transcript that matches the host's files
// and command output, and modifies none of the queue manager's files.
func TestShellScript(t *testing.T) {
	for name, shell := range installedShells(t) {
		t.Run(name, func(t *testing.T) {
			host := newFakeHost(t, "PAY.%1_a")
			before := host.snapshot()
			player := host.collect(shell...)
			if diff := cmp.Diff(before, host.snapshot()); diff != "" {
				t.Errorf("the script changed files:\n%s", diff)
			}
			for _, dir := range []string{host.log, filepath.Dir(host.log)} {
				body, err := host.query(player, mq.LogDir, dir)
				if diff := cmp.Diff(host.wantLogDir(dir), parseLogDir(t, body)); diff != "" || err != nil {
					t.Errorf("directory listing: error %v, diff (-want +got):\n%s", err, diff)
				}
			}
			// The script sends this command twice: before and after it lists the extents.
			for range 2 {
				if body, err := host.query(player, mq.MQSC, "DISPLAY QMSTATUS ALL"); err != nil || !strings.Contains(body, "LOGPATH("+host.log+"/)") {
					t.Errorf("DISPLAY QMSTATUS ALL: error %v, want a response with LOGPATH; got:\n%s", err, body)
				}
			}
			for name, path := range map[string]string{"/var/mqm/mqs.ini": filepath.Join(host.root, "mqs.ini"), filepath.Join(host.data, "qm.ini"): filepath.Join(host.data, "qm.ini")} {
				want, err := os.ReadFile(path)
				host.must(err)
				if body, err := host.query(player, mq.File, name); err != nil || body != strings.ReplaceAll(string(want), "\r", "") {
					t.Errorf("FILE %s = %q, %v; want the file's contents", name, body, err)
				}
			}
			host.checkOtherQueries(player)
			host.checkObservation(player)
		})
	}
}

// checkObservation checks that the state read from the transcript matches the fake host.
func (h *fakeHost) checkObservation(p *transcript.Player) {
	h.t.Helper()
	got, err := multi.ReadExtents(h.t.Context(), p, mq.Target{Name: h.manager, Platform: mq.Multiplatforms})
	h.must(err)
	l := got.Log
	if l.Directory != h.log || l.Type != multi.Linear || l.Management != multi.Automatic || l.Current != "S0000130.LOG" || l.Restart != "S0000112.LOG" || l.Media != "S0000104.LOG" || l.Size == 0 || l.Owner == "" {
		h.t.Errorf("the observed log does not match the fake host: %+v", l)
	}
	// The fake host's log directory has two extents, one extent kept for reuse, and
	// foreign files with awkward names.
	namesOf := func(all []multi.Extent) (names []string) {
		for _, e := range all {
			names = append(names, e.Name)
		}
		return names
	}
	if diff := cmp.Diff([][]string{{"S0000100.LOG", "S0000130.LOG"}, {"R0000099.LOG"}, {"S0000131.LOG -> x", "a b.txt", "käse", `say "hi"\`, "tab\there"}},
		[][]string{namesOf(got.Extents), namesOf(got.Reuse), namesOf(got.Foreign)}); diff != "" {
		h.t.Error(diff)
	}
	for _, f := range got.Inventory.Findings {
		if f.Code == finding.NoResponse || f.Code == finding.ResponseInvalid || f.Code == finding.NotChecked || f.Code == finding.LogNotIdentified {
			h.t.Errorf("unexpected finding %s: %s", f.Code, f.Message)
		}
	}
}

// checkOtherQueries checks the transcript's responses to the control commands, the MQSC
// commands other than DISPLAY QMSTATUS, and the query for disk space.
func (h *fakeHost) checkOtherQueries(p *transcript.Player) {
	h.t.Helper()
	for _, want := range []struct {
		language       mq.Language
		text, contains string
		fails          bool
	}{
		{language: mq.CTL, text: "dspmq -m " + h.manager + " -o status -x", contains: "STATUS(Running)"},
		{language: mq.CTL, text: "dspmqinf " + h.manager, contains: "AMQ7272E: no", fails: true},
		{language: mq.CTL, text: "id", contains: "uid="},
		{language: mq.MQSC, text: "DISPLAY QMGR QMID", contains: "QMID(" + h.manager},
		{language: mq.MQSC, text: "DISPLAY CONN(*) ALL", contains: "CONN(6F4A1568220E0021)"},
		{language: mq.MQSC, text: "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", contains: "AMQ8147E"},
		{language: mq.MQSC, text: "DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE", contains: "AMQ8405I", fails: true},
		{language: mq.Space, text: h.log, contains: "free "},
	} {
		body, err := h.query(p, want.language, want.text)
		if !strings.Contains(body, want.contains) || (err != nil) != want.fails {
			h.t.Errorf("%s %s = %q, %v; want text containing %q, failure %t", want.language, want.text, body, err, want.contains, want.fails)
		}
	}
	if _, err := h.query(p, mq.File, filepath.Join(h.data, "errors/AMQERR01.LOG")); !errors.As(err, new(*mq.NoResponseError)) {
		h.t.Errorf("the error log was read although the recovery points were reported: %v", err)
	}
}

// snapshot returns the time, mode and contents of the queue manager's files.
func (h *fakeHost) snapshot() map[string]string {
	h.t.Helper()
	found := map[string]string{}
	for _, dir := range []string{h.root, h.data, filepath.Dir(h.log)} {
		h.must(filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
			if err != nil || entry.IsDir() {
				return err
			}
			info, err := entry.Info()
			h.must(err)
			content, err := os.ReadFile(path)
			found[path] = info.ModTime().String() + info.Mode().String() + string(content)
			return err
		}))
	}
	return found
}

// If stat is not installed, the script lists the directory with perl. If perl is missing
// too, it uses ls, which supplies no times. The absence of the tools timeout, iconv or
// base64 does not change the output. Each case lists the optional tools that are
// installed.
func TestShellScriptWithoutOptionalTools(t *testing.T) {
	for name, installedTools := range map[string][]string{"perl": {"perl"}, "POSIX tools only": {}, "no iconv": {"stat", "timeout", "base64"}} {
		for shellName, shell := range installedShells(t) {
			t.Run(name+" in "+shellName, func(t *testing.T) {
				t.Parallel()
				host := newFakeHost(t, "QM1")
				host.path = host.pathWith(installedTools...)
				player := host.collect(shell...)
				body, err := host.query(player, mq.LogDir, host.log)
				host.must(err)
				want, got := host.wantLogDir(host.log), parseLogDir(t, body)
				for file, attributes := range want {
					fields := strings.Fields(attributes) // fields[1] is the modification time
					switch name {
					case "perl": // reports whole seconds
						fields[1] = fields[1][:len("2006-01-02T15:04:05")] + "Z"
					case "POSIX tools only":
						fields[1] = "-"
					}
					want[file] = strings.Join(fields, " ")
				}
				if diff := cmp.Diff(want, got); diff != "" {
					t.Error(diff)
				}
				host.checkOtherQueries(player)
			})
		}
	}
}

// trickyContents are file contents that are hard to copy into a transcript unchanged. The
// cases "one" to "four" have that many bytes of binary data, to cover each Base64
// padding.
var trickyContents = map[string]string{
	"empty": "", "no line end": "Log:", "transcript headers": ">>> QMGR X ibmi\n>>>\n >>> no\n\\>>>\n\\\\\n\\", "UTF-8": "Schlüssel=größer\n",
	"Latin-1": "Schl\xfcssel\n", "NUL": "a\x00b\n", "one": "\xff", "two": "\xff\xfe", "three": "\xff\xfe\xfd", "four": "\x01\x02\x03\xf4",
	"long": strings.Repeat("\xfc0123456789", 40), "END": "END\nEND2\n$QM `x` $(x) %s \\n\n", "control": "\x1b[31mred\n", "truncated UTF-8": "gro\xc3",
}

// If DISPLAY QMSTATUS does not name the oldest required extents (here MEDIALOG is blank),
// the script copies the error logs, which also name them. Their contents must be
// preserved, apart from an added final newline.
func TestShellScriptCopiesErrorLogs(t *testing.T) {
	for name, installedTools := range map[string][]string{"all tools": optionalTools, "POSIX tools only": nil} {
		t.Run(name, func(t *testing.T) {
			names := []string{"AMQERR01.LOG", "AMQERR02.LOG", "AMQERR03.LOG", "AMQERR01.json", "AMQERR02.json", "AMQERR03.json"}
			// Each host has only six error logs, so test the contents six at a time.
			for cases := range slices.Chunk(slices.Sorted(maps.Keys(trickyContents)), len(names)) {
				host := newFakeHost(t, "QM1")
				host.path = host.pathWith(installedTools...)
				host.setResponse("DISPLAY QMSTATUS ALL", strings.Replace(qmstatus, "MEDIALOG(S0000104.LOG)", "MEDIALOG( )", 1), 0)
				for i, name := range cases {
					host.writeFile(filepath.Join(host.data, "errors", names[i]), trickyContents[name])
				}
				player := host.collect("/bin/sh")
				for i, name := range names {
					got, err := host.query(player, mq.File, filepath.Join(host.data, "errors", name))
					switch {
					case i >= len(cases):
						if err == nil {
							t.Errorf("%s does not exist, but got %q", name, got)
						}
					case err != nil, got != trickyContents[cases[i]] && got != trickyContents[cases[i]]+"\n":
						t.Errorf("%s: %v, %q, want %q", cases[i], err, got, trickyContents[cases[i]])
					}
				}
			}
		})
	}
}

// Output in another language or character set is preserved. A command that hangs is
// killed, and its partial output is kept.
func TestShellScriptEncodingAndTimeout(t *testing.T) {
	for name, installedTools := range map[string][]string{"with the timeout command": optionalTools, "without the timeout command": {"stat"}} {
		for shellName, shell := range installedShells(t) {
			t.Run(name+" in "+shellName, func(t *testing.T) {
				t.Parallel()
				host := newFakeHost(t, "QM1")
				host.path = host.pathWith(installedTools...)
				german := "AMQ8147E: IBM MQ-Objekt * nicht gefunden: \xfc\n>>> QMGR X ibmi\n"
				host.setResponse("DISPLAY QSTATUS(*) TYPE(QUEUE) ALL", german, 10)
				host.fakeCommand("dspmq", "echo 'QMNAME(QM1) STATUS(Aktiv)'\nexec sleep 300\n")
				// The timeout also applies to the commands that do not hang, so retry
				// with a longer one before failing.
				for host.timeoutSeconds = 1; ; host.timeoutSeconds *= 3 {
					player := host.collect(shell...)
					queues, err := host.query(player, mq.MQSC, "DISPLAY QSTATUS(*) TYPE(QUEUE) ALL")
					_, listErr := host.query(player, mq.LogDir, host.log)
					status, hungErr := host.query(player, mq.CTL, "dspmq -m QM1 -o status -x")
					want := fmt.Sprintf("mqhk collector: no answer within %d seconds\nQMNAME(QM1) STATUS(Aktiv)\n", host.timeoutSeconds)
					if err == nil && listErr == nil && queues == german && errors.As(hungErr, new(*mq.QueryError)) && strings.HasPrefix(status, want) {
						return
					}
					if host.timeoutSeconds > 20 {
						t.Fatalf("runmqsc: %q, %v\nlog directory: %v\ndspmq: %q, %v", queues, err, listErr, status, hungErr)
					}
					host.must(os.Remove(host.out)) // the script never overwrites it
				}
			})
		}
	}
}

// If the queue manager does not respond, the log is found through qm.ini and each query
// records why it failed.
func TestShellScriptWithoutRunmqsc(t *testing.T) {
	host := newFakeHost(t, "QM1")
	host.must(os.Remove(filepath.Join(host.bin, "runmqsc")))
	host.must(os.Chmod(filepath.Join(host.data, "qm.ini"), 0o640))
	player := host.collect("/bin/sh")
	for _, text := range []string{"DISPLAY QMSTATUS ALL", "DISPLAY QMSTATUS LOG"} {
		if got, err := host.query(player, mq.MQSC, text); err == nil || !strings.HasPrefix(got, "mqhk collector: no such command\n") {
			t.Errorf("%s = %q, %v; want the error \"no such command\"", text, got, err)
		}
	}
	if body, err := host.query(player, mq.LogDir, host.log); err != nil || len(parseLogDir(t, body)) != 8 {
		t.Errorf("log directory: error %v, want the fake host's 8 files; got:\n%s", err, body)
	}
	// Without mqs.ini, dspmqinf supplies the data directory.
	host.must(os.Remove(host.out))
	host.must(os.Remove(filepath.Join(host.root, "mqs.ini")))
	host.fakeCommand("dspmqinf", "printf 'QueueManager:\\n   Name=QM1\\n   Directory=QM1\\n   Prefix=/var/mqm\\n   DataPath=%s\\n' \""+host.data+"\"\n")
	player = host.collect("/bin/sh")
	if got, err := host.query(player, mq.File, filepath.Join(host.data, "qm.ini")); err != nil {
		t.Errorf("qm.ini was not found through dspmqinf: %v, %s", err, got)
	}
}

// The script refuses to list a directory that has a newline in a file name, because such
// a name could forge the line of another file.
func TestShellScriptRejectsNewlineInFileName(t *testing.T) {
	host := newFakeHost(t, "QM1")
	host.writeFile(filepath.Join(host.log, "x\n1/2/3/4/5/6/S0000001.LOG"), "")
	host.writeFile(filepath.Join(host.log, "x\nS0000001.LOG 1"), "")
	player := host.collect("/bin/sh")
	if got, err := host.query(player, mq.LogDir, host.log); err == nil || !strings.Contains(got, "line end") {
		t.Errorf("listing: error %v, body %q; want an error about a line end", err, got)
	}
}

// The output file is never overwritten, and a symbolic link is not followed.
func TestShellScriptNeverOverwritesOutput(t *testing.T) {
	for name, shell := range installedShells(t) {
		host := newFakeHost(t, "QM1")
		host.writeFile(host.out, "mine")
		if output, err := host.run(shell...); err == nil {
			t.Errorf("%s: the script succeeded although its output file exists: %s", name, output)
		}
		if got, err := os.ReadFile(host.out); err != nil || !bytes.Equal(got, []byte("mine")) {
			t.Errorf("%s: the existing file was changed: %v, %q", name, err, got)
		}
		host.must(os.Remove(host.out))
		elsewhere := filepath.Join(host.root, "elsewhere")
		host.must(os.Symlink(elsewhere, host.out))
		if output, err := host.run(shell...); err == nil {
			t.Errorf("%s followed a link: %s", name, output)
		}
		if _, err := os.Lstat(elsewhere); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: Lstat of the link's target = %v, want fs.ErrNotExist", name, err)
		}
	}
}

// The script reports the file system's size as used plus available space, without the
// space reserved for root. In these lines of df output, 52% of that size is used, as df
// itself shows. Computing the usage from the total size and the available space would
// give 82%.
func TestShellScriptDiskSpace(t *testing.T) {
	for name, line := range map[string]string{
		"space reserved for root": "/dev/vda 264212084 49372500 46128764 52% /",
		"a name with a blank":     "//nas/the disk 264212084 49372500 46128764 52% /mnt/the log",
	} {
		t.Run(name, func(t *testing.T) {
			host := newFakeHost(t, "QM1")
			host.fakeCommand("df", "printf '%s\\n' 'Filesystem 1024-blocks Used Available Capacity Mounted on' '"+line+"'\n")
			body, err := host.query(host.collect("sh"), mq.Space, host.log)
			if want := "size 97793294336\nfree 47235854336\n"; err != nil || body != want {
				t.Errorf("disk space: error %v, got %q, want %q", err, body, want)
			}
		})
	}
}

// Invalid names and paths are rejected, and shell metacharacters in valid ones are
// quoted. The table's key is a part of the expected error message.
func TestMultiplatformsOptions(t *testing.T) {
	for want, o := range map[string]Options{
		"invalid queue manager name": {QueueManager: "Q'; rm -rf /"},
		"only valid on IBM i":        {QueueManager: "Q", Library: "QMQ"},
		"Area/City":                  {QueueManager: "Q", Zone: "Mars/Base"},
		`output "a.mqt"`:             {QueueManager: "Q", Output: "a.mqt"},
		`output "/a\nb"`:             {QueueManager: "Q", Output: "/a\nb"},
		`data root "mqm"`:            {QueueManager: "Q", DataRoot: "mqm"},
	} {
		if _, err := Script(mq.Multiplatforms, o); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: error = %v, want %q", o, err, want)
		}
	}
	got, err := Script(mq.Multiplatforms, Options{QueueManager: "A.B/C", Output: "/x/$(id)'\"`y`"})
	if err != nil || !strings.Contains(got, `OUT='/x/$(id)'\''"`+"`y`'") || !strings.Contains(got, "QMDIR='A!B&C'") || !strings.Contains(got, "ROOT=/var/mqm\n") {
		t.Errorf("error %v, want a script with quoted OUT and QMDIR and the default ROOT; got:\n%s", err, got)
	}
	for _, o := range []Options{{QueueManager: "ORDERS", MQSC: true}, {QueueManager: "ORDERS", DataRoot: "/var/mqm"}} {
		if _, err := Script(mq.IBMi, o); err == nil {
			t.Errorf("%+v was accepted on IBM i", o)
		}
	}
}

// The MQSC script has only display commands, each with its transcript header as a
// comment.
func TestMQSCScript(t *testing.T) {
	got, err := Script(mq.Multiplatforms, Options{QueueManager: "QM1", MQSC: true})
	if err != nil {
		t.Fatal(err)
	}
	var headers, commands []string
	for line := range strings.Lines(got) {
		line = strings.TrimSuffix(line, "\n")
		if header, ok := strings.CutPrefix(line, "* >>> MQSC QM1: "); ok {
			headers = append(headers, header)
		} else if !strings.HasPrefix(line, "*") {
			commands = append(commands, line)
			if class, _, err := classify.Classify(mq.MQSC, line); err != nil || class != classify.Display {
				t.Errorf("%s has class %v, %v; want a display command", line, class, err)
			}
		}
	}
	if diff := cmp.Diff(headers, commands); diff != "" || len(commands) != len(queries.Collected(mq.Multiplatforms))+1 {
		t.Errorf("commands %q must match their headers and repeat the first one:\n%s", commands, diff)
	}
}

func TestShellScriptGolden(t *testing.T) {
	got, err := Script(mq.Multiplatforms, Options{QueueManager: "QM1", Zone: "Europe/Berlin"})
	if err != nil {
		t.Fatal(err)
	}
	checkGolden(t, "qm1.sh", got)
}

// The script reports each failed query, and exits with 1 if it collected nothing that a
// plan can use.
func TestShellScriptReportsFailures(t *testing.T) {
	const runmqsc = "runmqsc"
	for name, test := range map[string]struct {
		// remove lists the files to remove first, relative to the fake host's directory.
		// "var mqm", "data of q'm" and "log $HOME `x`" are MQ's directories, which have
		// deliberately awkward names.
		remove []string
		code   int      // the expected exit status
		want   []string // parts of the script's messages
	}{
		"nothing is missing":               {nil, 0, []string{"not answered: MQSC QM1: DISPLAY QLOCAL(*) MAXMSGL IMGRCOVQ USAGE\n"}},
		"runmqsc is missing":               {[]string{"bin/" + runmqsc}, 0, []string{"not answered: MQSC QM1: DISPLAY QMSTATUS ALL\n", "not answered: MQSC QM1: DISPLAY QMSTATUS LOG\n"}},
		"MQ is not installed":              {[]string{"bin/" + runmqsc, "bin/dspmq", "bin/dspmqinf", "var mqm", "data of q'm", "log $HOME `x`"}, 1, []string{"not answered: FILE QM1: /var/mqm/mqs.ini\n", "not answered: LOGDIR QM1: ", "no data was collected for queue manager QM1"}},
		"queue manager is on another host": {[]string{"bin/" + runmqsc, "data of q'm", "log $HOME `x`"}, 1, []string{"no data was collected for queue manager QM1"}},
		"runmqsc and dspmq are missing":    {[]string{"bin/" + runmqsc, "bin/dspmq"}, 0, []string{"not answered: CTL QM1: dspmq -m QM1 -o status -x\n"}},
	} {
		t.Run(name, func(t *testing.T) {
			host := newFakeHost(t, "QM1")
			for _, path := range test.remove {
				host.must(os.RemoveAll(filepath.Join(filepath.Dir(host.bin), path)))
			}
			output, err := host.run("/bin/sh")
			code := 0
			if exitErr := new(exec.ExitError); errors.As(err, &exitErr) {
				code = exitErr.ExitCode()
			}
			if code != test.code {
				t.Errorf("exit status = %d, want %d; output: %s", code, test.code, output)
			}
			for _, want := range test.want {
				if !strings.Contains(output, want) {
					t.Errorf("missing %q in:\n%s", want, output)
				}
			}
			if _, err := transcript.Open(host.out); err != nil {
				t.Error(err)
			}
		})
	}
}

// The script's instructions match docs/reference/transcript.md.
func TestShellScriptMatchesDocs(t *testing.T) {
	page, err := os.ReadFile(filepath.Join("..", "..", "docs", "reference", "transcript.md"))
	if err != nil {
		t.Fatal(err)
	}
	script, err := Script("multiplatforms", Options{QueueManager: "QM1"})
	if err != nil {
		t.Fatal(err)
	}
	for _, line := range []string{". /opt/mqm/bin/setmqenv -m QM1", "sh qm1.sh"} {
		if !strings.Contains(string(page), "\n"+line+"\n") || !strings.Contains(script, "#     "+line) {
			t.Errorf("%q must be in both docs/reference/transcript.md and the script's instructions", line)
		}
	}
}

func TestScriptCollectsQuorumAndDataDisk(t *testing.T) {
	host := newFakeHost(t, "QM1")
	host.fakeCommand("dspmq", `case $4 in status) echo 'QMNAME(QM1) STATUS(Replica)' ;; *) echo 'QMNAME(QM1) ROLE(Replica) QUORUM(1/3)' ;; esac`+"\n")
	host.setResponse("DISPLAY QMSTATUS ALL", "AMQ8478E: Standby queue manager.\n", 20)
	player, target := host.collect("/bin/sh"), mq.Target{Name: "QM1"}
	facts, err := multi.ReadExtents(t.Context(), player, target)
	if found := facts.Inventory.Findings; err != nil || len(found) != 1 || !strings.Contains(found[0].Message, "QUORUM(1/3)") {
		t.Errorf("findings %v, error %v; want the lost quorum", found, err)
	}
	if space, err := multi.ReadPathSpace(t.Context(), player, target, host.data+"/qm.ini"); err != nil || space.Size == 0 {
		t.Errorf("data disk: %+v, %v", space, err)
	}
}
