package operation

import (
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/record"
	"github.com/mqhk/mqhk/core/disk"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/mq"
	"github.com/mqhk/mqhk/core/observe"
)

// The agent skips the write of a watch only if nothing has changed that status shows.
func TestEachChangeIsRecorded(t *testing.T) {
	now := time.Now()
	healthy := observe.Condition{Disks: disk.List{usedDisk(disk.Log, 50), usedDisk(disk.Data, 10)}, Findings: []finding.Finding{{Severity: finding.Warning}}}
	stored := withCondition(record.Watch{}, healthy, now, false)
	for name, change := range map[string]func(*observe.Condition){
		"nothing":     func(*observe.Condition) {},
		"standby":     func(c *observe.Condition) { c.Standby = true },
		"data disk":   func(c *observe.Condition) { c.Disks[1].Free = 1 },
		"log disk":    func(c *observe.Condition) { c.Disks[0].Free-- },
		"space error": func(c *observe.Condition) { c.Disks[0] = disk.Disk{Error: "df failed"}.As(disk.Log) },
		"read-only":   func(c *observe.Condition) { c.Disks[0].Access = disk.ReadOnly },
		"no inodes":   func(c *observe.Condition) { c.Disks[0].Inodes.Total = 100 },
		"severity":    func(c *observe.Condition) { c.Findings = []finding.Finding{{Severity: finding.Critical}} },
	} {
		condition := healthy
		condition.Disks = slices.Clone(healthy.Disks)
		change(&condition)
		watch := withCondition(stored, condition, now, false)
		if isRepetition(stored, watch) != (name == "nothing") || watch.Disks.LogSpace() == nil {
			t.Errorf("%s: got %+v", name, watch)
		}
	}
	var zero time.Time
	for _, watch := range []record.Watch{{Failures: 1}, {Interval: 1}, {Managed: true}, {Retired: &record.Retirement{}}, {At: zero.Add(time.Hour)}, {At: zero.Add(-time.Hour)}} {
		if isRepetition(record.Watch{}, watch) {
			t.Errorf("%+v is not recorded", watch)
		}
	}
}

// On z/OS, notes belong to the members, and a shipped recovery set needs log.
func TestNoteOnMemberStopsGroup(t *testing.T) {
	l, err := ledger.Open(t.Context(), filepath.Join(t.TempDir(), "ledger"), ledger.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	ctx, watch, err := Env{Ledger: l}.Watch(t.Context(), mq.Target{Name: "QSG1", Platform: mq.ZOS, Members: []string{"QM01", "QM02", "QM03"}}, true)
	if err != nil {
		t.Fatal(err)
	}
	defer watch.Stop()
	if _, err := l.AddNote(t.Context(), ledger.Note{Target: "QM02", Kind: ledger.Shipped, Position: "1000"}); err != nil {
		t.Fatal(err)
	}
	watch.Check(ctx)
	if StopRequested(ctx) == nil {
		t.Error("the operation goes on")
	}
}

func TestWatchKeepsWhatItCouldNotCheck(t *testing.T) {
	full := finding.Finding{Code: finding.LogFull, Object: "QM01"}
	stored := record.Watch{Findings: []finding.Finding{full, full.About("QM02")}}
	watch := withCondition(stored, observe.Condition{Checked: []finding.Subject{full.About("QM02").Subject()}}, time.Now(), false)
	if len(watch.Findings) != 1 || watch.Findings[0] != full {
		t.Errorf("got %v", watch.Findings)
	}
}

func TestDisksStayUntilMeasured(t *testing.T) {
	log := disk.Disk{Name: "/log", Size: 200, Free: 8}.As(disk.Log)
	stored := record.Watch{Disks: disk.List{log, usedDisk(disk.Data, 97)}}
	unknown := disk.Disk{Error: disk.NotShown}
	watch := withCondition(stored, observe.Condition{Disks: disk.List{unknown.As(disk.Log), unknown.As(disk.Data)}}, time.Now(), false)
	if got := watch.Disks.Merge(); got.Of(disk.Log).Percent() != 96 || got.Of(disk.Data).Percent() != 97 || len(watch.Subjects()) > 0 {
		t.Errorf("got %+v", watch)
	}
}

// usedDisk returns a disk that is so many percent full.
func usedDisk(role disk.Role, percent int) disk.Disk {
	return disk.Disk{Size: 100, Free: int64(100 - percent)}.As(role)
}
