package multi_test

import (
	"strings"
	"testing"
)

// recentErrorLog is an error log that reports the recovery points of defaultLog. Its
// messages were written ten minutes before the time of defaultLog's responses.
const recentErrorLog = `05/28/2026 01:50:00 AM - Process(1.1) User(mqm) Program(amqzmuc0)
                    Host(h) Installation(Installation1)
                    VRMF(9.1.0.0) QMgr(QM1)
                    Time(2026-05-27T23:50:00.000Z)

AMQ7467I: The oldest log file required to start queue manager QM1 is
S0000112.LOG.

EXPLANATION:
x
ACTION:
None.
----- amqzmuc0.c : 1 ----------------------------------------------------------
05/28/2026 01:50:00 AM - Process(1.1) User(mqm) Program(amqzmuc0)
                    Host(h) Installation(Installation1)
                    VRMF(9.1.0.0) QMgr(QM1)
                    Time(2026-05-27T23:50:00.000Z)

AMQ7468I: The oldest log file required to perform media recovery of queue
manager QM1 is S0000104.LOG.

EXPLANATION:
x
ACTION:
None.
----- amqzmuc0.c : 1 ----------------------------------------------------------
`

// A re-created queue manager has a new log, which reuses extent numbers; an incarnation
// identifies one such log. Archived copies from another log cannot be used for recovery,
// and are reported if they have the name of a missing extent. Here, the required extents
// 104 to 106 are missing.
func TestCopiesOfAnotherLog(t *testing.T) {
	base := defaultLog().with(activeDir, extentLines(107, 130))
	otherIncarnation := strings.Replace(defaultIncarnation, "QM1_2024", "QM1_2020", 1)
	const extentBytes = 16785408
	// rows returns the manifest rows of verified copies of the given extents.
	rows := func(incarnation string, numbers ...int) (text string) {
		for _, n := range numbers {
			text += manifestWith(n, extentBytes, "YES", incarnation)
		}
		return text
	}
	for _, c := range []struct {
		name      string
		rows      string // the copies in the store
		findings  string // expected finding codes
		wantCount string // how many copies the first finding reports
	}{
		{"no copies", "", "", ""},
		{"the other log has copies of missing and existing extents", rows(otherIncarnation, 103, 104, 105, 106, 107, 120), "copy-ignored", "3 copies"},
		{"some missing extents also have usable copies", rows(otherIncarnation, 104, 105) + rows(defaultIncarnation, 104, 106), "copy-ignored", "1 copy"},
		{"all missing extents also have usable copies", rows(otherIncarnation, 104, 105, 106) + rows(defaultIncarnation, 104, 105, 106), "", ""},
		{"the other log has copies of unneeded extents only", rows(otherIncarnation, 100, 101), "", ""},
		{"the copy of the other log is damaged", manifestWith(104, extentBytes, "NO", otherIncarnation), "copy-damaged", ""},
	} {
		facts := base.with(manifests, manifestColumns+c.rows).read(t)
		if findingCodes(facts) != c.findings || c.wantCount != "" && !strings.Contains(facts.Inventory.Findings[0].Message, c.wantCount+" of another log") {
			t.Errorf("%s: findings %+v, want %q about %q", c.name, facts.Inventory.Findings, c.findings, c.wantCount)
		}
	}
}
