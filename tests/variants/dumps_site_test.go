package variants

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim/variant"
	"github.com/mqhk/mqhk/internal/testutil/varianttest"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var dumpKinds = []kind{{"dumps", mq.Multiplatforms, func(s *site) { commandSite{s}.playDumps() }}}

// commandSite has MQ's commands in the directories bin and real.
type commandSite struct{ *site }

const commandSiteData = "estate/systems/SYS1/var/mqm"

func (s commandSite) install() {
	s.hasCommands = true
	for _, dir := range []string{"bin", "real"} {
		s.must(s.sim("commands", s.path(dir), "--program", harness.Program(s.t)))
	}
}

// wrap replaces a command with a script, in which $real is the command.
func (s commandSite) wrap(name, script string) {
	// A process that is forked meanwhile would keep the file open, and make it busy.
	write := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, s.path("bin/"+name))
	write.Stdin = strings.NewReader(fmt.Sprintf("#!/bin/sh\nreal='%s'\n%s\n", s.path("real/"+name), script))
	s.check(write.Run())
}

func (s commandSite) control(line string) (string, error) {
	return s.sim(append([]string{"control", "--"}, strings.Fields(line)...)...)
}

// playDumps has a queue manager that needs a password. It is finally rebuilt from its backup.
func (s commandSite) playDumps() {
	s.must(s.sim("init", "QM1", "--platform", "multiplatforms", "--pages", "64"))
	s.install()
	s.configure("password", "secretpw12")
	s.configure("site.hcl", `queue_manager "QM1" {`, `platform = "multiplatforms"`, `connection "local" {`,
		fmt.Sprintf("bin = %q\ndata = %q", s.path("bin"), s.path(commandSiteData)),
		`mq_user = "admin"`, `mq_password = file("password")`, `}`, `}`,
		`policy "nightly" {`, `recovery_window = "0s"`, `extends = "conservative"`, `mode = "apply"`, `task "diagnostics" "diagnostics" { enabled = false }`, `}`)
	s.must(s.sim("mqsc", "QM1", "ALTER QMGR SSLCRYP('hunter2')"))
	s.run()
	s.night("PAY")
	s.night("BILL")
	if !s.has(varianttest.DumpNeedsTerminal) {
		s.expectOK()
	}
	s.expectRecovery("QM1", func() {
		s.must(s.sim("fault", "QM1", "damage", "PAY"))
		report := s.run("--apply")
		s.expectAlarm("damage", report, finding.ObjectDamaged)
		s.expectSaved("PAY")
	}, func() error {
		_, err := s.control("rcrmqobj -m QM1 -t ql PAY")
		return err
	})
	if s.has(varianttest.DumpNeedsTerminal) {
		return
	}
	s.expectAuthorities()

	s.define("LATE")
	s.wrap("dmpmqcfg", `"$real" "$@" | sed '/setmqaut .*"PAY"/,$d'`)
	s.expectAlarm("cut authorities", s.run("--apply"), finding.BackupIncomplete)
	if s.has(variant.SetmqautBare) {
		s.expectSaved("LATE")
	}
	// The queue manager stops after mqhk has seen it running.
	s.wrap("dmpmqcfg", `"${real%/*}/endmqm" -i QM1 >/dev/null 2>&1; exec "$real" "$@"`)
	if output, _ := s.mqhk("plan", "--format", "json"); !strings.Contains(output, "the configuration was not saved") {
		s.t.Errorf("%s: a stopped queue manager gave a dump", silent)
	}
	s.wrap("dmpmqcfg", `exec "$real" "$@"`)
	s.rebuild()
}

func (s commandSite) define(queue string) {
	s.must(s.sim("mqsc", "QM1", "DEFINE QLOCAL("+queue+")", "SET AUTHREC PROFILE("+queue+") OBJTYPE(QUEUE) GROUP('pay') AUTHADD(GET)"))
}

// night checks that a new queue is saved, and that old extents are deleted.
func (s commandSite) night(queue string) {
	s.t.Helper()
	s.define(queue)
	s.must(s.sim("mqsc", "QM1", "RESET QMGR TYPE(ADVANCELOG)"))
	s.must(s.control("rcdmqimg -m QM1 -l -t ql *"))
	s.must(s.control("rcdmqimg -m QM1 -l -t qmgr"))
	s.must(s.control("endmqm -i QM1"))
	s.must(s.control("strmqm QM1"))
	report := s.run("--apply")
	if s.has(varianttest.DumpNeedsTerminal) {
		s.expectOnly(report, finding.BackupIncomplete)
		s.expectDone("advice", strings.Contains(fmt.Sprint(alarms(report)), "without a terminal"), "no alarm names the cause")
	} else {
		s.expectOnly(report)
	}
	s.expectSaved(queue)
	_, err := os.Stat(s.path(commandSiteData + "/log/QM1/active/S0000000.LOG"))
	s.expectDone("deletion", err != nil, "the first extent remains")
}

func (s commandSite) expectSaved(queue string) {
	s.t.Helper()
	script, err := s.mqhk("configuration", "show", "QM1", "--object", queue)
	s.expectDone("configuration", strings.Contains(script, "DEFINE QLOCAL") || s.has(varianttest.DumpNeedsTerminal), "the backup lacks %s: %v", queue, err)
}

func (s commandSite) expectAuthorities() {
	s.must(s.mqhk("archive", "restore", "QM1", "--document", "configuration", "--to", s.path("restored")))
	saved, err := os.ReadFile(s.path("restored/authorities.sh"))
	s.check(err)
	want := s.must(s.control("dmpmqcfg -m QM1 -o setmqaut"))
	varying := regexp.MustCompile(`(Script|Command issued).*`)
	s.expectDone("configuration", varying.ReplaceAllString(string(saved), "") == varying.ReplaceAllString(want, ""), "authorities.sh is\n%swant\n%s", saved, want)
}

func (s commandSite) rebuild() {
	script := s.must(s.mqhk("configuration", "show", "QM1"))
	if strings.Contains(script, "('***") {
		s.t.Errorf("%s: the backup would set a password to asterisks", unsafe)
	}
	s.must(s.control("dltmqm QM1"))
	if _, err := os.Stat(s.path(commandSiteData + "/log/QM1/mqhk.json")); (err == nil) != s.has(variant.DeleteKeepsOtherFiles) {
		s.t.Fatalf("mqhk.json after dltmqm: %v", err)
	}
	s.must(s.control("crtmqm -ll -lf 64 QM1"))
	s.must(s.control("strmqm QM1"))
	s.must(s.sim("mqsc", "QM1", script))
	s.run()
	s.night("NEW")
	s.expectSaved("PAY")
	s.expectOK()
}
