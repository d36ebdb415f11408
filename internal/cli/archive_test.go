package cli

import (
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/service"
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
			"STORE QUEUE MANAGER SEGMENT CREATED SIZE STATE", " QM1 S0000100.LOG 1970-01-01T00:01:00Z "},
		{service.Copy{QueueManager: "QM1", Segment: "AMQA000001", Opened: opened, Closed: opened, Made: made, Verified: true},
			"STORE QUEUE MANAGER SEGMENT OPENED CLOSED CREATED SIZE STATE",
			" QM1 AMQA000001 2026-05-27-13.59.00.000000 2026-05-27-13.59.00.000000 1970-01-01T00:01:00Z "},
	} {
		text := strings.Join(strings.Fields(formatCopies(service.CopyList{Copies: []service.Copy{test.entry}})), " ")
		if !strings.Contains(text, test.wantHeader) || !strings.Contains(text, test.wantLine) {
			t.Errorf("got %q, want header %q and line %q", text, test.wantHeader, test.wantLine)
		}
	}
}

// In the output of "mqhk archive prune", consecutive copies that are kept for the same
// reason share one line. Every copy that is eligible for deletion has its own line.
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
eligible  S9999997.LOG in store vault: older
eligible  S9999998.LOG in store vault: older
keep      3 copies, S9999999.LOG .. S0000001.LOG, in store vault: needed
keep      S0000002.LOG in store vault: damaged
keep      S0000003.LOG in store vault: needed
5 copies kept, 2 copies eligible for deletion (8.0 KiB)
`
	const dryRun, applied = false, true
	if got := formatPruneDecisions(rows, dryRun); got != want {
		t.Errorf("dry run: got\n%s\nwant\n%s", got, want)
	}
	// Copies in different stores do not share a line.
	rows[4].Store = "other"
	if got := formatPruneDecisions(rows[2:5], applied); got != "keep      2 copies, S9999999.LOG .. S0000000.LOG, in store vault: needed\nkeep      "+
		"S0000001.LOG in store other: needed\n3 copies kept, 0 copies deleted (0 B)\n" {
		t.Errorf("copies in two stores: got\n%s", got)
	}
}
