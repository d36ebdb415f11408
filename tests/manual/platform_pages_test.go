package manual

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/sim/server"
	"github.com/mqhk/mqhk/internal/lazyregexp"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/servetest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var (
	stepHeading = lazyregexp.New(`(?m)^## \d+\. .*$`)
	// codeBlock matches a code block. Group 1 is its language, and group 2 its content.
	codeBlock = lazyregexp.New("(?ms)^```(\\w+)\n(.*?)^```$")
	// setting matches the name of an argument in a line of HCL.
	setting = lazyregexp.New(`^ *(\w+) +=`)
)

// A step that sent the reader to another page would hide words from the limit.
func TestPlatformPagesAreShort(t *testing.T) {
	for _, name := range []string{"docs/platforms/ibmi.md", "docs/platforms/zos.md"} {
		page := readRepositoryFile(t, name)
		words := len(strings.Fields(page))
		steps := len(stepHeading.FindAllString(page, -1))
		if words > 1200 || steps == 0 || steps > 8 {
			t.Errorf("%s has %d words and %d steps, want at most 1200 and 8", name, words, steps)
		}
		beforeLastLine := page[:strings.LastIndex(strings.TrimSpace(page), "\n")]
		if link := markdownLink.FindString(beforeLastLine); link != "" {
			t.Errorf("%s has the link %s; only its last paragraph may lead to other pages", name, link)
		}
	}
}

// platformSite follows the page of a platform. The directory mqhk.d stands for /etc/mqhk.
type platformSite struct {
	*pageRunner
	// edit makes the change that an HCL block of the page shows.
	edit func(block string)
}

// newPlatformSite returns a site on which only the package is installed.
func newPlatformSite(t *testing.T, page string) *platformSite {
	t.Helper()
	testrun.Integration(t)
	s := &platformSite{pageRunner: newPageRunner(t, page)}
	s.edit = func(block string) { s.uncomment(policyFile, block) }
	s.run("mkdir -m 700 mqhk.d")
	return s
}

// replaceInCommands gives pairs of a text of the page and its equivalent on this machine.
func (s *platformSite) replaceInCommands(pairs ...string) {
	s.rewrite = strings.NewReplacer(append(pairs, "/etc/mqhk", filepath.Join(s.dir, "mqhk.d"))...).Replace
}

// followStep runs the commands of a step, and makes its edits. It leaves out the console blocks,
// which need root or a terminal on IBM i. It returns the output of the last shell command.
func (s *platformSite) followStep(number int) string {
	s.t.Helper()
	return s.followSection(stepHeading.FindAllString(s.page, -1)[number-1])
}

func (s *platformSite) followSection(heading string) (output string) {
	s.t.Helper()
	notSimulated := []string{"CRTJOBD", "STRTCPSVR"}
	for _, block := range codeBlock.FindAllStringSubmatch(s.section(heading), -1) {
		language := block[1]
		if language == "hcl" {
			s.edit(block[2])
		}
		for line := range strings.Lines(block[2]) {
			line = strings.TrimSpace(line)
			command, _, _ := strings.Cut(line, " ")
			if language == "sh" {
				output = s.run(line)
			} else if language == "cl" && !slices.Contains(notSimulated, command) {
				s.runCL(line)
			}
		}
	}
	return output
}

// enterValues replaces the lines of a file with those of block that set the same arguments. It looks
// only after the text from.
func (s *platformSite) enterValues(file, from, block string) {
	s.t.Helper()
	before, after, _ := strings.Cut(s.run("cat "+file), from)
	for line := range strings.Lines(block) {
		old := regexp.MustCompile(`(?m)^ *` + setting.FindStringSubmatch(line)[1] + ` +=.*\n`).FindString(after)
		if old == "" {
			s.t.Fatalf("%s of mqhk init has no line like %q", file, line)
		}
		after = strings.Replace(after, old, s.rewrite(line), 1)
	}
	s.writeStepFile(file, before+from+after)
}

// night does what the agent does at 04:00. An agent would wait for the real clock, because the
// targets do not use the simulator's connection.
func (s *platformSite) night() {
	s.t.Helper()
	s.run("mqhk run --apply --fail-on warning")
}

