package cli

import (
	"fmt"
	"strings"
	"testing"

	"github.com/mqhk/mqhk/agent/monitor/fleet"
	"github.com/mqhk/mqhk/cmd/mqhk/internal/cli/cliutil"
	"github.com/mqhk/mqhk/core/finding"
)

// Many findings of one code share a line, whatever the code. A few are listed.
func TestSimilarFindingsShareLine(t *testing.T) {
	var findings []fleet.Finding
	add := func(code finding.Code, object, text string) {
		f := finding.Finding{Code: code, Severity: finding.Warning, Object: object, Message: text}
		findings = append(findings, fleet.Finding{Target: "QM1", Finding: f.For("QM1")})
	}
	for n := range 6 {
		add(finding.OutcomeUnknown, fmt.Sprint(n), fmt.Sprint("extent ", n))
	}
	add(finding.BackupLate, "APP1", "APP1 is late")
	add(finding.BackupLate, "APP2", "APP2 is late")
	const want = `
WARNING outcome-unknown QM1: extent 0 (and 5 similar)
WARNING backup-late QM1: APP1 is late
WARNING backup-late QM1: APP2 is late
`
	var out cliutil.Text
	writeStatusFindings(&out, findings, false /* verbose */)
	if out.String() != want {
		t.Errorf("got%s\nwant%s", &out, want)
	}
	var verbose cliutil.Text
	writeStatusFindings(&verbose, findings, true /* verbose */)
	if !strings.Contains(verbose.String(), "extent 5") {
		t.Errorf("--verbose omits a finding:%s", &verbose)
	}
}
