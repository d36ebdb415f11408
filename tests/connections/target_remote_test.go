package connections

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// remoteSite is a configuration directory, a state directory and an estate.
type remoteSite struct {
	t   *testing.T
	dir string
}

func newRemoteSite(t *testing.T) remoteSite {
	t.Helper()
	testrun.Integration(t)
	t.Parallel()
	s := remoteSite{t, t.TempDir()}
	s.configure("")
	return s
}

func (s remoteSite) path(name string) string { return filepath.Join(s.dir, name) }

func (s remoteSite) configure(text string) { harness.WriteFile(s.t, s.path("mqhk.d/site.hcl"), text) }

func (s remoteSite) flags() []string {
	return []string{"--config", s.path("mqhk.d"), "--state", s.path("state")}
}

// run runs mqhk, checks its exit status, and returns its standard output, or its standard
// error if it printed nothing else.
func (s remoteSite) run(status int, args ...string) string {
	s.t.Helper()
	var stdout, stderr strings.Builder
	got := harness.Execute(append(s.flags(), args...), &stdout, &stderr)
	s.t.Logf("mqhk %s\n%.3000s%s", strings.Join(args, " "), &stdout, &stderr)
	if got != status {
		s.t.Fatalf("exit status %d, want %d", got, status)
	}
	if stdout.Len() == 0 {
		return stderr.String()
	}
	return stdout.String()
}

func (s remoteSite) sim(args ...string) {
	s.t.Helper()
	harness.Run(s.t, append([]string{"sim", "--estate", s.path("estate")}, args...)...)
}

func (s remoteSite) match(text string, patterns ...string) {
	s.t.Helper()
	for _, pattern := range patterns {
		if !regexp.MustCompile(pattern).MatchString(text) {
			s.t.Errorf("the output does not match %s", pattern)
		}
	}
}

// checkRecording checks that a transcript of the only target gives the same plan as its
// connection.
func (s remoteSite) checkRecording() {
	s.t.Helper()
	file := filepath.Join(s.t.TempDir(), "plain.mqt")
	s.run(0, "target", "record", "--policy", "conservative", "-o", file)
	live := harness.PlanJSON(s.t, append(s.flags(), "--policy", "conservative")...)
	replayed := harness.PlanJSON(s.t, append(s.flags(), "--policy", "conservative", "--transcript", file)...)
	if diff := cmp.Diff(live, replayed, harness.WithoutFileTasks, cmp.FilterPath(harness.IsObservedTime, cmp.Ignore())); diff != "" {
		s.t.Errorf("over the connection (-), on the transcript (+):\n%s", diff)
	}
}

// checkAnonymised looks for whole words, because a random pseudonym may contain a short name.
func (s remoteSite) checkAnonymised(names ...string) {
	s.t.Helper()
	anonymised := s.run(0, "target", "record", "--policy", "conservative", "--anonymise")
	for _, name := range names {
		if line := regexp.MustCompile(`(?i).*\b` + regexp.QuoteMeta(name) + `\b.*`).FindString(anonymised); line != "" {
			s.t.Errorf("the anonymised transcript contains %s: %s", name, line)
		}
	}
}

// startSSH serves the estate's commands, and returns the command line that discovers them.
func (s remoteSite) startSSH(commandFlags ...string) (*sshtest.Server, []string) {
	s.t.Helper()
	server := sshtest.Start(s.t, sshtest.Options{Path: s.path("bin"), SFTP: "sftp-server"})
	s.sim(append([]string{"commands", s.path("bin"), "--program", harness.Program(s.t)}, commandFlags...)...)
	return server, []string{"target", "discover", "ssh://" + server.User + "@" + server.Addr(), "--key-file", server.KeyFile, "--known-hosts", server.KnownHosts}
}

func (s remoteSite) writeProgram(name, script string) {
	s.t.Helper()
	if err := os.WriteFile(s.path("bin/"+name), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		s.t.Fatal(err)
	}
}

func TestTargetCommandsOnRemoteMultiplatforms(t *testing.T) {
	testrun.Integration(t)
	s := newRemoteSite(t)
	s.sim("init", "QM1", "--platform", "multiplatforms", "--pages", "64", "--primaries", "10", "--no-sync")
	s.sim("workload", "QM1", "office", "--seed", "7")
	s.sim("advance", "1h")
	server, discover := s.startSSH()
	s.writeProgram("readlink", "echo /usr/share/zoneinfo/Asia/Tokyo")
	discover = append(discover, "--data", s.path("estate/systems/SYS1/var/mqm"))
	s.match(s.run(0, discover...), `(?m)^queue_manager "QM1"`) // runmqsc is in PATH, but not in the installation
	found := s.run(0, append(discover, "--bin", s.path("bin"))...)
	s.match(found, `platform = "multiplatforms"`, `zone += "Asia/Tokyo"`)
	s.configure(found)
	s.checkRecording()
	s.checkAnonymised("127.0.0.1", "QM1")

	// The store is on the file system of the log's path, but that path is on another host.
	// The targets before QM1 cannot be reached.
	broken := func(name, pattern, replacement string) string {
		return strings.ReplaceAll(regexp.MustCompile(pattern).ReplaceAllString(found, replacement), `"QM1"`, `"`+name+`"`)
	}
	harness.WriteFile(t, s.path("empty"), "")
	s.configure(found + "store \"vault\" {\nkind = \"directory\"\npath = \"../vault\"\n}\n" +
		broken("HOSTKEY", `known_hosts.*`, `known_hosts = "../empty"`) +
		broken("KEY", `key_file.*`, `key_file = "missing"`) +
		broken("JUMP", `bin .*`, `jump_host = "me:hunter2@gateway"`) +
		broken("SUDO", `bin .*`, `sudo_user = "mqm"`))
	s.writeProgram("sudo", "echo 'sudo: a password is required' >&2; exit 1")
	report := s.run(1, "target", "check")
	s.match(report, `HOSTKEY: 0 of 1 .*\n.*\n.*host key .* is not in`, `KEY: 0 of 1 .*\n.*\n.*"key_file"`, `JUMP: 0 of 1 .*\n.*\n.*"jump_host"`,
		`SUDO: 0 of 1 .*\n.*sudo to mqm\n.*NOPASSWD`, fmt.Sprintf(`yes .*connection ssh to 127.0.0.1 port %d as `, server.Port), `yes +required +delete`)
	if strings.Contains(report, "file system from the log") || strings.Contains(report, "hunter2") {
		t.Error("the report compares the store with a remote log, or shows a password")
	}
	s.selftest(1, "HOSTKEY", "127.0.0.1", "TestTargetCommands")
	s.writeProgram("ls", "echo 'ls: Not a recognized flag: -' >&2; exit 2")
	s.match(s.run(1, "target", "check", "QM1"), `tools of the host\n.*not working: ls;`)
}

