package sandbox

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/program"
)

// ordinary are commands that checks use. Each succeeds, and writes nothing to standard error.
var ordinary = map[string]string{
	"mktemp":               `f=$(mktemp) && echo a > $f && d=$(mktemp -d) && cp -p $f $d/b && mv $d/b $d/c && rm -r $f $d`,
	"files in HOME":        `cd && touch a && chmod 600 a && touch -d 2001-01-01 a && test "$(stat -c %a:%y a | cut -c 1-8)" = 600:2001`,
	"moving a file":        `mkdir from to && echo a > from/a && mv from/a to/a`,
	"sed -i":               `echo a > edited && sed -i s/a/b/ edited && grep -q b edited`,
	"timeout":              `timeout 50 true; timeout 0.1 sh -c 'sleep 100; :' | cat; timeout 0.1 sleep 100; test $? = 124`,
	"kill":                 `sleep 100 & kill $! && ! wait $! 2> /dev/null && ! kill -0 $! 2> /dev/null`,
	"whoami":               `test "$(whoami)" = "$(id -un)" && ls -l /bin/sh | grep -q root`,
	"devices":              `head -c 9 /dev/urandom > /dev/null && head -c 9 /dev/zero | wc -c | grep -q 9 && cat < /dev/null`,
	"date":                 `date && uname -n && nice -n 19 true`,
	"text tools":           `printf 'b 2\na 1\n' | sort | awk '{print $1}' | tr a-z A-Z | xargs echo | grep -q 'A B' && find . -name x`,
	"a file beside it":     `. "$(dirname "$0")/library" && test "$library" = read`,
	"a program in PATH":    `bash -c 'sort < /dev/null'`,
	"process substitution": `bash -c 'grep -q a <(echo a)'`,
	"pipes in ksh":         `ksh -c 'for i in $(seq 50); do /bin/true | /bin/true | /bin/true | /bin/true; done'`,
	"a named pipe":         `mkfifo fifo && { echo a > fifo & grep -q a fifo; }`,
	"many queries at once": `for i in $(seq 12); do echo 'DISPLAY QMGR' | runmqsc QM1 | grep QMNAME & done | wc -l | grep -q 12`,
	"only PATH":            `echo 'DISPLAY QMGR' | env -i PATH="$PATH" runmqsc | grep -q QMNAME`,
	"dspmq":                `dspmq | grep -q 'QMNAME(QM1)'`,
	"here-document in sh":  hereDocument("sh"), "here-document in bash": hereDocument("bash"), "here-document in ksh": hereDocument("ksh"),
	"Perl's backticks": "perl -e 'use strict; use POSIX; use File::Temp; File::Temp->new; exit(`echo DISPLAY QMGR | runmqsc QM1` !~ /QMNAME/)'",
	"Python's subprocess": `python3 -c '
import getpass, shutil, subprocess, tempfile
getpass.getuser()
shutil.copy2(tempfile.mkstemp()[1], "copy")
assert "QMNAME(QM1)" in subprocess.run(["runmqsc", "QM1"], input="DISPLAY QMGR", text=True, capture_output=True, check=True).stdout
try:
    subprocess.run(["sleep", "100"], timeout=0.1)
except subprocess.TimeoutExpired:
    pass'`,
}

// hereDocument is longer than a pipe's buffer, so that each shell needs a temporary file.
func hereDocument(shell string) string {
	return shell + ` -c 'runmqsc QM1 << END | grep QMNAME
$(seq -f "* comment %g" 7000)
DISPLAY QMGR
END'`
}

func TestOrdinaryScripts(t *testing.T) {
	t.Parallel()
	for _, name := range []string{"bash", "ksh", "perl", "python3"} {
		program.Require(t, name)
	}
	forEachSetup(t, func(t *testing.T, s *site) {
		t.Helper()
		if s.isOff() {
			return
		}
		s.write("plugins/library", "library=read", 0o644)
		s.write("home/bin/sort", "#!/bin/sh\n", 0o755) // first in mqhk's PATH, and denied
		text := "#!/bin/sh\n"
		for name, command := range ordinary {
			text += fmt.Sprintf("errors=$( (%s) 2>&1 > /dev/null) && test -z \"$errors\" || { echo %q $errors; exit 2; }\n", command, name)
		}
		s.useScript(text + "echo all have worked; exit 1")
		s.want(s.plan(), "all have worked")
	})
}

