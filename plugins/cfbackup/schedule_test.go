package cfbackup

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
)

// setBackupAge sets the age of the last backup of the structure with index i.
func setBackupAge(g *zos.Group, i int, age time.Duration) {
	g.Structures[i].Backup.EndedAt = mq.Timestamp{Time: g.Now.Add(-age)}
}

// formatSchedule lists each structure, in schedule order, with the decision made for it:
// "APP1 back up, APP2 wait".
func formatSchedule(sched schedule) string {
	var list []string
	for _, plan := range sched.structures {
		list = append(list, plan.structure.Name+" "+string(plan.disposition))
	}
	return strings.Join(list, ", ")
}

// Each case changes a healthy group (see newGroup) and gives the expected decisions in
// the notation of formatSchedule. The structures 0, 1 and 2 are APP1, APP2 and
// CSQSYSAPPL. The default backup interval is one hour.
func TestSchedule(t *testing.T) {
	// window returns settings for a backup window, in which a structure is backed up
	// early if it is at most 10% full. The current time in the test is 02:00.
	window := func(hours string) map[string]any {
		return map[string]any{"backup_window": hours, "nearly_empty": int64(10)}
	}
	tests := map[string]struct {
		settings map[string]any
		change   func(*zos.Group)
		want     string
	}{
		"the oldest backup is renewed first": {nil, func(g *zos.Group) {
			setBackupAge(g, 0, 20*time.Minute)
			setBackupAge(g, 1, 50*time.Minute)
			setBackupAge(g, 2, 5*time.Minute)
		},
			"APP2 back up, APP1 back up, CSQSYSAPPL back up"},
		"never backed up comes first": {nil, func(g *zos.Group) {
			setBackupAge(g, 0, 2*day)
			g.Structures[2].Backup = zos.Backup{Known: true, Status: zos.None}
			setBackupAge(g, 1, time.Hour)
			g.DataSets = nil // their content would not fit in the active logs
		}, "CSQSYSAPPL back up, APP1 back up, APP2 back up"},
		"recent backups are skipped": {map[string]any{"skip_younger": 10 * time.Minute}, func(g *zos.Group) {
			setBackupAge(g, 0, 5*time.Minute)
			setBackupAge(g, 1, 10*time.Minute)
			setBackupAge(g, 2, time.Hour)
		},
			"CSQSYSAPPL back up, APP2 back up, APP1 wait"},
		"outside the window, only due backups are taken": {window("03:00-05:00"), func(g *zos.Group) {
			setBackupAge(g, 0, time.Hour)
			setBackupAge(g, 1, 59*time.Minute)
			setBackupAge(g, 2, 10*time.Minute)
		},
			"APP1 back up, APP2 wait, CSQSYSAPPL wait"},
		"inside the window, nearly empty structures are backed up": {window("22:00-05:00"), func(g *zos.Group) {
			used := []int64{5, 60, 10} // percent in use of APP1, APP2 and CSQSYSAPPL
			for i := range g.Structures {
				setBackupAge(g, i, time.Duration(30-i)*time.Minute)
				g.Structures[i].SizeUsed = zos.KnownNumber(used[i])
			}
			for i := range g.DataSets {
				g.DataSets[i].Usage.UsedPercent = zos.KnownNumber(3)
			}
			g.DataSets[len(g.DataSets)-1].Usage.UsedPercent = zos.KnownNumber(80) // this data set belongs to CSQSYSAPPL
		}, "APP1 back up, APP2 wait, CSQSYSAPPL wait"},
		"a recovery set backs up all structures": {map[string]any{"recovery_set": true, "backup_window": "03:00-05:00", "skip_younger": time.Hour}, func(g *zos.Group) {
			setBackupAge(g, 0, 3*time.Minute)
			setBackupAge(g, 1, 2*time.Minute)
			setBackupAge(g, 2, time.Minute)
		},
			"APP1 back up, APP2 back up, CSQSYSAPPL back up"},
		"structures are failed or busy": {nil, func(g *zos.Group) {
			g.Structures[0].Status = zos.Failed
			g.Structures[1].Status = zos.InRecover
			g.Structures[2].Backup.Status = zos.InBackup
		}, "CSQSYSAPPL busy, APP2 busy, APP1 can't now"},
		"structures are unknown or not recoverable": {nil, func(g *zos.Group) {
			g.Structures[0].Defined.Recover = zos.FlagUnknown
			g.Structures[1].Backup = zos.Backup{}
			g.Structures[2].Defined.Level = zos.KnownNumber(2)
		}, "APP1 not known, APP2 not known, CSQSYSAPPL not recoverable"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			g := newGroup()
			test.change(&g)
			got := formatSchedule(plannerFor(t, &g, withBackupMember(test.settings)).buildSchedule())
			if name == "structures are failed or busy" || name == "structures are unknown or not recoverable" { // order is irrelevant
				got, test.want = sortList(got), sortList(test.want)
			}
			if got != test.want {
				t.Errorf("\n got %s\nwant %s", got, test.want)
			}
		})
	}
}

