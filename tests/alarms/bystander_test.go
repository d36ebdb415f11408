package alarms

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/internal/testutil/printededit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
	"github.com/mqhk/mqhk/tests/internal/harness"
)

// editIncident is an incident whose remedy may change a setting. Its site has a recovery window and a
// bystander, QM2: a healthy target of the same policy, with a backup. An operator does what mqhk prints.
type editIncident struct {
	name     string
	platform mq.Platform
	isInCI   bool // the others run only at the nightly level

	mode    string // of the policy; apply by default
	policy  string // more lines of the policy
	create  string // more flags of sim init for the target of the incident
	evening string // what the site's own jobs do before each night; see site.do
	nights  int    // before the backup; by default, enough to fill the window

	block  string // a target block that the incident adds to the policy
	inject string
	want   string // see site.wantAlarm
	// option is the name of an option of mqhk plan --need, which the operator takes instead of the remedy.
	option string
	// repair is what must happen after the printed steps, such as the condition for an undo.
	repair string
	// hasOnlyCommands is set if the remedy has no edit, but only commands.
	hasOnlyCommands bool
}

const bystanderPolicy = `store "vault" {
  kind            = "directory"
  path            = "../vault"
  library         = "QGPL"
  same_filesystem = true
}
policy "site" {
  extends         = "conservative"
  mode            = %q
  recovery_window = "3d"
%s
%s
}
`

const (
	createLinux = `--platform multiplatforms --pages 64 --primaries 10 --secondaries 40`
	createIBMi  = `--threshold 64KiB`
	createGroup = `--platform zos --members QM01 --backup-member QMBK --log-size 256KiB --structure-size 4MiB --smds-primary 4MiB`

	// everyRetention gives each option of mqhk plan --need some extents.
	everyRetention = `store = "vault"
task "archive" "extents" {
  keep_newest = 6
  margin      = 2
}`
	withoutImages = `
target "QM1" {
  task "archive" "extents" {
    config { record_images = false }
  }
}`
	fillDisk    = `sim fault QM1 file-system 100`
	enlargeDisk = `sim fault QM1 file-system none`
)

