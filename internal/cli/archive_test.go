package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/service"
	"github.com/mqhk/mqhk/internal/cli/cliutil"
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

// In the output of "mqhk archive prune", consecutive copies with the same outcome and
// reason share one line.
func TestFormatPruneDecisions(t *testing.T) {
	row := func(outcome, segment, why string) service.PruneDecision {
		return service.PruneDecision{Store: "vault", Segment: segment, Bytes: 4096, Outcome: outcome, Why: why}
	}
	// "would go" and "stays" are the JSON values of service.PruneEligible and
	// service.PruneKept.
	rows := []service.PruneDecision{
		row("would go", "S9999997.LOG", "older"), row("would go", "S9999998.LOG", "older"),
		row("stays", "S9999999.LOG", "needed"), row("stays", "S0000000.LOG", "needed"), row("stays", "S0000001.LOG", "needed"),
		row("stays", "S0000002.LOG", "damaged"), row("stays", "S0000003.LOG", "needed"),
	}
	const want = `dry run: nothing was changed
eligible  2 copies, S9999997.LOG..S9999998.LOG, in store vault: older
keep      3 copies, S9999999.LOG..S0000001.LOG, in store vault: needed
keep      S0000002.LOG in store vault: damaged
keep      S0000003.LOG in store vault: needed
5 copies kept, 2 copies eligible for deletion (8.0 KiB)
`
	formatPruneDecisions := func(rows []service.PruneDecision, applied bool) string {
		var out cliutil.Text
		writePruneDecisions(&out, rows, applied, false /* verbose */)
		return out.String()
	}
	const dryRun, applied = false, true
	if got := formatPruneDecisions(rows, dryRun); got != want {
		t.Errorf("dry run: got\n%s\nwant\n%s", got, want)
	}
	// Copies in different stores do not share a line.
	rows[4].Store = "other"
	if got := formatPruneDecisions(rows[2:5], applied); got != "keep  2 copies, S9999999.LOG..S0000000.LOG, in store vault: needed\nkeep  "+
		"S0000001.LOG in store other: needed\n3 copies kept, 0 copies deleted (0 B)\n" {
		t.Errorf("copies in two stores: got\n%s", got)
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
