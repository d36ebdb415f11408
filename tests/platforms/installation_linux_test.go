package platforms

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/sim/multisim"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// installationKind says how a host differs from one with a single installation that is not the
// primary one.
type installationKind struct {
	primary     bool // all commands are linked into /usr/bin
	second      bool // QM2 belongs to another installation
	moves       bool // QM1 moves to MQ 10.0 after the dry run
	uninstalled bool // and the old installation is removed
	relocated   bool
	password    bool // CHCKLOCL(REQUIRED)
	secondary   bool // of an RDQM pair for disaster recovery, until it takes over
}

const (
	mqPasswordWord = "Tr0ub4dor" // survives any quoting
	mqPassword     = mqPasswordWord + ` '$x\`
)

func TestInstallations(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	kinds := map[string]installationKind{
		"not primary": {},
		"two":         {primary: true, second: true},
		"moved":       {primary: true, moves: true},
		"uninstalled": {moves: true, uninstalled: true},
		"relocated":   {relocated: true},
		"password":    {password: true},
		"secondary":   {secondary: true},
		"combined":    {second: true, moves: true, relocated: true, password: true},
	}
	for name, kind := range kinds {
		for _, via := range []string{"local", "ssh", "sudo"} {
			t.Run(name+"/"+via, func(t *testing.T) {
				if name != "combined" || via == "sudo" {
					testrun.NightlyOnly(t, "the combined kind covers most of it")
				}
				t.Parallel()
				h := newInstalledHost(t, kind, via)
				h.selftest()
				if kind.secondary {
					h.standBy()
				} else {
					h.configure()
				}
				h.applyAndRestore()
				if kind.password {
					h.refusePasswords()
				}
				h.expectNoPassword()
			})
		}
	}
}

// installedHost has IBM's layout under dir; see testdata/installation.sh.
type installedHost struct {
	selftestHost
	installationKind
	server  *sshtest.Server // nil for a local connection
	flags   []string        // select the host
	profile []string        // variables of a local login shell, which cron and systemd lack
}

func newInstalledHost(t *testing.T, kind installationKind, via string) *installedHost {
	dir := t.TempDir()
	h := &installedHost{installationKind: kind}
	h.selftestHost = selftestHost{T: t, dir: dir, bin: dir + "/usr/bin", data: dir + "/estate/systems/SYS1/var/mqm"}
	h.check(os.MkdirAll(h.bin, 0o700))
	h.replace("id", `test $# = 0 || exec /usr/bin/id "$@"; echo "$(/usr/bin/id | cut -d' ' -f1-3),1414(mqm)"`)
	h.replace("sudo", `shift 4; exec env -i PATH="$PATH" "$@"`)
	h.install("9.4.0.0")
	h.install("10.0.0.0")
	h.link("9.4.0.0")
	h.sim("init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--no-sync")
	h.sim("mqsc", "QM1", "DEFINE QLOCAL(ORDERS.IN) DEFPSIST(YES)")
	put := []string{"sim", "--estate", dir + "/estate", "control", "--", "amqsput", "ORDERS.IN", "QM1"}
	mqhktest.Execute(put, strings.NewReader("order\n"), t.Output(), t.Output())
	h.sim("mqsc", "QM1", "RESET QMGR TYPE(ADVANCELOG)", "RESET QMGR TYPE(ADVANCELOG)")
	h.sim("control", "--", "endmqm", "-i", "QM1") // RECLOG passes MEDIALOG
	h.sim("control", "--", "strmqm", "QM1")
	h.associate("QM1", "9.4.0.0")
	if kind.second {
		h.sim("control", "--", "crtmqm", "-lc", "-lf", "64", "QM2")
		h.sim("control", "--", "strmqm", "QM2")
		h.associate("QM2", "10.0.0.0")
	}
	h.sim("commands", dir+"/real", "--program", harness.Program(t))

	h.flags = []string{"--data", h.data} // a test cannot use /var/mqm
	var loginScript string
	if kind.relocated {
		ini := dir + "/etc/it's.ini"
		h.write("relocated", "")
		h.copyMQSIni()
		h.flags = nil
		loginScript = fmt.Sprintf("export MQ_OVERRIDE_DATA_PATH=%q AMQ_MQS_INI_LOCATION=%q", h.data, ini)
		switch via {
		case "local":
			h.profile = []string{"MQ_OVERRIDE_DATA_PATH=" + h.data, "AMQ_MQS_INI_LOCATION=" + ini}
		case "sudo":
			h.flags = []string{"--data", h.data, "--mqs-ini", ini}
		}
	}
	if kind.password {
		h.write("password/QM1", mqPassword)
		h.write("password/mqhk.txt", mqPassword+"\n")
	}
	if via != "local" {
		s := sshtest.Start(t, sshtest.Options{Path: h.bin, LoginScript: loginScript})
		h.server = s
		h.flags = append(h.flags, "ssh://"+s.User+"@"+s.Addr(), "--key-file", s.KeyFile, "--known-hosts", s.KnownHosts)
	}
	if via == "sudo" {
		h.flags = append(h.flags, "--sudo-user", "mqm")
	}
	return h
}

