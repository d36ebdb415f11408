package logmap_test

import (
	"testing"
	"time"

	"github.com/mqhk/mqhk/core/format/bsds"
	"github.com/mqhk/mqhk/core/observe/zos"
	"github.com/mqhk/mqhk/core/observe/zos/logmap"
)

// The log ends on 1 March, and ARCRETN is 7.
func TestExpirationOfUncataloguedTape(t *testing.T) {
	march := func(day int) time.Time { return time.Date(2026, time.March, day, 10, 0, 0, 0, time.UTC) }
	for name, c := range map[string]struct {
		created, utility time.Time
		wantDay          int
	}{
		"prompt offload":              {created: march(1), wantDay: 8},
		"local date before UTC's":     {created: march(1).Add(-11 * time.Hour), wantDay: 7},
		"no date of the entry":        {wantDay: 8},
		"late offload":                {created: march(5), wantDay: 12},
		"late offload after CSQJU003": {created: march(5), utility: march(4), wantDay: 12},
		"listed by NEWLOG":            {created: march(5), utility: march(5).Add(-time.Minute), wantDay: 8},
		"perhaps listed by NEWLOG":    {created: march(5), utility: march(6), wantDay: 8},
	} {
		member := &zos.Member{BSDS: &bsds.Report{Utility: c.utility}, Archive: zos.Parameters{"ARCRETN": "7"}}
		log := &bsds.Log{DataSet: "CSQARC1.A0000001", Catalogued: bsds.No, EndTime: march(1), Created: c.created}
		if date, expires := logmap.New(member).ArchiveExpires(log); !expires || date.Day() != c.wantDay {
			t.Errorf("%s: got %s, %t; want %d March", name, date, expires, c.wantDay)
		}
	}
}
