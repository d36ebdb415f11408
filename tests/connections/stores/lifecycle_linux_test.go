package stores

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/s3test"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

func TestMain(m *testing.M) { harness.Main(m) }

// TestLifeCycle puts a random sequence of steps to QM1 and its store. After each fault, the printed
// remedies must lead back to ok. QM2 has another store, and must never notice.
func TestLifeCycle(t *testing.T) {
	testrun.Integration(t)
	kinds := map[string]func(*site) kind{
		"directory": (*site).directory,
		"command":   (*site).command,
		"versitygw": func(s *site) kind { return s.bucket(s3test.Start(s.T)) },
		"seaweedfs": func(s *site) kind {
			testrun.NightlyOnly(s.T, "it needs a second S3 server")
			return s.bucket(s3test.StartSeaweedFS(s.T))
		},
	}
	for name, newKind := range kinds {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newSite(t, newKind)
			steps := slices.Repeat([]func(){s.archive, s.pruneToEmpty, s.retire, s.empty, s.stop, s.hang}, testrun.Pick(1, 4))
			for _, i := range testrun.Rand(0).Perm(len(steps)) {
				steps[i]()
				s.must("status")
			}
			s.archive()
			s.must("archive verify")
			s.must("sim fault QM1 damage ORDERS.IN")
			s.must("archive restore QM1 --for media")
			s.must("sim control -- rcrmqobj -m QM1 -t qlocal ORDERS.IN")
		})
	}
}

const otherStore = `
store "other" {
  kind            = "directory"
  path            = "../other"
  same_filesystem = true
}
`

// targetBlock takes a queue manager and its store. Without media images, the copies stay needed.
const targetBlock = `
queue_manager "%[1]s" {
  platform = "multiplatforms"
  connection "sim" { estate = "../estate" }
}
policy "%[2]s" {
  mode = "apply"

  recovery_window = "0s"
  task "archive" "extents" {
    targets  = ["multiplatforms/%[1]s"]
    strategy = "fast-startup"
    store    = "%[2]s"
    unsaved  = "save"
    config { record_images = false }
  }
  task "configbackup" "configuration" {
    targets = ["multiplatforms/%[1]s"]
    store   = "%[2]s"
  }
}
`

type site struct {
	*testing.T
	dir  string
	kind kind
	// isHung makes each command a process, which has to exit in spite of its abandoned calls.
	isHung bool
}

func newSite(t *testing.T, newKind func(*site) kind) *site {
	t.Helper()
	s := &site{T: t, dir: t.TempDir()}
	s.check(os.Mkdir(s.path("mqhk.d"), 0o700))
	s.kind = newKind(s)
	s.write("mqhk.d/site.hcl", otherStore+fmt.Sprintf(targetBlock, "QM1", "vault")+fmt.Sprintf(targetBlock, "QM2", "other"))
	s.setTimeout("2m")
	s.create("QM1")
	s.create("QM2")
	s.must("run")
	s.archive()
	return s
}

func (s *site) create(name string) {
	s.must("sim init " + name + " --platform multiplatforms --pages 64 --primaries 10 --system HOST" + name)
	s.must("sim workload " + name + " office --seed 7")
}

func (s *site) setTimeout(timeout string) {
	s.write("mqhk.d/vault.hcl", fmt.Sprintf("store \"vault\" {\n%s\ntimeout = %q\n}\n", s.kind.settings, timeout))
}

const (
	recordImages = "sim control -- rcdmqimg -m QM1 -t all *"
	cleaned      = `archived [1-9]\d* and deleted [1-9]`
)

// writeLog gives both queue managers an extent that no restart needs.
func (s *site) writeLog() {
	s.must("sim advance 2m")
	for _, name := range []string{"QM1", "QM2"} {
		harness.Run(s.T, "sim", "--estate", s.path("estate"), "mqsc", name, "RESET QMGR TYPE(ADVANCELOG)")
		s.must("sim control -- endmqm -i " + name)
		s.must("sim control -- strmqm " + name)
	}
}

func (s *site) archive() {
	s.writeLog()
	s.match(s.must("run --target QM1 --apply"), cleaned)
	s.checkOtherTarget()
}

func (s *site) checkOtherTarget() {
	s.match(s.must("run --target QM2 --apply"), cleaned)
	for _, command := range []string{"archive verify QM2", "archive prune QM2 --apply", "configuration show QM2", "status --target QM2"} {
		if out := s.must(command); strings.Contains(out, "vault") {
			s.Fatalf("%s mentions the store of QM1", command)
		}
	}
}

func (s *site) pruneToEmpty() {
	s.must(recordImages)
	s.must("archive prune QM1 --apply")
	s.pruneMarked()
}

func (s *site) pruneMarked() {
	s.must("sim advance 2m")
	s.must("archive prune QM1 --apply")
	if s.kind.isPruned && strings.Contains(s.must("archive list QM1"), ".LOG") {
		s.Fatal("the prune has left copies")
	}
}