func TestTargetCommandsOnRemoteIBMi(t *testing.T) {
	testrun.Integration(t)
	s := newRemoteSite(t)
	s.sim("init", "ORDERS", "--threshold", "512KiB", "--no-sync")
	_, discover := s.startSSH()
	found := s.run(0, discover...)
	s.match(found, `platform = "ibmi"`, `library += "QMORDERS"`, `# zone =`)
	s.configure(found)
	s.match(s.run(0, "target", "check"), `yes .*connection ssh`)
	s.checkRecording()
	s.selftest(0, "ORDERS", "127.0.0.1")

	// The simulator's /QIBM is not on this machine, so another directory takes its place.
	s.writeProgram("sh", `case $4 in /QIBM/*/qmgrs) echo no;; /QIBM/*) exec /bin/sh -c "$2" sh /tmp;; *) exec /bin/sh "$@";; esac`)
	s.match(s.run(1, "target", "check"), `no .*write mqhk.json\n.*/QIBM/UserData/mqm/qmgrs`, `yes .*delete in /QIBM/UserData/mqm/errors`)
}

func TestTargetCommandsOnRemoteZOS(t *testing.T) {
	s := newRemoteSite(t)
	server := servetest.Start(t, servetest.NewEstate(t))
	address := strings.Replace(server.URL, "127.0.0.1", "localhost", 1)
	discover := []string{"target", "discover", address, "--user", server.User, "--ca-file", server.CAFile, "--password-file"}
	harness.WriteFile(t, s.path("wrong.txt"), "hunter2")
	s.match(s.run(1, append(discover, s.path("wrong.txt"))...), `password of user MQHK was rejected`)
	discover = append(discover, server.PasswordFile)
	s.configure(s.run(0, discover...))
	s.match(s.run(4, "policy", "validate"), `missing zone`)

	s.configure("")
	found := s.run(0, append(discover, "--zone", "Europe/Berlin")...)
	s.match(found, `^# QSG1.*\nsharing_group "QSG1" {\n +members = \["QM01", "QM02", "QMBK"\]`, `password = file\(`)
	s.configure(found)
	s.match(s.run(0, "target", "check"), `yes .*connection mqweb to https://localhost:\d+ as MQHK`, `needs z/OSMF`)
	s.match(s.selftest(0, "QSG1"), `skipped .*needs z/OSMF`)
	s.checkRecording()

	withZOSMF := func(url string) string {
		return strings.TrimSuffix(found, "}\n") + fmt.Sprintf("connection \"zosmf\" {\nurl = %q\nuser = %q\npassword = file(%q)\nca_file = %q\nbsds = [\"MQ.*.BSDS01\"]\n}\n}\n",
			url, server.User, server.PasswordFile, server.CAFile)
	}
	s.configure(withZOSMF(address))
	s.match(s.run(0, "target", "check"), `yes .*connection mqweb.*\n +yes .*connection zosmf`, `yes .*BSDS`)
	s.checkRecording()
	s.checkAnonymised("localhost", "QSG1", server.Password)
	s.selftest(0, "QSG1", "QM01", "APP1", server.Password)
	s.match(s.run(1, "note", "pageset-backup", "QSG1"), `noted: .*QM02`)
	s.match(s.run(0, discover...), `^# QSG1 was skipped: already configured.*\n$`)

	// Without z/OSMF, one check fails, and those of mqweb still run.
	s.configure(withZOSMF(address + "/elsewhere"))
	report := s.run(1, "target", "check")
	s.match(report, `no .*connection zosmf`, `yes .*DISPLAY USAGE`)
	if strings.Contains(report, "BSDS") || strings.Contains(report, "SYSLOG") {
		t.Error("the checks that need z/OSMF were not omitted")
	}
	s.checkAnonymised("localhost", "elsewhere", "user "+server.User)
	s.match(s.selftest(1, "QSG1", "as "+server.User), `FAILED +connection zosmf`, `ok +reply to MQSC QSG1: DISPLAY GROUP`)
	if slices.ContainsFunc(server.Requests(), func(r servetest.Request) bool { return r.Changes }) {
		t.Error("a request changed the estate")
	}
}
