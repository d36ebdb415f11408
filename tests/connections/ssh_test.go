package connections

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/mqhk/mqhk/internal/testutil/hosttools"
	"github.com/mqhk/mqhk/internal/testutil/program"
	"github.com/mqhk/mqhk/internal/testutil/sshtest"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// Everything that connection "local" does works over SSH, with the simulator's commands in
// the PATH of a real sshd. QM1 has LogManagement=Manual, and QM2 has Archive.
func TestMultiplatformsOverSSH(t *testing.T) {
	t.Parallel()
	for _, kind := range testrun.Pick([]string{"gnu"}, []string{"gnu", hosttools.AIX, hosttools.POSIX, hosttools.BusyBox}) {
		t.Run(kind, func(t *testing.T) { testMultiplatformsOverSSH(t, kind) })
	}
}

func testMultiplatformsOverSSH(t *testing.T, kind string) {
	const passphrase = "correct-horse"
	dir := t.TempDir()
	estate, bin, config := filepath.Join(dir, "estate"), filepath.Join(dir, "bin"), filepath.Join(dir, "mqhk.d")
	options := sshtest.Options{Path: bin, Shell: "bash", LoginScript: "echo Welcome; export MQSERVER=OTHER"}
	if kind != "gnu" {
		options = hosttools.SSH(hosttools.Dir(t, kind), bin)
	}
	server := sshtest.Start(t, options)
	sim := func(args ...string) string {
		return harness.Run(t, append([]string{"sim", "--estate", estate}, args...)...)
	}
	site := "store \"vault\" {\nkind = \"directory\"\npath = \"../vault\"\n}\n" + harness.WithoutImages("fast-startup")
	data := filepath.Join(estate, "systems", "SYS1", "var", "mqm")
	for _, qm := range [][2]string{{"QM1", "--no-sync"}, {"QM2", "--management=archive"}} {
		sim("init", qm[0], qm[1], "--platform", "multiplatforms", "--system", "SYS1", "--pages", "64", "--primaries", "10")
		sim("workload", qm[0], "office", "--seed", "7")
		site += fmt.Sprintf("queue_manager %q {\nplatform = \"multiplatforms\"\n%s}\n", qm[0], sshtest.Block(server.Endpoint, fmt.Sprintf("data = %q", data), `passphrase = file("passphrase")`))
	}
	sim("advance", "75m")
	sim("commands", bin, "--program", harness.Program(t))
	// runmqsc gets its commands on standard input, which the server does not log.
	runmqsc := filepath.Join(bin, "runmqsc")
	if err := errors.Join(
		os.Rename(runmqsc, runmqsc+".sim"),
		os.WriteFile(runmqsc, []byte("#!/bin/sh\n/usr/bin/tee -a \"$0.log\" | \"$0.sim\" \"$@\"\n"), 0o700),
		exec.Command(program.Require(t, "ssh-keygen"), "-p", "-a", "1", "-N", passphrase, "-f", server.KeyFile).Run(),
		os.Mkdir(config, 0o700),
		os.WriteFile(filepath.Join(config, "passphrase"), []byte(passphrase), 0o600),
		os.WriteFile(filepath.Join(config, "site.hcl"), []byte(site), 0o600),
	); err != nil {
		t.Fatal(err)
	}
	// remote runs mqhk, which must use one connection and print a match for pattern.
	remote := func(pattern string, args ...string) {
		t.Helper()
		before, _ := server.Connections()
		var out strings.Builder
		harness.Execute(append([]string{"--config", config, "--state", filepath.Join(dir, "state")}, args...), &out, &out)
		t.Logf("mqhk %s\n%s", strings.Join(args, " "), &out)
		if strings.Contains(out.String(), passphrase) {
			t.Error("the output contains the passphrase")
		}
		if after, _ := server.Connections(); after != before+1 || !regexp.MustCompile(pattern).MatchString(out.String()) {
			t.Fatalf("%d connections, want 1 and output that matches %s", after-before, pattern)
		}
	}

	unchanged := harness.SnapshotDir(t, filepath.Join(data, "log"))
	remote(`yes +required +delete`, "target", "check", "QM1")
	remote(`^$`, "target", "record", "--target", "QM1", "-o", filepath.Join(dir, "QM1.mqt"))
	remote(`would archive [1-9]`, "run", "--policy", "fast-startup")
	if diff := cmp.Diff(unchanged, harness.SnapshotDir(t, filepath.Join(data, "log"))); diff != "" {
		t.Errorf("the dry run changed the log: %s", diff)
	}
	if input, _ := os.ReadFile(runmqsc + ".log"); !regexp.MustCompile(`^((DISPLAY .*\n)+end\n)+$`).Match(input) {
		t.Errorf("a dry run sent this MQSC:\n%s", input)
	}
	// In a command line, the program follows the time limit. A script is known by its main command.
	const readingScript = `(?:command -v busctl .*; echo "\$\(date |printf .* "\$MQ_OVERRIDE_DATA_PATH"|require\(\) .*(?:exec df |exec cat <|find \. |ls -di )|if head -c |long=.*none=/dev/null/)`
	readOnly := regexp.MustCompile(`'sh' '[0-9]+\.[0-9]{3}' '(?:(?:id|dspmq|dspmqaut|dspmqver|dspmqinf|dspmqtrn|dmpmqcfg|runmqsc)'|sh' '-c' '` + readingScript + `)`)
	joiner := regexp.MustCompile(`'sh' '[0-9]+\.[0-9]{3}' 'sh' '-c' '"\$\{1\}" .*; echo \w+\$\?; echo \w+ >&2' '' 'sh' 'sh' '-c' '`)
	readOnlyPart := regexp.MustCompile(`^` + readingScript)
	changes := regexp.MustCompile(`\b(?:rm|mv|ln|chmod|chown) [^']*"(?:\./)?\$|cat >`)
	for _, command := range server.Commands() {
		if strings.Contains(command, ` echo no' 'sh' `) { // connect.QueryAccess
			continue
		}
		isReadOnly := readOnly.MatchString(command)
		if at := joiner.FindStringIndex(command); at != nil { // several scripts in one command
			scripts := strings.ReplaceAll(command[at[1]:], `'-exec' 'sh'`, "") // that of find belongs to the script around it
			isReadOnly = !slices.ContainsFunc(strings.Split(scripts, `' 'sh' '-c' '`), func(part string) bool { return !readOnlyPart.MatchString(part) })
		}
		if !isReadOnly || changes.MatchString(command) {
			t.Errorf("a dry run sent %s", command)
		}
	}
	if plan := harness.Run(t, "plan", "--policy", "conservative", "--fail-on", "never", "--transcript", filepath.Join(dir, "QM1.mqt")); !strings.Contains(plan, "S0000000.LOG") {
		t.Errorf("plan on the transcript:\n%s", plan)
	}

	remote(`(?s)APPLY: deleted [1-9].*mqhk archived [1-9]`, "run", "--policy", "fast-startup", "--apply")
	if status := sim("mqsc", "QM2", "DISPLAY QMSTATUS LOG"); strings.Contains(status, "ARCHLOG(S0000000.LOG)") {
		t.Errorf("the extents of QM2 were not marked as archived:\n%s", status)
	}
	sim("fault", "QM1", "damage", "ORDERS.IN")
	remote(`done .*from store vault`, "archive", "restore", "QM1", "--for", "media")
	sim("control", "--", "rcrmqobj", "-m", "QM1", "-t", "qlocal", "ORDERS.IN")

	server.ChangeHostKeys()
	remote(`has\s+changed\s+and\s+does\s+not\s+match`, "plan", "--policy", "conservative")
}
