package manual

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

const (
	policyFile     = "mqhk.d/policy.hcl"
	monitorCommand = "mqhk status --max-age 26h"
)

// cronSite has the linear logs QM1 and QM2, which a script cleans, and the circular log WEB1.
type cronSite struct {
	*pageRunner
	inScript []string
}

// newCronSite returns a site with the policy that mqhk init writes for it. Its targets use the
// simulator's connection, so that the agent follows the simulator's clock.
func newCronSite(t *testing.T) *cronSite {
	t.Helper()
	s := &cronSite{newPageRunner(t, "guides/going-live.md"), []string{"QM1", "QM2"}}
	for _, manager := range []string{"WEB1 --log circular --no-sync", "QM1", "QM2"} {
		s.run("mqhk sim init " + manager + " --platform multiplatforms --system HOST --pages 64 --primaries 10 --configure")
	}
	s.run("mqhk sim workload QM1 quiet && mqhk sim workload QM2 quiet") // from Monday to Friday
	s.run("mqhk sim commands '" + s.binDir + "' --program '" + filepath.Join(s.binDir, "mqhk") + "'")
	s.run("mkdir -m 700 mqhk.d/simulator-state")
	s.run("TZ=UTC mqhk init --config written --data estate/systems/HOST/var/mqm && cp written/policy.hcl mqhk.d")
	return s
}

// extents lists the files of a log.
func (s *cronSite) extents(manager string) []string {
	s.t.Helper()
	files, err := filepath.Glob(filepath.Join(s.dir, "estate/systems/HOST/var/mqm/log", manager, "active/S*.LOG"))
	if err != nil || len(files) == 0 {
		s.t.Fatalf("%s has no extents: %v", manager, err)
	}
	return files
}

var recoveryPoint = regexp.MustCompile(`(?:RECLOG|MEDIALOG)\((S\d+\.LOG)\)`)

// night runs the script, and then the agent for a day. It returns how many bytes of each log have
// disappeared under the agent, and checks that the morning's status is quiet and says the same.
func (s *cronSite) night() map[string]int64 {
	s.t.Helper()
	for _, manager := range s.inScript {
		s.run("rcdmqimg -m " + manager + " -t all '*'")
		points := recoveryPoint.FindAllStringSubmatch(s.run("echo 'DISPLAY QMSTATUS RECLOG MEDIALOG' | runmqsc "+manager), -1)
		for _, file := range s.extents(manager) {
			if filepath.Base(file) < min(points[0][1], points[1][1]) {
				s.run("rm '" + file + "'")
			}
		}
	}
	info, err := os.Stat(s.extents("QM1")[0])
	if err != nil {
		s.t.Fatal(err)
	}
	oldest := func(manager string) (number int64) {
		if _, err := fmt.Sscanf(filepath.Base(s.extents(manager)[0]), "S%d.LOG", &number); err != nil {
			s.t.Fatal(err)
		}
		return number
	}
	before := map[string]int64{"QM1": oldest("QM1"), "QM2": oldest("QM2"), "WEB1": oldest("WEB1")}
	s.run("mqhk sim advance 24h --agent")

	var status struct {
		Targets []struct {
			Name  string
			Freed int64 `json:"log_bytes_freed_24h"`
		}
	}
	if err := json.Unmarshal([]byte(s.run(monitorCommand+" --format json")), &status); err != nil {
		s.t.Fatal(err)
	}
	freed := map[string]int64{}
	for _, target := range status.Targets {
		freed[target.Name] = (oldest(target.Name) - before[target.Name]) * info.Size()
		if target.Freed != freed[target.Name] {
			s.t.Errorf("the status says that %s has freed %d bytes, and the files say %d", target.Name, target.Freed, freed[target.Name])
		}
	}
	return freed
}

// wantNight is like night, and checks that mqhk has deleted log of exactly these queue managers.
func (s *cronSite) wantNight(cleaned ...string) {
	s.t.Helper()
	for manager, bytes := range s.night() {
		if (bytes > 0) != slices.Contains(cleaned, manager) {
			s.t.Fatalf("mqhk has freed %d bytes of %s, but should clean only %v", bytes, manager, cleaned)
		}
	}
}