// copyMQSIni updates the relocated file from the simulator's, and marks it.
func (h *installedHost) copyMQSIni() {
	h.write("etc/it's.ini", h.read(h.data+"/mqs.ini")+"# relocated\n")
}

func (h *installedHost) instPath(version string) string { return h.dir + "/opt/mqm" + version }

func (h *installedHost) install(version string) {
	root := h.instPath(version)
	h.check(os.MkdirAll(root+"/bin", 0o700))
	h.check(os.MkdirAll(root+"/samp/bin", 0o700))
	only := circularScenario
	if h.hasFullSelftest() {
		only = "1-5"
	}
	head := fmt.Sprintf("installation='%s' version=%s only='*[%s]'\n", root, version, only)
	h.replace("../../opt/mqm"+version+"/command", head+h.read("testdata/installation.sh"))
	for _, name := range multisim.Commands() {
		dir := "/bin/"
		if strings.HasPrefix(name, "amqs") {
			dir = "/samp/bin/"
		}
		h.check(os.Symlink(root+"/command", root+dir+name))
	}
}

// link creates an installation's links in /usr/bin.
func (h *installedHost) link(version string) {
	for _, name := range multisim.Commands() {
		if name == "dspmqver" || h.primary && !strings.HasPrefix(name, "amqs") {
			h.check(os.RemoveAll(h.bin + "/" + name))
			h.check(os.Symlink(h.instPath(version)+"/bin/"+name, h.bin+"/"+name))
		}
	}
}

// associate does what setmqm does.
func (h *installedHost) associate(queueManager, version string) {
	h.write("associated/"+queueManager, h.instPath(version)+" "+version+"\n")
}

func (h *installedHost) sim(args ...string) {
	harness.Run(h.T, append([]string{"sim", "--estate", h.dir + "/estate"}, args...)...)
}

func (h *installedHost) read(path string) string {
	content, err := os.ReadFile(path)
	h.check(err)
	return string(content)
}

func (h *installedHost) write(name, content string) {
	path := filepath.Join(h.dir, name)
	h.check(os.MkdirAll(filepath.Dir(path), 0o700))
	h.check(os.WriteFile(path, []byte(content), 0o600))
}

// run runs mqhk, and returns its standard output. That or standard error must match pattern, in
// which a blank also matches a line break.
func (h *installedHost) run(status int, pattern string, args ...string) string {
	h.Helper()
	self, err := os.Executable()
	h.check(err)
	cmd := exec.Command(self, append([]string{"--state", "state", "--log-level", "debug"}, args...)...)
	cmd.Dir = h.dir
	cmd.Env = slices.Concat(os.Environ(), h.profile, []string{harness.EnvTestBuild + "=1"})
	if h.server == nil {
		cmd.Env = append(cmd.Env, "PATH="+h.bin+":/usr/bin:/bin")
	}
	var log strings.Builder
	cmd.Stderr = &log
	stdout, err := cmd.Output()
	output := string(stdout) + log.String()
	h.Logf("mqhk %s\n%s", strings.Join(args, " "), stdout)
	wanted := regexp.MustCompile("(?s)" + strings.ReplaceAll(pattern, " ", `\s+`))
	if cmd.ProcessState.ExitCode() != status || !wanted.MatchString(output) || strings.Contains(output, mqPasswordWord) {
		h.Fatalf("got %v, want exit status %d, a match for %s and no password:\n%s", err, status, pattern, &log)
	}
	return string(stdout)
}

func (h *installedHost) readBundle(name, file string) string {
	bundle, err := zip.OpenReader(filepath.Join(h.dir, name))
	h.check(err)
	defer bundle.Close()
	content, err := fs.ReadFile(bundle, file)
	h.check(err)
	return string(content)
}

// hasFullSelftest reports whether crtmqm accepts all queue managers of the self-test, instead of
// one. The kinds with two installations have every layout that the self-test can notice.
func (h *installedHost) hasFullSelftest() bool { return testrun.Nightly() && h.second }

func (h *installedHost) selftest() {
	args := append([]string{"selftest", "--yes", "-o", "bundle.zip"}, h.flags...)
	if h.hasFullSelftest() {
		h.run(0, `, 0 failed, 1 skipped`, args...)
	} else {
		h.run(1, `ok sample programs.*ok circular/configbackup.*, 3 failed`, args...)
	}
	if h.relocated {
		h.copyMQSIni()
	}
	commands := h.readBundle("bundle.zip", "commands.txt")
	if !strings.Contains(commands, "\n# Number of Inquiry commands completed: 4") {
		h.Errorf("the bundle lacks the trailer of dmpmqcfg -o setmqaut:\n%s", commands)
	}
}

