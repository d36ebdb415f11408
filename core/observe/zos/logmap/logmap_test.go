package logmap_test

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
	"github.com/mqhk/mqhk/core/sim/zossim/zostest"
)

// The z/OS catalog determines whether an archive log is readable. A log written with
// CATALOG(NO) is not expected in the catalog, so its absence there leaves its state
// unknown.
//
// Each case changes the result of a member's catalog lookup, m.Archives. Its field
// NonVSAM lists the data sets that were found, and Missing those that were not.
func TestArchiveLogState(t *testing.T) {
	tests := []struct {
		name   string
		change func(m *zos.Member, log *bsds.Log)
		want   logmap.State
	}{
		{"catalogued", func(*zos.Member, *bsds.Log) {}, logmap.Readable},
		{"lower-case name", func(m *zos.Member, _ *bsds.Log) {
			m.Archives.NonVSAM[0].Name = strings.ToLower(m.Archives.NonVSAM[0].Name)
		}, logmap.Readable},
		{"not found", func(m *zos.Member, log *bsds.Log) {
			m.Archives.NonVSAM, m.Archives.Missing = nil, []string{log.DataSet}
		}, logmap.Missing},
		{"not looked up", func(m *zos.Member, _ *bsds.Log) { m.Archives.NonVSAM = nil }, logmap.Unknown},
		{"CATALOG(NO), not found", func(m *zos.Member, log *bsds.Log) {
			m.Archives.NonVSAM, m.Archives.Missing, log.Catalogued = nil, []string{log.DataSet}, bsds.No
		}, logmap.Readable},
		{"CATALOG(NO), but on disk and so catalogued once", func(m *zos.Member, log *bsds.Log) {
			m.Archives.NonVSAM, m.Archives.Missing, log.Catalogued = m.Archives.NonVSAM[1:], []string{log.DataSet}, bsds.No
			m.BSDS.Archive[0][1].Catalogued = bsds.No
		}, logmap.Missing},
		{"CATALOG(NO), catalogued manually", func(_ *zos.Member, log *bsds.Log) { log.Catalogued = bsds.No }, logmap.Readable},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			g := zostest.Group(zostest.Size{Members: 2, Structures: 2, Archives: 4})
			// the first archive log of copy 1 in the member's log inventory (BSDS)
			log := &g.Members[0].BSDS.Archive[0][0]
			test.change(&g.Members[0], log)
			logMap := logmap.New(&g.Members[0])
			if got := logMap.ArchiveLogState(log); got != test.want {
				t.Errorf("state %d, want %d", got, test.want)
			}
			if hasEntry := logMap.Entry(log.DataSet) != nil; hasEntry != (test.want == logmap.Readable && !logMap.IsUncheckable(log)) {
				t.Errorf("has catalog entry = %t, want %t", hasEntry, !hasEntry)
			}
		})
	}
}