// If MQ reports the last backup only in part, a new backup could not be confirmed and is
// therefore not planned. A backup with neither a member nor log positions counts as never
// taken. The positions where a backup starts and ends are relative byte addresses (RBAs).
func TestIncompleteBackupData(t *testing.T) {
	for name, test := range map[string]struct {
		change func(*zos.Backup)
		want   disposition
	}{
		"complete":              {func(*zos.Backup) {}, backUp},
		"no start":              {func(b *zos.Backup) { b.Start = zos.Position{} }, undetermined},
		"no end":                {func(b *zos.Backup) { b.End = zos.Position{} }, undetermined},
		"no member":             {func(b *zos.Backup) { b.QueueManager = "" }, undetermined},
		"member without RBAs":   {func(b *zos.Backup) { b.Start, b.End = zos.Position{}, zos.Position{} }, undetermined},
		"no time":               {func(b *zos.Backup) { b.EndedAt = mq.Timestamp{} }, backUp},
		"no member and no RBAs": {func(b *zos.Backup) { *b = zos.Backup{Known: true, Status: zos.Active} }, backUp},
		"never backed up":       {func(b *zos.Backup) { *b = zos.Backup{Known: true, Status: zos.None} }, backUp},
	} {
		g := newGroup()
		test.change(&g.Structures[0].Backup)
		if got, reason := plannerFor(t, &g, withBackupMember(nil)).checkState(g.Structures[0]); got != test.want || (reason == "") != (got == backUp) {
			t.Errorf("%s: disposition %q (%s), want %q", name, got, reason, test.want)
		}
	}
}

// sortList sorts a comma-separated list.
func sortList(list string) string {
	parts := strings.Split(list, ", ")
	slices.Sort(parts)
	return strings.Join(parts, ", ")
}

// The member and start time of a running backup come from console messages: CSQE105I
// (backup task started), CSQE120I (backup started) and CSQE121I (backup completed). A
// backup that runs for longer than the stuck_after setting, here one hour, counts as
// stuck. The reason then cites PH63327, IBM's problem report on a lock that is never
// released.
func TestBusyOrStuck(t *testing.T) {
	logEvent := func(g *zos.Group, age time.Duration, id string) {
		g.Events = append(g.Events, zos.Event{Member: "QMA1", ID: id, Structure: "APP1", At: mq.Timestamp{Time: g.Now.Add(-age)}})
	}
	for name, test := range map[string]struct {
		change     func(*zos.Group)
		want       disposition
		wantReason string
	}{
		"no message":                      {func(*zos.Group) {}, busy, "no message shows"},
		"member known":                    {func(g *zos.Group) { logEvent(g, time.Minute, "CSQE105I"); logEvent(g, time.Minute/2, "CSQE120I") }, busy, "QMA1 has been backing it up"},
		"running for exactly stuck_after": {func(g *zos.Group) { logEvent(g, time.Hour, "CSQE120I") }, busy, ""},
		"running for longer than stuck_after": {func(g *zos.Group) {
			logEvent(g, time.Hour+time.Second, "CSQE105I")
			logEvent(g, time.Hour-time.Minute, "CSQE120I")
		}, stuck, "PH63327"},
		"earlier backup ended": {func(g *zos.Group) { logEvent(g, 3*time.Hour, "CSQE120I"); logEvent(g, 2*time.Hour, "CSQE121I") }, busy, "no message shows"},
	} {
		g := newGroup()
		g.Structures[0].Status = zos.InBackup
		test.change(&g)
		got, reason := plannerFor(t, &g, withBackupMember(nil)).checkState(g.Structures[0])
		if got != test.want || !strings.Contains(reason, test.wantReason) {
			t.Errorf("%s: disposition %q (%s), want %q (%s)", name, got, reason, test.want, test.wantReason)
		}
	}
}

