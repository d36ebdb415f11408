package alarms

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/sim"
	"github.com/mqhk/mqhk/internal/testutil/printededit"
	"github.com/mqhk/mqhk/internal/testutil/testrun"
)

// incident is a threat to service or recovery.
type incident struct {
	name           string
	inject, repair string // see site.do
	want           string // see site.wantAlarm
	remedy         string // part of the first remedy
	// lingers is set if a warning, such as one about a console message, stays for up to a day after the repair.
	lingers bool
}

// platform is a healthy site, and what can happen to it.
type platform struct {
	create    string
	cron      string
	period    time.Duration // each task runs once in a period
	incidents []incident
	// silent says why each fault that no incident injects raises no alarm.
	silent map[string]string
}

const (
	startIBMi  = `sim cl QM1 "STRMQM MQMNAME(QM1)"`
	endIBMi    = `sim cl QM1 "ENDMQM MQMNAME(QM1) OPTION(*IMMED)"`
	imagesIBMi = `sim cl QM1 "CHGJRN JRN(QMQM1/AMQAJRN) JRNRCV(*GEN)" "RCDMQMIMG OBJ(*ALL) OBJTYPE(*ALL) MQMNAME(QM1) DSPJRNDTA(*YES)"`
	retryIBMi  = `sim cl QM1 "SNDRPY MSGQ(QSYS/QSYSOPR) RPY(R)"`
	startMulti = `sim control -- strmqm QM1`
	endMulti   = `sim control -- endmqm -i QM1`

	ageFDCs              = `sim advance 18h` // they count for a day, of which six hours have passed
	forgetHold           = `hold QM1 --reason case; sim advance 168h`
	loseOffloadedMessage = `sim mqsc QM01 "ALTER CFSTRUCT(APP1) OFFLOAD(DB2)"; sim put QM01 SHARED --size 100KiB; sim fault QSG1 delete-db2-row 1`

	isRepair  = "it is a repair"
	isBackup  = "it takes a backup"
	isCleaned = "old files of known probes are simply deleted"
)

