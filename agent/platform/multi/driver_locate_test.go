package multi

import (
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
)

// A copy is placed by its number, also across the wrap from S9999999.LOG to S0000000.LOG.
// Every log uses the same names, so the place is certain only if the QMIDs match.
func TestLocateCopy(t *testing.T) {
	const logDir = "log=/var/mqm/log/QM1/"
	inv := recovery.Inventory{Incarnation: "qmid=QM1_A; " + logDir, Segments: []recovery.Segment{{ID: recovery.SegmentID{Name: "S0000001.LOG"}, From: 1002, To: 1002}}}
	for incarnation, want := range map[string]recovery.Place{
		inv.Incarnation:         {End: 991, Certain: true},
		"":                      {End: 991},
		"qmid=QM1_B; " + logDir: {},
	} {
		got, ok := locateCopy(inv, recovery.Copy{Segment: recovery.SegmentID{Name: "S9999990.LOG"}, Incarnation: incarnation})
		if got != want || ok != (want.End > 0) {
			t.Errorf("%q: got %+v, %t; want %+v", incarnation, got, ok, want)
		}
	}
}
