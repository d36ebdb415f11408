package cfbackup

import (
	"strings"
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/agentstate"
	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
)

// Logs that do not last for two intervals are reported just after a backup too, unless the active
// logs have all that a recovery needs until the next one.
func TestShortRetentionAfterBackup(t *testing.T) {
	for interval, want := range map[time.Duration]bool{20 * time.Hour: true, time.Hour: false} {
		g := zostest.Group(zostest.Size{Archives: 8, LogSize: 512 << 10, Traffic: 400 << 10})
		g.Members[0].Archive = zos.Parameters{"ARCRETN": "1", "CATALOG": "YES"}
		for i := range g.Structures {
			setBackupAge(&g, i, time.Second)
		}
		found := plannerFor(t, &g, map[string]any{"interval": interval}).findings()
		if finding.Has(found, finding.SegmentAtRisk) != want {
			t.Errorf("every %s: got %v, want a warning: %t", interval, found, want)
		}
	}
}

// The MAXARCH and the interval that the warning names are the smallest that clear it.
func TestBackupsThatFillTheBSDS(t *testing.T) {
	var notes []agentstate.Note
	remedy := func(maxArch string, interval time.Duration) string {
		g := newGroup()
		g.Notes = notes
		g.Members[2].Log.Parameters["MAXARCH"] = maxArch
		for i := range g.Structures {
			setBackupAge(&g, i, time.Hour)
			g.Structures[i].SizeMaxKB = zos.Number{}
			g.Structures[i].Backup.SizeMB = zos.KnownNumber(1) // 6 MiB in all, or 1.5 active logs
		}
		for _, f := range plannerFor(t, &g, map[string]any{"interval": interval}).findings() {
			if f.Code == finding.SegmentAtRisk {
				return f.Remedy + " " + f.Message
			}
		}
		return ""
	}
	if got := remedy("30", time.Hour); !strings.Contains(got, "MAXARCH(72)") {
		t.Errorf("got %q, want MAXARCH(72)", got)
	}
	for _, test := range []struct {
		maxArch  string
		interval time.Duration
		warns    bool
	}{{"72", time.Hour, false}, {"71", time.Hour, true}, {"30", 3 * time.Hour, false}, {"30", 2 * time.Hour, true}} {
		if got := remedy(test.maxArch, test.interval); (got != "") != test.warns {
			t.Errorf("%+v: got %q", test, got)
		}
	}
	for _, age := range []time.Duration{8 * day, day} {
		notes = append(notes, agentstate.Note{On: "QMBK", Kind: agentstate.PageSetBackup, At: newGroup().Observed.Add(-age), Position: "000000001000"})
	}
	if got := remedy("72", time.Hour); !strings.Contains(got, "MAXARCH(504)") {
		t.Errorf("with weekly page set backups: got %q", got)
	}
}

// The log that another member switches during a backup need not hold messages for the structure.
func TestLogSwitchDuringBackup(t *testing.T) {
	g := newGroup()
	g.Members[2].Log.Parameters["MAXARCH"] = "72" // just enough; see TestBackupsThatFillTheBSDS
	for i := range g.Structures {
		setBackupAge(&g, i, time.Hour)
		g.Structures[i].Backup.SizeMB = zos.KnownNumber(1)
		g.Structures[i].SizeMaxKB = zos.KnownNumber(64 << 10)
		g.Structures[i].SizeUsed = zos.KnownNumber(50) // mostly messages that are not persistent
	}
	g.Members[0].BSDS.Active[0][0].StartTime = g.Observed.Add(-time.Hour - 10*time.Second)
	for _, f := range plannerFor(t, &g, map[string]any{"interval": time.Hour}).findings() {
		if f.Code == finding.SegmentAtRisk {
			t.Error(f.Message)
		}
	}
}