var platforms = map[mq.Platform]platform{
	mq.IBMi: {
		create: `sim init QM1 --threshold 64KiB --no-sync --configure; sim workload QM1 quiet; sim advance 14h`,
		cron:   "0 2 * * *", period: 24 * time.Hour,
		incidents: []incident{
			{name: "damaged queue", want: "critical object-damaged REPORTS", remedy: "RCRMQMOBJ OBJ(REPORTS)",
				inject: `sim fault QM1 damage REPORTS;` + endIBMi + ";" + startIBMi, repair: "follow"},
			{name: "full ASP", want: "critical disk-filling", remedy: "mqhk plan --target QM1 --need",
				inject: `sim fault QM1 asp 0`, repair: `sim fault QM1 asp none;` + retryIBMi},
			{name: "damaged catalogue", want: "critical object-damaged", remedy: "RCRMQMOBJ",
				inject: `sim fault QM1 damage *CTLG`, repair: "follow"},
			{name: "crash", want: "critical queue-manager-not-running", remedy: "STRMQM MQMNAME(QM1)",
				inject: `sim fault QM1 crash`, repair: "follow"},
			{name: "IPL", want: "critical queue-manager-not-running", remedy: "STRMQM MQMNAME(QM1)",
				inject: `sim fault QM1 ipl`, repair: "follow"},
			{name: "lost receiver", want: "critical segment-missing", remedy: "Restore the segment",
				inject: `sim fault QM1 lose-receiver $oldest`, repair: "follow"},
			{name: "damaged receiver", want: "critical segment-damaged", remedy: "end the notes",
				inject: `sim fault QM1 damage-receiver $oldest; note data-backup QM1 tape`, repair: "follow; note end QM1 $object"}, // without the note, the apply repairs it
			{name: "locked receiver", want: "warning deletion-refused", remedy: "WRKOBJLCK",
				inject: `sim fault QM1 lock $oldest; scheduled-run`, repair: `sim fault QM1 unlock $oldest`},
			{name: "exit program", want: "warning deletion-refused", remedy: "WRKREGINF",
				inject: `sim fault QM1 exit-veto on; scheduled-run`, repair: `sim fault QM1 exit-veto off`},
			{name: "remote journal", want: "warning remote-journal-behind", remedy: "Bring the remote journal",
				inject: `sim cl QM1 "ADDMQMJRN MQMNAME(QM1) RMTJRNRDB(OTHER)"; sim fault QM1 remote inactive 500`, repair: `sim fault QM1 remote active`},
			{name: "receiver name taken", want: "critical duplicate-segment-name", remedy: "CHGJRN",
				inject: `sim fault QM1 duplicate-segment-name; sim advance 24h`, repair: "follow"},
			{name: "last sequence number", want: "critical log-full", remedy: "reset the sequence numbers",
				inject: `sim fault QM1 sequence 9999999999`,
				repair: `sim cl QM1 "CHGJRN JRN(QMQM1/AMQAJRN) JRNRCV(*GEN) SEQOPT(*RESET)";` + retryIBMi},
			{name: "old data restored", want: "critical queue-manager-not-running", remedy: "will-not-start.md#ibm-i",
				inject: endIBMi + `; sim fault QM1 backup $dir/old;` + startIBMi + `; scheduled-run;` + endIBMi +
					`; sim fault QM1 backup $dir/new; sim fault QM1 restore $dir/old data; ? ` + startIBMi,
				repair: `sim fault QM1 restore $dir/new data;` + startIBMi},
			{name: "FDC burst", want: "warning fdc-burst", remedy: "guides/diagnostics.md#warnings",
				inject: `sim fault QM1 fdc-burst 30`, repair: ageFDCs},
			{name: "new probe", want: "warning new-probe XC130003", remedy: "guides/diagnostics.md#warnings",
				inject: `sim fault QM1 fdc-burst 1`, repair: ageFDCs},
			{name: "trace left running", want: "warning trace-running", remedy: "TRCMQM",
				inject: `sim fault QM1 trace on`, repair: "follow"},
			{name: "clock set back", want: "critical recovery-point-invalid", remedy: "system clock",
				inject: `sim fault QM1 clock-back 72h`, repair: `sim fault QM1 clock-forward 72h`},
			{name: "unit of work in doubt", want: "warning restart-point-not-moving", remedy: "WRKMQMTRN MQMNAME(QM1)",
				inject: `sim fault QM1 open-unit REPORTS prepared; sim advance 168h`,
				repair: `sim fault QM1 end-unit $object commit;` + imagesIBMi}, // the recovery points stay behind until then
			{name: "forgotten hold", want: "warning images-not-recorded", remedy: "mqhk hold list QM1",
				inject: forgetHold, repair: `hold lift $object`},
		},
		silent: map[string]string{
			"old-diagnostics": isCleaned, "unlock": isRepair, "end-unit": isRepair,
			"clock-forward": "it looks like time that has passed, and retention follows positions in the log",
			"flip-byte":     "nothing shows it until the system reads the receiver and reports it, which is damage-receiver",
		},
	},
	mq.Multiplatforms: {
		create: `sim init QM1 --platform multiplatforms --pages 64 --primaries 10 --secondaries 40 --no-sync --configure; sim workload QM1 quiet; sim advance 14h`,
		cron:   "0 2 * * *", period: 24 * time.Hour,
		incidents: []incident{
			{name: "damaged queue", want: "critical object-damaged REPORTS", remedy: "rcrmqobj -m QM1 -t qlocal REPORTS",
				inject: `sim fault QM1 damage REPORTS`, repair: "follow"},
			{name: "full disk", want: "critical disk-filling", remedy: "mqhk plan --target QM1 --need",
				inject: `sim fault QM1 file-system 0`, repair: `sim fault QM1 file-system none; ? ` + startMulti},
			{name: "full data disk", want: "critical disk-filling data disk", remedy: "drain deep queues",
				inject: `sim fault QM1 data-disk 99`, repair: `sim fault QM1 data-disk 40`},
			{name: "quorum lost", want: "critical quorum-reduced", remedy: "dspmq -m QM1",
				inject: `sim fault QM1 quorum 1`, repair: `sim fault QM1 quorum 3`},
			{name: "damaged queue manager", want: "critical queue-manager-not-running", remedy: "strmqm QM1",
				inject: `sim fault QM1 damage *QMGR`, repair: "follow"},
			{name: "crash", want: "critical queue-manager-not-running", remedy: "strmqm QM1",
				inject: `sim fault QM1 crash`, repair: "follow"},
			{name: "incomplete dump", want: "warning backup-incomplete", remedy: "guides/configbackup.md",
				inject: `sim fault QM1 incomplete-dump on`, repair: `sim fault QM1 incomplete-dump off`},
			{name: "lost extent", want: "critical segment-missing", remedy: "Restore the segment",
				inject: `sim fault QM1 lose-extent $oldest`, repair: "follow"},
			{name: "lost queue file", want: "critical object-damaged REPORTS", remedy: "rcrmqobj -m QM1 -t qlocal REPORTS",
				inject: `sim fault QM1 lose-file var/mqm/qmgrs/QM1/queues/REPORTS/q`, repair: "follow"},
			{name: "corrupt queue file", want: "critical object-damaged REPORTS", remedy: "rcrmqobj -m QM1 -t qlocal REPORTS",
				inject: `sim fault QM1 flip-byte var/mqm/qmgrs/QM1/queues/REPORTS/q 20`, repair: "follow"},
			{name: "lost control file", want: "critical log-not-identified", remedy: "move it back",
				inject: endMulti + `; sim fault QM1 backup $dir/old;` + startMulti + `; sim fault QM1 lose-file var/mqm/log/QM1/amqhlctl.lfh`,
				repair: `? ` + endMulti + `; sim fault QM1 restore $dir/old;` + startMulti},
			{name: "FDC burst", want: "warning fdc-burst", remedy: "guides/diagnostics.md#warnings",
				inject: `sim fault QM1 fdc-burst 30`, repair: ageFDCs},
			{name: "new probe", want: "warning new-probe XC130003", remedy: "guides/diagnostics.md#warnings",
				inject: `sim fault QM1 fdc-burst 1`, repair: ageFDCs},
			{name: "trace left running", want: "warning trace-running", remedy: "endmqtrc",
				inject: `sim fault QM1 trace on`, repair: "follow"},
			{name: "old backup restored", want: "critical recovery-point-went-back", remedy: "was restored",
				inject: endMulti + `; sim fault QM1 backup $dir/old;` + startMulti + `; scheduled-run; scheduled-run;` + endMulti + `; sim fault QM1 restore $dir/old;` + startMulti,
				repair: "scheduled-run"}, // rechecks leave an event for a person to see
			{name: "unit of work in doubt", want: "warning restart-point-not-moving", remedy: "DISPLAY CONN",
				inject: `sim fault QM1 open-unit REPORTS prepared; sim advance 168h`,
				repair: `sim fault QM1 end-unit $object commit; sim control -- rcdmqimg -m QM1 -t all *`}, // the recovery points stay behind until then
			{name: "forgotten hold", want: "warning images-not-recorded", remedy: "mqhk hold list QM1",
				inject: forgetHold, repair: `hold lift $object`},
		},
		silent: map[string]string{
			"end-unit":        isRepair,
			"old-diagnostics": isCleaned,
			"clock-back":      "recovery and retention follow extent numbers",
			"clock-forward":   "recovery and retention follow extent numbers",
		},
	},
	mq.ZOS: {
		create: `sim init QSG1 --platform zos --members QM01,QM02 --backup-member QMBK --active-logs 30 --log-size 256KiB --structure-size 4MiB --smds-primary 4MiB --no-sync --configure
			sim mqsc QM01 "DEFINE QLOCAL(SHARED) QSGDISP(SHARED) CFSTRUCT(APP1)" "DEFINE QLOCAL(PRIVATE)" "ALTER CFSTRUCT(APP1) RECAUTO(NO)"
			sim put QM01 SHARED --size 100KiB; sim mqsc QMBK "BACKUP CFSTRUCT(*)"; sim advance 30m; run --fail-on never; note pageset-backup QSG1`,
		cron: "0 * * * *", period: time.Hour,
		incidents: []incident{
			{name: "offload hangs", want: "critical log-full QM01", remedy: "disk-full.md#the-active-logs-are-full", // 54 of 60 active logs
				inject: `sim fault QM01 stop-offload; sim put QM01 PRIVATE --count 68 --size 100KiB`, repair: `sim fault QM01 start-offload`},
			{name: "structure fails", want: "critical structure-failed APP1", remedy: "RECOVER CFSTRUCT(APP1)",
				inject: `sim fault QSG1 fail-structure APP1`, repair: "follow"},
			{name: "connectivity lost", want: "critical structure-error APP1/QM02", remedy: "Restore the link",
				inject: `sim mqsc QM02 "ALTER QMGR CFCONLOS(TOLERATE)"; sim fault QM02 lose-connectivity APP1`, repair: `sim fault QM02 restore-connectivity APP1`},
			{name: "offload falls behind", want: "warning log-full QM01", remedy: "disk-full.md#the-active-logs-are-full",
				inject: `sim fault QM01 stop-offload; sim put QM01 PRIVATE --count 25 --size 100KiB`, repair: `sim fault QM01 start-offload`},
			{name: "offline page set", want: "critical object-damaged QM01", remedy: "Bring the page set online",
				inject: `sim fault QM01 offline-page-set`, repair: `sim fault QM01 online-page-set`},
			{name: "member crashes", want: "critical queue-manager-not-running QM02", remedy: "+QM02 START QMGR",
				inject: `sim fault QM02 crash`, repair: "follow"},
			{name: "group crashes", want: "critical no-response", remedy: "start them",
				inject: `sim fault QSG1 crash`,
				repair: `sim mqsc QM01 "START QMGR"; sim mqsc QM02 "START QMGR"; sim mqsc QMBK "START QMGR"`},
			{name: "Db2 stops", want: "critical response-invalid", remedy: "Start Db2",
				inject: `sim fault QSG1 stop-db2`, repair: `sim fault QSG1 start-db2; follow`},
			{name: "member loses Db2", want: "warning structure-error QM02/Db2", remedy: "Start Db2",
				inject: `sim fault QM02 stop-db2`, repair: `sim fault QM02 start-db2`},
			{name: "message lost in Db2", want: "critical structure-failed APP1", remedy: "RECOVER CFSTRUCT(APP1)", lingers: true,
				inject: loseOffloadedMessage,
				repair: "follow"},
			{name: "backup hangs", want: "critical action-failed", remedy: "mqhk plan --target QSG1", lingers: true,
				inject: `sim fault QMBK hang-backups`, repair: `sim fault QMBK crash; sim mqsc QMBK "START QMGR"`},
			{name: "volumes full", want: "critical data-set-full APP1/QM01", remedy: "ALTER SMDS(QM01) CFSTRUCT(APP1)", lingers: true,
				inject: `sim fault QSG1 fill-volumes APP1; sim fault QM01 spike SHARED 30 100`,
				repair: `sim fault QSG1 add-volume APP1; sim fault QM01 drain SHARED; follow`},
			{name: "spike", want: "warning data-set-expanded APP1/QM01", remedy: "what filled it", lingers: true,
				inject: `sim fault QM01 spike SHARED 30 100`, repair: `sim fault QM01 drain SHARED`},
			{name: "structure full", want: "critical structure-error APP1", remedy: "Drain its queues",
				inject: `sim fault QM01 spike SHARED 1000000 0`, repair: `sim fault QM01 drain SHARED`},
			{name: "unit of work in doubt", want: "warning restart-point-not-moving QM01", remedy: "DISPLAY CONN",
				inject: `sim fault QM01 open-unit PRIVATE prepared; sim put QM01 PRIVATE --count 90 --size 100KiB; sim advance 1h`, repair: `sim fault QM01 end-unit $object commit`},
		},
		silent: map[string]string{
			"restore-connectivity": isRepair, "start-offload": isRepair, "start-db2": isRepair, "add-volume": isRepair, "fast-volumes": isRepair,
			"drain": isRepair, "online-page-set": isRepair, "end-unit": isRepair, "restore-db2": isRepair, "restore-strbackup": isRepair,
			"copy-page-sets": isBackup, "copy-db2": isBackup, "backup": isBackup, "restore": isRepair,
			"slow-volumes":     "nothing fails, and only SMF records show I/O times; see mqhk stats smds",
			"delete-queue-row": "to every display it is a deleted queue; only CSQ5PQSG VERIFY QSG, which needs access to Db2, finds it",
		},
	},
}

