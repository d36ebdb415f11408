package sequences

import (
	"bytes"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/core/sim/quota"
	"github.com/mqhk/mqhk/core/sim/workload"
	"github.com/mqhk/mqhk/internal/fsys"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/plugins/sdk"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

var spaceRange = flag.String("sites", "", "the `FIRST-LAST` numbers of the sites that TestSpaceOfRandomSites plays")

// spaceCase describes a host whose queue managers share one limited disk.
type spaceCase struct {
	platform   string
	workloads  []string // one for each queue manager
	policy     string
	management string  // LogManagement on Multiplatforms; "" means manual
	notes      string  // "", "daily" (each replaces the one before) or "kept" (one that never ends)
	cronHours  int     // 0 means that the agent runs
	days       int     // after the first, on which the disk is large
	size       float64 // of the disk, relative to what the operator needs
	holdHours  int     // how long a hold lasts that begins after the first day
	storeSize  float64 // the free space of the store then, relative to a day's log; 0 means unlimited
	seed       int
}

const (
	// enoughSize is the relative size from which mqhk must keep the disk from filling. Unlike the
	// operator, it knows neither the future nor the exact size of the images.
	enoughSize = 1.25
	// slackBytes is added for each queue manager, because CURFSIZE is in whole MiB.
	slackBytes = 3 << 20
	// agentHours is how often the operator comes if mqhk runs as an agent.
	agentHours = 3
	// warningStep is how often the test looks for the warnings of an agent whose disk may fill.
	warningStep = 30 * time.Minute
)

// Each of these is a random site that has found a fault.
func TestSpaceOfKnownSites(t *testing.T) {
	testrun.Integration(t)
	for name, c := range map[string]spaceCase{
		"small ASP":               {platform: "ibmi", workloads: []string{"office"}, policy: "conservative", days: 2, size: enoughSize, seed: 22},
		"shared disk":             {platform: "multiplatforms", workloads: []string{"documents", "office", "documents"}, policy: "conservative", days: 2, size: 1.6, seed: 32},
		"images under a note":     {platform: "multiplatforms", workloads: []string{"night-batch"}, policy: "conservative", notes: "kept", cronHours: 24, days: 2, size: enoughSize, seed: 27},
		"no room for a save file": {platform: "ibmi", workloads: []string{"documents", "deep", "office"}, policy: "fast-startup", cronHours: 24, days: 3, size: 0.7, seed: 20},
		"peak between two runs":   {platform: "multiplatforms", workloads: []string{"office", "documents"}, policy: "conservative", cronHours: 6, days: 2, size: 0.7, seed: 88},
		"a busier day under cron": {platform: "ibmi", workloads: []string{"documents"}, policy: "conservative", cronHours: 24, days: 2, size: 0.7, seed: 14},
		"archiving in a batch":    {platform: "multiplatforms", workloads: []string{"night-batch"}, policy: "aggressive", management: "archive", days: 2, size: 0.7, seed: 93},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if filled := c.play(t); filled != (c.size < 1) {
				t.Errorf("the disk has filled: %t", filled)
			}
		})
	}
}

// Site number n depends only on n and the seed.
func TestSpaceOfRandomSites(t *testing.T) {
	testrun.Integration(t)
	first, last := 1, testrun.Pick(0, 120)
	if *spaceRange != "" {
		if _, err := fmt.Sscanf(*spaceRange, "%d-%d", &first, &last); err != nil {
			t.Fatalf("-sites %s: %v", *spaceRange, err)
		}
	}
	if last < first {
		t.Skip("each site takes about half a minute; set MQHK_NIGHTLY=1 or -sites")
	}
	for n := first; n <= last; n++ {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			t.Parallel()
			c := drawSpaceCase(n)
			t.Logf("%+v", c)
			t.Logf("filled: %t", c.play(t))
		})
	}
}

