package archivelogs

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/format/idcams"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe/zos/archives"
	"github.com/mqhk/mqhk/core/recovery"
	"github.com/mqhk/mqhk/plugins/internal/plantest"
	"github.com/mqhk/mqhk/plugins/sdk"
)

// These tests start from healthyGroup (see fixture_test.go), whose members each have 24
// archive logs in two copies. Each copy of an archive log is one data set (a z/OS file).
// The helpers identify a data set of the first member by copy and number: (2, 3) is copy
// 2 of archive log 3. plantest.ArchiveLogs writes the same as "2:3".

// Archive logs that recovery does not need are deleted oldest first. A run deletes from
// only one of the two log copies, and the next run from the other.
func TestDeletesOneCopyPerRun(t *testing.T) {
	g := healthyGroup(t)
	plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
	firstRun := plantest.ArchiveLogs(plan)
	if !strings.HasPrefix(firstRun, "2:1 2:2 ") || strings.Contains(firstRun, "1:") || plantest.Severity(plan, finding.DeletionSkipped) != "info" {
		t.Fatalf("%s\n%v", firstRun, plan.Findings)
	}
	if v := verdictOf(t, plan, 2, 1); v.Kind != recovery.Delete || v.Reason != "not-needed" || v.Explanation != "not needed for recovery" {
		t.Errorf("unneeded log of the pruned copy: %+v", v)
	}
	if v := verdictOf(t, plan, 1, 1); v.Kind != recovery.Keep || v.Reason != archives.ReasonOtherCopy {
		t.Errorf("unneeded log of the other copy: %+v", v)
	}
	if v := verdictOf(t, plan, 1, 24); v.Kind != recovery.Keep || !strings.HasPrefix(string(v.Reason), "needed-") {
		t.Errorf("newest log: %+v", v)
	}
	deleted := map[string]bool{}
	for _, a := range plan.Actions {
		if a.Kind != sdk.KindDelete || a.Fingerprint == "" || a.Store != "" || a.Command != (sdk.Command{}) || a.Object != a.Segment.Name {
			t.Errorf("action: %+v", a)
		}
		deleted[a.Segment.Name] = true
	}
	uncatalogue(g, deleted)
	secondRun := plantest.ArchiveLogs(planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil)))
	if want := strings.ReplaceAll(firstRun, "2:", "1:"); secondRun != want {
		t.Errorf("in the next run %s, want %s", secondRun, want)
	}
}

