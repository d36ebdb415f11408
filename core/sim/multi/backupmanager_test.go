package multi

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// The filled log extents of a primary queue manager are copied to a backup queue manager,
// which replays them (strmqm -r). Once activated (strmqm -a), the backup starts normally
// and has every message logged in those extents.
func TestBackupQueueManager(t *testing.T) {
	primary, backup := newRunningHost(t, extents.Linear), newRunningHost(t, extents.Linear)
	primary.mustRun("endmqm", "-w", "QM1")
	backup.mustRun("endmqm", "-w", "QM1")
	backup.mustFail(exitUnexpected, "not a backup", "strmqm", "-a", "QM1")
	copyToBackup := func(dir string) {
		restoreTree(t, filepath.Join(primary.root, dir), filepath.Join(backup.root, dir))
	}
	copyToBackup("var/mqm/qmgrs/QM1")
	copyToBackup("var/mqm/log/QM1")
	backup.editFile("var/mqm/qmgrs/QM1/qm.ini", primary.root, backup.root)
	backup.mustRun("strmqm", "-r", "QM1")
	backup.mustFail(exitUnexpected, "activated", "strmqm", "QM1")

	primary.mustRun("strmqm", "QM1")
	want := []string{"kept"} // newRunningHost puts this message
	for round := range 3 {
		more := numberedMessages(round*40, round*40+40)
		primary.put("Q", more...)
		want = append(want, more...)
		primary.mqsc("RESET QMGR TYPE(ADVANCELOG)")
		current := attributeValue(primary.mqsc("DISPLAY QMSTATUS CURRLOG"), "CURRLOG")
		for _, name := range primary.extents() {
			if name < current { // includes extents that were incomplete when first copied
				copyTree(t, primary.extentPath(name), backup.extentPath(name))
			}
		}
		if out := backup.mustRun("strmqm", "-r", "QM1"); !strings.Contains(out, "log records accessed on queue manager 'QM1' during the log replay phase.") {
			t.Errorf("strmqm -r did not report a log replay:\n%s", out)
		}
	}
	// This message is in the current extent, which is never copied, so the backup lacks
	// it.
	primary.put("Q", "lost with the machine")
	backup.mustRun("strmqm", "-a", "QM1")
	backup.mustFail(exitUnexpected, "can no longer be updated", "strmqm", "-r", "QM1")
	backup.mustRun("strmqm", "QM1")
	backup.wantMessages("Q", want...)
	backup.mustRun("endmqm", "-w", "QM1")
	backup.mustRun("strmqm", "QM1")

	// A backup queue manager must be stopped and must have a linear log.
	circular := newRunningHost(t, extents.Circular)
	circular.mustFail(exitRunning, "AMQ7005", "strmqm", "-r", "QM1")
	circular.mustRun("endmqm", "-w", "QM1")
	circular.mustFail(exitUnexpected, "linear", "strmqm", "-r", "QM1")
}