var editIncidents = []editIncident{
	{name: "percent limit", platform: mq.Multiplatforms, isInCI: true,
		policy: "task \"archive\" \"extents\" {\nlimits { max_percent = 60 }\n}",
		block:  `target "QM1" { recovery_window = "6h" }`,
		want:   "critical percent-limit-exceeded"},
	{name: "deletion limit", platform: mq.Multiplatforms, nights: 10,
		policy: "target \"QM1\" {\ntask \"archive\" \"extents\" {\nlimits { max_deletes = 1 }\n}\n}",
		want:   "warning limit-reached"},
	{name: "save job has stopped", platform: mq.IBMi, isInCI: true,
		policy:  "task \"journal\" \"receivers\" {\nunsaved = \"defer\"\n}",
		evening: `? sim cl QM2 "DLTF FILE(QGPL/OWN)"; sim cl QM2 "CRTSAVF FILE(QGPL/OWN)" "SAVOBJ OBJ(AMQA*) LIB(QMQM2) DEV(*SAVF) OBJTYPE(*JRNRCV) SAVF(QGPL/OWN)"`,
		want:    "warning not-saved"},
	{name: "left in mode plan", platform: mq.Multiplatforms, isInCI: true, mode: "plan", nights: 7,
		evening: `sim control -- rcdmqimg -m QM2 -t all *`,
		want:    "warning media-point-not-moving"},
	{name: "no store", platform: mq.Multiplatforms, isInCI: true, create: "--management archive",
		want: "warning store-unusable"},
	{name: "automatic log management", platform: mq.Multiplatforms, create: "--management automatic",
		want: "warning segment-at-risk"},
	{name: "missing directory", platform: mq.Multiplatforms,
		block: "target \"QM1\" {\ntask \"diagnostics\" \"diagnostics\" {\ndirectories = [\"/var/mqm/gone\"]\n}\n}",
		want:  "warning not-checked"},
	{name: "sequence numbers near their end", platform: mq.IBMi, isInCI: true, hasOnlyCommands: true,
		inject: `sim fault QM1 sequence 2100000000`,
		want:   "warning sequence-near-end"},
	{name: "archive logs expire in the window", platform: mq.ZOS, isInCI: true,
		inject: `sim mqsc QM01 "SET ARCHIVE ARCRETN(3)"`,
		want:   "warning segment-at-risk"},
	{name: "backup exceeds the active logs", platform: mq.ZOS, isInCI: true, create: "--active-logs 4",
		inject: `sim mqsc QM01 "DEFINE QLOCAL(SHARED) QSGDISP(SHARED) CFSTRUCT(APP1)"; sim put QM01 SHARED --count 12 --size 100KiB
			sim advance 5m; sim mqsc QMBK "BACKUP CFSTRUCT(APP1)"`,
		want: "warning backup-blocked", repair: `sim advance --agent 65m; sim fault QM01 drain SHARED`},

	{name: "full disk, window", platform: mq.Multiplatforms, isInCI: true, option: "recovery-window", hasOnlyCommands: true,
		inject: fillDisk, want: "critical disk-filling"},
	{name: "full disk, keep_newest", platform: mq.Multiplatforms, option: "keep-newest", policy: everyRetention,
		inject: fillDisk, want: "critical disk-filling"},
	{name: "full disk, margin", platform: mq.Multiplatforms, option: "margin", policy: everyRetention,
		inject: fillDisk, want: "critical disk-filling"},
	{name: "full disk, media recovery", platform: mq.Multiplatforms, isInCI: true, option: "media-recovery", policy: everyRetention + withoutImages,
		repair: `sim control -- rcdmqimg -m QM1 -t all *; run --target QM1 --apply`,
		inject: fillDisk, want: "critical disk-filling"},
	{name: "full disk, limits", platform: mq.Multiplatforms, option: "limits",
		block:  "target \"QM1\" {\nrecovery_window = \"6h\"\ntask \"archive\" \"extents\" {\nlimits { max_deletes = 1 }\n}\n}",
		inject: fillDisk, want: "critical disk-filling"},
	{name: "full disk, window of a task", platform: mq.Multiplatforms, option: "recovery-window", hasOnlyCommands: true,
		block:  "target \"QM1\" {\nrecovery_window = \"0s\"\ntask \"archive\" \"extents\" {\nrecovery_window = \"5d\"\n}\n}",
		inject: fillDisk, want: "critical disk-filling"},
	{name: "full disk, unsaved", platform: mq.Multiplatforms, option: "store", policy: `store = "vault"`,
		block:  "target \"QM1\" {\nrecovery_window = \"6h\"\ntask \"archive\" \"extents\" {\nunsaved = \"defer\"\n}\n}",
		inject: fillDisk, want: "critical disk-filling"},
	{name: "full disk, images", platform: mq.Multiplatforms, option: "images", hasOnlyCommands: true,
		policy: "target \"QM1\" {\nrecovery_window = \"0s\"\ntask \"archive\" \"extents\" {\nconfig {\nrecord_images = false\ndisk_warning_percent = 60\n}\n}\n}",
		inject: `sim fault QM1 file-system 3000`, want: "warning disk-filling"},
	{name: "full disk, mode plan", platform: mq.Multiplatforms, option: "delete", mode: "plan",
		evening: `sim control -- rcdmqimg -m QM1 -t all *; sim control -- rcdmqimg -m QM2 -t all *`,
		inject:  fillDisk, want: "critical disk-filling"},
	{name: "full ASP, window", platform: mq.IBMi, option: "recovery-window", hasOnlyCommands: true,
		inject: `sim fault QM1 asp 100`, want: "critical disk-filling"},
}

func (i editIncident) target() string {
	if i.platform == mq.ZOS {
		return "QSG1"
	}
	return "QM1"
}

// bystanderSite is the site of an [editIncident].
type bystanderSite struct {
	*site
	incident   editIncident
	end, start string // the commands for the bystander
}

// newBystanderSite returns a site on the evening before the incident. Its bystander has had a backup a day earlier.
func newBystanderSite(t *testing.T, i editIncident) bystanderSite {
	s := bystanderSite{site: newSite(t), incident: i, end: endMulti, start: startMulti}
	s.period = 24 * time.Hour
	create := map[mq.Platform]string{mq.IBMi: createIBMi, mq.Multiplatforms: createLinux, mq.ZOS: createGroup}[i.platform]
	createBystander := createLinux
	if i.platform == mq.IBMi {
		createBystander = createIBMi
		s.end = endIBMi
		s.start = startIBMi
	}
	s.end = strings.ReplaceAll(s.end, "QM1", "QM2")
	s.start = strings.ReplaceAll(s.start, "QM1", "QM2")

	s.check(os.Mkdir(s.path("vault"), 0o700))
	s.writePolicy("")
	s.do(fmt.Sprintf("sim init QM2 %s --no-sync --configure; sim workload QM2 quiet", createBystander))
	s.do(strings.TrimSpace(fmt.Sprintf("sim init %s --configure %s %s", i.target(), create, i.create)))
	if i.platform == mq.ZOS {
		s.do(`sim mqsc QMBK "BACKUP CFSTRUCT(*)"`)
	} else {
		s.do("sim workload QM1 quiet")
	}
	s.do("sim advance 14h; ? run")
	for range cmp.Or(i.nights, 3) {
		s.night()
		s.do("sim advance 18h")
	}
	s.do(s.end + "; sim fault QM2 backup $dir/backup;" + s.start)
	s.night()
	s.do("sim advance 18h")
	return s
}