func (s *site) retire() {
	s.must("sim control -- endmqm -i QM1")
	s.must("sim control -- dltmqm QM1")
	s.must("target retire QM1 --apply")
	s.pruneMarked()
	s.create("QM1")
	s.run("run --target QM1 --apply") // the first run on a new log may be a dry run
	s.archive()
}

func (s *site) empty() {
	s.kind.empty()
	s.writeLog()
	s.fail("archive verify QM1")
	s.run("run --target QM1 --apply")
	s.checkOtherTarget()
	s.followRemedies(true /* isLost */)
}

func (s *site) stop() {
	s.checkOutage(s.kind.stop())
	s.followRemedies(false /* isLost */)
}

func (s *site) hang() {
	s.setTimeout("1s")
	s.isHung = true
	s.checkOutage(s.kind.hang())
	s.isHung = false
	s.setTimeout("2m")
	s.followRemedies(false /* isLost */)
}

func (s *site) checkOutage(repair func()) {
	defer repair()
	s.writeLog()
	s.fail("run --target QM1 --apply")
	s.match(s.fail("status --fail-on critical"), `store "?vault`)
	s.fail("archive verify QM1")
	s.checkOtherTarget()
	s.must("archive restore QM2 --for media --dry-run")
}

var quotedCommand = regexp.MustCompile("`([^`]+)`")

// followRemedies runs the commands that status prints, until it is ok. Those that give up the
// copies are allowed only if these are lost.
func (s *site) followRemedies(isLost bool) {
	const maxRounds = 4
	for range maxRounds {
		out, code := s.run("status --format json")
		if code == 0 {
			return
		}
		for _, command := range s.remedies(out) {
			program, args, _ := strings.Cut(command, " ")
			switch {
			case program == "mqhk":
				s.run(args)
			case program == "rcdmqimg" && isLost:
				s.must("sim control -- " + strings.ReplaceAll(command, `"`, ""))
			case program == "mkdir" && isLost:
				s.check(exec.CommandContext(s.Context(), "sh", "-c", command).Run())
			}
		}
		if isLost && !s.kind.isPruned && strings.Contains(out, "stores.md#if-copies-are-lost-or-damaged") {
			s.setManifestsAside()
		}
		s.run("run --target QM1 --apply") // the next scheduled run
	}
}

// setManifestsAside runs the command that the manual gives for a command store.
func (s *site) setManifestsAside() {
	page, err := os.ReadFile("../../../docs/guides/stores.md")
	s.check(err)
	cmd := exec.CommandContext(s.Context(), "sh", "-c", regexp.MustCompile(`grep -l .*`).FindString(string(page)))
	cmd.Dir = s.path("nas/vault")
	s.check(cmd.Run())
}

func (s *site) remedies(statusJSON string) []string {
	var status struct {
		Targets []struct {
			Findings []struct{ Message, Remedy string }
		}
	}
	s.check(json.NewDecoder(strings.NewReader(statusJSON)).Decode(&status))
	var commands []string
	for _, target := range status.Targets {
		for _, f := range target.Findings {
			text := f.Message + " " + f.Remedy
			if advice := regexp.MustCompile(s.kind.foreignAdvice).FindString(text); advice != "" {
				s.Errorf("%q does not fit this kind of store: %s", advice, text)
			}
			for _, match := range quotedCommand.FindAllStringSubmatch(text, -1) {
				if !slices.Contains(commands, match[1]) {
					commands = append(commands, match[1])
				}
			}
		}
	}
	return commands
}

func (s *site) run(command string) (output string, code int) {
	args := strings.Fields(command)
	if args[0] == "sim" {
		args = slices.Insert(args, 1, "--estate", s.path("estate"))
	}
	args = slices.Insert(args, 0, "--config", s.path("mqhk.d"), "--state", s.path("state"))
	var stdout, stderr bytes.Buffer
	if s.isHung {
		cmd := exec.CommandContext(s.Context(), os.Args[0], args...)
		cmd.Env = append(os.Environ(), harness.EnvRunAsMqhk+"=1")
		cmd.Stdout = &stdout
		cmd.Stderr = &stderr
		testrun.Start(s, cmd)
		_ = cmd.Wait() // the caller checks the exit code
		code = cmd.ProcessState.ExitCode()
	} else {
		code = harness.Execute(args, &stdout, &stderr)
	}
	s.Logf("mqhk %s: exit %d", command, code)
	return stdout.String() + stderr.String(), code
}

func (s *site) must(command string) string {
	out, code := s.run(command)
	if code != 0 {
		s.Fatalf("want success:\n%s", out)
	}
	return out
}

func (s *site) fail(command string) string {
	out, code := s.run(command)
	if code == 0 {
		s.Fatalf("want a failure:\n%s", out)
	}
	return out
}

func (s *site) match(output, pattern string) {
	if !regexp.MustCompile(pattern).MatchString(output) {
		s.Fatalf("want %s in:\n%s", pattern, output)
	}
}

func (s *site) check(err error) {
	s.Helper()
	if err != nil {
		s.Fatal(err)
	}
}

func (s *site) path(name string) string { return filepath.Join(s.dir, name) }

func (s *site) write(name, text string) { s.check(os.WriteFile(s.path(name), []byte(text), 0o600)) }