// beginBesideScript follows the steps 2 and 3.
func (s *cronSite) beginBesideScript() {
	s.t.Helper()
	s.run("mqhk run")
	s.wantNight()
	s.wantNight()
	s.match("mqhk plan QM1", `(?s)restart +S\d+\.LOG +RECLOG.*media +S\d+\.LOG +MEDIALOG`)
	s.match("mqhk status --verbose", `(?s)\nQM1 +ok +plan +- .* no window .*\nWEB1 +ok +plan +- .* circular log .* FREE `)
}

// The page's edits are made in the policy of mqhk init, beside a script that really deletes.
func TestGoingLivePageWithStore(t *testing.T) {
	testrun.Integration(t)
	s := newCronSite(t)
	store, target := s.hclBlocks()[0], s.hclBlocks()[1]
	s.beginBesideScript()

	s.run("mkdir -m 700 vault")
	s.uncomment(policyFile, store)
	s.editFile(policyFile, "/backup/mqhk", "../vault")
	s.run("mqhk run --fail-on warning")

	s.inScript = []string{"QM2"}
	s.uncomment(policyFile, target)
	s.run("mqhk run")
	s.match(monitorCommand, `\nQM1 +ok +apply .* 2026-01-.*\nQM2 +ok +plan `)
	s.wantNight("QM1")
	s.match("mqhk status", `\nQM1 +ok +apply +[\d.]+ MiB +\d+% +yes +2026-01-\d\d \d\d:\d\d `)
	s.match("ls -R vault", `\.segment`)
	s.match("mqhk policy show nightly --target QM1", `prune`)

	s.inScript = nil
	s.editFile(policyFile, target, "")
	s.editFile(policyFile, `mode = "plan"`, `mode = "apply"`)
	s.editFile(policyFile, `# recovery_window = "16d"`, `recovery_window = "16d"`)
	s.run("mqhk run")
	s.run(monitorCommand)
	s.wantNight("QM1", "QM2")
	s.match("mqhk status", `\nWEB1 +ok +apply +- .* circular log `)

	s.editFile(policyFile, `mode = "apply"`, `mode = "plan"`)
	s.wantNight()
}

func TestGoingLivePageWithoutStore(t *testing.T) {
	testrun.Integration(t)
	s := newCronSite(t)
	s.beginBesideScript()

	s.inScript = []string{"QM2"}
	s.uncomment(policyFile, s.hclBlocks()[1])
	s.editFile(policyFile, `    recovery_window = "16d"`, `    recovery_window = "4d"`)
	for range 3 {
		s.wantNight()
	}
	s.match("mqhk status", `\nQM1 +ok +apply +0 B `)
	s.night()
	s.night()
	s.wantNight("QM1")
}

// A newcomer reads little before the first deletion, and runs only commands that the tests above run.
func TestNewcomersWayIsShort(t *testing.T) {
	words := func(text string) int { return len(strings.Fields(text)) }
	page := readRepositoryFile(t, "docs/guides/going-live.md")
	if steps := len(regexp.MustCompile(`(?m)^## \d+\. `).FindAllString(page, -1)); words(page) > 1200 || steps > 8 {
		t.Errorf("going-live.md has %d words and %d steps, want at most 1200 and 8", words(page), steps)
	}
	limitations, _, _ := strings.Cut(readRepositoryFile(t, "docs/limits.md"), "\n## Other limitations\n")
	total := words(page) + words(limitations)
	for _, name := range []string{"README.md", "docs/README.md", "docs/installing.md"} {
		total += words(readRepositoryFile(t, name))
	}
	if total > 6000 {
		t.Errorf("a newcomer reads %d words, want at most 6000", total)
	}

	tested := []string{"mqhk init", "mqhk run", "mqhk plan QM1", "mqhk status", "mqhk status --verbose", monitorCommand}
	for _, block := range commandBlock.FindAllStringSubmatch(page, -1) {
		for command := range strings.SplitSeq(strings.TrimSpace(block[1]), "\n") {
			if !slices.Contains(tested, command) {
				t.Errorf("no test runs the page's command %q", command)
			}
		}
	}
}