func drawSpaceCase(n int) spaceCase {
	random := testrun.Rand(n)
	pick := func(choices ...string) string { return choices[random.IntN(len(choices))] }
	profiles := workload.Profiles()
	c := spaceCase{
		platform:  pick("multiplatforms", "ibmi"),
		workloads: []string{profiles[n%len(profiles)]},
		policy:    pick("conservative", "conservative", "conservative", "fast-startup", "aggressive"),
		notes:     pick("", "", "daily", "kept"),
		cronHours: []int{0, 0, 6, 24}[random.IntN(4)],
		days:      2 + random.IntN(2),
		size:      []float64{0.7, 1, enoughSize, enoughSize, 1.6}[random.IntN(5)],
		seed:      n,
	}
	for range random.IntN(3) {
		c.workloads = append(c.workloads, pick("deep", "documents", "office", "quiet"))
	}
	switch {
	case c.platform == "ibmi":
	case c.policy != "conservative": // it has a store
		c.management = pick("", "archive")
	case c.notes == "": // a note cannot protect an automatic log
		c.management = pick("", "automatic")
	}
	if c.management != "automatic" { // there, a hold rules out images
		c.holdHours = []int{0, 0, 11, 23, 35}[random.IntN(5)]
	}
	if c.policy != "conservative" {
		c.storeSize = []float64{0, 0.05, 0.3, 1}[random.IntN(4)]
	}
	return c
}

// play checks the properties that the package comment lists, and reports whether the disk filled.
func (c spaceCase) play(t *testing.T) bool {
	byHand := c.newSite(t)
	needed := byHand.operateByHand()
	byHand.check(os.RemoveAll(byHand.root))
	size := int64(float64(needed)*c.size) + int64(len(c.workloads))*slackBytes

	s := c.newSite(t)
	s.writePolicy()
	s.resizeStore(t, 1<<40)
	s.resize(max(3*needed, 2*byHand.writtenOnFirstDay))
	s.mqhk(local, "run")
	step := time.Duration(c.period()) * time.Hour
	for hour := 0; hour < 24; hour += c.period() {
		s.pass(step)
	}
	s.apply()
	s.resize(size)
	s.resizeStore(t, int64(c.storeSize*float64(byHand.writtenOnFirstDay)))
	for _, name := range s.names {
		if c.holdHours > 0 {
			s.must(s.mqhk(local, "hold", name, "--reason", "case", "--until", fmt.Sprint(c.holdHours, "h")))
		}
	}
	if c.cronHours == 0 { // either way, mqhk sees the new size
		s.mqhk(local, "sim", "--estate", s.path("estate"), "advance", "6m", "--agent")
	} else {
		s.mqhk(local, "run")
	}
	if c.cronHours == 0 && (c.size < enoughSize || c.storeSize > 0) {
		step = warningStep
	}
	for elapsed := time.Duration(0); elapsed < time.Duration(c.days)*24*time.Hour; elapsed += step {
		if elapsed%time.Hour == 0 && c.takesBackupAt(int(elapsed.Hours())) {
			s.noteBackups()
		}
		status := s.mqhk(local, "status", "--format", "json", "--fail-on", "warning")
		hasFilled := s.pass(step)
		s.checkStore()
		if !hasFilled {
			continue
		}
		if c.storeSize > 0 && strings.Contains(status.stdout, "store vault lacks room") {
			return true // the operator has needed no store
		}
		if c.size >= enoughSize {
			s.fail("a disk of %d KiB filled, although the operator needs only %d KiB:\n%s", size>>10, needed>>10, s.mqhk(local, "history").stdout)
		}
		namesCause := func(code finding.Code) bool { return strings.Contains(status.stdout, string(code)) }
		if status.ok() || !slices.ContainsFunc([]finding.Code{finding.DiskFilling, finding.ImagesNotRecorded, finding.RestartPointNotMoving}, namesCause) {
			s.fail("the disk filled without a warning about it:\n%s", status.stdout)
		}
		return true
	}
	return false
}

func (c spaceCase) period() int {
	if c.cronHours == 0 {
		return agentHours
	}
	return c.cronHours
}

func (c spaceCase) takesBackupAt(hour int) bool {
	return c.notes == "daily" && hour%24 == 0 || c.notes == "kept" && hour == 0
}

type spaceSite struct {
	terminal
	spaceCase
	names             []string
	writtenOnFirstDay int64
}