func (s bystanderSite) writePolicy(block string) {
	s.write("config/policy.hcl", fmt.Sprintf(bystanderPolicy, cmp.Or(s.incident.mode, "apply"), s.incident.policy, block))
}

func (s bystanderSite) night() {
	if s.incident.evening != "" {
		s.do(s.incident.evening)
	}
	s.awaitScheduledRun()
}

// bystanderState is what no advice about another target may change.
type bystanderState struct {
	settings string
	files    []string
}

func (s bystanderSite) state() bystanderState {
	state := bystanderState{settings: s.settings("QM2")}
	for _, pattern := range []string{"estate/systems/*/var/mqm/log/QM2/active/S*.LOG", "estate/systems/*/QSYS.LIB/QMQM2.LIB/*.JRNRCV", "vault/QM2.qm/[AS]*"} {
		files, err := filepath.Glob(s.path(pattern))
		s.check(err)
		for _, file := range files {
			state.files = append(state.files, segmentName.FindString(filepath.Base(file)))
		}
	}
	return state
}

// notASetting matches the lines that say where a policy is written, or that only repeat a default.
var notASetting = regexp.MustCompile(`(?m)^(Policy .*|These are the settings .*|  config exceed_active_logs = false)\n`)

// settings returns those of the site's policy for a target. It leaves out the advice about stores,
// which names the site's directory.
func (s bystanderSite) settings(target string) string {
	tasks, _, _ := strings.Cut(s.do("policy show site --target "+target), "\nStore ")
	return notASetting.ReplaceAllString(tasks, "")
}

var aboutUnsaved = regexp.MustCompile(`unsaved = .*|If it was never saved, .*`)

var segmentName = regexp.MustCompile(`AMQA\d{6}|S\d{7}\.LOG`)

// undisturbed has the bystander's state after the last night without an incident, by the site's description.
var undisturbed = map[string]bystanderState{}

func undisturbedState(t *testing.T, i editIncident) bystanderState {
	key := fmt.Sprint(i.platform, i.mode, i.policy, i.create, i.evening, i.nights)
	if _, ok := undisturbed[key]; !ok {
		s := newBystanderSite(t, i)
		s.night()
		s.night()
		undisturbed[key] = s.state()
	}
	return undisturbed[key]
}

func (i editIncident) test(t *testing.T) {
	if !i.isInCI {
		testrun.NightlyOnly(t, "each incident takes a week of two targets, twice")
	}
	s := newBystanderSite(t, i)
	s.writePolicy(i.block)
	if strings.Contains(i.block, `recovery_window = "6h"`) { // the earlier window would still bind
		s.do("note give-up QM1 --before now")
	}
	if i.inject != "" && i.option == "" {
		s.do(i.inject)
	}
	s.night()
	if i.option != "" { // no apply has had the chance to make room
		s.do(i.inject + "; ? run")
	}
	s.notify()
	s.wantAlarm(i.want)
	if t.Failed() {
		t.Fatal(s.do("? status"))
	}
	s.do("status --target QM2 --fail-on warning")

	status := s.do("? status")
	s.Log(status)
	settings := s.settings(i.target())
	var edit printededit.Edit
	if i.option == "" {
		edit = s.followWholeRemedy(status)
	} else {
		edit = s.followOption(status)
	}
	if i.repair != "" {
		s.do(i.repair)
	}
	s.night()
	s.notify()
	s.Log(s.do("? status"))
	s.wantQuiet("a night after the remedy", pager, chat)

	got := s.state()
	want := undisturbedState(t, i)
	if got.settings != want.settings {
		t.Errorf("the bystander has the settings\n%s\nwant\n%s", got.settings, want.settings)
	}
	if len(got.files) == 0 || !slices.Equal(got.files, want.files) {
		t.Errorf("the bystander has the files\n%s\nwant\n%s", got.files, want.files)
	}
	s.do(s.end + "; sim fault QM2 restore $dir/backup data; ? archive restore QM2 --needed;" + s.start)

	// The undo comes last, because it would hide what the edit does to the bystander.
	if !edit.IsTemporary() {
		return
	}
	if i.option != "" && strings.Contains(s.settings(i.target()), "fast-startup") { // as the option says
		s.do(`sim control -- rcdmqimg -m QM1 -t all *`)
	}
	s.check(edit.Undo(s.path("config")))
	after := s.settings(i.target())
	if i.option != "" && strings.Contains(after, `unsaved = "save"`) { // an option that moves log to a store says that this stays
		after = aboutUnsaved.ReplaceAllString(strings.TrimSpace(after), "")
		settings = aboutUnsaved.ReplaceAllString(strings.TrimSpace(settings), "")
	}
	if after != settings {
		t.Errorf("after the undo, the settings are\n%s\nwant\n%s", after, settings)
	}
	s.night()
	s.notify()
	s.wantQuiet("a night after the undo", pager, chat)
}