// reports returns what the three commands that show the sandbox say.
func (s *site) reports() []string {
	_, list := s.run("plugin", "list")
	_, check := s.run("target", "check")
	return []string{list, check, s.plan(), s.plan("--verbose"), s.plan("--format", "html")}
}

func TestStatusIsReported(t *testing.T) {
	t.Parallel()
	const open = "run the real runmqsc"
	for name, test := range map[string]struct {
		landlock, sandbox, access string
		want                      []string
		isInForce, runs           bool
	}{
		"in force":          {"newest", "required", "", nil, true, true},
		"off":               {"newest", "off", "", []string{"none, because the plugins block has sandbox", open}, false, true},
		"without Landlock":  {"abi-0", "required", "", []string{"there is no sandbox", "the kernel has no Landlock", "even in a dry run"}, false, false},
		"further directory": {"newest", "required", `read = ["/opt/example"]`, []string{"it may also read /opt/example"}, true, true},
		"network":           {"newest", "required", "network = true", []string{"open to the network"}, false, true},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, newest)
			s.usePlugin(orders{Excess: "none"}.String()) // it can be locked only where it runs
			s.setup = setup{os.Getuid(), test.landlock, test.sandbox}
			s.access = fmt.Sprintf("access \"hostile\" { %s }\naccess \"check\" { %[1]s }", test.access)
			for _, install := range []func(){
				func() { s.usePlugin(orders{Excess: "none"}.String()) },
				func() {
					must(t, os.Remove(s.dir+"/plugins/mqhk-plugin-hostile"))
					s.useScript("#!/bin/sh\necho succeeded: end; exit 1")
				},
			} {
				install()
				for _, report := range s.reports() {
					s.want(report, test.want...)
					if strings.Contains(report, "in force") != test.isInForce {
						t.Errorf("in force must be %v: %s", test.isInForce, report)
					}
				}
				output := s.plan("--format", "json")
				if strings.Contains(output, "succeeded: end") != test.runs || strings.Contains(output, `"in_force": true`) != test.isInForce {
					t.Errorf("want runs=%v and in_force=%v: %s", test.runs, test.isInForce, output)
				}
			}
		})
	}
}

// By default, a system without a sandbox executes nothing of a script or plugin, and runs all other
// tasks. Each refusal has the line that ends it.
func TestWithoutSandbox(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	trace := s.dir + "/home/executed"
	s.usePlugin(orders{Excess: "none"}.String())
	s.landlock = "abi-0"
	s.write("plugins/check", "#!/bin/sh\necho > "+trace+"\necho OK\n", 0o755)
	s.write("plugins/mqhk-plugin-other", "#!/bin/sh\necho > "+trace+"\n", 0o755)
	const config = `plugins {
  directory = "../plugins"
  %s
}
policy "own" {
  extends         = "conservative"
  mode            = "apply"
  recovery_window = "0s"
  task "script" "check" {
    targets = ["*/*"]
    config { command = ["check"] }
  }
  task "hostile" "plugin" {
    targets = ["*/*"]
    config { orders = %q }
  }
}`
	configure := func(line string) {
		s.write("mqhk.d/own.hcl", fmt.Sprintf(config, line, orders{Excess: "none"}.String()), 0o600)
	}
	configure("")
	const line = `sandbox = "off"`
	for _, command := range []string{
		"plugin list", "plugin describe hostile", "plugin lock other", "plugin check plugins/check", "plugin check plugins/mqhk-plugin-other",
		"target check", "plan", "run", "status",
	} {
		_, output := s.run(strings.Fields(command)...)
		s.want(output, line, "even in a dry run")
	}
	s.mustRun("policy", "validate")
	_, output := s.run("run", "--apply")
	s.want(output, "saved 1 document (configuration)")
	if _, err := os.Stat(trace); err == nil {
		t.Fatal("a program was executed without a sandbox")
	}

	configure(line)
	if _, output := s.run("plan"); strings.Contains(output, "task-failed") {
		t.Errorf("a task fails with %s: %s", line, output)
	}
	_, err := os.Stat(trace)
	must(t, err)
}

