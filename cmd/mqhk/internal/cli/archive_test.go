package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
)

// The output of "mqhk archive list" shows when each copy was made. The columns OPENED and
// CLOSED appear only for journal receivers.
func TestFormatCopiesTimeColumns(t *testing.T) {
	const opened, made = "2026-05-27-13.59.00.000000", "1970-01-01T00:01:00Z"
	for _, test := range []struct {
		entry                service.Copy
		wantHeader, wantLine string
	}{
		{service.Copy{QueueManager: "QM1", Segment: "S0000100.LOG", Made: made, Verified: true},
			"STORE QUEUE MANAGER SEGMENT CREATED (UTC) SIZE STATE", " QM1 S0000100.LOG 1970-01-01T00:01:00Z "},
		{service.Copy{QueueManager: "QM1", Segment: "AMQA000001", Opened: opened, Closed: opened, Made: made, Verified: true},
			"STORE QUEUE MANAGER SEGMENT OPENED (TARGET TIME) CLOSED (TARGET TIME) CREATED (UTC) SIZE STATE",
			" QM1 AMQA000001 2026-05-27-13.59.00.000000 2026-05-27-13.59.00.000000 1970-01-01T00:01:00Z "},
	} {
		var out cliutil.Text
		writeCopies(&out, service.CopyList{Copies: []service.Copy{test.entry}}, true /* verbose */)
		text := strings.Join(strings.Fields(out.String()), " ")
		if !strings.Contains(text, test.wantHeader) || !strings.Contains(text, test.wantLine) {
			t.Errorf("got %q, want header %q and line %q", text, test.wantHeader, test.wantLine)
		}
	}
}

// A range of copies ends at a gap and at each different problem.
func TestCopyRanges(t *testing.T) {
	var list service.CopyList
	for n, problem := range []string{"", "", "gap", "", "damaged", "damaged", "unreadable"} {
		name := fmt.Sprintf("S%07d.LOG", n)
		c := service.Copy{Store: "vault", QueueManager: "QM1", Segment: name, Made: fmt.Sprintf("2026-01-05T06:0%d:00+01:00", n), Bytes: 1024, Verified: problem == ""}
		if problem != "" {
			c.Problem = name + " is " + problem
		}
		if problem != "gap" {
			list.Copies = append(list.Copies, c)
		}
		list.Problems = append(list.Problems, name+": bad manifest")
	}
	const want = `PROBLEM: S0000000.LOG: bad manifest
  and 6 more like it (--verbose lists them); the last: S0000006.LOG: bad manifest
NOT VERIFIED: S0000004.LOG..S0000005.LOG of QM1 in store vault: first of 2: S0000004.LOG is damaged
NOT VERIFIED: S0000006.LOG of QM1 in store vault: S0000006.LOG is unreadable
STORE  QUEUE MANAGER  SEGMENT                     COPIES  CREATED (UTC)         SIZE     STATE
vault  QM1            S0000000.LOG..S0000001.LOG  2       2026-01-05T05:01:00Z  2.0 KiB  verified
vault  QM1            S0000003.LOG                1       2026-01-05T05:03:00Z  1.0 KiB  verified
vault  QM1            S0000004.LOG..S0000005.LOG  2       2026-01-05T05:05:00Z  2.0 KiB  NOT VERIFIED
vault  QM1            S0000006.LOG                1       2026-01-05T05:06:00Z  1.0 KiB  NOT VERIFIED
6 copies, 6.0 KiB, 3 of them verified
`
	var out cliutil.Text
	if writeCopies(&out, list, false /* verbose */); out.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &out, want)
	}
}
