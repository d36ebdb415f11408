package alarms

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/dustin/go-humanize"

	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/policies"
)

var diskSites = flag.String("disk-sites", "", "the `FIRST-LAST` sites of TestFullDisks and TestFillingDisks, instead of the sample")

// diskSiteNumbers returns the sample for CI, or the first sites up to a number in the nightly run.
func diskSiteNumbers(t *testing.T, nightly int, sample ...int) []int {
	first := 1
	last := nightly
	if *diskSites != "" {
		if _, err := fmt.Sscanf(*diskSites, "%d-%d", &first, &last); err != nil {
			t.Fatalf("-disk-sites %s: %v", *diskSites, err)
		}
	} else if !testrun.Nightly() {
		testrun.Integration(t)
		return sample
	}
	var numbers []int
	for n := first; n <= last; n++ {
		numbers = append(numbers, n)
	}
	return numbers
}

const day = 24 * time.Hour

func oneOf[T any](r *rand.Rand, values ...T) T { return values[r.IntN(len(values))] }

// diskSite is a site with nightly runs from cron, at which the log disk of QM1 fills. QM2 is a bystander.
type diskSite struct {
	bystanderSite
	platform mq.Platform
}

// newDiskSite creates both targets, and makes the first run at 02:00. create has more flags of sim init for QM1.
func newDiskSite(t *testing.T, platform mq.Platform, create, policy string, firstDay int) diskSite {
	s := diskSite{site: newSite(t), platform: platform}
	s.check(os.Mkdir(s.path("vault"), 0o700))
	s.write("config/policy.hcl", policy)
	if platform == mq.IBMi {
		create = createIBMi + " --asp 200MiB " + create
	} else {
		create = createLinux + " --file-system 200MiB " + create
	}
	s.do(fmt.Sprintf("sim init QM2 %s --no-sync --configure; sim workload QM2 quiet", createLinux))
	s.do("sim init QM1 --configure " + strings.TrimSpace(create))
	s.do(fmt.Sprintf("sim advance %dh; ? run", 20+24*firstDay))
	return s
}

// endAndStart returns the commands that end and start a queue manager.
func (s diskSite) endAndStart(name string) (end, start string) {
	if name == "QM1" && s.platform == mq.IBMi {
		return endIBMi, startIBMi
	}
	return strings.ReplaceAll(endMulti, "QM1", name), strings.ReplaceAll(startMulti, "QM1", name)
}

// limitDisk leaves so many bytes free on the disk of QM1.
func (s diskSite) limitDisk(free int64) {
	fault := "file-system"
	if s.platform == mq.IBMi {
		fault = "asp"
	}
	s.do(fmt.Sprintf("sim fault QM1 %s %d", fault, (free+1023)/1024))
}

func (s diskSite) statusOfQM1() *fleet.Target {
	var status fleet.Status
	s.check(json.Unmarshal([]byte(s.do("? status --target QM1 --format json")), &status))
	return status.Targets[0]
}

// diskAlarm returns the one problem that the status has about the disk of QM1, or false.
func (s diskSite) diskAlarm() (alarm fleet.Finding, ok bool) {
	for _, f := range s.statusOfQM1().Findings {
		if f.Code != finding.DiskFilling {
			continue
		}
		if ok {
			s.Errorf("one disk has two problems:\n%s\n%s", alarm.Message, f.Message)
		}
		alarm = f
		ok = true
	}
	return alarm, ok
}

func (s diskSite) parseSize(text string) int64 {
	bytes, err := humanize.ParseBytes(text)
	s.check(err)
	return int64(bytes) //nolint:gosec // the disks are small
}

// fullDiskCase describes a generated site of [TestFullDisks].
type fullDiskCase struct {
	Platform mq.Platform
	Create   string // more flags of sim init
	Window   string // the setting of the window, or ""
	Settings string // more settings of the task
	Store    string // "", "declared" or "named"
	Mode     string
	Nights   int
	// These have the number of the day on which something happens, or are negative.
	Hold, Note, Unit int
	HasBacklog       bool // messages stay on a queue, and make the images large
	FreeKiB          int
	NeedPercent      int // of the log on the disk; 0 for the amount that the alarm asks for
	// StoreFails makes the store an archive product that refuses all copies. Only an apply shows that.
	StoreFails bool
	// NeedsHeldLog is set if the operator adds the printed note before lifting the hold.
	NeedsHeldLog bool
}

