package extents

import (
	"context"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/multi"
	"github.com/mqhk/mqhk/core/recovery"
)

// Each case changes a healthy log and expects at most one finding. In the healthy log, a
// restart would read four extents, S9999999.LOG to S0000002.LOG (the numbers wrap
// around). They just fit in the four primary files, which are the extents that MQ always
// allocates; it adds secondary files on demand.
func TestLogFindings(t *testing.T) {
	// InUse and Utilised are -1 if the queue manager does not report them.
	healthy := multi.Log{Directory: "/log/active", Owner: "mqm:mqm", Mode: "drwxrws---", InUse: -1, Utilised: -1,
		Current: "S0000002.LOG", Restart: "S9999999.LOG", Primary: 4, Secondary: 2}
	tests := []struct {
		name   string
		change func(*multi.Log)
		want   string // "code: text", or empty for no finding
	}{
		{"healthy log", func(*multi.Log) {}, ""},
		{"no data", func(l *multi.Log) { *l = multi.Log{InUse: -1, Utilised: -1} }, ""},
		{"one extent more than primary files, across the wrap of extent numbers", func(l *multi.Log) { l.Restart = "S9999998.LOG" },
			"log-filling: a restart would read 5 extents, S9999998.LOG to S0000002.LOG, but there are only 4 primary files and 2 secondary files"},
		{"secondary files unknown", func(l *multi.Log) { l.Primary, l.Secondary = 3, 0 }, "log-filling: but there are only 3 primary files"},
		{"no restart point", func(l *multi.Log) { l.Restart, l.Primary = "", 1 }, ""},
		{"log space in use reaches the threshold", func(l *multi.Log) { l.InUse, l.Utilised = 120, 79 }, "log-filling: 120% of the primary log space is in use for restart recovery (LOGINUSE)"},
		{"secondary files are left", func(l *multi.Log) { l.InUse, l.Utilised = 119, 119 }, ""},
		{"many secondary files are left", func(l *multi.Log) { l.Restart, l.Secondary = "S9999998.LOG", 3 }, ""},
		{"number of files unknown", func(l *multi.Log) { l.Primary, l.InUse = 0, 80 }, "log-filling: 80% of"},
		{"utilisation at the threshold", func(l *multi.Log) { l.InUse, l.Utilised = 79, 120 }, "log-filling: the recent workload needs 120% of the primary log space (LOGUTIL)"},
		{"suppressed messages", func(l *multi.Log) { l.Suppressed = []string{"AMQ7467", "AMQ7468"} }, "check-skipped: qm.ini suppresses AMQ7467, AMQ7468 in the error log"},
		{"world-writable", func(l *multi.Log) { l.Mode = "drwxrwxrwx" }, "others-may-delete: every user can delete files in /log/active (drwxrwxrwx, mqm:mqm); to fix: chmod o-w"},
		{"world-writable with the sticky bit", func(l *multi.Log) { l.Mode = "drwxrwxrwt" }, ""},
		{"writable by a group other than mqm", func(l *multi.Log) { l.Owner = "mqm:staff" }, "others-may-delete: the group staff can delete files in /log/active (drwxrws---, mqm:staff); to fix: chgrp mqm"},
		{"root's own group", func(l *multi.Log) { l.Owner = "root:root" }, ""},
		{"the owner's own group", func(l *multi.Log) { l.Owner = "mqhk:mqhk" }, ""},
		{"group mqm, other owner", func(l *multi.Log) { l.Owner = "root:mqm" }, ""},
		{"writable by another group, with the sticky bit", func(l *multi.Log) { l.Owner, l.Mode = "mqm:staff", "drwxrws--T" }, ""},
		{"only readable by another group", func(l *multi.Log) { l.Owner, l.Mode = "mqm:staff", "drwxr-x---" }, ""},
		{"group unknown", func(l *multi.Log) { l.Owner = "mqm" }, ""},
		{"world-writable and another group", func(l *multi.Log) { l.Owner, l.Mode = "mqm:staff", "drwxrwxrwx" }, "others-may-delete: every user and the group staff can delete files in /log/active (drwxrwxrwx, mqm:staff); to fix: chmod o-w, chgrp mqm"},
		{"not a directory", func(l *multi.Log) { l.Mode = "-rwxrwxrwx" }, ""},
		{"mode with ACL suffix", func(l *multi.Log) { l.Mode = "drwxrwxrwx+" }, "others-may-delete: every user"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			log := healthy
			test.change(&log)
			found := logFindings(t.Context(), idOutput(""), multi.ExtentFacts{Log: log}, newRequest(t, nil))
			if test.want == "" {
				if len(found) > 0 {
					t.Errorf("unexpected findings: %v", found)
				}
				return
			}
			code, text, _ := strings.Cut(test.want, ": ")
			if len(found) != 1 || string(found[0].Code) != code || !strings.Contains(found[0].Message, text) || !strings.HasPrefix(found[0].Message, "QM1: ") {
				t.Errorf("%v\nwant %s", found, test.want)
			}
		})
	}
}

// idOutput answers every query with the output of id.
type idOutput string

func (o idOutput) Query(context.Context, mq.Query) (mq.Response, error) {
	return mq.Response{Body: []byte(o)}, nil
}