func TestFurtherDirectory(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	shell, err := os.ReadFile("/bin/sh")
	must(t, err)
	script := "#!" + s.write("opt/sh", string(shell), 0o755) + "\necho it has run; exit 1"
	s.access = `access "other" { read = ["../opt"] }`
	s.useScript(script)
	s.want(s.plan(), "permission denied", "it runs in a sandbox")
	s.access = `access "check" { read = ["../opt"] }`
	s.useScript(script)
	s.want(s.plan(), "it has run")

	s.usePlugin(orders{Excess: "read " + s.dir + "/opt/sh"}.String())
	s.want(s.plan(), "permission denied", "it runs in a sandbox")
}

func TestDeniedScriptIsNotOK(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	s.useScript("#!/bin/sh\necho 'DISPLAY QLOCAL(*)' | runmqsc > " + s.dir + "/reply\nseq 1000 >&2\necho OK")
	s.want(s.plan(), "WARNING script-unknown", "reply: Permission denied", "it runs in a sandbox")
	s.useScript("#!/bin/sh\r\n")
	s.want(s.plan(), "carriage return")
}

// The site's directory has the configuration, so a program in it cannot read the files beside it.
func TestCheckUsesTheSandbox(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	for _, name := range []string{"./script", "./mqhk-plugin-x"} {
		s.write(name, "#!/bin/sh\ncat "+s.write("secret", "secret", 0o600)+"\nexit 9", 0o755)
		s.mustRun("target", "record", "--policy", "conservative", "--output", "qm1.mqt")
		_, output := s.run("plugin", "check", name, "--transcript", "qm1.mqt")
		s.want(output, "secret: Permission denied", "it runs in a sandbox")
		must(t, os.Remove(s.dir+"/qm1.mqt"))
	}
}

func TestPrivateDirectoryIsRefused(t *testing.T) {
	t.Parallel()
	s := newSite(t, newest)
	s.write("secrets/token", "token", 0o600)
	s.write("keys/id", "key", 0o600)
	s.write("mqm/mqs.ini", "QueueManager:\n Name=QM2\n Prefix=/var/mqm\n Directory=QM2\n DataPath="+s.dir+"/shared/QM2\n", 0o600)
	s.write("shared/QM2/qm.ini", "Log:\n LogPath="+s.dir+"/logs/QM2/\n", 0o600)
	s.write("mqhk.d/more.hcl", `
notify "chat" {
  kind  = "webhook"
  url   = "https://chat.example"
  token = file("../secrets/token")
}
store "other" {
  kind = "directory"
  path = "../copies"
}
queue_manager "QM2" {
  platform = "multiplatforms"
  connection "local" { data = "`+s.dir+`/mqm" }
}
queue_manager "QM3" {
  platform = "multiplatforms"
  connection "ssh" {
    host     = "mq.example"
    user     = "mqm"
    key_file = "../keys/id"
  }
}`, 0o600)
	must(t, os.Symlink("secrets", s.dir+"/link"))
	for dir, what := range map[string]string{
		"/": "the configuration", "../mqhk.d": "the configuration", "../secrets": "a key", "../link": "a key", "../keys": "a key",
		"../state": "the state", "../home": "the keys in the home", "../copies": "a store", "/proc": "the system's devices",
		"../estate": "MQ's data", "../mqm": "MQ's data", "../shared": "MQ's data", "../logs/QM2/active": "MQ's data", "/var/mqm": "MQ's data",
	} {
		s.access = fmt.Sprintf(`access "check" { read = [%q] }`, dir)
		s.useScript("#!/bin/sh\n")
		s.want(s.plan("--state", "state", "--target", "QM1"), "check is not started", "and with it "+what, `name a narrower directory in "read"`)
	}
	s.write("plugins/site.hcl", `plugins { directory = "." }`, 0o600)
	s.write("plugins/mqhk-plugin-x", "#!/bin/sh\n", 0o755)
	s.want(s.mustRun("--config", "plugins", "plugin", "list"), "and with it the configuration", "a directory of their own")
}

// A built-in plugin does not need the sandbox.
func TestBuiltinsRunWithoutSandbox(t *testing.T) {
	t.Parallel()
	s := newSite(t, setup{os.Getuid(), "abi-0", "required"})
	s.useScript("#!/bin/sh\n")
	if output := s.mustRun("plan", "--policy", "conservative"); strings.Contains(strings.ToLower(output), "sandbox") {
		t.Errorf("the report mentions the sandbox: %s", output)
	}
}
