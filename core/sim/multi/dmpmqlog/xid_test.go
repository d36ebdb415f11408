package dmpmqlog

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/legacy/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// An externally coordinated (global) unit of work gets its XID (XA transaction ID) only
// when it is prepared. Even so, all its records are printed with that XID in the field
// XTranid, wherever the dump starts and ends.
func TestXTranidIsConsistent(t *testing.T) {
	const globalID, localID = "TranType: XA    XID{CAFE}", "TranType: MQI    TranNum{High 0, Low 2}"
	for _, commit := range []bool{true, false} {
		fx := newFixture(t, extents.Linear)
		ctx := t.Context()
		globalUnit, err := fx.engine.Begin()
		fx.must(err)
		localUnit, err := fx.engine.Begin()
		fx.must(err)
		for _, u := range []*engine.Unit{globalUnit, localUnit, globalUnit} {
			_, err := u.Put(ctx, "QL.A", engine.Message{Persistent: true, Body: make([]byte, 20_000)})
			fx.must(err)
		}
		fx.must(localUnit.Commit(ctx))
		fx.must(globalUnit.Prepare(ctx, []byte{0xCA, 0xFE}))
		if commit {
			fx.must(globalUnit.Commit(ctx))
		} else {
			fx.must(globalUnit.Backout(ctx))
		}
		log := fx.end()
		_, all := parseDump(t, mustDump(t, log, Options{Base: true}))
		globalRecords := 0
		for i, record := range all {
			if record.fields["XTranid"][0] == globalID {
				globalRecords++
			}
			_, rest := parseDump(t, mustDump(t, log, Options{Start: record.lsn}))
			for j, again := range rest {
				if want, got := all[i+j].fields["XTranid"], again.fields["XTranid"]; !slices.Equal(want, got) {
					t.Errorf("dump from %s: %s at %s has XTranid %q, want %q", record.kind, again.kind, again.lsn, got, want)
				}
			}
			_, upTo := parseDump(t, mustDump(t, log, Options{Base: true, End: record.lsn}))
			if last := upTo[len(upTo)-1]; !slices.Equal(last.fields["XTranid"], record.fields["XTranid"]) {
				t.Errorf("dump up to %s: the last record has XTranid %q, want %q", record.kind, last.fields["XTranid"], record.fields["XTranid"])
			}
			if xtranid := record.fields["XTranid"][0]; xtranid != globalID && xtranid != localID && xtranid != "TranType: NULL" {
				t.Errorf("%s has XTranid %q, which belongs to neither unit of work", record.kind, xtranid)
			}
		}
		// The unit of work has a start record, two records for each of its two messages,
		// a prepare record, and then either a commit record or a rollback and an end
		// record.
		if want := map[bool]int{true: 7, false: 8}[commit]; globalRecords != want {
			t.Errorf("commit %v: %d global records, want %d", commit, globalRecords, want)
		}
	}
}