func TestPodGroup(t *testing.T) {
	const pod = "uid=1001(1001) gid=0(root) groups=0(root),2000,65534(nobody)"
	for name, test := range map[string]struct{ owner, id, remedy string }{
		"fsGroup":                    {"1001:2000", pod, ""},
		"fsGroup with a name":        {"1001:nobody", pod, ""},
		"files of an earlier UID":    {"1000770000:2000", pod, ""},
		"runAsGroup":                 {"1001:2000", "uid=1001 gid=3000 groups=2000,3000", ""},
		"image with the user mqm":    {"mqm:2000", "uid=888(mqm) gid=888(mqm) groups=888(mqm),2000", ""},
		"group of another pod":       {"1001:3000", pod, "chgrp root"},
		"staff on a host":            {"mqm:staff", "uid=999(mqm) gid=999(mqm) groups=999(mqm),1(staff)", "chgrp mqm"},
		"root on a host":             {"app:staff", "uid=0(root) gid=0(root) groups=0(root),1(staff)", "chgrp mqm"},
		"administrator on a host":    {"mqm:staff", "uid=7(ann) gid=1(staff) groups=0(system),1(staff)", "chgrp mqm"},
		"group without a name there": {"mqm:2000", "uid=999(mqm) gid=999(mqm) groups=999(mqm)", "chgrp mqm"},
	} {
		log := multi.Log{Directory: "/log/active", Owner: test.owner, Mode: "drwxrws---"}
		text := checkPermissions(t.Context(), idOutput(test.id), "QM1", log)
		if _, remedy, _ := strings.Cut(text, "to fix: "); remedy != test.remedy {
			t.Errorf("%s: got %q, want the remedy %q", name, text, test.remedy)
		}
	}
}

// An extent that is neither on disk nor in a store leaves a gap in the archived extents.
// The gap is reported only if a recovery needs that extent. The extents of a case are
// numbered 100, 101, ... and have the log positions 1, 2, ...
func TestArchiveGap(t *testing.T) {
	const absent, online = recovery.Absent, recovery.Online
	tests := []struct {
		name   string
		states []recovery.State // one per extent: online is on disk, absent is not
		// log position from which a recovery needs the log
		neededFrom recovery.Position
		// what needs the range: media recovery, or the restore of a backup of the data
		kind recovery.RangeKind
		// numbers of the extents that have a copy in the store; negated if the copy is
		// damaged
		copies []int
		want   string // the missing extent; empty if none
	}{
		{"no copies needed", []recovery.State{online, online, online, recovery.Current}, 1, recovery.DataBackup, nil, ""},
		{"the copies are contiguous", []recovery.State{absent, absent, online, recovery.Current}, 1, recovery.DataBackup, []int{100, 101}, ""},
		{"gap in the middle", []recovery.State{absent, absent, absent, online, recovery.Current}, 1, recovery.DataBackup, []int{100, 102}, "S0000101.LOG"},
		{"gap at the end", []recovery.State{absent, absent, online, recovery.Current}, 1, recovery.Media, []int{100}, "S0000101.LOG"},
		{"damaged copy", []recovery.State{absent, absent, online, recovery.Current}, 1, recovery.Media, []int{100, -101}, "S0000101.LOG"},
		{"range starts after the archive", []recovery.State{absent, absent, online, recovery.Current}, 3, recovery.DataBackup, []int{100}, ""},
		{"gap before the range", []recovery.State{absent, absent, absent, online, recovery.Current}, 3, recovery.DataBackup, []int{100, 102}, ""},
		{"no copies at all", []recovery.State{absent, absent, online, recovery.Current}, 1, recovery.DataBackup, nil, ""},
		{"range starts before the first extent", []recovery.State{absent, absent, online, recovery.Current}, 0, recovery.DataBackup, []int{100}, "S0000101.LOG"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			// The media recovery point is in the second-last extent.
			facts := newLog(100+len(test.states)-2, test.states...)
			facts.Inventory.Required = append(facts.Inventory.Required, recovery.RequiredRange{Kind: test.kind, From: test.neededFrom, Source: "note 17"})
			for _, n := range test.copies {
				facts.Inventory.Copies = append(facts.Inventory.Copies, recovery.Copy{Segment: extentID(max(n, -n)), Store: "vault", Verified: n > 0})
			}
			found := newTestPlanner(facts, newRequest(t, nil)).archiveGapFindings()
			if test.want == "" {
				if len(found) > 0 {
					t.Errorf("unexpected findings: %v", found)
				}
				return
			}
			if len(found) != 1 || found[0].Code != finding.LogGap ||
				!strings.Contains(found[0].Message, "the archived extents starting at S0000100.LOG have a gap: "+test.want+" is in no store") {
				t.Errorf("findings: %v", found)
			}
		})
	}
}

func TestObstaclesToImages(t *testing.T) {
	facts := newLog(100, recovery.Online, recovery.Current)
	facts.Inventory.Findings = []finding.Finding{finding.New(finding.ObjectDamaged, "damaged").About("Q1")}
	got := newTestPlanner(facts, newRequest(t, nil)).stepPlanner(recovery.Decision{})
	if got.DiskErr == nil || len(got.ImagesFailWith) == 0 {
		t.Errorf("the unknown space or the damaged queue is ignored: %v, %v", got.DiskErr, got.ImagesFailWith)
	}
}