func (h *installedHost) discover(flags ...string) {
	flags = append(flags, h.flags...)
	if h.server == nil {
		h.run(0, `Found`, append([]string{"init", fmt.Sprint("--all=", h.secondary)}, flags...)...)
	} else {
		blocks := h.run(0, `queue_manager "QM1"`, append([]string{"target", "discover"}, flags...)...)
		if h.secondary {
			blocks = regexp.MustCompile(`(?m)^# (queue_manager|  |})`).ReplaceAllString(blocks, "$1")
		}
		h.write("mqhk.d/QM1.hcl", blocks)
	}
	h.write("mqhk.d/policy.hcl", "store \"vault\" {\nkind = \"directory\"\npath = \"../vault\"\nsame_filesystem = true\n}\n"+harness.WithoutImages("fast-startup"))
}

func (h *installedHost) configure() {
	discover := append([]string{"target", "discover"}, h.flags...)
	if h.password {
		h.run(0, `QM1 was skipped: [^\n]*"mq_password"`, discover...)
		h.discover("--mq-user", "mqadmin", "--mq-password-file", "password/mqhk.txt")
	} else {
		h.discover()
	}
	h.run(0, `QM1 was skipped: already configured`, discover...)
}

// standBy configures and runs mqhk while the queue manager's data is not mounted.
func (h *installedHost) standBy() {
	dirs := []string{h.data + "/qmgrs/QM1", h.data + "/log/QM1"}
	h.write("secondary", "")
	for _, dir := range dirs {
		h.check(os.Rename(dir, dir+".unmounted"))
	}
	h.discover()
	h.run(0, `standby`, "target", "check")
	h.run(0, `standby`, "run")
	h.run(0, `standby`, "run", "--apply")
	for _, dir := range dirs {
		h.check(os.Rename(dir+".unmounted", dir))
	}
	h.check(os.Remove(h.dir + "/secondary"))
}

func (h *installedHost) applyAndRestore() {
	h.profile = nil
	h.run(0, `would archive [1-9]`, "run")
	if h.moves {
		h.associate("QM1", "10.0.0.0")
	}
	if h.uninstalled {
		h.check(os.RemoveAll(h.instPath("9.4.0.0")))
		h.link("10.0.0.0")
	}
	h.write("mqhk.d/images.hcl", `policy "images" { extends = "conservative" }`)
	h.run(0, `yes \w+ images rcdmqimg`, "target", "check")
	h.check(os.Remove(h.dir + "/mqhk.d/images.hcl"))
	h.run(0, `DELETED ARCHIVED .*QM1 ok [1-9] [1-9]`, "run", "--apply")
	h.sim("fault", "QM1", "damage", "ORDERS.IN")
	h.run(0, `done .*from store vault`, "archive", "restore", "QM1", "--for", "media")
	h.sim("control", "--", "rcrmqobj", "-m", "QM1", "-t", "qlocal", "ORDERS.IN")

	h.run(0, ``, "archive", "restore", "QM1", "--document", "configuration", "--to", "restored")
	if h.relocated != strings.Contains(h.read(h.dir+"/restored/mqs.ini"), "# relocated") {
		h.Error("the backup has the wrong mqs.ini")
	}
	if h.second {
		h.run(0, ``, "archive", "restore", "QM2", "--document", "configuration", "--to", "restored2")
	}
}

func (h *installedHost) refusePasswords() {
	h.run(0, ``, "target", "record", "--target", "QM1", "-o", "QM1.mqt")
	if testrun.Nightly() {
		h.run(0, ` 0 failed`, "selftest", "QM1", "-o", "target.zip")
		h.write("target.mqt", h.readBundle("target.zip", "target.mqt"))
	}

	h.write("password/QM1", "changed")
	// The run is partial, because it cannot save the configuration without the password.
	h.run(3, `Check "mq_user", "mq_password"`, "run", "--target", "QM1", "--apply", "--fail-on", "never")
	if refused := h.read(h.dir + "/refused"); refused != "mqadmin\n" {
		h.Errorf("a wrong password was sent more than once:\n%s", refused)
	}

	h.write("password/mqhk.txt", mqPassword+"\nDELETE QLOCAL(ORDERS.IN)\n")
	h.run(4, `has 2 lines; keep only the value of mq_password`, "plan", "--target", "QM1")

	files, err := fs.Glob(os.DirFS(h.dir), "mqhk.d/QM*.hcl")
	h.check(err)
	for _, name := range files {
		h.write(name, regexp.MustCompile(`mq_(user|password) .*`).ReplaceAllString(h.read(h.dir+"/"+name), ""))
	}
	h.run(0, `CHCKLOCL is REQUIRED or REQDADM, set "mq_user" and "mq_password"`, "plan", "--target", "QM1", "--fail-on", "never")
}

// expectNoPassword searches the command lines, transcripts, ledger, store and restored files.
func (h *installedHost) expectNoPassword() {
	if h.server != nil {
		h.write("ssh-commands", strings.Join(h.server.Commands(), "\n"))
	}
	h.check(os.RemoveAll(h.dir + "/password"))
	h.check(os.RemoveAll(h.dir + "/opt"))
	h.check(filepath.WalkDir(h.dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		content := h.read(path)
		if strings.Contains(content, mqPasswordWord) {
			h.Errorf("%s has the password", path)
		}
		if strings.Contains(content, "Enter password") {
			h.Errorf("%s has the prompt", path)
		}
		return nil
	}))
}
