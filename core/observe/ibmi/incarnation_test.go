package ibmi

import (
	"fmt"
	"testing"

	"github.com/mqhk/mqhk/core/recovery"
)

func copyOf(number, opened, closed, qmid string) recovery.Copy {
	return recovery.Copy{
		Segment: recovery.SegmentID{QueueManager: "QM1", Library: "LIBA", Name: "AMQA000" + number},
		Opened:  "2026-05-27-" + opened + ".00", Closed: "2026-05-27-" + closed + ".00", Incarnation: "LIBA/AMQAJRN; qmid=" + qmid,
	}
}

func TestEveryFieldIdentifiesCopy(t *testing.T) {
	receiver := fullSystem().read(t).Receivers[1]
	for i, change := range []func(*recovery.Copy){
		func(*recovery.Copy) {},
		func(c *recovery.Copy) { c.Segment.Name = "AMQA000008" },
		func(c *recovery.Copy) { c.Segment.Library = "LIBB" },
		func(c *recovery.Copy) { c.Opened = c.Closed },
		func(c *recovery.Copy) { c.Closed = c.Opened },
		func(c *recovery.Copy) { c.From = "502" },
		func(c *recovery.Copy) { c.To = "899" },
	} {
		c := copyOf("007", "12.20", "13.59", "")
		change(&c)
		if receiver.MatchesCopy(c) != (i == 0) {
			t.Errorf("wrong result for %+v", c)
		}
	}
}

// A prune deletes only copies whose place is certain.
func TestLocateCopy(t *testing.T) {
	tests := []struct {
		copy recovery.Copy
		want string
	}{
		{copyOf("001", "01.00", "02.00", "OWN"), "0 true"},
		{copyOf("002", "02.00", "03.00", ""), "0 false"}, // before a gap
		{copyOf("004", "05.00", "08.00", "OTHER"), ""},
		{copyOf("005", "08.00", "10.15", "OWN"), "0 true"},
		{copyOf("007", "12.20", "13.00", "OWN"), ""},
		{copyOf("007", "12.20", "13.59", ""), "2 true"},
		{copyOf("007", "12.20", "13.59", "OTHER"), ""},
		{copyOf("008", "13.59", "15.00", "OTHER"), ""},
	}
	store := "STORE,LIBRARY,SEGMENT,OPENED,CLOSED,VERIFIED,INCARNATION\n"
	for _, test := range tests {
		c := test.copy
		store += fmt.Sprintf("vault,LIBA,%s,%s,%s,YES,%s\n", c.Segment.Name, c.Opened, c.Closed, c.Incarnation)
	}
	running := fullSystem().with("store", store).with("MQSC QM1: DISPLAY QMGR QMID", "QMNAME(QM1) QMID(OWN)")
	for _, s := range []*fakeSystem{running, running.failing("status", "AMQ8146E: not available")} {
		state := s.read(t)
		for _, test := range tests {
			got := ""
			if place, ok := state.Locate(test.copy); ok {
				got = fmt.Sprintf("%d %t", uint64(place.End), place.Certain)
			}
			if got != test.want {
				t.Errorf("%+v: got %q, want %q", test.copy, got, test.want)
			}
		}
		if len(state.Inventory.Copies) != 4 {
			t.Errorf("want only the copies that have a place, got %+v", state.Inventory.Copies)
		}
	}
}
