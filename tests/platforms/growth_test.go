package platforms

import (
	"bytes"
	"context"
	"database/sql"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/mqhk/mqhk/internal/sqlitedriver"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// A site needs the first ten nights to fill its recovery window and its store. The next ten
// show its usual size, with which the last ten are compared.
const (
	period    = 10
	lastNight = 3 * period
)

// keptPage is the only source of exceptions.
const keptPage = "../../docs/guides/what-is-kept.md"

// exception lets some classes grow, because the manual says that they are kept.
type exception struct {
	classes string // a regular expression for the results of classOf, or for "table NAME"
	manual  string // a quotation from keptPage
	// If maxBytes is set, each file or row may grow to that size, but their number must not grow.
	maxBytes int64
}

var commonExceptions = []exception{
	{classes: `^table (audit_log|run|run_target|scheduled_run|checksum)$`, manual: "The record of each run is kept for 400 days"},
	{classes: `^state/ledger/ledger\.db$`, manual: "The file grows until then", maxBytes: 16 << 20},
	{classes: `^table recovery_point$`, manual: "the last 500 positions of each recovery point"},
	{classes: `^table backup_point$`, manual: "up to 100 backup points from before the window", maxBytes: 32 << 10},
	{classes: `mqhk\.json$`, manual: "the last 50 runs that archived", maxBytes: 4 << 10},
	{classes: `\.docs/=\.DIAGNOSTICS_`, manual: "Saved FDC and trace files are kept for a year"},
	{classes: `/errors/AMQERR#\.LOG$`, manual: "mqhk never deletes or shortens an error log", maxBytes: 1 << 20},
	{classes: `/(QMQMMSG|QSYSOPR)\.MSGQ$`, manual: "mqhk removes no message from QMQMMSG or QSYSOPR", maxBytes: 1 << 20},
	{classes: `/dasd/.*\.(BSDS#|B#)$`, manual: "The BSDS lists up to MAXARCH archive logs", maxBytes: 32 << 10},
}

var (
	unexpiredLogs = exception{classes: `/dasd/.*\.[AB]#$`, manual: "mqhk deletes no archive log before it has expired"}
	migratedLogs  = exception{classes: `/migrated/.*\.[AB]#$`, manual: "mqhk migrates archive logs and never deletes them"}
)

// growthCase is a site with the one target QM1.
type growthCase struct {
	name       string
	platform   platformSetup
	flags      string // further ones for "mqhk sim init"
	setArchive string // the parameters of SET ARCHIVE
	policy     string // all but conservative use a store, except on z/OS
	// warning is set if mqhk cannot delete any log, and must say so with this code.
	warning    string
	exceptions []exception
}

type platformSetup struct {
	name, flags string
	segments    string // a regular expression for their class
}

var (
	ibmi           = platformSetup{"ibmi", "--threshold 128KiB", `\.JRNRCV$`}
	multiplatforms = platformSetup{"multiplatforms", "--pages 64", `/active/S#\.LOG$`}
	// The simulator writes two copies of each archive log, and never deletes a data set by itself.
	// Unless a case sets others, it has ARCRETN(0) and TSTAMP(EXT). MAXARCH is so small that the BSDS wraps.
	zos = platformSetup{"zos", "--log-size 128KiB --active-logs 4 --maxarch 40", `/dasd/.*\.A#$`}
)

var growthCases = []growthCase{
	{name: "ibmi", platform: ibmi, policy: "conservative"},
	{name: "ibmi-store", platform: ibmi, policy: "aggressive"},
	{name: "manual", platform: multiplatforms, policy: "conservative"},
	{name: "manual-store", platform: multiplatforms, policy: "fast-startup"},
	{name: "archive-store", platform: multiplatforms, flags: "--management archive", policy: "aggressive"},
	{name: "zos", platform: zos, policy: "conservative"},
	{name: "zos-group", platform: zos, flags: "--members QM01,QM02 --backup-member QMBK", policy: "aggressive"},
	{name: "zos-6-days", platform: zos, setArchive: "ARCRETN(6) TSTAMP(NO)", policy: "aggressive"},
	{name: "zos-9999-days", platform: zos, setArchive: "ARCRETN(9999)", policy: "aggressive", warning: "deletion-skipped", exceptions: []exception{unexpiredLogs}},
	{name: "zos-migrating", platform: zos, policy: "fast-startup", exceptions: []exception{migratedLogs}},
}

// growthPolicy shortens what is kept for a time, so that it reaches its limit in ten nights.
const growthPolicy = `
policy "site" {
  extends         = %q
  mode            = "apply"
  recovery_window = "3d"

  task "archive" "archives" {
    allow = ["delete-archive-logs", "migrate-archive-logs"]
  }
  task "diagnostics" "diagnostics" {
    config {
      fdc_age   = "7d"
      trace_age = "3d"
    }
  }
  task "configbackup" "configuration" {
    config { versions = 3 }
  }
}
`

const growthStore = `
store "vault" {
  kind            = "directory"
  path            = "../vault"
  library         = "QGPL"
  grace_period    = "2d"
  same_filesystem = true
}
`

// TestNothingGrows runs the agent for 30 nights. In the last ten, nothing may grow on the
// simulated systems, in the store, in the state directory, in the ledger or among the temporary
// files, except what the manual says is kept. The test counts everything that it finds, and
// knows none of mqhk's rules.
func TestNothingGrows(t *testing.T) {
	testrun.NightlyOnly(t, "each site takes about a minute")
	testrun.Unix(t)
	t.Parallel()
	for _, c := range growthCases {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			s := newGrowthSite(t, c)
			s.advance(period) // a new site has findings, such as a structure without a backup
			s.takeCensus(period)
			for night := period + 1; night <= lastNight; night++ {
				s.work(night)
				s.checkFindings(night, s.advance(1))
				s.takeCensus(night)
			}
			s.checkWork()
			s.checkGrowth()
		})
	}
}