func (c spaceCase) newSite(t *testing.T) *spaceSite {
	s := &spaceSite{t: t, root: t.TempDir(), spaceCase: c}
	for i, profile := range c.workloads {
		name := fmt.Sprint("QM", i+1)
		args := []string{"init", name, "--platform", c.platform, "--system", "SYS1"}
		if c.platform == "ibmi" {
			args = append(args, "--threshold", "1MiB")
		} else {
			args = append(args, "--pages", "256", "--primaries", "3", "--secondaries", "300")
		}
		if c.management != "" {
			args = append(args, "--management", c.management)
		}
		if i == 0 {
			args = append(args, "--no-sync", "--start", "2026-01-05T02:10:00")
		}
		s.must(s.sim(local, args...))
		s.must(s.sim(local, "workload", name, profile, "--seed", fmt.Sprint(c.seed+i)))
		s.write("mqhk.d/"+name+".hcl", queueManagerBlock(name, c.platform))
		s.names = append(s.names, name)
	}
	return s
}

func (s *spaceSite) managers() []sim.ManagerStatus {
	var status sim.Status
	s.decode(s.must(s.sim(local, "status", "--format", "json")), &status)
	return status.QueueManagers
}

func (s *spaceSite) used() int64 {
	disk := quota.Disk{Dir: s.path("estate/systems/SYS1")}
	return disk.Used()
}

// resize sets the size of the disk, but leaves some of it free.
func (s *spaceSite) resize(size int64) {
	free := max(size-s.used(), slackBytes) >> 10
	fault := map[string]string{"ibmi": "asp", "multiplatforms": "file-system"}[s.platform]
	s.must(s.sim(local, "fault", "QM1", fault, fmt.Sprint(free)))
}

// resizeStore gives a limited store so much free space.
func (s *spaceSite) resizeStore(t *testing.T, free int64) {
	if s.storeSize == 0 {
		return
	}
	var used int64
	if size, unused, err := fsys.DiskSpace(s.path("vault")); err == nil {
		used = int64(size - unused)
	}
	unmount, err := harness.MountTmpfs(s.path("vault"), (used+free)>>10)
	if err != nil {
		t.Skip("cannot mount file systems here: ", err)
	}
	t.Cleanup(unmount)
}

func (s *spaceSite) checkStore() {
	if s.storeSize == 0 {
		return
	}
	size, free, err := fsys.DiskSpace(s.path("vault"))
	s.check(err)
	if free < size/200 {
		s.fail("mqhk has filled the store: %d of %d bytes are free", free, size)
	}
}

// operateByHand plays the site without mqhk, and returns the most space that it uses after the
// first day. The operator deletes, records images and deletes again, one queue manager at a time.
func (s *spaceSite) operateByHand() (peak int64) {
	noted := map[string]int{} // the oldest segment that a backup needs
	for hour := -24; hour < 24*s.days; hour += s.period() {
		if hour == 0 {
			peak = 0
		}
		if hour >= 0 && s.takesBackupAt(hour) {
			for _, m := range s.managers() {
				noted[m.Name] = oldestNeeded(m)
			}
		}
		before := s.used()
		s.must(s.sim(local, "advance", fmt.Sprint(s.period(), "h")))
		if hour < 0 {
			s.writtenOnFirstDay += s.used() - before
		}
		peak = max(peak, s.used())
		if hour >= 0 && (s.notes == "kept" || hour+s.period() < s.holdHours) {
			continue // images would only add log
		}
		s.deleteByHand(noted)
		for _, name := range s.names {
			if s.platform == "ibmi" {
				s.must(s.sim(local, "cl", name, "CHGJRN JRN(QM"+name+"/AMQAJRN) JRNRCV(*GEN)", "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME("+name+") DSPJRNDTA(*YES)"))
			} else {
				s.must(s.sim(local, "control", "--", "rcdmqimg", "-m", name, "-t", "all", "*"))
			}
			peak = max(peak, s.used())
			s.deleteByHand(noted)
		}
	}
	return peak
}

func oldestNeeded(m sim.ManagerStatus) int {
	if m.Log != nil {
		return min(segmentNumber(m.Log.Restart), segmentNumber(m.Log.Media))
	}
	return min(segmentNumber(m.Startup.Receiver), segmentNumber(m.Media.Receiver))
}