const caseWindow = 3 * day

const zeroWindow = `recovery_window = "0s"`

func drawFullDiskCase(r *rand.Rand) fullDiskCase {
	c := fullDiskCase{Platform: oneOf(r, mq.Multiplatforms, mq.IBMi), Nights: 2 + r.IntN(3)}
	c.Window = oneOf(r, zeroWindow, `recovery_window = "3d"`, `recovery_window = "3d"`, `recovery_window = "3d"`)
	c.Store = oneOf(r, "", "", "declared", "named")
	c.Settings = oneOf(r, "", "", "", `unsaved = "save"`, `unsaved = "defer"`, "margin = 2", "limits { max_deletes = 3 }", "config { record_images = false }")
	if c.Settings == `unsaved = "save"` { // the policy would be invalid otherwise
		c.Store = "named"
	}
	c.Mode = oneOf(r, "apply", "apply", "apply", "plan")
	if c.Platform == mq.Multiplatforms && r.IntN(6) == 0 {
		c.Create = "--management archive"
	}
	sometimes := func() int { return oneOf(r, -1, -1, -1, r.IntN(c.Nights)) }
	c.Hold = sometimes()
	c.Note = sometimes()
	c.Unit = sometimes()
	c.HasBacklog = r.IntN(3) == 0
	c.FreeKiB = oneOf(r, 50, 300, 900)
	c.NeedPercent = oneOf(r, 0, 10, 20, 30, 45, 65)
	c.StoreFails = c.Store != "" && r.IntN(3) == 0
	if c.StoreFails && c.Settings == "" {
		c.Settings = `unsaved = "save"`
		c.Store = "named"
	}
	c.NeedsHeldLog = c.Hold >= 0 && r.IntN(2) == 0
	return c
}

func (c fullDiskCase) policy() string {
	kind := `kind = "directory"`
	if c.StoreFails {
		kind = `kind = "command"
archive = ["/bin/sh", "-c", "echo the pool is full >&2; exit 1", "{key}"]
verify = ["/bin/sh", "-c", "exit 1", "{key}", "{sha256}"]
restore = ["/bin/sh", "-c", "exit 1", "{key}"]`
	}
	text := ""
	if c.Store != "" {
		text = "store \"vault\" {\n" + kind + "\npath = \"../vault\"\nlibrary = \"QGPL\"\n}\n"
	}
	task := c.Window + "\n" + c.Settings
	if c.Store == "named" {
		task += "\nstore = \"vault\""
	}
	return text + fmt.Sprintf(`policy "site" {
extends = "conservative"
mode = %q
task "archive" "extents" {
%[2]s
}
task "journal" "receivers" {
%[2]s
}
}
`, c.Mode, task)
}

type backup struct {
	target, dir string
	at          time.Time
	hasNote     bool
	isHeld      bool // by a hold, or by the note that has replaced it
}

func (s diskSite) backUp(target string, hasNote bool) backup {
	b := backup{target: target, at: s.now(), hasNote: hasNote}
	b.dir = s.path(fmt.Sprint("backup-", target, "-", b.at.Unix()))
	if hasNote {
		s.do("note data-backup " + target + " yearly")
	}
	end, start := s.endAndStart(target)
	s.do(fmt.Sprintf("%s; sim fault %s backup %s; %s", end, target, b.dir, start))
	return b
}

// rollForward replaces the data with a backup. The start fails if any log since then is missing.
func (s diskSite) rollForward(b backup) {
	s.Log("rolling forward the backup of", b.target, "from", b.at)
	end, start := s.endAndStart(b.target)
	s.do(fmt.Sprintf("%s; sim fault %s restore %s data; ? archive restore %[2]s --needed; %[4]s", end, b.target, b.dir, start))
}

var (
	advisedNeed   = regexp.MustCompile("`mqhk plan --target QM1 --need (\\w+)`")
	enoughOption  = regexp.MustCompile(`Option (\d+) frees enough space`)
	liftCommand   = regexp.MustCompile(`(?m)^ +mqhk (hold lift \d+)`)
	noteCommand   = regexp.MustCompile(`(?m)^ +mqhk (note data-backup .* --segment \S+)`)
	reduceCommand = regexp.MustCompile("enter `(RESET QMGR [^`]+)` in runmqsc")
	storeExample  = regexp.MustCompile(`store "vault" \{[^}]*\}`)
	failedCopies  = regexp.MustCompile(`archive actions? failed`)
	givenUpUntil  = regexp.MustCompile(`gives up the backups that were started before (\S+ \S+) UTC.* until they are (\w+) old`)
)