func TestManualSaysWhatIsKept(t *testing.T) {
	page, err := os.ReadFile(keptPage)
	if err != nil {
		t.Fatal(err)
	}
	all := slices.Clone(commonExceptions)
	for _, c := range growthCases {
		all = append(all, c.exceptions...)
	}
	for _, e := range all {
		if !bytes.Contains(page, []byte(e.manual)) {
			t.Errorf("%s may grow, but %s does not say %q", e.classes, keptPage, e.manual)
		}
	}
}

// usage is the size of one class after one night.
type usage struct {
	count, bytes int64
	old          int64 // files that have been there for a whole period
}

type growthSite struct {
	*testing.T
	growthCase
	dir    string
	usages map[string]*[lastNight + 1]usage // by class and night
	since  map[string]int                   // for each present file, the night of the first census that had it
	gone   map[string]int                   // by class, the files that have come and gone since the first census
}

func newGrowthSite(t *testing.T, c growthCase) *growthSite {
	// With a path as long as that of t.TempDir, mqhk would put its sockets elsewhere.
	dir, err := os.MkdirTemp("", "site") //nolint:usetesting // see above
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	s := &growthSite{T: t, growthCase: c, dir: dir, usages: map[string]*[lastNight + 1]usage{}, gone: map[string]int{}}
	for _, name := range []string{"tmp", "home", "vault"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	s.sim(strings.Fields(fmt.Sprintf("init QM1 --configure --no-sync --platform %s %s %s", c.platform.name, c.platform.flags, c.flags))...)
	s.sim("workload", "QM1", "quiet")
	if c.setArchive != "" {
		s.sim("mqsc", "QM1", "SET ARCHIVE "+c.setArchive)
	}
	config := fmt.Sprintf(growthPolicy, c.policy)
	if c.policy != "conservative" {
		config += growthStore
	}
	harness.WriteFile(t, filepath.Join(dir, "mqhk.d", "policy.hcl"), config)
	s.work(0)
	return s
}

func (s *growthSite) sim(args ...string) {
	s.Helper()
	harness.Run(s.T, append([]string{"--config", filepath.Join(s.dir, "mqhk.d"), "sim", "--estate", filepath.Join(s.dir, "estate")}, args...)...)
}

// work does what a site does besides its workload, so that each task has something to do.
func (s *growthSite) work(night int) {
	if s.platform == zos {
		members := []string{"QM1"}
		if strings.Contains(s.flags, "--members") {
			members = []string{"QM01", "QM02", "QMBK"}
		}
		for _, member := range members {
			s.sim("mqsc", member, "ARCHIVE LOG")
		}
		return
	}
	s.sim("fault", "QM1", "fdc-burst", "1")
	if night%5 == 0 {
		s.sim("fault", "QM1", "trace", "on")
		s.sim("advance", "1s")
		s.sim("fault", "QM1", "trace", "off")
	}
	if s.platform == multiplatforms {
		s.sim("mqsc", "QM1", fmt.Sprintf("ALTER QMGR DESCR('night %02d')", night))
	}
}

// advance runs the agent as a process that has no directory outside the site. It returns the
// codes of all warnings and critical findings.
func (s *growthSite) advance(nights int) (codes []string) {
	self, err := os.Executable()
	if err != nil {
		s.Fatal(err)
	}
	cmd := exec.CommandContext(s.Context(), self, "--state", "state", "sim", "advance", fmt.Sprintf("%dh", 24*nights), "--agent", "--format", "json")
	cmd.Dir = s.dir
	cmd.Env = []string{harness.EnvRunAsMqhk + "=1", "GOGC=400", "TMPDIR=" + filepath.Join(s.dir, "tmp"), "HOME=" + filepath.Join(s.dir, "home")}
	var stdout, stderr bytes.Buffer
	cmd.Stdout = &stdout
	cmd.Stderr = &stderr

	ctx, stopWatching := context.WithCancel(s.Context())
	var watcher sync.WaitGroup
	watcher.Go(func() { s.watchWAL(ctx) })
	err = cmd.Run()
	stopWatching()
	testrun.Wait(s.T, &watcher)
	if err != nil {
		s.Fatalf("%v: %s%s", err, &stdout, &stderr)
	}

	var result struct {
		Tasks []struct{ Findings []string }
	}
	if err := json.Unmarshal(stdout.Bytes(), &result); err != nil {
		s.Fatal(err)
	}
	for _, task := range result.Tasks {
		codes = append(codes, task.Findings...)
	}
	slices.Sort(codes)
	return slices.Compact(codes)
}

// watchWAL checks the ledger's write-ahead log, which exists only while the agent runs. Without
// checkpoints, it passes the limit during the first period, in which the agent does not stop.
func (s *growthSite) watchWAL(ctx context.Context) {
	const limit = 5 << 20 // SQLite starts a checkpoint at 4 MiB
	ticker := time.NewTicker(100 * time.Millisecond)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
		info, err := os.Stat(filepath.Join(s.dir, "state", "ledger", "ledger.db-wal"))
		if err == nil && info.Size() > limit {
			s.Errorf("%s has grown to %d bytes", info.Name(), info.Size())
			return
		}
	}
}

