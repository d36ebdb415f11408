package manual

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var (
	yamlBlock     = lazyregexp.New("(?ms)^```yaml\n(.*?)^```$")
	advisedInit   = lazyregexp.New(`(?m)^ +(mqhk init .*)`)
	printedBlock  = lazyregexp.New(`(?ms)^  target "NEWQM" \{.*?\}\n`)
	commentedLine = lazyregexp.New(`(?m)^# (queue_manager|  |\})`)
)

// estateSite has simulated Linux hosts behind real SSH servers. Every second one has a test queue manager.
type estateSite struct {
	*pageRunner
	servers []*sshtest.Server
}

func newEstateSite(t *testing.T, hosts int) estateSite {
	testrun.Linux(t)
	s := estateSite{pageRunner: newPageRunner(t, "guides/estate.md")}
	s.rewrite = func(text string) string { return strings.ReplaceAll(text, "/etc/mqhk", s.path("mqhk.d")) }
	var addresses, knownHosts string
	for i := range hosts {
		system := fmt.Sprintf("MQ%02d", i+1)
		s.sim("init", []string{"PAY", "TEST"}[i%2]+system[2:], "--platform", "multiplatforms", "--system", system, "--pages", "64")
		s.sim("commands", s.path(system), "--system", system, "--program", harness.Program(t))
		s.writeProgram(system+"/sudo", `shift 4; exec "$@"`)
		s.writeProgram(system+"/readlink", `[ "$1" = /etc/localtime ] && echo /usr/share/zoneinfo/UTC || PATH=${PATH#*:} readlink "$@"`)
		server := sshtest.Start(t, sshtest.Options{Path: s.path(system)})
		s.servers = append(s.servers, server)
		harness.WriteFile(t, filepath.Join(server.Dir, "authorized_keys"), s.read(filepath.Join(s.servers[0].Dir, "authorized_keys")))
		addresses += "ssh://" + server.User + "@" + server.Addr() + "\n"
		knownHosts += s.read(server.KnownHosts)
	}
	harness.WriteFile(t, s.path("hosts.txt"), addresses)
	harness.WriteFile(t, s.path("mqhk.d/known_hosts"), knownHosts)
	harness.WriteFile(t, s.path("mqhk.d/id_ed25519"), s.read(s.servers[0].KeyFile))
	return s
}

func (s estateSite) path(name string) string { return filepath.Join(s.dir, name) }

func (s estateSite) sim(args ...string) {
	s.t.Helper()
	harness.Run(s.t, append([]string{"sim", "--estate", s.path("estate")}, args...)...)
}

func (s estateSite) read(path string) string {
	s.t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		s.t.Fatal(err)
	}
	return string(text)
}

func (s estateSite) writeProgram(name, script string) {
	s.t.Helper()
	if err := os.WriteFile(s.path(name), []byte("#!/bin/sh\n"+script+"\n"), 0o700); err != nil {
		s.t.Fatal(err)
	}
}

func (s estateSite) initCommand() string {
	return strings.TrimSpace(commandBlock.FindStringSubmatch(s.page)[1])
}

func (s estateSite) policies() string { return hclBlock.FindStringSubmatch(s.page)[1] }

func TestEstatePage(t *testing.T) {
	s := newEstateSite(t, 2)
	s.match(s.initCommand()+" ssh://nobody@127.0.0.1:1 # exit 1", `(?s)PAY01.hcl.*TEST02.hcl.*nothing was added from 1 of 3 hosts.*127.0.0.1:1`)
	s.match(s.initCommand(), "No file was written")
	harness.WriteFile(t, s.path("mqhk.d/policy.hcl"), s.policies())
	s.match("mqhk target list", `PAY01 +multiplatforms +127.0.0.1 +production +plan +16d\nTEST02 +multiplatforms +127.0.0.1 +test +plan +0s\n`)

	// Of two new queue managers, only one has a log that grows.
	s.sim("init", "NEWQM", "--platform", "multiplatforms", "--system", "MQ01", "--pages", "64")
	s.sim("init", "CIRCULAR", "--platform", "multiplatforms", "--system", "MQ01", "--pages", "64", "--log", "circular")
	s.run("mqhk run")
	status := s.run("mqhk status --verbose # exit 3: not-configured")
	if strings.Count(status, "is not configured") != 1 || strings.Contains(status, "CIRCULAR") {
		t.Fatalf("want one warning, about NEWQM:\n%s", status)
	}

	live := strings.ReplaceAll(s.policies(), `"plan"`, `"apply"`)
	harness.WriteFile(t, s.path("mqhk.d/policy.hcl"), live)
	advice := s.run(advisedInit.FindStringSubmatch(status)[1])
	s.run("! mqhk target list | grep NEWQM")
	s.run("mqhk status # exit 3: NEWQM")
	harness.WriteFile(t, s.path("mqhk.d/policy.hcl"), strings.Replace(live, "}\n", printedBlock.FindString(advice)+"}\n", 1))
	harness.WriteFile(t, s.path("mqhk.d/NEWQM.hcl"), commentedLine.ReplaceAllString(s.read(s.path("mqhk.d/NEWQM.hcl")), "$1"))
	s.match("mqhk target list", `NEWQM .* production +plan +16d\nPAY01 .* production +apply +16d\n`)

	harness.WriteFile(t, s.path("mqhk.d/policy.hcl"), strings.Replace(s.policies(), `["TEST*"]`, `["TEST*", "NEWQM"]`, 1))
	s.match("mqhk status", "Excluded: NEWQM")
}

// The play writes the same files as the page's command, and then has nothing to change.
func TestEstatePlay(t *testing.T) {
	testrun.NightlyOnly(t, "it needs Ansible")
	program.Require(t, "ansible-playbook")
	s := newEstateSite(t, 25)
	s.run("cp -r mqhk.d unconfigured")
	s.run(s.initCommand())
	harness.WriteFile(t, s.path("mqhk.d/policy.hcl"), s.policies())
	s.run("mv mqhk.d by-hand && mv unconfigured mqhk.d")

	// The inventory names each host by its port.
	inventory := "[mqhk]\nlocalhost ansible_connection=local ansible_become=false ansible_python_interpreter='{{ ansible_playbook_python }}'\n[mq]\n"
	for _, server := range s.servers {
		inventory += fmt.Sprintln(server.Port)
	}
	play := strings.NewReplacer("ssh://mqhk@", "ssh://"+s.servers[0].User+"@127.0.0.1:", "mqhk init", harness.Program(t)+" init",
		"mqhk policy", harness.Program(t)+" policy").Replace(yamlBlock.FindStringSubmatch(s.page)[1])
	harness.WriteFile(t, s.path("inventory"), inventory)
	harness.WriteFile(t, s.path("play.yml"), s.rewrite(play))
	harness.WriteFile(t, s.path("policy.hcl"), s.policies())
	const playbook = "LC_ALL=C.UTF-8 ANSIBLE_HOME=$PWD/ansible ANSIBLE_REMOTE_TMP=$PWD/ansible ansible-playbook -i inventory play.yml </dev/null"
	s.match(playbook, `changed=2 +unreachable=0 +failed=0`)
	s.run("diff -r by-hand mqhk.d")
	s.match("mqhk policy validate", "2 policies, 25 targets")
	s.match(playbook, `changed=0 +unreachable=0 +failed=0`)

	s.sim("init", "NEWQM", "--platform", "multiplatforms", "--system", "MQ01", "--pages", "64")
	harness.WriteFile(t, s.path("policy.hcl"), strings.ReplaceAll(s.policies(), `"plan"`, `"apply"`))
	s.match(playbook, `NEWQM at .*would go live`)
}
