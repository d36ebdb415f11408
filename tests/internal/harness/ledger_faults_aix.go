package harness

import "github.com/rogpeppe/go-internal/testscript"

func cmdLedgerFaults(ts *testscript.TestScript, _ bool, _ []string) {
	ts.Logf("skipped: AIX has another SQLite driver")
}