// A backup writes a copy of the structure, called its image, to the log. The images of
// one run must fit in both the image_bytes setting (0 means no limit) and the free active
// log space; the rest wait for a later run. An image that is larger than the free space,
// or of unknown size, is blocked ("can't now"). The first image that fits in the free
// space is planned even if it exceeds image_bytes.
func TestBudget(t *testing.T) {
	// setImageSizes returns a change that sets each structure's estimated image size in
	// MB. MQ rounds the size of the last backup down, so the estimate is 1 MB more than
	// that size.
	setImageSizes := func(mb ...int64) func(*zos.Group) {
		return func(g *zos.Group) {
			for i := range g.Structures {
				setBackupAge(g, i, time.Duration(60-i)*time.Minute)
				g.Structures[i].Backup.SizeMB, g.Structures[i].SizeUsed = zos.KnownNumber(mb[i]-1), zos.KnownNumber(50)
			}
		}
	}
	freeMB := func(g *zos.Group) int64 {
		m, _ := g.Member("QMBK")
		return activeLogSpace(m).free >> 20
	}
	g := newGroup()
	freeSpaceMB := freeMB(&g)
	tests := map[string]struct {
		imageBytes int64
		change     func(*zos.Group)
		want       string
	}{
		"all fit":                       {0, setImageSizes(1, 2, 3), "APP1 back up, APP2 back up, CSQSYSAPPL back up"},
		"limited by image_bytes":        {5 << 20, setImageSizes(3, 3, 2), "APP1 back up, APP2 wait, CSQSYSAPPL back up"},
		"the first exceeds image_bytes": {2 << 20, setImageSizes(3, 1, 1), "APP1 back up, APP2 wait, CSQSYSAPPL wait"},
		"limited by active log space":   {0, setImageSizes(freeSpaceMB-1, 2, 1), "APP1 back up, APP2 wait, CSQSYSAPPL back up"},
		"larger than the active logs":   {0, setImageSizes(freeSpaceMB+1, 2, 1), "APP1 can't now, APP2 back up, CSQSYSAPPL back up"},
		"size unknown": {0, func(g *zos.Group) {
			setImageSizes(1, 1, 1)(g)
			g.Structures[0].Backup.SizeMB = zos.Number{}
			g.Structures[0].SizeMaxKB = zos.Number{}
		}, "APP1 can't now, APP2 back up, CSQSYSAPPL back up"},
		"size estimated from usage is too large": {0, func(g *zos.Group) {
			setImageSizes(1, 1, 1)(g)
			g.Structures[0].Backup.SizeMB = zos.Number{}
			g.Structures[0].SizeMaxKB, g.Structures[0].SizeUsed = zos.KnownNumber(1<<30), zos.KnownNumber(1)
		}, "APP1 can't now, APP2 back up, CSQSYSAPPL back up"},
	}
	// With the exceed_active_logs setting, an image that is larger than the free space is
	// planned, and the others wait.
	g = newGroup()
	setImageSizes(freeSpaceMB+1, 2, 1)(&g)
	if got := formatSchedule(plannerFor(t, &g, withBackupMember(map[string]any{"exceed_active_logs": true})).buildSchedule()); got != "APP1 back up, APP2 wait, CSQSYSAPPL wait" {
		t.Errorf("with exceed_active_logs: %s", got)
	}
	for name, test := range tests {
		g := newGroup()
		test.change(&g)
		if got := formatSchedule(plannerFor(t, &g, withBackupMember(map[string]any{"image_bytes": test.imageBytes})).buildSchedule()); got != test.want {
			t.Errorf("%s (%d MB free)\n got %s\nwant %s", name, freeSpaceMB, got, test.want)
		}
	}
}