// TestFullDisks takes the first option of mqhk plan --need that is said to suffice, exactly as printed. The
// disk must gain what the option promises. After another night, each backup that the option has not given
// up must roll forward, and so must that of the bystander.
func TestFullDisks(t *testing.T) {
	for _, n := range diskSiteNumbers(t, 150, 2, 5, 10, 29, 124) {
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			c := drawFullDiskCase(testrun.Rand(n))
			t.Logf("%+v", c)
			if c.StoreFails && runtime.GOOS == "windows" {
				t.Skip("the store needs /bin/sh")
			}
			c.test(newDiskSite(t, c.Platform, c.Create, c.policy(), 0))
		})
	}
}

// playNights returns the backups of the days before the disk is full. It ends in the evening.
func (c fullDiskCase) playNights(s diskSite) (backups []backup) {
	if c.HasBacklog {
		s.do("sim workload QM1 documents; sim advance 40m")
	}
	s.do("sim workload QM1 quiet")
	for i := range c.Nights {
		s.do("sim advance 18h")
		b := s.backUp("QM1", i == c.Note)
		b.isHeld = i == c.Hold && c.NeedsHeldLog
		backups = append(backups, b)
		if i == c.Hold {
			s.do("hold QM1 --reason audit")
		}
		if i == c.Unit {
			s.do("sim fault QM1 open-unit REPORTS prepared") // it outlasts the restart for a backup
		}
		s.do("sim advance 6h; ? run --apply")
	}
	s.do("sim advance 18h")
	return append(backups, s.backUp("QM2", c.Window == zeroWindow))
}

func (c fullDiskCase) test(s diskSite) {
	backups := c.playNights(s)
	s.limitDisk(int64(c.FreeKiB) << 10)
	s.do("? run")
	need := fmt.Sprintf("%dKiB", s.statusOfQM1().LogSpace.Used()*int64(c.NeedPercent)/100>>10)
	alarm, _ := s.diskAlarm()
	if advised := advisedNeed.FindStringSubmatch(alarm.Remedy); c.NeedPercent == 0 && advised != nil {
		need = advised[1]
	} else if c.NeedPercent == 0 {
		need = "1MiB"
	}
	bystander := s.state()

	option, wasRefused := c.takeOption(s, need)
	if wasRefused { // the page says to look at the options again
		next, wasRefusedToo := c.takeOption(s, need)
		if wasRefusedToo {
			s.Fatal("the copies have failed, but the next option needs the same store")
		}
		option = cmp.Or(next, option)
	}
	if option == "" {
		return
	}
	if after := s.state(); fmt.Sprint(after) != fmt.Sprint(bystander) {
		s.Errorf("the bystander has changed from\n%s\nto\n%s", bystander, after)
	}

	s.limitDisk(100 << 20)
	s.do("sim advance 6h; ? run --apply; sim workload QM1 stop; sim workload QM2 stop")
	since := c.usableSince(s, strings.Join(strings.Fields(option), " "))
	for _, b := range backups {
		if b.hasNote || b.isHeld || b.at.After(since) || b.target == "QM2" {
			s.rollForward(b)
		}
	}
}

