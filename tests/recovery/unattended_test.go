package recovery

import (
	"encoding/json"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/cmd/mqhk/mqhktest"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// TestUnattended applies each bundled policy to the estate of mqhk init --simulator for 90
// nights, without operator action. It checks that no run has a warning, that disk use stays
// bounded, and that all recoveries succeed afterwards. Outside nightly CI, it simulates one
// to three nights: fewer for the policies with frequent structure backups.
func TestUnattended(t *testing.T) {
	testrun.Integration(t)
	t.Parallel()
	for policy, nights := range map[string]int{"conservative": 2, "fast-startup": 1, "aggressive": 3} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			s := newUnattendedSite(t, policy)
			s.runUntilNight(testrun.Pick(nights, 90))
			s.checkDiskUse()
			s.checkRecoveries()
		})
	}
}

// BenchmarkNight90 compares an apply of all tasks after 94 nights with one after 10, which is
// the same day of the week. It also makes the checks of TestUnattended.
func BenchmarkNight90(b *testing.B) {
	for _, policy := range testrun.Size([]string{"aggressive"}, []string{"conservative", "fast-startup", "aggressive"}) {
		b.Run(policy, func(b *testing.B) {
			s := newUnattendedSite(b, policy)
			saved := []string{filepath.Join(b.TempDir(), "early"), filepath.Join(b.TempDir(), "late")}
			for i, night := range testrun.Size([]int{1, 2}, []int{10, 94}) {
				s.runUntilNight(night)
				replaceDir(b, saved[i], s.dir)
			}
			s.checkDiskUse()
			s.checkRecoveries()
			load := func(dir string) {
				replaceDir(b, s.dir, dir)
				s.mqhk("target", "accept", "PAYMENTS") // the copy of its log directory has another inode
			}
			var elapsed [2]time.Duration
			for _, dir := range saved { // up to the next nightly run
				load(dir)
				s.advance(testrun.Size("1h", "21h40m"))
				replaceDir(b, dir, s.dir)
			}
			for b.Loop() {
				for i, dir := range saved {
					load(dir)
					elapsed[i] += harness.Timed(func() { s.mqhk("run", "--apply") })
				}
			}
			b.ReportMetric(elapsed[1].Seconds()/elapsed[0].Seconds(), "late/early")
		})
	}
}

func replaceDir(tb testing.TB, dir, source string) {
	tb.Helper()
	if err := os.RemoveAll(dir); err != nil {
		tb.Fatal(err)
	}
	if out, err := exec.CommandContext(tb.Context(), "cp", "-a", source, dir).CombinedOutput(); err != nil {
		tb.Fatalf("%v: %s", err, out)
	}
}

// diskAreas matches the paths of the files whose total size must level off.
var diskAreas = map[string]*regexp.Regexp{
	"IBM i libraries": regexp.MustCompile(`/QSYS\.LIB/`),
	"extents":         regexp.MustCompile(`/active/`),
	"z/OS data sets":  regexp.MustCompile(`/(dasd|migrated)/`),
	"archive logs":    regexp.MustCompile(`/dasd/.*\.A\d{7}$`),
	"BSDS copies":     regexp.MustCompile(`/dasd/.*\.B\d{7}$`),
	"store":           regexp.MustCompile(`/vault/`),
}

type unattendedSite struct {
	testing.TB
	policy, dir    string
	config, estate string
	nights         int
	bytes          map[string][]int64 // by disk area, after each night
	files          map[string]int     // by disk area, after the last night
	deleted        map[string]int     // by task
}

// newUnattendedSite follows the tutorial: init, one dry run, and mode apply.
func newUnattendedSite(tb testing.TB, policy string) *unattendedSite {
	tb.Helper()
	s := &unattendedSite{TB: tb, policy: policy, dir: tb.TempDir(), bytes: map[string][]int64{}, deleted: map[string]int{}}
	s.config, s.estate = filepath.Join(s.dir, "mqhk.d"), filepath.Join(s.dir, "estate")
	s.mqhk("init", "--simulator", "--estate", s.estate)
	path := filepath.Join(s.config, "policy.hcl")
	generated, err := os.ReadFile(path)
	if err != nil {
		tb.Fatal(err)
	}
	text := strings.NewReplacer(`mode = "plan"`, `mode = "apply"`, "conservative", policy).Replace(string(generated))
	text = regexp.MustCompile(`timezone = .*`).ReplaceAllString(text, `timezone = "UTC"`) // instead of this machine's
	if policy != "conservative" {
		text += `store "vault" {
  kind            = "directory"
  path            = "../vault"
  library         = "MQVAULT"
  same_filesystem = true
}`
	}
	harness.WriteFile(tb, path, text)
	s.mqhk("run", "--fail-on", "warning")
	return s
}