// An unneeded data set is kept if the catalog shows it on tape, on unknown volumes or
// before its expiration date. Each case changes the catalog entry of copy 2 of archive
// log 3. Device type 3010200F is a disk and 78048083 is a tape; the volume MIGRAT means
// that the storage manager DFSMShsm has migrated the data set (moved it to cheaper
// storage).
func TestCatalogEntryDecidesVerdict(t *testing.T) {
	disk := []idcams.Volume{{Serial: "MQA001", Device: "3010200F"}}
	today := time.Date(2026, time.May, 28, 0, 0, 0, 0, time.UTC)
	expiresOn := func(date time.Time) idcams.Expiration { return idcams.Expiration{Known: true, Day: date} }
	cases := map[string]struct {
		change func(e *idcams.NonVSAM)
		// fastStartup selects that strategy, which migrates instead of deleting.
		fastStartup bool
		kind        recovery.VerdictKind
		reason      recovery.Reason
		// substring of the verdict's explanation
		why string
	}{
		"on disk":                    {func(*idcams.NonVSAM) {}, false, recovery.Delete, "not-needed", ""},
		"on tape":                    {func(e *idcams.NonVSAM) { e.Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}} }, false, recovery.Keep, archives.ReasonTape, "tape management"},
		"one of two volumes on tape": {func(e *idcams.NonVSAM) { e.Volumes = append(disk, idcams.Volume{Serial: "T1", Device: "78048083"}) }, false, recovery.Keep, archives.ReasonTape, ""},
		"unknown device":             {func(e *idcams.NonVSAM) { e.Volumes[0].Device = "00000000" }, false, recovery.Keep, archives.ReasonVolumesUnknown, ""},
		"no volumes":                 {func(e *idcams.NonVSAM) { e.Volumes = nil }, false, recovery.Keep, archives.ReasonVolumesUnknown, ""},
		"migrated":                   {func(e *idcams.NonVSAM) { e.Volumes[0].Serial = "MIGRAT" }, false, recovery.Delete, "not-needed", "without recalling"},
		"migrated to tape":           {func(e *idcams.NonVSAM) { e.Volumes[0] = idcams.Volume{Serial: "MIGRAT", Device: "78048083"} }, false, recovery.Delete, "not-needed", "without recalling"},
		"expired today":              {func(e *idcams.NonVSAM) { e.Expiration = expiresOn(today) }, false, recovery.Delete, "not-needed", ""},
		"expires tomorrow":           {func(e *idcams.NonVSAM) { e.Expiration = expiresOn(today.AddDate(0, 0, 1)) }, false, recovery.Keep, archives.ReasonRetained, "until 2026-05-29"},
		"never expires":              {func(e *idcams.NonVSAM) { e.Expiration = idcams.Expiration{Known: true, Never: true} }, false, recovery.Keep, archives.ReasonRetained, "it never expires"},
		"expiration unknown":         {func(e *idcams.NonVSAM) { e.Expiration = idcams.Expiration{} }, false, recovery.Keep, archives.ReasonRetentionUnknown, ""},
		"migrated and retained": {func(e *idcams.NonVSAM) {
			e.Volumes[0].Serial, e.Expiration = "MIGRAT", expiresOn(today.AddDate(1, 0, 0))
		}, false, recovery.Keep, archives.ReasonRetained, ""},

		"fast-startup migrates":                   {func(*idcams.NonVSAM) {}, true, recovery.Archive, reasonMigrate, "migrates it instead of deleting it"},
		"fast-startup migrates despite retention": {func(e *idcams.NonVSAM) { e.Expiration = expiresOn(today.AddDate(1, 0, 0)) }, true, recovery.Archive, reasonMigrate, ""},
		"fast-startup skips a migrated data set":  {func(e *idcams.NonVSAM) { e.Volumes[0].Serial = "MIGRAT" }, true, recovery.Keep, archives.ReasonMigrated, ""},
		"fast-startup skips a data set on tape":   {func(e *idcams.NonVSAM) { e.Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}} }, true, recovery.Keep, archives.ReasonTape, ""},
	}
	for name, c := range cases {
		t.Run(name, func(t *testing.T) {
			g := healthyGroup(t)
			c.change(catalogEntry(t, g, 2, 3))
			strategy := recovery.Conservative
			if c.fastStartup {
				strategy = recovery.FastStartup
			}
			plan := planGroup(t, g, newGroupRequest(t, strategy, nil))
			if v := verdictOf(t, plan, 2, 3); v.Kind != c.kind || v.Reason != c.reason || !strings.Contains(v.Explanation, c.why) {
				t.Errorf("%s %s: %s, want %s %s", v.Kind, v.Reason, v.Explanation, c.kind, c.reason)
			}
			hasAction := strings.Contains(plantest.ArchiveLogs(plan)+" ", "2:3 ")
			if want := c.kind == recovery.Delete || c.kind == recovery.Archive; hasAction != want {
				t.Errorf("in the actions: %t, want %t: %s", hasAction, want, plantest.ArchiveLogs(plan))
			}
			for _, a := range plan.Actions {
				if migrated := slices.Contains(a.Items, sdk.ItemMigrated); migrated != (strings.HasPrefix(name, "migrated") && a.Segment.Name == dataSetName(2, 3)) {
					t.Errorf("wrong migrated flag: %+v", a)
				}
			}
		})
	}
	t.Run("not catalogued", func(t *testing.T) {
		g := healthyGroup(t)
		uncatalogue(g, map[string]bool{dataSetName(2, 3): true})
		plan := planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil))
		if v := verdictOf(t, plan, 2, 3); v.Kind != recovery.Keep || plantest.Severity(plan, finding.SegmentAtRisk) != "info" {
			t.Errorf("verdict %+v, findings %v", v, plan.Findings)
		}
	})
	t.Run("current time unknown", func(t *testing.T) {
		g := healthyGroup(t)
		g.Now, g.Observed = mq.Timestamp{}, time.Time{}
		catalogEntry(t, g, 2, 3).Expiration = expiresOn(today)
		if v := verdictOf(t, planGroup(t, g, newGroupRequest(t, recovery.Conservative, nil)), 2, 3); v.Reason != archives.ReasonRetentionUnknown {
			t.Errorf("verdict %+v", v)
		}
	})
}

// The delete_copy setting selects the log copy to prune; by default it is the one with
// more eligible data sets.
func TestChooseCopy(t *testing.T) {
	for name, c := range map[string]struct {
		retainedCopy int // the copy whose first archive log never expires; 0 for none
		deleteCopy   int // the delete_copy setting; 0 for the default
		// first data set deleted, as copy:number
		want string
	}{
		"both copies have equally many eligible": {retainedCopy: 0, deleteCopy: 0, want: "2:1"},
		"copy 2 has fewer eligible":              {retainedCopy: 2, deleteCopy: 0, want: "1:1"},
		"copy 1 has fewer eligible":              {retainedCopy: 1, deleteCopy: 0, want: "2:1"},
		"copy 1 configured":                      {retainedCopy: 0, deleteCopy: 1, want: "1:1"},
		"copy 2 configured":                      {retainedCopy: 1, deleteCopy: 2, want: "2:1"},
		"configured copy has fewer eligible":     {retainedCopy: 2, deleteCopy: 2, want: "2:2"},
	} {
		g := healthyGroup(t)
		if c.retainedCopy > 0 {
			catalogEntry(t, g, c.retainedCopy, 1).Expiration = idcams.Expiration{Known: true, Never: true}
		}
		got := plantest.ArchiveLogs(planGroup(t, g, newGroupRequest(t, recovery.Conservative, map[string]any{deleteCopySetting: int64(c.deleteCopy)})))
		if !strings.HasPrefix(got, c.want+" ") {
			t.Errorf("%s: %s, want %s first", name, got, c.want)
		}
	}
}