// takeOption takes the first option that is said to suffice, and checks that the disk gains what it promises.
// It returns the text of the option, or "" if none suffices. wasRefused is set if the store has refused the log.
func (c fullDiskCase) takeOption(s diskSite, need string) (option string, wasRefused bool) {
	before := *s.statusOfQM1().LogSpace
	plan := s.do("plan --target QM1 --fail-on never --need " + need)
	if lift := liftCommand.FindStringSubmatch(plan); lift != nil && !enoughOption.MatchString(plan) {
		if c.NeedsHeldLog {
			s.do(strings.ReplaceAll(noteCommand.FindStringSubmatch(plan)[1], "'", `"`))
		}
		s.do(lift[1])
		plan = s.do("plan --target QM1 --fail-on never --need " + need)
	}
	if example := storeExample.FindString(plan); example != "" && !enoughOption.MatchString(plan) {
		s.write("config/store.hcl", strings.NewReplacer("/backup/mqhk", "../vault", "MQHKSAVF", "QGPL").Replace(example))
		plan = s.do("plan --target QM1 --fail-on never --need " + need)
	}
	s.Log(plan)
	checkOrderOfOptions(s.T, plan)
	match := enoughOption.FindStringSubmatch(plan)
	if match == nil {
		s.Log("option taken: none suffices")
		return "", false
	}
	_, option, _ = strings.Cut(plan, "\nOption "+match[1]+". ")
	option, _, _ = strings.Cut(option, "\n\n")
	name, _, _ := strings.Cut(option, "\n")
	s.Log("option taken:", name)
	if strings.Contains(option, `target "QM1" {`) {
		s.followEdit(option)
	}
	for _, command := range optionCommand.FindAllStringSubmatch(option, -1) {
		switch {
		case command[1] != "mqhk":
			s.enter(c.Platform, command[1]+" "+command[2])
		case strings.HasPrefix(command[2], "note give-up"):
			s.Log(s.do(command[2]))
		case c.StoreFails: // the backup of the configuration then fails, even if the option copies no log
			report := s.do("? " + command[2])
			s.Log(report)
			if failedCopies.MatchString(report) && strings.Contains(option, "Log in a store") {
				return option, true
			}
		default:
			s.Log(s.do(command[2] + " --fail-on never"))
		}
	}

	if reduce := reduceCommand.FindStringSubmatch(strings.Join(strings.Fields(option), " ")); reduce != nil {
		s.do(`? sim mqsc QM1 "` + reduce[1] + `"; ? run --target QM1`)
	}

	// The table rounds the size, and MQ's error log shares the disk.
	const tolerance = 64 << 10
	row := regexp.MustCompile(`(?m)^ +` + match[1] + `\. \S+ +\S+ +([\d.]+ \w+) `).FindStringSubmatch(plan)
	promised := s.parseSize(row[1])
	// An apply records due images once they fit beside the reserve. With an open unit they free nothing. Where only
	// their upper bound is known, an option does not count them, or it would give up more backups than necessary.
	if c.Platform == "ibmi" && c.Unit >= 0 {
		promised = min(promised, s.parseSize(need))
	}
	if gain := s.statusOfQM1().LogSpace.Free - before.Free; gain < promised-tolerance {
		s.Errorf("the disk has gained %d KiB, but the option promised %s", gain>>10, row[1])
	}
	return option, false
}

// usableSince returns the time after which the backups must be usable now. An option gives up only
// what it says.
func (c fullDiskCase) usableSince(s diskSite, option string) time.Time {
	if strings.Contains(option, "gives up every backup that has no note") {
		return s.now()
	}
	if c.Window == zeroWindow {
		s.Error("there is no recovery window, but the option does not warn about the backups")
	}
	match := givenUpUntil.FindStringSubmatch(option)
	if match == nil {
		return s.now().Add(-caseWindow)
	}
	window, err := policies.ParseDuration(match[2])
	s.check(err)
	since, err := time.Parse("2006-01-02 15:04", match[1])
	s.check(err)
	if slid := s.now().Add(-window); slid.After(since) {
		return slid
	}
	return since
}

var optionHeading = regexp.MustCompile(`(?m)^Option \d+\. (\S+)$`)

// checkOrderOfOptions checks that only notes and holds follow a give-up, and that an option
// with a prerequisite has no edit.
func checkOrderOfOptions(t *testing.T, plan string) {
	givesUp := false
	for _, at := range optionHeading.FindAllStringSubmatchIndex(plan, -1) {
		name := plan[at[2]:at[3]]
		option, _, _ := strings.Cut(plan[at[0]:], "\n\n")
		hasEdit := strings.Contains(option, `target "QM1" {`)
		if givesUp && name != "note" && name != "hold" {
			t.Errorf("option %s follows a give-up", name)
		}
		if hasEdit && strings.Contains(option, "Prerequisite not met") {
			t.Errorf("option %s has an edit, although a prerequisite is not met", name)
		}
		if hasEdit && !strings.Contains(option, "Afterwards: ") {
			t.Errorf("option %s does not say what to do afterwards", name)
		}
		givesUp = givesUp || name == "recovery-window"
	}
}