func (s *spaceSite) deleteByHand(noted map[string]int) {
	for _, m := range s.managers() {
		keep := oldestNeeded(m)
		if segment, ok := noted[m.Name]; ok {
			keep = min(keep, segment)
		}
		if m.Log != nil {
			s.removeExtents(m.Name, keep)
			continue
		}
		var commands []string
		for n := segmentNumber(m.Attached) - m.Receivers + 1; n < keep; n++ {
			commands = append(commands, fmt.Sprintf("DLTJRNRCV JRNRCV(QM%s/AMQA%06d) DLTOPT(*IGNINQMSG)", m.Name, n))
		}
		if len(commands) > 0 {
			s.must(s.sim(local, append([]string{"cl", m.Name}, commands...)...))
		}
	}
}

// removeExtents removes the extents before keep, in the way that the log's management allows.
func (s *spaceSite) removeExtents(name string, keep int) {
	for _, file := range s.glob("var/mqm/log/" + name + "/active/S*.LOG") {
		if segmentNumber(file) >= keep {
			continue
		}
		switch s.management {
		case "":
			s.check(os.Remove(file))
		case "archive":
			s.must(s.sim(local, "mqsc", name, "SET LOG ARCHIVED("+filepath.Base(file)+")"))
		}
	}
}

func (s *spaceSite) glob(pattern string) []string {
	files, err := filepath.Glob(s.path("estate/systems/SYS1", pattern))
	s.check(err)
	return files
}

func (s *spaceSite) writePolicy() {
	s.write("mqhk.d/policy.hcl", fmt.Sprintf("policy \"site\" {\nrecovery_window = \"0s\"\nextends = %q\nmode = \"apply\"\n}", s.policy))
	if s.policy == "conservative" {
		return
	}
	s.write("mqhk.d/store.hcl", fmt.Sprintf("store \"vault\" {\nkind = \"directory\"\npath = \"../vault\"\nsame_filesystem = true\nlibrary = \"MQVAULT\"\ncompress = %t\n}",
		s.storeSize == 0 || s.seed%2 == 0))
	if s.platform == "ibmi" {
		s.must(s.sim(local, "cl", "QM1", "CRTLIB LIB(MQVAULT) AUT(*EXCLUDE)"))
	}
}

// noteBackups notes a backup of each queue manager, and then ends the older notes.
func (s *spaceSite) noteBackups() {
	for _, name := range s.names {
		var older []struct{ ID int }
		s.decode(s.must(s.mqhk(local, "note", "list", name, "--format", "json")), &older)
		s.must(s.mqhk(local, "note", "data-backup", name, "nightly"))
		for _, note := range older {
			s.mqhk(local, "note", "end", name, fmt.Sprint(note.ID))
		}
	}
}

// pass advances the clock by step and performs the runs that are due. It reports whether
// applications have filled the disk.
func (s *spaceSite) pass(step time.Duration) bool {
	period := step.String()
	if s.cronHours == 0 {
		r := s.mqhk(local, "sim", "--estate", s.path("estate"), "advance", period, "--agent")
		if strings.Contains(r.stdout, string(finding.ActionFailed)) {
			s.fail("an action of the agent failed:\n%s%s", r.stdout, r.stderr)
		}
		return s.hasFilled()
	}
	s.must(s.sim(local, "advance", period))
	hasFilled := s.hasFilled()
	s.apply()
	return hasFilled
}

// apply runs mqhk as cron would. No action may fail or fill the disk.
func (s *spaceSite) apply() {
	wasFull := s.hasFilled()
	var rec record.Record
	s.decode(s.mqhk(local, "run", "--apply", "--format", "json"), &rec)
	for _, t := range rec.Targets {
		for _, action := range t.Actions {
			if action.Outcome != sdk.Done {
				s.fail("%s %s on %s is %s: %s", action.Kind, action.Object, t.Name, action.Outcome, action.Evidence)
			}
		}
	}
	if !wasFull && s.hasFilled() {
		s.fail("the apply filled the disk")
	}
}

// hasFilled reports whether a queue manager has ever lacked disk space.
func (s *spaceSite) hasFilled() bool {
	for _, file := range append(s.glob("var/mqm/qmgrs/*/errors/AMQERR0*.LOG"), s.glob("QSYS.LIB/*/QSYSOPR.MSGQ")...) {
		text, err := os.ReadFile(file)
		s.check(err)
		if bytes.Contains(text, []byte("AMQ6708")) || bytes.Contains(text, []byte("CPA7090")) {
			return true
		}
	}
	return false
}