func TestEveryFaultIsListed(t *testing.T) {
	for _, name := range sim.Platforms() {
		p := platforms[name]
		for _, fault := range sim.Faults(name) {
			command := regexp.MustCompile(`sim fault \w+ ` + fault.Name + `( |;|$)`)
			isInjected := slices.ContainsFunc(p.incidents, func(i incident) bool { return command.MatchString(i.inject) })
			if isInjected == (p.silent[fault.Name] != "") {
				t.Errorf("%s: the fault %s needs either an incident or a reason for silence", name, fault.Name)
			}
		}
	}
}

const policy = `policy "site" {
  extends = "conservative"
  mode    = "apply"

  recovery_window = "0s"
  schedule { cron = %q }
}`

// newHealthySite returns a site that has had its first dry run and its first apply.
func (p platform) newHealthySite(t *testing.T) *site {
	s := newSite(t)
	s.period = p.period
	s.write("config/policy.hcl", fmt.Sprintf(policy, p.cron))
	s.do(p.create + "; run")
	s.runOnce()
	s.wantQuiet("before the fault", pager, chat)
	return s
}

func (s *site) runOnce() {
	s.awaitScheduledRun()
	s.notify()
}

func TestFaults(t *testing.T) {
	testrun.Integration(t)
	for name, p := range platforms {
		for _, i := range p.incidents {
			t.Run(string(name)+"/"+i.name, func(t *testing.T) {
				s := p.newHealthySite(t)
				s.do(fmt.Sprint("sim advance ", p.period*3/4)) // the apply has left only the current segment
				s.do(i.inject)
				s.runOnce()
				s.wantAlarm(i.want)
				s.wantOneStep(i.remedy)
				if _, err := printededit.Parse(s.do("? status")); err == nil {
					t.Error("the status advises an edit, so this incident belongs in editIncidents")
				}

				if !strings.Contains(i.repair, "follow") {
					s.followRemedy() // a command that only shows the cause must work too
				}
				s.do(i.repair)
				s.Log(s.do("sim advance --agent 70m"))
				s.notify()
				s.wantQuiet("after the repair", pager)
				if i.lingers {
					s.do(`sim advance 24h; sim mqsc QMBK "BACKUP CFSTRUCT(*)"`)
					s.runOnce()
				}
				s.wantQuiet("after the repair", pager, chat)
			})
		}
	}
	for _, i := range editIncidents {
		t.Run(string(i.platform)+"/edit/"+i.name, i.test)
	}
}