// followWholeRemedy makes the edit that a status prints for the alarm, and enters all commands of that remedy.
func (s bystanderSite) followWholeRemedy(status string) printededit.Edit {
	code := strings.Fields(s.incident.want)[1]
	_, status, _ = strings.Cut(status, " "+code+" "+s.incident.target())
	at := statusRemedy.FindStringSubmatchIndex(status)
	if at == nil {
		s.Fatalf("the status has no remedy for %s", code)
	}
	sentences := status[at[2]:at[3]]
	remedy, _, _ := strings.Cut(status[at[2]:], "\n\n")
	var edit printededit.Edit
	if !s.incident.hasOnlyCommands {
		edit = s.followEdit(remedy)
	}
	for _, match := range commandPattern.FindAllStringSubmatch(sentences, -1) {
		isAlternative := !s.incident.hasOnlyCommands && !strings.HasPrefix(match[1], "mqhk ") // it would make the edit unnecessary
		if !isAlternative {
			s.enter(s.incident.platform, match[1])
		}
	}
	return edit
}

func (s bystanderSite) followEdit(text string) printededit.Edit {
	s.Helper()
	edit, err := harness.FollowEdit(text, s.path("config"))
	s.check(err)
	s.do("policy validate")
	return edit
}

var optionCommand = regexp.MustCompile(`(?m)^ +(mqhk|rcdmqimg|RCDMQMIMG|CHGJRN) (.*?)( --config .*)?$`)

// followOption takes the last option with the incident's name. It must make the room that the alarm asks
// for. The operator then enlarges the disk, because the log will grow back.
func (s bystanderSite) followOption(status string) printededit.Edit {
	need := regexp.MustCompile("`mqhk (plan --target QM1 --need) \\w+`").FindStringSubmatch(status)
	if need == nil {
		s.Fatal("the status does not advise mqhk plan --need")
	}
	plan := s.do(need[1] + " 1GiB --fail-on never") // so that it lists all options
	s.Log(plan)
	options := regexp.MustCompile(`(?s)\nOption \d+\. `+s.incident.option+`\n.*?\n\n`).FindAllString(strings.ReplaceAll(plan, "\n\n", "\n\n\n"), -1)
	if len(options) == 0 {
		s.Fatalf("there is no option %s", s.incident.option)
	}
	option := options[len(options)-1]
	var edit printededit.Edit
	if !s.incident.hasOnlyCommands {
		edit = s.followEdit(option)
	}
	for _, match := range optionCommand.FindAllStringSubmatch(option, -1) {
		s.enter(s.incident.platform, match[1]+" "+match[2])
	}
	s.notify()
	unwanted := "disk-filling"
	if strings.Contains(option, "The disk cannot hold") { // the forecast rightly goes on warning
		unwanted = "critical disk-filling"
	}
	if alarms := s.alarms(chat); slices.ContainsFunc(alarms, func(a string) bool { return strings.Contains(a, unwanted) }) {
		s.Errorf("after the option, the alarms are %q", alarms)
	}

	if s.incident.platform == mq.IBMi {
		s.do("sim fault QM1 asp none")
	} else {
		s.do(enlargeDisk)
	}
	return edit
}