func (s *growthSite) checkFindings(night int, codes []string) {
	if got := strings.Join(codes, " "); got != s.warning {
		s.Errorf("night %d has the findings %q, want %q", night, got, s.warning)
	}
}

// variablePart matches numbers, hashes and the random names of save files.
var variablePart = regexp.MustCompile(`[0-9A-Fa-f]{16,}|MQHK\w+|[0-9]+`)

// classOf returns the path of a file without the parts in which files of one kind differ.
func classOf(path string) string { return variablePart.ReplaceAllString(path, "#") }

func (s *growthSite) usage(class string, night int) *usage {
	if s.usages[class] == nil {
		s.usages[class] = new([lastNight + 1]usage)
	}
	return &s.usages[class][night]
}

// takeCensus counts all files and directories of the site, and the rows of the ledger.
func (s *growthSite) takeCensus(night int) {
	since := map[string]int{}
	err := fs.WalkDir(os.DirFS(s.dir), ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		info, err := entry.Info()
		if err != nil {
			return err
		}
		first, isKnown := s.since[path]
		if !isKnown {
			first = night
		}
		since[path] = first
		u := s.usage(classOf(path), night)
		u.count++
		if !entry.IsDir() {
			u.bytes += info.Size()
		}
		if night-first >= period {
			u.old++
		}
		return nil
	})
	if err != nil {
		s.Fatal(err)
	}
	for path, first := range s.since {
		if _, isPresent := since[path]; !isPresent && first > period {
			s.gone[classOf(path)]++
		}
	}
	s.since = since
	s.countRows(night)
}

