package multi_test

import (
	"testing"

	"github.com/mqhk/mqhk/core/finding"
	"github.com/mqhk/mqhk/core/recovery"
)

func TestZeroedExtents(t *testing.T) {
	const zeroed = "ZEROED QM1: /var/mqm/log/QM1/active"
	awaited := defaultLog().edit(t, qmini, "LogType=LINEAR", "LogType=LINEAR\n   LogManagement=Archive").edit(t, qmstatus, "ARCHLOG( )", "ARCHLOG(S0000102.LOG)")
	noCurrent := defaultLog().edit(t, qmstatus, "CURRLOG(S0000130.LOG)", "")
	for _, test := range []struct {
		host    fakeHost
		names   string
		count   int
		damaged bool
	}{
		{defaultLog(), "S0000103.LOG S0000130.LOG S0000131.LOG", 1, false},
		{defaultLog(), "S0000100.LOG s0000104.log", 2, true},
		{defaultLog(), "S0000129.LOG", 1, true},
		{defaultLog().with(manifests, manifestColumns+manifestOf(105)), "S0000105.LOG", 1, true},
		{awaited, "S0000101.LOG", 1, false},
		{awaited, "S0000102.LOG", 1, true},
		{noCurrent, "S0000111.LOG S0000112.LOG", 1, true},
	} {
		inventory := test.host.with(zeroed, test.names).read(t).Inventory
		count := 0
		for _, s := range inventory.Segments {
			if s.State == recovery.Zeroed {
				count++
			}
		}
		if count != test.count || finding.Has(inventory.Findings, finding.SegmentDamaged) != test.damaged {
			t.Errorf("%s: %d are zeroed; findings: %v", test.names, count, inventory.Findings)
		}
	}
	runExtentCases(t, []extentCase{{"the check fails", defaultLog().failing(zeroed, "denied"), defaultDeleted, "not-checked"}})
}