// mqhk logs in through OpenSSH with the page's key, and has only the authorities that the page grants.
func TestIBMiPage(t *testing.T) {
	const oldestExists = "mqhk sim cl ORDERS 'CHKOBJ OBJ(QMORDERS/AMQA000000) OBJTYPE(*JRNRCV)'"
	s := newPlatformSite(t, "platforms/ibmi.md")
	program.Require(t, "ssh-keygen")
	program.Require(t, "ssh-keyscan")
	s.run("mqhk sim init ORDERS --zone Europe/Berlin --threshold 512KiB --no-sync")
	s.run("mqhk sim workload ORDERS office && mqhk sim advance 130m && mqhk sim workload ORDERS stop")
	s.runCL("CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)") // with a third receiver, media images are due
	sshd, _ := harness.ServeIBMi(t, filepath.Join(s.dir, "estate"), "MQHK")
	s.replaceInCommands(
		"MQHK@ibmi1.example.com", sshd.User+"@"+sshd.Addr(),
		"ibmi1.example.com", fmt.Sprintf("-t ed25519 -p %d %s", sshd.Port, sshd.Host))

	s.followStep(1)
	s.followStep(2)
	s.run("cp /etc/mqhk/id_ed25519.pub '" + sshd.Dir + "/authorized_keys'")
	s.followStep(3)
	s.followStep(4)
	if plan := s.followStep(5); !regexp.MustCompile(`(?s)restart +AMQA\d+ .*AMQ7460.*media.* AMQA\d+ .*AMQ7462`).MatchString(plan) {
		t.Errorf("the plan lacks the recovery points:\n%s", plan)
	}
	s.run("mkdir -m 700 vault")
	s.followStep(6)
	s.editFile(policyFile, "/backup/mqhk", "../vault")
	s.followStep(7)

	s.run(oldestExists)
	s.night()
	s.run(oldestExists + " # exit 1: CPF9801")
	s.match("ls -R vault", `AMQA000000`)
	s.followStep(8)
	s.match(monitorCommand, `\nORDERS +ok +apply +[\d.]+ .iB +\S+ +yes +\d{4}-`)
	s.run("mqhk sim fault ORDERS crash") // under conservative, an IPL needs nothing
	s.runCL("STRMQM MQMNAME(ORDERS)")

	s.editFile(policyFile, `extends = "conservative"`, `extends = "aggressive"`)
	s.run("mqhk sim fault ORDERS open-unit ORDERS.IN")
	s.runCL("CHGJRN JRN(QMORDERS/AMQAJRN) JRNRCV(*GEN)")
	s.night()
	s.match(monitorCommand, `(?s)\nORDERS +ok +apply .* after restore .*a restart would fail`)
	s.run("mqhk sim fault ORDERS crash")
	s.run("mqhk sim cl ORDERS 'STRMQM MQMNAME(ORDERS)' # exit 1: AMQ7432")
	s.followSection("## At an IPL")
	s.runCL("STRMQM MQMNAME(ORDERS)")
}

// The group is behind the server of mqhk sim serve. Until now, a job of the site has backed up its structures.
func TestZOSPage(t *testing.T) {
	const (
		groupFile = "mqhk.d/QSG1.hcl"
		backupJob = "mqhk sim mqsc QMBK 'BACKUP CFSTRUCT(*)'"
	)
	s := newPlatformSite(t, "platforms/zos.md")
	s.run("mqhk sim init QSG1 --platform zos --members QMA1,QMA2 --backup-member QMBK --zone Europe/Berlin --no-sync")
	for range 4 {
		s.run("mqhk sim mqsc QMA1 'ARCHIVE LOG' && mqhk sim advance 2m")
	}
	s.run(backupJob + " && mqhk sim advance 65m")
	zos := servetest.Start(t, filepath.Join(s.dir, "estate"), func(o *server.Options) { o.BackupDelay = time.Nanosecond })
	s.replaceInCommands("https://sysa.example.com:9443", zos.URL, "https://sysa.example.com", zos.URL, "/dev/stdin", zos.PasswordFile)
	editPolicy := s.edit
	lastBackup := func() string { return s.run("mqhk sim mqsc QMBK 'DISPLAY CFSTATUS(APP1) TYPE(BACKUP)'") }

	s.run("cp '" + zos.CAFile + "' /etc/mqhk/ca.pem")
	s.followStep(3)
	s.edit = func(block string) { s.uncomment(groupFile, block) }
	s.followStep(4)
	s.edit = func(block string) { // a recovery window passes by the real clock
		editPolicy(block)
		s.editFile(policyFile, `    recovery_window = "16d"`, `    recovery_window = "1s"`)
	}
	before := lastBackup()
	s.followStep(5)
	if lastBackup() == before {
		t.Errorf("APP1 has no new backup:\n%s", before)
	}
	s.followStep(6)
	s.match(monitorCommand, `\nQSG1 +ok +apply +0 B +- +unverified +unverified `)

	s.edit = func(block string) {
		const header = `connection "zosmf" {`
		commented := regexp.MustCompile(`(?s)  # ` + header + `.*# }\n`).FindString(s.run("cat " + groupFile))
		s.editFile(groupFile, commented, strings.ReplaceAll(commented, "# ", ""))
		s.enterValues(groupFile, header, block)
	}
	s.followStep(7)
	s.match(monitorCommand, `\nQSG1 +ok +apply +0 B +- +yes `)

	time.Sleep(2 * time.Second)
	s.edit = editPolicy
	s.followStep(8)
	s.night()
	s.match(monitorCommand, `\nQSG1 +ok +apply +[\d.]+ .iB +- +yes `)
}
