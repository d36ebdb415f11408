package storeadmin

import (
	"testing"

	"github.com/mqhk/mqhk/agent/ledger"
	"github.com/mqhk/mqhk/agent/store"
)

func TestCompareChecksum(t *testing.T) {
	type records = []ledger.Checksum
	extent := func(incarnation, sum string) ledger.Checksum {
		return ledger.Checksum{Store: "vault", Segment: "S0000005.LOG", Incarnation: incarnation, SHA256: sum}
	}
	receiver := func(qmid, from, to, sum string) ledger.Checksum {
		return ledger.Checksum{
			Store: "vault", Library: "LIB", Segment: "AMQA000005", Incarnation: "LIB/AMQAJRN; qmid=" + qmid, SHA256: sum,
			Opened: "2026-05-27-" + from + ".00.000000", Closed: "2026-05-27-" + to + ".00.000000",
		}
	}
	migrated := func(c ledger.Checksum) ledger.Checksum {
		c.IsMigrated = true
		return c
	}
	elsewhere := func(c ledger.Checksum) ledger.Checksum {
		c.Store = "attic"
		return c
	}
	extents := records{extent("qmid=A; started=1", "a"), extent("qmid=B; started=2", "b")}
	oldExtents := records{migrated(extent("qmid=A", "a")), migrated(extent("qmid=B", "b"))}
	receivers := records{receiver("A", "10.00", "11.00", "a")}
	for name, test := range map[string]struct {
		claim    ledger.Checksum
		recorded records
		want     store.Comparison
	}{
		"earlier generation":         {extents[0], extents, store.Confirmed},
		"swapped generation":         {extent("qmid=B; started=2", "a"), extents, store.Contradicted},
		"other start":                {extent("qmid=B; started=3", "x"), extents, store.Contradicted},
		"no incarnation":             {extent("", "a"), extents, store.Contradicted},
		"other store":                {elsewhere(extent("qmid=B", "x")), extents, store.Contradicted},
		"irrelevant timeline":        {extent("qmid=B; timelines=t@S0000009.LOG", "x"), extents, store.Contradicted},
		"partner after a cold start": {extent("qmid=B; timelines=t@S0000001.LOG", "x"), extents, store.NotRecorded},
		"other queue manager":        {extent("qmid=C", "x"), extents, store.NotRecorded},
		"0.1.0":                      {extents[0], oldExtents, store.Confirmed},
		"0.1.0, swapped generation":  {extent("qmid=B; started=2", "a"), oldExtents, store.Contradicted},
		"0.1.0, no incarnation":      {extent("", "a"), oldExtents[:1], store.NotRecorded},
		"receiver, shifted":          {receiver("A", "10.01", "11.01", "x"), receivers, store.Contradicted},
		"receiver, name reused":      {receiver("A", "12.00", "13.00", "x"), receivers, store.NotRecorded},
		"receiver, other system":     {receiver("B", "10.00", "11.00", "x"), receivers, store.NotRecorded},
		"receiver, other store":      {elsewhere(receiver("A", "10.00", "11.00", "x")), receivers, store.NotRecorded},
		"receiver of 0.1.0":          {receivers[0], records{migrated(receivers[0])}, store.Confirmed},
	} {
		if got := compareChecksum(test.claim, test.recorded); got != test.want {
			t.Errorf("%s: got %d, want %d", name, got, test.want)
		}
	}
}