// The estimated size of a backup is the size of the last backup, rounded up to the next
// MB. Without an earlier backup, it is the used space plus 10%.
func TestEstimateImage(t *testing.T) {
	s := zos.Structure{Name: "A", SizeMaxKB: zos.KnownNumber(1000), SizeUsed: zos.KnownNumber(50), Defined: zos.Definition{DSBlock: zos.KnownNumber(1 << 18)}}
	g := zos.Group{DataSets: []zos.DataSet{{Structure: "A", Usage: zos.SpaceUsage{Used: zos.KnownNumber(4)}}, {Structure: "B", Usage: zos.SpaceUsage{Used: zos.KnownNumber(400)}}}}
	// Half of the structure's 1000 KB, plus 4 blocks of 256 KB in its data set.
	const used = 1000<<10/100*50 + 4<<18
	if got := estimateImage(&g, s); got.bytes != used+used/10 || !got.known {
		t.Errorf("without a backup: %+v", got)
	}
	end, _ := bsds.ParseRBA("00000089C1E1")
	start, _ := bsds.ParseRBA("000000529193")
	s.Backup = zos.Backup{Known: true, Status: zos.Active, QueueManager: "M60A", Start: start, End: end, SizeMB: zos.KnownNumber(3)} // values from testdata/qsg6.mqt
	if got := estimateImage(&g, s); got.bytes != 4<<20 || got.bytes < int64(end.Value()-start.Value()) {
		t.Errorf("with a backup: %+v", got)
	}
	s = zos.Structure{Name: "A", SizeMaxKB: zos.KnownNumber(1000)}
	if got := estimateImage(&g, s); got.bytes < 1000<<10 {
		t.Errorf("with unknown usage: %+v", got)
	}
	if got := estimateImage(&g, zos.Structure{}); got.known {
		t.Errorf("without any data: %+v", got)
	}
}

// A recovery set is a set of backups and archive logs for recovery at another site. With
// the recovery_set setting, ARCHIVE LOG is issued on each active member after all
// backups, and only if every structure is backed up.
func TestRecoverySet(t *testing.T) {
	settings := withBackupMember(map[string]any{"recovery_set": true})
	plan := planText(t, exampleText(t), settings)
	want := formatCommands(planText(t, exampleText(t), withBackupMember(nil)))
	for _, name := range []string{"QMA1", "QMA2", "QMBK"} {
		want += fmt.Sprintf("; %s: ARCHIVE LOG CMDSCOPE(%s) after backup-1 backup-2", name, name)
	}
	if got := formatCommands(plan); got != want {
		t.Errorf("\n got %s\nwant %s", got, want)
	}
	if !strings.Contains(findingText(plan, "copy-backup-table"), "CSQ.ADMIN_B_STRBACKUP") {
		t.Errorf("finding codes: %v", plantest.Codes(plan))
	}
	summary := "CFSTATUS(APPSTR1)\nTYPE(SUMMARY)\nCFTYPE(APPL)\nSTATUS(ACTIVE)"
	plan = planText(t, exampleText(t, summary, strings.Replace(summary, "ACTIVE", "INBACKUP", 1)), settings)
	if strings.Contains(formatCommands(plan), "ARCHIVE LOG") || !strings.Contains(findingText(plan, "recovery-set-incomplete"), "not every structure") {
		t.Errorf("with a busy structure: commands %s, findings %s; want no ARCHIVE LOG and an incomplete set", formatCommands(plan), plantest.Codes(plan))
	}
	plan = planText(t, exampleText(t, "QMA2   2 !QMA2    ACTIVE", "QMA2   2 !QMA2    INACTIVE"), settings)
	if strings.Contains(formatCommands(plan), "CMDSCOPE(QMA2)") || !strings.Contains(findingText(plan, "recovery-set-incomplete"), "QMA2 is INACTIVE") {
		t.Errorf("with QMA2 inactive: commands %s, findings %s; want none on QMA2 and an incomplete set", formatCommands(plan), plantest.Codes(plan))
	}
}