// countRows makes a class of each table of the ledger, so that its history cannot hide another table.
func (s *growthSite) countRows(night int) {
	db, err := sql.Open(sqlitedriver.Name, filepath.Join(s.dir, "state", "ledger", "ledger.db"))
	if err != nil {
		s.Fatal(err)
	}
	defer db.Close()
	var tables string
	if err := db.QueryRow("SELECT group_concat(name) FROM sqlite_schema WHERE type = 'table'").Scan(&tables); err != nil {
		s.Fatal(err)
	}
	for table := range strings.SplitSeq(tables, ",") {
		var length string
		if err := db.QueryRow(`SELECT group_concat('total(length("' || name || '"))', ' + ') FROM pragma_table_info(?)`, table).Scan(&length); err != nil {
			s.Fatal(err)
		}
		u := s.usage("table "+table, night)
		if err := db.QueryRow("SELECT count(*), CAST("+length+" AS INTEGER) FROM "+table).Scan(&u.count, &u.bytes); err != nil {
			s.Fatal(err)
		}
	}
}

// checkWork fails on a site that has stayed small only because it was idle.
func (s *growthSite) checkWork() {
	least := map[string]int{} // for s.gone
	if s.warning == "" {
		least[s.platform.segments] = period
	}
	if s.platform != zos {
		least[`\.FDC$`] = period
		least[`\.TRC$`] = 2
	}
	if s.platform != zos && s.policy != "conservative" {
		least[`^vault/.*\.qm/.*\.json$`] = 2 * period
	}
	if s.platform == multiplatforms {
		least[`\.docs/=\.CONFIGURATION_.*\.json$`] = period
	}
	for classes, want := range least {
		got := 0
		for class, count := range s.gone {
			if regexp.MustCompile(classes).MatchString(class) {
				got += count
			}
		}
		if got < want {
			s.Errorf("%d files like %s were removed, want at least %d; removed: %v", got, classes, want, s.gone)
		}
	}
}

func (s *growthSite) checkGrowth() {
	exceptions := slices.Concat(commonExceptions, s.exceptions)
	for _, class := range slices.Sorted(maps.Keys(s.usages)) {
		nights := s.usages[class]
		before := nights[2*period]
		after := nights[lastNight]
		// The old files show a few that stay for ever among many that come and go.
		hasMore := after.old > before.old || hasGrown(nights, 0, func(u usage) int64 { return u.count })
		isLarger := hasGrown(nights, 16+before.bytes/20, func(u usage) int64 { return u.bytes }) // numbers get more digits
		if !hasMore && !isLarger {
			continue
		}
		isKept := slices.ContainsFunc(exceptions, func(e exception) bool {
			isWithinLimit := e.maxBytes == 0 || !hasMore && after.bytes <= after.count*e.maxBytes
			return isWithinLimit && regexp.MustCompile(e.classes).MatchString(class)
		})
		report := s.Errorf
		if isKept {
			report = s.Logf
		}
		report("%s grows (kept: %t): %+v after night %d, and %+v after night %d", class, isKept, before, 2*period, after, lastNight)
	}
}

// hasGrown reports whether each of the last five nights is above the peak of the usual size. A
// single night proves nothing, because the workload varies.
func hasGrown(nights *[lastNight + 1]usage, margin int64, measure func(usage) int64) bool {
	var values []int64
	for _, u := range nights {
		values = append(values, measure(u))
	}
	usual := slices.Max(values[period+1 : 2*period+1])
	last := slices.Min(values[lastNight-4:])
	return last > usual+margin
}