// The task does not run in this test; only the watch does.
func TestFailingWatch(t *testing.T) {
	testrun.Integration(t)
	s := platforms[mq.IBMi].newHealthySite(t)
	target, err := os.ReadFile(s.path("config/QM1.hcl"))
	s.check(err)
	s.write("config/QM1.hcl", strings.Replace(string(target), "{", "{\nname = \"WRONG\"", 1))
	s.do("sim advance --agent 30s")
	s.notify()
	s.wantQuiet("after one failure", pager, chat)
	s.do("sim advance --agent 10m")
	s.notify()
	s.wantAlarm("warning no-evidence watched")
	s.do("sim advance --agent 40m")
	s.notify()
	s.wantAlarm("critical task-failed watch")

	s.write("config/QM1.hcl", string(target))
	s.do("sim advance --agent 10m")
	s.notify()
	s.wantQuiet("after the repair", pager, chat)
}

// Whatever keeps the tasks from changing a target, the next watch raises the alarm and ends it.
func TestWatchWithoutApplies(t *testing.T) {
	testrun.Integration(t)
	const freeze = "blackout {\nfrom = \"2000-01-01\"\nto = \"2999-01-01\"\n}"
	watched := map[mq.Platform][]string{
		mq.IBMi:           {"full ASP", "crash"},
		mq.Multiplatforms: {"full disk", "full data disk", "crash"},
		mq.ZOS:            {"offload hangs", "member crashes", "structure full"},
	}
	for name, incidents := range watched {
		for mode, schedule := range map[string]string{"apply": freeze, "plan": ""} {
			t.Run(string(name)+"/"+mode, func(t *testing.T) {
				p := platforms[name]
				s := p.newHealthySite(t)
				s.write("config/policy.hcl", fmt.Sprintf("policy \"site\" {\nrecovery_window = \"0s\"\nextends = \"conservative\"\nmode = %q\nschedule {\n%s\n}\n}", mode, schedule))
				for _, i := range p.incidents {
					if !slices.Contains(incidents, i.name) {
						continue
					}
					s.do(i.inject + "; sim advance --agent 5m")
					s.notify()
					s.wantAlarm(i.want)
					s.do(i.repair + "; sim advance --agent 5m")
					s.notify()
					s.wantQuiet("after the repair of "+i.name, pager)
				}
			})
		}
	}
}