func (s *unattendedSite) mqhk(args ...string) string {
	s.Helper()
	var stdout, stderr strings.Builder
	if status := harness.Execute(append([]string{"--config", s.config}, args...), &stdout, &stderr); status != 0 {
		s.Fatalf("after %d nights, mqhk %s: exit %d: %s%s", s.nights, strings.Join(args, " "), status, &stdout, &stderr)
	}
	return stdout.String()
}

// advance runs the agent, and fails if any run has a warning.
func (s *unattendedSite) advance(duration string) {
	var result struct {
		Tasks []struct {
			Task     string
			Deleted  int
			Files    int `json:"files_deleted"`
			Findings []string
		}
	}
	if err := json.Unmarshal([]byte(s.mqhk("sim", "advance", duration, "--agent", "--estate", s.estate, "--format", "json")), &result); err != nil {
		s.Fatal(err)
	}
	s.mqhk("status", "--fail-on", "warning")
	for _, task := range result.Tasks {
		s.deleted[task.Task] += task.Deleted + task.Files
		if len(task.Findings) > 0 {
			s.Fatalf("after %d nights, task %s reported %v", s.nights, task.Task, task.Findings)
		}
	}
}

func (s *unattendedSite) runUntilNight(last int) {
	for ; s.nights < last; s.nights++ {
		s.advance("24h")
		s.files = map[string]int{}
		for area := range diskAreas {
			s.bytes[area] = append(s.bytes[area], 0)
		}
		err := filepath.Walk(s.dir, func(path string, info fs.FileInfo, err error) error {
			for area, pattern := range diskAreas {
				if err == nil && !info.IsDir() && pattern.MatchString(filepath.ToSlash(path)) {
					s.bytes[area][s.nights] += info.Size()
					s.files[area]++
				}
			}
			return err
		})
		if err != nil {
			s.Fatal(err)
		}
	}
}

// checkDiskUse checks that mqhk has removed log on each platform, and that no area has grown
// since the first month, which covers the grace period of the store.
func (s *unattendedSite) checkDiskUse() {
	if s.deleted["nightly/receivers"] == 0 || s.deleted["nightly/extents"] == 0 || s.deleted["nightly/diagnostics"] == 0 {
		s.Errorf("deleted segments: %v", s.deleted)
	}
	if list := s.mqhk("archive", "list", "PAYMENTS"); !regexp.MustCompile(` configuration +1 `).MatchString(list) {
		s.Errorf("want one version of the configuration, which did not change:\n%s", list)
	}
	// Each archive log is written with a BSDS copy, and mqhk deletes both.
	if s.files["archive logs"] != s.files["BSDS copies"] || (s.files["store"] == 0) != (s.policy == "conservative") {
		s.Errorf("files: %v", s.files)
	}
	const month, segment = 30, 600 << 10 // nights, bytes
	if s.nights <= month {
		return
	}
	for area, bytes := range s.bytes {
		first, later := slices.Max(bytes[:month]), slices.Max(bytes[month:])
		if s.Logf("%s: at most %d KiB in the first month, %d KiB later", area, first>>10, later>>10); later > first*5/4+segment {
			s.Errorf("%s: the size does not level off: %v", area, bytes)
		}
	}
}

func (s *unattendedSite) checkRecoveries() {
	s.mqhk("sim", "fault", "QSG1", "spike", "DOCS.REVIEW", "3", "70", "--estate", s.estate) // its queues are often empty
	app := mqhktest.NewApp()
	app.ConfigPath = s.config
	for _, failure := range []mqhktest.Failure{
		mqhktest.Crash(mq.IBMi, "ORDERS", ""), mqhktest.Damage(mq.IBMi, "ORDERS", "ARCHIVE"),
		mqhktest.Crash(mq.Multiplatforms, "PAYMENTS", ""), mqhktest.Damage(mq.Multiplatforms, "PAYMENTS", "ARCHIVE"),
		mqhktest.Crash(mq.ZOS, "QSG1", "QM01"), mqhktest.FailStructure("QSG1", "QMBK", "APP1"),
	} {
		r, err := failure.Run(s.Context(), app, s.estate)
		if err != nil || r.Err != nil || r.Restored > 0 && s.policy == "conservative" {
			s.Fatalf("%s: %v, %v after restoring %d segments", failure.Name, err, r.Err, r.Restored)
		}
		if diffs := mqhktest.Differences(r.Before, r.After); len(diffs) > 0 || r.Before.MessageCount() == 0 {
			s.Errorf("%s: differences in %d messages: %v", failure.Name, r.Before.MessageCount(), diffs)
		}
	}
}