// The limits of the retention rule apply per member and count only data sets that this
// run can prune. max_deletes and max_percent limit the size of a run. margin keeps extra
// logs before the oldest needed one, keep_newest keeps the newest logs, and recovery_window keeps
// logs until they have been unneeded for that long.
func TestLimits(t *testing.T) {
	g := healthyGroup(t)
	catalogEntry(t, g, 2, 1).Volumes = []idcams.Volume{{Serial: "T00017", Device: "78048083"}}
	request := newGroupRequest(t, recovery.Conservative, map[string]any{deleteCopySetting: int64(2)})
	request.Retention.MaxDeletes = 2
	plan := planGroup(t, g, request)
	if got := plantest.ArchiveLogs(plan); got != "2:2 2:3" || plantest.Severity(plan, finding.LimitReached) == "" {
		t.Errorf("max_deletes: actions %s, findings %v", got, plan.Decision.Findings)
	}
	if v := verdictOf(t, plan, 2, 4); v.Kind != recovery.Defer || v.Reason != recovery.Reason(finding.LimitReached) {
		t.Errorf("verdict beyond max_deletes: %+v", v)
	}
	request.Retention.MaxDeletes, request.Retention.MaxPercent = 0, 20
	if plan := planGroup(t, g, request); len(plan.Actions) > 0 || plantest.Severity(plan, finding.PercentLimitExceeded) != "critical" {
		t.Errorf("max_percent: actions %s, findings %v", plantest.ArchiveLogs(plan), plan.Decision.Findings)
	}
	migratedGroup, migrateRequest := healthyGroup(t), newGroupRequest(t, recovery.FastStartup, nil)
	migrateRequest.Retention.MaxPercent = 20
	forEachCatalogEntry(migratedGroup, func(e *idcams.NonVSAM) {
		if !strings.HasSuffix(e.Name, "A0000002") {
			e.Volumes = []idcams.Volume{{Serial: "MIGRAT", Device: "3010200F"}}
		}
	})
	if got := plantest.ArchiveLogs(planGroup(t, migratedGroup, migrateRequest)); got != "2:2" {
		t.Errorf("max_percent must not count data sets that are already migrated; got actions %q", got)
	}
	// margin and keep_newest count archive logs, not data sets, and keep both copies of
	// each.
	withoutLimits := strings.Fields(plantest.ArchiveLogs(planGroup(t, healthyGroup(t), newGroupRequest(t, recovery.Conservative, nil))))
	request.Retention.MaxPercent, request.Retention.Margin = 0, 2
	if got := strings.Fields(plantest.ArchiveLogs(planGroup(t, healthyGroup(t), request))); !slices.Equal(got, withoutLimits[:len(withoutLimits)-2]) {
		t.Errorf("margin: %s of %s", got, withoutLimits)
	}
	request.Retention.Margin, request.Retention.KeepNewest = 0, 23
	if got := plantest.ArchiveLogs(planGroup(t, healthyGroup(t), request)); got != "2:1" { // keep_newest counts the active log too
		t.Errorf("keep_newest: %s", got)
	}
	request.Retention.KeepNewest, request.Retention.RecoveryWindow = 0, time.Hour
	if plan := planGroup(t, healthyGroup(t), request); len(plan.Actions) > 0 || plantest.Severity(plan, finding.NotChecked) != "" {
		t.Errorf("recovery_window without a history: %s %v", plantest.ArchiveLogs(plan), plan.Findings)
	}
}

// With a single active log, the number of data sets is odd. keep_newest still frees as many in each copy.
func TestKeepNewestKeepsBothCopies(t *testing.T) {
	g := healthyGroup(t)
	for _, m := range g.Members {
		m.BSDS.Active[1] = nil
	}
	count := func(logCopy int64) int {
		request := newGroupRequest(t, recovery.Conservative, map[string]any{deleteCopySetting: logCopy})
		request.Retention.KeepNewest = 20
		return len(strings.Fields(plantest.ArchiveLogs(planGroup(t, g, request))))
	}
	if first, second := count(1), count(2); first != second || first == 0 {
		t.Errorf("a run deletes %d data sets of copy 1, but %d of copy 2", first, second)
	}
}