func TestPlannedStopNotifiesOnlyOfALateStart(t *testing.T) {
	testrun.Integration(t)
	s := platforms[mq.Multiplatforms].newHealthySite(t)
	target, err := os.ReadFile(s.path("config/QM1.hcl"))
	s.check(err)
	const plannedStop = "{\nplanned_stop {\nfrom = \"01:45\"\nto = \"02:15\"\ntimezone = \"UTC\"\n}"
	s.write("config/QM1.hcl", strings.Replace(string(target), "{", plannedStop, 1))
	s.do("sim workload QM1 stop")
	for _, step := range []string{
		"sim advance --until 2026-01-07T01:55:00;" + endMulti,
		startMulti,
		"sim advance --until 2026-01-08T01:55:00;" + endMulti,
	} {
		s.do(step + "; sim advance --agent 15m")
		s.notify()
		if message := s.lastMessage(); message != "" {
			t.Fatalf("after %q, a message was sent:\n%s", step, message)
		}
	}

	s.do("sim advance --agent 10m")
	s.notify()
	s.wantAlarm("critical queue-manager-not-running")
	s.do(startMulti + "; sim advance --agent 10m")
	s.notify()
	s.wantQuiet("after the late start", pager, chat)
}

func TestRetiringATargetResolvesItsAlarms(t *testing.T) {
	testrun.Integration(t)
	p := platforms[mq.Multiplatforms]
	s := p.newHealthySite(t)
	s.do("sim init QM2 --platform multiplatforms --pages 64 --configure; run; sim fault QM2 damage SYSTEM.DEFAULT.LOCAL.QUEUE; ? run")
	s.notify()
	s.wantAlarm("critical object-damaged")
	s.check(os.Remove(s.path("config/QM2.hcl")))
	s.notify()
	s.wantAlarm("warning no-evidence watched")
	s.do("target retire QM2 --keep-copies --apply")
	s.notify()
	s.wantQuiet("after the retirement", pager, chat)
}

func TestFullDiskStartsAnEarlyRunEachHour(t *testing.T) {
	testrun.Integration(t)
	for name, fault := range map[mq.Platform]string{mq.IBMi: "asp", mq.Multiplatforms: "file-system"} {
		s := platforms[name].newHealthySite(t)
		out := s.do("sim workload QM1 stop; sim fault QM1 " + fault + " 1; sim advance --agent 3h")
		if !regexp.MustCompile(`\(triggered\) +apply +[34] `).MatchString(out) {
			t.Errorf("want one triggered run in each hour:\n%s", out)
		}
		s.notify()
		s.wantAlarm("critical disk-filling")
	}
}
