package dmpmqlog

import (
	"slices"
	"testing"

	"github.com/mqhk/mqhk/core/sim/engine"
	"github.com/mqhk/mqhk/core/sim/multi/extents"
)

// All records of an externally coordinated unit of work have the same XTranid, wherever
// the dump starts and ends.
func TestXTranidIsConsistent(t *testing.T) {
	const xa, mqi = "TranType: XA    XID{CAFE}", "TranType: MQI    TranNum{High 0, Low 2}"
	for _, commit := range []bool{true, false} {
		fx := newFixture(t, extents.Linear)
		ctx := t.Context()
		u, err := fx.engine.Begin()
		fx.must(err)
		other, err := fx.engine.Begin()
		fx.must(err)
		for _, u := range []*engine.Unit{u, other, u} {
			_, err := u.Put(ctx, "QL.A", engine.Message{Persistent: true, Body: make([]byte, 20_000)})
			fx.must(err)
		}
		fx.must(other.Commit(ctx))
		fx.must(u.Prepare(ctx, []byte{0xCA, 0xFE}))
		if commit {
			fx.must(u.Commit(ctx))
		} else {
			fx.must(u.Backout(ctx))
		}
		log := fx.end()
		_, all := parseDump(t, mustDump(t, log, Options{Base: true}))
		global := 0
		for i, record := range all {
			if record.fields["XTranid"][0] == xa {
				global++
			}
			_, rest := parseDump(t, mustDump(t, log, Options{Start: record.lsn}))
			for j, same := range rest {
				if want, got := all[i+j].fields["XTranid"], same.fields["XTranid"]; !slices.Equal(want, got) {
					t.Errorf("from %s: %s at %s has %q, not %q", record.kind, same.kind, same.lsn, got, want)
				}
			}
			_, upTo := parseDump(t, mustDump(t, log, Options{Base: true, End: record.lsn}))
			if last := upTo[len(upTo)-1]; !slices.Equal(last.fields["XTranid"], record.fields["XTranid"]) {
				t.Errorf("up to %s: it has %q", record.kind, last.fields["XTranid"])
			}
			if xtranid := record.fields["XTranid"][0]; xtranid != xa && xtranid != mqi && xtranid != "TranType: NULL" {
				t.Errorf("%s has %s", record.kind, xtranid)
			}
		}
		// The unit of work has a start record, two records for each of its two messages, a
		// prepare record, and a commit or backout record.
		if want := map[bool]int{true: 7, false: 8}[commit]; global != want {
			t.Errorf("commit %v: %d global records, want %d", commit, global, want)
		}
	}
}
